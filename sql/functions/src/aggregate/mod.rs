//! The aggregates: each declared with its argument and result types beside its state.
//!
//! States that are small can be computed in parts next to the data: encoded there, merged here.

mod bits;
pub(crate) mod collect;
mod count;
mod extreme;
mod float_sum;
pub(crate) mod hypothetical;
mod json;
mod offload;
mod ordered;
mod ranges;
mod regression;
mod room;
mod states;
pub(crate) mod steps;
mod sum;
mod variance;

use super::Aggregate;
pub(crate) use states::Many;
pub use states::start;
pub use states::{AggStates, Begin};
use types::Oid;

/// The families of aggregates.
pub(super) const AGGREGATES: &[&[Aggregate]] = &[
    count::AGGREGATES,
    sum::AGGREGATES,
    extreme::AGGREGATES,
    crate::collation::AGGREGATES,
    crate::xml::AGGREGATES,
    crate::textsearch::statistics::AGGREGATES,
    bits::AGGREGATES,
    collect::AGGREGATES,
    json::AGGREGATES,
    variance::AGGREGATES,
    regression::AGGREGATES,
    ordered::AGGREGATES,
    hypothetical::AGGREGATES,
    ranges::AGGREGATES,
];

/// An aggregate that skips NULLs and whose parts can be merged.
pub(crate) const fn splittable(
    name: &'static str,
    args: &'static [Oid],
    returns: Oid,
    state: fn() -> Begin,
) -> Aggregate {
    Aggregate {
        name,
        args,
        returns,
        strict: true,
        splittable: true,
        state: Some(state),
        proc: None,
    }
}

/// An aggregate that sees NULLs and keeps its input, whose order matters.
pub(crate) const fn gathering(
    name: &'static str,
    args: &'static [Oid],
    returns: Oid,
    state: fn() -> Begin,
) -> Aggregate {
    Aggregate { strict: false, splittable: false, ..splittable(name, args, returns, state) }
}
