//! Runs a fragment at the coordinator: over own writes, or because the range lacks a function or a large value.

use super::scanner::Part;
use crate::txn::Txn;
use base::chunks::{Chunk, has_references, total_bytes};
use base::{FragmentRun, Key, KvResult, RowFlow};
use bytes::Bytes;

/// A page ends after so many bytes of large values.
const PAGE_BYTES_MAX: usize = 8 << 20;

pub(super) struct LocalRun {
    run: Box<dyn FragmentRun>,
    /// The rows from the first one on that needs chunks, each with their number.
    waiting: Vec<(Key, Bytes, usize)>,
    chunks: Vec<Chunk>,
    /// The fragment has enough rows, for example because of a LIMIT.
    pub(super) is_done: bool,
}

impl LocalRun {
    /// Takes as many rows as make a page.
    pub(super) fn over(
        mut run: Box<dyn FragmentRun>,
        rows: impl Iterator<Item = (Key, Bytes)>,
    ) -> KvResult<LocalRun> {
        let (mut waiting, mut chunks, mut bytes, mut is_done) = (Vec::new(), Vec::new(), 0, false);
        for (key, value) in rows {
            let needed = if has_references(&value) {
                run.chunks_of(&key, &value)?
            } else {
                Some(Vec::new())
            };
            let Some(needed) = needed else { continue };

            if needed.is_empty() && waiting.is_empty() {
                is_done = run.push(&key, &value)? == RowFlow::Done;
            } else {
                bytes += total_bytes(&needed);
                waiting.push((key, value, needed.len()));
                chunks.extend(needed);
            }
            if is_done || bytes >= PAGE_BYTES_MAX {
                break;
            }
        }
        Ok(LocalRun { run, waiting, chunks, is_done })
    }
}

impl Txn {
    /// Gives a part its output. Its rows must be noted as read, since an optimistic snapshot may advance here.
    pub(super) async fn finish_run(&mut self, part: &mut Part) -> KvResult<()> {
        let Some(LocalRun { mut run, waiting, chunks, .. }) = part.run.take() else {
            return Ok(());
        };
        let values = if chunks.is_empty() { Vec::new() } else { self.get_chunks(&chunks).await? };

        let mut start = 0;
        for (key, row, count) in waiting {
            if run.push_resolved(&key, &row, &values[start..start + count])? == RowFlow::Done {
                part.resume = None;
                break;
            }
            start += count;
        }
        drop(values);
        part.output = Some(run.finish()?);
        Ok(())
    }
}
