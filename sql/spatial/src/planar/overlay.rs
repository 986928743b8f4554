//! Intersection, union and difference of shapes of any dimension. [`areas`] finds the polygons of the result;
//! its lines are pieces of the noded input, and its points are vertices or nodes.

use super::areas::{self, FillRule, OverlayRule, Ring};
use super::edges::{Edges, Location};
use super::noding::{Noded, Piece};
use crate::errors::{Pulse, filter};
use crate::model::{Body, Coord, Kind, Place, Shape};
use crate::rect::Rect;
use rustc_hash::{FxHashMap, FxHashSet};
use types::SqlResult;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Operation {
    Intersection,
    Union,
    Difference,
    SymmetricDifference,
}

/// An operand by dimension.
struct Parts<'a> {
    points: Vec<Coord>,
    lines: Vec<&'a [Coord]>,
    polygons: Vec<Vec<Ring>>,
    edges: Edges,
}

impl Parts<'_> {
    /// `may_overlap`: its polygons are united first.
    fn of(body: &Body, may_overlap: bool) -> SqlResult<Parts<'_>> {
        let polygons = match body.polygons() {
            own if may_overlap && own.len() > 1 => areas::united(&own)?,
            own => own.into_iter().map(areas::oriented).collect(),
        };
        let (lines, mut edges) = (body.lines(), Edges::default());
        lines.iter().for_each(|line| edges.add_path(line, None));
        polygons.iter().for_each(|rings| edges.add_polygon(rings));

        let mut points = filter(&body.points(), |at| !edges.holds(at))?;
        points.sort_by(Coord::order);
        points.dedup_by(|a, b| a.meets(*b));
        Ok(Parts { points, lines, polygons, edges })
    }

    fn holds(&self, at: Coord) -> bool {
        self.points.binary_search_by(|own| own.order(&at)).is_ok() || self.edges.holds(at)
    }

    fn rings(&self) -> Vec<Ring> {
        self.polygons.iter().flatten().cloned().collect()
    }
}

/// What an operand has of a piece.
#[derive(Clone, Copy, Default)]
struct Label {
    is_line: bool,
    /// The direction of a ring that runs along it.
    ring: Option<bool>,
    /// On a ring, or inside.
    is_in_area: bool,
}

impl Label {
    fn is_in(self) -> bool {
        self.is_line || self.is_in_area
    }

    fn is_bare_line(self) -> bool {
        self.is_line && !self.is_in_area
    }
}

/// True if the piece belongs to the result, and no polygon of the result has it.
fn is_line_of(operation: Operation, [a, b]: [Label; 2]) -> bool {
    let are_back_to_back = a.ring.zip(b.ring).is_some_and(|(a, b)| a != b);
    match operation {
        Operation::Intersection => {
            a.is_in() && b.is_in() && (!a.is_in_area || !b.is_in_area || are_back_to_back)
        }
        Operation::Union => !a.is_in_area && !b.is_in_area,
        Operation::Difference => a.is_bare_line() && !b.is_in(),
        Operation::SymmetricDifference => {
            a.is_bare_line() && !b.is_in() || b.is_bare_line() && !a.is_in()
        }
    }
}

/// The lines of the result, and the nodes at which the operands merely touch or cross.
fn lines_and_nodes(
    operands: [&Parts<'_>; 2],
    operation: Operation,
) -> SqlResult<(Vec<Body>, Vec<Coord>)> {
    let mut edges = Edges::default();
    let ends = operands.map(|own| {
        own.lines.iter().for_each(|line| edges.add_path(line, None));
        own.polygons.iter().for_each(|rings| edges.add_polygon(rings));
        edges.starts.len() as u32
    });
    let noded = Noded::new(&edges)?;
    let owner = |piece: &Piece| usize::from(piece.path >= ends[0]);

    let mut labels: FxHashMap<(Place, Place), [Label; 2]> = FxHashMap::default();
    for piece in &noded.pieces {
        let label = &mut labels.entry(piece.key()).or_default()[owner(piece)];
        match piece.is_of_ring {
            true => (label.ring, label.is_in_area) = (Some(piece.is_forward()), true),
            false => label.is_line = true,
        }
    }

    // For each end of a piece: whether each operand has it, and whether a common piece does.
    let (mut nodes, mut pulse) =
        (FxHashMap::<Place, (Coord, [bool; 3])>::default(), Pulse::default());
    for piece in &noded.pieces {
        pulse.beat(16)?;
        let own = labels.entry(piece.key()).or_default();
        for (label, parts) in own.iter_mut().zip(operands) {
            label.is_in_area =
                label.is_in_area || parts.edges.locate(piece.middle()) != Location::Outside;
        }
        for at in [piece.a, piece.b] {
            let (_, flags) = nodes.entry(at.place()).or_insert((at, [false; 3]));
            flags[owner(piece)] = true;
            flags[2] |= own[0].is_in() && own[1].is_in();
        }
    }

    let lines = noded.lines(&mut |piece| is_line_of(operation, labels[&piece.key()]));
    Ok((
        lines,
        nodes.into_values().filter(|own| own.1 == [true, true, false]).map(|own| own.0).collect(),
    ))
}

fn parts_of_result(a: &Parts<'_>, b: &Parts<'_>, operation: Operation) -> SqlResult<Vec<Body>> {
    let rule = match operation {
        Operation::Intersection => OverlayRule::Intersect,
        Operation::Union => OverlayRule::Union,
        Operation::Difference => OverlayRule::Difference,
        Operation::SymmetricDifference => OverlayRule::Xor,
    };
    let is_intersection = operation == Operation::Intersection;
    let polygons = match (a.polygons.is_empty(), b.polygons.is_empty()) {
        (false, false) => areas::overlay(&a.rings(), &b.rings(), rule, FillRule::NonZero)?,
        (true, _) if operation == Operation::Difference => Vec::new(),
        _ if is_intersection => Vec::new(),
        _ => a.polygons.iter().chain(&b.polygons).cloned().collect(),
    };
    let has_lines = is_intersection || !a.lines.is_empty() || !b.lines.is_empty();
    let (lines, nodes) =
        if has_lines { lines_and_nodes([a, b], operation)? } else { Default::default() };

    let mut points = if is_intersection { nodes } else { Vec::new() };
    for (own, other, is_first) in [(a, b, true), (b, a, false)] {
        points.extend(filter(&own.points, |at| match operation {
            Operation::Intersection => other.holds(at),
            Operation::Union => !other.edges.holds(at),
            Operation::Difference => is_first && !other.holds(at),
            Operation::SymmetricDifference => !other.holds(at),
        })?);
    }
    points.sort_by(Coord::order);
    points.dedup_by(|a, b| a.meets(*b));

    let polygons = polygons.into_iter().map(Body::Polygon);
    Ok(polygons.chain(lines).chain(points.into_iter().map(Body::point)).collect())
}

/// A vertex that an input has keeps its Z. A new one gets the mean of those that the inputs have there.
pub(crate) fn with_heights(mut result: Shape, inputs: &[&Shape]) -> Shape {
    if !result.frame.has_z {
        return result;
    }
    let inputs = inputs.iter().filter(|own| own.frame.has_z);
    let inputs: Vec<Edges> = inputs.map(|own| Edges::of(&own.body)).collect();
    let vertices = inputs.iter().rev().flat_map(|own| &own.list).flat_map(|edge| [edge.a, edge.b]);
    let known: FxHashMap<Place, f64> = vertices.map(|at| (at.place(), at.z)).collect();

    result.body.each_coord_mut(&mut |at| {
        at.z = known.get(&at.place()).copied().unwrap_or_else(|| {
            let mut nearest: Vec<(f64, f64)> =
                inputs.iter().map(|own| nearest_height(own, *at)).collect();
            let least = nearest.iter().map(|own| own.0).fold(f64::INFINITY, f64::min);
            nearest.retain(|own| own.0 <= least + 1e-12 * Rect::at(*at).magnitude().max(1.0));
            nearest.iter().map(|own| own.1).sum::<f64>() / nearest.len() as f64
        });
    });
    result
}

/// The distance to the nearest edge, and its Z there.
fn nearest_height(edges: &Edges, at: Coord) -> (f64, f64) {
    let mut best = (f64::INFINITY, 0.0);
    edges.nearest(&Rect::at(at), best.0, &mut |edge| {
        let near = edges.list[edge].nearest(at);
        if (near.distance(at), near.z) < best {
            best = (near.distance(at), near.z);
        }
        best.0
    });
    best
}

pub(crate) fn overlay(a: &Shape, b: &Shape, operation: Operation) -> SqlResult<Shape> {
    let frame = a.frame.shared(b.frame)?.without_m();
    match (operation, a.body.is_empty(), b.body.is_empty()) {
        (_, false, false) => {}
        (Operation::Intersection, _, true) | (Operation::Union, true, _) => return Ok(b.clone()),
        (Operation::SymmetricDifference, true, false) => return Ok(b.clone()),
        _ => return Ok(a.clone()),
    }

    let (own, other) = (a.body.dimension(), b.body.dimension());
    let dimension = match operation {
        Operation::Intersection => own.min(other),
        Operation::Difference => own,
        _ => own.max(other),
    };
    let are_apart = a.body.rect().zip(b.body.rect()).is_some_and(|(a, b)| !a.meets(&b));
    if are_apart && operation != Operation::Difference {
        let parts = match operation {
            Operation::Intersection => Vec::new(),
            _ => [a.body.leaves(), b.body.leaves()].concat(),
        };
        let body =
            Body::gathered(parts.into_iter().cloned().collect(), Kind::of_dimension(dimension));
        return Ok(with_heights(frame.with(body), &[a, b]));
    }

    let first = Parts::of(&a.body, a.body.kind() == Kind::Collection)?;
    let second = Parts::of(&b.body, b.body.kind() == Kind::Collection)?;
    let body =
        Body::gathered(parts_of_result(&first, &second, operation)?, Kind::of_dimension(dimension));
    Ok(with_heights(frame.with(body), &[a, b]))
}

/// The union of all parts.
pub(crate) fn dissolve(body: &Body) -> SqlResult<Body> {
    let nothing = Body::Point(None);
    let parts =
        parts_of_result(&Parts::of(body, true)?, &Parts::of(&nothing, false)?, Operation::Union)?;
    Ok(Body::gathered(parts, Kind::of_dimension(body.dimension())))
}

pub(crate) fn unary_union(shape: &Shape) -> SqlResult<Shape> {
    if shape.body.is_empty() {
        return Ok(shape.clone());
    }
    Ok(with_heights(shape.frame.without_m().with(dissolve(&shape.body)?), &[shape]))
}

pub(crate) fn clip(shape: &Shape, rect: &Rect) -> SqlResult<Shape> {
    match shape.body.rect() {
        Some(own) if rect.covers(&own) => Ok(shape.clone()),
        Some(own) if rect.meets(&own) => {
            overlay(shape, &shape.frame.flat().with(rect.body()), Operation::Intersection)
        }
        _ => Ok(shape.frame.with(Body::empty(shape.body.kind()))),
    }
}

/// Halves each part until it has at most so many vertices.
pub(crate) fn subdivide(shape: &Shape, most: usize) -> SqlResult<Vec<Shape>> {
    const DEPTH_MAX: u32 = 50;
    let mut open: Vec<(Body, u32)> =
        shape.body.leaves().into_iter().rev().map(|own| (own.clone(), 0)).collect();
    let (mut done, mut pulse) = (Vec::new(), Pulse::default());
    while let Some((body, depth)) = open.pop() {
        pulse.beat(body.count() * 16)?;
        let part = shape.frame.with(body);
        let Some(rect) = part.body.rect().filter(|_| part.body.count() > most && depth < DEPTH_MAX)
        else {
            done.push(part);
            continue;
        };

        for half in halves(&part.body, rect).iter().rev() {
            let clipped = clip(&part, half)?.body;
            let kept = clipped.leaves().into_iter().filter(|own| own.kind() == part.body.kind());
            open.extend(kept.rev().map(|own| (own.clone(), depth + 1)));
        }
    }
    Ok(done)
}

/// The cut passes through the vertex that is nearest to the middle of the longer side, so that it adds few vertices.
fn halves(body: &Body, rect: Rect) -> [Rect; 2] {
    let is_wide = rect.width() > rect.height();
    let along = |at: Coord| if is_wide { at.x } else { at.y };
    let (low, high) = (along(rect.low), along(rect.high));
    let middle = (low + high) / 2.0;
    let inner = body.coords().into_iter().map(along).filter(|own| low < *own && *own < high);
    let cut =
        inner.min_by(|a, b| (a - middle).abs().total_cmp(&(b - middle).abs())).unwrap_or(middle);

    let rect = rect.expanded(Coord::new(high - low, high - low));
    let moved = |at: Coord| if is_wide { Coord { x: cut, ..at } } else { Coord { y: cut, ..at } };
    [Rect { high: moved(rect.high), ..rect }, Rect { low: moved(rect.low), ..rect }]
}

/// The lines of a shape, split where they meet.
pub(crate) fn node(shape: &Shape) -> SqlResult<Shape> {
    let lines = Noded::new(&Edges::of(&shape.body))?.lines(&mut |_| true);
    Ok(with_heights(
        shape.frame.without_m().with(Body::gathered(lines, Kind::Collection)),
        &[shape],
    ))
}

/// Drops repeated points from a list, and keeps its order.
pub(crate) fn unique(points: impl IntoIterator<Item = Coord>) -> Vec<Coord> {
    let mut seen = FxHashSet::default();
    points.into_iter().filter(|at| seen.insert(at.place())).collect()
}
