//! Blocks with EXCEPTION: an error undoes what the block has done, and a handler goes on.

use super::instruction::Guarded;
use super::{Interpreter, settings_of};
use crate::execute::read_ahead::before_effect;
use crate::state::cancel::catchable;
use crate::state::errors;
use crate::transaction::Savepoint;
use grammar::plpgsql::Condition;
use std::ops::Range;
use std::sync::atomic::Ordering;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

impl Interpreter<'_> {
    /// A block whose errors are handled: what it has done is undone first. Answers the next instruction.
    pub(super) async fn guarded(&mut self, block: &Guarded) -> SqlResult<usize> {
        self.settle_domains().await?;

        let catches_cancel = block
            .handlers
            .iter()
            .flat_map(|(conditions, _)| conditions)
            .any(Condition::fits_cancel);
        if catches_cancel {
            self.shared.require_gateway()?;
            before_effect(self.shared, self.transaction).await?;
        }

        // After an error, everything is undone that the block has done since here.
        let savepoint = Savepoint::set(self.shared, self.transaction, String::new());
        self.transaction.guards += 1;
        let mut result = match catches_cancel {
            true => Box::pin(self.catchable_steps(&block.body)).await,
            false => self.run(&block.body).await,
        };
        if result.is_ok() {
            result = self.settle_domains().await.and(result);
        }
        self.transaction.guards -= 1;

        let error = match result {
            Ok(next) => {
                self.transaction.txn.release(savepoint.id);
                return Ok(next);
            }
            Err(error) => error,
        };

        // Of several handlers for the error, the first one runs.
        let handler = block
            .handlers
            .iter()
            .find(|(conditions, _)| conditions.iter().any(|condition| condition.fits(&error)));

        if catches_cancel && error.code == sqlstate::QUERY_CANCELED && !error.is_raised {
            self.shared.cancel.caught(&**self.shared.engine.clock());
        }

        // Errors that end or repeat the client's whole statement are not for handlers.
        let handler = handler.filter(|_| !self.restarts(&error) && !self.is_ended());
        let Some((_, handler)) = handler else {
            // The changes stay until what is around the block undoes them.
            self.transaction.txn.release(savepoint.id);
            return Err(error);
        };

        self.shared.domain_checks.discard(self.shared.code_depth.load(Ordering::Relaxed));
        before_effect(self.shared, self.transaction).await?;
        savepoint.restore(self.shared, self.transaction).await?;
        self.shared.sequences.lock().expire_prefetches();
        self.transaction.txn.release(savepoint.id);

        // The savepoint may have brought back other values of parameters.
        self.settings = settings_of(self.shared, self.transaction);

        // What the handler knows of the error.
        let error = self.handled_error(error);
        self.frame.set_text(block.sqlstate, error.code.0);
        self.frame.set_text(block.sqlerrm, &error.message);

        // GET STACKED DIAGNOSTICS and a plain RAISE are about this error.
        self.handled.push(error);
        let result = self.run(handler).await;
        self.handled.pop();
        result
    }

    /// A cancel request drops the steps where they wait, so what they have begun is ended here.
    async fn catchable_steps(&mut self, steps: &Range<usize>) -> SqlResult<usize> {
        let shared = self.shared;
        let (calls, guards) = (self.transaction.calls.mark(), self.transaction.guards);
        let (handled, triggers) =
            (self.handled.len(), shared.trigger_depth.load(Ordering::Relaxed));
        let result = catchable(shared, self.run(steps)).await;

        self.transaction.calls.return_to(calls);
        self.transaction.guards = guards;
        self.handled.truncate(handled);
        self.before_error = None;
        shared.trigger_depth.store(triggers, Ordering::Relaxed);
        result
    }

    /// A violation belongs to the block in which the value was made.
    pub(super) async fn settle_domains(&mut self) -> SqlResult<()> {
        if self.shared.domain_checks.has_any() {
            crate::execute::domain_condition::settle(self.shared, self.transaction).await?;
        }
        Ok(())
    }

    /// Whether the whole statement of the client is to run again, at a fresh snapshot or with a new plan.
    fn restarts(&self, error: &SqlError) -> bool {
        let is_alike = self.transaction.isolation == Isolation::ReadCommitted && !self.is_fresh;
        let is_for_outer = errors::is_catalog_changed(error) || errors::is_not_undone(error);
        is_alike && errors::is_retryable(error) || is_for_outer && self.transaction.endings == 0
    }

    /// Whether the statement was cancelled or timed out, or the session ends.
    fn is_ended(&self) -> bool {
        self.check_interrupted().is_err()
    }
}
