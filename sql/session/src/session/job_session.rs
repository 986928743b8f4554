//! The sessions of jobs.

use super::Session;
use crate::common::sink::{RowKeeper, RowSink};
use crate::execute::ending;
use crate::state::cancel::run_statement;
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, begin};
use base::BoxFuture;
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
            let work = pin!(shared.drafts.scope(work.as_mut()));
            run_statement(&shared, work).await
        };
        ending::roll_back(&shared, tx).await;
        session.close().await;
        outcome
    }
}

impl Session {
    /// From now on its writes commit only under this claim, and so on this node.
    pub(crate) fn work_for(&mut self, claim: &jobs::Claim) {
        self.gateway.serves_client = false;
        self.shared.job.get_or_init(|| claim.clone());
    }

    /// Runs a text of statements as a connection would.
    #[inline(never)]
    pub(crate) fn run_text<'a>(
        &'a mut self,
        sql: &'a str,
        sink: &'a mut dyn RowSink,
    ) -> BoxFuture<'a, SqlResult<()>> {
        let (account, drafts) = (self.engine().memory_account.get().copied(), self.drafts());
        let work: BoxFuture<'a, SqlResult<()>> = Box::pin(async move {
            let text = sql.into();
            drafts.scope(pin!(self.simple_query(&text, sink))).await
        });
        match account {
            Some(account) => account(work),
            None => work,
        }
    }

    /// The same for their rows.
    pub(crate) async fn rows_of_text(&mut self, sql: &str) -> SqlResult<Vec<Vec<types::Datum>>> {
        let mut sink = RowKeeper::default();
        self.run_text(sql, &mut sink).await.map(|()| sink.rows)
    }
}
