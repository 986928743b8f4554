//! Algorithms of `geography`. Edges are arcs of great circles; lengths and areas are those of the spheroid.

pub(crate) mod arcs;
pub(crate) mod bounds;
pub(crate) mod measure;
pub(crate) mod plane;
mod vector;

use crate::errors::invalid;
use crate::model::{Coord, Shape};
use crate::systems::{self, WGS84};
use geographiclib_rs::{Geodesic, InverseGeodesic};
use std::sync::{Arc, LazyLock};
use types::SqlResult;
use vector::Vector;

/// The figure of a planet, in metres.
#[derive(Clone)]
pub(crate) struct Spheroid {
    major: f64,
    flattening: f64,
    /// `None` for a sphere.
    geodesic: Option<Arc<Geodesic>>,
}

static EARTH: LazyLock<Spheroid> =
    LazyLock::new(|| Spheroid::new(6_378_137.0, 1.0 / 298.257_223_563));

impl Spheroid {
    pub(crate) fn new(major: f64, flattening: f64) -> Spheroid {
        let geodesic = (flattening != 0.0).then(|| Arc::new(Geodesic::new(major, flattening)));
        Spheroid { major, flattening, geodesic }
    }

    /// That of a coordinate system, or the sphere of its mean radius.
    pub(crate) fn of(srid: i32, is_exact: bool) -> SqlResult<Spheroid> {
        let exact = match srid {
            0 | WGS84 if is_exact => return Ok(EARTH.clone()),
            0 | WGS84 => return Ok(Spheroid::new(EARTH.mean_radius(), 0.0)),
            _ => systems::transform::axes(srid)?
                .map(|(major, minor)| Spheroid::new(major, (major - minor) / major)),
        };
        let exact = exact.ok_or_else(|| {
            invalid("only built-in lon/lat coordinate systems are supported in geography")
        })?;
        Ok(if is_exact { exact } else { Spheroid::new(exact.mean_radius(), 0.0) })
    }

    pub(crate) fn mean_radius(&self) -> f64 {
        (2.0 * self.major + self.major * (1.0 - self.flattening)) / 3.0
    }

    /// An angle is between so many times as long. The bounds are the radii of curvature at the equator and the poles.
    pub(crate) fn radii(&self) -> (f64, f64) {
        let ratio = 1.0 - self.flattening;
        (self.major * ratio * ratio * (1.0 - 1e-9), self.major / ratio * (1.0 + 1e-9))
    }

    fn geodesic(&self) -> Arc<Geodesic> {
        self.geodesic.clone().unwrap_or_else(|| Arc::new(Geodesic::new(self.major, 0.0)))
    }

    pub(crate) fn distance(&self, a: Coord, b: Coord) -> f64 {
        match &self.geodesic {
            Some(geodesic) => geodesic.inverse(a.y, a.x, b.y, b.x),
            None => Vector::of(a).angle(Vector::of(b)) * self.major,
        }
    }
}

/// Makes a `geography`: the SRID is that of WGS 84 unless it is known, and degrees are brought into their ranges.
/// The flag tells that some were.
pub(crate) fn geography(mut shape: Shape) -> SqlResult<(Shape, bool)> {
    match shape.frame.srid {
        0 | WGS84 => shape.frame.srid = WGS84,
        srid => drop(Spheroid::of(srid, false)?),
    }

    let mut is_coerced = false;
    let wrapped = |degrees: f64| match degrees % 360.0 {
        own if own > 180.0 => own - 360.0,
        own if own <= -180.0 => own + 360.0,
        own => own,
    };
    // Borders in public data end a rounding error beyond the limit. Such a vertex must not go to the other side of the map.
    let nudged = |degrees: f64, limit: f64| match degrees.abs() - limit {
        0.0..=1e-10 => limit.copysign(degrees),
        _ => degrees,
    };
    shape.body.each_coord_mut(&mut |at| {
        (at.x, at.y) = (nudged(at.x, 180.0), nudged(at.y, 90.0));
        if at.x.abs() > 180.0 || at.y.abs() > 90.0 {
            let y = wrapped(at.y);
            (at.x, at.y) =
                (wrapped(at.x), if y.abs() > 90.0 { 180_f64.copysign(y) - y } else { y });
            is_coerced = true;
        }
    });
    Ok((shape, is_coerced))
}
