//! Applies the publisher's transactions. Those that have arrived together commit together.

use super::statement::{Statement, Target};
use super::{Attempt, demoted, told, truncate};
use crate::node::own_session::OwnClient;
use crate::remote::{Connection, lost};
use catalog::wire::Wire;
use catalog::{Oid, Relation as LocalRelation};
use jobs::{Job, JobResult};
use replication::pgoutput::{Message, Relation};
use replication::stream::Frame;
use replication::subscription::{literal, quoted};
use replication::{EPOCH_MICROS, Lsn};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use types::{SqlError, SqlResult, sqlstate};

/// Time between two reports to the publisher.
const REPORT: Duration = Duration::from_secs(1);

/// That of an import, whose writers are stopped until the last position has been reported.
const IMPORT_REPORT: Duration = Duration::from_millis(100);

/// A hold lapses after this long, since whoever has set it may have died.
const HOLD_MAX: Duration = Duration::from_secs(60);

/// A silent publisher is given up after this long, as by `wal_receiver_timeout`.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// No further transaction joins a commit that holds its locks for so long.
const BATCH: Duration = Duration::from_millis(200);

/// Most prepared statements.
const STATEMENTS_MAX: usize = 1_000;

struct Stream<'a, 'b> {
    attempt: &'a mut Attempt<'b>,
    publisher: Connection,
    relations: BTreeMap<Oid, Relation>,
    /// By the publisher's OID, each with the position from which on it is applied, if it is subscribed.
    targets: BTreeMap<Oid, (Arc<Target>, Option<u64>)>,
    statements: BTreeMap<(String, Vec<Oid>), String>,
    /// The commit of the transaction that is being read.
    current: Option<Lsn>,
    /// When the transaction here has begun, and with which of the publisher's.
    open: Option<(Instant, Lsn)>,
    /// All before this has been read, and is part of the next checkpoint.
    received: Lsn,
    /// The publisher's time of that position, in microseconds since 2000.
    time: i64,
    bytes: u64,
    heard: Instant,
    reported: Instant,
}

impl Attempt<'_> {
    /// Ends only with an error.
    pub(super) async fn follow(&mut self) -> JobResult<()> {
        let (subscription, received) = (self.run.subscription.clone(), Lsn(self.progress.applied));
        let names: Vec<String> =
            subscription.publications.iter().map(|name| quoted(name)).collect();
        let command = format!(
            "START_REPLICATION SLOT {} LOGICAL {received} (proto_version '1', publication_names {}{}{})",
            quoted(subscription.slot.as_deref().unwrap_or_default()),
            literal(&names.join(",")),
            if subscription.is_binary { ", binary 'true'" } else { "" },
            if subscription.skips_replicated { ", origin 'none'" } else { "" }
        );
        let mut publisher = self.connect().await?;
        publisher.begin_copy(&command).await?;

        let ((relations, targets, statements, current, open, time, bytes), now) =
            (Default::default(), Instant::now());
        let mut stream = Stream {
            attempt: self,
            publisher,
            relations,
            targets,
            statements,
            current,
            open,
            received,
            time,
            bytes,
            heard: now,
            reported: now,
        };
        while !stream.attempt.run.engine.catalog().is_standby() {
            stream.attempt.run.check_current()?;
            stream.step().await?;
        }
        Err(demoted())
    }
}

impl Stream<'_, '_> {
    async fn step(&mut self) -> JobResult<()> {
        let mut is_asked = false;
        match self.frame().await? {
            Some(Frame::Data { message, .. }) => {
                let bytes = message.len() as u64;
                match Message::decode(message)? {
                    Some(Message::Begin { commit, .. }) if self.is_held_at(commit) => {
                        return self.stand().await;
                    }
                    Some(message) => self.take(message).await.map_err(|error| self.blame(error))?,
                    None => {}
                }

                // An import sees by this count that its source has no writers.
                self.bytes += if self.open.is_some() { bytes } else { 0 };
            }
            Some(Frame::Keepalive { end, .. })
                if self.current.is_none() && self.is_held_at(end) =>
            {
                return self.stand().await;
            }
            Some(Frame::Keepalive { end, time, wants_reply }) => {
                is_asked = wants_reply;
                if self.current.is_none() {
                    (self.received, self.time) = (self.received.max(end), time);
                }
            }
            _ => {}
        }

        let is_due = is_asked || self.reported.elapsed() > self.report_interval();
        if self.current.is_none() {
            self.commit_if_due(is_due).await?;
        }
        if is_due { self.report().await } else { Ok(()) }
    }

    fn report_interval(&self) -> Duration {
        if self.attempt.run.subscription.is_import() { IMPORT_REPORT } else { REPORT }
    }

    fn is_held_at(&self, position: Lsn) -> bool {
        (1..=position.0).contains(&self.attempt.run.subscription.hold_lsn)
    }

    /// Commits exactly the transactions before `hold_lsn`, and waits for the ALTER that ends this run.
    async fn stand(&mut self) -> JobResult<()> {
        self.received = self.received.max(Lsn(self.attempt.run.subscription.hold_lsn));
        self.commit().await?;

        let since = Instant::now();
        while since.elapsed() < HOLD_MAX {
            self.heard = Instant::now();
            self.report().await?;
            tokio::time::sleep(IMPORT_REPORT).await;
            self.attempt.run.check_current()?;
        }
        self.attempt.run.alter("SET (hold_lsn = NONE)").await;
        Err(jobs::JobError::Lost)
    }

    /// `None` if nothing has come for a moment.
    async fn frame(&mut self) -> SqlResult<Option<Frame>> {
        match tokio::time::timeout(self.report_interval(), self.publisher.copy_data()).await {
            Ok(data) => {
                self.heard = Instant::now();
                Frame::decode(data?.ok_or_else(|| lost("data stream from publisher has ended"))?)
            }
            Err(_) if self.heard.elapsed() > SILENCE_MAX => {
                Err(lost("terminating logical replication worker due to timeout"))
            }
            Err(_) => Ok(None),
        }
    }

    async fn commit_if_due(&mut self, is_report_due: bool) -> JobResult<()> {
        let run = &*self.attempt.run;
        let is_skipped = (1..self.received.0).contains(&run.subscription.skip_lsn);

        match self.open {
            Some((since, first))
                if first <= run.careful_upto
                    || since.elapsed() > BATCH
                    || !self.publisher.has_message() =>
            {
                self.commit().await.inspect_err(|_| {
                    self.attempt.run.careful_upto = self.attempt.run.careful_upto.max(self.received)
                })
            }
            None if is_skipped => {
                self.commit().await?;
                self.attempt.run.alter("SKIP (lsn = NONE)").await;
                Ok(())
            }
            None if is_report_due && self.heard > self.reported => self.commit().await,
            _ => Ok(()),
        }
    }

    async fn commit(&mut self) -> JobResult<()> {
        let Attempt { run, session, progress } = &mut *self.attempt;
        (progress.applied, progress.heard) = (self.received.0, run.engine.clock().wall_micros());
        let (bytes, as_of) = (
            std::mem::take(&mut self.bytes),
            (self.time > 0).then_some((self.time + EPOCH_MICROS) as u64),
        );
        let checkpoint = |job: &mut Job| {
            (job.checkpoint, job.done, job.as_of) =
                (progress.to_bytes(), job.done + bytes, as_of.unwrap_or(job.as_of))
        };

        self.open = None;
        match session.open_txn() {
            Some(txn) => run.claim.save_in(txn, checkpoint).await?,
            None => return run.claim.save(checkpoint).await,
        }
        self.attempt.act_for_owner_of(None);
        Ok(self.attempt.run_sql("COMMIT").await?)
    }

    async fn report(&mut self) -> JobResult<()> {
        let (applied, mut out) = (Lsn(self.attempt.progress.applied), Vec::new());
        let time = self.attempt.run.engine.clock().wall_micros() as i64 - EPOCH_MICROS;
        let wants_reply = self.heard.elapsed() > SILENCE_MAX / 6;
        Frame::Status { written: self.received, flushed: applied, applied, time, wants_reply }
            .encode(&mut out);
        self.reported = Instant::now();
        Ok(self.publisher.send_copy_data(&out).await?)
    }

    /// Names the transaction of an error. The ones before it are applied by themselves first.
    fn blame(&mut self, error: SqlError) -> SqlError {
        let Some(commit) = self.current else { return error };
        if self.open.is_some_and(|(_, first)| first < commit) {
            self.attempt.run.careful_upto = commit;
        }
        told(error, &format!("in the transaction that finished at {commit}"))
    }

    async fn take(&mut self, message: Message) -> SqlResult<()> {
        let relation = match &message {
            Message::Insert { relation, .. }
            | Message::Update { relation, .. }
            | Message::Delete { relation, .. } => self.target(*relation).await?,
            _ => None,
        };

        if let Some(target) = &relation {
            self.attempt.act_for_owner_of(Some(&target.table));
        }

        match (message, relation) {
            (Message::Begin { commit, .. }, _) => self.current = Some(commit),
            (Message::Commit { end, time, .. }, _) => {
                (self.current, self.received, self.time) = (None, self.received.max(end), time)
            }
            (Message::Relation(relation), _) => {
                self.targets.remove(&relation.oid);
                self.relations.insert(relation.oid, relation);
            }
            (Message::Truncate { relations, restarts_identity, .. }, _) => {
                self.truncate(&relations, restarts_identity).await?
            }

            // As in PostgreSQL, the change of a row that is not there is no error.
            (Message::Insert { new, .. }, Some(target)) => {
                _ = self.execute(target.insert(&new)).await?
            }
            (Message::Delete { old, .. }, Some(target)) => {
                _ = self.execute(target.delete(&old.values)?).await?
            }
            (Message::Update { old, new, .. }, Some(target)) => {
                let old = old.as_ref().map_or(&new, |old| &old.values);
                if !self.execute(target.update(old, &new)?).await?
                    && let Some(statement) = target.replace(old, &new)?
                {
                    self.execute(statement).await?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Begins a transaction if need be. `None` if the change is not to be applied.
    async fn target(&mut self, relation: Oid) -> SqlResult<Option<Arc<Target>>> {
        let outside = || {
            SqlError::new(
                sqlstate::PROTOCOL_VIOLATION,
                format!("unexpected change of the publisher's relation {relation}"),
            )
        };
        let (commit, described) =
            self.current.zip(self.relations.get(&relation)).ok_or_else(outside)?;
        let Attempt { run, progress, .. } = &*self.attempt;
        if commit.0 == run.subscription.skip_lsn || commit.0 < progress.applied {
            return Ok(None);
        }

        let catalog = run.engine.catalog().current();
        let schema = catalog.schema_named(
            run.subscription.database,
            if described.schema.is_empty() { "pg_catalog" } else { &described.schema },
        );
        let Some(LocalRelation::Table(table)) =
            schema.and_then(|schema| catalog.relation(schema.oid, &described.name))
        else {
            let message = format!(
                "logical replication target relation \"{}.{}\" does not exist",
                described.schema, described.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        };
        if !self.targets.get(&relation).is_some_and(|(known, _)| Arc::ptr_eq(&known.table, table)) {
            let from = progress
                .tables
                .iter()
                .find(|(oid, _)| *oid == table.oid)
                .and_then(|(_, from)| *from);
            let is_import = run.subscription.is_import();
            let target = Target::new(&catalog, table, described, is_import)?;
            self.targets.insert(relation, (Arc::new(target), from));
        }

        let (target, from) = self.targets[&relation].clone();
        if from.is_none_or(|from| commit.0 < from) {
            return Ok(None);
        }
        if self.open.is_none() {
            self.open = Some((Instant::now(), commit));
            self.attempt.run_sql("BEGIN; SET CONSTRAINTS ALL DEFERRED").await?;
        }
        Ok(Some(target))
    }

    async fn truncate(&mut self, relations: &[Oid], restarts: bool) -> SqlResult<()> {
        let mut tables = Vec::new();
        for relation in relations {
            tables.extend(self.target(*relation).await?.map(|target| target.table.clone()));
        }
        if tables.is_empty() {
            return Ok(());
        }

        let catalog = self.attempt.run.engine.catalog().current();
        let is_partial = tables.len() < relations.len();
        for (sql, emptied) in truncate::statements(&catalog, &tables, is_partial, restarts) {
            if self.attempt.run.subscription.runs_as_table_owner {
                self.attempt
                    .act_for_owner_of(truncate::acting_table(&catalog, &emptied)?.as_deref());
            }
            self.attempt.run_sql(&sql).await?;
        }
        Ok(())
    }

    /// True if it has met a row.
    async fn execute(&mut self, Statement { sql, types, values }: Statement) -> SqlResult<bool> {
        let (session, key) = (&mut self.attempt.session, (sql, types));
        if !self.statements.contains_key(&key) {
            if self.statements.len() == STATEMENTS_MAX {
                std::mem::take(&mut self.statements)
                    .values()
                    .for_each(|name| session.close_statement(name));
            }
            let name = format!("apply {}", self.statements.len());
            Box::pin(session.parse(&name, &key.0.as_str().into(), &key.1)).await?;
            self.statements.insert(key.clone(), name);
        }

        let mut client = OwnClient::default();
        session.bind("", &self.statements[&key], &values).await?;
        session.execute("", 0, false, &mut client).await?;
        session.sync(&mut client).await?;
        Ok(!client.tag.ends_with(" 0"))
    }
}
