//! Actions of foreign keys: ON DELETE CASCADE and the like are statements of their own, planned as any
//! other, so that they use indexes, checks and further foreign keys.

use super::{QueueRun, References};
use crate::errors::ExecResult;
use crate::host::ConstraintStatement;
use crate::{Context, start};
use schema::descriptor::{ColumnId, ForeignKey, Table};
use std::sync::Arc;
use txn::ViewScope;
use types::Datum;

/// What happens to the rows that reference a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// They go, too.
    Delete,
    /// They reference the new key.
    Follow,
    /// They reference nothing.
    SetNull,
    /// They get the defaults of their columns.
    SetDefault,
}

/// A statement that the session plans. Its parameters are, for each key, the old values, and behind them
/// for [`Change::Follow`] the new ones.
#[derive(Debug)]
pub struct Action<'a> {
    pub key: &'a ForeignKey,
    /// The table with the foreign key.
    pub child: &'a Table,
    /// The referenced table.
    pub parent: &'a Table,
    pub change: Change,
    /// The columns that [`Change::SetNull`] and [`Change::SetDefault`] set.
    pub set: &'a [ColumnId],
    /// The number of keys.
    pub keys: usize,
}

impl QueueRun<'_> {
    /// Runs an action; what its writes mean for foreign keys is left to the caller.
    pub(super) async fn run_action(
        &mut self,
        action: &Action<'_>,
        params: Vec<Datum>,
    ) -> ExecResult<References> {
        // Triggers and defaults of the table run for its owner, as in PostgreSQL. Planning may compute some already.
        let acting = self.host.acting_for(action.child.owner);
        let statement = self.plan_of(action)?;
        let plan = statement.open(&params, self.txn).await?;

        let mut context = Context { host: self.host.clone(), settings: self.settings.clone() };
        if let Some(acting) = &acting {
            context.host = acting.host.clone();
            context.settings.names = Some(acting.names.clone());
        }

        // A transaction with one snapshot does not change rows that it cannot see.
        let mut checked = ViewScope::crosschecked(self);
        let mut run = start(&plan, params.into(), context);
        run.state.references.is_action = true;
        run.run_inside(checked.txn).await.map(References::with_parents_queued)
    }

    /// [`crate::Host::may_batch_actions`], asked once for each table.
    pub(super) fn may_batch(&mut self, child: &Table) -> bool {
        *self.batched.entry(child.oid).or_insert_with(|| self.host.may_batch_actions(child))
    }

    /// The plan of an action, made once for all rows.
    fn plan_of(&mut self, action: &Action<'_>) -> ExecResult<Arc<dyn ConstraintStatement>> {
        let id = (action.key.oid, action.change, action.set.to_vec(), action.keys);
        if let Some((_, plan)) = self.plans.iter().find(|(known, _)| *known == id) {
            return Ok(plan.clone());
        }
        let plan = self.host.plan_action(action)?;
        self.plans.push((id, plan.clone()));
        Ok(plan)
    }
}
