//! Between the values of SQL and those of this crate.

use crate::errors::failed;
use crate::format::wkb;
use crate::model::{Body, Coord, Frame, Kind, Shape};
use crate::planar::edges::Location;
use crate::prepared::{self, Operand};
use crate::rect::Rect;
use bytes::Bytes;
use functions::EvalContext;
use std::panic::{AssertUnwindSafe, catch_unwind};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The arguments of a call. A number that the signature lacks reads as zero.
pub(super) struct Arguments<'a> {
    pub(super) values: &'a [Datum],
    pub(super) context: &'a EvalContext<'a>,
}

#[cold]
fn mistyped() -> SqlError {
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        "an argument of a spatial function has the wrong type",
    )
}

pub(super) fn bytes_of(value: &Datum) -> SqlResult<&Bytes> {
    if let Datum::Bytea(bytes) = value { Ok(bytes) } else { Err(mistyped()) }
}

impl Arguments<'_> {
    pub(super) fn has(&self, at: usize) -> bool {
        !matches!(self.values.get(at), None | Some(Datum::Null))
    }

    pub(super) fn bytes(&self, at: usize) -> SqlResult<&Bytes> {
        bytes_of(self.values.get(at).ok_or_else(mistyped)?)
    }

    pub(super) fn shape(&self, at: usize) -> SqlResult<Shape> {
        wkb::read(self.bytes(at)?)
    }

    /// Of the first argument.
    pub(super) fn body(&self) -> SqlResult<Body> {
        Ok(self.shape(0)?.body)
    }

    /// Of the first argument.
    pub(super) fn frame(&self) -> SqlResult<Frame> {
        Ok(wkb::header(self.bytes(0)?)?.1)
    }

    /// The first argument with another body.
    pub(super) fn changed(&self, change: &dyn Fn(Body) -> SqlResult<Body>) -> SqlResult<Shape> {
        let shape = self.shape(0)?;
        Ok(shape.frame.with(change(shape.body)?))
    }

    pub(super) fn rect(&self, at: usize) -> SqlResult<Option<Rect>> {
        Ok(prepared::prepare(self.bytes(at)?)?.rect)
    }

    /// The first two, which must have one coordinate system.
    pub(super) fn pair(&self) -> SqlResult<(Operand, Operand)> {
        self.pair_by(prepared::prepare)
    }

    pub(super) fn pair_by(
        &self,
        prepare: fn(&Bytes) -> SqlResult<Operand>,
    ) -> SqlResult<(Operand, Operand)> {
        let (a, b) = (prepare(self.bytes(0)?)?, prepare(self.bytes(1)?)?);
        a.shape.frame.shared(b.shape.frame)?;
        Ok((a, b))
    }

    /// Where one of the first two lies in the other, whose place is given. `None` unless they are a point and a polygon or
    /// multipolygon of one coordinate system.
    pub(super) fn point_in_polygon(&self, polygon: usize) -> Option<Location> {
        let (polygon, point) = (self.bytes(polygon).ok()?, self.bytes(1 - polygon).ok()?);
        let ((srid, at), (kind, frame)) = (wkb::point(point)?, wkb::header(polygon).ok()?);
        if !matches!(kind, Kind::Polygon | Kind::MultiPolygon) || frame.srid != srid {
            return None;
        }

        prepared::locate(polygon, at)
    }

    /// `None` for an empty point.
    pub(super) fn point(&self, at: usize) -> SqlResult<Option<Coord>> {
        match self.shape(at)?.body {
            Body::Point(at) => Ok(at),
            _ => Err(failed(format!("argument {} must be a point", at + 1))),
        }
    }

    pub(super) fn line(&self, at: usize) -> SqlResult<Vec<Coord>> {
        match self.shape(at)?.body {
            Body::Line(line) => Ok(line),
            _ => Err(failed(format!("argument {} must be a line", at + 1))),
        }
    }

    /// Of an array, without its NULLs.
    pub(super) fn shapes(&self, at: usize) -> SqlResult<Vec<Shape>> {
        let Some(Datum::Array(array)) = self.values.get(at) else { return Err(mistyped()) };
        array
            .values
            .iter()
            .filter(|own| !matches!(own, Datum::Null))
            .map(|own| wkb::read(bytes_of(own)?))
            .collect()
    }

    /// The arguments that are not NULL, all of which are shapes.
    pub(super) fn all_shapes(&self) -> SqlResult<Vec<Shape>> {
        (0..self.values.len()).filter(|at| self.has(*at)).map(|at| self.shape(at)).collect()
    }

    pub(super) fn float_or(&self, at: usize, otherwise: f64) -> f64 {
        if let Some(Datum::Float8(value)) = self.values.get(at) { *value } else { otherwise }
    }

    pub(super) fn float(&self, at: usize) -> f64 {
        self.float_or(at, 0.0)
    }

    /// Up to four numbers from this place on.
    pub(super) fn coord(&self, at: usize) -> Coord {
        Coord {
            x: self.float(at),
            y: self.float(at + 1),
            z: self.float(at + 2),
            m: self.float(at + 3),
        }
    }

    pub(super) fn int_or(&self, at: usize, otherwise: i32) -> i32 {
        if let Some(Datum::Int4(value)) = self.values.get(at) { *value } else { otherwise }
    }

    pub(super) fn int(&self, at: usize) -> i32 {
        self.int_or(at, 0)
    }

    pub(super) fn flag_or(&self, at: usize, otherwise: bool) -> bool {
        if let Some(Datum::Bool(value)) = self.values.get(at) { *value } else { otherwise }
    }

    pub(super) fn text_or<'a>(&'a self, at: usize, otherwise: &'a str) -> &'a str {
        if let Some(Datum::Text(value)) = self.values.get(at) { value } else { otherwise }
    }

    pub(super) fn text(&self, at: usize) -> &str {
        self.text_or(at, "")
    }

    pub(super) fn notice(&self, message: impl Into<String>) {
        let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message);
        self.context.env.notice(notice.with_severity(types::Severity::Notice));
    }
}

/// The libraries of geometry may panic on invalid shapes.
pub(super) fn guarded<T>(call: &mut dyn FnMut() -> SqlResult<T>) -> SqlResult<T> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|_| {
        Err(failed("the topology of the shapes could not be worked out")
            .with_hint("Check them with ST_IsValid."))
    })
}

pub(super) fn call<T>(
    values: &[Datum],
    context: &EvalContext<'_>,
    code: fn(&Arguments<'_>) -> SqlResult<T>,
) -> SqlResult<T> {
    guarded(&mut || code(&Arguments { values, context }))
}

/// A result of a function.
pub(super) trait Value {
    fn datum(self) -> SqlResult<Datum>;
}

macro_rules! values {
    ($($ty:ty: |$own:ident| $datum:expr;)*) => {
        $(impl Value for $ty {
            fn datum(self) -> SqlResult<Datum> {
                let $own = self;
                Ok($datum)
            }
        })*
    };
}

values! {
    Datum: |own| own;
    Shape: |own| Datum::Bytea(wkb::stored(&own)?);
    bool: |own| Datum::Bool(own);
    i16: |own| Datum::Int2(own);
    i32: |own| Datum::Int4(own);
    usize: |own| Datum::Int4(own as i32);
    f64: |own| Datum::Float8(own);
    &str: |own| Datum::Text(own.into());
    String: |own| Datum::Text(own.into());
    Vec<u8>: |own| Datum::Bytea(own.into());
}

impl<T: Value> Value for Option<T> {
    fn datum(self) -> SqlResult<Datum> {
        self.map_or(Ok(Datum::Null), T::datum)
    }
}
