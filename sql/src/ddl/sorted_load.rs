//! A load of keys in any order. They reach the store in the order of each index: it appends them, instead of merging
//! each few of them into all earlier ones.

use super::Ddl;
use super::entry_sorter::EntrySorter;
use super::load::{Load, LoadMode};
use base::Key;
use catalog::Table;
use catalog::layout::IndexEntry;
use types::SqlResult;

/// Bytes that the sorters of a load gather together. Twice as much is in memory while they sort.
const SORTED_BYTES: usize = 16 << 20;

/// The least of it for one of many indexes.
const RUN_BYTES_MIN: usize = 1 << 20;

/// A merge holds a block of each run. Beyond so many, the keys so far are written, and later ones merged into them.
const RUNS_MAX: usize = 512;

/// Keys on their way into storage that the statement has made.
pub(super) struct SortedLoad {
    load: Load,
    /// False if the keys go into the transaction's buffer, which sorts them itself.
    is_sorting: bool,
    indexes: Vec<(u16, Order)>,
}

enum Order {
    /// The keys have come in their order up to this one, and need no sort.
    Ascending(Key),
    Mixed(EntrySorter),
}

impl SortedLoad {
    /// Takes a row, as an entry of the primary index, or an entry of another one.
    pub(super) fn put(&mut self, index: u16, entry: IndexEntry) {
        let at = self.indexes.iter().position(|(id, _)| *id == index).unwrap_or_else(|| {
            self.indexes.push((index, Order::Ascending(Key::MIN)));
            self.indexes.len() - 1
        });

        match &mut self.indexes[at].1 {
            Order::Mixed(sorter) => sorter.push(&entry),
            Order::Ascending(last) if !self.is_sorting || *last < entry.key => {
                *last = entry.key.clone();
                self.load.put(index, entry);
            }
            order => {
                let mut sorter = EntrySorter::default();
                sorter.push(&entry);
                *order = Order::Mixed(sorter);
            }
        }
    }
}

impl Ddl<'_> {
    pub(super) fn sorted_load(&self) -> SortedLoad {
        let mode = self.fill_mode();
        let load = Load::new(self.shared, mode);
        SortedLoad { load, is_sorting: mode != LoadMode::Inside, indexes: Vec::new() }
    }

    /// Moves keys out of memory if they are many. `index`: the one that is new, unless the whole storage is.
    pub(super) async fn send_sorted(
        &mut self,
        sorted: &mut SortedLoad,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        let SortedLoad { load, indexes, .. } = sorted;
        let sorters = indexes.iter().filter(|(_, order)| matches!(order, Order::Mixed(_))).count();
        let run_bytes = (SORTED_BYTES / sorters.max(1)).max(RUN_BYTES_MIN);

        for (id, order) in indexes {
            let Order::Mixed(sorter) = order else { continue };
            if sorter.bytes() >= run_bytes {
                sorter.end_run(&**self.shared.engine.clock(), &self.shared.limits()).await?;
            }
            if sorter.runs() >= RUNS_MAX {
                self.send_merged((*id, std::mem::take(sorter)), load, table, index).await?;
            }
        }
        self.send(load, table, index).await
    }

    /// Writes the rest, and waits until all keys are written.
    pub(super) async fn finish_sorted(
        &mut self,
        sorted: SortedLoad,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        let SortedLoad { mut load, indexes, .. } = sorted;
        for (id, order) in indexes {
            if let Order::Mixed(sorter) = order {
                self.send_merged((id, sorter), &mut load, table, index).await?;
            }
        }
        self.finish(load, table, index).await
    }

    async fn send_merged(
        &mut self,
        (id, sorter): (u16, EntrySorter),
        load: &mut Load,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        let mut entries = sorter.merge(&**self.shared.engine.clock()).await?;
        while let Some(entry) = entries.next().await? {
            load.put(id, entry);
            if load.is_full() {
                self.send(load, table, index).await?;
            }
        }
        Ok(())
    }
}
