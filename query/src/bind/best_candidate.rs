//! The best of several functions or operators that all take the arguments of a call.

use super::castable::{category, is_polymorphic, is_preferred};
use super::resolve::{Choice, Signature, WrittenCasts, fits, is_same};
use types::{Oid, oid};

pub(super) fn select(
    signatures: &[Signature],
    fitting: Vec<usize>,
    actual: &[Oid],
    casts: WrittenCasts<'_>,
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
    casts: WrittenCasts<'_>,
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
