//! Questions about two ranges: whether they overlap, which comes first.

use super::{Args, Context};
use types::range::ranges_of;
use types::{Datum, Range, SqlResult};

/// The smallest range that holds all of a value; `None` where nothing is in it.
pub(super) fn span(datum: &Datum) -> Option<Range> {
    let parts = ranges_of(datum).into_iter().filter(|range| !range.is_empty());
    parts.fold(None, |whole: Option<Range>, part| {
        Some(whole.map_or_else(|| part.clone(), |whole| whole.merge(part)))
    })
}

/// Asks about the spans of both values; false where one is empty.
fn of_spans(args: Args<'_>, ask: fn(&Range, &Range) -> bool) -> SqlResult<Datum> {
    let (a, b) = (span(&args[0]), span(&args[1]));
    Ok(Datum::Bool(a.zip(b).is_some_and(|(a, b)| ask(&a, &b))))
}

pub(super) fn before(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    of_spans(args, Range::is_before)
}

pub(super) fn after(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    of_spans(args, |a, b| b.is_before(a))
}

pub(super) fn ends_within(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    of_spans(args, Range::ends_within)
}

pub(super) fn begins_within(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    of_spans(args, Range::begins_within)
}

pub(super) fn adjacent(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    of_spans(args, Range::is_adjacent)
}

pub(super) fn overlaps(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (ranges_of(&args[0]), ranges_of(&args[1]));
    Ok(Datum::Bool(a.iter().any(|a| b.iter().any(|b| a.overlaps(b)))))
}

/// Whether all of `b` is in `a`. The parts of a multirange do not touch, so one of them holds it.
fn holds(a: &Datum, b: &Datum) -> Datum {
    let (a, b) = (ranges_of(a), ranges_of(b));
    Datum::Bool(b.iter().all(|b| b.is_empty() || a.iter().any(|a| a.contains(b))))
}

pub(super) fn contains(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(holds(&args[0], &args[1]))
}

pub(super) fn contained(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(holds(&args[1], &args[0]))
}

pub(super) fn contains_value(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(ranges_of(&args[0]).iter().any(|range| range.contains_value(&args[1]))))
}

pub(super) fn value_contained(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(ranges_of(&args[1]).iter().any(|range| range.contains_value(&args[0]))))
}
