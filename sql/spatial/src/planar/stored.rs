//! Where a point lies in a polygon, by one pass over its stored bytes.
//!
//! A join of points and regions tests each region a few times, and then the next one. To read a region's vertices into
//! [`Edges`](super::edges::Edges) costs as much as dozens of such passes, and their R-tree hundreds.

use super::edges::{Edge, Location};
use crate::format::wkb::{self, StoredRing};
use crate::model::Coord;
use crate::rect::Rect;

/// `None` if the value is no polygon or multipolygon, or if the point lies in a hole outside its shell.
pub(crate) fn locate(value: &[u8], at: Coord) -> Option<Location> {
    let (mut found, mut is_valid) = (Location::Outside, true);
    let (mut shell, mut polygon) = (Location::Outside, Location::Outside);
    let mut add = |polygon: Location| {
        if found != Location::Inside && polygon != Location::Outside {
            found = polygon;
        }
    };

    wkb::each_ring(value, |number, ring| {
        let own = locate_in(ring, at);
        if number == 0 {
            add(polygon);
            (shell, polygon) = (own, own);
            return;
        }

        is_valid &= shell != Location::Outside || own == Location::Outside;
        polygon = match (polygon, own) {
            (Location::Border, _) | (_, Location::Border) => Location::Border,
            _ if polygon == own => Location::Outside,
            _ => Location::Inside,
        };
    })?;
    add(polygon);
    is_valid.then_some(found)
}

/// The box of the shells, in X and Y. `None` if there are none.
pub(crate) fn rect(value: &[u8]) -> Option<Rect> {
    let (mut low, mut high) = (Coord::new(f64::MAX, f64::MAX), Coord::new(f64::MIN, f64::MIN));
    wkb::each_ring(value, |number, ring| {
        if number == 0 {
            for at in ring.vertices() {
                (low.x, low.y) = (low.x.min(at.x), low.y.min(at.y));
                (high.x, high.y) = (high.x.max(at.x), high.y.max(at.y));
            }
        }
    })?;
    (low.x <= high.x).then_some(Rect { low, high })
}

/// A ring that is open counts as closed.
fn locate_in(ring: StoredRing<'_>, at: Coord) -> Location {
    let Some(mut before) = ring.vertices().next_back() else { return Location::Outside };
    let mut is_inside = false;
    for vertex in ring.vertices() {
        // Nearly all edges lie wholly above or below the point.
        let is_clear = vertex.y > at.y && before.y > at.y || vertex.y < at.y && before.y < at.y;
        if !is_clear {
            let edge = Edge::between(before, vertex);
            if edge.holds(at) {
                return Location::Border;
            }
            is_inside ^= edge.is_right_of(at);
        }
        before = vertex;
    }
    if is_inside { Location::Inside } else { Location::Outside }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format;
    use crate::planar::edges::Edges;

    #[test]
    fn a_pass_over_the_bytes_agrees_with_the_edges() {
        for text in [
            "POLYGON((0 0,8 0,8 8,4 3,0 8,0 0),(1 1,3 1,3 2,1 1),(5 1,7 1,7 4,5 1))",
            "SRID=4326;POLYGON ZM((1 1 5 6,7 2 5 6,7 2 5 6,3 7 5 6,1 1 5 6))",
            "POLYGON((0 0,8 8,8 0,0 8,0 0))",
            "POLYGON((0 0,8 0,8 8,0 8,0 0),(1 1,5 1,5 5,1 5,1 1),(3 3,7 3,7 7,3 7,3 3))",
            "POLYGON((2 2,2 2,2 2,2 2))",
            "MULTIPOLYGON(((0 0,4 0,4 4,0 4,0 0)),((2 2,8 2,8 8,2 8,2 2),(5 5,6 5,6 7,5 5)))",
            "POLYGON EMPTY",
        ] {
            let shape = format::parse(text).unwrap();
            let (stored, edges) = (wkb::stored(&shape).unwrap(), Edges::of(&shape.body));
            assert_eq!(
                rect(&stored).map(|own| own.extent()),
                shape.body.rect().map(|own| own.extent())
            );
            for place in 0..19 * 19 {
                let [x, y] = [place / 19, place % 19].map(|own| f64::from(own - 1) / 2.0);
                let at = Coord::new(x, y);
                assert_eq!(locate(&stored, at), Some(edges.locate(at)), "{text}: {at:?}");
            }
        }
    }

    #[test]
    fn other_values_are_left_to_the_caller() {
        let stray_hole = "POLYGON((0 0,1 0,1 1,0 0),(4 4,9 4,4 9,4 4))";
        for text in ["LINESTRING(0 0,9 9)", "GEOMETRYCOLLECTION(POINT(5 5))", stray_hole] {
            let stored = wkb::stored(&format::parse(text).unwrap()).unwrap();
            assert_eq!(locate(&stored, Coord::new(5.0, 5.0)), None, "{text}");
        }
    }
}
