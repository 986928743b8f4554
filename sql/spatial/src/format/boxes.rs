//! The text of `box2d`, `box3d` and `spheroid`. A box is stored as the line from its low corner to its high one, a spheroid as its text.

use super::number;
use crate::errors::failed;
use crate::model::{Body, Coord, Frame, Shape};
use crate::rect::Rect;
use crate::sphere::Spheroid;
use types::SqlResult;

/// `box2d` keeps no SRID.
pub(crate) fn box2d(rect: Rect) -> Shape {
    Frame::plane(0).with(Body::Line(vec![rect.low, rect.high]))
}

pub(crate) fn box3d(rect: Rect, srid: i32) -> Shape {
    Frame { srid, has_z: true, has_m: false }.with(Body::Line(vec![rect.low, rect.high]))
}

/// What stands between the brackets of `TAG(…)` or `TAG[…]`.
fn inside<'a>(text: &'a str, tag: &str) -> Option<&'a str> {
    let (head, rest) = text.trim().split_once(['(', '['])?;
    rest.strip_suffix([')', ']']).filter(|_| head.trim_end().eq_ignore_ascii_case(tag))
}

pub(crate) fn read(text: &str, has_z: bool) -> SqlResult<Shape> {
    let corner = |text: &str| {
        let numbers: Option<Vec<f64>> =
            text.split_whitespace().take(4).map(|own| own.parse().ok()).collect();
        match numbers.filter(|own| own.iter().take(2).all(|value| value.is_finite()))?[..] {
            [x, y] => Some(Coord::new(x, y)),
            [x, y, z] if has_z => Some(Coord { x, y, z, m: 0.0 }),
            _ => None,
        }
    };

    let tag = if has_z { "BOX3D" } else { "BOX" };
    let corners = inside(text, tag).and_then(|own| own.split_once(','));
    let rect = corners.and_then(|(a, b)| Some(Rect::between(corner(a)?, corner(b)?)));
    let rect =
        rect.ok_or_else(|| failed(format!("a box must look like {tag}(xmin ymin,xmax ymax)")))?;
    Ok(if has_z { box3d(rect, 0) } else { box2d(rect) })
}

pub(crate) fn write(corners: &Shape, out: &mut String) {
    out.push_str(if corners.frame.has_z { "BOX3D(" } else { "BOX(" });
    super::joined(out, corners.body.coords(), ",", |out, at| {
        number::write_all(out, corners.frame.ordinates(at), " ", number::DECIMALS);
    });
    out.push(')');
}

/// The name, the equatorial radius and the inverse flattening.
fn spheroid_parts(text: &str) -> SqlResult<(&str, f64, f64)> {
    let parts = || {
        let (name, rest) = inside(text, "SPHEROID")?.trim().strip_prefix('"')?.split_once('"')?;
        let mut numbers = rest.split(',').skip(1).map(|own| own.trim().parse::<f64>().ok());
        let (radius, inverse) = (numbers.next()??, numbers.next()??);
        let is_sound = radius > 0.0 && radius.is_finite() && inverse.is_finite();
        (is_sound && (inverse == 0.0 || inverse > 1.0)).then_some((name, radius, inverse))
    };
    parts().ok_or_else(|| {
        failed(r#"a spheroid must look like SPHEROID["WGS 84",6378137,298.257223563]"#)
    })
}

pub(crate) fn spheroid_text(text: &str) -> SqlResult<String> {
    let (name, radius, inverse) = spheroid_parts(text)?;
    Ok(format!(r#"SPHEROID("{name}",{radius},{inverse})"#))
}

pub(crate) fn spheroid(text: &str) -> SqlResult<Spheroid> {
    let (_, radius, inverse) = spheroid_parts(text)?;
    Ok(Spheroid::new(radius, if inverse == 0.0 { 0.0 } else { 1.0 / inverse }))
}
