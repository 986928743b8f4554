//! `array_ops`: the elements of arrays.

use super::{Class, ELEMENT, Search, is_same_key};
use crate::{Datum, Direction, Oid, SqlType, key, oid};

/// The key of an array without elements. The keys of elements begin with other bytes.
const EMPTY: u8 = 0;

pub(super) struct Elements;

impl Class for Elements {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        let element = |ty: Oid| crate::element_of(crate::base_oid(ty));
        match operator {
            ELEMENT => element(column).is_some_and(|element| is_same_key(element, operand)),
            "@>" | "<@" | "&&" | "=" => match (element(column), element(operand)) {
                (Some(column), Some(operand)) => is_same_key(column, operand),
                _ => false,
            },
            _ => false,
        }
    }

    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>) {
        let Datum::Array(array) = value else { return };
        if array.values.is_empty() {
            return out.push(vec![EMPTY]);
        }
        let ty = element_type(ty);
        out.extend(array.values.iter().map(|element| element_key(element, ty)));
    }

    fn search(&self, operator: &str, operands: &[Datum], ty: SqlType) -> Search {
        let element = element_type(ty);
        let array = match operands {
            [value] if operator == ELEMENT => return Search::Key(element_key(value, element)),
            [Datum::Array(array)] => array,
            _ => return Search::Everything,
        };

        // No element equals NULL, and an array with NULL contains none of them.
        let has_null = array.values.iter().any(|value| matches!(value, Datum::Null));
        let values = array.values.iter().filter(|value| !matches!(value, Datum::Null));
        let keys: Vec<Vec<u8>> = values.map(|value| element_key(value, element)).collect();
        match operator {
            "@>" if has_null => Search::NOTHING,
            "@>" => Search::all(keys.into_iter().map(Search::Key)),
            "&&" => Search::keys(1, keys),
            // Every array contains the empty one, which has a key of its own.
            "<@" => Search::any(keys.into_iter().chain([vec![EMPTY]]).map(Search::Key)),
            "=" => {
                let mut wanted = Vec::new();
                self.keys(&operands[0], ty, &mut wanted);
                Search::all(wanted.into_iter().map(Search::Key))
            }
            _ => Search::Everything,
        }
    }
}

fn element_type(ty: SqlType) -> SqlType {
    SqlType::new(crate::element_of(crate::base_oid(ty.oid)).unwrap_or(oid::TEXT))
}

fn element_key(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut out = Vec::new();
    key::put(value, ty, Direction::Asc, &mut out);
    out
}
