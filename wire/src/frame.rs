//! Cuts the input into frames: type byte, length word, body.
//!
//! The first five bytes decide whether the type is known and the length allowed. A wrong frame is
//! refused then, before we wait for its body or keep any of it.

use crate::error::{PROGRAM_LIMIT_EXCEEDED, PROTOCOL_VIOLATION, WireError};
use crate::limits::Limits;
use bytes::{Buf, Bytes, BytesMut};

/// Type byte and length word.
const HEADER_BYTES: usize = 5;
/// The length word counts itself.
const LENGTH_BYTES: usize = 4;

/// An input buffer that a large message has grown beyond this is given back after that message.
pub(crate) const KEPT_BUFFER_BYTES_MAX: usize = 1 << 20;

/// Frontend message types after startup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    Query,
    Parse,
    Bind,
    Describe,
    Execute,
    Close,
    Flush,
    Sync,
    Terminate,
    CopyData,
    CopyDone,
    CopyFail,
    FunctionCall,
}

impl Tag {
    /// The type of a byte. The password family is not in here: after authentication it is as
    /// unknown as any other letter.
    pub(crate) fn from_byte(byte: u8) -> Option<Tag> {
        Some(match byte {
            b'Q' => Tag::Query,
            b'P' => Tag::Parse,
            b'B' => Tag::Bind,
            b'D' => Tag::Describe,
            b'E' => Tag::Execute,
            b'C' => Tag::Close,
            b'H' => Tag::Flush,
            b'S' => Tag::Sync,
            b'X' => Tag::Terminate,
            b'd' => Tag::CopyData,
            b'c' => Tag::CopyDone,
            b'f' => Tag::CopyFail,
            b'F' => Tag::FunctionCall,
            _ => return None,
        })
    }

    /// True for the messages after whose failure everything up to Sync is dropped.
    pub(crate) fn is_extended(self) -> bool {
        use Tag::*;

        // Sync is not among them: it ends the skipping.
        matches!(self, Parse | Bind | Describe | Execute | Close | Flush)
    }

    /// True for the messages that may arrive while the server reads COPY data.
    pub(crate) fn is_copy(self) -> bool {
        matches!(self, Tag::CopyData | Tag::CopyDone | Tag::CopyFail | Tag::Flush | Tag::Sync)
    }

    /// The longest frame of this type. Only messages that carry user data may be large.
    fn bytes_max(self, limits: &Limits) -> usize {
        match self {
            Tag::Query | Tag::Parse | Tag::Bind | Tag::CopyData | Tag::FunctionCall => {
                limits.message_bytes_max
            }
            _ => limits.small_message_bytes_max,
        }
    }
}

/// A complete message whose body is not decoded yet.
pub(crate) struct Frame {
    pub(crate) tag: Tag,
    pub(crate) body: Bytes,
}

/// Takes the first complete frame off the input; `None` until all of it has arrived. Every error is
/// FATAL: after a wrong type or length we cannot tell where the next message begins.
#[inline(always)]
pub(crate) fn take(
    input: &mut BytesMut,
    limits: &Limits,
    in_copy: bool,
) -> Result<Option<Frame>, WireError> {
    let Some((tag, length)) = header(input, limits, in_copy)? else { return Ok(None) };

    // The length does not count the type byte.
    if input.len() < 1 + length {
        return Ok(None);
    }

    input.advance(HEADER_BYTES);
    let body = match length - LENGTH_BYTES {
        // Sync and Flush have no body: an empty value needs no share of the buffer.
        0 => Bytes::new(),
        length => input.split_to(length).freeze(),
    };

    // The memory of a large frame is free as soon as its body is dropped. What has arrived behind it
    // would keep all of it.
    if length > KEPT_BUFFER_BYTES_MAX {
        *input = BytesMut::from(&input[..]);
    }
    Ok(Some(Frame { tag, body }))
}

/// Type and length of the first frame; `None` until both have arrived.
#[inline(always)]
pub(crate) fn header(
    input: &[u8],
    limits: &Limits,
    in_copy: bool,
) -> Result<Option<(Tag, usize)>, WireError> {
    let Some(&byte) = input.first() else { return Ok(None) };

    // Check the type even if the length has not arrived yet: a peer that speaks another protocol
    // might never send more.
    let tag = known(byte, in_copy)?;

    let Some(length) = input.get(1..HEADER_BYTES).and_then(|word| word.try_into().ok()) else {
        return Ok(None);
    };
    let length = checked_length(i32::from_be_bytes(length), tag, limits)?;
    Ok(Some((tag, length)))
}

/// The type of a frame, if it may arrive in the present state.
#[inline]
fn known(byte: u8, in_copy: bool) -> Result<Tag, WireError> {
    let tag = Tag::from_byte(byte).filter(|tag| !in_copy || tag.is_copy());
    tag.ok_or_else(|| invalid_type(byte, in_copy))
}

#[cold]
fn invalid_type(byte: u8, in_copy: bool) -> WireError {
    let message = match in_copy {
        true => format!("unexpected message type 0x{byte:02X} during COPY from stdin"),
        false => format!("invalid frontend message type {byte}"),
    };
    WireError::fatal(PROTOCOL_VIOLATION, message)
}

/// Validates the length word. It counts itself, so it is never below [`LENGTH_BYTES`].
#[inline]
fn checked_length(length: i32, tag: Tag, limits: &Limits) -> Result<usize, WireError> {
    match usize::try_from(length) {
        Ok(length) if length > tag.bytes_max(limits) => Err(too_long(length, tag, limits)),
        Ok(length) if length >= LENGTH_BYTES => Ok(length),
        _ => Err(invalid_length(PROTOCOL_VIOLATION)),
    }
}

#[cold]
fn too_long(length: usize, tag: Tag, limits: &Limits) -> WireError {
    // Lengths that PostgreSQL would refuse too are a breach of the protocol; those between
    // its gigabyte and our lower cap are a limit of ours.
    let limit = tag.bytes_max(limits);
    let is_own_limit = limit == limits.message_bytes_max && length < 1 << 30;
    invalid_length(if is_own_limit { PROGRAM_LIMIT_EXCEEDED } else { PROTOCOL_VIOLATION })
        .with_detail(format!("The message has {length} bytes, the limit is {limit}."))
}

#[cold]
fn invalid_length(code: &'static str) -> WireError {
    WireError::fatal(code, "invalid message length")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_frame_shares_no_memory_with_the_rest() {
        let body = vec![b' '; 2 * KEPT_BUFFER_BYTES_MAX];
        let length = (LENGTH_BYTES + body.len()) as u32;
        let sync = b"S\0\0\0\x04";
        let mut input =
            BytesMut::from(&[&b"Q"[..], &length.to_be_bytes()[..], &body, sync].concat()[..]);

        let frame = take(&mut input, &Limits::default(), false).expect("valid").expect("complete");
        assert_eq!(frame.body, body);
        assert_eq!(&input[..], sync);
        assert!(frame.body.is_unique());
    }
}
