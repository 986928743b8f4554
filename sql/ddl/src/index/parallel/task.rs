//! The work on one part of a table: its rows are read, and their entries encoded and sorted. It needs no catalog.

use base::{Key, KvError, Span, Timestamp, yield_if_due};
use bytes::Bytes;
use catalog::record::record;
use catalog::{CatalogSnapshot, Index, RowEncoder, Table, UnknownFields};
use executor::pushdown::decode_batch;
use spill::{ResourceLimits, SortedRecords, Sorter};
use sql::state::errors::from_kv;
use std::sync::atomic::{AtomicU64, Ordering};
use txn::{Txn, TxnClient, TxnScan, TxnScanPage};
use types::{Datum, SqlResult};

/// The size of a run when the node is short of memory.
pub(super) const RUN_BYTES_MIN: usize = 512 << 10;

const PAGE_BYTES: u64 = 256 << 10;

/// A page is asked for so often. Each attempt waits as long as a statement would.
const ATTEMPTS_MAX: u32 = 6;

/// The same task gives the same entries in the same order, on any node.
#[derive(Clone)]
pub(in crate::index) struct SortTask {
    pub(super) table: Table,
    pub(super) index: Index,
    /// The definitions of the user-defined types of the entries.
    pub(super) types: Bytes,
    /// Selects the rows, and emits the columns at `positions`.
    pub(super) fragment: Bytes,
    pub(super) positions: Vec<u32>,
    pub(super) spans: Vec<(Key, Key)>,
    /// The session keeps it from being collected.
    pub(super) snapshot: Timestamp,
    pub(super) run_bytes: u64,
    pub(super) temp_file_limit: Option<u64>,
    pub(super) unknown: UnknownFields,
}
record!(SortTask {
    1: table,
    2: index,
    3: types,
    4: fragment,
    5: positions,
    6: spans,
    7: snapshot,
    8: run_bytes,
    9: temp_file_limit,
});

impl SortTask {
    /// `rows` counts those that were read.
    pub(super) async fn run(
        &self,
        client: &TxnClient,
        limits: &ResourceLimits,
        rows: &AtomicU64,
    ) -> SqlResult<SortedRecords> {
        let (clock, drafts) = (&**client.clock(), types::take_definitions(&mut &self.types[..])?);
        let (mut sorter, mut encoder) = (Sorter::default(), RowEncoder::default());
        let mut row = vec![Datum::Null; self.table.columns.len()];
        let mut txn = client.begin_task(self.snapshot, true);

        for (start, end) in &self.spans {
            let mut next = Some(Span::new(start.clone(), end.clone()));
            while let Some(span) = next {
                let page = self.read(&mut txn, span).await?;
                for output in &page.outputs {
                    let (batch, mut at) = (drafts.apply(|| decode_batch(output))?, 0);
                    while at < batch.rows {
                        // A row may have thousands of search keys.
                        let end =
                            batch.rows.min(at + if self.index.has_search_keys { 8 } else { 1_024 });
                        drafts.apply(|| {
                            (at..end).try_for_each(|number| {
                                for (position, value) in
                                    self.positions.iter().zip(batch.values(number))
                                {
                                    row[*position as usize] = value;
                                }
                                encoder.visit_entries(
                                    &self.table,
                                    &self.index,
                                    &row,
                                    |key, value, _| sorter.push(key, &[value]),
                                )
                            })
                        })?;
                        at = end;

                        if is_full(&sorter, self.run_bytes as usize)? {
                            sorter.end_run(clock, limits).await?;
                        }
                        yield_if_due(|| clock.is_time_slice_over()).await;
                    }
                }
                rows.fetch_add(page.rows_read, Ordering::Relaxed);
                next = page.resume;
            }
        }
        sorter.finish(clock).await
    }

    async fn read(&self, txn: &mut Txn, span: Span) -> SqlResult<TxnScanPage> {
        let request = TxnScan {
            limit_bytes: PAGE_BYTES,
            fragment: Some(self.fragment.clone()),
            ..TxnScan::forward(span)
        };
        let mut attempts = 1;
        loop {
            match txn.scan(request.clone()).await {
                Err(KvError::Unavailable(_)) if attempts < ATTEMPTS_MAX => attempts += 1,
                page => return page.map_err(|error| from_kv(error, &CatalogSnapshot::new([]))),
            }
        }
    }
}

/// True if the current run has to end.
pub(in crate::index) fn is_full(sorter: &Sorter, run_bytes: usize) -> SqlResult<bool> {
    types::memory::check()?;
    Ok(sorter.bytes() >= if types::memory::is_short() { RUN_BYTES_MIN } else { run_bytes })
}
