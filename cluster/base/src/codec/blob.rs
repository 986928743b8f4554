//! A byte string that messages can carry.

use super::{CodecError, from_message};
use bincode::de::read::Reader;
use bincode::error::{DecodeError as BincodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;
use std::cell::RefCell;

/// A cheaply cloned byte string that `bincode` can carry.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Blob(pub Bytes);

impl std::fmt::Debug for Blob {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

impl std::ops::Deref for Blob {
    type Target = [u8];
    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl From<Vec<u8>> for Blob {
    fn from(bytes: Vec<u8>) -> Self {
        Blob(bytes.into())
    }
}

impl From<Bytes> for Blob {
    fn from(bytes: Bytes) -> Self {
        Blob(bytes)
    }
}

impl Encode for Blob {
    fn encode<E: bincode::enc::Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        encode_bytes(&self.0, encoder)
    }
}

impl<C> Decode<C> for Blob {
    fn decode<D: bincode::de::Decoder<Context = C>>(decoder: &mut D) -> Result<Self, BincodeError> {
        decode_bytes(decoder).map(Blob)
    }
}

bincode::impl_borrow_decode!(Blob);

/// Length, then the bytes.
pub(crate) fn encode_bytes<E: bincode::enc::Encoder>(
    bytes: &[u8],
    encoder: &mut E,
) -> Result<(), EncodeError> {
    bytes.encode(encoder)
}

/// Reads what [`encode_bytes`] wrote.
pub(crate) fn decode_bytes<C, D: bincode::de::Decoder<Context = C>>(
    decoder: &mut D,
) -> Result<Bytes, BincodeError> {
    let len = usize::decode(decoder)?;
    decoder.claim_bytes_read(len)?;
    let reader = decoder.reader();
    let bytes = reader.peek_read(len).ok_or(BincodeError::UnexpectedEnd { additional: len })?;

    let bytes = SOURCE.with_borrow(|source| match source {
        Some(source) if source.as_ptr_range().contains(&bytes.as_ptr()) => source.slice_ref(bytes),
        _ => Bytes::copy_from_slice(bytes),
    });
    reader.consume(len);
    Ok(bytes)
}

thread_local! {
    /// The message that [`from_shared_message`] is reading.
    static SOURCE: RefCell<Option<Bytes>> = const { RefCell::new(None) };
}

/// [`from_message`] without copies: each key and blob keeps all of the message's memory.
pub fn from_shared_message<T: Decode<()>>(bytes: &Bytes) -> Result<T, CodecError> {
    let outer = SOURCE.replace(Some(bytes.clone()));
    let message = from_message(bytes);
    SOURCE.set(outer);
    message
}
