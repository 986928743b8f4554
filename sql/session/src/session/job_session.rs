//! The session in which a job continues a statement whose own session is gone.

use crate::execute::ending;
use crate::state::cancel::run_statement;
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, begin};
use base::BoxFuture;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use txn::Isolation;
use types::SqlResult;

impl Engine {
    /// Runs work that commits by itself. Its transaction only holds locks, and is rolled back.
    pub async fn run_in_job_session(
        self: &Arc<Engine>,
        database: &str,
        work: impl for<'t> FnOnce(
            &'t Arc<SessionState>,
            &'t mut Transaction,
        ) -> BoxFuture<'t, SqlResult<()>>,
    ) -> SqlResult<()> {
        let session = self.connect_internally(database)?;
        let (shared, isolation) = (session.shared.clone(), Isolation::ReadCommitted);
        let txn = begin(&shared, &shared.guc.lock(), isolation);
        let mut tx =
            Box::new(Transaction::new(&shared, txn, isolation, false, shared.now_micros()));

        let outcome = {
            let mut work = work(&shared, &mut tx);
            let work = pin!(poll_fn(|cx| shared.drafts.apply(|| work.as_mut().poll(cx))));
            run_statement(&shared, work).await
        };
        ending::roll_back(&shared, tx).await;
        session.close().await;
        outcome
    }
}
