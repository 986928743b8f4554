//! Overload resolution: which function or operator a name with these argument types means, by
//! PostgreSQL's rules (`func_select_candidate`).

use crate::coerce::{can_coerce, category, is_general, is_polymorphic, is_preferred};
use crate::common::plain;
use crate::polymorphic::polymorphic;
use types::cast::CastContext::Implicit;
use types::{Oid, oid};

/// What was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The candidate at this place.
    One(usize),
    /// None fits.
    None,
    /// Several fit equally well.
    Ambiguous,
}

/// A signature to choose from.
#[derive(Clone, Debug)]
pub(crate) struct Signature {
    /// Types of the arguments, as many as the call has.
    pub args: Vec<Oid>,
    /// Came from a variadic function by repeating its last type.
    pub expanded: bool,
}

/// Spreads a declared signature over `count` arguments; `None` when it does not take that many. The
/// last type of a variadic one repeats, from one time on.
pub(crate) fn spread(declared: &[Oid], variadic: bool, count: usize) -> Option<Signature> {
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
pub(crate) type UserCasts<'a> = &'a dyn Fn(Oid, Oid) -> bool;

/// Chooses by the types of the actual arguments.
pub(crate) fn choose(signatures: &[Signature], actual: &[Oid], casts: UserCasts<'_>) -> Choice {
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
pub(crate) fn is_same(a: Oid, b: Oid) -> bool {
    a == b || types::code_of(a) == types::code_of(b)
}

/// Every argument can become the declared type without being asked, and polymorphic ones agree.
fn fits(declared: &[Oid], actual: &[Oid], casts: UserCasts<'_>) -> bool {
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

// The best of several functions or operators that all take the arguments of a call.

fn select(
    signatures: &[Signature],
    fitting: Vec<usize>,
    actual: &[Oid],
    casts: UserCasts<'_>,
) -> Choice {
    let arg = |i: usize, n: usize| signatures[i].args[n];
    // Most exact matches.
    let exact = |i: usize| (0..actual.len()).filter(|&n| is_same(arg(i, n), actual[n])).count();
    let mut left = keep_best(fitting, exact);
    if let [one] = left.as_slice() {
        return Choice::One(*one);
    }

    // Most arguments that are exact or of the preferred type of the argument's category.
    let preferred = |i: usize| {
        let good = |n: usize| {
            actual[n] != oid::UNKNOWN
                && (is_same(arg(i, n), actual[n])
                    || is_preferred_in(arg(i, n), category(actual[n])))
        };
        (0..actual.len()).filter(|&n| good(n)).count()
    };

    left = keep_best(left, preferred);
    if let [one] = left.as_slice() {
        return Choice::One(*one);
    }

    // Only literals could tell the remaining candidates apart.
    if !actual.contains(&oid::UNKNOWN) {
        return settle(signatures, left);
    }
    left = by_category(signatures, left, actual);
    if let [one] = left.as_slice() {
        return Choice::One(*one);
    }
    if let Some(one) = by_known_type(signatures, &left, actual, casts) {
        return Choice::One(one);
    }
    settle(signatures, left)
}

/// The only candidate that takes all arguments as what the known ones are, if they are of one type.
fn by_known_type(
    signatures: &[Signature],
    left: &[usize],
    actual: &[Oid],
    casts: UserCasts<'_>,
) -> Option<usize> {
    // All known arguments of one type: let the unknown ones be of it too.
    let mut known = actual.iter().copied().filter(|&t| t != oid::UNKNOWN);
    if let Some(first) = known.next()
        && known.all(|t| t == first)
    {
        let all: Vec<Oid> = vec![first; actual.len()];
        let matching: Vec<usize> =
            left.iter().copied().filter(|&i| fits(&signatures[i].args, &all, casts)).collect();
        if let [one] = matching.as_slice() {
            return Some(*one);
        }
    }
    None
}

/// A plain signature beats one that was spread from a variadic function.
fn settle(signatures: &[Signature], left: Vec<usize>) -> Choice {
    let plain: Vec<usize> = left.iter().copied().filter(|&i| !signatures[i].expanded).collect();
    match (plain.as_slice(), left.as_slice()) {
        ([one], _) | ([], [one]) => Choice::One(*one),
        _ => Choice::Ambiguous,
    }
}

fn keep_best(candidates: Vec<usize>, score: impl Fn(usize) -> usize) -> Vec<usize> {
    let best = candidates.iter().map(|&i| score(i)).max().unwrap_or(0);
    candidates.into_iter().filter(|&i| score(i) == best).collect()
}

/// For every argument of undecided type picks a category (strings if a candidate takes one) and
/// keeps the candidates that accept it.
fn by_category(signatures: &[Signature], left: Vec<usize>, actual: &[Oid]) -> Vec<usize> {
    let mut rules = Vec::new();
    for n in (0..actual.len()).filter(|&n| actual[n] == oid::UNKNOWN) {
        let Some(chosen) = literal_category(signatures, &left, n) else { return left };
        // If some candidates take the preferred type of the category, the others are dropped.
        let some_preferred = left.iter().any(|&i| is_preferred_in(signatures[i].args[n], chosen));
        rules.push((n, chosen, some_preferred));
    }

    // A candidate has to accept all literals. If none does, nothing is decided here.
    let accepted: Vec<usize> = left
        .iter()
        .copied()
        .filter(|&i| {
            rules.iter().all(|&(n, chosen, some_preferred)| {
                let ty = signatures[i].args[n];
                !is_polymorphic_mismatch(ty)
                    && category(ty) == chosen
                    && (!some_preferred || is_preferred(ty))
            })
        })
        .collect();
    if accepted.is_empty() { left } else { accepted }
}

/// The category of types that a literal takes in this place, if the candidates agree on one.
fn literal_category(signatures: &[Signature], left: &[usize], n: usize) -> Option<char> {
    let mut categories: Vec<char> = left.iter().map(|&i| category(signatures[i].args[n])).collect();
    categories.sort_unstable();
    categories.dedup();

    // PostgreSQL takes a literal for text if a candidate allows that.
    if categories.contains(&'S') {
        Some('S')
    } else if let [only] = categories.as_slice() {
        Some(*only)
    } else {
        None
    }
}

fn is_polymorphic_mismatch(ty: Oid) -> bool {
    is_polymorphic(ty) && ty == oid::ANYENUM
}

fn is_preferred_in(ty: Oid, wanted: char) -> bool {
    category(ty) == wanted && is_preferred(ty)
}
