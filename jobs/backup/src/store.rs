//! Where backups are kept. This crate opens neither files nor sockets.

use base::{BoxFuture, ClusterId};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use types::SqlResult;

/// A folder of files that are written and read whole.
pub trait Store: Send + Sync {
    /// `None` if there is no such file.
    fn get<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<Option<Bytes>>>;
    /// The file appears at once and whole, and is durable when this returns.
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, SqlResult<()>>;
    /// The files directly in a folder, in any order.
    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, SqlResult<Vec<Listed>>>;
    /// At least those of them whose names sort behind `offset`.
    fn list_after<'a>(
        &'a self,
        folder: &'a str,
        _offset: &'a str,
    ) -> BoxFuture<'a, SqlResult<Vec<Listed>>> {
        self.list(folder)
    }
    /// A file that is missing is no error.
    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<()>>;
}

/// A file of a store.
#[derive(Clone, Debug)]
pub struct Listed {
    /// With its folder.
    pub name: String,
    pub bytes: u64,
    /// Microseconds since 1970.
    pub modified: u64,
}

/// The stores that a process can reach.
pub trait Stores: Send + Sync {
    /// Checks the URL. Nothing is read yet.
    fn open(&self, url: &str) -> SqlResult<std::sync::Arc<dyn Store>>;
    /// The cluster of the process.
    fn cluster(&self) -> ClusterId;
    /// A number that no other process gets, not even on a copy of this one's disk.
    fn random(&self) -> u64;
}

/// A store for the simulator.
#[derive(Default)]
pub struct MemoryStore(Mutex<BTreeMap<String, Bytes>>);

impl Store for MemoryStore {
    fn get<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<Option<Bytes>>> {
        Box::pin(async move { Ok(self.0.lock().get(name).cloned()) })
    }

    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.0.lock().insert(name.to_owned(), bytes);
            Ok(())
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, SqlResult<Vec<Listed>>> {
        let listed = |(name, bytes): (&String, &Bytes)| Listed {
            name: name.clone(),
            bytes: bytes.len() as u64,
            // It has no clock, and no file shall count as an old orphan.
            modified: u64::MAX,
        };
        Box::pin(async move {
            Ok(self
                .0
                .lock()
                .iter()
                .filter(|(name, _)| name.starts_with(folder))
                .map(listed)
                .collect())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.0.lock().remove(name);
            Ok(())
        })
    }
}
