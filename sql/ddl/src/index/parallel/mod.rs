//! Builds an index of a fenced table on all nodes (`docs/design/jobs.md#index-builds`).
//!
//! ```text
//! node 1   scan, encode, sort ─┐
//! node 2   scan, encode, sort ─┼─► session: merge, find duplicates, pack ─► replicas ingest files
//! node 3   scan, encode, sort ─┘
//! ```

mod part;
mod service;
mod shares;
mod task;

pub use service::SortService;
pub(super) use task::{SortTask, is_full};

use crate::Ddl;
use base::{BoxFuture, Timestamp};
use catalog::layout::{entry_columns, key_type, row_span};
use catalog::{Index, Table};
use executor::pushdown::{Fragment, Output};
use futures::future::{Either, select};
use part::{Part, Remote};
use spill::{Merge, Records, ResourceLimits, Run, SortedRecords};
use sql::load::PackedLoad;
use sql::monitor::sessions::LongCommand;
use sql::resolve::stored::query_text;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use task::RUN_BYTES_MIN;
use types::SqlResult;

/// The size of a part's runs, unless `work_mem` is lower.
const RUN_BYTES: usize = 8 << 20;

const PROGRESS_EVERY: Duration = Duration::from_millis(200);

pub(super) fn run_bytes(limits: &ResourceLimits) -> usize {
    limits.work_mem.unwrap_or(RUN_BYTES).clamp(RUN_BYTES_MIN, RUN_BYTES)
}

impl Ddl<'_> {
    /// Writes the entries of the rows at a snapshot, which the caller holds. False, and nothing done, if only this session
    /// can evaluate the keys or the predicate.
    #[inline(never)]
    pub(crate) fn build_in_parallel<'f>(
        &'f mut self,
        table: &'f Table,
        index: &'f Index,
        snapshot: Timestamp,
    ) -> BoxFuture<'f, SqlResult<bool>> {
        Box::pin(async move {
            let Some(task) = self.sort_task(table, index, snapshot)? else { return Ok(false) };
            self.answer_for(table, Some(index.id)).await?;
            let parts = self.start_parts(&task).await?;
            let sorted = self.merge_parts(parts, &task, false, &AtomicU64::new(0)).await?;
            self.load_entries(sorted, table).await.map(|()| true)
        })
    }

    /// What all parts have in common. `None` if only the session can make the entries.
    pub(super) fn sort_task(
        &mut self,
        table: &Table,
        index: &Index,
        snapshot: Timestamp,
    ) -> SqlResult<Option<SortTask>> {
        if table.has_unstored_key(index) {
            return Ok(None);
        }

        let (mut columns, mut filter) = (Vec::new(), None);
        if let Some(stored) = &index.predicate {
            let view = self.view();
            let text = format!("({}) IS TRUE", query_text(&view, stored, table)?);
            filter =
                view.row_expression(table, &text).ok().and_then(|expr| expr.pushable(&mut columns));
            if filter.is_none() || index.membership != 0 {
                return Ok(None);
            }
        }

        let (stored, mut emit, mut positions) =
            (entry_columns(table, index), Vec::new(), Vec::new());
        for (position, column) in
            (0..).zip(&table.columns).filter(|(_, column)| stored.contains(&column.id))
        {
            let known = columns.iter().position(|(id, ..)| *id == column.id);
            positions.push(position);
            emit.push(known.unwrap_or(columns.len()));
            if known.is_none() {
                columns.push((column.id, column.ty, column.missing_value()?));
            }
        }

        let keys =
            index.columns.iter().chain(&table.key).filter_map(|key| key_type(table, key).ok());
        let mut definitions = Vec::new();
        types::put_definitions(
            columns.iter().map(|(_, ty, _)| *ty).chain(keys).map(|ty| ty.oid),
            &mut definitions,
        );
        let (output, limits) = (Output::Emit(emit), self.shared.limits());
        let fragment = Fragment {
            columns,
            with_key: false,
            filter,
            limit: 0,
            output,
            runtime_filters: Vec::new(),
            deferred: Vec::new(),
        };

        Ok(Some(SortTask {
            table: Table {
                indexes: table.primary_key().cloned().into_iter().collect(),
                ..table.clone()
            },
            index: index.clone(),
            types: definitions.into(),
            fragment: fragment.encode().into(),
            positions,
            spans: Vec::new(),
            snapshot,
            run_bytes: run_bytes(&limits) as u64,
            temp_file_limit: limits.file_limit,
            unknown: Default::default(),
        }))
    }

    pub(super) async fn start_parts(&self, task: &SortTask) -> SqlResult<Vec<Part>> {
        let (engine, mut parts) = (&self.shared.engine, Vec::new());
        let client = engine.client();
        let shares = shares::divide(client, &row_span(&task.table), task.snapshot).await;

        for ((node, _), spans) in shares.map_err(|error| self.kv(error))? {
            let mut remote = None;
            if let Some(peers) = engine.sort_peers.get().filter(|_| node != client.node()) {
                let id = client.now().await.map_err(|error| self.kv(error))?;
                remote = Some(Remote { client: client.clone(), peers: peers.clone(), node, id });
            }
            parts.push(Part::start(
                client,
                self.shared.limits(),
                SortTask { spans, ..task.clone() },
                remote,
            ));
        }
        Ok(parts)
    }

    /// Waits until all parts are sorted, and shows their progress. `read` counts their rows.
    pub(super) async fn merge_parts(
        &self,
        parts: Vec<Part>,
        task: &SortTask,
        is_concurrent: bool,
        read: &AtomicU64,
    ) -> SqlResult<SortedRecords> {
        let counters: Vec<_> = parts.iter().map(|part| part.rows.clone()).collect();
        let runs = parts.into_iter().map(|part| Box::new(part) as Box<dyn Run>).collect();
        let mut merge = pin!(Merge::new(Records, runs));
        let command = LongCommand::CreateIndex { index: task.index.oid, is_concurrent };

        loop {
            let first =
                select(merge.as_mut(), self.shared.engine.clock().sleep(PROGRESS_EVERY)).await;
            let rows: u64 = counters.iter().map(|rows| rows.load(Ordering::Relaxed)).sum();
            let shown = read.fetch_max(rows, Ordering::Relaxed);
            self.shared.advance(command, task.table.oid, rows.saturating_sub(shown), 0);
            if let Either::Left((sorted, _)) = first {
                return sorted;
            }
        }
    }

    async fn load_entries(&mut self, mut sorted: SortedRecords, table: &Table) -> SqlResult<()> {
        let mut load = PackedLoad::new(self.shared.engine.client());
        loop {
            // The key of an entry that is not unique ends with that of its row, so no key may come twice.
            let bytes = load.block_bytes();
            let block = load.pack(&mut sorted, |value| (true, value), bytes).await?;
            let Some(block) = block else { break };

            // Without the fence, the sweeper may have passed these keys already.
            self.fence_epoch()?;
            load.send(block).await.map_err(|error| self.duplicate(table, error))?;
            self.breathe().await?;
        }
        load.finish().await.map_err(|error| self.kv(error))
    }
}
