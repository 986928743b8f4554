//! The first copy of tables. Several copiers take them from one queue, each with a connection and a session of its own.
//!
//! Every table has [its own snapshot](super::snapshot), so the publisher keeps it locked only while it is read. **The
//! position of that snapshot commits with the rows**, and the stream leaves out what lies before it.

use super::snapshot::{Snapshot, lock_table};
use super::statement::name_of;
use super::{Attempt, Run, told};
use crate::memory;
use crate::node::own_session::OwnClient;
use crate::remote::{Connection, identifier, literal};
use catalog::{Oid, Table};
use futures::FutureExt;
use futures::future::join_all;
use jobs::{Job, JobError, JobResult};
use parking_lot::Mutex;
use replication::subscription::{CopyCheckpoint, Progress, tables_query};
use serde_json::Value;
use std::collections::VecDeque;
use std::sync::Arc;
use types::{SqlResult, sqlstate};

/// Tables that are copied at once, as `max_sync_workers_per_subscription` shows.
const COPIERS: usize = 4;

/// A table that has changed under so many snapshots in a row counts as an error.
const SNAPSHOTS_MAX: usize = 5;

/// From this size at the source on, an import loads a table into new storage. Fewer rows cost less than that DDL.
const NEW_STORAGE_BYTES: u64 = 2 << 20;

/// What the copiers share.
struct Queue {
    tables: VecDeque<Oid>,
    /// After the first error no further table is begun. Those under way are finished: they may have taken hours.
    failure: Option<JobError>,
}

/// Why a copier has stopped early.
enum Stop {
    /// The publisher has given it no connection or no slot. Fewer copiers may get theirs.
    Refused(JobError),
    Failed(JobError),
}

impl<E: Into<JobError>> From<E> for Stop {
    fn from(error: E) -> Stop {
        Stop::Failed(error.into())
    }
}

impl Run {
    pub(super) async fn copy_tables(&mut self, tables: VecDeque<Oid>) -> JobResult<()> {
        let queue = Arc::new(Mutex::new(Queue { tables, failure: None }));

        // What is left over at the end goes to a copier that has the publisher's slots for itself.
        for most in [COPIERS, 1] {
            let count = most.min(queue.lock().tables.len());
            let start = |_| {
                let copier = memory::statement(self.clone().copier(queue.clone(), count == 1));

                // The task ends when its handle is dropped, and so with the run.
                let (task, handle) = Box::pin(copier).remote_handle();
                self.engine.clock().spawn_long(Box::pin(task));
                handle
            };
            let copiers: Vec<_> = (0..count).map(start).collect();
            join_all(copiers).await;

            let failure = queue.lock().failure.take();
            failure.map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    async fn copier(mut self, queue: Arc<Mutex<Queue>>, is_alone: bool) {
        let outcome = async {
            let mut attempt = self.begin(Progress::default()).await?;
            let outcome = Box::pin(attempt.copy_queued(&queue)).await;
            attempt.session.close().await;
            outcome
        };
        let error = match outcome.await {
            Err(Stop::Failed(error)) => error,
            Err(Stop::Refused(error)) if is_alone => error,
            _ => return,
        };

        // The note is for people, who should not have to wait for the other copiers.
        let first = queue.lock().failure.get_or_insert(error).clone();
        _ = self.claim.save(|job| job.note(&first)).await;
    }
}

impl Attempt<'_> {
    async fn copy_queued(&mut self, queue: &Mutex<Queue>) -> Result<(), Stop> {
        let mut publisher = self.connect().await.map_err(|error| Stop::Refused(error.into()))?;
        let next = || {
            let mut queue = queue.lock();
            if queue.failure.is_none() { queue.tables.pop_front() } else { None }
        };

        let outcome = async {
            publisher.lift_timeouts().await?;

            // Rows often lie in the order of their keys, and a scan that joins another one begins in the middle.
            publisher.query("SET synchronize_seqscans = off").await?;
            while let Some(table) = next() {
                let outcome = self.copy_table(&mut publisher, table, queue).await;
                if matches!(outcome, Err(Stop::Refused(_))) {
                    queue.lock().tables.push_front(table);
                }
                outcome?;
            }
            Ok::<(), Stop>(())
        }
        .await;
        publisher.close().await;
        outcome
    }

    async fn copy_table(
        &mut self,
        publisher: &mut Connection,
        oid: Oid,
        queue: &Mutex<Queue>,
    ) -> Result<(), Stop> {
        let (catalog, claim) = (self.run.engine.catalog().current(), self.run.claim.clone());
        let Some(table) = catalog.table(oid).cloned() else {
            let dropped = CopyCheckpoint { claim, table: oid, from: 0, wants_new_storage: false };
            return Ok(finish(&dropped, 0, queue).await?);
        };
        let schema = catalog.schema(table.schema).map(|own| own.name.clone()).unwrap_or_default();
        let name = name_of(&catalog, &table);
        let blame = |error| told(error, &format!("in the first copy of {name}"));
        drop(catalog);

        let mut snapshots = 0;
        let (snapshot, kind) = loop {
            let snapshot = Snapshot::take(publisher).await;
            let snapshot = snapshot.map_err(|error| Stop::Refused(error.into()))?;
            snapshots += 1;
            match lock_table(publisher, &schema, &table.name).await {
                Err(error)
                    if error.code == sqlstate::T_R_SERIALIZATION_FAILURE
                        && snapshots < SNAPSHOTS_MAX =>
                {
                    snapshot.release(publisher).await?
                }
                locked => break (snapshot, locked.map_err(blame)?),
            }
        };
        let publications = &self.run.subscription.publications;
        let entries = entries(publisher, publications, &schema, &table).await.map_err(blame)?;

        // New storage keeps other writers waiting, and only an import has none.
        let wants_new_storage =
            self.run.subscription.is_import() && is_large(publisher, &name).await.map_err(blame)?;
        let checkpoint =
            CopyCheckpoint { claim, table: oid, from: snapshot.from.0, wants_new_storage };
        self.session.set_copy_checkpoint(Some(checkpoint.clone()));
        self.act_for_owner_of(Some(&table));
        let outcome = self.copy_rows(publisher, (&table, &name), &kind, &entries).await;
        self.session.set_copy_checkpoint(None);
        let bytes = outcome.map_err(blame)?;

        snapshot.release(publisher).await?;
        Ok(finish(&checkpoint, bytes, queue).await?)
    }

    /// Answers the bytes.
    async fn copy_rows(
        &mut self,
        publisher: &mut Connection,
        (table, name): (&Table, &str),
        kind: &str,
        entries: &[Value],
    ) -> SqlResult<u64> {
        // As in PostgreSQL, one that is not published just now is copied whole: its changes may follow later.
        let unlisted = [Value::Null];
        let entries = if entries.is_empty() { &unlisted } else { entries };
        let first = &entries[0];
        if entries.iter().any(|entry| entry["attnames"] != first["attnames"]) {
            return Err(types::SqlError::not_supported(
                "cannot use different column lists for a table in different publications",
            ));
        }

        let class = format!("{}::pg_catalog.regclass", literal(name));
        let columns = published_columns(publisher, &class, table, first).await?;
        let has_generated = columns.iter().any(|[_, generated]| !generated.is_empty());
        let columns =
            columns.iter().map(|[column, _]| identifier(column)).collect::<Vec<_>>().join(", ");

        // A publication without a filter has all rows.
        let filters: Option<Vec<&str>> =
            entries.iter().map(|entry| entry["rowfilter"].as_str()).collect();
        let filter = filters
            .map_or_else(String::new, |filters| format!("WHERE ({})", filters.join(") OR (")));
        let only = if kind == "p" { "" } else { "ONLY" };
        let list = if columns.is_empty() { String::new() } else { format!("({columns})") };

        // To plan a query, the publisher reads the functions in indexes, which may rely on a search path.
        let rows = match kind == "r" && filter.is_empty() && !has_generated {
            true => format!("{name} {list}"),
            false => format!("(SELECT {columns} FROM {only} {name} {filter})"),
        };
        publisher.begin_copy(&format!("COPY {rows} TO STDOUT")).await?;

        let mut client = OwnClient { source: Some(publisher), ..OwnClient::default() };
        Box::pin(
            self.session
                .simple_query(&format!("COPY {name} {list} FROM STDIN").into(), &mut client),
        )
        .await?;
        Ok(client.copied)
    }
}

/// Counts a table's bytes. It also marks the table as copied, since a COPY without rows commits nothing.
async fn finish(checkpoint: &CopyCheckpoint, bytes: u64, queue: &Mutex<Queue>) -> JobResult<()> {
    let count = |job: &mut Job| {
        job.done += bytes;
        if let Some(error) = &queue.lock().failure {
            job.note(error);
        }
    };
    let mut txn = jobs::rows::begin(&checkpoint.claim.client);
    checkpoint.save_in(&mut txn, count).await?;
    txn.commit().await?;
    Ok(())
}

async fn is_large(publisher: &mut Connection, name: &str) -> SqlResult<bool> {
    let query = format!("SELECT pg_table_size({}::regclass) >= {NEW_STORAGE_BYTES}", literal(name));
    Ok(publisher.value(&query).await? == "t")
}

/// The names of the columns to copy, each with its `attgenerated` at the publisher.
async fn published_columns(
    publisher: &mut Connection,
    class: &str,
    table: &Table,
    entry: &Value,
) -> SqlResult<Vec<[String; 2]>> {
    // Before version 18 a publisher may list generated columns that it does not send.
    let query = format!(
        "SELECT attname, attgenerated FROM pg_attribute WHERE attrelid = {class} AND attnum > 0 AND NOT attisdropped \
         AND (attgenerated = '' OR current_setting('server_version_num')::int >= 180000) ORDER BY attnum"
    );
    let mut columns: Vec<[String; 2]> = publisher.rows(&query).await?;
    columns.retain(|[name, generated]| {
        let is_computed_here = table.column_named(name).is_some_and(|own| own.generated.is_some());
        entry["attnames"].as_array().is_none_or(|listed| listed.iter().any(|own| own == name))
            && (generated.is_empty() || !is_computed_here)
    });
    Ok(columns)
}

/// A table's rows of `pg_publication_tables`.
async fn entries(
    publisher: &mut Connection,
    publications: &[String],
    schema: &str,
    table: &Table,
) -> SqlResult<Vec<Value>> {
    let (all, schema, name) = (tables_query(publications), literal(schema), literal(&table.name));
    let query = format!("{all} AND schemaname = {schema} AND tablename = {name}");
    let rows: Vec<[String; 3]> = publisher.rows(&query).await?;
    Ok(rows.iter().filter_map(|[_, _, json]| serde_json::from_str(json).ok()).collect())
}
