//! Runs a statement's job: in the open transaction, or in one of its own that is retried and committed.

use super::Session;
use crate::common::sink::RowSink;
use crate::execute::job::{ATTEMPTS_MAX, BACKOFF_MAX, BACKOFF_MIN, Job, JobResult, Output, work};
use crate::execute::retry::{SessionMark, run_with_retries};
use crate::locks::advisory;
use crate::prepare::classify::Class;
use crate::prepare::named;
use crate::prepare::prepared::Statement;
use crate::routine::functions::sequence;
use crate::state::cancel::{interruptible, run_statement};
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::State;
use crate::transaction::misplaced::failed_block;
use executor::{Frame, FrameFuture};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use txn::Isolation;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// How long a statement waits on a node that is cut off: as long as others wait for their data.
const LEASE_PATIENCE: Duration = Duration::from_secs(10);

impl Session {
    /// Runs any statement but those of the class [`Class::Session`] and [`Class::Transaction`].
    pub(super) async fn run_in_transaction(
        &mut self,
        statement: &Statement,
        params: &Arc<[Datum]>,
        output: Output<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        self.check_place(statement, output.announce, alone)?;
        self.unreachable_past.clone().map_or(Ok(()), Err)?;

        // A node that is cut off from the cluster may have an old catalog.
        if !self.has_lease() {
            Box::pin(wait_for_lease(self.shared.clone())).await?;
        }
        let job = match statement.class {
            Class::Plan => {
                let planned = match statement.plan(&self.view(), &self.settings()) {
                    Ok(planned) => planned,
                    Err(error) => Box::pin(self.plan_after_ddl(statement, error)).await?,
                };
                Job::Plan { statement, planned: Some(planned), params, output }
            }
            _ => Job::Command { statement, params },
        };

        if let JobResult::Tag(tag) = self.run_job(job, alone, sink).await? {
            self.rows = tag.rows();
            self.send_reports(sink);
            tag.with_text(|tag| sink.complete(tag));
        }
        Ok(())
    }

    /// Runs a job. `alone`: in a transaction of its own that is committed before this returns.
    pub(super) async fn run_job(
        &mut self,
        job: Job<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<JobResult> {
        let mut frame = std::mem::take(&mut self.kept.job);
        let result = self.run_job_in(&mut frame, job, alone, sink).await;
        self.kept.job = frame;
        result
    }

    #[inline(never)]
    fn run_job_in<'a>(
        &'a mut self,
        frame: &'a mut Frame,
        mut job: Job<'a>,
        alone: bool,
        sink: &'a mut dyn RowSink,
    ) -> FrameFuture<'a, SqlResult<JobResult>> {
        frame.hold_with(move || async move {
            if !self.has_lease() {
                wait_for_lease(self.shared.clone()).await?;
                // The catalog may have changed meanwhile.
                job.plan_again();
            }
            let result = match alone {
                true => self.run_autocommit(job, sink).await,
                false => self.run_inside(job, sink).await,
            };

            let in_bulk = self.shared.sequences.lock().end_statement(&self.shared.engine);
            if !in_bulk.is_empty() {
                Box::pin(sequence::end_bulk(&self.shared.engine, in_bulk)).await;
            }
            result
        })
    }

    async fn run_autocommit(
        &mut self,
        mut job: Job<'_>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<JobResult> {
        tracing::trace!(target: "statement", "Session::run_autocommit");

        // Another attempt begins with the output and the notices as they are now.
        let (mark, notices) = (sink.mark(), self.shared.notices.lock().len());
        let locks = self.shared.transaction.advisory.lock().mark();
        let (audited, portal) = (self.shared.audit.mark(), self.shared.portals.last());
        let (mut backoff, mut attempt) = (BACKOFF_MIN, 1);
        let before = SessionMark::of(&self.shared);
        loop {
            let mut transaction = self.new_transaction();
            let deadline = self.shared.cancel.transaction_deadline();
            transaction.txn.begin_statement(attempt == 1);

            // A procedure may end this transaction, since nothing else is in it.
            transaction.can_end = true;
            let result = if job.retries_in_place(attempt) {
                // Others may change its rows all the time: from now on it keeps the locks that it has got.
                let work = run_with_retries(
                    &self.shared,
                    &mut transaction,
                    &mut job,
                    &mut attempt,
                    true,
                    sink,
                );
                Box::pin(work).await
            } else {
                let work = pin!(work(&self.shared, &mut transaction, &mut job, true, sink));
                run_statement(&self.shared, work).await
            };
            if let Ok(JobResult::Tag(tag)) = &result
                && self.shared.shadow.is_some()
            {
                tag.with_text(|tag| self.shared.note_last_tag(tag));
            }
            let is_continued = transaction.endings > 0;
            if attempt > 1 || !sink.can_rewind(mark) || !before.is_repeatable(&self.shared) {
                transaction.txn.set_last_attempt();
            }

            let error = match result {
                Ok(done) => match self.commit_transaction(transaction).await {
                    Ok(()) => return Ok(done),
                    Err(error) => error,
                },
                Err(error) => {
                    Box::pin(self.roll_back(transaction)).await;
                    error
                }
            };

            // Of its cursors only those stay that a procedure has committed.
            self.shared.portals.retain(|own| own.number <= portal || is_continued && own.is_held);

            if errors::is_retryable(&error) {
                before.check_repeatable(&self.shared, &error)?;
            }

            // The catalog may have changed, so the next attempt plans again.
            job.plan_again();

            // What a procedure has committed, or what the client has received, cannot be done
            // again.
            let again = errors::is_retryable(&error)
                && attempt < ATTEMPTS_MAX
                && !matches!(job, Job::Part { .. })
                && !is_continued
                && sink.rewind(mark)
                && Box::pin(advisory::undo_since(&self.shared, locks, false)).await?;
            if !again {
                return Err(error);
            }

            before.restore(&self.shared, &error)?;

            // To the client, all attempts are one transaction.
            self.shared.cancel.set_transaction_deadline(deadline);

            // The next attempt sends its notices again.
            self.shared.notices.lock().truncate(notices);
            self.shared.audit.retry_from(audited);
            named::undo_since(&self.shared, 0);
            self.clock().sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
            attempt += 1;
            txn::Costs::note_retry();
        }
    }

    async fn run_inside(
        &mut self,
        mut job: Job<'_>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<JobResult> {
        // The session gets the transaction back once the work is done.
        let (mut transaction, is_block) = match std::mem::take(&mut self.state) {
            State::Idle => (self.new_transaction(), false),
            State::Implicit(open) => (open, false),
            State::Block(open) => (open, true),
            failed => {
                self.state = failed;
                return Err(failed_block());
            }
        };

        let shared = self.shared.clone();

        // The system catalogs have one snapshot, too. LOCK TABLE comes before it.
        if transaction.isolation != Isolation::ReadCommitted
            && transaction.first_catalog.is_none()
            && (!job.is_lock() || transaction.txn.snapshot_ts().is_some())
        {
            transaction.first_catalog = Some(shared.engine.catalog().current());
        }
        transaction.has_run = true;
        let result =
            run_with_retries(&shared, &mut transaction, &mut job, &mut 1, false, sink).await;
        self.state =
            if is_block { State::Block(transaction) } else { State::Implicit(transaction) };
        result
    }
}

/// A node that has not heard from the cluster for long may serve an old catalog no more: its
/// statements wait until it hears again.
async fn wait_for_lease(shared: Arc<SessionState>) -> SqlResult<()> {
    let wait = async {
        if shared.engine.catalog().wait_for_lease(LEASE_PATIENCE).await {
            return Ok(());
        }
        let message = "this node is cut off from the cluster";
        Err(SqlError::new(sqlstate::CANNOT_CONNECT_NOW, message)
            .with_hint("Nothing was changed. Try again once a majority of the nodes is up."))
    };
    interruptible(&shared.cancel, shared.engine.clock(), wait).await
}
