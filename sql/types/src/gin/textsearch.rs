//! `tsvector_ops`: the lexemes of documents.

use super::{Class, Search};
use crate::textsearch::{Node, TsQuery, TsVector};
use crate::{Datum, Oid, SqlType, oid};

pub(super) struct Lexemes;

impl Class for Lexemes {
    fn finds(&self, operator: &str, _column: Oid, operand: Oid) -> bool {
        matches!(operator, "@@" | "@@@") && crate::base_oid(operand) == oid::TSQUERY
    }

    fn keys(&self, value: &Datum, _ty: SqlType, out: &mut Vec<Vec<u8>>) {
        let Datum::Bytea(bytes) = value else { return };
        let lexemes = TsVector::from_bytes(bytes).lexemes.into_iter();
        out.extend(lexemes.map(|lexeme| lexeme.word.into_bytes()));
    }

    fn search(&self, _operator: &str, operands: &[Datum], _ty: SqlType) -> Search {
        let [Datum::Bytea(bytes)] = operands else { return Search::Everything };
        // A query without a condition finds nothing.
        TsQuery::from_bytes(bytes).root.map_or(Search::NOTHING, |root| wanted(&root))
    }
}

/// Places and weights are left to the condition itself.
fn wanted(node: &Node) -> Search {
    match node {
        Node::Word { word, is_prefix: false, .. } => Search::Key(word.clone().into_bytes()),
        Node::Word { word, .. } => {
            let word = word.clone().into_bytes();
            Search::Range(word.clone(), Some(word))
        }
        // An index has no entries for words that a row lacks.
        Node::Not(_) => Search::Everything,
        Node::And(left, right) | Node::Phrase(left, right, _) => {
            Search::all([wanted(left), wanted(right)])
        }
        Node::Or(left, right) => Search::any([wanted(left), wanted(right)]),
    }
}
