//! The classes of `btree_gin`: a value is its own key.

use super::{Class, Search, is_same_key};
use crate::{Datum, Direction, Oid, SqlType, key};

pub(super) struct Scalars;

impl Class for Scalars {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        matches!(operator, "=" | "<" | "<=" | ">" | ">=") && is_same_key(column, operand)
    }

    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>) {
        out.push(key_of(value, ty));
    }

    fn search(&self, operator: &str, operands: &[Datum], ty: SqlType) -> Search {
        let [value] = operands else { return Search::Everything };
        let key = key_of(value, ty);
        match operator {
            "=" => Search::Key(key),
            // For `<` this finds equal values too. The condition itself refuses them.
            "<" | "<=" => Search::Range(Vec::new(), Some(key)),
            ">" | ">=" => Search::Range(key, None),
            _ => Search::Everything,
        }
    }
}

fn key_of(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut out = Vec::new();
    key::put(value, ty, Direction::Asc, &mut out);
    out
}
