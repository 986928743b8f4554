//! Byte encodings that all crates share: those of keys, and messages. Messages wrap `bincode` for RPC
//! payloads and replicated commands, with a version byte in front.

mod blob;
mod message;

pub use blob::{Blob, from_shared_message};
pub(crate) use blob::{decode_bytes, encode_bytes};
pub use message::{
    MESSAGE_VERSION, Needs, Since, from_message, message_version, put_message, to_message,
    to_message_at,
};
pub use primitives::codec::*;
