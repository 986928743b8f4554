//! Validity and simplicity, as the OGC's Simple Features define them.

use super::edges::{Contact, Edge, Edges, Location, side};
use crate::errors::Pulse;
use crate::model::{Body, Coord, Kind, Place, distinct, is_closed};
use rustc_hash::FxHashSet;
use std::collections::BTreeMap;
use types::SqlResult;

/// What is wrong, in the words that clients parse, and where.
pub(crate) type Flaw = (&'static str, Coord);

const TOO_FEW: &str = "Too few points in geometry component";
const CROSSING: &str = "Self-intersection";

/// The first and the last edge of each path.
fn spans(edges: &Edges) -> Vec<(usize, usize)> {
    let mut next = 0;
    let span = |run: &[Edge]| {
        next += run.len();
        (next - run.len(), next - 1)
    };
    edges.list.chunk_by(|a, b| a.path == b.path).map(span).collect()
}

/// The polygons of one shape.
struct Rings {
    edges: Edges,
    spans: Vec<(usize, usize)>,
}

impl Rings {
    /// The vertices before and after a point on an edge.
    fn neighbours(&self, edge: usize, at: Coord) -> [Coord; 2] {
        let (own, list) = (&self.edges.list[edge], &self.edges.list);
        let (first, last) = self.spans[own.path as usize];
        let before = if at.meets(own.a) {
            list[if edge == first { last } else { edge - 1 }].a
        } else {
            own.a
        };
        let after = if at.meets(own.b) {
            list[if edge == last { first } else { edge + 1 }].b
        } else {
            own.b
        };
        [before, after]
    }

    /// True if one ring passes from one side of the other to its other side at a vertex.
    fn cross_at(&self, first: usize, second: usize, at: Coord) -> bool {
        let [before, after] = self.neighbours(first, at);
        let is_left = |other: Coord| match (side(before, at, other) > 0, side(at, after, other) > 0)
        {
            (a, b) if side(before, at, after) > 0 => a && b,
            (a, b) => a || b,
        };
        let [a, b] = self.neighbours(second, at).map(is_left);
        a != b
    }

    /// A crossing, or else for each polygon and point the rings that touch there.
    fn contacts(&self) -> SqlResult<Result<BTreeMap<(u32, Place), (Coord, Vec<u32>)>, Flaw>> {
        let (mut flaw, mut touches) = (None, BTreeMap::<_, (Coord, Vec<u32>)>::new());
        self.edges.any_contact(&mut |first, second, contact| {
            let (a, b) = (&self.edges.list[first], &self.edges.list[second]);
            let are_neighbours =
                second == first + 1 || self.spans[a.path as usize] == (first, second);
            let found = match contact {
                Contact::Crossing(at) | Contact::Overlap(at, _) => Some((CROSSING, at)),
                Contact::Touch(at) if a.path == b.path => {
                    (!are_neighbours).then_some(("Ring Self-intersection", at))
                }
                Contact::Touch(at) => self.cross_at(first, second, at).then_some((CROSSING, at)),
            };

            if let (Contact::Touch(at), Some(area)) = (contact, a.area)
                && a.area == b.area
                && a.path != b.path
            {
                touches
                    .entry((area, at.place()))
                    .or_insert((at, Vec::new()))
                    .1
                    .extend([a.path, b.path]);
            }

            // A crossing goes before a ring that only touches itself.
            let is_crossing = found.is_some_and(|own| own.0 == CROSSING);
            flaw = if is_crossing { found } else { flaw.or(found) };
            is_crossing
        })?;
        Ok(flaw.map_or(Ok(touches), Err))
    }
}

/// Vertices of a ring, then points on its edges: one of them is not on a ring that it only touches.
fn samples(ring: &[Coord]) -> impl Iterator<Item = Coord> + '_ {
    ring.iter().copied().chain(ring.windows(2).map(|own| own[0].towards(own[1], 0.5)))
}

/// The first of the rings that lies in a polygon other than the one of its own number.
fn nested<'a>(
    rings: impl Iterator<Item = &'a Vec<Coord>>,
    polygons: &Edges,
) -> SqlResult<Option<Coord>> {
    let mut pulse = Pulse::default();
    for (ring, own) in rings.zip(0..) {
        for at in samples(ring) {
            pulse.beat(64)?;
            let (inside, bordering) = polygons.areas_at(at);
            if inside.iter().any(|area| *area != own) {
                return Ok(Some(at));
            } else if bordering.iter().all(|area| *area == own) {
                break;
            }
        }
    }
    Ok(None)
}

fn misplaced_hole(rings: &[Vec<Coord>]) -> SqlResult<Option<Flaw>> {
    let holes = || rings[1..].iter().filter(|ring| !ring.is_empty());
    let (mut shell, mut others) = (Edges::default(), Edges::default());
    shell.add_polygon(&rings[..1]);
    for hole in holes() {
        if samples(hole).map(|at| shell.locate(at)).find(|own| *own != Location::Border)
            == Some(Location::Outside)
        {
            return Ok(Some(("Hole lies outside shell", hole[0])));
        }
        others.add_polygon(std::slice::from_ref(hole));
    }
    Ok(nested(holes(), &others)?.map(|at| ("Holes are nested", at)))
}

/// Rings that touch in a cycle cut the interior in two.
fn cycle(touches: BTreeMap<(u32, Place), (Coord, Vec<u32>)>, rings: usize) -> Option<Coord> {
    let mut parents: Vec<usize> = (0..rings).collect();
    for (at, mut own) in touches.into_values() {
        own.sort_unstable();
        own.dedup();
        let point = parents.len();
        parents.push(point);

        for ring in own {
            let mut root = ring as usize;
            while parents[root] != root {
                parents[root] = parents[parents[root]];
                root = parents[root];
            }
            if root == point {
                return Some(at);
            }
            parents[root] = point;
        }
    }
    None
}

fn flaw_of_polygons(body: &Body) -> SqlResult<Option<Flaw>> {
    let polygons = body.polygons();
    for ring in polygons.iter().copied().flatten().filter(|ring| !ring.is_empty()) {
        if !is_closed(ring) {
            return Ok(Some(("Ring is not closed", ring[0])));
        } else if distinct(ring).len() < 4 {
            return Ok(Some((TOO_FEW, ring[0])));
        }
    }

    let mut edges = Edges::default();
    polygons.iter().for_each(|rings| edges.add_polygon(rings));
    let rings = Rings { spans: spans(&edges), edges };
    let touches = match rings.contacts()? {
        Ok(touches) => touches,
        Err(flaw) => return Ok(Some(flaw)),
    };

    for own in polygons.iter().filter(|own| own.len() > 1) {
        if let Some(flaw) = misplaced_hole(own)? {
            return Ok(Some(flaw));
        }
    }
    let shell =
        nested(polygons.iter().map(|own| &own[0]), &rings.edges)?.map(|at| ("Nested shells", at));
    Ok(shell
        .or_else(|| cycle(touches, rings.spans.len()).map(|at| ("Interior is disconnected", at))))
}

/// `None` for a valid shape.
pub(crate) fn flaw(body: &Body) -> SqlResult<Option<Flaw>> {
    match body.kind() {
        Kind::Collection => body.members().iter().find_map(|own| flaw(own).transpose()).transpose(),
        Kind::Polygon | Kind::MultiPolygon => flaw_of_polygons(body),
        _ => Ok(body
            .lines()
            .into_iter()
            .find(|line| distinct(line).len() < 2)
            .map(|line| (TOO_FEW, line[0]))),
    }
}

/// Lines may meet only at ends, and a closed line has none.
fn are_simple(lines: &[&[Coord]]) -> SqlResult<bool> {
    let mut edges = Edges::default();
    lines.iter().for_each(|line| edges.add_path(line, None));
    let spans = spans(&edges);
    let is_end = |edge: usize, at: Coord| {
        let own = &edges.list[edge];
        let (first, last) = spans[own.path as usize];
        edge == first && at.meets(own.a) || edge == last && at.meets(own.b)
    };

    let is_open = |edge: usize| !is_closed(lines[edges.list[edge].path as usize]);
    let is_flawed = edges.any_contact(&mut |first, second, contact| match contact {
        _ if edges.list[first].is_point() || edges.list[second].is_point() => false,
        Contact::Touch(at) if edges.list[first].path == edges.list[second].path => {
            second != first + 1 && !(is_end(first, at) && is_end(second, at))
        }
        Contact::Touch(at) => {
            ![first, second].into_iter().all(|own| is_end(own, at) && is_open(own))
        }
        _ => true,
    })?;
    Ok(!is_flawed)
}

pub(crate) fn is_simple(body: &Body) -> SqlResult<bool> {
    fn all(mut results: impl Iterator<Item = SqlResult<bool>>) -> SqlResult<bool> {
        results.find(|own| !matches!(own, Ok(true))).unwrap_or(Ok(true))
    }

    match body.kind() {
        Kind::Collection => all(body.members().iter().map(is_simple)),
        Kind::Point | Kind::MultiPoint => {
            let mut seen = FxHashSet::default();
            Ok(body.points().into_iter().all(|at| seen.insert(at.place())))
        }
        Kind::Line | Kind::MultiLine => are_simple(&body.lines()),
        _ => all(body.polygons().into_iter().flatten().map(|ring| are_simple(&[ring]))),
    }
}
