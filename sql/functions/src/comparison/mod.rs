//! `= <> < <= > >=` for every type, and between types that compare without a cast.

mod moments;
mod rows;
mod sortable;

pub use sortable::SORTABLE;

use super::native::{bytes_of, integer_of, mismatch};
use super::{EvalContext, Operator};
use moments::{Moments, ZonedMoments};
use rows::{Images, Rows};
use sortable::sortable;
use std::cmp::Ordering;
use types::extension::cube::Cube;
use types::oid::*;
use types::textsearch::TsQuery;
use types::{Datum, SqlError, SqlResult, compare};

/// How two values are compared.
trait Comparator {
    fn cmp(a: &Datum, b: &Datum, context: &EvalContext<'_>) -> SqlResult<Ordering>;
}

/// Values of one type.
struct Same;
/// Integers of different widths.
struct Integers;
/// Numbers of transactions, which have no sign.
struct Unsigned;
/// Queries of text search.
struct Queries;
/// A transaction id and a number: clients write `xmax = 0`.
struct Ids;
/// Floats of different widths.
struct Floats;
/// `char(n)`: padding does not count.
struct Padded;

impl Comparator for Same {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(compare::cmp(a, b))
    }
}

impl Comparator for Integers {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(integer_of(a)?.cmp(&integer_of(b)?))
    }
}

impl Comparator for Unsigned {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok((integer_of(a)? as u64).cmp(&(integer_of(b)? as u64)))
    }
}

impl Comparator for Queries {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        let key = |datum| Ok::<_, SqlError>(TsQuery::from_bytes(bytes_of(datum)?).sort_key());
        Ok(key(a)?.cmp(&key(b)?))
    }
}

impl Comparator for Ids {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        match (a, b) {
            (Datum::Oid(id), Datum::Int4(number)) => Ok(id.cmp(&(*number as u32))),
            _ => Err(mismatch("xid and integer", a)),
        }
    }
}

fn float_of(datum: &Datum) -> SqlResult<f64> {
    match datum {
        Datum::Float4(value) => Ok(f64::from(*value)),
        Datum::Float8(value) => Ok(*value),
        other => Err(mismatch("float", other)),
    }
}

impl Comparator for Floats {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(compare::cmp_float(float_of(a)?, float_of(b)?))
    }
}

impl Comparator for Padded {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(compare::cmp_as(BPCHAR, a, b))
    }
}

/// Keys of rows, and pages with lines.
struct Tids;

impl Comparator for Tids {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(types::tid::compare(bytes_of(a)?, bytes_of(b)?))
    }
}

/// The shorter one comes first.
struct OidVectors;

impl Comparator for OidVectors {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        let [a, b] = [a, b].map(|own| sortable(own, OIDVECTOR));
        Ok(compare::cmp(&a, &b))
    }
}

struct Cubes;

impl Comparator for Cubes {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(Cube::read(bytes_of(a)?).compare(&Cube::read(bytes_of(b)?)))
    }
}

/// `citext`: case does not count.
struct Folded;

impl Comparator for Folded {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(compare::cmp_as(CITEXT, a, b))
    }
}

/// Vectors and paths, whose bytes are not in their order.
struct Typed<const TYPE: types::Oid>;

impl<const TYPE: types::Oid> Comparator for Typed<TYPE> {
    fn cmp(a: &Datum, b: &Datum, _: &EvalContext<'_>) -> SqlResult<Ordering> {
        Ok(compare::cmp_as(TYPE, a, b))
    }
}

fn eq<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_eq()))
}

fn ne<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_ne()))
}

fn lt<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_lt()))
}

fn le<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_le()))
}

fn gt<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_gt()))
}

fn ge<C: Comparator>(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(C::cmp(&args[0], &args[1], context)?.is_ge()))
}

macro_rules! six {
    ($type:ident) => {
        six!($type, $type, Same)
    };
    ($left:ident, $right:ident, $how:ty) => {
        [
            Operator::test("=", $left, $right, eq::<$how>),
            Operator::test("<>", $left, $right, ne::<$how>),
            Operator::test("<", $left, $right, lt::<$how>),
            Operator::test("<=", $left, $right, le::<$how>),
            Operator::test(">", $left, $right, gt::<$how>),
            Operator::test(">=", $left, $right, ge::<$how>),
        ]
    };
    (stable $left:ident, $right:ident, $how:ty) => {
        [
            Operator::test("=", $left, $right, eq::<$how>).stable(),
            Operator::test("<>", $left, $right, ne::<$how>).stable(),
            Operator::test("<", $left, $right, lt::<$how>).stable(),
            Operator::test("<=", $left, $right, le::<$how>).stable(),
            Operator::test(">", $left, $right, gt::<$how>).stable(),
            Operator::test(">=", $left, $right, ge::<$how>).stable(),
        ]
    };
}

pub(super) const OPERATORS: &[&[Operator]] = &[
    &six!(BOOL),
    &six!(INT2),
    &six!(INT4),
    &six!(INT8),
    &six!(OID),
    &six!(FLOAT4),
    &six!(FLOAT8),
    &six!(NUMERIC),
    &six!(TEXT),
    &six!(NAME),
    &six!(CHAR),
    &six!(BYTEA),
    &six!(DATE),
    &six!(TIME),
    &six!(TIMESTAMP),
    &six!(TIMESTAMPTZ),
    &six!(INTERVAL),
    &six!(UUID),
    &six!(JSONB),
    &six!(ANYARRAY),
    &six!(ANYENUM),
    &six!(ANYRANGE),
    &six!(ANYMULTIRANGE),
    &six!(TIMETZ),
    &six!(MONEY),
    &six!(BIT),
    &six!(VARBIT),
    &six!(RECORD, RECORD, Rows),
    &[
        Operator::test("*=", RECORD, RECORD, eq::<Images>),
        Operator::test("*<>", RECORD, RECORD, ne::<Images>),
        Operator::test("*<", RECORD, RECORD, lt::<Images>),
        Operator::test("*<=", RECORD, RECORD, le::<Images>),
        Operator::test("*>", RECORD, RECORD, gt::<Images>),
        Operator::test("*>=", RECORD, RECORD, ge::<Images>),
    ],
    // Byte order, whatever the collation is.
    &[
        Operator::test("~<~", TEXT, TEXT, lt::<Same>),
        Operator::test("~<=~", TEXT, TEXT, le::<Same>),
        Operator::test("~>=~", TEXT, TEXT, ge::<Same>),
        Operator::test("~>~", TEXT, TEXT, gt::<Same>),
        Operator::test("~<~", BPCHAR, BPCHAR, lt::<Padded>),
        Operator::test("~<=~", BPCHAR, BPCHAR, le::<Padded>),
        Operator::test("~>=~", BPCHAR, BPCHAR, ge::<Padded>),
        Operator::test("~>~", BPCHAR, BPCHAR, gt::<Padded>),
    ],
    &six!(OIDVECTOR, OIDVECTOR, OidVectors),
    &six!(PG_LSN),
    &six!(EAN13),
    &six!(ISBN13),
    &six!(ISMN13),
    &six!(ISSN13),
    &six!(ISBN),
    &six!(ISMN),
    &six!(ISSN),
    &six!(UPC),
    &six!(TID, TID, Tids),
    &six!(INET),
    &six!(MACADDR),
    &six!(MACADDR8),
    &six!(TSVECTOR),
    &six!(TSQUERY, TSQUERY, Queries),
    &six!(XID8, XID8, Unsigned),
    &six!(BPCHAR, BPCHAR, Padded),
    &six!(CITEXT, CITEXT, Folded),
    &six!(UNICODE_CITEXT, UNICODE_CITEXT, Typed<UNICODE_CITEXT>),
    &six!(LTREE, LTREE, Typed<LTREE>),
    &six!(VECTOR, VECTOR, Typed<VECTOR>),
    &six!(HALFVEC, HALFVEC, Typed<HALFVEC>),
    &six!(CUBE, CUBE, Cubes),
    &six!(GEOMETRY),
    &six!(GEOGRAPHY),
    &[
        Operator::test("=", HSTORE, HSTORE, eq::<Same>),
        Operator::test("<>", HSTORE, HSTORE, ne::<Same>),
    ],
    &six!(NAME, TEXT, Same),
    &six!(TEXT, NAME, Same),
    &six!(INT2, INT4, Integers),
    &six!(INT4, INT2, Integers),
    &six!(INT2, INT8, Integers),
    &six!(INT8, INT2, Integers),
    &six!(INT4, INT8, Integers),
    &six!(INT8, INT4, Integers),
    &six!(FLOAT4, FLOAT8, Floats),
    &six!(FLOAT8, FLOAT4, Floats),
    &six!(DATE, TIMESTAMP, Moments),
    &six!(TIMESTAMP, DATE, Moments),
    &six!(stable DATE, TIMESTAMPTZ, ZonedMoments),
    &six!(stable TIMESTAMPTZ, DATE, ZonedMoments),
    &six!(stable TIMESTAMP, TIMESTAMPTZ, ZonedMoments),
    &six!(stable TIMESTAMPTZ, TIMESTAMP, ZonedMoments),
    &[
        Operator::test("=", XID, XID, eq::<Same>),
        Operator::test("<>", XID, XID, ne::<Same>),
        Operator::test("=", XID, INT4, eq::<Ids>),
        Operator::test("<>", XID, INT4, ne::<Ids>),
        Operator::test("=", CID, CID, eq::<Same>),
        Operator::test("=", INT2VECTOR, INT2VECTOR, eq::<Same>),
    ],
];
