//! `ltree` in GiST indexes. The key of a path begins with the keys of its ancestors.

use super::{Class, Search};
use crate::extension::ltree::labels;
use crate::{Datum, Oid, SqlType, oid};

pub(super) struct Paths;

fn key(labels: &[&str]) -> Vec<u8> {
    std::iter::once(b'.')
        .chain(labels.iter().flat_map(|label| label.bytes().chain(*b".")))
        .collect()
}

impl Class for Paths {
    fn finds(&self, operator: &str, _: Oid, operand: Oid) -> bool {
        matches!(
            (operator, crate::base_oid(operand)),
            ("=" | "@>" | "<@", oid::LTREE) | ("~", oid::LQUERY)
        )
    }

    fn keys(&self, value: &Datum, _: SqlType, out: &mut Vec<Vec<u8>>) {
        if let Datum::Text(path) = value {
            out.push(key(&labels(path)));
        }
    }

    fn search(&self, operator: &str, operands: &[Datum], _: SqlType) -> Search {
        let [Datum::Text(operand)] = operands else { return Search::Everything };
        let mut labels = labels(operand);
        match operator {
            "=" => return Search::Key(key(&labels)),
            "@>" => {
                return Search::any(
                    (0..=labels.len()).map(|count| Search::Key(key(&labels[..count]))),
                );
            }
            // A pattern tells the labels in front of its first choice.
            "~" => labels.truncate(
                labels
                    .iter()
                    .take_while(|label| label.chars().all(|c| c.is_alphanumeric() || c == '_'))
                    .count(),
            ),
            _ => {}
        }
        if labels.is_empty() {
            Search::Everything
        } else {
            Search::Range(key(&labels), Some(key(&labels)))
        }
    }
}
