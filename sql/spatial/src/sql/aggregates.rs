//! The aggregates.

use super::arguments::{Arguments, Value, bytes_of, guarded};
use super::outputs::shape_column;
use super::overlays;
use super::registry::{Code, Declaration};
use crate::errors::failed;
use crate::format::mvt::{Attribute, Layer};
use crate::format::{boxes, wkb};
use crate::planar::edit;
use crate::rect::Rect;
use bytes::Bytes;
use functions::{AggState, EvalContext, start_aggregate as start};
use types::jsonb::{Node, View};
use types::{Datum, Record, SqlResult, numeric};

const COLLECT: u8 = 0;
const MAKE_LINE: u8 = 1;
const UNION: u8 = 2;

pub(super) const AGGREGATES: &[Declaration] = &[
    Declaration("st_extent(geometry) box2d", Code::Aggregate(true, start::<Extent<false>>)),
    Declaration("st_3dextent(geometry) box3d", Code::Aggregate(true, start::<Extent<true>>)),
    Declaration(
        "st_collect|st_memcollect(geometry) geometry",
        Code::Aggregate(false, start::<Shapes<COLLECT>>),
    ),
    Declaration(
        "st_makeline(geometry) geometry",
        Code::Aggregate(false, start::<Shapes<MAKE_LINE>>),
    ),
    Declaration(
        "st_union|st_memunion(geometry) geometry",
        Code::Aggregate(false, start::<Shapes<UNION>>),
    ),
    Declaration("st_asmvt(anyelement) bytea?", Code::Aggregate(false, start::<Tile>)),
    Declaration("st_asmvt(anyelement, text) bytea?", Code::Aggregate(false, start::<Tile>)),
    Declaration(
        "st_asmvt(anyelement, text, integer) bytea?",
        Code::Aggregate(false, start::<Tile>),
    ),
    Declaration(
        "st_asmvt(anyelement, text, integer, text) bytea?",
        Code::Aggregate(false, start::<Tile>),
    ),
    Declaration(
        "st_asmvt(anyelement, text, integer, text, text) bytea?",
        Code::Aggregate(false, start::<Tile>),
    ),
];

/// The box so far, and the SRID of the first shape.
#[derive(Default)]
struct Extent<const HAS_Z: bool>(Option<(Rect, i32)>);

impl<const HAS_Z: bool> AggState for Extent<HAS_Z> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.merge(bytes_of(&args[0])?)
    }

    /// A state is sent as a shape with its box.
    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
        let shape = (!encoded.is_empty()).then(|| wkb::read(encoded)).transpose()?;
        if let Some((rect, srid)) = shape.and_then(|own| Some((own.body.rect()?, own.frame.srid))) {
            self.0 = Some(self.0.map_or((rect, srid), |own| (own.0.joined(rect), own.1)));
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(
            self.0
                .and_then(|(rect, srid)| wkb::stored(&boxes::box3d(rect, srid)).ok())
                .into_iter()
                .flatten(),
        );
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        self.0
            .map(|(rect, srid)| if HAS_Z { boxes::box3d(rect, srid) } else { boxes::box2d(rect) })
            .datum()
    }
}

/// Keeps its input.
#[derive(Default)]
struct Shapes<const HOW: u8> {
    values: Vec<Bytes>,
    bytes: usize,
}

impl<const HOW: u8> AggState for Shapes<HOW> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        // A copy, so that the batch of the value can be freed.
        let value = Bytes::copy_from_slice(bytes_of(&args[0])?);
        self.bytes += value.len() + size_of::<Bytes>();
        self.values.push(value);
        Ok(())
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        let work = self.bytes * if HOW == UNION { 32 } else { 2 };
        let _room = types::memory::reserve(work.min(self.bytes * 16))?;
        let values = self.values.clone();
        let make = move || {
            guarded(&mut || {
                let shapes = values.iter().map(|own| wkb::read(own)).collect::<SqlResult<_>>()?;
                [edit::collect, edit::make_line, overlays::union][usize::from(HOW)](shapes)?.datum()
            })
        };
        if work < types::size_limits::LARGE_BYTES {
            make()
        } else {
            functions::offload(context.env, make)
        }
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

/// `ST_AsMVT(row, name, extent, column of shapes, column of ids)`.
#[derive(Default)]
struct Tile {
    layer: Layer,
    /// The name and the extent, as the first row gave them.
    header: Option<(String, u32)>,
}

impl Tile {
    fn tag(&mut self, name: &str, value: &Datum, ty: types::SqlType, context: &EvalContext<'_>) {
        let mut text = String::new();
        let attribute = match value {
            Datum::Null => return,
            Datum::Jsonb(own) => return self.tag_members(own.root()),
            Datum::Bool(own) => Attribute::Bool(*own),
            Datum::Float4(own) => Attribute::Float(*own),
            Datum::Float8(own) => Attribute::Double(*own),
            _ => integer(value).map_or_else(
                || {
                    types::text::format(value, ty, context.settings, &mut text);
                    Attribute::Text(&text)
                },
                Attribute::Integer,
            ),
        };
        self.layer.tag(name, &attribute);
    }

    fn tag_members(&mut self, object: Node<'_>) {
        for (name, value) in object.members() {
            let attribute = match value.view() {
                View::String(own) => Attribute::Text(own),
                View::Bool(own) => Attribute::Bool(own),
                View::Number(own) => match numeric::to_f64(&own).unwrap_or(f64::NAN) {
                    own if own.fract() == 0.0 && own.abs() < 9e15 => Attribute::Integer(own as i64),
                    own => Attribute::Double(own),
                },
                _ => continue,
            };
            self.layer.tag(name, &attribute);
        }
    }
}

fn integer(value: &Datum) -> Option<i64> {
    match *value {
        Datum::Int2(own) => Some(own.into()),
        Datum::Int4(own) => Some(own.into()),
        Datum::Int8(own) => Some(own),
        _ => None,
    }
}

fn id_column(row: &Record, name: &str) -> SqlResult<usize> {
    let is_integer =
        |ty| matches!(types::base_oid(ty), types::oid::INT2 | types::oid::INT4 | types::oid::INT8);
    let at =
        row.row_type.fields.iter().position(|own| *own.name == *name && is_integer(own.ty.oid));
    at.ok_or_else(|| failed(format!("the row has no column \"{name}\" of an integer type")))
}

impl AggState for Tile {
    fn update(&mut self, values: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        let (a, row) = match &values[0] {
            Datum::Null => return Ok(()),
            Datum::Record(row) => (Arguments { values, context }, row),
            _ => return Err(failed("the first argument must be a row")),
        };
        let shape = shape_column(row, a.text(3))?;
        let id = a.has(4).then(|| id_column(row, a.text(4))).transpose()?;
        let others = || {
            row.row_type
                .fields
                .iter()
                .zip(&row.values)
                .enumerate()
                .filter(|own| own.0 != shape && Some(own.0) != id)
        };

        if self.header.is_none() {
            let extent = u32::try_from(a.int_or(2, 4096)).ok().filter(|own| *own > 0);
            self.header = Some((
                a.text_or(1, "default").to_owned(),
                extent.ok_or_else(|| failed("the extent must be greater than 0"))?,
            ));
            for (_, (field, _)) in others().filter(|own| own.1.0.ty.oid != types::oid::JSONB) {
                self.layer.key(&field.name);
            }
        }

        let body = Some(&row.values[shape])
            .filter(|own| !matches!(own, Datum::Null))
            .map(|own| wkb::read(bytes_of(own)?));
        if let Some(shape) = body.transpose()?.filter(|own| !own.body.is_empty()) {
            others()
                .for_each(|(_, (field, value))| self.tag(&field.name, value, field.ty, context));
            self.layer
                .feature(id.and_then(|at| integer(&row.values[at])?.try_into().ok()), &shape.body);
        }
        Ok(())
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        self.header
            .as_ref()
            .map(|(name, extent)| self.layer.tile(name, *extent))
            .unwrap_or_default()
            .datum()
    }

    fn memory(&self) -> usize {
        self.layer.bytes()
    }
}
