//! Bounds of a `geography`. Its operators compare boxes around the unit sphere's points in space.
//! Indexes have boxes of longitude and latitude, which hold all directions of such a box.

use super::Spheroid;
use super::vector::Vector;
use crate::model::{Body, Coord};
use crate::prepared::Prepared;
use std::f64::consts::PI;
use types::SqlResult;
use types::gin::shape::{Extent, LeastDistance};

/// More than single precision adds to a box.
const ROUNDING: f64 = 1e-6;

/// The low and the high corner.
#[derive(Clone, Copy)]
pub(crate) struct Cuboid([Vector; 2]);

impl Cuboid {
    /// `None` for an empty shape.
    pub(crate) fn of(own: &Prepared) -> SqlResult<Option<Cuboid>> {
        if let Body::Point(at) = own.shape.body {
            return Ok(at.map(|at| Cuboid([Vector::of(at); 2])));
        }
        let arcs = own.arcs()?;
        let mut points: Vec<Vector> = arcs.list.iter().flat_map(|arc| [arc.a, arc.b]).collect();

        // An arc bulges towards an axis, and a polygon may lie around one.
        for axis in (0..6)
            .map(|at| Vector([0, 1, 2].map(|own| f64::from(own == at / 2))) * [1.0, -1.0][at % 2])
        {
            let spanning =
                arcs.list.iter().filter(|arc| arc.spans(axis)).filter_map(|arc| arc.pole);
            points.extend(spanning.filter_map(|pole| (axis - pole * axis.dot(pole)).unit()));
            points.extend(Some(axis).filter(|axis| arcs.encloses(*axis)));
        }
        let corner = |pick: fn(f64, f64) -> f64| {
            points.iter().copied().reduce(|a, b| Vector([0, 1, 2].map(|at| pick(a.0[at], b.0[at]))))
        };
        Ok(corner(f64::min).zip(corner(f64::max)).map(|(low, high)| Cuboid([low, high])))
    }

    /// In single precision.
    pub(crate) fn meets(&self, other: &Cuboid) -> bool {
        let down = |value: f64| {
            if f64::from(value as f32) <= value { value as f32 } else { (value as f32).next_down() }
        };
        let reaches = |own: &Cuboid, other: &Cuboid| {
            (0..3).all(|at| down(own.0[0].0[at]) <= -down(-other.0[1].0[at]))
        };
        reaches(self, other) && reaches(other, self)
    }

    pub(crate) fn centre(&self) -> Coord {
        (self.0[0] + self.0[1]).degrees()
    }
}

/// All points within an angle of one.
pub(crate) struct Cap {
    centre: Coord,
    angle: f64,
}

impl Cap {
    /// `None` for an empty shape.
    pub(crate) fn of(own: &Prepared) -> Option<Cap> {
        let everything = Cap { centre: Coord::default(), angle: PI };
        if let Body::Point(at) = own.shape.body {
            return at.map(|centre| Cap { centre, angle: 0.0 });
        }

        // The call that tests such a shape reports its error.
        let Ok(cuboid) = own.cuboid() else { return Some(everything) };
        let cuboid = cuboid?;
        let sine = (cuboid.0[1] - cuboid.0[0]).length() / (cuboid.0[1] + cuboid.0[0]).length();
        Some(if sine < 0.99 {
            Cap { centre: cuboid.centre(), angle: sine.asin() + 20.0 * ROUNDING }
        } else {
            everything
        })
    }

    /// Its longitudes may pass the date line.
    fn extent(&self) -> Extent {
        let (Coord { x, y, .. }, degrees) = (self.centre, self.angle.to_degrees());
        let latitudes = ((y - degrees).max(-90.0), (y + degrees).min(90.0));
        if self.angle == 0.0 {
            return [(x, x), (y, y)];
        } else if y.abs() + degrees >= 90.0 {
            return [(-180.0, 180.0), latitudes];
        }
        let half = (self.angle.sin() / y.to_radians().cos()).min(1.0).asin().to_degrees();
        [(x - half, x + half), latitudes]
    }

    /// The box under which an index has the shape.
    pub(crate) fn key(&self) -> Extent {
        let [x, y] = self.extent();
        [if x.0 < -180.0 || x.1 > 180.0 { (-180.0, 180.0) } else { x }, y]
    }

    /// One of these meets the key of each shape that comes within an angle.
    pub(crate) fn window(&self, angle: f64) -> Vec<Extent> {
        let [x, y] = Cap { centre: self.centre, angle: self.angle + angle + ROUNDING }.extent();
        let shifted =
            [0.0, 360.0, -360.0].map(|by| ((x.0 + by).max(-180.0), (x.1 + by).min(180.0)));
        let count = if x == (-180.0, 180.0) { 1 } else { 3 };
        shifted.into_iter().take(count).filter(|own| own.0 <= own.1).map(|own| [own, y]).collect()
    }

    /// For `<->`, which measures on this sphere.
    pub(crate) fn origin(self, sphere: &Spheroid) -> LeastDistance {
        let radius = sphere.mean_radius();
        Box::new(move |[xs, ys]| {
            let Coord { x, y, .. } = self.centre;
            let (south, north) = (ys.0.clamp(-90.0, 90.0), ys.1.clamp(-90.0, 90.0));
            let gap = |x: f64| (xs.0.max(-180.0) - x).max(x - xs.1.min(180.0)).max(0.0);
            let across = gap(x).min(gap(x + 360.0)).min(gap(x - 360.0)).min(180.0);

            // The haversine formula, with the least value of each term.
            let haversine = |degrees: f64| (degrees.to_radians() / 2.0).sin().powi(2);
            let narrowing = y.to_radians().cos() * south.abs().max(north.abs()).to_radians().cos();
            let least =
                haversine((south - y).max(y - north).max(0.0)) + narrowing * haversine(across);
            (2.0 * least.sqrt().min(1.0).asin() * (1.0 - 1e-7) - self.angle - 1e-12) * radius
        })
    }
}
