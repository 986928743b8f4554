//! Functions that tell what a shape is, or give its parts.

use super::arguments::{Arguments, Value, call};
use super::registry::{Code, Declaration, declare};
use crate::errors::failed;
use crate::format::wkb;
use crate::model::{Body, Coord, Kind, Shape, is_closed};
use crate::planar::edit::{self, Dumped};
use crate::planar::{hull, overlay, validity};
use crate::rect::Rect;
use functions::SetRows;
use std::sync::Arc;
use types::{Array, Datum, Oid, SqlError, SqlResult, oid};

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "geometrytype(geometry) text" => |a| kind_name(a)?;
    "geometrytype(geography) text" => |a| kind_name(a)?;
    "st_geometrytype(geometry) text" => |a| format!("ST_{}", wkb::header(a.bytes(0)?)?.0.name());
    "st_dimension(geometry) integer" => |a| a.body()?.dimension();
    "st_ndims|st_coorddim(geometry) smallint" => |a| a.frame()?.dimensions() as i16;
    "st_zmflag(geometry) smallint" => |a| 2 * i16::from(a.frame()?.has_z) + i16::from(a.frame()?.has_m);
    "st_isempty(geometry) boolean" => |a| a.rect(0)?.is_none();
    "st_iscollection(geometry) boolean" => |a| matches!(a.body()?, Body::Many(..));
    "st_hasarc(geometry) boolean" => |_| false;
    "st_isclosed(geometry) boolean" => |a| is_shape_closed(&a.shape(0)?);
    "st_isring(geometry) boolean" => |a| !a.body()?.is_empty() && is_closed(&a.line(0)?) && validity::is_simple(&a.body()?)?;
    "st_ispolygoncw(geometry) boolean" => |a| edit::is_oriented(&a.body()?, true);
    "st_ispolygonccw(geometry) boolean" => |a| edit::is_oriented(&a.body()?, false);
    "st_memsize(geometry) integer" => |a| size_in_postgis(&a.shape(0)?);

    "st_x(geometry) float8" => |a| a.point(0)?.map(|at| at.x);
    "st_y(geometry) float8" => |a| a.point(0)?.map(|at| at.y);
    "st_z(geometry) float8" => |a| a.point(0)?.zip(a.frame()?.has_z.then_some(())).map(|own| own.0.z);
    "st_m(geometry) float8" => |a| a.point(0)?.zip(a.frame()?.has_m.then_some(())).map(|own| own.0.m);
    "st_xmin(box3d) float8" => |a| a.rect(0)?.map(|own| own.low.x);
    "st_ymin(box3d) float8" => |a| a.rect(0)?.map(|own| own.low.y);
    "st_zmin(box3d) float8" => |a| a.rect(0)?.map(|own| own.low.z);
    "st_xmax(box3d) float8" => |a| a.rect(0)?.map(|own| own.high.x);
    "st_ymax(box3d) float8" => |a| a.rect(0)?.map(|own| own.high.y);
    "st_zmax(box3d) float8" => |a| a.rect(0)?.map(|own| own.high.z);

    "st_npoints(geometry) integer" => |a| a.body()?.count();
    "st_numpoints(geometry) integer" => |a| if let Body::Line(own) = a.body()? { Some(own.len()) } else { None };
    "st_nrings(geometry) integer" => |a| a.body()?.polygons().into_iter().flatten().count();
    "st_numinteriorrings|st_numinteriorring(geometry) integer" => |a| {
        if let Body::Polygon(rings) = a.body()? { Some(rings.len().saturating_sub(1)) } else { None }
    };
    "st_numgeometries(geometry) integer" => |a| Some(a.body()?).filter(|own| !own.is_empty()).map_or(0, |own| own.members().len());
    "st_geometryn(geometry, integer) geometry" => |a| part(a, &|own| numbered(own.members(), a.int(1)).filter(|_| !own.is_empty()))?;
    "st_exteriorring(geometry) geometry" => |a| part(a, &|own| match own {
        Body::Polygon(rings) => Some(Body::Line(rings.first().cloned().unwrap_or_default())),
        _ => None,
    })?;
    "st_interiorringn(geometry, integer) geometry" => |a| part(a, &|own| match own {
        Body::Polygon(rings) => numbered(rings.get(1..)?, a.int(1)).map(Body::Line),
        _ => None,
    })?;
    "st_pointn(geometry, integer) geometry" => |a| part(a, &|own| vertex(own, a.int(1)))?;
    "st_startpoint(geometry) geometry" => |a| part(a, &|own| own.members().first()?.coords().first().copied().map(Body::point))?;
    "st_endpoint(geometry) geometry" => |a| part(a, &|own| vertex(own, -1))?;
    "st_points(geometry) geometry" => |a| a.changed(&|own| Ok(Body::Many(Kind::MultiPoint, own.coords().into_iter().map(Body::point).collect())))?;
    "st_boundary(geometry) geometry" => |a| a.changed(&|own| Ok(edit::boundary(&own)))?;
    "st_envelope(geometry) geometry" => |a| match a.rect(0)? {
        Some(rect) => a.frame()?.flat().with(rect.body()),
        None => a.shape(0)?,
    };
    "st_boundingdiagonal(geom geometry, fits boolean = false) geometry" => |a| a.changed(&|own| {
        let rect = own.rect().map(|rect| if a.flag_or(1, false) { rect } else { Rect::coarse(rect) });
        Ok(Body::Line(rect.iter().flat_map(|rect| [rect.low, rect.high]).collect()))
    })?;
};

const DUMPED: &[(&str, Oid)] = &[("path", oid::INT4_ARRAY), ("geom", oid::GEOMETRY)];
const FLAW: &[(&str, Oid)] =
    &[("valid", oid::BOOL), ("reason", oid::TEXT), ("location", oid::GEOMETRY)];
const CIRCLE: &[(&str, Oid)] = &[("center", oid::GEOMETRY), ("radius", oid::FLOAT8)];

pub(super) const SETS: &[Declaration] = &[
    Declaration(
        ".st_dump(geometry) record",
        Code::Set(DUMPED, |v, c| call(v, c, |a| dump(a, Dumped::Parts))),
    ),
    Declaration(
        ".st_dumppoints(geometry) record",
        Code::Set(DUMPED, |v, c| call(v, c, |a| dump(a, Dumped::Points))),
    ),
    Declaration(
        ".st_dumpsegments(geometry) record",
        Code::Set(DUMPED, |v, c| call(v, c, |a| dump(a, Dumped::Segments))),
    ),
    Declaration(".st_dumprings(geometry) record", Code::Set(DUMPED, |v, c| call(v, c, rings))),
    Declaration(
        ".st_subdivide(geometry, integer, float8) geometry",
        Code::Set(&[], |v, c| call(v, c, subdivide)),
    ),
    Declaration(
        ".st_isvaliddetail(geometry, integer) record",
        Code::Set(FLAW, |v, c| call(v, c, flaw)),
    ),
    Declaration(
        ".st_minimumboundingradius(geometry) record",
        Code::Set(CIRCLE, |v, c| call(v, c, circle)),
    ),
];

fn kind_name(a: &Arguments<'_>) -> SqlResult<String> {
    let (kind, frame) = wkb::header(a.bytes(0)?)?;
    Ok(kind.name().to_ascii_uppercase() + if frame.has_m && !frame.has_z { "M" } else { "" })
}

fn is_shape_closed(shape: &Shape) -> bool {
    let mut are_closed = !shape.body.is_empty() && !shape.body.members().iter().any(Body::is_empty);
    shape.body.each_path(&mut |path| {
        are_closed &= is_closed(path) && path[0].z == path[path.len() - 1].z
    });
    are_closed
}

/// The bytes that PostGIS stores, on which programs reckon: a header, a box unless the shape is tiny, and the parts.
fn size_in_postgis(shape: &Shape) -> usize {
    fn headers(body: &Body) -> usize {
        8 + match body {
            Body::Polygon(rings) => rings.len().next_multiple_of(2) * 4,
            Body::Many(_, members) => members.iter().map(headers).sum(),
            _ => 0,
        }
    }

    let (body, vertex) = (&shape.body, 8 * shape.frame.dimensions());
    let is_tiny = body.kind() != Kind::Collection
        && body.members().len() == 1
        && body.dimension() < 2
        && body.count() <= 2;
    8 + headers(body) + vertex * (body.count() + usize::from(!is_tiny && !body.is_empty()))
}

fn part(a: &Arguments<'_>, pick: &dyn Fn(&Body) -> Option<Body>) -> SqlResult<Option<Shape>> {
    let shape = a.shape(0)?;
    Ok(pick(&shape.body).map(|own| shape.frame.with(own)))
}

/// Counted from one.
fn numbered<T: Clone>(items: &[T], number: i32) -> Option<T> {
    items.get(usize::try_from(number).ok()?.checked_sub(1)?).cloned()
}

/// A negative number counts from the end.
fn vertex(body: &Body, number: i32) -> Option<Body> {
    let Body::Line(line) = body else { return None };
    numbered::<Coord>(line, if number < 0 { line.len() as i32 + 1 + number } else { number })
        .map(Body::point)
}

fn rows_of(a: &Arguments<'_>, parts: Vec<(Vec<i32>, Body)>) -> SqlResult<SetRows> {
    let frame = a.frame()?;
    Ok(Box::new(parts.into_iter().map(move |(path, body)| {
        let path = Array::one_dimensional(oid::INT4, path.into_iter().map(Datum::Int4).collect());
        Ok(vec![Datum::Array(Arc::new(path)), frame.with(body).datum()?])
    })))
}

fn dump(a: &Arguments<'_>, what: Dumped) -> SqlResult<SetRows> {
    let (body, mut parts) = (a.body()?, Vec::new());
    crate::errors::charge((body.count() * (1 + body.depth() / 8)) as f64)?;
    if !body.is_empty() {
        edit::dump(&body, what, &[], &mut parts);
    }
    rows_of(a, parts)
}

fn rings(a: &Arguments<'_>) -> SqlResult<SetRows> {
    let Body::Polygon(rings) = a.body()? else { return Err(failed("the shape must be a polygon")) };
    rows_of(
        a,
        rings
            .into_iter()
            .zip(0..)
            .map(|(ring, at)| (vec![at], Body::Polygon(vec![ring])))
            .collect(),
    )
}

fn subdivide(a: &Arguments<'_>) -> SqlResult<SetRows> {
    super::overlays::refuse_grid(a.float(2))?;
    let most = usize::try_from(a.int(1)).ok().filter(|own| *own >= 5);
    let parts = overlay::subdivide(
        &a.shape(0)?,
        most.ok_or_else(|| failed("a part has at least 5 vertices"))?,
    )?;
    Ok(Box::new(parts.into_iter().map(|own| Ok(vec![own.datum()?]))))
}

fn one_row(values: Vec<Datum>) -> SqlResult<SetRows> {
    Ok(Box::new(std::iter::once(Ok(values))))
}

pub(super) fn refuse_flags(flags: i32) -> SqlResult<()> {
    match flags {
        0 => Ok(()),
        _ => Err(SqlError::not_supported("only the OGC's rules of validity are supported")),
    }
}

fn flaw(a: &Arguments<'_>) -> SqlResult<SetRows> {
    refuse_flags(a.int(1))?;
    let flaw = validity::flaw(&a.body()?)?;
    let place = flaw.map(|own| crate::model::Frame::plane(0).with(Body::point(own.1)));
    one_row(vec![flaw.is_none().datum()?, flaw.map(|own| own.0).datum()?, place.datum()?])
}

fn circle(a: &Arguments<'_>) -> SqlResult<SetRows> {
    let circle = hull::smallest_circle(&a.body()?);
    let centre = a.frame()?.flat().with(Body::Point(circle.map(|own| own.0)));
    one_row(vec![centre.datum()?, circle.map_or(0.0, |own| own.1).datum()?])
}
