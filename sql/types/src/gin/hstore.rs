//! `gin_hstore_ops`: the keys of an `hstore`, and its pairs.

use super::{Class, Search};
use crate::extension::hstore::{Pair, pairs};
use crate::{Datum, Oid, SqlType, oid};

/// First bytes of search keys.
mod tag {
    pub(super) const NAME: u8 = 1;
    pub(super) const PAIR: u8 = 2;
}

pub(super) struct Pairs;

impl Class for Pairs {
    fn finds(&self, operator: &str, _column: Oid, operand: Oid) -> bool {
        match operator {
            "@>" => crate::base_oid(operand) == oid::HSTORE,
            "?" => operand == oid::TEXT,
            "?|" | "?&" => operand == oid::TEXT_ARRAY,
            _ => false,
        }
    }

    fn keys(&self, value: &Datum, _ty: SqlType, out: &mut Vec<Vec<u8>>) {
        if let Datum::Bytea(bytes) = value {
            for pair in pairs(bytes) {
                out.extend([name_key(pair.0), pair_key(pair)]);
            }
        }
    }

    fn search(&self, operator: &str, operands: &[Datum], _ty: SqlType) -> Search {
        match (operator, operands) {
            ("@>", [Datum::Bytea(bytes)]) => {
                Search::all(pairs(bytes).into_iter().map(|pair| Search::Key(pair_key(pair))))
            }
            ("?", [Datum::Text(name)]) => Search::Key(name_key(name)),
            ("?|" | "?&", [Datum::Array(names)]) => {
                // NULL is no key, and counts for neither operator.
                let names = names.values.iter().filter_map(|name| match name {
                    Datum::Text(name) => Some(Search::Key(name_key(name))),
                    _ => None,
                });
                if operator == "?|" { Search::any(names) } else { Search::all(names) }
            }
            _ => Search::Everything,
        }
    }
}

fn name_key(name: &str) -> Vec<u8> {
    [&[tag::NAME], name.as_bytes()].concat()
}

/// No text has a byte 0 in it, so the name ends there. A value that is NULL has no second one.
fn pair_key((name, value): Pair<'_>) -> Vec<u8> {
    let mut out = [&[tag::PAIR], name.as_bytes(), &[0]].concat();
    if let Some(value) = value {
        out.push(0);
        out.extend_from_slice(value.as_bytes());
    }
    out
}
