//! Tests of shapes, and the functions behind the operators on their boxes.

use super::accessors::refuse_flags;
use super::arguments::Arguments;
use super::registry::{Declaration, declare};
use crate::errors::failed;
use crate::format::number;
use crate::planar::relate::{self, OnBoundary};
use crate::planar::{distance, validity};
use crate::prepared::Prepared;
use crate::rect::Rect;
use types::SqlResult;

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_intersects|_st_intersects(geom1 geometry, geom2 geometry) boolean" => |a| intersects(a)?;
    "st_disjoint(geom1 geometry, geom2 geometry) boolean" => |a| !intersects(a)?;
    "st_contains|_st_contains(geom1 geometry, geom2 geometry) boolean" => |a| encloses(a, 0, OnBoundary::Part)?;
    "st_within|_st_within(geom1 geometry, geom2 geometry) boolean" => |a| encloses(a, 1, OnBoundary::Part)?;
    "st_covers|_st_covers(geom1 geometry, geom2 geometry) boolean" => |a| encloses(a, 0, OnBoundary::All)?;
    "st_coveredby(geom1 geometry, geom2 geometry) boolean" => |a| encloses(a, 1, OnBoundary::All)?;
    "st_containsproperly(geom1 geometry, geom2 geometry) boolean" => |a| encloses(a, 0, OnBoundary::Nothing)?;
    "st_touches(geom1 geometry, geom2 geometry) boolean" => |a| both(a, &relate::touches)?;
    "st_crosses(geom1 geometry, geom2 geometry) boolean" => |a| both(a, &relate::crosses)?;
    "st_overlaps(geom1 geometry, geom2 geometry) boolean" => |a| both(a, &relate::overlaps)?;
    "st_equals|equals(geom1 geometry, geom2 geometry) boolean" => |a| both(a, &relate::equals)?;
    "st_orderingequals(geom1 geometry, geom2 geometry) boolean" => |a| a.shape(0)?.with_srid(0) == a.shape(1)?.with_srid(0);
    "st_relate(geom1 geometry, geom2 geometry) text" => |a| String::from_utf8_lossy(&both(a, &relate::matrix)?).into_owned();
    "st_relate(geom1 geometry, geom2 geometry, text) boolean" => |a| relate::matches(&both(a, &relate::matrix)?, a.text(2))?;
    "st_relatematch(text, text) boolean" => |a| relate::matches(a.text(0).as_bytes(), a.text(1))?;

    "st_dwithin|_st_dwithin(geom1 geometry, geom2 geometry, float8) boolean" => |a| {
        both(a, &|own, other| distance::is_within(own, other, tolerance(a)?))?
    };
    "st_dfullywithin(geom1 geometry, geom2 geometry, float8) boolean" => |a| {
        let limit = tolerance(a)?;
        both(a, &|a, b| distance::furthest(&a.shape.body, &b.shape.body))?.is_some_and(|own| own.0.distance(own.1) <= limit)
    };
    "st_3ddwithin(geom1 geometry, geom2 geometry, float8) boolean" => |a| {
        let limit = tolerance(a)?;
        both(a, &distance::distance_3d)?.is_some_and(|own| own <= limit)
    };
    "st_3dintersects(geom1 geometry, geom2 geometry) boolean" => |a| both(a, &distance::distance_3d)? == Some(0.0);

    "st_issimple(geometry) boolean" => |a| validity::is_simple(&a.body()?)?;
    "st_isvalid(geometry) boolean" => |a| {
        let flaw = validity::flaw(&a.body()?)?;
        flaw.inspect(|(what, at)| a.notice(format!("{what} at or near point {} {}", at.x, at.y))).is_none()
    };
    "st_isvalid(geometry, integer) boolean" => |a| refuse_flags(a.int(1)).and(validity::flaw(&a.body()?))?.is_none();
    "st_isvalidreason(geometry) text" => |a| reason(a)?;
    "st_isvalidreason(geometry, integer) text" => |a| reason(a)?;

    "geometry_overlaps(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, true, Rect::meets)?;
    "geometry_contains(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, true, Rect::covers)?;
    "geometry_within(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, true, |a, b| b.covers(a))?;
    "geometry_same(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, true, |a, b| a.extent() == b.extent())?;
    "geometry_left(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.high.x < b.low.x)?;
    "geometry_right(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.low.x > b.high.x)?;
    "geometry_below(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.high.y < b.low.y)?;
    "geometry_above(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.low.y > b.high.y)?;
    "geometry_overleft(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.high.x <= b.high.x)?;
    "geometry_overright(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.low.x >= b.low.x)?;
    "geometry_overbelow(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.high.y <= b.high.y)?;
    "geometry_overabove(geom1 geometry, geom2 geometry) boolean" => |a| boxes(a, false, |a, b| a.low.y >= b.low.y)?;
    "geometry_overlaps_nd(geometry, geometry) boolean" => |a| {
        let (own, other) = (a.frame()?, a.shape(1)?.frame);
        boxes(a, true, Rect::meets)?
            && (!own.has_z || !other.has_z || boxes(a, true, |a, b| a.low.z <= b.high.z && b.low.z <= a.high.z)?)
            && (!own.has_m || !other.has_m || boxes(a, true, |a, b| a.low.m <= b.high.m && b.low.m <= a.high.m)?)
    };
};

pub(super) fn both<T>(
    a: &Arguments<'_>,
    test: &dyn Fn(&Prepared, &Prepared) -> SqlResult<T>,
) -> SqlResult<T> {
    let (own, other) = a.pair()?;
    test(&own, &other)
}

/// True for a function that tests a point by one pass over the other shape. `name` is its name in SQL.
pub(super) fn has_pass(native: &str, name: &str) -> bool {
    native.ends_with(".gg")
        && matches!(
            name,
            "st_intersects"
                | "st_disjoint"
                | "st_contains"
                | "st_within"
                | "st_covers"
                | "st_coveredby"
                | "st_containsproperly"
        )
}

fn intersects(a: &Arguments<'_>) -> SqlResult<bool> {
    match a.point_in_polygon(0).or_else(|| a.point_in_polygon(1)) {
        Some(location) => Ok(OnBoundary::All.admits(location)),
        None => both(a, &relate::intersects),
    }
}

/// `outer`: the place of the argument that has to enclose the other one.
fn encloses(a: &Arguments<'_>, outer: usize, allowed: OnBoundary) -> SqlResult<bool> {
    if let Some(location) = a.point_in_polygon(outer) {
        return Ok(allowed.admits(location));
    }
    both(a, &|a, b| relate::encloses([a, b][outer], [b, a][outer], allowed))
}

fn tolerance(a: &Arguments<'_>) -> SqlResult<f64> {
    if a.float(2) < 0.0 { Err(failed("the distance must not be negative")) } else { Ok(a.float(2)) }
}

/// SRIDs do not count. `if_empty` is the answer for two empty shapes.
fn boxes(a: &Arguments<'_>, if_empty: bool, test: fn(&Rect, &Rect) -> bool) -> SqlResult<bool> {
    Ok(match (a.rect(0)?, a.rect(1)?) {
        (Some(own), Some(other)) => test(&own.coarse(), &other.coarse()),
        (own, other) => if_empty && own == other,
    })
}

fn reason(a: &Arguments<'_>) -> SqlResult<String> {
    refuse_flags(a.int(1))?;
    let Some((what, at)) = validity::flaw(&a.body()?)? else {
        return Ok("Valid Geometry".to_owned());
    };
    let mut out = format!("{what}[");
    number::write_all(
        &mut out,
        [at.x, at.y].map(|own| format!("{own:.14e}").parse().unwrap_or(own)),
        " ",
        30,
    );
    Ok(out + "]")
}
