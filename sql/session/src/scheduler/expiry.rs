//! The job that deletes the expired rows of a table, by ordinary statements of its owner.
//!
//! **A row is deleted only if it has expired under its lock**, so a pass that is repeated or late does no harm.

use crate::common::expiry::Expiry;
use crate::common::expiry_awaits;
use crate::common::quote::{literal, qualified};
use crate::state::engine::Engine;
use crate::state::guc::system;
use catalog::wire::Wire;
use catalog::{CatalogSnapshot, Database, Oid, Role};
use futures::future::{Either, select};
use futures::lock::Mutex;
use jobs::{Claim, Job, JobError, JobResult};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use types::{Datum, SqlError, sqlstate};

/// Pause between two looks at the table's parameters.
const POLL: Duration = Duration::from_secs(1);

/// One search lists so many rows. No snapshot stays open while they are deleted.
const SEARCH_ROWS: usize = 100_000;

/// A batch that takes longer, with its rest, goes on beside those of other tables.
const TURN_MAX: Duration = Duration::from_millis(500);

/// What the settings of the owner and of the database must not change.
const FIXED: &[(&str, &str)] = &[
    ("application_name", "row expiry"),
    ("client_encoding", "UTF8"),
    ("default_transaction_isolation", "read committed"),
    ("default_transaction_read_only", "off"),
    ("session_replication_role", "origin"),
    ("sharddb.read_at", ""),
    ("standard_conforming_strings", "on"),
];

/// A policy must not hide expired rows without a word.
const SEARCH: &[(&str, &str)] =
    &[("row_security", "off"), ("lock_timeout", "0"), ("statement_timeout", "0")];

/// A batch gives way to the application's locks.
const BATCH: &[(&str, &str)] = &[("lock_timeout", "200ms"), ("statement_timeout", "1min")];

/// Its first attempt does not wait for them at all.
const FIRST_ATTEMPT: &[(&str, &str)] = &[("lock_timeout", "1ms"), ("statement_timeout", "1min")];

/// The table as it is now. Each statement looks anew.
struct Target {
    name: String,
    storage: u32,
    owner: Arc<Role>,
    database: Arc<Database>,
    expiry: Expiry,
    expires_from: u64,
    is_enabled: bool,
}

impl Target {
    fn of(catalog: &CatalogSnapshot, oid: Oid) -> Option<Target> {
        let table = catalog.table(oid).filter(|_| super::is_primary(catalog))?;
        let schema = catalog.schema(table.schema)?;
        let database = catalog.database(schema.database)?.clone();
        Some(Target {
            storage: table.storage_id,
            name: qualified(&schema.name, &table.name),
            owner: catalog.role(table.owner)?.clone(),
            expiry: Expiry::of(table).ok()??.sparing(catalog, table),
            expires_from: table.expires_from,
            is_enabled: !database.is_closed && system::is_on(catalog, system::ROW_EXPIRY),
            database,
        })
    }
}

/// The checkpoint is the time at which the last pause has begun. **A new job and a new condition begin with one**, so that
/// there is time to react to an ALTER, a restore or a promotion.
pub(super) async fn run(
    engine: &Arc<Engine>,
    claim: &Claim,
    table: Oid,
    turn: &Mutex<()>,
) -> JobResult<()> {
    let (clock, mut ended) = (engine.clock(), claim.job.checkpoint::<u64>()?);
    let mut known = None;
    while let Some(Target { expiry, expires_from, is_enabled, .. }) =
        Target::of(&engine.catalog().current(), table)
    {
        let begun = clock.wall_micros();
        let due =
            |ended: u64| ended.saturating_add(expiry.period).max(expires_from).min(i64::MAX as u64);
        let condition = &expiry.condition;
        if known.replace(condition.clone()).map_or(ended == 0, |old| old != *condition) {
            ended = begun;
            claim.save(|job| (job.checkpoint, job.due) = (ended.to_bytes(), due(ended))).await?;
        } else if is_enabled && begun.abs_diff(ended) >= expiry.period && begun >= expires_from {
            let mut pass = Pass { engine, table, condition, turn, failure: None };
            let failure = match pass.run().await {
                Err(JobError::Lost) if pass.target().is_err() => continue,
                Err(error) if error.is_transient() => return Err(error),
                outcome => outcome.err().or(pass.failure.map(JobError::from)),
            };

            ended = clock.wall_micros();
            let record = |job: &mut Job| {
                job.checkpoint = ended.to_bytes();
                job.due = due(ended);
                if let Some(name) = super::describe(&engine.catalog().current(), table) {
                    job.description = name;
                }
                match &failure {
                    Some(error) => job.note(error),
                    None => job.as_of = begun,
                }
            };
            claim.save(record).await?;
        }
        clock.sleep(POLL).await;
    }
    Ok(())
}

struct Pass<'a> {
    engine: &'a Arc<Engine>,
    table: Oid,
    condition: &'a str,
    turn: &'a Mutex<()>,
    /// Why some row stays.
    failure: Option<SqlError>,
}

impl Pass<'_> {
    /// Without one the pass ends, and the job finds out why.
    fn target(&self) -> JobResult<Target> {
        let target = Target::of(&self.engine.catalog().current(), self.table);
        let goes_on = |own: &Target| own.is_enabled && own.expiry.condition == self.condition;
        target.filter(goes_on).ok_or(JobError::Lost)
    }

    /// Fails while the table's dump is still being loaded. Afterwards the parameter that says so has to go, or expiry would stop
    /// again when one of its triggers or foreign keys is dropped.
    async fn await_dump(&mut self) -> JobResult<()> {
        let catalog = self.engine.catalog().current();
        let table = catalog.table(self.table).filter(|own| expiry_awaits::of(own).is_some());
        let Some(table) = table else { return Ok(()) };
        if let Some(item) = expiry_awaits::missing(&catalog, table).first() {
            let message = format!(
                "no row expires until the dump has restored {item}; to go on without it, reset expire_awaits"
            );
            return Err(JobError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        let target = self.target()?;
        let reset = format!("ALTER TABLE {} RESET (expire_awaits)", target.name);
        match self.execute(&target, &reset, BATCH).await {
            Err(JobError::Sql(error)) => self.failure = Some(error),
            other => drop(other?),
        }
        Ok(())
    }

    async fn run(&mut self) -> JobResult<()> {
        self.await_dump().await?;

        // Rows that stay must not hide those behind them.
        let mut kept = 0;
        loop {
            let target = self.target()?;
            let search = format!(
                "SELECT ctid::pg_catalog.text FROM {} WHERE {} OFFSET {kept} LIMIT {SEARCH_ROWS}",
                target.name, target.expiry.condition
            );
            let found = self.execute(&target, &search, SEARCH).await?;

            for batch in found.chunks(target.expiry.batch_rows) {
                kept += batch.len().saturating_sub(self.delete_possible(batch).await?);
            }
            if found.len() < SEARCH_ROWS {
                return Ok(());
            }
        }
    }

    /// Bisects a batch that fails, so that a row which a foreign key or trigger holds back stays alone.
    async fn delete_possible(&mut self, batch: &[Vec<Datum>]) -> JobResult<usize> {
        let (mut parts, mut deleted) = (vec![batch], 0);
        while let Some(part) = parts.pop() {
            match self.delete(part).await {
                Ok(count) => deleted += count,
                Err(JobError::Sql(error)) if depends_on_rows(&error) => match part.len() {
                    1 => self.failure = Some(error),
                    rows => parts.extend(part.chunks(rows.div_ceil(2))),
                },
                Err(error) => return Err(error),
            }
        }
        Ok(deleted)
    }

    async fn delete(&self, rows: &[Vec<Datum>]) -> JobResult<usize> {
        let id = |value: &Datum| {
            if let Datum::Text(id) = value { Some(format!("\"{id}\"")) } else { None }
        };
        let ids: Vec<String> = rows.iter().flatten().filter_map(id).collect();
        let ids = literal(&format!("{{{}}}", ids.join(",")));

        let turn = self.turn.lock().await;
        let target = self.target()?;
        let (name, condition) = (&target.name, &target.expiry.condition);
        let listed =
            format!("ctid OPERATOR(pg_catalog.=) ANY ({ids}::pg_catalog.tid[]) AND {condition}");

        // Skipping locked rows looks each row up twice, and few are locked.
        let batch = pin!(async {
            let all = format!("DELETE FROM {name} WHERE {listed} RETURNING 1");
            match self.execute(&target, &all, FIRST_ATTEMPT).await {
                Err(JobError::Sql(error)) if error.code == sqlstate::LOCK_NOT_AVAILABLE => {}
                outcome => return outcome,
            }
            let unlocked = format!(
                "DELETE FROM {name} WHERE ctid OPERATOR(pg_catalog.=) \
                 ANY (ARRAY(SELECT ctid FROM {name} WHERE {listed} FOR UPDATE SKIP LOCKED)) RETURNING 1"
            );
            self.execute(&target, &unlocked, BATCH).await
        });
        let deleted = match select(batch, self.engine.clock().sleep(TURN_MAX)).await {
            Either::Left((deleted, _)) => deleted,
            Either::Right(((), batch)) => {
                drop(turn);
                batch.await
            }
        };
        Ok(deleted?.len())
    }

    /// Runs a statement, and rests. Its session does not last, since that would keep the database from being dropped.
    async fn execute(
        &self,
        target: &Target,
        sql: &str,
        settings: &[(&str, &str)],
    ) -> JobResult<Vec<Vec<Datum>>> {
        let begun = self.engine.clock().now();
        let (login, settings) = ((&*target.owner, &*target.database), [FIXED, settings].concat());
        let mut session = self.engine.connect_for_job(login, true, &settings)?;
        let rows = session.rows_of_text(sql).await;
        session.close().await;

        let client = self.engine.client();
        let route = client.router().lookup(&base::layout::table_span(target.storage).start).await;
        if let Some(pause) = self.engine.cleanup_pause.get() {
            pause(begun, route.is_ok_and(|route| route.leader != Some(client.node()))).await;
        }
        Ok(rows?)
    }
}

/// False for outages, and for errors of the statement itself such as a missing privilege.
fn depends_on_rows(error: &SqlError) -> bool {
    error.code == sqlstate::QUERY_CANCELED
        || !["08", "0A", "42", "57", "58"].iter().any(|class| error.code.0.starts_with(class))
}
