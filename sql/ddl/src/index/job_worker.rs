//! Runs concurrent index builds that have no session: those whose run was lost, and automatic rebuilds.

use super::concurrent::Step;
use super::job::{Build, BuildRun, Stage, database_of};
use crate::Ddl;
use base::BoxFuture;
use catalog::{Index, IndexState, Oid, TableLock};
use jobs::{Claim, INDEX_BUILD, Job, JobError, JobResult, Worker, rows};
use sql::Engine;
use sql::state::errors::{catalog_changed, is_retryable};
use std::sync::{Arc, Weak};
use types::{SqlError, SqlResult, sqlstate};

/// Lets the engine's node run them.
pub fn register_jobs(engine: &Arc<Engine>) {
    let worker = BuildWorker { engine: Arc::downgrade(engine), automatic: Arc::default() };
    engine.jobs().register(INDEX_BUILD, Arc::new(worker));
}

/// Starts a job that rebuilds an index, unless one is running.
pub(crate) async fn queue_reindex(engine: &Engine, table: Oid, index: Oid) -> JobResult<()> {
    let client = engine.client();
    let is_same = |job: &Job| {
        job.kind == INDEX_BUILD && job.checkpoint::<Build>().is_ok_and(|build| build.index == index)
    };
    if rows::active(client).await?.iter().any(is_same) {
        return Ok(());
    }

    let (mut txn, job) =
        (rows::begin(client), Build::new(table, index).job(&engine.catalog().current()));
    jobs::create(client, &mut txn, job).await?;
    txn.commit().await?;
    Ok(())
}

struct BuildWorker {
    /// The engine owns its jobs, so they must not own it.
    engine: Weak<Engine>,
    /// A node runs one automatic rebuild at a time.
    automatic: Arc<futures::lock::Mutex<()>>,
}

impl Worker for BuildWorker {
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        let (engine, automatic) = (self.engine.upgrade(), self.automatic.clone());
        Box::pin(async move {
            let (engine, build) = (engine.ok_or(JobError::Lost)?, claim.job.checkpoint::<Build>()?);
            let _turn =
                if build.search_path.is_none() { Some(automatic.lock().await) } else { None };
            engine.catalog().catch_up().await?;
            let catalog = engine.catalog().current();
            let database = catalog
                .table(build.table)
                .and_then(|table| database_of(&catalog, table))
                .ok_or_else(superseded)?;

            let run = engine.run_in_job_session(database, move |shared, tx| {
                Box::pin(async move {
                    shared.guc.lock().set("search_path", build.search_path.as_deref(), false)?;
                    let mut ddl = Ddl::new(shared, tx, "");
                    ddl.job = Some(BuildRun::new(shared, claim, build.clone()));
                    ddl.resume_build(build).await
                })
            });
            // To the runner, a snapshot that is too old is final.
            Ok(run
                .await
                .map_err(|error| if is_retryable(&error) { catalog_changed() } else { error })?)
        })
    }
}

impl Ddl<'_> {
    async fn resume_build(&mut self, build: Build) -> SqlResult<()> {
        let Build { table, index, filled, .. } = build;
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        let found =
            self.shared.engine.catalog().current().table(table).cloned().ok_or_else(superseded)?;
        let is_valid = found.index_by_oid(index).map(Index::is_valid);

        // The session is a superuser's, but the owner has chosen the functions, and the client the search path.
        self.lend_to(found.owner);
        match (build.stage, build.is_intact(&found)) {
            (Stage::Queued, _) if is_valid.is_some() => {
                self.rebuild_beside_writers(table, index).await
            }
            (Stage::Filling, true) if build.error.is_some() => self.give_up(table, filled).await,
            (Stage::Filling, true) if filled == index => {
                self.complete(table, index, Step::Enter(index, IndexState::Public)).await
            }
            (Stage::Filling, true) if is_valid == Some(true) => {
                self.complete_twin(table, index, filled).await
            }
            // Also a twin whose index is being dropped.
            (Stage::Filling | Stage::Discarding, true) => self.discard(table, filled).await,

            // Another statement has done the rest.
            (Stage::Filling, false) if filled == index && is_valid == Some(true) => Ok(()),
            (Stage::Discarding, false) => Ok(()),
            _ => Err(superseded()),
        }
    }
}

fn superseded() -> SqlError {
    let message = "the index or its table was changed or dropped while the build was interrupted";
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}
