//! Overload resolution: which function or operator a name with these argument types means, by
//! PostgreSQL's rules (`func_select_candidate`).

use super::best_candidate::select;
use super::castable::{can_coerce, is_general};
use super::common::plain;
use super::polymorphic::polymorphic;
use types::cast::CastContext::Implicit;
use types::{Oid, oid};

/// What was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// The candidate at this place.
    One(usize),
    /// None fits.
    None,
    /// Several fit equally well.
    Ambiguous,
}

/// A signature to choose from.
#[derive(Clone, Debug)]
pub(super) struct Signature {
    /// Types of the arguments, as many as the call has.
    pub args: Vec<Oid>,
    /// Came from a variadic function by repeating its last type.
    pub expanded: bool,
}

/// Spreads a declared signature over `count` arguments; `None` when it does not take that many. The
/// last type of a variadic one repeats, from one time on.
pub(super) fn spread(declared: &[Oid], variadic: bool, count: usize) -> Option<Signature> {
    if !variadic {
        return (declared.len() == count)
            .then(|| Signature { args: declared.to_vec(), expanded: false });
    }
    let last = *declared.last()?;

    // The last parameter takes at least one value: `concat()` is an error.
    if count < declared.len() {
        return None;
    }
    let mut args = declared.to_vec();
    args.resize(count, last);
    Some(Signature { args, expanded: true })
}

/// Tells whether a cast of a user turns values of one type into another one without being asked.
pub(super) type WrittenCasts<'a> = &'a dyn Fn(Oid, Oid) -> bool;

/// Chooses by the types of the actual arguments.
pub(super) fn choose(signatures: &[Signature], actual: &[Oid], casts: WrittenCasts<'_>) -> Choice {
    // A domain is called with as what it is declared over.
    let actual: Vec<Oid> = actual.iter().copied().map(plain).collect();
    let actual = actual.as_slice();
    let exact = |s: &Signature| s.args.iter().zip(actual).all(|(a, b)| is_same(*a, *b));
    if let Some(found) = signatures.iter().position(|s| !s.expanded && exact(s)) {
        return Choice::One(found);
    }

    let fitting: Vec<usize> =
        (0..signatures.len()).filter(|&i| fits(&signatures[i].args, actual, casts)).collect();
    match fitting.as_slice() {
        [] => Choice::None,
        [one] => Choice::One(*one),
        _ => select(signatures, fitting, actual, casts),
    }
}

/// The same type, or one of an extension and the type that is its code.
pub(super) fn is_same(a: Oid, b: Oid) -> bool {
    a == b || types::code_of(a) == types::code_of(b)
}

/// Every argument can become the declared type without being asked, and polymorphic ones agree.
pub(super) fn fits(declared: &[Oid], actual: &[Oid], casts: WrittenCasts<'_>) -> bool {
    declared.iter().zip(actual).all(|(&to, &from)| fits_one(from, to) || casts(from, to))
        && polymorphic(declared, actual).is_some()
}

fn fits_one(from: Oid, to: Oid) -> bool {
    // A literal may become anything, and a domain counts as what it is declared over.
    let base = types::base_oid(from);
    match to {
        oid::ANYARRAY | oid::ANYCOMPATIBLEARRAY => {
            from == oid::UNKNOWN || types::element_of(base).is_some()
        }
        oid::ANYNONARRAY | oid::ANYCOMPATIBLENONARRAY => {
            from == oid::UNKNOWN || types::element_of(from).is_none()
        }
        oid::ANYENUM => from == oid::UNKNOWN || types::labels_of(from).is_some(),
        oid::ANYRANGE | oid::ANYCOMPATIBLERANGE => {
            from == oid::UNKNOWN || types::subtype_of(base).is_some()
        }
        oid::ANYMULTIRANGE | oid::ANYCOMPATIBLEMULTIRANGE => {
            from == oid::UNKNOWN || types::range_of(base).is_some()
        }
        _ => can_coerce(from, to, Implicit),
    }
}

/// The type that a function returns for arguments of just the types that it declares, but for polymorphic
/// ones; `None` when it does not take them.
pub fn returned(declared: &[Oid], returns: Oid, actual: &[Oid]) -> Option<Oid> {
    let takes = |(to, from): (&Oid, &Oid)| to == from || is_general(*to) && fits_one(*from, *to);
    if declared.len() != actual.len() || !declared.iter().zip(actual).all(takes) {
        return None;
    }
    let stands_for = polymorphic(declared, actual)?;
    Some(stands_for.or_declared(returns))
}
