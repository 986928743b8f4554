//! Intents as they are stored, read without copying them: after a large COPY there are millions.

use super::locks::Intent;
use crate::{StorageError, StorageResult};
use base::api::{TxnAnchor, WriteOp};
use base::codec::MESSAGE_VERSION;
use base::{Key, Timestamp, TxnId};
use bincode::BorrowDecode;
use std::ops::Range;

/// Lengths from this one on take more than a byte in `bincode`.
const SHORT: u8 = 251;

/// An [`Intent`] that borrows its bytes. It has the same fields in the same order, so that both read what the
/// other one would write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RawIntent<'a> {
    /// The transaction.
    pub txn: TxnId,
    anchor: &'a [u8],
    /// It commits at or above this.
    pub ts: Timestamp,
    /// What it will become.
    pub op: RawOp<'a>,
}

/// A [`WriteOp`] that borrows its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorrowDecode)]
pub enum RawOp<'a> {
    /// A version with this value.
    Put(&'a [u8]),
    /// A tombstone.
    Delete,
    /// Nothing.
    Check,
}

impl<'a> RawIntent<'a> {
    /// Reads a stored intent.
    pub(super) fn parse(stored: &'a [u8]) -> StorageResult<RawIntent<'a>> {
        Head::default().parse(stored)
    }

    /// The same of an intent in memory.
    pub fn of(intent: &'a Intent) -> RawIntent<'a> {
        let TxnAnchor { txn, anchor } = &intent.anchor;
        let op = match &intent.op {
            WriteOp::Put(value) => RawOp::Put(value),
            WriteOp::Delete => RawOp::Delete,
            WriteOp::Check => RawOp::Check,
        };
        RawIntent { txn: *txn, anchor, ts: intent.ts, op }
    }

    /// Copies it without its value: it looks like a check. For callers that need the transaction only.
    pub fn to_bare(self) -> Intent {
        let anchor = TxnAnchor { txn: self.txn, anchor: Key::copy_from(self.anchor) };
        Intent { anchor, ts: self.ts, op: WriteOp::Check }
    }

    /// Copies it.
    pub(super) fn to_intent(self) -> Intent {
        let op = match self.op {
            RawOp::Put(value) => WriteOp::Put(value.to_vec().into()),
            RawOp::Delete => WriteOp::Delete,
            RawOp::Check => WriteOp::Check,
        };
        Intent { op, ..self.to_bare() }
    }

    /// Bytes of the value.
    pub fn value_len(self) -> usize {
        if let RawOp::Put(value) = self.op { value.len() } else { 0 }
    }
}

/// What an intent has before its operation. Neighbours are mostly of one transaction and have it in common, and
/// comparing it takes less time than reading it.
#[derive(Default)]
pub(super) struct Head {
    /// As it is stored.
    bytes: Vec<u8>,
    txn: TxnId,
    /// Where the anchor lies.
    anchor: Range<usize>,
    ts: Timestamp,
}

impl Head {
    /// Of one stored intent.
    #[cfg(feature = "rocksdb")]
    pub(super) fn of(stored: &[u8]) -> StorageResult<Head> {
        let mut head = Head::default();
        head.read(stored)?;
        Ok(head)
    }

    #[cfg(feature = "rocksdb")]
    pub(super) fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Reads a stored intent. It costs less if the last one had the same head.
    #[inline]
    pub(super) fn parse<'a>(&mut self, stored: &'a [u8]) -> StorageResult<RawIntent<'a>> {
        let is_same = !self.bytes.is_empty() && stored.starts_with(&self.bytes);
        if !is_same {
            self.read(stored)?;
        }
        let op = operation(&stored[self.bytes.len()..])?;
        let anchor = &stored[self.anchor.clone()];
        Ok(RawIntent { txn: self.txn, anchor, ts: self.ts, op })
    }

    fn read(&mut self, stored: &[u8]) -> StorageResult<()> {
        let Some((&MESSAGE_VERSION, body)) = stored.split_first() else { return Err(malformed()) };
        let config = bincode::config::standard();
        let head = bincode::borrow_decode_from_slice::<(TxnId, &[u8]), _>(body, config);
        let ((txn, anchor), anchor_end) = head.map_err(|_| malformed())?;
        let ts = bincode::decode_from_slice(&body[anchor_end..], config);
        let (ts, read) = ts.map_err(|_| malformed())?;

        // The version byte stands before the body.
        let anchor = 1 + anchor_end - anchor.len()..1 + anchor_end;
        let bytes = stored[..1 + anchor_end + read].to_vec();
        *self = Head { bytes, txn, anchor, ts };
        Ok(())
    }
}

/// Reads what stands behind an intent's head.
#[inline]
fn operation(stored: &[u8]) -> StorageResult<RawOp<'_>> {
    // Nearly all are.
    if let Some(value) = short_put(stored) {
        return Ok(RawOp::Put(value));
    }
    match bincode::borrow_decode_from_slice(stored, bincode::config::standard()) {
        Ok((op, read)) if read == stored.len() => Ok(op),
        _ => Err(malformed()),
    }
}

/// The value of an operation that puts a short one: its number, one byte for the length, the value.
#[inline]
pub(super) fn short_put(stored: &[u8]) -> Option<&[u8]> {
    match stored {
        [0, len @ ..SHORT, value @ ..] if value.len() == usize::from(*len) => Some(value),
        _ => None,
    }
}

fn malformed() -> StorageError {
    StorageError::Corrupt("malformed intent".into())
}
