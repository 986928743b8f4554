//! Shapes that enclose another.

use super::edges::xy;
use crate::model::{Body, Coord, Kind};
use geo::convex_hull::graham_hull;
use rustc_hash::FxHashMap;
use std::f64::consts::{PI, TAU};

/// A polygon runs clockwise from its lowest vertex.
pub(crate) fn convex(body: &Body) -> Body {
    let all = super::overlay::unique(body.coords());
    if super::areas::is_flat(&all) {
        let lowest = |a: &&Coord, b: &&Coord| a.y.total_cmp(&b.y).then(a.x.total_cmp(&b.x));
        return match (&all[..], all.iter().min_by(lowest).zip(all.iter().max_by(lowest))) {
            ([at], _) => Body::point(*at),
            ([_, _], _) => Body::Line(all),
            (_, Some((low, high))) => Body::Line(vec![*low, *high]),
            (_, None) => Body::empty(Kind::Collection),
        };
    }

    let originals: FxHashMap<_, _> = all.iter().map(|at| (at.place(), *at)).collect();
    let hull = graham_hull(&mut all.iter().copied().map(xy).collect::<Vec<_>>(), false).0;
    let mut ring: Vec<Coord> =
        hull[1..].iter().rev().map(|at| originals[&Coord::new(at.x, at.y).place()]).collect();
    let lowest = (0..ring.len())
        .min_by(|a, b| ring[*a].y.total_cmp(&ring[*b].y).then(ring[*a].order(&ring[*b])));
    ring.rotate_left(lowest.unwrap_or(0));
    ring.push(ring[0]);
    Body::Polygon(vec![ring])
}

/// A centre and a radius.
pub(crate) type Circle = (Coord, f64);

fn through_two(a: Coord, b: Coord) -> Circle {
    (Coord::new((a.x + b.x) / 2.0, (a.y + b.y) / 2.0), a.distance(b) / 2.0)
}

fn through_three(a: Coord, b: Coord, c: Coord) -> Circle {
    let (u, v) = ((b.x - a.x, b.y - a.y), (c.x - a.x, c.y - a.y));
    let (uu, vv, twice) =
        (u.0 * u.0 + u.1 * u.1, v.0 * v.0 + v.1 * v.1, 2.0 * (u.0 * v.1 - u.1 * v.0));
    let centre =
        Coord::new(a.x + (v.1 * uu - u.1 * vv) / twice, a.y + (u.0 * vv - v.0 * uu) / twice);
    (centre, centre.distance(a).max(centre.distance(b)).max(centre.distance(c)))
}

/// Welzl's algorithm. It takes linear time if the order of the points has no pattern.
pub(crate) fn smallest_circle(body: &Body) -> Option<Circle> {
    let mut points = super::overlay::unique(convex(body).coords());
    points.sort_by_key(|at| {
        (at.place().0 ^ at.place().1.rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    });
    let lacks = |circle: Circle, at: &Coord| circle.0.distance(*at) > circle.1 * (1.0 + 1e-13);

    let mut circle = (*points.first()?, 0.0);
    for (first, a) in points.iter().enumerate() {
        if !lacks(circle, a) {
            continue;
        }
        circle = (*a, 0.0);
        for (second, b) in points[..first].iter().enumerate() {
            if lacks(circle, b) {
                let grow =
                    |own, c: &Coord| if lacks(own, c) { through_three(*a, *b, *c) } else { own };
                circle = points[..second].iter().fold(through_two(*a, *b), grow);
            }
        }
    }
    Some(circle)
}

/// A regular polygon around a circle, clockwise from the top.
pub(crate) fn around((centre, radius): Circle, corners: usize) -> Body {
    if radius == 0.0 {
        return Body::point(centre);
    }
    let radius = radius / (PI / corners as f64).cos();
    let corner = |at: usize| {
        let (sin, cos) = ((at % corners) as f64 * (TAU / corners as f64)).sin_cos();
        Coord::new(centre.x + radius * sin, centre.y + radius * cos)
    };
    Body::Polygon(vec![(0..=corners).map(corner).collect()])
}
