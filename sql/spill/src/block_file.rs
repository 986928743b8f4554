//! A temporary file of blocks. It counts against `temp_file_limit`.

use crate::{ResourceLimits, TempFile};
use bytes::Bytes;
use std::sync::Arc;
use types::SqlResult;

/// Bytes that are written at once. Each write is a change of threads.
const WRITE_BYTES: usize = 256 << 10;

/// Blocks are appended, and read in any order.
pub struct BlockFile {
    limits: ResourceLimits,
    file: Arc<dyn TempFile>,
    written: u64,
    /// What comes behind the written bytes.
    pending: Vec<u8>,
}

/// The place of a block in its file.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    at: u64,
    len: usize,
}

impl BlockFile {
    pub async fn create(limits: &ResourceLimits) -> SqlResult<BlockFile> {
        let file = limits.space.create().await?;
        Ok(BlockFile { limits: limits.clone(), file, written: 0, pending: Vec::new() })
    }

    pub(crate) fn limits(&self) -> &ResourceLimits {
        &self.limits
    }

    /// The size of all blocks.
    pub fn bytes(&self) -> u64 {
        self.written + self.pending.len() as u64
    }

    pub async fn append(&mut self, block: Vec<u8>) -> SqlResult<Extent> {
        let extent = Extent { at: self.bytes(), len: block.len() };

        // A large block is written from where it is, so what comes before it goes first.
        if block.len() >= WRITE_BYTES {
            self.flush().await?;
        }
        self.limits.take(block.len() as u64)?;
        match self.pending.is_empty() {
            true => self.pending = block,
            false => self.pending.extend(block),
        }

        if self.pending.len() >= WRITE_BYTES {
            self.flush().await?;
        }
        Ok(extent)
    }

    async fn flush(&mut self) -> SqlResult<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let (pending, at) = (std::mem::take(&mut self.pending), self.written);

        // The bytes count as the file's whether the write succeeds or not: they were taken.
        self.written += pending.len() as u64;
        self.file.write(at, pending).await
    }

    pub async fn read(&self, Extent { at, len }: Extent) -> SqlResult<Bytes> {
        if let Some(from) = at.checked_sub(self.written) {
            return Ok(Bytes::copy_from_slice(&self.pending[from as usize..][..len]));
        }

        // The caller decodes it.
        types::memory::need(2 * len)?;
        Ok(self.file.read(at, len).await?.into())
    }
}

impl Drop for BlockFile {
    fn drop(&mut self) {
        self.limits.give_back(self.bytes());
    }
}
