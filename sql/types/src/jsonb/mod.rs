//! `jsonb`: a JSON value in canonical form. The keys of an object are unique and sorted by length,
//! then by bytes. Numbers are exact decimals that keep their scale.
//!
//! For example, `{"bb": 1.0, "a": 2, "a": 3}` becomes `{"a": 3, "bb": 1.0}`.
//!
//! A document has one form, the bytes that a row stores (`stored.rs`). A [`Node`] reads them in place, and a
//! [`Writer`] appends them, so no tree is ever built.

mod directory;
mod layout;
mod lexer;
mod limits;
mod node;
mod ordered;
mod parser;
pub mod raw;
mod stored;
mod write;
mod writer;

pub use node::{Elements, Members, Node, View};
pub use ordered::{cmp, hash};
pub(crate) use ordered::{put_key, put_key_by, read_key};
pub use parser::{check, parse, parse_into};
pub use write::{escape, format, pretty};
pub use writer::{Open, Writer};

use crate::{Numeric, SqlResult};
use directory::{Directory, INDEXED_BYTES_MIN};
use primitives::codec::CodecError;
use std::sync::Arc;

/// The deepest nesting that is accepted.
pub const DEPTH_MAX: u32 = 1000;

/// A document. Its bytes are well formed: they were checked, or made here.
#[derive(Clone)]
pub struct Jsonb {
    bytes: Arc<[u8]>,
    /// Only long documents have one.
    directory: Option<Arc<Directory>>,
}

impl Jsonb {
    /// The document that `write` appends as one value. Fails if it is too deep or too large.
    pub fn build(write: impl FnOnce(&mut Writer) -> SqlResult<()>) -> SqlResult<Jsonb> {
        let mut writer = Writer::with_capacity(128);
        write(&mut writer)?;
        writer.finish()
    }

    /// A number, which must be finite.
    pub fn number(value: &Numeric) -> Jsonb {
        let mut bytes = Vec::with_capacity(24);
        stored::put_number(&mut bytes, value);
        Jsonb { bytes: bytes.into(), directory: None }
    }

    pub fn string(text: &str) -> Jsonb {
        let mut bytes = Vec::with_capacity(text.len() + 6);
        stored::put_string(&mut bytes, text);
        Jsonb { bytes: bytes.into(), directory: None }
    }

    /// Checks and copies the bytes of a row.
    pub(crate) fn from_stored(bytes: &[u8]) -> Result<Jsonb, CodecError> {
        let directory = directory::survey(bytes)?.directory;
        Ok(Jsonb { bytes: bytes.into(), directory })
    }

    /// The bytes that a row stores.
    #[inline]
    pub fn stored(&self) -> &[u8] {
        &self.bytes
    }

    /// The outermost value.
    #[inline]
    pub fn root(&self) -> Node<'_> {
        Node { bytes: &self.bytes, indexed: self.directory.is_some().then_some(self) }
    }
}

/// Copies a part of a document.
impl From<Node<'_>> for Jsonb {
    fn from(node: Node<'_>) -> Jsonb {
        match node.indexed {
            Some(whole) if whole.bytes.len() == node.bytes.len() => whole.clone(),
            _ if node.bytes.len() < INDEXED_BYTES_MIN || !node.is_container() => {
                Jsonb { bytes: node.bytes.into(), directory: None }
            }
            _ => Jsonb::from_stored(node.bytes).expect("a part of a document is well formed"),
        }
    }
}

impl std::fmt::Debug for Jsonb {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.root().fmt(f)
    }
}

#[cfg(test)]
mod tests;
