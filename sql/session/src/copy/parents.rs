//! The foreign keys of a COPY that writes its rows directly. As in PostgreSQL they are checked after the last row.

use super::insert::insert_plan;
use super::place::write_error;
use crate::execute::pins::prepare_write;
use crate::execute::query::exec_error;
use crate::prepare::planning::CachedPlan;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::KvError;
use catalog::Table;
use executor::{Context, ExecError, WantedParents};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The rows that the copied ones refer to.
pub(super) struct Parents {
    planned: Arc<CachedPlan>,
    wanted: WantedParents,
    /// The first row that MATCH FULL refuses. That too is told at the end.
    refusal: Option<SqlError>,
}

impl Parents {
    /// `None` if the rows have to go through an INSERT.
    pub(super) async fn of(
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &Arc<StatementContext>,
        table: &Table,
        positions: &[usize],
    ) -> SqlResult<Option<Parents>> {
        let planned = insert_plan(shared, view, table, positions)?;
        prepare_write(shared, tx, &planned).await?;

        let (host, mut settings) = (view.for_functions(), shared.settings());
        settings.names = Some(types::Names(host.clone()));
        let wanted = WantedParents::new(&planned.plan, Context { host, settings });
        Ok(wanted.map(|wanted| Parents { planned, wanted, refusal: None }))
    }

    pub(super) fn note(&mut self, row: &[Datum]) {
        if self.refusal.is_none() {
            self.refusal = self.wanted.note(row).err();
        }
    }

    pub(super) async fn check(self, tx: &mut Transaction) -> SqlResult<()> {
        let missing = self.wanted.check(tx).await.err();
        let Some(error) = missing.or(self.refusal.map(ExecError::Sql)) else { return Ok(()) };
        let error = exec_error(error, &self.planned);

        // A duplicate key comes first.
        if error.code == sqlstate::FOREIGN_KEY_VIOLATION
            && let Err(exists @ KvError::KeyExists { .. }) = tx.txn.check_inserts().await
        {
            return Err(write_error(exists, tx, &self.planned.view));
        }
        Err(error)
    }
}
