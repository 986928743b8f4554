//! `to_tsvector`: the lexemes of a document.

use super::configuration::{Configuration, ParsedWord, lexemes};
use super::{Args, Context, configured, default_configuration, put_vector, text_at};
use crate::Function;
use types::oid::*;
use types::textsearch::{Lexeme, POSITIONS_MAX, Position, TsVector, Weight};
use types::{Datum, SqlResult};

/// The lexemes of texts, whose positions go on from one to the next.
#[derive(Default)]
pub(super) struct Document {
    lexemes: Vec<Lexeme>,
    position: u16,
}

impl Document {
    pub(super) fn add(&mut self, configuration: &Configuration, text: &str) {
        let mut words = lexemes(configuration, text, self.position);
        for (at, form) in words.by_ref().flat_map(ParsedWord::into_new) {
            self.lexemes.push(Lexeme {
                word: form.word,
                positions: vec![Position { at, weight: Weight::D }],
            });
        }

        // A stop word moves the position too, so that phrases keep their distances.
        self.position = words.position;
    }

    /// The number of lexemes so far.
    pub(super) fn len(&self) -> usize {
        self.lexemes.len()
    }

    /// Leaves a place free, so that no phrase goes over it.
    pub(super) fn add_gap(&mut self) {
        self.position = self.position.saturating_add(1);
    }

    pub(super) fn finish(self) -> TsVector {
        let mut vector = TsVector::new(self.lexemes);
        vector.lexemes.iter_mut().for_each(|lexeme| lexeme.positions.truncate(POSITIONS_MAX));
        vector
    }
}

fn to_tsvector(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (configuration, args) = configured(args, context)?;
    let mut document = Document::default();
    document.add(&configuration, text_at(args, 0)?);
    put_vector(&document.finish())
}

fn current_configuration(_: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    default_configuration(context).map(Datum::Oid)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("to_tsvector", &[REGCONFIG, TEXT], TSVECTOR, to_tsvector),
    Function::new("to_tsvector", &[TEXT], TSVECTOR, to_tsvector).stable(),
    Function::new("get_current_ts_config", &[], REGCONFIG, current_configuration).stable(),
];
