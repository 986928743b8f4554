//! Intents as they are stored, read without copying them: after a large COPY there are millions.

use super::intent_lock::IntentLock;
use super::locks::Intent;
use crate::{StorageError, StorageResult};
use base::api::{TxnAnchor, WriteOp};
use base::codec::{Since, message_version};
use base::{Key, Timestamp, TxnId, Version};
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
    /// Its [`IntentLock`] as it is stored, if it is.
    lock: &'a [u8],
    /// Other transactions have parts in it.
    pub is_shared: bool,
    /// The sequence number of its write.
    pub sequence: u64,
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
    /// True if it was written before its transaction's commit began.
    pub fn is_spilled(&self) -> bool {
        !self.lock.is_empty()
    }

    /// Reads a stored intent.
    pub(super) fn parse(stored: &'a [u8]) -> StorageResult<RawIntent<'a>> {
        Head::default().parse(stored)
    }

    /// The same of an intent in memory, without its lock.
    pub fn of(intent: &'a Intent) -> RawIntent<'a> {
        let TxnAnchor { txn, anchor } = &intent.anchor;
        let op = match &intent.op {
            WriteOp::Put(value) => RawOp::Put(value),
            WriteOp::Delete => RawOp::Delete,
            WriteOp::Check => RawOp::Check,
        };
        let sequence = intent.stamp().sequence;
        RawIntent { txn: *txn, anchor, ts: intent.ts, lock: &[], is_shared: false, sequence, op }
    }

    /// Copies it without its value: it looks like a check. For callers that need the transaction only.
    pub fn to_bare(self) -> Intent {
        let anchor = TxnAnchor { txn: self.txn, anchor: Key::copy_from(self.anchor) };
        Intent::new(anchor, self.ts, WriteOp::Check)
    }

    /// Copies it.
    pub fn to_intent(self) -> Intent {
        let op = match self.op {
            RawOp::Put(value) => WriteOp::Put(value.to_vec().into()),
            RawOp::Delete => WriteOp::Delete,
            RawOp::Check => WriteOp::Check,
        };

        // The bytes were checked with the head, so only a missing lock fails.
        let lock = read_lock(self.lock).and_then(|(lock, _)| lock);
        Intent { op, lock: Since(lock), ..self.to_bare() }
    }

    /// True if the transaction has a part in it.
    pub fn has_part_of(self, txn: TxnId) -> bool {
        self.txn == txn || (self.is_shared && self.to_intent().part_of(txn).is_some())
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
    /// Where the lock begins.
    lock: usize,
    is_shared: bool,
    sequence: u64,
}

impl Head {
    /// Of one stored intent.
    pub(super) fn of(stored: &[u8]) -> StorageResult<Head> {
        let mut head = Head::default();
        head.read(stored)?;
        Ok(head)
    }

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
        let lock = &stored[self.lock..self.bytes.len()];
        let Head { txn, ts, is_shared, sequence, .. } = *self;
        Ok(RawIntent { txn, anchor, ts, lock, is_shared, sequence, op })
    }

    fn read(&mut self, stored: &[u8]) -> StorageResult<()> {
        let version = message_version(stored).filter(|version| *version <= Version::LATEST);
        let (version, body) = (version.ok_or_else(malformed)?, &stored[1..]);
        let config = bincode::config::standard();
        let head = bincode::borrow_decode_from_slice::<(TxnId, &[u8]), _>(body, config);
        let ((txn, anchor), anchor_end) = head.map_err(|_| malformed())?;
        let ts = bincode::decode_from_slice(&body[anchor_end..], config);
        let (ts, read) = ts.map_err(|_| malformed())?;

        // The version byte stands before the body.
        let anchor = 1 + anchor_end - anchor.len()..1 + anchor_end;
        let lock = 1 + anchor_end + read;
        let (found, length) = match version >= Version::INTEGRITY {
            true => read_lock(&stored[lock..]).ok_or_else(malformed)?,
            false => (None, 0),
        };
        let sequence = found.as_ref().map_or(0, IntentLock::sequence);
        let mut bytes = std::mem::take(&mut self.bytes);
        stored[..lock + length].clone_into(&mut bytes);

        // The byte that says `None` is no lock.
        let lock = if found.is_some() { lock } else { bytes.len() };
        let is_shared = found.is_some_and(|found| found.is_shared());
        *self = Head { bytes, txn, anchor, ts, lock, is_shared, sequence };
        Ok(())
    }
}

/// The lock with which the bytes begin, and its length.
fn read_lock(stored: &[u8]) -> Option<(Option<IntentLock>, usize)> {
    let config = bincode::config::standard().with_limit::<{ base::limits::FRAME_BYTES_MAX }>();
    bincode::decode_from_slice(stored, config).ok()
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
