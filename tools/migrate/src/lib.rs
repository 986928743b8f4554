//! Reads data directories of format 1, and says in SQL how to make their contents again.
//!
//! ```text
//!   Directory (each node) ─► Cluster ─► Catalog ─► script ─► statements, and Rows for COPY
//! ```
//!
//! The crate has its own copy of each layout, and imports no other crate of ours: their layouts change,
//! and these never do. Nothing here writes to a directory.

mod catalog;
mod cluster;
#[cfg(feature = "rocksdb")]
mod directory;
mod error;
mod input;
mod message;
mod mvcc;
mod node;
mod oids;
mod range;
mod rows;
mod script;
mod store;
#[cfg(test)]
mod tests;
mod value;

pub use catalog::{Catalog, Type};
pub use cluster::Cluster;
#[cfg(feature = "rocksdb")]
pub use directory::Directory;
pub use error::{Error, Result};
pub use oids::NewOids;
pub use rows::Rows;
pub use script::{Form, Step, TableCopy, Target, script};
pub use store::{Keyspace, Pairs, Store};
