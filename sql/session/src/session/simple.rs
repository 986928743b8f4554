//! The simple protocol: a query string of any number of statements; and the running of any one
//! statement.

use super::Session;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::monitor::traces::Traced;
use crate::prepare::classify::Class;
use crate::prepare::prepared::Statement;
use crate::prepare::text::missing_parameter;
use crate::state::guc::Guc;
use crate::state::offload::Trees;
use crate::transaction::State;
use binder::TextIndex;
use bytestring::ByteString;
use grammar::ParsedStatement;
use grammar::ast;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use txn::Footprint;
use types::{Datum, SqlResult};

impl Session {
    /// Query: runs all statements of a query string. Without BEGIN they are one transaction.
    pub async fn simple_query(
        &mut self,
        sql: &ByteString,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        tracing::trace!(target: "statement", "Session::simple_query");
        self.begin_activity(sql);

        // The settings decide whether the query may run on another node.
        self.follow_reload();
        let delegated = match self.target_of_query(sql) {
            Some(target) => Box::pin(self.delegate_query(target, sql, sink)).await,
            None => None,
        };

        let mut observation = self.gateway.observation.take();
        let mut result = if let Some(result) = delegated {
            result
        } else {
            let work = pin!(self.query_string(sql, sink));
            Footprint::record(observation.as_mut().map(|own| &mut own.footprint), work).await
        };

        self.gateway.delegated_at = None;

        // Several statements without BEGIN are committed together at the end.
        if result.is_ok() {
            self.gateway.observation = observation;
            result = self.end_observed().await;
        }
        if result.is_err() {
            self.statement_failed().await;
        }
        self.send_last_reports(sink);
        self.end_activity();
        result
    }

    /// The unnamed statement and portal do not survive a simple query.
    pub(super) fn drop_unnamed(&self) {
        self.shared.statements.lock().remove("");
        self.shared.portals.take("");
    }

    async fn query_string(&mut self, sql: &ByteString, sink: &mut dyn RowSink) -> SqlResult<()> {
        self.begin_planning();

        self.drop_unnamed();

        let sql = self.standard_text(sql)?;
        self.follow_read_at().await;

        // The same statement may have a plan already, with other constants.
        let plain = Traced::of(&sql).map_or(&*sql, |traced| traced.sql);
        if let Some((statement, params)) = self.known_shape(plain) {
            let alone = self.is_idle();
            self.run(&statement, &params, Output::SIMPLE, alone, sink).await?;
            return sink.ready().await;
        }

        let parsed = self.parse_text(&sql).await?;
        if parsed.is_empty() {
            sink.empty_query();
            return Ok(());
        }

        self.check_script(parsed.iter().map(|parsed| Some(&parsed.ast)))?;
        self.run_all(&sql, parsed, sink).await
    }

    /// Runs the statements of a query string. A single one commits by itself, several are one
    /// transaction.
    async fn run_all(
        &mut self,
        sql: &ByteString,
        parsed: Vec<ParsedStatement>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let is_single = parsed.len() == 1;
        let index = (!is_single).then(|| Arc::new(TextIndex::new(sql)));
        let none: Arc<[Datum]> = Arc::new([]);

        let mut remaining = Trees::new(&self.shared, sql.len(), parsed.into_iter());
        for (number, parsed) in remaining.by_ref().enumerate() {
            // As in PostgreSQL, the time to parse the text counts for the first statement.
            if number > 0 {
                self.shared.cancel.clear_deadline();
                *self.shared.sizes.lock() = Default::default();
                self.follow_read_at().await;
            }

            let statement = Statement::simple(sql.clone(), index.clone(), parsed);
            let statement = Trees::new(&self.shared, statement.text.len(), statement);

            // Statements such as SET never look for a cancel request themselves.
            self.shared.cancel.check_cancelled()?;

            // After an error, a block takes only the statements that end it.
            self.check_not_failed(&statement)?;
            if statement.text.contains('$') {
                refuse_parameters(&statement, sql)?;
            }
            let is_idle = self.is_idle();

            // What SET LOCAL or SET TRANSACTION says is for the statements that follow, and an error in one of
            // them takes back what SET has set.
            if is_idle && !is_single && statement.class == Class::Session {
                self.state = State::Implicit(self.new_transaction());
            }
            self.kept.is_later_statement = number > 0;
            let result =
                self.run(&statement, &none, Output::SIMPLE, is_idle && is_single, sink).await;
            self.kept.is_later_statement = false;
            result?;
            sink.ready().await?;
        }
        Ok(())
    }

    /// Runs one statement to its end and says so to the sink. [`Session::run`] measures it.
    pub(super) async fn run_unmeasured(
        &mut self,
        statement: &Statement,
        params: &Arc<[Datum]>,
        output: Output<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        if self.shadowing.is_some() {
            self.check_settings()?;
        }
        self.start_statement();
        self.shared.cancel.check_transaction(&**self.clock())?;
        if statement.is_empty() {
            sink.empty_query();
            return Ok(());
        }

        if self.kept.has_fresh_portals && statement.class != Class::Transaction {
            self.open_fresh_portals().await?;
        }

        match &statement.ast {
            // The futures of these commands are large, so they do not lie inside of that of every
            // query.
            Some(ast::Statement::Transaction(command)) => {
                self.run_transaction_command(command, sink).await
            }
            Some(ast::Statement::Session(command)) => {
                self.run_session_command(statement, command, params, output, alone, sink).await
            }
            _ => self.run_in_transaction(statement, params, output, alone, sink).await,
        }
    }

    /// A text or a value has come from the client. Outside of a transaction, `'now'` and `'today'` in it mean this
    /// moment, and not that of the last statement.
    pub(super) fn note_time(&self) {
        // What has ended the last statement must not end the planning of this one.
        self.shared.cancel.begin_message();
        self.follow_reload();

        if !matches!(self.state, State::Implicit(_) | State::Block(_)) {
            let now = self.now_micros();
            self.shared.guc.lock().set_times(now, now);
        }
    }

    /// The same for a message that may plan. The timeouts cover that: folding a constant can take any time.
    pub(super) fn begin_planning(&self) {
        self.note_time();
        self.start_timeouts(&self.shared.guc.lock());
    }

    fn start_timeouts(&self, guc: &Guc) {
        if !self.is_failed() {
            self.shared.time_transaction(guc);
        }
        if let Some(timeout) = guc.derived().statement_timeout {
            let begun =
                self.gateway.delegated_at.unwrap_or_else(|| self.shared.engine.clock().now());
            self.shared.cancel.begin_timeout(begun + timeout);
        }
    }

    /// Notes times and deadlines of a statement that begins now.
    pub(super) fn start_statement(&mut self) {
        let mut guc = self.shared.guc.lock();

        // `now()` is the time of the transaction, `statement_timestamp()` that of the client's last message.
        let noted = guc.derived().types.statement_timestamp;
        match &mut self.state {
            State::Implicit(open) | State::Block(open) => {
                open.txn.set_lock_timeout(guc.derived().lock_timeout);
                open.txn.set_spill_bytes(guc.derived().spill_bytes);
                open.txn.disable_shortcuts(guc.derived().disabled_shortcuts);
                let now =
                    if self.kept.is_later_statement { noted } else { self.shared.now_micros() };
                guc.set_times(open.started, now);
            }
            // The time of its text, so that `now()` and `'now'` are the same.
            _ => guc.set_times(noted, noted),
        }

        self.start_timeouts(&guc);
        self.shared.former_statements.lock().clear();
        self.shared.trigger_depth.store(0, Ordering::Relaxed);
    }

    /// Sync: the end of an implicit transaction, which may fail only now.
    pub async fn sync(&mut self, sink: &mut dyn RowSink) -> SqlResult<()> {
        self.gateway.delegated_at = None;

        // A cancel request for an earlier message does not end the commit.
        if let State::Implicit(_) = self.state {
            self.shared.cancel.begin_message();
            self.shared.time_transaction(&self.shared.guc.lock());
        }

        let mut result = self
            .gateway
            .replay
            .take()
            .map_or(Ok(()), |mut replay| self.replay(&mut replay, false, sink));
        if result.is_ok() {
            result = self.end_observed().await;
        }
        if result.is_err() {
            self.statement_failed().await;
        }
        self.send_last_reports(sink);
        result
    }

    /// Ends the implicit transaction, and learns from its requests where such transactions should run.
    async fn end_observed(&mut self) -> SqlResult<()> {
        let mut observation = self.gateway.observation.take();
        let footprint = observation.as_mut().map(|own| &mut own.footprint);
        Footprint::record(footprint, pin!(self.end_implicit())).await?;
        if let Some(observation) = observation {
            self.learn(&observation);
        }
        Ok(())
    }

    async fn end_implicit(&mut self) -> SqlResult<()> {
        match std::mem::take(&mut self.state) {
            State::Implicit(open) => {
                // PostgreSQL stops the timer of `statement_timeout` before a transaction ends.
                self.shared.cancel.clear_deadline();

                // Cursors WITH HOLD read their remaining rows while the transaction is open.
                self.state = State::Implicit(open);
                let held = Box::pin(self.finish_held_cursors()).await?;
                self.end_portals();
                match std::mem::take(&mut self.state) {
                    State::Implicit(open) => {
                        let committed = Box::pin(self.commit_transaction(open)).await;
                        committed.inspect_err(|_| self.shared.portals.close(&held))
                    }
                    _ => Ok(()),
                }
            }
            // Commands such as SET need no transaction, and what they have set stays.
            State::Idle => {
                self.end_portals();
                self.shared.commit_settings();
                Ok(())
            }
            // A block stays open until COMMIT or ROLLBACK.
            other => {
                self.state = other;
                Ok(())
            }
        }
    }

    pub(super) fn begin_activity(&self, text: &ByteString) {
        let mut activity = self.info.activity.lock();
        activity.state = "active";
        activity.query = text.clone();
        activity.query_start_millis = self.clock().wall_millis();
        activity.state_change_millis = activity.query_start_millis;
        self.info.query_id.store(0, Ordering::Relaxed);
    }

    pub(super) fn end_activity(&self) {
        self.shared.cursors.runs_unnamed.store(false, Ordering::Relaxed);
        let (state, open) = match &self.state {
            State::Idle => ("idle", None),
            State::Implicit(open) => ("idle", Some(&**open)),
            State::Block(open) => ("idle in transaction", Some(&**open)),
            State::Failed(failed) => ("idle in transaction (aborted)", failed.transaction()),
        };

        let mut activity = self.info.activity.lock();
        activity.end(state, self.clock().wall_millis());
        // A transaction that is on its way back to a savepoint still has its snapshot.
        if !matches!(&self.state, State::Failed(failed) if failed.is_undoing()) {
            activity.snapshot = open.and_then(|open| open.txn.snapshot_ts());
            activity.keeps_snapshot =
                open.is_some_and(|open| open.txn.isolation() != txn::Isolation::ReadCommitted);
        }
    }
}

/// A statement that comes as text alone has no parameters.
fn refuse_parameters(statement: &Statement, sql: &str) -> SqlResult<()> {
    missing_parameter(statement.ast.as_ref(), sql, 0).map_or(Ok(()), Err)
}
