//! Messages: a version byte, then `bincode`.
//!
//! `bincode` is positional, so a form grows in two ways only: a struct or variant gains a [`Since`]
//! field, and an enum gains a variant at its end that holds a [`Needs`]. A message is written at
//! [`Version::FLOOR`], which every node knows, unless it holds something newer. A program that cannot know what is meant
//! refuses the message as a whole.
//!
//! Messages below the floor are still read: they lie in old directories, and release 0.3.1 sends each message at the lowest
//! version that can express it. So a [`Since`] stays when the floor passes it, with a bare number, while a [`Needs`] goes.

use super::CodecError;
use crate::Version;
use bincode::de::read::{Reader, SliceReader};
use bincode::de::{BorrowDecoder, Decoder, DecoderImpl};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};
use std::cell::Cell;

/// The first byte of messages of [`Version::FIRST`]. Later ones begin with their version.
pub const MESSAGE_VERSION: u8 = 1;

/// Most bytes that a decoded message may claim: a damaged length never allocates more.
const MESSAGE_BYTES_MAX: usize = 1 << 30;
/// And most for each of its bytes: an element of a list takes one at least, and none is larger than this in memory.
const CLAIM_PER_BYTE_MAX: usize = 4096;

thread_local! {
    /// The version of the message that is being written or read. `bincode`'s encoders carry no context.
    static VERSION: Cell<Version> = const { Cell::new(Version::FIRST) };
}

/// Encodes a message, version byte first.
pub fn to_message<T: Encode>(message: &T) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    put_message(message, &mut out);
    out
}

/// Appends a message, version byte first.
pub fn put_message<T: Encode>(message: &T, out: &mut Vec<u8>) {
    put_message_at(Version::FLOOR, message, out);
}

/// Encodes a message whose bytes must not change when the floor rises, such as the handshake.
pub fn to_message_at<T: Encode>(least: Version, message: &T) -> Vec<u8> {
    let mut out = Vec::new();
    put_message_at(least, message, &mut out);
    out
}

fn put_message_at<T: Encode>(least: Version, message: &T, out: &mut Vec<u8>) {
    let (start, outer) = (out.len(), VERSION.replace(least));
    loop {
        let version = VERSION.get();
        out.push(if version == Version::FIRST { MESSAGE_VERSION } else { version.0 });
        // Writing into memory fails only for types that refuse to be encoded, and we have none.
        bincode::encode_into_std_write(message, out, config()).expect("message encodes");
        if VERSION.get() == version {
            break;
        }

        // A part has raised the version, and those before it have left out their new fields.
        out.truncate(start);
    }
    VERSION.set(outer);
}

/// Decodes a message; trailing bytes are an error.
pub fn from_message<T: Decode<()>>(bytes: &[u8]) -> Result<T, CodecError> {
    let known = message_version(bytes).filter(|version| *version <= Version::LATEST);
    let outer = VERSION.replace(known.ok_or(CodecError("message version"))?);
    let mut decoder = DecoderImpl::new(SliceReader::new(&bytes[1..]), config(), ());
    let withheld = MESSAGE_BYTES_MAX.saturating_sub(bytes.len().saturating_mul(CLAIM_PER_BYTE_MAX));
    let decoded = decoder.claim_bytes_read(withheld).and_then(|()| T::decode(&mut decoder));
    VERSION.set(outer);

    // Bytes that are left over show that the sender defines this type in another way.
    let message = decoded.map_err(|_| CodecError("message body"))?;
    if decoder.reader().peek_read(1).is_none() {
        Ok(message)
    } else {
        Err(CodecError("message length"))
    }
}

/// The version that the reader of a message must know.
pub fn message_version(bytes: &[u8]) -> Option<Version> {
    match *bytes.first()? {
        MESSAGE_VERSION => Some(Version::FIRST),
        byte => Some(Version(byte)).filter(|version| *version > Version::FIRST),
    }
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<MESSAGE_BYTES_MAX>()
}

/// A field that version `V` has added. Older messages have its default. Any other value must wait
/// until `V` is the cluster's active version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Since<const V: u8, T>(pub T);

impl<const V: u8, T: Encode + Default + PartialEq> Encode for Since<V, T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        if VERSION.get() < Version(V) && self.0 == T::default() {
            return Ok(());
        }
        Needs::<V>.encode(encoder)?;
        self.0.encode(encoder)
    }
}

impl<const V: u8, C, T: Decode<C> + Default> Decode<C> for Since<V, T> {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        match VERSION.get() < Version(V) {
            true => Ok(Since(T::default())),
            false => T::decode(decoder).map(Since),
        }
    }
}

impl<'de, const V: u8, C, T: Decode<C> + Default> BorrowDecode<'de, C> for Since<V, T> {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(
        from: &mut D,
    ) -> Result<Self, DecodeError> {
        Since::decode(from)
    }
}

/// Marks a variant that version `V` has added. It takes no bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Needs<const V: u8>;

impl<const V: u8> Encode for Needs<V> {
    fn encode<E: Encoder>(&self, _: &mut E) -> Result<(), EncodeError> {
        VERSION.set(VERSION.get().max(Version(V)));
        Ok(())
    }
}

impl<const V: u8, C> Decode<C> for Needs<V> {
    fn decode<D: Decoder<Context = C>>(_: &mut D) -> Result<Self, DecodeError> {
        match VERSION.get() < Version(V) {
            true => Err(DecodeError::Other("a variant of a later version")),
            false => Ok(Needs),
        }
    }
}

impl<'de, const V: u8, C> BorrowDecode<'de, C> for Needs<V> {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(
        from: &mut D,
    ) -> Result<Self, DecodeError> {
        Needs::decode(from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Encode, Decode)]
    enum Old {
        Row { id: u64, name: String },
    }

    #[derive(Debug, PartialEq, Encode, Decode)]
    enum New {
        Row { id: u64, zone: Since<{ Version::LATEST.0 }, String>, name: String },
        Gone(Needs<{ Version::LATEST.0 }>),
    }

    #[derive(Debug, PartialEq, Encode, Decode)]
    struct Future(u64, Since<200, u64>);

    fn row(zone: &str) -> New {
        New::Row { id: 7, zone: Since(zone.into()), name: "a".into() }
    }

    #[test]
    fn bytes_stay_until_something_new_is_used() {
        let old = to_message(&Old::Row { id: 7, name: "a".into() });
        assert_eq!(to_message(&row("")), old);
        assert_eq!(from_message(&old), Ok(row("")));
    }

    #[test]
    fn a_field_below_the_floor_is_always_written_and_may_be_absent() {
        let empty = (7u8, Since::<{ Version::FLOOR.0 }, u8>(0));
        assert_eq!(to_message(&empty), [Version::FLOOR.0, 7, 0]);
        assert_eq!(to_message_at(Version::FIRST, &empty), [MESSAGE_VERSION, 7]);
        assert_eq!(from_message(&[MESSAGE_VERSION, 7]), Ok(empty));
    }

    #[test]
    fn one_new_part_raises_the_whole_message() {
        for rows in [vec![row(""), row("west"), row("")], vec![row(""), New::Gone(Needs)]] {
            let mut bytes = vec![0xee];
            put_message(&rows, &mut bytes);
            assert_eq!(message_version(&bytes[1..]), Some(Version::LATEST));
            assert_eq!(from_message(&bytes[1..]), Ok(rows));
            assert_eq!(to_message(&row(""))[0], Version::FLOOR.0, "and not the next one");
        }
    }

    #[test]
    fn a_later_version_is_refused_and_never_skipped() {
        assert_eq!(from_message(&to_message(&Future(1, Since(0)))), Ok(Future(1, Since(0))));
        let later = to_message(&Future(1, Since(2)));
        assert_eq!(from_message::<Future>(&later), Err(CodecError("message version")));
        assert!(from_message::<New>(&[MESSAGE_VERSION, 1]).is_err());
        for bytes in [&[][..], &[0, 0], &[2, 0], &[3, 0]] {
            assert_eq!(from_message::<u8>(bytes), Err(CodecError("message version")));
        }
    }
}
