//! Buffers and overlays of a `geography` are made in a projection around the shapes.

use super::Spheroid;
use super::bounds::Cuboid;
use crate::model::{Coord, Shape};
use crate::planar::edit;
use crate::prepared::Prepared;
use geographiclib_rs::{DirectGeodesic, InverseGeodesic};
use types::SqlResult;

/// Runs a function on the shapes in metres. The projection is azimuthal equidistant: distances from its centre are exact.
pub(crate) fn in_plane(
    shapes: Vec<Shape>,
    function: &dyn Fn(&[Shape]) -> SqlResult<Shape>,
) -> SqlResult<Shape> {
    let frame = edit::common_frame(&shapes)?.unwrap_or_default();
    let all = crate::model::Body::collection(shapes.iter().map(|own| own.body.clone()).collect());
    let centre =
        Cuboid::of(&Prepared::new(frame.with(all)))?.map(|own| own.centre()).unwrap_or_default();
    let geodesic = Spheroid::of(frame.srid, true)?.geodesic();

    // Vertices that come back get their own coordinates again.
    let mut originals = rustc_hash::FxHashMap::default();
    let mut forward = |at: &mut Coord| {
        let (distance, azimuth, _, _): (f64, f64, f64, f64) =
            geodesic.inverse(centre.y, centre.x, at.y, at.x);
        let ((sin, cos), original) = (azimuth.to_radians().sin_cos(), (at.x, at.y));
        (at.x, at.y) = (distance * sin, distance * cos);
        originals.insert(at.place(), original);
    };
    let projected: Vec<Shape> = shapes.into_iter().map(|own| own.edited(&mut forward)).collect();

    Ok(function(&projected)?.edited(&mut |at| {
        (at.x, at.y) = originals.get(&at.place()).copied().unwrap_or_else(|| {
            let (azimuth, distance) =
                (at.x.atan2(at.y).to_degrees(), at.distance(Coord::default()));
            let (y, x): (f64, f64) = geodesic.direct(centre.y, centre.x, azimuth, distance);
            (x, y)
        });
    }))
}
