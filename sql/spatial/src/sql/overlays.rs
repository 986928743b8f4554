//! Functions that work out the topology of shapes. Their results have no M.

use super::arguments::Arguments;
use super::registry::{Declaration, declare};
use crate::errors::{charge, failed};
use crate::model::{Body, Kind, Shape};
use crate::planar::buffer::{self, Style};
use crate::planar::overlay::{self, Operation};
use crate::planar::{edit, hull, linear, repair, simplify};
use types::{Datum, SqlError, SqlResult};

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "st_intersection(geom1 geometry, geom2 geometry, gridsize float8 = -1) geometry" => |a| of_two(a, Operation::Intersection)?;
    "st_difference(geom1 geometry, geom2 geometry, gridsize float8 = -1) geometry" => |a| of_two(a, Operation::Difference)?;
    "st_symdifference|st_symmetricdifference(geom1 geometry, geom2 geometry, gridsize float8 = -1) geometry" => |a| {
        of_two(a, Operation::SymmetricDifference)?
    };
    "st_union(geom1 geometry, geom2 geometry) geometry" => |a| of_two(a, Operation::Union)?;
    "st_union(geom1 geometry, geom2 geometry, gridsize float8) geometry" => |a| of_two(a, Operation::Union)?;
    "st_union(geometry[]) geometry" => |a| union(a.shapes(0)?)?;
    "st_unaryunion(geometry, gridsize float8 = -1) geometry" => |a| refuse_grid(a.float(1)).and_then(|()| overlay::unary_union(&a.shape(0)?))?;
    "st_clipbybox2d(geom geometry, box box2d) geometry" => |a| {
        let shape = a.shape(0)?;
        a.rect(1)?.map(|rect| overlay::clip(&shape, &rect)).transpose()?
    };
    "st_node(g geometry) geometry" => |a| match a.shape(0)? {
        shape if shape.body.dimension() == 1 => overlay::node(&shape)?,
        _ => return Err(failed("only lines can be noded")),
    };

    "st_buffer(geom geometry, radius float8, options text = '') geometry" => |a| buffered(&a.shape(0)?, a)?;
    "st_buffer(geom geometry, radius float8, quadsegs integer) geometry" => |a| buffered(&a.shape(0)?, a)?;
    "st_makevalid(geometry) geometry" => |a| repair::make_valid(&a.shape(0)?)?;
    "st_makevalid(geom geometry, params text) geometry" => |a| match a.text(1).split_whitespace().all(|own| own == "method=linework") {
        true => repair::make_valid(&a.shape(0)?)?,
        false => return Err(SqlError::not_supported("only method=linework is supported")),
    };
    "st_linemerge(geometry) geometry" => |a| merged(a)?;
    "st_linemerge(geometry, boolean) geometry" => |a| merged(a)?;
    "st_simplifypreservetopology(geometry, float8) geometry" => |a| without_m(a, &|own| {
        Ok(match simplify::simplify_preserving_topology(own, a.float(1))? {
            Body::Many(kind, members) if kind != Kind::Collection => Body::gathered(members, kind),
            body => body,
        })
    })?;
    "st_convexhull(geometry) geometry" => |a| without_m(a, &|own| Ok(hull::convex(own)))?;
    "st_minimumboundingcircle(inputgeom geometry, segs_per_quarter integer = 48) geometry" => |a| {
        let corners = usize::try_from(a.int(1)).ok().filter(|own| *own > 0).ok_or_else(|| failed("a quarter has at least one segment"))? * 4;
        charge(corners as f64)?;
        a.frame()?.flat().with(hull::smallest_circle(&a.body()?).map_or(Body::Point(None), |own| hull::around(own, corners)))
    };
};

/// True for the name of a function of this family.
pub(super) fn has(name: &str) -> bool {
    FUNCTIONS
        .iter()
        .any(|own| own.0.strip_prefix(name).is_some_and(|rest| rest.starts_with(['(', '|'])))
}

/// The segments of a quarter circle in a call of `ST_Buffer`, if they are unusually many.
pub(super) fn fineness(args: &[Datum]) -> Option<usize> {
    let quarter = match args.get(2)? {
        Datum::Int4(quarter) => *quarter,
        Datum::Text(options) => Style::parse(options).ok()?.quarter,
        _ => return None,
    };
    usize::try_from(quarter).ok().filter(|own| *own > 32)
}

pub(super) fn refuse_grid(size: f64) -> SqlResult<()> {
    match size > 0.0 {
        true => Err(SqlError::not_supported("overlays on a grid are not supported")),
        false => Ok(()),
    }
}

fn of_two(a: &Arguments<'_>, operation: Operation) -> SqlResult<Shape> {
    refuse_grid(a.float(2))?;
    overlay::overlay(&a.shape(0)?, &a.shape(1)?, operation)
}

pub(super) fn union(mut shapes: Vec<Shape>) -> SqlResult<Option<Shape>> {
    let Some(frame) = edit::common_frame(&shapes)?.filter(|_| shapes.len() > 1) else {
        return Ok(shapes.pop());
    };
    let kind = shapes
        .iter()
        .map(|own| own.body.kind())
        .max_by_key(|own| *own as i32)
        .unwrap_or(Kind::Collection);
    let all = Body::Many(Kind::Collection, shapes.into_iter().map(|own| own.body).collect());
    overlay::unary_union(&frame.with(if all.is_empty() { Body::empty(kind) } else { all }))
        .map(Some)
}

/// By the arguments from the second on.
pub(super) fn buffered(shape: &Shape, a: &Arguments<'_>) -> SqlResult<Shape> {
    let style =
        if a.text(2).is_empty() { Style::round(a.int_or(2, 8)) } else { Style::parse(a.text(2))? };
    let frame = if a.float(1) == 0.0 { shape.frame.without_m() } else { shape.frame.flat() };
    Ok(overlay::with_heights(frame.with(buffer::buffer(&shape.body, a.float(1), style)?), &[shape]))
}

/// An empty shape stays as it is.
fn without_m(a: &Arguments<'_>, change: &dyn Fn(&Body) -> SqlResult<Body>) -> SqlResult<Shape> {
    let shape = a.shape(0)?;
    Ok(if shape.body.is_empty() {
        shape
    } else {
        shape.frame.without_m().with(change(&shape.body)?)
    })
}

fn merged(a: &Arguments<'_>) -> SqlResult<Shape> {
    without_m(a, &|own| {
        Ok(Body::gathered(linear::merge(own, a.flag_or(1, false)), Kind::Collection))
    })
}
