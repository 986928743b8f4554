//! A temporary file whose blocks may outlive their statement. It lasts as long as one of them, and a write that is
//! cancelled harms no other block.

use super::{ResourceLimits, TempFile};
use functions::vector::datum_memory;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use types::tuple::{put_value, put_varint, take_value, take_varint};
use types::{Datum, SqlResult};

/// About how many bytes a block should have.
pub(crate) const BLOCK_BYTES: usize = 128 << 10;

/// It is created with its first block. Clones append to the same file.
#[derive(Clone, Default)]
pub(crate) struct SharedFile(Option<Arc<OpenFile>>);

struct OpenFile {
    file: Arc<dyn TempFile>,
    limits: ResourceLimits,
    end: AtomicU64,
}

#[derive(Clone)]
pub(crate) struct SharedBlock {
    open: Arc<OpenFile>,
    at: u64,
    len: usize,
}

impl SharedFile {
    pub(crate) async fn append(
        &mut self,
        bytes: Vec<u8>,
        limits: &ResourceLimits,
    ) -> SqlResult<SharedBlock> {
        let open = match self.0.clone() {
            Some(open) => open,
            None => {
                let file = limits.space.create().await?;
                Arc::new(OpenFile { file, limits: limits.clone(), end: AtomicU64::new(0) })
            }
        };
        self.0 = Some(open.clone());

        let len = bytes.len();
        limits.take(len as u64)?;
        let at = open.end.fetch_add(len as u64, Ordering::Relaxed);
        open.file.write(at, bytes).await?;
        Ok(SharedBlock { open, at, len })
    }
}

impl SharedBlock {
    pub(crate) async fn read(&self) -> SqlResult<Vec<u8>> {
        self.open.file.read(self.at, self.len).await
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        self.limits.give_back(*self.end.get_mut());
    }
}

/// Appends a row, or that there is none.
pub(crate) fn put_row(out: &mut Vec<u8>, row: Option<&[Datum]>) {
    put_varint(out, row.map_or(0, |row| row.len() as u64 + 1));
    row.into_iter().flatten().for_each(|value| put_value(out, value));
}

pub(crate) fn take_row(rest: &mut &[u8]) -> SqlResult<Option<Vec<Datum>>> {
    let Some(count) = take_varint(rest)?.checked_sub(1) else { return Ok(None) };
    Ok(Some((0..count).map(|_| take_value(rest)).collect::<Result<_, _>>()?))
}

/// What a row takes in memory.
pub(crate) fn row_memory(row: &[Datum]) -> usize {
    size_of::<Vec<Datum>>() + row.iter().map(datum_memory).sum::<usize>()
}
