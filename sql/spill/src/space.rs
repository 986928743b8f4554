//! Where temporary files come from, and how much of them a session may use.

use super::MemorySpace;
use base::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use types::{SqlError, SqlResult, sqlstate};

/// Makes temporary files: in the data directory for the server, in memory for the simulator and tests.
pub trait TempSpace: Send + Sync {
    /// A new file, which is empty.
    fn create(&self) -> BoxFuture<'static, SqlResult<Arc<dyn TempFile>>>;
}

/// A temporary file. It is deleted when it is dropped.
pub trait TempFile: Send + Sync {
    /// Writes bytes at a place. The future may be dropped before the work is done.
    fn write(&self, at: u64, bytes: Vec<u8>) -> BoxFuture<'static, SqlResult<()>>;
    /// Reads as many bytes from a place.
    fn read(&self, at: u64, len: usize) -> BoxFuture<'static, SqlResult<Vec<u8>>>;
}

/// What a session may use for the rows of its operators.
#[derive(Clone)]
pub struct ResourceLimits {
    /// Bytes that an operator may hold in memory: `work_mem`. `None` as long as the statement is not
    /// short of memory.
    pub work_mem: Option<usize>,
    /// Kilobytes that the temporary files of the session may have together: `temp_file_limit`.
    pub file_limit: Option<u64>,
    /// Bytes that they have.
    pub used: Arc<AtomicU64>,
    /// Bytes that its transaction may write: `sharddb.transaction_bytes_max`.
    pub transaction_bytes_max: usize,
    pub space: Arc<dyn TempSpace>,
}

impl Default for ResourceLimits {
    fn default() -> ResourceLimits {
        let space = Arc::new(MemorySpace::default());
        ResourceLimits {
            work_mem: None,
            file_limit: None,
            used: Arc::default(),
            transaction_bytes_max: usize::MAX,
            space,
        }
    }
}

impl ResourceLimits {
    /// Counts bytes that are about to be written.
    pub fn take(&self, bytes: u64) -> SqlResult<()> {
        let used = self.used.fetch_add(bytes, Ordering::Relaxed) + bytes;
        match self.file_limit {
            // As in PostgreSQL, `temp_file_limit` counts kilobytes.
            Some(limit) if used > limit.saturating_mul(1024) => {
                self.give_back(bytes);
                Err(limit_exceeded(limit))
            }
            _ => Ok(()),
        }
    }

    /// Forgets bytes whose file is gone.
    pub fn give_back(&self, bytes: u64) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }
}

fn limit_exceeded(kilobytes: u64) -> SqlError {
    let message = format!("temporary file size exceeds temp_file_limit ({kilobytes}kB)");
    SqlError::new(sqlstate::CONFIGURATION_LIMIT_EXCEEDED, message)
}
