//! Bounding boxes.

use crate::model::{Body, Coord};
use types::gin::shape::Extent;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Rect {
    pub(crate) low: Coord,
    pub(crate) high: Coord,
}

fn each(a: Coord, b: Coord, with: impl Fn(f64, f64) -> f64) -> Coord {
    Coord { x: with(a.x, b.x), y: with(a.y, b.y), z: with(a.z, b.z), m: with(a.m, b.m) }
}

impl Rect {
    pub(crate) fn at(point: Coord) -> Rect {
        Rect { low: point, high: point }
    }

    pub(crate) fn between(a: Coord, b: Coord) -> Rect {
        Rect::at(a).joined(Rect::at(b))
    }

    pub(crate) fn around(path: &[Coord]) -> Option<Rect> {
        path.iter().copied().map(Rect::at).reduce(Rect::joined)
    }

    pub(crate) fn joined(self, other: Rect) -> Rect {
        Rect {
            low: each(self.low, other.low, f64::min),
            high: each(self.high, other.high, f64::max),
        }
    }

    pub(crate) fn expanded(self, by: Coord) -> Rect {
        Rect { low: each(self.low, by, |a, b| a - b), high: each(self.high, by, |a, b| a + b) }
    }

    /// Rounded outwards to single precision. The operators compare such boxes.
    pub(crate) fn coarse(self) -> Rect {
        let down = |value: f64, _| {
            let near = (value as f32).clamp(f32::MIN, f32::MAX);
            if f64::from(near) <= value { f64::from(near) } else { f64::from(near.next_down()) }
        };
        let up = |value: f64, other| -down(-value, other);
        Rect { low: each(self.low, self.low, down), high: each(self.high, self.high, up) }
    }

    pub(crate) fn meets(&self, other: &Rect) -> bool {
        self.low.x <= other.high.x
            && other.low.x <= self.high.x
            && self.low.y <= other.high.y
            && other.low.y <= self.high.y
    }

    pub(crate) fn covers(&self, other: &Rect) -> bool {
        self.low.x <= other.low.x
            && other.high.x <= self.high.x
            && self.low.y <= other.low.y
            && other.high.y <= self.high.y
    }

    pub(crate) fn distance(&self, other: &Rect) -> f64 {
        let x = (self.low.x - other.high.x).max(other.low.x - self.high.x).max(0.0);
        let y = (self.low.y - other.high.y).max(other.low.y - self.high.y).max(0.0);
        (x * x + y * y).sqrt()
    }

    pub(crate) fn width(&self) -> f64 {
        self.high.x - self.low.x
    }

    pub(crate) fn height(&self) -> f64 {
        self.high.y - self.low.y
    }

    /// The largest X or Y, without its sign.
    pub(crate) fn magnitude(&self) -> f64 {
        [self.low.x, self.low.y, self.high.x, self.high.y]
            .map(f64::abs)
            .into_iter()
            .fold(0.0, f64::max)
    }

    pub(crate) fn extent(&self) -> Extent {
        [(self.low.x, self.high.x), (self.low.y, self.high.y)]
    }

    /// Clockwise from the low corner.
    pub(crate) fn polygon(&self) -> Body {
        let (low, high) = (self.low, self.high);
        Body::Polygon(vec![vec![
            low,
            Coord { y: high.y, ..low },
            high,
            Coord { y: low.y, ..high },
            low,
        ]])
    }

    /// A point or a line if it has no area.
    pub(crate) fn body(&self) -> Body {
        match (self.width() == 0.0, self.height() == 0.0) {
            (true, true) => Body::point(self.low),
            (false, false) => self.polygon(),
            _ => Body::Line(vec![self.low, self.high]),
        }
    }
}
