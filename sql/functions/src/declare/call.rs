//! Functions that borrow their arguments and their result, so that one definition serves a single value and a batch.
//!
//! A function over datums needs each text and `numeric` of a column in an allocation of its own, and returns another,
//! which is copied into the next column and freed. One that takes a [`Call`] reads its arguments where they lie, and
//! writes a text into a buffer that the rows of a batch share:
//!
//! ```text
//! fn reverse(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
//!     out.extend(args.text(0)?.chars().rev());
//!     Ok(Value::Text(out))
//! }
//! ```

use super::Eval;
use crate::EvalContext;
use crate::native::{self, integer_of, mismatch, numeric_of, text_of};
use crate::vector::Vector;
use std::borrow::Cow;
use std::sync::Arc;
use types::jsonb::Node;
use types::size_limits::LARGE_BYTES;
use types::{Array, Datum, Numeric, Settings, SqlResult, SqlType, numeric, oid};

/// Computes a scalar result from borrowed arguments.
pub type Borrowing = for<'a> fn(Call<'a>) -> SqlResult<Value<'a>>;

/// The code of a scalar function or operator.
#[derive(Clone, Copy)]
pub enum Code {
    Datums(Eval),
    Borrowing(Borrowing),
}

impl Code {
    /// Calls it once. The caller has dealt with the NULLs of a strict function.
    #[inline]
    pub fn call(self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
        match self {
            Code::Datums(eval) => eval(args, context),
            Code::Borrowing(eval) => call_once(eval, args, context),
        }
    }
}

/// Apart, so that the buffer takes no stack in the recursion over expressions.
#[inline(never)]
fn call_once(eval: Borrowing, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    eval(Call { args: Args::Row(args), context, out: &mut String::new() })?.into_datum()
}

/// Calls some code for the rows of a batch.
pub struct Calls<'a> {
    code: Code,
    is_strict: bool,
    columns: &'a [Arc<Vector>],
    context: EvalContext<'a>,
    /// The arguments of code over datums. Constants are copied once.
    datums: Vec<Datum>,
    text: String,
}

impl<'a> Calls<'a> {
    /// `columns` are the arguments.
    pub fn new(
        code: Code,
        is_strict: bool,
        columns: &'a [Arc<Vector>],
        context: EvalContext<'a>,
    ) -> Calls<'a> {
        let constant = |column: &Arc<Vector>| match &**column {
            Vector::Const(value, _) => value.clone(),
            _ => Datum::Null,
        };
        let datums = match code {
            Code::Datums(_) => columns.iter().map(constant).collect(),
            Code::Borrowing(_) => Vec::new(),
        };
        Calls { code, is_strict, columns, context, datums, text: String::new() }
    }

    /// Appends the result for one row. `note` sees each result that may be large.
    #[inline]
    pub fn append(
        &mut self,
        row: usize,
        out: &mut Vector,
        note: impl FnOnce(&Value<'_>),
    ) -> SqlResult<()> {
        if self.is_strict && self.columns.iter().any(|column| column.is_null(row)) {
            out.push(Datum::Null);
            return Ok(());
        }

        let value = match self.code {
            Code::Borrowing(eval) => {
                self.text.clear();
                let args = Args::Batch(self.columns, row);
                match eval(Call { args, context: &self.context, out: &mut self.text }) {
                    Ok(Value::Datum(ref value)) if push_number(value, out) => return Ok(()),
                    other => other?,
                }
            }
            Code::Datums(eval) => {
                for (datum, column) in self.datums.iter_mut().zip(self.columns) {
                    load(column, row, datum);
                }
                match eval(&self.datums, &self.context) {
                    Ok(ref value) if push_number(value, out) => return Ok(()),
                    other => other?.into(),
                }
            }
        };
        note(&value);
        out.push_value(value)
    }
}

// A datum is written field by field and moved in wide words, so a move right after the write stalls the processor.
// That took longer than most functions. These two copy the number alone.

/// Replaces the argument of the last row by that of this one.
#[inline(always)]
fn load(column: &Vector, row: usize, datum: &mut Datum) {
    match (column, datum) {
        (Vector::Const(..), _) => {}

        (Vector::Int4(all), Datum::Int4(to)) | (Vector::Date(all), Datum::Date(to))
            if let Some(number) = all.get(row) =>
        {
            *to = number
        }
        (Vector::Int8(all), Datum::Int8(to))
        | (Vector::Timestamp(all), Datum::Timestamp(to))
        | (Vector::Timestamptz(all), Datum::Timestamptz(to))
            if let Some(number) = all.get(row) =>
        {
            *to = number
        }
        (Vector::Float8(all), Datum::Float8(to)) if let Some(number) = all.get(row) => *to = number,

        (Vector::Any(all), to) => to.clone_from(&all[row]),
        (column, to) => *to = column.get(row),
    }
}

/// False unless the vector holds such values as plain numbers.
#[inline(always)]
fn push_number(value: &Datum, out: &mut Vector) -> bool {
    match (out, value) {
        (Vector::Bool(all), Datum::Bool(value)) => all.push(Some(*value)),
        (Vector::Int4(all), Datum::Int4(value)) | (Vector::Date(all), Datum::Date(value)) => {
            all.push(Some(*value))
        }
        (Vector::Int8(all), Datum::Int8(value))
        | (Vector::Timestamp(all), Datum::Timestamp(value))
        | (Vector::Timestamptz(all), Datum::Timestamptz(value)) => all.push(Some(*value)),
        (Vector::Float8(all), Datum::Float8(value)) => all.push(Some(*value)),
        _ => return false,
    }
    true
}

/// One call of a function.
pub struct Call<'a> {
    pub(crate) args: Args<'a>,
    pub(crate) context: &'a EvalContext<'a>,
    /// Empty. The function may write its result here, or anything else.
    pub(crate) out: &'a mut String,
}

/// The arguments of a call.
#[derive(Clone, Copy)]
pub(crate) enum Args<'a> {
    Row(&'a [Datum]),
    /// A column for each argument, and the row.
    Batch(&'a [Arc<Vector>], usize),
}

impl<'a> Args<'a> {
    #[inline]
    pub(crate) fn len(self) -> usize {
        match self {
            Args::Row(values) => values.len(),
            Args::Batch(columns, _) => columns.len(),
        }
    }

    /// The argument if it is a datum somewhere, and else its typed column and its row.
    #[inline(always)]
    fn find(self, at: usize) -> Result<&'a Datum, (&'a Vector, usize)> {
        match self {
            Args::Row(values) => Ok(&values[at]),
            Args::Batch(columns, row) => match &*columns[at] {
                Vector::Const(value, _) => Ok(value),
                Vector::Any(values) => Ok(&values[row]),
                typed => Err((typed, row)),
            },
        }
    }

    #[inline]
    pub(crate) fn is_null(self, at: usize) -> bool {
        match self.find(at) {
            Ok(value) => matches!(value, Datum::Null),
            Err((column, row)) => column.is_null(row),
        }
    }

    /// An argument as a datum. A text or `numeric` may have to be allocated for that.
    #[inline]
    pub(crate) fn datum(self, at: usize) -> Cow<'a, Datum> {
        self.find(at).map_or_else(|(column, row)| Cow::Owned(column.get(row)), Cow::Borrowed)
    }

    /// An argument of any type.
    #[inline]
    pub(crate) fn value(self, at: usize) -> Value<'a> {
        self.find(at).map_or_else(|(column, row)| column.value(row), Value::of)
    }

    /// The type of an argument: the declared one, or what the value shows.
    #[inline]
    pub(crate) fn type_of(self, at: usize, context: &EvalContext<'_>) -> SqlType {
        let declared = context.arg_types.get(at).copied();
        declared.unwrap_or_else(|| context.arg_type(at, &self.datum(at)))
    }

    #[inline]
    pub(crate) fn text(self, at: usize) -> SqlResult<&'a str> {
        match self.find(at) {
            Ok(value) => text_of(value),
            Err((column, row)) => column.text(row).ok_or_else(|| self.mismatch("text", at)),
        }
    }

    /// See [`types::tuple::deferred_length`].
    #[inline]
    pub(crate) fn deferred_length(self, at: usize) -> Option<usize> {
        types::tuple::deferred_length(self.find(at).ok()?)
    }

    /// An argument that the call may leave out.
    pub(crate) fn text_or(self, at: usize, default: &'a str) -> SqlResult<&'a str> {
        if at < self.len() { self.text(at) } else { Ok(default) }
    }

    #[inline]
    pub(crate) fn int4(self, at: usize) -> SqlResult<i32> {
        native::int4_of(&self.datum(at))
    }

    /// Any integer type.
    #[inline]
    pub(crate) fn integer(self, at: usize) -> SqlResult<i64> {
        integer_of(&self.datum(at))
    }

    #[inline]
    pub(crate) fn numeric(self, at: usize) -> SqlResult<Cow<'a, Numeric>> {
        match self.find(at) {
            Ok(value) => numeric_of(value).map(Cow::Borrowed),
            Err((Vector::Decimal(column), row)) if let Some(number) = column.numeric(row) => {
                Ok(Cow::Owned(number))
            }
            Err(_) => Err(self.mismatch("numeric", at)),
        }
    }

    #[inline]
    pub(crate) fn bytes(self, at: usize) -> SqlResult<&'a [u8]> {
        Ok(native::bytes_of(self.find(at).map_err(|_| self.mismatch("bytea", at))?)?)
    }

    #[inline]
    pub(crate) fn jsonb(self, at: usize) -> SqlResult<Node<'a>> {
        native::jsonb_of(self.find(at).map_err(|_| self.mismatch("jsonb", at))?)
    }

    #[inline]
    pub(crate) fn array(self, at: usize) -> SqlResult<&'a Array> {
        native::array_of(self.find(at).map_err(|_| self.mismatch("array", at))?)
    }

    /// Copies of all arguments.
    pub(crate) fn to_datums(self) -> Vec<Datum> {
        (0..self.len()).map(|at| self.datum(at).into_owned()).collect()
    }

    #[cold]
    fn mismatch(self, wanted: &str, at: usize) -> types::SqlError {
        mismatch(wanted, &self.datum(at))
    }
}

/// An argument or a result. Texts and numerics need no allocation of their own here.
pub enum Value<'a> {
    Text(&'a str),
    Numeric(Cow<'a, Numeric>),
    /// As an argument it is none of the others.
    Datum(Cow<'a, Datum>),
}

impl<'a> Value<'a> {
    pub(crate) const NULL: Value<'static> = Value::Datum(Cow::Owned(Datum::Null));

    #[inline]
    pub(crate) fn of(value: &'a Datum) -> Value<'a> {
        match value {
            Datum::Text(text) => Value::Text(text),
            Datum::Numeric(number) => Value::Numeric(Cow::Borrowed(number)),
            other => Value::Datum(Cow::Borrowed(other)),
        }
    }

    /// Fails for a text that is too long.
    #[inline]
    pub(crate) fn into_datum(self) -> SqlResult<Datum> {
        match self {
            Value::Text(text) => native::text(text),
            Value::Numeric(number) => native::numeric(number.into_owned()),
            Value::Datum(value) => Ok(value.into_owned()),
        }
    }

    /// Appends the text form, as [`types::text::format`] does.
    #[inline]
    pub fn format(&self, ty: SqlType, settings: &Settings, out: &mut String) {
        match self {
            Value::Text(text) if types::base_oid(ty.oid) == oid::XML => {
                types::text::format(&Datum::Text((*text).into()), ty, settings, out);
            }
            Value::Text(text) => out.push_str(text),
            Value::Numeric(number) => numeric::format(number, out),
            Value::Datum(value) => types::text::format(value, ty, settings, out),
        }
    }

    /// The text form.
    pub(crate) fn to_text(&self, ty: SqlType, settings: &Settings) -> Cow<'a, str> {
        if let Value::Text(text) = self
            && types::base_oid(ty.oid) != oid::XML
        {
            return Cow::Borrowed(text);
        }
        let mut out = String::with_capacity(40);
        self.format(ty, settings, &mut out);
        Cow::Owned(out)
    }
}

impl From<Datum> for Value<'_> {
    #[inline]
    fn from(value: Datum) -> Self {
        Value::Datum(Cow::Owned(value))
    }
}

impl From<Numeric> for Value<'_> {
    #[inline]
    fn from(value: Numeric) -> Self {
        Value::Numeric(Cow::Owned(value))
    }
}

impl From<bool> for Value<'_> {
    #[inline]
    fn from(value: bool) -> Self {
        Datum::Bool(value).into()
    }
}

impl From<i32> for Value<'_> {
    #[inline]
    fn from(value: i32) -> Self {
        Datum::Int4(value).into()
    }
}

impl Vector {
    /// The value at a place, without an allocation.
    #[inline]
    pub fn value(&self, at: usize) -> Value<'_> {
        match self {
            Vector::Text(texts) => texts.get(at).map_or(Value::NULL, Value::Text),
            Vector::Decimal(numbers) => numbers.numeric(at).map_or(Value::NULL, Value::from),
            Vector::Any(values) => Value::of(&values[at]),
            Vector::Const(value, _) => Value::of(value),
            plain => plain.get(at).into(),
        }
    }

    /// Appends the result of a call.
    #[inline]
    fn push_value(&mut self, value: Value<'_>) -> SqlResult<()> {
        let is_taken = match (&mut *self, &value) {
            // A large text is shared, and not copied from vector to vector.
            (Vector::Text(texts), Value::Text(text)) if text.len() < LARGE_BYTES => {
                texts.push(Some(text));
                true
            }
            (Vector::Decimal(numbers), Value::Numeric(number)) => numbers.push_numeric(number),
            _ => false,
        };
        if !is_taken {
            self.push(value.into_datum()?);
        }
        Ok(())
    }
}
