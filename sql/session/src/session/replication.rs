//! A session in logical replication: the commands of a replication connection, and the checkpoints of a subscription.

use super::Session;
use crate::common::sink::{Field, RowSink};
use crate::logical::sender::Sender;
use crate::logical::{alter_slot, create_slot, drop_slot};
use crate::state::cancel::interruptible;
use crate::state::errors;
use crate::transaction::misplaced::failed_block;
use crate::transaction::{State, shared_snapshot};
use bytestring::ByteString;
use replication::Lsn;
use replication::command::{Command, SnapshotUse};
use replication::subscription::CopyCheckpoint;
use std::sync::Arc;
use txn::{Isolation, Txn};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Session {
    /// Query on a replication connection. After START_REPLICATION the caller streams what the answer gives.
    pub async fn replication_query(
        &mut self,
        text: &ByteString,
        sink: &mut dyn RowSink,
    ) -> SqlResult<Option<Sender>> {
        let Some(command) = Command::parse(text).transpose() else {
            return self.simple_query(text, sink).await.map(|()| None);
        };
        self.begin_activity(text);
        self.note_time();
        self.shared.cancel.begin_message();

        let (token, clock) = (self.cancel_token(), self.clock().clone());
        let result =
            interruptible(&token, &clock, async { self.replication_command(command?, sink).await })
                .await;
        if result.is_err() {
            self.statement_failed().await;
        }
        if !matches!(result, Ok(Some(_))) {
            self.end_activity();
        }
        result
    }

    /// True for a connection of logical replication.
    pub fn is_replication(&self) -> bool {
        self.shared.is_replication
    }

    /// Fails once the stream of a sender is to be cancelled or terminated.
    pub fn check_interrupts(&self) -> SqlResult<()> {
        self.shared.cancel.interrupted(&**self.clock()).map_or(Ok(()), Err)
    }

    /// Sends the warnings of a stream, which is no statement that would end.
    pub fn send_stream_notices(&mut self, sink: &mut dyn RowSink) {
        self.send_reports(sink);
    }

    /// The stream of a sender has ended.
    pub fn end_stream(&self) {
        self.end_activity();
    }

    async fn replication_command(
        &mut self,
        command: Command,
        sink: &mut dyn RowSink,
    ) -> SqlResult<Option<Sender>> {
        if matches!(self.state, State::Failed(_)) {
            return Err(failed_block());
        }
        let text = |value: &dyn ToString| Datum::Text(value.to_string().into());

        match command {
            Command::IdentifySystem => {
                let now = self
                    .engine()
                    .client()
                    .now()
                    .await
                    .map_err(|error| errors::from_job(error.into()))?;
                let system = self.engine().system_identifier()?;
                let row = [
                    text(&system),
                    Datum::Int4(1),
                    text(&Lsn(now.0)),
                    text(&self.shared.database_name),
                ];
                self.answer(["systemid", "timeline", "xlogpos", "dbname"], row, sink)?;
                sink.complete("IDENTIFY_SYSTEM");
            }
            Command::CreateSlot { name, is_temporary, plugin, snapshot, has_failover } => {
                self.check_place_for(snapshot)?;
                let at =
                    create_slot(&self.shared, &name, &plugin, (is_temporary, has_failover)).await?;
                let identifier = shared_snapshot::export_slot(&self.shared, at);
                if snapshot == SnapshotUse::Use {
                    self.import_snapshot(&identifier).await?;
                }

                // The slot keeps the snapshot until it moves on.
                let exported =
                    if snapshot == SnapshotUse::Export { text(&identifier) } else { Datum::Null };
                let row = [text(&name), text(&Lsn::behind(at)), exported, text(&plugin)];
                self.answer(
                    ["slot_name", "consistent_point", "snapshot_name", "output_plugin"],
                    row,
                    sink,
                )?;
                sink.complete("CREATE_REPLICATION_SLOT");
            }
            Command::AlterSlot { name, has_failover } => {
                alter_slot(&self.shared, &name, has_failover).await?;
                sink.complete("ALTER_REPLICATION_SLOT");
            }
            Command::DropSlot { name, waits } => {
                drop_slot(&self.shared, &name, waits).await?;
                sink.complete("DROP_REPLICATION_SLOT");
            }
            Command::Start { .. } if !self.is_idle() => {
                return Err(misplaced("START_REPLICATION cannot run inside a transaction block"));
            }
            Command::Start { slot, from, options } => {
                return Sender::start(&self.shared, &self.info, (&slot, from), &options)
                    .await
                    .map(Some);
            }
        }
        Ok(None)
    }

    fn check_place_for(&self, snapshot: SnapshotUse) -> SqlResult<()> {
        let problem = match (snapshot, &self.state) {
            (SnapshotUse::Nothing, _) | (SnapshotUse::Export, State::Idle) => return Ok(()),
            (SnapshotUse::Export, _) => "'export') must not be called inside a transaction",
            (SnapshotUse::Use, State::Block(open))
                if open.isolation != Isolation::RepeatableRead =>
            {
                "'use') must be called in REPEATABLE READ isolation mode transaction"
            }
            (SnapshotUse::Use, State::Block(open))
                if open.has_run || !open.savepoints.is_empty() =>
            {
                "'use') must be called before any query"
            }
            (SnapshotUse::Use, State::Block(_)) => return Ok(()),
            (SnapshotUse::Use, _) => "'use') must be called inside a transaction",
        };
        Err(misplaced(&format!("CREATE_REPLICATION_SLOT ... (SNAPSHOT {problem}")))
    }

    fn answer(&self, names: [&str; 4], row: [Datum; 4], sink: &mut dyn RowSink) -> SqlResult<()> {
        let ty = |value: &Datum| {
            if matches!(value, Datum::Int4(_)) { SqlType::INT4 } else { SqlType::TEXT }
        };
        let fields: Arc<[Field]> =
            names.iter().zip(&row).map(|(name, value)| Field::computed(name, ty(value))).collect();
        sink.begin_rows(&fields, &[], &self.settings(), true);
        sink.row(&row)
    }

    /// From now on its transactions count as replicated, for consumers with `origin = none`.
    pub fn become_subscriber(&mut self) {
        self.gateway.serves_client = false;
        self.shared.is_subscriber.store(true, std::sync::atomic::Ordering::Relaxed);
    }

    /// A subscriber acts for the owner of a table, or for itself again.
    pub fn apply_as(&mut self, owner: Option<catalog::Oid>) {
        self.shared.guc.lock().confine_to(owner);
    }

    /// The transaction of the open block, for a checkpoint that is to commit with it.
    pub fn open_txn(&mut self) -> Option<&mut Txn> {
        let State::Block(open) = &mut self.state else { return None };
        open.txn.begin_statement(false);
        Some(&mut open.txn)
    }

    /// The same for a COPY that is a transaction of its own, and can thus have any size.
    pub fn set_copy_checkpoint(&mut self, checkpoint: Option<CopyCheckpoint>) {
        *self.shared.copy_checkpoint.lock() = checkpoint;
    }
}

fn misplaced(message: &str) -> SqlError {
    SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message)
}
