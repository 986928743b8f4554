//! A load of keys in any order. They reach the store in the order of each index: it appends them, instead of merging
//! each few of them into all earlier ones.

use super::Load;
use super::entry_sorter::{EntrySorter, Merge};
use crate::state::session_state::SessionState;
use base::{BoxFuture, Key};
use catalog::layout::IndexEntry;
use types::SqlResult;

/// Bytes that the sorters of a load gather together. Twice as much is in memory while they sort.
const SORTED_BYTES: usize = 16 << 20;

/// The least of it for one of many indexes.
const RUN_BYTES_MIN: usize = 1 << 20;

/// Keeps back the keys that do not come in their order.
#[derive(Default)]
pub(super) struct Sorters(Vec<(u16, Order)>);

enum Order {
    /// The keys have come in their order up to this one, and need no sort.
    Ascending(Key),
    Mixed(EntrySorter),
}

impl Sorters {
    /// Takes a row, as an entry of the primary index, or an entry of another one.
    pub(super) fn put(&mut self, index: u16, entry: IndexEntry, load: &mut Load) {
        let at = self.0.iter().position(|(id, _)| *id == index).unwrap_or_else(|| {
            self.0.push((index, Order::Ascending(Key::MIN)));
            self.0.len() - 1
        });

        match &mut self.0[at].1 {
            Order::Mixed(sorter) => sorter.push(&entry),
            Order::Ascending(last) if *last < entry.key => {
                *last = entry.key.clone();
                load.put(index, entry);
            }
            order => {
                let mut sorter = EntrySorter::default();
                sorter.push(&entry);
                *order = Order::Mixed(sorter);
            }
        }
    }

    fn mixed(&self) -> impl Iterator<Item = &EntrySorter> {
        self.0.iter().filter_map(|(_, order)| match order {
            Order::Mixed(sorter) => Some(sorter),
            Order::Ascending(_) => None,
        })
    }

    fn run_bytes(&self) -> usize {
        (SORTED_BYTES / self.mixed().count().max(1)).max(RUN_BYTES_MIN)
    }

    /// True when [`Sorters::next_due`] should be called.
    pub(crate) fn is_full(&self) -> bool {
        let run_bytes = self.run_bytes();
        self.mixed().any(|sorter| sorter.bytes() >= run_bytes)
    }

    /// Moves keys out of memory if they are many. At the end it answers them, index by index.
    #[inline(never)]
    pub(super) fn next_due<'a>(
        &'a mut self,
        shared: &'a SessionState,
        is_end: bool,
    ) -> BoxFuture<'a, SqlResult<Option<(u16, Merge)>>> {
        Box::pin(async move {
            let (clock, run_bytes) = (&**shared.engine.clock(), self.run_bytes());
            for (id, order) in &mut self.0 {
                let Order::Mixed(sorter) = order else { continue };
                if sorter.bytes() >= run_bytes && !is_end {
                    sorter.sorter.end_run(clock, &shared.limits()).await?;
                }

                if is_end {
                    let merge = std::mem::take(sorter).merge(clock).await?;
                    *order = Order::Ascending(Key::MIN);
                    return Ok(Some((*id, merge)));
                }
            }
            Ok(None)
        })
    }
}
