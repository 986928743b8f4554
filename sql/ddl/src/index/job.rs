//! A concurrent index build as a job: its row, and the end of a run (`docs/design/jobs.md#concurrent-builds`).
//!
//! **The row changes in the commit of each step**, so it says exactly what the build has made of the index.

use super::concurrent::Step;
use crate::Ddl;
use base::{Key, MonoTime};
use catalog::record::record;
use catalog::wire::{Wire, wire_enum};
use catalog::{CatalogSnapshot, Index, IndexState, Oid, Table, UnknownFields};
use jobs::{Claim, Foreground, Job, JobError, JobState, rows};
use sql::state::errors::{self, from_job};
use sql::state::session_state::SessionState;
use std::sync::Arc;
use std::time::Duration;
use txn::{Txn, TxnScanPage};
use types::{SqlError, SqlResult, sqlstate};

/// Time between two checkpoints, and between two looks at the row while the build waits.
const CHECK_EVERY: Duration = Duration::from_millis(250);

/// A checkpoint is due after so many batches, too.
const CHECKPOINT_BATCHES: u32 = 8;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// There is no index to fill yet.
    #[default]
    Queued,
    Filling,
    /// The twin has the old entries, and is being dropped.
    Discarding,
}
wire_enum!(Stage { Queued = 1, Filling = 2, Discarding = 3 });

/// The checkpoint of the job.
#[derive(Clone, Default)]
pub(super) struct Build {
    pub(super) table: Oid,
    /// The index that the statement names.
    pub(super) index: Oid,
    /// That of the client, on which functions may rely. `None` for an automatic rebuild.
    pub(super) search_path: Option<String>,
    pub(super) stage: Stage,
    /// The index that is filled, which may be a twin, and how the last step has left it.
    pub(super) filled: Oid,
    storage: u32,
    number: u16,
    state: IndexState,
    /// The first row that may lack the values of its hidden columns.
    pub(super) next: Option<Key>,
    /// The first entry that the backfill has not written.
    pub(super) next_entry: Option<Key>,
    /// SQLSTATE and message, once rows have not fitted the index.
    pub(super) error: Option<(String, String)>,
    unknown: UnknownFields,
}
record!(Build {
    1: table,
    2: index,
    3: search_path,
    4: stage,
    5: filled,
    6: storage,
    7: number,
    8: state,
    9: next,
    10: error,
    11: next_entry,
});

impl Build {
    pub(super) fn new(table: Oid, index: Oid) -> Build {
        Build { table, index, ..Build::default() }
    }

    /// The row of a new job.
    pub(super) fn job(&self, catalog: &CatalogSnapshot) -> Job {
        let found = catalog
            .table(self.table)
            .and_then(|table| Some((table, table.index_by_oid(self.index)?)));
        let description = found
            .map(|(table, index)| describe("REINDEX", catalog, table, index))
            .unwrap_or_default();
        Job {
            kind: jobs::INDEX_BUILD.to_owned(),
            description,
            checkpoint: self.to_bytes(),
            ..Job::default()
        }
    }

    /// False if other DDL has changed the index or moved the rows since the last step.
    pub(super) fn is_intact(&self, table: &Table) -> bool {
        let found =
            table.index_by_oid(self.filled).map(|index| (table.storage_id, index.id, index.state));
        found == Some((self.storage, self.number, self.state))
    }

    /// The checkpoint and the job's state after a step.
    fn after(&self, step: Step<'_>, table: &Table, index: Oid) -> (Build, JobState) {
        let (stage, state) = match step {
            Step::Create(_) | Step::Renew(_) | Step::Copy(_) => (Stage::Filling, JobState::Running),
            // It clears away what an earlier build has left.
            _ if self.stage == Stage::Queued => return (self.clone(), JobState::Running),
            Step::Swap(..) => (Stage::Discarding, JobState::Running),
            Step::Enter(_, IndexState::Failed) => (self.stage, JobState::Failed),
            Step::Enter(_, IndexState::Public) | Step::Remove(_) => {
                (self.stage, JobState::Succeeded)
            }
            Step::Enter(..) | Step::Keep(_) => (self.stage, JobState::Running),
        };

        let mut build = Build {
            stage,
            filled: index,
            storage: table.storage_id,
            next: None,
            next_entry: None,
            ..self.clone()
        };
        if let Some(index) = table.index_by_oid(index) {
            (build.number, build.state) = (index.id, index.state);
        }
        if matches!(step, Step::Create(_)) {
            build.index = index;
        }
        (build, state)
    }
}

pub(super) fn database_of<'c>(catalog: &'c CatalogSnapshot, table: &Table) -> Option<&'c str> {
    Some(&catalog.database(catalog.schema(table.schema)?.database)?.name)
}

fn describe(command: &str, catalog: &CatalogSnapshot, table: &Table, index: &Index) -> String {
    let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
    format!("{command} {}.{schema}.{}", database_of(catalog, table).unwrap_or_default(), index.name)
}

/// One run of the job.
pub(crate) struct BuildRun {
    shared: Arc<SessionState>,
    claim: Claim,
    /// In the client's session.
    foreground: Option<Foreground>,
    /// False until the row is known to be committed.
    has_row: bool,
    pub(super) build: Build,
    /// The bytes of the rows or entries that the backfill has done, and an estimate for all.
    done: u64,
    total: u64,
    saved: MonoTime,
    batches: u32,
}

impl BuildRun {
    pub(super) fn new(shared: &Arc<SessionState>, claim: Claim, build: Build) -> Box<BuildRun> {
        let (done, total, saved) = (claim.job.done, claim.job.total, shared.engine.clock().now());
        Box::new(BuildRun {
            shared: shared.clone(),
            claim,
            foreground: None,
            has_row: true,
            build,
            done,
            total,
            saved,
            batches: 0,
        })
    }

    /// Makes the commit of a step change the row too. Answers the checkpoint for [`BuildRun::step_committed`].
    pub(super) async fn save_step(
        &mut self,
        txn: &mut Txn,
        step: Step<'_>,
        table: &Table,
        index: Oid,
    ) -> SqlResult<Build> {
        let (build, state) = self.build.after(step, table, index);
        let (checkpoint, done, catalog) =
            (build.to_bytes(), self.done, self.shared.engine.catalog().current());
        let change = |job: &mut Job| {
            (job.checkpoint, job.state, job.done, job.error) =
                (checkpoint, state, done, build.error.clone());
            if let (Step::Create(_), Some(index)) = (step, table.index_by_oid(index)) {
                job.description = describe("CREATE INDEX", &catalog, table, index);
            }
        };

        let saved = match &mut self.foreground {
            Some(foreground) if !self.has_row => foreground.insert(txn, change).await,
            _ => self.claim.save_in(txn, change).await,
        };
        saved.map(|()| build).map_err(from_job)
    }

    pub(super) fn step_committed(&mut self, build: Build) {
        // The entries are a second pass, after the values of expressions.
        if (build.stage, build.state) == (Stage::Filling, IndexState::Incomplete) {
            self.done = 0;
        }
        (self.build, self.has_row) = (build, true);
    }

    /// The backfill has committed the rows of a page.
    pub(super) fn advance(&mut self, page: &TxnScanPage) {
        let bytes: u64 = page.rows.iter().map(|(_, row)| row.len() as u64).sum();
        self.done += bytes;
        if let Some(rest) = &page.resume {
            self.build.next = Some(rest.start.clone());
        }

        if self.total == 0
            && let Some(statistics) = self.shared.engine.catalog().statistics(self.build.table)
        {
            self.total = statistics.rows * (bytes / page.rows.len().max(1) as u64);
        }
    }

    /// The backfill has written the sorted entries in front of a key: so many of about `total` bytes.
    pub(super) fn advance_entries(&mut self, next: Key, done: u64, total: u64) {
        (self.build.next_entry, self.done, self.total) = (Some(next), done, total);
    }

    /// Fails if the job was stopped or taken over.
    async fn save_if_due(&mut self) -> SqlResult<()> {
        self.batches += 1;
        let now = self.shared.engine.clock().now();
        if self.batches < CHECKPOINT_BATCHES && now.since(self.saved) < CHECK_EVERY {
            return Ok(());
        }

        (self.batches, self.saved) = (0, now);
        let progress = (self.build.to_bytes(), self.done, self.total);
        match self.claim.save(|job| (job.checkpoint, job.done, job.total) = progress).await {
            Err(JobError::Lost) => Err(from_job(JobError::Lost)),
            // The earlier checkpoint is still true.
            _ => Ok(()),
        }
    }
}

impl Drop for BuildRun {
    fn drop(&mut self) {
        // PostgreSQL, too, completes the build of a client that has disconnected.
        if let Some(foreground) =
            self.foreground.as_mut().filter(|_| self.shared.cancel.is_client_lost())
        {
            foreground.detach();
        }
    }
}

impl Ddl<'_> {
    /// Makes the build of a fenced table's index a job. The job of a new index begins with the step that creates it.
    pub(super) async fn begin_job(&mut self, table: Oid, index: Option<Oid>) -> SqlResult<()> {
        let engine = &self.shared.engine;

        // A superuser's session may resume the job, so it keeps the path that maintenance has for this role.
        let owner = self.view.catalog.table(table).map_or(0, |table| table.owner);
        let before = self.view.begin_maintenance(owner);
        let search_path = self.shared.guc.lock().get("search_path").map(str::to_owned);
        self.shared.guc.lock().rollback_to(&before);

        let build = Build { search_path, ..Build::new(table, index.unwrap_or_default()) };
        let job = build.job(&engine.catalog().current());
        let mut foreground = Foreground::begin(engine.jobs(), job).await.map_err(from_job)?;
        if index.is_some() {
            let mut txn = rows::begin(engine.client());
            foreground.insert(&mut txn, |_| ()).await.map_err(from_job)?;
            txn.commit().await.map_err(|error| self.kv(error))?;
        }

        let run = self.job.insert(BuildRun::new(self.shared, foreground.claim.clone(), build));
        (run.foreground, run.has_row) = (Some(foreground), index.is_some());
        Ok(())
    }

    /// Ends the statement's run and releases its fence. If the cluster has interrupted that run, it waits for the next.
    pub(super) async fn end_job(&mut self, mut outcome: SqlResult<()>) -> SqlResult<()> {
        let mut run = self.job.take().filter(|run| run.has_row);
        let Some(foreground) = run.as_mut().and_then(|run| run.foreground.as_mut()) else {
            outcome?;
            return self.unfence().await;
        };

        match &outcome {
            Ok(()) => {}
            Err(_) if self.shared.interrupted().is_some() => return outcome,
            Err(error) if is_transient(error) => {
                self.tx.endings += 1;
                self.unfence().await?;
                outcome = foreground.wait().await.map_err(from_job);
                let published = self.shared.engine.catalog().publish_all().await;
                outcome = outcome.and(published.map_err(|error| self.catalog_error(error)));
            }
            Err(error) => {
                // The last step may have said so already. If this fails otherwise, the job is cancelled.
                let failed =
                    (JobState::Failed, Some((error.code.0.to_owned(), error.message.clone())));
                _ = foreground.claim.save(|job| (job.state, job.error) = failed).await;
                return outcome;
            }
        }
        foreground.detach();
        self.unfence().await.and(outcome)
    }

    /// Between two batches of rows.
    pub(super) async fn checkpoint(&mut self) -> SqlResult<()> {
        match &mut self.job {
            Some(run) => run.save_if_due().await,
            None => Ok(()),
        }
    }

    /// Fails when the job is stopped or taken over, and never ends otherwise.
    pub(super) async fn watch_job(&self) -> SqlResult<()> {
        let Some(run) = &self.job else { return std::future::pending().await };
        loop {
            self.shared.engine.clock().sleep(CHECK_EVERY).await;
            if let Err(JobError::Lost) = run.claim.fence().await {
                return Err(from_job(JobError::Lost));
            }
        }
    }
}

/// True if neither the rows nor the client's limits are its cause, so that another run may succeed.
pub(super) fn is_transient(error: &SqlError) -> bool {
    let is_own =
        error.is_raised || errors::is_deadlock(error) || error.code == sqlstate::QUERY_CANCELED;
    !is_own && (errors::is_retryable(error) || JobError::Sql(error.clone()).is_transient())
}
