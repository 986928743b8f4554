//! Scheduled work: `pg_cron` and row expiry (`docs/design/jobs.md#scheduled-work`).
//!
//! The catalog says which jobs there should be. So they also appear after a restore, a copy or a promotion.

mod cron;
mod cron_run;
mod expiry;

use crate::common::expiry::Expiry;
use crate::state::engine::Engine;
use base::BoxFuture;
use catalog::record::get_field;
use catalog::wire::Wire;
use catalog::{CatalogSnapshot, Oid};
use jobs::{CRON, Claim, Job, JobError, JobResult, ROW_EXPIRY, Worker, rows};
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

/// A job may end just as its subject returns, so every so many rounds look without a change of the catalog.
const ROUNDS_A_CHECK: u64 = 10;

/// The kind of a job, and the OID of its extension or table.
type Subject = (&'static str, Oid);

/// Makes the jobs that are missing. Each ends by itself, with its subject.
pub struct Launcher {
    engine: Arc<Engine>,
    /// As of this snapshot of the catalog.
    subjects: (u64, Vec<Subject>),
    rounds: u64,
}

impl Launcher {
    /// Also lets the engine's node run such jobs.
    pub fn new(engine: &Arc<Engine>) -> Launcher {
        let worker = Arc::new(Scheduled { engine: Arc::downgrade(engine), turn: Arc::default() });
        [CRON, ROW_EXPIRY]
            .into_iter()
            .for_each(|kind| engine.jobs().register(kind, worker.clone()));
        Launcher { engine: engine.clone(), subjects: (0, Vec::new()), rounds: 0 }
    }

    /// Sends no request in a cluster without scheduled work.
    #[inline(never)]
    pub fn round(&mut self) -> BoxFuture<'_, JobResult<()>> {
        Box::pin(async move {
            let catalog = self.engine.catalog().current();
            self.rounds += 1;
            if catalog.id() != self.subjects.0 {
                (self.subjects, self.rounds) = ((catalog.id(), subjects(&catalog)), 0);
            }

            let is_due = self.rounds.is_multiple_of(ROUNDS_A_CHECK) && !self.subjects.1.is_empty();
            if is_due && !self.missing().await?.is_empty() {
                self.create(&catalog).await?;
            }
            Ok(())
        })
    }

    async fn missing(&self) -> JobResult<Vec<Subject>> {
        let active = rows::active(self.engine.client()).await?;
        let known: BTreeSet<(&str, &[u8])> =
            active.iter().map(|job| (job.kind.as_str(), &job.argument[..])).collect();
        let mut missing = self.subjects.1.clone();
        missing.retain(|(kind, oid)| !known.contains(&(*kind, &oid.to_bytes()[..])));
        Ok(missing)
    }

    async fn create(&self, catalog: &CatalogSnapshot) -> JobResult<()> {
        let client = self.engine.client();
        let mut txn = rows::begin(client);
        rows::take_turn(&mut txn).await?;

        for (kind, oid) in self.missing().await? {
            let (kind, description) = (kind.to_owned(), describe(catalog, oid).unwrap_or_default());
            let job = Job { kind, description, argument: oid.to_bytes(), ..Job::default() };
            jobs::create(client, &mut txn, job).await?;
        }
        txn.commit().await?;
        self.engine.jobs().round().await;
        Ok(())
    }
}

/// False on a standby, and on a primary whose standby was promoted.
fn is_primary(catalog: &CatalogSnapshot) -> bool {
    catalog.object(catalog::standby::MARKER).is_none()
}

fn subjects(catalog: &CatalogSnapshot) -> Vec<Subject> {
    if !is_primary(catalog) {
        return Vec::new();
    }
    let tables = catalog.tables().filter(|table| Expiry::column_name(table).is_some());
    let extension = cron::extension(catalog).map(|extension| (CRON, extension.oid));
    tables.map(|table| (ROW_EXPIRY, table.oid)).chain(extension).collect()
}

fn describe(catalog: &CatalogSnapshot, oid: Oid) -> Option<String> {
    let object = catalog.object(oid)?;
    let database = &catalog.database(catalog.database_of(object)?)?.name;
    Some(match catalog.table(oid) {
        Some(table) => format!("{database}.{}.{}", catalog.schema(table.schema)?.name, table.name),
        None => database.clone(),
    })
}

struct Scheduled {
    /// The engine owns its jobs, so they must not own it.
    engine: Weak<Engine>,
    /// A node deletes one batch of expired rows at a time, unless that is slow.
    turn: Arc<futures::lock::Mutex<()>>,
}

impl Worker for Scheduled {
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        let (engine, turn) = (self.engine.upgrade(), self.turn.clone());
        Box::pin(async move {
            let (engine, oid) = (engine.ok_or(JobError::Lost)?, get_field(&claim.job.argument)?);
            engine.catalog().catch_up().await?;
            match claim.job.kind.as_str() {
                CRON => cron::run(engine, claim, oid).await,
                _ => expiry::run(&engine, &claim, oid, &turn).await,
            }
        })
    }
}
