//! The part of `base` that SQL values need. `base` re-exports it.
//!
//! It is a crate of its own so that a new request does not recompile `types`, `grammar` and `functions`.

pub mod cache;
pub mod codec;
pub mod memory;
pub mod references;
pub mod varint;
