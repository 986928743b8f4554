//! `jsonb_ops`: the keys of objects and the scalars of documents.

use super::jsonpath::{self, DocumentClass};
use super::{Class, Search};
use crate::jsonb::{Node, View};
use crate::{Datum, Oid, SqlType, numeric, oid};

/// First bytes of keys.
mod tag {
    /// A key of an object, or a text in an array: what `?` looks for.
    pub(super) const NAME: u8 = 1;
    /// A text that is the value of a member.
    pub(super) const TEXT: u8 = 2;
    pub(super) const NULL: u8 = 3;
    pub(super) const FALSE: u8 = 4;
    pub(super) const TRUE: u8 = 5;
    pub(super) const NUMBER: u8 = 6;
}

pub(super) struct Documents;

impl Class for Documents {
    fn finds(&self, operator: &str, _column: Oid, operand: Oid) -> bool {
        match operator {
            "@>" => operand == oid::JSONB,
            "?" => operand == oid::TEXT,
            "?|" | "?&" => operand == oid::TEXT_ARRAY,
            "@?" | "@@" => operand == oid::JSONPATH,
            _ => false,
        }
    }

    fn keys(&self, value: &Datum, _ty: SqlType, out: &mut Vec<Vec<u8>>) {
        if let Datum::Jsonb(document) = value {
            put_keys(document.root(), false, out);
        }
    }

    fn search(&self, operator: &str, operands: &[Datum], _ty: SqlType) -> Search {
        match (operator, operands) {
            ("@>", [Datum::Jsonb(wanted)]) => {
                // The row is checked later: here all keys and scalars must only be there.
                let mut keys = Vec::new();
                put_keys(wanted.root(), false, &mut keys);
                Search::all(keys.into_iter().map(Search::Key))
            }
            ("?", [Datum::Text(name)]) => Search::Key(tagged(tag::NAME, name.as_bytes())),
            ("?|" | "?&", [Datum::Array(names)]) => {
                // PostgreSQL ignores NULL among the names.
                let names = names.values.iter().filter_map(|name| match name {
                    Datum::Text(name) => Some(Search::Key(tagged(tag::NAME, name.as_bytes()))),
                    _ => None,
                });
                if operator == "?|" { Search::any(names) } else { Search::all(names) }
            }
            ("@?" | "@@", [Datum::Text(path)]) => jsonpath::search(operator, path, self),
            _ => Search::Everything,
        }
    }
}

impl DocumentClass for Documents {
    fn member(&self, name: &str) -> Search {
        Search::Key(tagged(tag::NAME, name.as_bytes()))
    }

    fn scalar(&self, _trail: Option<&[&str]>, value: Node<'_>) -> Search {
        // The path does not say whether the text is in an array.
        Search::any([scalar_key(value, true), scalar_key(value, false)].map(Search::Key))
    }
}

fn put_keys(document: Node<'_>, is_member: bool, out: &mut Vec<Vec<u8>>) {
    if !document.is_container() {
        return out.push(scalar_key(document, is_member));
    }
    document.elements().for_each(|value| put_keys(value, false, out));
    for (name, value) in document.members() {
        out.push(tagged(tag::NAME, name.as_bytes()));
        put_keys(value, true, out);
    }
}

fn scalar_key(value: Node<'_>, is_member: bool) -> Vec<u8> {
    match value.view() {
        View::String(text) if is_member => tagged(tag::TEXT, text.as_bytes()),
        // The operator `?` finds names of members and elements of arrays, so both have the same keys.
        View::String(text) => tagged(tag::NAME, text.as_bytes()),
        View::Bool(false) => vec![tag::FALSE],
        View::Bool(true) => vec![tag::TRUE],
        View::Number(number) => {
            let mut out = vec![tag::NUMBER];
            numeric::put_key(&number, &mut out);
            out
        }
        View::Null | View::Array(_) | View::Object(_) => vec![tag::NULL],
    }
}

fn tagged(tag: u8, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(bytes.len() + 1);
    out.push(tag);
    out.extend_from_slice(bytes);
    out
}
