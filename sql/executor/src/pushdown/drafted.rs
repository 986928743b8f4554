//! Fragments of a transaction that has changed a type: they run with its [`Drafts`].

use base::chunks::Chunk;
use base::{FragmentRun, KvResult, RowFlow, StoredRows};
use bytes::Bytes;
use types::Drafts;

/// The same run, which sees the types as the drafts have them.
pub(super) fn with_drafts(run: Box<dyn FragmentRun>, drafts: Drafts) -> Box<dyn FragmentRun> {
    if drafts.is_used() { Box::new(DraftedRun { run, drafts }) } else { run }
}

struct DraftedRun {
    run: Box<dyn FragmentRun>,
    drafts: Drafts,
}

impl FragmentRun for DraftedRun {
    fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<RowFlow> {
        self.drafts.apply(|| self.run.push(key, value))
    }

    fn push_rows(&mut self, rows: StoredRows<'_>) -> KvResult<RowFlow> {
        self.drafts.apply(|| self.run.push_rows(rows))
    }

    fn chunks_of(&mut self, key: &[u8], value: &[u8]) -> KvResult<Option<Vec<Chunk>>> {
        self.drafts.apply(|| self.run.chunks_of(key, value))
    }

    fn push_resolved(&mut self, key: &[u8], value: &[u8], chunks: &[Bytes]) -> KvResult<RowFlow> {
        self.drafts.apply(|| self.run.push_resolved(key, value, chunks))
    }

    fn few_rows(&self) -> Option<usize> {
        self.run.few_rows()
    }

    fn output_bytes(&self) -> usize {
        self.run.output_bytes()
    }

    fn finish(self: Box<Self>) -> KvResult<Bytes> {
        let DraftedRun { run, drafts } = *self;
        drafts.apply(|| run.finish())
    }
}
