//! Functions and operators of ranges and multiranges. A range counts as a multirange of one range
//! wherever an answer is the same for both.

mod construct;
mod test;

pub use construct::{MULTIRANGE, RANGE};

use super::native::mismatch;
use super::set_rows::one_column;
use super::{EvalContext, Function, Operator, SetRows};
use construct::{construct, construct_multi};
use std::sync::Arc;
use test::{
    adjacent, after, before, begins_within, contained, contains, contains_value, ends_within,
    overlaps, span, value_contained,
};
use types::oid::*;
use types::range::{from_ranges, gaps, ranges_of};
use types::{Bound, Datum, Range, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn range_of(datum: &Datum) -> SqlResult<&Range> {
    match datum {
        Datum::Range(range) => Ok(range),
        other => Err(mismatch("range", other)),
    }
}

fn value(range: Range) -> SqlResult<Datum> {
    Ok(Datum::Range(Arc::new(range)))
}

fn union(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    value(range_of(&args[0])?.union(range_of(&args[1])?)?)
}

fn intersection(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    value(range_of(&args[0])?.intersect(range_of(&args[1])?))
}

fn difference(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    value(range_of(&args[0])?.minus(range_of(&args[1])?)?)
}

/// The range type under a multirange argument.
fn element(datum: &Datum) -> SqlResult<u32> {
    match datum {
        Datum::Array(array) => Ok(array.element_oid),
        other => Err(mismatch("multirange", other)),
    }
}

fn multi_union(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let all = args.iter().flat_map(ranges_of).cloned().collect();
    Ok(from_ranges(element(&args[0])?, all))
}

fn multi_intersection(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(from_ranges(element(&args[0])?, common_ranges(&args[0], &args[1])))
}

/// The parts that two multiranges have in common. Some of them may be empty.
pub(crate) fn common_ranges(a: &Datum, b: &Datum) -> Vec<Range> {
    // Two multiranges share what any range of one shares with any range of the other.
    let (a, b) = (ranges_of(a), ranges_of(b));
    a.iter().flat_map(|a| b.iter().map(|b| a.intersect(b))).collect()
}

fn multi_difference(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let left = gaps(&ranges_of(&args[0]), &ranges_of(&args[1]))?;
    Ok(from_ranges(element(&args[0])?, left))
}

/// The lowest and the highest bound of a value; `None` for an empty one.
fn outer_bounds(datum: &Datum) -> Option<(Bound, Bound)> {
    span(datum)?.bounds
}

fn lower(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(outer_bounds(&args[0]).map_or(Datum::Null, |(lower, _)| lower.value))
}

fn upper(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(outer_bounds(&args[0]).map_or(Datum::Null, |(_, upper)| upper.value))
}

fn is_empty(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(span(&args[0]).is_none()))
}

fn ask_bound(datum: &Datum, ask: fn(&(Bound, Bound)) -> bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(outer_bounds(datum).is_some_and(|bounds| ask(&bounds))))
}

fn lower_inclusive(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ask_bound(&args[0], |(lower, _)| lower.is_inclusive)
}

fn upper_inclusive(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ask_bound(&args[0], |(_, upper)| upper.is_inclusive)
}

fn lower_infinite(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ask_bound(&args[0], |(lower, _)| lower.is_infinite())
}

fn upper_infinite(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    ask_bound(&args[0], |(_, upper)| upper.is_infinite())
}

fn merge(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    value(range_of(&args[0])?.merge(range_of(&args[1])?))
}

fn merge_multi(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let range_oid = element(&args[0])?;
    value(span(&args[0]).unwrap_or_else(|| Range::empty(range_oid)))
}

fn multirange(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let range = range_of(&args[0])?;
    Ok(from_ranges(range.type_oid, vec![range.clone()]))
}

fn unnest(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let Datum::Array(array) = &args[0] else { return Err(mismatch("multirange", &args[0])) };
    one_column(array.values.clone().into_iter())
}

/// A question that ranges and multiranges answer alike.
macro_rules! both {
    ($name:literal, $returns:ident, $eval:ident) => {
        [
            Function::new($name, &[ANYRANGE], $returns, $eval),
            Function::new($name, &[ANYMULTIRANGE], $returns, $eval),
        ]
    };
}

/// An operator between two of ranges and multiranges.
macro_rules! four {
    ($symbol:literal, $eval:ident) => {
        [
            Operator::test($symbol, ANYRANGE, ANYRANGE, $eval),
            Operator::test($symbol, ANYRANGE, ANYMULTIRANGE, $eval),
            Operator::test($symbol, ANYMULTIRANGE, ANYRANGE, $eval),
            Operator::test($symbol, ANYMULTIRANGE, ANYMULTIRANGE, $eval),
        ]
    };
}

/// The functions that make values of a range type and its multirange type.
macro_rules! constructors {
    ($range:literal, $range_oid:ident, $multi:literal, $multi_oid:ident, $subtype:ident) => {
        [
            Function::new($range, &[$subtype, $subtype], $range_oid, construct).null_aware(),
            Function::new($range, &[$subtype, $subtype, TEXT], $range_oid, construct).null_aware(),
            Function::new($multi, &[], $multi_oid, construct_multi),
            Function::new($multi, &[$range_oid], $multi_oid, construct_multi)
                .variadic()
                .null_aware(),
        ]
    };
}

pub(super) const FUNCTIONS: &[&[Function]] = &[
    &both!("lower", ANYELEMENT, lower),
    &both!("upper", ANYELEMENT, upper),
    &both!("isempty", BOOL, is_empty),
    &both!("lower_inc", BOOL, lower_inclusive),
    &both!("upper_inc", BOOL, upper_inclusive),
    &both!("lower_inf", BOOL, lower_infinite),
    &both!("upper_inf", BOOL, upper_infinite),
    &[
        Function::new("range_merge", &[ANYRANGE, ANYRANGE], ANYRANGE, merge),
        Function::new("range_merge", &[ANYMULTIRANGE], ANYRANGE, merge_multi),
        Function::new("multirange", &[ANYRANGE], ANYMULTIRANGE, multirange),
        Function::set("unnest", &[ANYMULTIRANGE], ANYRANGE, unnest),
    ],
    &constructors!("int4range", INT4RANGE, "int4multirange", INT4MULTIRANGE, INT4),
    &constructors!("int8range", INT8RANGE, "int8multirange", INT8MULTIRANGE, INT8),
    &constructors!("numrange", NUMRANGE, "nummultirange", NUMMULTIRANGE, NUMERIC),
    &constructors!("daterange", DATERANGE, "datemultirange", DATEMULTIRANGE, DATE),
    &constructors!("tsrange", TSRANGE, "tsmultirange", TSMULTIRANGE, TIMESTAMP),
    &constructors!("tstzrange", TSTZRANGE, "tstzmultirange", TSTZMULTIRANGE, TIMESTAMPTZ),
];

pub(super) const OPERATORS: &[&[Operator]] = &[
    &four!("&&", overlaps),
    &four!("@>", contains),
    &four!("<@", contained),
    &four!("<<", before),
    &four!(">>", after),
    &four!("&<", ends_within),
    &four!("&>", begins_within),
    &four!("-|-", adjacent),
    &[
        Operator::test("@>", ANYRANGE, ANYELEMENT, contains_value),
        Operator::test("@>", ANYMULTIRANGE, ANYELEMENT, contains_value),
        Operator::test("<@", ANYELEMENT, ANYRANGE, value_contained),
        Operator::test("<@", ANYELEMENT, ANYMULTIRANGE, value_contained),
        Operator::new("+", ANYRANGE, ANYRANGE, ANYRANGE, union),
        Operator::new("*", ANYRANGE, ANYRANGE, ANYRANGE, intersection),
        Operator::new("-", ANYRANGE, ANYRANGE, ANYRANGE, difference),
        Operator::new("+", ANYMULTIRANGE, ANYMULTIRANGE, ANYMULTIRANGE, multi_union),
        Operator::new("*", ANYMULTIRANGE, ANYMULTIRANGE, ANYMULTIRANGE, multi_intersection),
        Operator::new("-", ANYMULTIRANGE, ANYMULTIRANGE, ANYMULTIRANGE, multi_difference),
    ],
];
