//! Makes ranges and multiranges out of bounds and of other ranges.

use super::{Args, Context, value};
use crate::Function;
use crate::errors::null_not_allowed;
use crate::native::{has_null, text_of};
use types::oid::*;
use types::range::{from_ranges, ranges_of};
use types::{Bound, Datum, Range, SqlError, SqlResult, sqlstate};

/// `int4range(low, high)`, with the kinds of the bounds as a third argument.
pub(super) fn construct(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (lower, upper) = match args.get(2) {
        // Without flags the lower bound belongs to the range and the upper one does not.
        None => (true, false),
        Some(Datum::Null) => {
            let message = "range constructor flags argument must not be null";
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
        }
        Some(flags) => match text_of(flags)? {
            "[]" => (true, true),
            "[)" => (true, false),
            "(]" => (false, true),
            "()" => (false, false),
            _ => return Err(invalid_flags()),
        },
    };

    // NULL means that there is no bound: `int4range(1, NULL)`.
    let bound = |at: usize, is_inclusive| Bound::new(args[at].clone(), is_inclusive);
    value(Range::new(context.return_type.oid, bound(0, lower), bound(1, upper))?)
}

fn invalid_flags() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "invalid range bound flags")
        .with_hint("Valid values are \"[]\", \"[)\", \"(]\", and \"()\".")
}

/// Makes values of range types that the catalog has: its result's type says of which one.
pub static RANGE: Function =
    Function::new("range", &[ANYELEMENT, ANYELEMENT], ANYRANGE, construct).null_aware().stable();

/// The same for multiranges.
pub static MULTIRANGE: Function =
    Function::new("multirange", &[ANYRANGE], ANYMULTIRANGE, construct_multi).null_aware().stable();

/// `int4multirange(range, …)`.
pub(super) fn construct_multi(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Some(range_oid) = types::range_of(context.return_type.oid) else {
        return Err(SqlError::internal("a multirange of no range type"));
    };

    // NULL as a range has no meaning, and PostgreSQL refuses it.
    if has_null(args) {
        return Err(null_not_allowed("multirange values cannot contain null members"));
    }
    Ok(from_ranges(range_oid, args.iter().flat_map(ranges_of).cloned().collect()))
}
