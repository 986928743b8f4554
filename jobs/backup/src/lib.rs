//! Backup and restore (`docs/backup.md`).
//!
//! A backup is a folder of *layers*. A full layer has all rows at one timestamp, the catalog's among them. An
//! incremental one has every version between two timestamps, so each moment in between can be restored.
//!
//! ```text
//! HEADER                         format, cluster, and whether it is encrypted
//! LATEST                         the name of the newest manifest
//! PROMOTED                       if a standby has taken over: from which moment
//! layers/UPTO-AFTER-TIME         a manifest: the files of one layer
//! data/DIGEST                    rows, named by their content
//! data/DIGEST-UPTO-AFTER.list    while a layer is written: a list that is too long for the row of a job
//! ```
//!
//! **A manifest is written after its files, and no file ever gets another content.** So a worker that has lost its job
//! can only add what is true, and whatever is listed is complete.
//!
//! **A job reports a layer only if it has written or read every file that the layer depends on.**

mod archive;
mod chain;
mod create;
mod export;
mod history;
mod lineage;
mod manifest;
mod place;
mod prepared;
mod reader;
mod restore;
mod rows;
mod schedule;
mod scrub;
pub mod standby;
mod store;
mod tail;
mod upkeep;

pub use archive::{Archive, Location, public_url};
pub use chain::{covered, shown};
pub use create::Backup;
pub use manifest::Layer;
pub use restore::{
    PendingRestore, Rebuilder, Restore, abandon_needed_schemas, commit_and_publish, copied_objects,
    displaced_oids, role_notice,
};
pub use schedule::Schedule;
pub use store::{Listed, MemoryStore, Store, Stores};
pub use upkeep::Pruned;

use base::BoxFuture;
use catalog::Catalog;
use jobs::{Claim, JobResult, Runner, Worker};
use std::sync::Arc;

/// The kinds of jobs, as `sharddb.jobs` shows them.
pub const BACKUP: &str = "backup";
pub const RESTORE: &str = "restore";
pub const SCHEDULE: &str = "backup schedule";
pub const STANDBY: &str = "standby";
pub const PROMOTION: &str = "promotion";
pub const DEMOTION: &str = "demotion";

/// The kinds of their parts.
const EXPORT: &str = "backup export";
const LOAD: &str = "restore load";

/// What the jobs need of their process.
#[derive(Clone)]
struct Env {
    stores: Arc<dyn Stores>,
    catalog: Arc<Catalog>,
    rebuilder: Arc<dyn Rebuilder>,
    /// The id of the timeline that this process would begin.
    process: u64,
}

/// Lets a process run backups and restores.
pub fn register(
    runner: &Runner,
    stores: Arc<dyn Stores>,
    catalog: Arc<Catalog>,
    rebuilder: Arc<dyn Rebuilder>,
) {
    let env = Arc::new(Env { process: stores.random(), stores, catalog, rebuilder });
    [BACKUP, EXPORT, RESTORE, LOAD, SCHEDULE, STANDBY, PROMOTION, DEMOTION]
        .into_iter()
        .for_each(|kind| runner.register(kind, env.clone()));
}

impl Worker for Env {
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        let env = self.clone();
        match claim.job.kind.as_str() {
            BACKUP => Box::pin(async move {
                standby::watching(&env, &claim.job, create::run(env.clone(), claim.clone())).await
            }),
            EXPORT => Box::pin(export::run_part(env, claim)),
            RESTORE => Box::pin(restore::run(env, claim)),
            SCHEDULE => Box::pin(async move {
                standby::watching(&env, &claim.job, schedule::run(env.clone(), claim.clone())).await
            }),
            STANDBY => Box::pin(standby::run(env, claim)),
            PROMOTION => Box::pin(standby::run_promotion(env, claim)),
            DEMOTION => Box::pin(standby::run_demotion(env, claim)),
            _ => Box::pin(restore::run_part(env, claim)),
        }
    }

    fn revert(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        let env = self.clone();
        Box::pin(async move {
            match claim.job.kind.as_str() {
                RESTORE => restore::revert(env, claim).await,
                STANDBY => standby::revert(env, claim).await,
                DEMOTION => standby::revert_demotion(env, claim).await,
                _ => Ok(()),
            }
        })
    }
}
