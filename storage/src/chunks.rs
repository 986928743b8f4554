//! Cuts the state of a range into chunks, to copy it to a replica that is too far behind.
//!
//! ```text
//!  chunk: version byte, then pairs: keyspace (u8), key length (u32 LE), value length (u32 LE), key, value
//! ```

use crate::mvcc::{is_within, range_parts};
use crate::{Iter, Keyspace, Snapshot, StorageError, StorageResult, WriteBatch};
use base::SpanSet;

pub(crate) const LAYOUT: u8 = 1;
/// Bytes of the keyspace and the two lengths before each pair.
const HEADER_LEN: usize = 9;

/// Cuts everything of some spans into chunks of about `limit_bytes`, span by span.
pub fn export(snapshot: &Snapshot, spans: &SpanSet, limit_bytes: usize) -> Export {
    let parts: Vec<_> = spans.iter().flat_map(range_parts).collect();
    Export { snapshot: snapshot.clone(), parts: parts.into_iter(), open: None, limit_bytes }
}

/// Where a chunk begins in its export.
pub struct Position(Keyspace, Vec<u8>);

impl Position {
    pub fn of(chunk: &[u8]) -> Option<Position> {
        let (keyspace, key, _) = take_pair(&mut chunk.strip_prefix(&[LAYOUT])?).ok()?;
        Some(Position(keyspace, key.to_vec()))
    }
}

/// A running export. It yields the chunks in order, and ends after an error.
pub struct Export {
    snapshot: Snapshot,
    parts: std::vec::IntoIter<(Keyspace, Vec<u8>, Vec<u8>)>,
    /// The part that is being read. Its iterator is at the next pair.
    open: Option<(Keyspace, Iter)>,
    limit_bytes: usize,
}

impl Export {
    /// Lets a new export begin at a chunk of an equal one. **It yields the same chunks from there on.**
    pub fn starting_at(mut self, Position(keyspace, key): &Position) -> Export {
        let is_before = |(own, lower, upper): &(Keyspace, Vec<u8>, Vec<u8>)| {
            own != keyspace || key < lower || key >= upper
        };
        let mut parts: Vec<_> = self.parts.skip_while(is_before).collect();
        parts.first_mut().expect("the position lies in the spans").1.clone_from(key);
        self.parts = parts.into_iter();
        self
    }

    /// Reads the next chunk; `None` at the end. A chunk may hold pairs of several parts.
    fn chunk(&mut self) -> StorageResult<Option<Vec<u8>>> {
        let mut out = vec![LAYOUT];
        loop {
            if self.open.is_none() && !self.open_next_part()? {
                break;
            }

            let Some((keyspace, iter)) = &mut self.open else { break };
            while iter.valid() && out.len() < self.limit_bytes {
                push_pair(&mut out, *keyspace, iter.key(), iter.value());
                iter.next()?;
            }

            // The chunk is full, and the part has more pairs.
            if iter.valid() {
                break;
            }
            self.open = None;
        }

        // With the version byte alone, there was nothing left to export.
        Ok((out.len() > 1).then_some(out))
    }

    /// Opens the next part. Returns false if there is none.
    fn open_next_part(&mut self) -> StorageResult<bool> {
        let Some((keyspace, lower, upper)) = self.parts.next() else { return Ok(false) };
        let mut iter = self.snapshot.iter(keyspace, &lower, &upper);
        iter.seek_to_first()?;
        self.open = Some((keyspace, iter));
        Ok(true)
    }
}

impl Iterator for Export {
    type Item = StorageResult<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        let chunk = self.chunk();

        // If the export went on after an error, the copy could miss rows without notice.
        if chunk.is_err() {
            self.open = None;
            self.parts = Vec::new().into_iter();
        }
        chunk.transpose()
    }
}

/// Adds the pairs of a chunk to a batch. Clear the spans first ([`crate::mvcc::clear`]).
///
/// Fails if a pair lies outside of the spans: it would overwrite the data of another range.
pub fn ingest(batch: &mut WriteBatch, spans: &SpanSet, chunk: &[u8]) -> StorageResult<()> {
    each_pair(spans, chunk, |keyspace, key, value| {
        batch.put(keyspace, key, value);
        Ok(())
    })
}

pub(crate) fn each_pair(
    spans: &SpanSet,
    chunk: &[u8],
    mut visit: impl FnMut(Keyspace, &[u8], &[u8]) -> StorageResult<()>,
) -> StorageResult<()> {
    let mut rest = chunk.strip_prefix(&[LAYOUT]).ok_or_else(malformed)?;
    while !rest.is_empty() {
        let (keyspace, key, value) = take_pair(&mut rest)?;

        // A wrong pair must not overwrite the data of a neighbouring range.
        if !is_within(spans, keyspace, key) {
            return Err(StorageError::Corrupt("snapshot chunk reaches beyond its range".into()));
        }
        visit(keyspace, key, value)?;
    }
    Ok(())
}

pub(crate) fn take_pair<'a>(rest: &mut &'a [u8]) -> StorageResult<(Keyspace, &'a [u8], &'a [u8])> {
    let (header, body) = rest.split_first_chunk::<HEADER_LEN>().ok_or_else(malformed)?;
    let [tag, k0, k1, k2, k3, v0, v1, v2, v3] = *header;
    let key_len = u32::from_le_bytes([k0, k1, k2, k3]) as usize;
    let value_len = u32::from_le_bytes([v0, v1, v2, v3]) as usize;

    // The lengths come from another node and may be wrong.
    let (key, body) = body.split_at_checked(key_len).ok_or_else(malformed)?;
    let (value, body) = body.split_at_checked(value_len).ok_or_else(malformed)?;
    *rest = body;
    Ok((Keyspace::try_from(tag)?, key, value))
}

fn malformed() -> StorageError {
    StorageError::Corrupt("malformed snapshot chunk".into())
}

pub(crate) fn push_pair(out: &mut Vec<u8>, keyspace: Keyspace, key: &[u8], value: &[u8]) {
    out.push(keyspace as u8);
    out.extend_from_slice(&(key.len() as u32).to_le_bytes());
    out.extend_from_slice(&(value.len() as u32).to_le_bytes());
    out.extend_from_slice(key);
    out.extend_from_slice(value);
}
