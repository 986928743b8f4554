//! Lengths, areas, and points that stand for a shape.

use crate::model::{Body, Coord, segments};
use crate::rect::Rect;

/// Positive if the ring runs counterclockwise.
pub(crate) fn signed_area(ring: &[Coord]) -> f64 {
    let Some(first) = ring.first() else { return 0.0 };
    // Distances from the first vertex keep the digits that large coordinates would cancel.
    let terms = ring.windows(3).map(|own| (own[1].x - first.x) * (own[2].y - own[0].y));
    terms.fold(0.0, |sum, term| sum + term) / 2.0
}

/// The area of shells less that of holes, by this measure of a ring.
pub(crate) fn area_by(body: &Body, measure: &dyn Fn(&[Coord]) -> f64) -> f64 {
    let rings = body.polygons().into_iter().flat_map(|rings| rings.iter().enumerate());
    rings.fold(0.0, |sum, (at, ring)| sum + measure(ring).abs() * if at == 0 { 1.0 } else { -1.0 })
}

pub(crate) fn area(body: &Body) -> f64 {
    area_by(body, &signed_area)
}

/// The distance between two vertices.
pub(crate) type Metric<'a> = &'a dyn Fn(Coord, Coord) -> f64;

pub(crate) fn path_length(path: &[Coord], metric: Metric<'_>) -> f64 {
    segments(path).fold(0.0, |sum, (a, b)| sum + metric(a, b))
}

pub(crate) fn length(body: &Body, metric: Metric<'_>) -> f64 {
    body.lines().into_iter().fold(0.0, |sum, line| sum + path_length(line, metric))
}

pub(crate) fn perimeter(body: &Body, metric: Metric<'_>) -> f64 {
    body.polygons().into_iter().flatten().fold(0.0, |sum, ring| sum + path_length(ring, metric))
}

/// A weighted mean.
#[derive(Default)]
struct Mean {
    x: f64,
    y: f64,
    weight: f64,
}

impl Mean {
    fn add(&mut self, x: f64, y: f64, weight: f64) {
        (self.x, self.y, self.weight) =
            (self.x + x * weight, self.y + y * weight, self.weight + weight);
    }

    /// `count`: of how many vertices each term was the sum.
    fn value(&self, count: f64) -> Option<Coord> {
        (self.weight != 0.0)
            .then(|| Coord::new(self.x / count / self.weight, self.y / count / self.weight))
    }
}

/// That of the parts of the highest dimension that have a size.
pub(crate) fn centroid(body: &Body) -> Option<Coord> {
    let (mut areas, mut lines, mut points) = (Mean::default(), Mean::default(), Mean::default());
    for rings in body.polygons() {
        let base = rings[0][0];
        for (at, ring) in rings.iter().enumerate() {
            let sign = if (signed_area(ring) > 0.0) == (at == 0) { 1.0 } else { -1.0 };
            for (a, b) in segments(ring) {
                let twice = (a.x - base.x) * (b.y - base.y) - (b.x - base.x) * (a.y - base.y);
                areas.add(base.x + a.x + b.x, base.y + a.y + b.y, sign * twice);
            }
        }
    }

    body.each_path(&mut |path| {
        segments(path).for_each(|(a, b)| lines.add(a.x + b.x, a.y + b.y, a.distance(b)));
        path.iter().take(1).for_each(|at| points.add(at.x, at.y, 1.0));
    });
    areas.value(3.0).or_else(|| lines.value(2.0)).or_else(|| points.value(1.0))
}

/// The middle and the width of the widest part of a level line that passes between the vertices around half the height.
fn widest_section(rings: &[Vec<Coord>]) -> (Coord, f64) {
    let rect = Rect::around(&rings[0]).unwrap_or(Rect::at(rings[0][0]));
    let middle = (rect.low.y + rect.high.y) / 2.0;
    let heights = || rings.iter().flatten().map(|at| at.y);
    let below = heights().filter(|y| *y <= middle).fold(rect.low.y, f64::max);
    let y = (below + heights().filter(|y| *y > middle).fold(rect.high.y, f64::min)) / 2.0;

    let crossing =
        rings.iter().flat_map(|ring| segments(ring)).filter(|(a, b)| (a.y > y) != (b.y > y));
    let along = |(a, b): (Coord, Coord)| a.x + (y - a.y) / ((b.y - a.y) / (b.x - a.x));
    let mut crossings: Vec<f64> = crossing.map(along).collect();
    crossings.sort_by(f64::total_cmp);

    let sections = crossings
        .as_chunks::<2>()
        .0
        .iter()
        .map(|own| (Coord::new((own[0] + own[1]) / 2.0, y), own[1] - own[0]));
    sections.fold((rings[0][0], 0.0), |best, own| if own.1 > best.1 { own } else { best })
}

pub(crate) fn point_on_surface(body: &Body) -> Option<Coord> {
    let sections = body.polygons().into_iter().map(widest_section);
    if let Some((at, _)) = sections.reduce(|best, own| if own.1 > best.1 { own } else { best }) {
        return Some(at);
    }

    let (lines, centre) = (body.lines(), centroid(body)?);
    let nearest = |all: Vec<Coord>| {
        all.into_iter().min_by(|a, b| a.distance(centre).total_cmp(&b.distance(centre)))
    };
    let inner = lines.iter().flat_map(|line| line.iter().take(line.len() - 1).skip(1));
    nearest(inner.copied().collect())
        .or_else(|| {
            nearest(lines.iter().flat_map(|line| [line[0], line[line.len() - 1]]).collect())
        })
        .or_else(|| nearest(body.points()))
}

/// Clockwise from north, in radians. `None` between equal points.
pub(crate) fn azimuth(a: Coord, b: Coord) -> Option<f64> {
    let turn = std::f64::consts::TAU;
    (!a.meets(b)).then(|| (turn + turn / 4.0 - (b.y - a.y).atan2(b.x - a.x)) % turn)
}
