//! What CopyData carries during replication:
//! <https://www.postgresql.org/docs/15/protocol-replication.html>. Times are microseconds since 2000.

use crate::Lsn;
use bytes::{Buf, BufMut, Bytes, TryGetError};
use types::{SqlError, SqlResult, sqlstate};

/// A message of either side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// A message of the output plugin.
    Data { at: Lsn, time: i64, message: Bytes },
    /// Everything before `end` was sent.
    Keepalive { end: Lsn, time: i64, wants_reply: bool },
    /// The receiver's progress.
    Status { written: Lsn, flushed: Lsn, applied: Lsn, time: i64, wants_reply: bool },
}

impl Frame {
    /// Appends its bytes.
    pub fn encode(&self, out: &mut impl BufMut) {
        let mut head = |tag: u8, positions: &[Lsn], time: i64| {
            out.put_u8(tag);
            positions.iter().for_each(|position| out.put_u64(position.0));
            out.put_i64(time);
        };

        match self {
            Frame::Data { at, time, message } => {
                head(b'w', &[*at, *at], *time);
                out.put_slice(message);
            }
            Frame::Keepalive { end, time, wants_reply } => {
                head(b'k', &[*end], *time);
                out.put_u8((*wants_reply).into());
            }
            Frame::Status { written, flushed, applied, time, wants_reply } => {
                head(b'r', &[*written, *flushed, *applied], *time);
                out.put_u8((*wants_reply).into());
            }
        }
    }

    /// `None` for the feedback of a hot standby, which says nothing about a logical slot.
    pub fn decode(mut bytes: Bytes) -> SqlResult<Option<Frame>> {
        let tag = bytes.try_get_u8().map_err(too_short)?;
        let mut number = || bytes.try_get_u64().map_err(too_short);
        let wants_reply = |rest: &Bytes| rest.first().is_some_and(|flag| *flag != 0);

        Ok(Some(match tag {
            b'w' => {
                let (at, _end, time) = (Lsn(number()?), number()?, number()? as i64);
                Frame::Data { at, time, message: bytes }
            }
            b'k' => Frame::Keepalive {
                end: Lsn(number()?),
                time: number()? as i64,
                wants_reply: wants_reply(&bytes),
            },
            b'r' => {
                let (written, flushed, applied) = (Lsn(number()?), Lsn(number()?), Lsn(number()?));
                Frame::Status {
                    written,
                    flushed,
                    applied,
                    time: number()? as i64,
                    wants_reply: wants_reply(&bytes),
                }
            }
            b'h' => return Ok(None),
            other => return Err(unexpected(other)),
        }))
    }
}

pub(crate) fn too_short(_: TryGetError) -> SqlError {
    SqlError::new(sqlstate::PROTOCOL_VIOLATION, "insufficient data left in message")
}

pub(crate) fn unexpected(tag: u8) -> SqlError {
    SqlError::new(
        sqlstate::PROTOCOL_VIOLATION,
        format!("unexpected message type \"{}\"", tag.escape_ascii()),
    )
}
