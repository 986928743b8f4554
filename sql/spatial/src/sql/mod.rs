//! What SQL sees: the types, and the functions by family. Each function is declared once, by its signature in SQL;
//! [`registry`] makes the native function from that, and [`script`] the statement that creates its wrapper.

mod accessors;
mod aggregates;
mod arguments;
mod constructors;
mod conversions;
mod editors;
mod geography;
mod index;
mod measures;
mod outputs;
mod overlays;
mod predicates;
mod registry;
mod script;
mod typmod;

use crate::format::{self, boxes, geojson, number, wkb};
use crate::{prepared, sphere};
use bytes::Bytes;
use types::extension::spatial::{PREFIX, Spatial};
use types::gin::Class;
use types::gin::shape::{KeyForm, LeastDistance};
use types::{Datum, Oid, SqlResult, oid};

pub(crate) struct Postgis;

impl Spatial for Postgis {
    fn parse(&self, code: Oid, text: &str) -> SqlResult<Bytes> {
        wkb::stored(&match code {
            oid::GEOMETRY => format::parse(text)?,
            oid::GEOGRAPHY => sphere::geography(format::parse(text)?)?.0,
            oid::BOX2D | oid::BOX3D => boxes::read(text, code == oid::BOX3D)?,
            _ => return boxes::spheroid_text(text).map(Bytes::from),
        })
    }

    fn format(&self, code: Oid, value: &[u8], out: &mut String) {
        match code {
            oid::GEOMETRY | oid::GEOGRAPHY => format::hex(value, out),
            oid::BOX2D | oid::BOX3D => {
                wkb::read(value).iter().for_each(|own| boxes::write(own, out))
            }
            _ => out.push_str(&String::from_utf8_lossy(value)),
        }
    }

    fn decode(&self, code: Oid, input: &[u8]) -> SqlResult<Bytes> {
        let rect = |shape: &crate::model::Shape| {
            shape.body.rect().ok_or_else(|| crate::errors::failed("a box is not empty"))
        };
        let shape = match code {
            oid::SPHEROID => return self.parse(code, &String::from_utf8_lossy(input)),
            _ => wkb::read(input)?,
        };
        wkb::stored(&match code {
            oid::GEOMETRY => shape,
            oid::GEOGRAPHY => sphere::geography(shape)?.0,
            oid::BOX2D => boxes::box2d(rect(&shape)?),
            _ => boxes::box3d(rect(&shape)?, shape.frame.srid),
        })
    }

    fn json(&self, value: &[u8]) -> SqlResult<String> {
        Ok(geojson::write(&wkb::read(value)?, number::DECIMALS, geojson::SHORT_CRS))
    }

    fn typmod(&self, code: Oid, words: &[String]) -> SqlResult<i32> {
        typmod::encode(code, words)
    }

    fn display(&self, typmod: i32) -> String {
        typmod::display(typmod)
    }

    fn fit(&self, value: Bytes, typmod: i32) -> SqlResult<Bytes> {
        typmod::fit(value, typmod)
    }

    fn class(&self) -> &'static dyn Class {
        &index::Boxes(KeyForm::Corner)
    }

    fn origin(&self, code: Oid, value: &[u8]) -> LeastDistance {
        index::origin(code, value)
    }

    fn is_searched(&self, function: &str) -> bool {
        index::is_searched(function)
    }

    fn work(&self, function: &str, args: &[Datum]) -> usize {
        let bytes = |arg: &Datum| types::memory::estimated_size(arg);
        let total: usize = args.iter().map(bytes).sum();
        let name = short_name(function);

        // The size of these results does not follow from that of the shapes.
        if ["st_segmentize", "st_lineinterpolatepoints", "st_minimumboundingcircle"].contains(&name)
        {
            return total.max(types::size_limits::LARGE_BYTES / 8);
        } else if let Some(fineness) = overlays::fineness(args).filter(|_| name == "st_buffer") {
            return total.saturating_mul(fineness);
        } else if total < 256 {
            return total;
        }
        let is_point = |arg: &Datum| matches!(arg, Datum::Bytea(own) if own.len() <= 41);
        let is_ready = |arg: &Datum| matches!(arg, Datum::Bytea(own) if prepared::is_ready(own));
        let is_pass = args.iter().any(is_point) && predicates::has_pass(function, name);
        match args {
            // It is short, whether the shape is prepared or not.
            _ if is_pass && total < types::size_limits::LARGE_BYTES / 4 => 0,
            [a, b, ..]
                if index::is_searched(function)
                    && (is_point(a) && is_ready(b) || is_point(b) && is_ready(a)) =>
            {
                0
            }
            _ if is_pass => total / 4,
            _ if overlays::has(name) || name.starts_with("st_isvalid") => total * 32,
            _ => total * 4,
        }
    }

    fn script(&self) -> &'static str {
        &script::SCRIPT
    }

    fn lacks(&self, name: &str) -> bool {
        include_str!("missing.txt").split_whitespace().any(|own| own == name)
    }
}

/// `st_area` for `postgis.st_area.g`.
fn short_name(native: &str) -> &str {
    let name = native.strip_prefix(PREFIX).unwrap_or_default();
    name.split_once('.').map_or(name, |own| own.0)
}
