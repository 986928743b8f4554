//! `array_ops`: the elements of arrays.

use super::{Class, ELEMENT, Search, is_same_key};
use crate::extension::condition::Condition;
use crate::extension::query_int;
use crate::{Datum, Direction, Oid, SqlType, key, oid};

/// The key of an array without elements. The keys of elements begin with other bytes.
const EMPTY: u8 = 0;

/// Deeper parts of a query are left to the check of the rows.
const DEPTH_MAX: usize = 100;

pub(super) struct Elements;

impl Class for Elements {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        let element = |ty: Oid| crate::element_of(crate::base_oid(ty));
        match operator {
            ELEMENT => element(column).is_some_and(|element| is_same_key(element, operand)),
            "@@" => crate::base_oid(operand) == oid::QUERY_INT,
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
            [Datum::Text(query)] => {
                return query_int::parse(query)
                    .map_or(Search::Everything, |query| matching(&query, 0));
            }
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

/// The arrays that may satisfy a `query_int`.
fn matching(query: &Condition<i32>, depth: usize) -> Search {
    let below = |part: &Condition<i32>| matching(part, depth + 1);
    match query {
        Condition::Item(number) => Search::Key(element_key(&Datum::Int4(*number), SqlType::INT4)),
        Condition::And(a, b) if depth < DEPTH_MAX => Search::all([below(a), below(b)]),
        Condition::Or(a, b) if depth < DEPTH_MAX => Search::any([below(a), below(b)]),
        _ => Search::Everything,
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
