//! What the commands on a subscription and its job share.
//!
//! **The publisher's position commits with the rows, under the job's epoch, and is confirmed only afterwards.**

use base::BoxFuture;
use catalog::record::record;
use catalog::wire::Wire;
use catalog::{Oid, UnknownFields};
use jobs::{Claim, Job, JobResult};
use txn::Txn;
use types::SqlResult;

/// The kind of its job, whose argument is the subscription's OID.
pub const JOB: &str = "subscription";

/// The beginning of the names that `sharddb import` gives.
pub const IMPORT_PREFIX: &str = catalog::Subscription::IMPORT_PREFIX;

/// The checkpoint of the job. Positions are the publisher's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// All transactions before this are applied.
    pub applied: u64,
    /// Each table with the position from which on its changes are applied; `None` until it is copied.
    pub tables: Vec<(Oid, Option<u64>)>,
    /// When the publisher was last heard of, in microseconds since 1970.
    pub heard: u64,
    /// For `pg_stat_subscription_stats`: errors in the stream and in first copies, and when they were reset.
    pub apply_errors: u64,
    pub sync_errors: u64,
    pub stats_reset: u64,
    /// It was restored without its tables, so its stream would be discarded. Since cluster version 9.
    pub awaits_refresh: bool,
    pub unknown: UnknownFields,
}
record!(Progress {
    1: applied,
    2: tables,
    3: heard,
    4: apply_errors,
    5: sync_errors,
    6: stats_reset,
    7: awaits_refresh
});

impl Progress {
    /// The tables whose first copy is still to come.
    pub fn uncopied(&self) -> impl Iterator<Item = Oid> {
        self.tables.iter().filter(|(_, from)| from.is_none()).map(|(table, _)| *table)
    }
}

/// The first copy of a table, which has the publisher's transactions before a position.
#[derive(Clone)]
pub struct CopyCheckpoint {
    pub claim: Claim,
    pub table: Oid,
    pub from: u64,
    /// The table has no other writers, and so many rows that they are worth new storage.
    pub wants_new_storage: bool,
}

impl CopyCheckpoint {
    /// Marks the table as copied with the transaction's commit; `change` may do more to the row. Other tables are copied
    /// meanwhile, so the checkpoint is read under the row's lock.
    pub async fn save_in(&self, txn: &mut Txn, change: impl FnOnce(&mut Job)) -> JobResult<()> {
        let mut outcome = Ok(());
        let mark = |job: &mut Job| {
            outcome = job.checkpoint().map(|mut progress: Progress| {
                for (_, from) in progress.tables.iter_mut().filter(|own| own.0 == self.table) {
                    *from = Some(self.from);
                }
                job.checkpoint = progress.to_bytes();
            });
            change(job);
        };
        self.claim.save_in(txn, mark).await?;
        outcome
    }
}

/// Rows of an answer, as text.
pub type Rows = Vec<Vec<Option<String>>>;

/// The way to other servers.
pub trait Publishers: Send + Sync {
    /// Fails for a connection string that cannot be read.
    fn check(&self, connection: &str) -> SqlResult<()>;

    /// Runs one command on a replication connection of its own.
    fn run<'a>(&'a self, connection: &'a str, command: &'a str) -> BoxFuture<'a, SqlResult<Rows>>;
}

/// A name in quotes.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// A string constant for a server with `standard_conforming_strings`, and for commands of replication.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// The query for the rows of `pg_publication_tables` that some publications have. Each is a JSON object, because the
/// columns depend on the publisher's version.
pub fn tables_query(publications: &[String]) -> String {
    let names: Vec<String> = publications.iter().map(|name| literal(name)).collect();
    format!(
        "SELECT schemaname, tablename, pg_catalog.row_to_json(t) FROM pg_catalog.pg_publication_tables t WHERE pubname IN ({})",
        names.join(", ")
    )
}
