//! A page of a large UPDATE or DELETE that its range runs by itself (`docs/design/queries.md#writing-fragments`).

use super::lock::LockStrength;
use super::scan::ScanRequest;
use super::spill::Sequencing;
use super::*;
use crate::Span;
use crate::codec::{Blob, CodecError};
use bytes::{Buf, Bytes};

/// Reads a page through a writing fragment, and leaves the new rows as intents. It may be repeated.
#[derive(Clone, Debug, Encode, Decode)]
pub struct WriteScanRequest {
    /// Its snapshot shows none of these intents. Its fragment puts out [`RowWrite`]s.
    pub scan: ScanRequest,
    pub anchor: TxnAnchor,
    /// As in a spill, and the same for all pages.
    pub ts: Timestamp,
    pub sequencing: Sequencing,
    pub strength: LockStrength,
}

/// What this request, or an earlier copy, has done in front of `resume`.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct WriteScanResponse {
    pub rows_read: u64,
    pub rows_written: u64,
    /// The [`RowWrite::entries`] of the written rows.
    pub entries: Blob,
    /// Rows that the caller has to write itself. Those that still exist are locked.
    pub left: Vec<Key>,
    /// As in a scan.
    pub resume: Option<Span>,
    pub cuts: Vec<Key>,
    /// Another transaction has locked the next row, or this node cannot run the fragment.
    pub is_blocked: bool,
}

/// What a writing fragment makes of a row. These bytes do not leave their process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowWrite {
    pub key: Key,
    /// A check leaves the row to the session. `None`: the output is full, and the next page begins here.
    pub op: Option<WriteOp>,
    /// The changes of its index entries, encoded by the SQL layer.
    pub entries: Bytes,
}

impl RowWrite {
    /// Appends one to a fragment's output.
    pub fn put(out: &mut Vec<u8>, key: &[u8], op: Option<&WriteOp>, entries: &[u8]) {
        let (tag, value): (u8, &[u8]) = match op {
            Some(WriteOp::Put(value)) => (0, &value[..]),
            Some(WriteOp::Delete) => (1, &[]),
            Some(WriteOp::Check) => (2, &[]),
            None => (3, &[]),
        };
        out.push(tag);
        for part in [key, value, entries] {
            out.extend_from_slice(&(part.len() as u32).to_le_bytes());
            out.extend_from_slice(part);
        }
    }

    /// Takes the first one from an output.
    pub fn take(output: &mut Bytes) -> Result<RowWrite, CodecError> {
        let malformed = || CodecError("output of a writing fragment");
        let tag = output.try_get_u8().map_err(|_| malformed())?;
        let mut part = || match output.try_get_u32_le() {
            Ok(len) if len as usize <= output.len() => Ok(output.split_to(len as usize)),
            _ => Err(malformed()),
        };

        let (key, value, entries) = (Key(part()?), part()?, part()?);
        let op = match tag {
            0 => Some(WriteOp::Put(value.into())),
            1 => Some(WriteOp::Delete),
            2 => Some(WriteOp::Check),
            3 => None,
            _ => return Err(malformed()),
        };
        Ok(RowWrite { key, op, entries })
    }
}
