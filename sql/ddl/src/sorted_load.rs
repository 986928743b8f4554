//! Fills storage that the statement has made with keys that come in any order.

use super::Ddl;
use catalog::Table;
use catalog::layout::IndexEntry;
use sql::load::sorters::Sorters;
use sql::load::{Load, LoadMode};
use types::SqlResult;

/// Keys on their way into storage that the statement has made.
pub(super) struct SortedLoad {
    load: Load,
    /// False if the keys go into the transaction's buffer, which sorts them itself.
    is_sorting: bool,
    sorters: Sorters,
}

impl SortedLoad {
    /// See [`Sorters::put`].
    pub(super) fn put(&mut self, index: u16, entry: IndexEntry) {
        match self.is_sorting {
            true => self.sorters.put(index, entry, &mut self.load),
            false => self.load.put(index, entry),
        }
    }
}

impl Ddl<'_> {
    pub(super) fn sorted_load(&self) -> SortedLoad {
        let mode = self.fill_mode();
        let load = Load::new(self.shared, mode);
        SortedLoad { load, is_sorting: mode != LoadMode::Inside, sorters: Sorters::default() }
    }

    /// Moves keys out of memory if they are many. `index`: the one that is new, unless the whole storage is.
    pub(super) async fn send_sorted(
        &mut self,
        sorted: &mut SortedLoad,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        self.send_due(sorted, table, index, false).await?;
        self.send(&mut sorted.load, table, index).await
    }

    /// Writes the rest, and waits until all keys are written.
    pub(super) async fn finish_sorted(
        &mut self,
        mut sorted: SortedLoad,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        self.send_due(&mut sorted, table, index, true).await?;
        self.finish(sorted.load, table, index).await
    }

    async fn send_due(
        &mut self,
        SortedLoad { load, sorters, .. }: &mut SortedLoad,
        table: &Table,
        index: Option<u16>,
        is_end: bool,
    ) -> SqlResult<()> {
        while let Some((id, mut entries)) = sorters.next_due(self.shared, is_end).await? {
            while entries.fill(load, id).await? {
                self.send(load, table, index).await?;
            }
        }
        Ok(())
    }
}
