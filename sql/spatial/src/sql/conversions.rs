//! Casts, type modifiers and coordinate systems.

use super::arguments::{Arguments, Value};
use super::registry::{Code, Declaration, declare};
use super::typmod;
use crate::errors::{failed, invalid};
use crate::format::{self, boxes, geojson, number};
use crate::model::{Body, Coord, Frame, Shape, clamped_srid};
use crate::rect::Rect;
use crate::systems::transform::{End, transform};
use crate::systems::{self, System};
use types::{Datum, SqlError, SqlResult, oid};

pub(super) const FUNCTIONS: &[Declaration] = declare! {
    "bytea|geometry_send|st_asewkb(geometry) bytea" => |a| Datum::Bytea(a.bytes(0)?.clone());
    "text(geometry) text" => |a| {
        let mut out = String::new();
        format::hex(a.bytes(0)?, &mut out);
        out
    };
    ".json(geometry) text" => |a| geojson::write(&a.shape(0)?, number::DECIMALS, geojson::SHORT_CRS);
    "box2d|postgis_getbbox(geometry) box2d" => |a| a.rect(0)?.map(boxes::box2d);
    "box2d(box3d) box2d" => |a| a.rect(0)?.map(boxes::box2d);
    "box3d(geometry) box3d" => |a| box3d(a)?;
    "box3d(box2d) box3d" => |a| box3d(a)?;
    "geometry(box2d) geometry" => |a| a.rect(0)?.map(|own| Frame::plane(0).with(own.body()));
    "geometry(box3d) geometry" => |a| of_box3d(a)?;
    // The geometric types of PostgreSQL show their vertices in order, between other signs.
    ".of_vertices(text, integer) geometry" => |a| of_vertices(a.text(0), a.int(1))?;
    ".vertices(geometry, integer) text" => |a| vertices(&a.body()?, a.int(1))?;
    ".refuse(text) text?" => |_| Err::<Datum, _>(SqlError::not_supported("a support function of a spatial aggregate cannot be called"))?;

    "postgis_typmod_dims(integer) integer" => |a| (a.int(0) >= 0).then(|| typmod::decode(a.int(0)).1.dimensions());
    "postgis_typmod_srid(integer) integer" => |a| typmod::decode(a.int(0)).1.srid;
    "postgis_typmod_type(integer) text" => |a| typmod::kind_name(a.int(0));

    "st_srid(geom geometry) integer" => |a| a.frame()?.srid;
    "st_setsrid(geom geometry, srid integer) geometry" => |a| a.shape(0)?.with_srid(a.int(1));
    ".is_built_in(integer) boolean" => |a| systems::find(a.int(0)).is_some();
    // NULL unless both systems are built in.
    ".st_transform(geometry, integer) geometry" => |a| between_built_in(a.shape(0)?, a.int(1))?;
    "postgis_transform_geometry(geom geometry, text, text, integer) geometry" => |a| {
        transform(a.shape(0)?, &End::parse(a.text(1))?, &End::parse(a.text(2))?, a.int(3))?
    };
    // From the columns of `spatial_ref_sys`.
    ".definition(integer, text, text) text?" => |a| match systems::name(a.int(0), false) {
        Some(name) => name,
        None if systems::named(a.text(1)).is_some() => a.text(1).to_owned(),
        None if a.has(2) => a.text(2).to_owned(),
        None => return Err(failed(format!("cannot find a PROJ string for SRID {} in spatial_ref_sys", a.int(0)))),
    };
};

const SYSTEM_COLUMNS: &[(&str, types::Oid)] = &[
    ("srid", oid::INT4),
    ("authority", oid::TEXT),
    ("srtext", oid::TEXT),
    ("proj4text", oid::TEXT),
];

pub(super) const SYSTEMS: &[Declaration] = &[Declaration(
    ".systems() record",
    Code::Set(SYSTEM_COLUMNS, |_, _| Ok(Box::new(systems::all().into_iter().map(system_row)))),
)];

fn system_row((own, text): (&System, String)) -> SqlResult<Vec<Datum>> {
    Ok(vec![own.srid.datum()?, own.authority.datum()?, text.datum()?, own.definition.datum()?])
}

pub(super) fn between_built_in(shape: Shape, srid: i32) -> SqlResult<Option<Shape>> {
    let (from, to) = (shape.frame.srid, clamped_srid(srid));
    if from == 0 || to == 0 {
        return Err(failed("a transformation needs SRIDs other than 0"));
    } else if from == to {
        return Ok(Some(shape));
    }
    End::built_in(from)?
        .zip(End::built_in(to)?)
        .map(|ends| transform(shape, &ends.0, &ends.1, to))
        .transpose()
}

fn box3d(a: &Arguments<'_>) -> SqlResult<Option<Shape>> {
    let srid = a.frame()?.srid;
    Ok(a.rect(0)?.map(|own| boxes::box3d(own, srid)))
}

/// PostGIS makes a solid of a box with three extents. Here it gives its outline, with the heights at two corners.
fn of_box3d(a: &Arguments<'_>) -> SqlResult<Option<Shape>> {
    let frame = a.frame()?;
    let body = |own: Rect| match own.body() {
        Body::Point(_) if own.low != own.high => Body::Line(vec![own.low, own.high]),
        body => body,
    };
    Ok(a.rect(0)?.map(|own| frame.with(body(own))))
}

fn of_vertices(text: &str, dimension: i32) -> SqlResult<Shape> {
    let numbers =
        text.split(['(', ')', '[', ']', ',']).filter(|own| !own.is_empty()).map(str::parse::<f64>);
    let numbers: Vec<f64> =
        numbers.collect::<Result<_, _>>().map_err(|_| invalid("a vertex has two numbers"))?;
    let mut path: Vec<Coord> =
        numbers.as_chunks::<2>().0.iter().map(|own| Coord::new(own[0], own[1])).collect();

    Ok(Frame::plane(0).with(match dimension {
        0 => Body::Point(path.pop()),
        1 => Body::Line(path),
        _ => {
            path.extend(path.first().copied().filter(|_| !crate::model::is_closed(&path)));
            Body::Polygon(vec![path])
        }
    }))
}

fn vertices(body: &Body, dimension: i32) -> SqlResult<Option<String>> {
    let path = match (body, dimension) {
        (Body::Point(_), 0) | (Body::Line(_), 1) => body.coords(),
        (Body::Polygon(rings), 2) => rings.first().cloned().unwrap_or_default(),
        _ => return Err(failed(format!("a {} cannot be cast to this type", body.kind().name()))),
    };
    let text = Vec::from_iter(path.iter().map(|at| format!("({:e},{:e})", at.x, at.y))).join(",");
    Ok((!path.is_empty()).then(|| if dimension == 1 { format!("[{text}]") } else { text }))
}
