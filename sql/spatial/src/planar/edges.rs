//! The segments of a shape, with an R-tree once they are searched often. Tests of position are exact.

use crate::errors::{Pulse, too_large};
use crate::model::{Body, Coord, is_closed, segments};
use crate::rect::Rect;
use geo::kernels::{Kernel, Orientation, RobustKernel};
use geo::line_intersection::{LineIntersection, line_intersection};
use rstar::primitives::{GeomWithData, Rectangle};
use rstar::{AABB, RTree, RTreeNode, RTreeObject};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use types::{SqlResult, memory};

/// A tree costs about as much as so many scans.
const SCANS_MAX: u32 = 24;
const TREE_FROM: usize = 32;
/// Segments can cross each other far more often than there are segments.
const CROSSINGS_MAX: usize = 2_000_000;
/// Products of larger coordinates overflow.
const MAGNITUDE_MAX: f64 = 1e100;

pub(crate) fn xy(at: Coord) -> geo::Coord {
    geo::Coord { x: at.x, y: at.y }
}

/// 1 if `at` lies to the left of the line from `a` to `b`, -1 to the right, 0 on it.
pub(crate) fn side(a: Coord, b: Coord, at: Coord) -> i32 {
    match RobustKernel::orient2d(xy(a), xy(b), xy(at)) {
        Orientation::CounterClockwise => 1,
        Orientation::Clockwise => -1,
        Orientation::Collinear => 0,
    }
}

/// A point is an edge whose ends are equal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Edge {
    pub(crate) a: Coord,
    pub(crate) b: Coord,
    /// The number of its point, line or ring.
    pub(crate) path: u32,
    /// The number of its polygon.
    pub(crate) area: Option<u32>,
}

/// What two edges share.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Contact {
    /// A point inside both, rounded.
    Crossing(Coord),
    /// An end of one of them.
    Touch(Coord),
    Overlap(Coord, Coord),
}

impl Edge {
    pub(crate) fn between(a: Coord, b: Coord) -> Edge {
        Edge { a, b, path: 0, area: None }
    }

    pub(crate) fn rect(&self) -> Rect {
        Rect::between(self.a, self.b)
    }

    pub(crate) fn is_point(&self) -> bool {
        self.a.meets(self.b)
    }

    pub(crate) fn holds(&self, at: Coord) -> bool {
        self.rect().meets(&Rect::at(at)) && side(self.a, self.b, at) == 0
    }

    /// True if a ray from a point that it does not hold crosses it towards larger X. Of a vertex on the ray, the edge above counts.
    pub(crate) fn is_right_of(&self, at: Coord) -> bool {
        (self.a.y > at.y) != (self.b.y > at.y)
            && (side(self.a, self.b, at) > 0) == (self.b.y > at.y)
    }

    pub(crate) fn meets(&self, other: &Edge) -> bool {
        let parts = |own: &Edge, other: &Edge| {
            side(own.a, own.b, other.a) * side(own.a, own.b, other.b) <= 0
        };
        self.rect().meets(&other.rect()) && parts(self, other) && parts(other, self)
    }

    /// The same whichever edge asks, and whichever way they run.
    pub(crate) fn contact(&self, other: &Edge) -> Option<Contact> {
        if self.is_point() || other.is_point() {
            let at = if self.is_point() { self.a } else { other.a };
            return self.meets(other).then_some(Contact::Touch(at));
        }
        let ends =
            |own: &Edge| if own.a.order(&own.b).is_le() { [own.a, own.b] } else { [own.b, own.a] };
        let mut both = [ends(self), ends(other)];
        both.sort_by(|a, b| a[0].order(&b[0]).then(a[1].order(&b[1])));

        let [first, second] = both.map(|[a, b]| geo::Line::new(xy(a), xy(b)));
        let own = |at: geo::Coord| Coord::new(at.x, at.y);
        Some(match line_intersection(first, second)? {
            LineIntersection::SinglePoint { intersection, is_proper: true } => {
                Contact::Crossing(own(intersection))
            }
            LineIntersection::SinglePoint { intersection, .. } => Contact::Touch(own(intersection)),
            LineIntersection::Collinear { intersection }
                if intersection.start == intersection.end =>
            {
                Contact::Touch(own(intersection.start))
            }
            LineIntersection::Collinear { intersection } => {
                Contact::Overlap(own(intersection.start), own(intersection.end))
            }
        })
    }

    /// How far along it the nearest point lies, from 0 to 1.
    pub(crate) fn share_nearest(&self, at: Coord) -> f64 {
        let (x, y) = (self.b.x - self.a.x, self.b.y - self.a.y);
        let share = ((at.x - self.a.x) * x + (at.y - self.a.y) * y) / (x * x + y * y);
        if share > 0.0 { share.min(1.0) } else { 0.0 }
    }

    pub(crate) fn nearest(&self, at: Coord) -> Coord {
        match self.share_nearest(at) {
            0.0 => self.a,
            1.0 => self.b,
            share if self.holds(at) => Coord { x: at.x, y: at.y, ..self.a.towards(self.b, share) },
            share => self.a.towards(self.b, share),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Inside,
    Border,
    Outside,
}

type Entry = GeomWithData<Rectangle<[f64; 2]>, usize>;

fn envelope(rect: &Rect) -> AABB<[f64; 2]> {
    AABB::from_corners([rect.low.x, rect.low.y], [rect.high.x, rect.high.y])
}

fn rect_of(node: &RTreeNode<Entry>) -> Rect {
    let (low, high) = (node.envelope().lower(), node.envelope().upper());
    Rect { low: Coord::new(low[0], low[1]), high: Coord::new(high[0], high[1]) }
}

#[derive(Default)]
pub(crate) struct Edges {
    /// Path after path, without repeated vertices. Rings are closed.
    pub(crate) list: Vec<Edge>,
    /// The first vertex of each path.
    pub(crate) starts: Vec<Coord>,
    areas: u32,
    magnitude: f64,
    scans: AtomicU32,
    tree: OnceLock<RTree<Entry>>,
}

impl Edges {
    pub(crate) fn of(body: &Body) -> Edges {
        let mut edges = Edges { list: Vec::with_capacity(body.count()), ..Edges::default() };
        edges.add(body);
        edges
    }

    pub(crate) fn add(&mut self, body: &Body) {
        match body {
            Body::Point(at) => self.add_path(at.as_slice(), None),
            Body::Line(line) => self.add_path(line, None),
            Body::Polygon(rings) => self.add_polygon(rings),
            Body::Many(_, members) => members.iter().for_each(|member| self.add(member)),
        }
    }

    pub(crate) fn add_polygon(&mut self, rings: &[Vec<Coord>]) {
        rings.iter().for_each(|ring| self.add_path(ring, Some(self.areas)));
        self.areas += 1;
    }

    pub(crate) fn add_path(&mut self, coords: &[Coord], area: Option<u32>) {
        let (Some(&first), Some(rect)) = (coords.first(), Rect::around(coords)) else { return };
        let (path, before) = (self.starts.len() as u32, self.list.len());
        let closing =
            (area.is_some() && !is_closed(coords)).then(|| (coords[coords.len() - 1], first));
        let steps = segments(coords).chain(closing).filter(|(a, b)| !a.meets(*b));
        self.list.extend(steps.map(|(a, b)| Edge { a, b, path, area }));

        if self.list.len() == before {
            self.list.push(Edge { a: first, b: first, path, area });
        }
        self.starts.push(first);
        self.magnitude = self.magnitude.max(rect.magnitude());
    }

    fn tree(&self) -> Option<&RTree<Entry>> {
        let is_early = || self.scans.fetch_add(1, Ordering::Relaxed) < SCANS_MAX;
        if self.list.len() < TREE_FROM
            || self.magnitude > MAGNITUDE_MAX
            || self.tree.get().is_none() && is_early()
        {
            return None;
        }
        let entry = |(at, edge): (usize, &Edge)| {
            Entry::new(Rectangle::from_aabb(envelope(&edge.rect())), at)
        };
        Some(
            self.tree.get_or_init(|| {
                RTree::bulk_load(self.list.iter().enumerate().map(entry).collect())
            }),
        )
    }

    /// Visits the edges whose boxes meet this one, in any order, until a visit answers true.
    pub(crate) fn any_near(&self, rect: &Rect, visit: &mut dyn FnMut(usize) -> bool) -> bool {
        match self.tree() {
            Some(tree) => {
                tree.locate_in_envelope_intersecting(envelope(rect)).any(|entry| visit(entry.data))
            }
            None => (0..self.list.len()).any(|at| self.list[at].rect().meets(rect) && visit(at)),
        }
    }

    /// The edges whose boxes meet this one, in their order.
    pub(crate) fn near(&self, rect: &Rect) -> Vec<usize> {
        let mut found = Vec::new();
        self.any_near(rect, &mut |at| {
            found.push(at);
            false
        });
        found.sort_unstable();
        found
    }

    /// Visits the edges that may lie within the limit, which each visit answers anew. Returns their number.
    pub(crate) fn nearest(
        &self,
        rect: &Rect,
        mut limit: f64,
        visit: &mut dyn FnMut(usize) -> f64,
    ) -> usize {
        let Some(tree) = self.tree() else {
            for at in 0..self.list.len() {
                visit(at);
            }
            return self.list.len();
        };

        let mut stack: Vec<_> = tree.root().children().iter().map(|node| (0.0, node)).collect();
        let mut count = 0;
        while let Some((distance, node)) = stack.pop() {
            count += 1;
            match node {
                _ if distance > limit * (1.0 + 1e-12) => {}
                RTreeNode::Leaf(entry) => limit = visit(entry.data),
                RTreeNode::Parent(parent) => {
                    let from = stack.len();
                    stack.extend(
                        parent.children().iter().map(|own| (rect_of(own).distance(rect), own)),
                    );
                    stack[from..].sort_by(|a, b| b.0.total_cmp(&a.0));
                }
            }
        }
        count
    }

    /// The polygons that have the point inside, and those that have it on their border.
    pub(crate) fn areas_at(&self, at: Coord) -> (Vec<u32>, Vec<u32>) {
        let (mut crossed, mut bordering) = (Vec::new(), Vec::new());
        let ray = Rect { low: at, high: Coord::new(self.magnitude.max(at.x), at.y) };
        self.any_near(&ray, &mut |own| {
            let edge = &self.list[own];
            if edge.holds(at) {
                bordering.extend(edge.area);
            } else if edge.is_right_of(at) {
                crossed.extend(edge.area);
            }
            false
        });

        crossed.sort_unstable();
        let odd = crossed.chunk_by(u32::eq).filter(|run| run.len() % 2 == 1).map(|run| run[0]);
        (odd.filter(|area| !bordering.contains(area)).collect(), bordering)
    }

    /// Where a point lies in the polygons.
    pub(crate) fn locate(&self, at: Coord) -> Location {
        if self.areas == 0 {
            return Location::Outside;
        }
        match self.areas_at(at) {
            (inside, _) if !inside.is_empty() => Location::Inside,
            (_, bordering) if !bordering.is_empty() => Location::Border,
            _ => Location::Outside,
        }
    }

    pub(crate) fn any_meets(&self, edge: &Edge) -> bool {
        self.any_near(&edge.rect(), &mut |at| self.list[at].meets(edge))
    }

    /// True if the shape has the point.
    pub(crate) fn holds(&self, at: Coord) -> bool {
        self.locate(at) != Location::Outside
            || self.any_near(&Rect::at(at), &mut |own| self.list[own].holds(at))
    }

    /// Refuses coordinates with which no algorithm can calculate.
    pub(crate) fn check_magnitude(&self) -> SqlResult<()> {
        match self.magnitude > MAGNITUDE_MAX {
            true => Err(too_large(format!(
                "this function takes coordinates of at most {MAGNITUDE_MAX:e}"
            ))),
            false => Ok(()),
        }
    }

    /// Visits each pair of edges that meet, the earlier one first, until a visit answers true.
    pub(crate) fn any_contact(
        &self,
        visit: &mut dyn FnMut(usize, usize, Contact) -> bool,
    ) -> SqlResult<bool> {
        self.check_magnitude()?;
        let (mut pulse, mut count) = (Pulse::default(), 0);
        for (first, edge) in self.list.iter().enumerate() {
            let near = self.near(&edge.rect());
            pulse.beat(near.len())?;
            for second in near.into_iter().filter(|own| *own > first) {
                let Some(contact) = edge.contact(&self.list[second]) else { continue };
                if visit(first, second, contact) {
                    return Ok(true);
                }
                count += 1;
            }

            if count > CROSSINGS_MAX + 8 * self.list.len() {
                return Err(too_large(format!(
                    "the edges of the shapes meet more than {CROSSINGS_MAX} times"
                )));
            }
        }
        memory::need(count * 200)?;
        Ok(false)
    }

    /// Comes before an algorithm that cannot be interrupted, and whose time and memory grow with the crossings.
    pub(crate) fn check_crossings(&self) -> SqlResult<()> {
        match self.list.len() {
            ..500 => self.check_magnitude(),
            _ => self.any_contact(&mut |_, _, _| false).map(drop),
        }
    }
}
