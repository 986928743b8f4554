//! Tests rows of the catalog for the values that a query wants in a column.

use rustc_hash::FxHashSet;
use types::{Datum, compare};

/// Values of which a column has to have one, ready to be searched.
pub(super) struct OneOf<'a> {
    /// In ascending order.
    numbers: Vec<i64>,
    texts: FxHashSet<&'a str>,
    others: Vec<&'a Datum>,
}

impl<'a> OneOf<'a> {
    pub(super) fn new(values: &'a [Datum]) -> OneOf<'a> {
        let mut out =
            OneOf { numbers: Vec::new(), texts: FxHashSet::default(), others: Vec::new() };
        for value in values {
            match (number(value), value) {
                (Some(number), _) => out.numbers.push(number),
                (None, Datum::Text(text)) => drop(out.texts.insert(text)),
                _ => out.others.push(value),
            }
        }
        out.numbers.sort_unstable();
        out
    }

    /// False when a value equals none of these. The query compares them itself, so what is not known here
    /// may equal.
    pub(super) fn may_be(&self, value: &Datum) -> bool {
        let may_equal = |other: &&Datum| {
            std::mem::discriminant(*other) != std::mem::discriminant(value)
                || compare::eq(other, value)
                // The bounds of an `oidvector` do not count.
                || matches!((*other, value), (Datum::Array(a), Datum::Array(b)) if a.values == b.values)
        };
        let is_known = match (number(value), value) {
            (Some(number), _) => {
                self.numbers.binary_search(&number).is_ok() || !self.texts.is_empty()
            }
            (None, Datum::Text(text)) => self.texts.contains(&**text) || !self.numbers.is_empty(),
            _ => !self.numbers.is_empty() || !self.texts.is_empty(),
        };
        is_known || self.others.iter().any(may_equal)
    }
}

/// An integer of any type.
pub(super) fn number(value: &Datum) -> Option<i64> {
    match value {
        Datum::Int2(n) => Some(i64::from(*n)),
        Datum::Int4(n) => Some(i64::from(*n)),
        Datum::Int8(n) => Some(*n),
        Datum::Oid(oid) => Some(i64::from(*oid)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_certainly_differ_are_left_out() {
        let numbers = [Datum::Int4(7), Datum::Oid(3)];
        let found = OneOf::new(&numbers);
        assert!(found.may_be(&Datum::Oid(7)) && found.may_be(&Datum::Int8(3)));
        assert!(!found.may_be(&Datum::Int2(4)));
        assert!(found.may_be(&Datum::Text("7".into())), "compared by the query alone");

        let texts = [Datum::Text("a".into()), Datum::Char(b'r')];
        let found = OneOf::new(&texts);
        assert!(found.may_be(&Datum::Text("a".into())) && found.may_be(&Datum::Char(b'r')));
        assert!(!OneOf::new(&texts[..1]).may_be(&Datum::Text("b".into())));
        assert!(!OneOf::new(&texts[1..]).may_be(&Datum::Char(b'v')));
        assert!(!OneOf::new(&[]).may_be(&Datum::Bool(true)));
    }
}
