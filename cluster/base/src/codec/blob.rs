//! A byte string that messages can carry.

use bincode::error::{DecodeError as BincodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;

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
    Vec::<u8>::decode(decoder).map(Bytes::from)
}
