//! Temporary files in memory, for the simulator and for tests.

use super::{TempFile, TempSpace};
use base::BoxFuture;
use parking_lot::Mutex;
use std::future::ready;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Files that have no disk.
#[derive(Default)]
pub struct MemorySpace {
    /// Bytes that fit into each file; `None` is any number.
    pub bytes_max: Option<u64>,
}

/// A file as its bytes.
struct MemoryFile {
    bytes: Mutex<Vec<u8>>,
    bytes_max: u64,
}

impl TempSpace for MemorySpace {
    fn create(&self) -> BoxFuture<'static, SqlResult<Arc<dyn TempFile>>> {
        let bytes_max = self.bytes_max.unwrap_or(u64::MAX);
        let file: Arc<dyn TempFile> = Arc::new(MemoryFile { bytes: Mutex::default(), bytes_max });
        Box::pin(ready(Ok(file)))
    }
}

impl TempFile for MemoryFile {
    fn write(&self, at: u64, bytes: Vec<u8>) -> BoxFuture<'static, SqlResult<()>> {
        let end = at + bytes.len() as u64;
        if end > self.bytes_max {
            let message = "could not write to temporary file: No space left on device";
            return Box::pin(ready(Err(SqlError::new(sqlstate::DISK_FULL, message))));
        }

        let mut held = self.bytes.lock();
        if held.len() < end as usize {
            held.resize(end as usize, 0);
        }
        held[at as usize..end as usize].copy_from_slice(&bytes);
        Box::pin(ready(Ok(())))
    }

    fn read(&self, at: u64, len: usize) -> BoxFuture<'static, SqlResult<Vec<u8>>> {
        let held = self.bytes.lock();
        let found = held.get(at as usize..at as usize + len).map(<[u8]>::to_vec);
        let message = "could not read from temporary file: it ends early";
        Box::pin(ready(found.ok_or_else(|| SqlError::new(sqlstate::IO_ERROR, message))))
    }
}
