//! Messages of a client that proves who it is: frames of the type `p`, before there is a session.

use crate::error::{PROTOCOL_VIOLATION, WireError};
use crate::limits::Limits;
use crate::reader::BodyReader;
use bytes::{Buf, Bytes, BytesMut};

/// The first answer of a client to AuthenticationSASL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaslInitial {
    pub mechanism: String,
    pub data: Bytes,
}

impl SaslInitial {
    /// Reads the body of the message.
    pub fn decode(body: &Bytes) -> Result<SaslInitial, WireError> {
        let mut reader = BodyReader::new(body);
        let mechanism = reader.text()?.to_owned();

        // Length -1 means that the client's first message of the method is missing.
        let length = usize::try_from(reader.i32()?).unwrap_or(0);
        let start = reader.skip(length)?;
        reader.end()?;
        Ok(SaslInitial { mechanism, data: body.slice(start..start + length) })
    }
}

/// Takes the body of the next such message off the input; `None` until all of it has arrived.
pub(crate) fn take(input: &mut BytesMut, limits: &Limits) -> Result<Option<Bytes>, WireError> {
    let Some(&tag) = input.first() else { return Ok(None) };
    if tag != b'p' {
        let message = format!("expected SASL response, got message type {tag}");
        return Err(WireError::fatal(PROTOCOL_VIOLATION, message));
    }
    let Some(length) = input.get(1..5).and_then(|word| word.try_into().ok()) else {
        return Ok(None);
    };

    // The length counts itself. A token with many groups is far longer than a password.
    let length = usize::try_from(i32::from_be_bytes(length)).unwrap_or(0);
    if !(4..limits.unauthenticated_bytes_max).contains(&length) {
        return Err(WireError::fatal(PROTOCOL_VIOLATION, "invalid message length"));
    }
    if input.len() < 1 + length {
        return Ok(None);
    }
    input.advance(5);
    Ok(Some(input.split_to(length - 4).freeze()))
}
