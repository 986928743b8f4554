//! The parts of `ts_stat`: an aggregate that counts lexemes, and a function that makes rows of its result.

use super::scripts::COLUMNS;
use super::{Args, Context, vector_of};
use crate::aggregate::{gathering, start};
use crate::native::{bytes_of, text_of};
use crate::{AggState, Aggregate, Function, SetRows};
use std::collections::BTreeMap;
use types::oid::*;
use types::textsearch::{Lexeme, Weight};
use types::{Datum, SqlResult, tuple};

/// About what a lexeme takes with its counts.
const ENTRY_BYTES: usize = 80;

/// For each lexeme, its documents and its occurrences.
#[derive(Default)]
struct Counts(BTreeMap<String, (i32, i32)>);

impl AggState for Counts {
    /// The second argument has the letters of the weights that count, or none for all.
    fn update(&mut self, args: Args<'_>, _: Context<'_, '_>) -> SqlResult<()> {
        let weights = text_of(&args[1])?
            .chars()
            .filter_map(Weight::from_letter)
            .fold(0u8, |all, own| all | own.bit());
        for Lexeme { word, positions } in vector_of(&args[0])?.lexemes {
            let count = match weights {
                0 => positions.len().max(1),
                _ => positions.iter().filter(|own| own.weight.bit() & weights != 0).count(),
            };

            if count > 0 {
                let (documents, entries) = self.0.entry(word).or_default();
                (*documents, *entries) =
                    (documents.saturating_add(1), entries.saturating_add(count as i32));
            }
        }
        Ok(())
    }

    /// In descending order, as in PostgreSQL.
    fn finish(&self, _: Context<'_, '_>) -> SqlResult<Datum> {
        let mut out = Vec::new();
        for (word, (documents, entries)) in self.0.iter().rev() {
            tuple::put_sized(&mut out, word.as_bytes());
            tuple::put_varint(&mut out, *documents as u64);
            tuple::put_varint(&mut out, *entries as u64);
        }
        Ok(Datum::Bytea(out.into()))
    }

    fn memory(&self) -> usize {
        self.0.len() * ENTRY_BYTES
    }
}

fn rows(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    let (mut rest, mut rows) = (&bytes_of(&args[0])?[..], Vec::new());
    while !rest.is_empty() {
        let word = Datum::Text(String::from_utf8_lossy(tuple::take_sized(&mut rest)?).into());
        let mut count = || tuple::take_varint(&mut rest).map(|count| Datum::Int4(count as i32));
        rows.push(vec![word, count()?, count()?]);
    }
    Ok(Box::new(rows.into_iter().map(Ok)))
}

pub(crate) const AGGREGATES: &[Aggregate] = &[Aggregate {
    strict: true,
    ..gathering("ts_stat.count", &[TSVECTOR, TEXT], BYTEA, start::<Counts>)
}];

pub(super) const FUNCTIONS: &[Function] =
    &[Function::set("ts_stat.rows", &[BYTEA], RECORD, rows).columns(COLUMNS)];
