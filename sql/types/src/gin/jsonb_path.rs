//! `jsonb_path_ops`: the scalars of documents, each with the names that lead to it. A key is the hash
//! of both.

use super::jsonpath::{self, DocumentClass};
use super::{Class, HASH_START, Search, hash};
use crate::jsonb::Node;
use crate::{Datum, Oid, SqlType, jsonb, oid};

/// Stands behind a name. It is no part of UTF-8.
const NAME_END: u8 = 0xff;

pub(super) struct Paths;

impl Class for Paths {
    fn finds(&self, operator: &str, _column: Oid, operand: Oid) -> bool {
        match operator {
            "@>" => operand == oid::JSONB,
            "@?" | "@@" => operand == oid::JSONPATH,
            _ => false,
        }
    }

    fn keys(&self, value: &Datum, _ty: SqlType, out: &mut Vec<Vec<u8>>) {
        if let Datum::Jsonb(document) = value {
            put_keys(document.root(), HASH_START, out);
        }
    }

    fn search(&self, operator: &str, operands: &[Datum], _ty: SqlType) -> Search {
        match operands {
            [Datum::Jsonb(wanted)] => {
                let mut keys = Vec::new();
                put_keys(wanted.root(), HASH_START, &mut keys);
                Search::all(keys.into_iter().map(Search::Key))
            }
            [Datum::Text(path)] => jsonpath::search(operator, path, self),
            _ => Search::Everything,
        }
    }
}

impl DocumentClass for Paths {
    fn member(&self, _name: &str) -> Search {
        Search::Everything
    }

    fn scalar(&self, trail: Option<&[&str]>, value: Node<'_>) -> Search {
        let Some(trail) = trail else { return Search::Everything };
        Search::Key(scalar_key(
            value,
            trail.iter().fold(HASH_START, |hash, name| below(hash, name)),
        ))
    }
}

/// Arrays are no part of the way, because a document contains another one wherever elements stand.
fn put_keys(document: Node<'_>, way: u64, out: &mut Vec<Vec<u8>>) {
    if !document.is_container() {
        return out.push(scalar_key(document, way));
    }
    document.elements().for_each(|value| put_keys(value, way, out));
    document.members().for_each(|(name, value)| put_keys(value, below(way, name), out));
}

fn below(way: u64, name: &str) -> u64 {
    hash(hash(way, name.as_bytes()), &[NAME_END])
}

fn scalar_key(value: Node<'_>, way: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    jsonb::put_key(value, false, &mut bytes);
    hash(way, &bytes).to_be_bytes().to_vec()
}
