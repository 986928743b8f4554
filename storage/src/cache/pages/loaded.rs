//! Pages of what a load writes. It puts many entries in a row where there were none, so the batch itself is a copy
//! of the store there: the first scan after the load finds it in memory.

use super::page::Page;
use crate::{BatchOp, Keyspace, WriteBatch};

/// For fewer entries in a row it is not worth asking whether the store has others between them.
const ENTRIES_MIN: usize = 256;

/// A batch that jumps about more often than this is no load.
const PIECES_MAX: usize = 64;

/// Entries that a batch puts, in the order of their keys. It touches nothing else between the first and the last.
pub(super) struct Run<'a>(Vec<(&'a [u8], &'a [u8])>);

/// Writes of a batch in the order of their keys.
struct Piece<'a> {
    first: &'a [u8],
    last: &'a [u8],
    /// What is put; nothing if the piece deletes.
    entries: Vec<(&'a [u8], &'a [u8])>,
}

/// The runs of a batch in one keyspace.
pub(super) fn runs(batch: &WriteBatch, keyspace: Keyspace) -> Vec<Run<'_>> {
    // Most batches are small.
    if batch.len() < ENTRIES_MIN {
        return Vec::new();
    }

    let mut pieces: Vec<Piece<'_>> = Vec::new();
    for (_, op) in batch.iter().filter(|(own, _)| *own == keyspace) {
        let (first, last, entry) = match op {
            BatchOp::Put(key, value) => (key, key, Some((key, value))),
            BatchOp::Delete(key) => (key, key, None),
            BatchOp::DeleteRange(lower, upper) => (lower, upper, None),
        };
        if first > last {
            // A range without keys.
            continue;
        }
        let is_full = pieces.len() == PIECES_MAX;
        match pieces.last_mut() {
            Some(piece) if piece.last < first && piece.entries.is_empty() == entry.is_none() => {
                piece.last = last;
                piece.entries.extend(entry);
            }
            _ if is_full => return Vec::new(),
            _ => pieces.push(Piece { first, last, entries: entry.into_iter().collect() }),
        }
    }

    // What the batch writes twice, or writes and deletes, looks different in the end.
    let is_apart = |at: usize| {
        let piece = &pieces[at];
        let mut others = pieces.iter().enumerate().filter(|(other, _)| *other != at);
        others.all(|(_, other)| other.last < piece.first || piece.last < other.first)
    };
    let is_run: Vec<bool> = (0..pieces.len())
        .map(|at| pieces[at].entries.len() >= ENTRIES_MIN && is_apart(at))
        .collect();
    let runs = pieces.into_iter().zip(is_run).filter(|(_, is_run)| *is_run);
    runs.map(|(piece, _)| Run(piece.entries)).collect()
}

impl Run<'_> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn first(&self) -> &[u8] {
        self.0.first().map_or(&[], |(key, _)| key)
    }

    pub(super) fn last(&self) -> &[u8] {
        self.0.last().map_or(&[], |(key, _)| key)
    }

    /// Its entries as pages, one beside the other.
    pub(super) fn pages(
        &self,
        keyspace: Keyspace,
        page_bytes: usize,
    ) -> impl Iterator<Item = Page> {
        let mut rest = &self.0[..];
        std::iter::from_fn(move || {
            let mut page = Page::begin(rest.first()?.0, page_bytes);
            while let Some(((key, value), others)) = rest.split_first()
                && page.entry_bytes() < page_bytes
            {
                page.push(key, value);
                rest = others;
            }
            let end = rest.first().map_or_else(|| behind(self.last()), |(key, _)| key.to_vec());
            Some(page.finish(keyspace, &end))
        })
    }
}

/// The lowest key behind this one.
pub(super) fn behind(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}
