//! Which rows belong to the partial indexes of a table, for DDL, which writes entries without
//! running a statement for each row.

use super::row::belongs;
use crate::Context;
use crate::errors::ExecResult;
use crate::kv::Kv;
use crate::state::{Cx, State};
use plan::Plan;
use plan::physical::Op;
use schema::Index;
use std::sync::Arc;
use types::{Datum, SqlError};

/// The predicates of a table's indexes, ready to be evaluated.
pub struct PartialIndexes {
    plan: Arc<Plan>,
    state: State,
}

impl PartialIndexes {
    /// Takes the predicates from a plan that deletes rows of the table.
    pub fn new(plan: &Arc<Plan>, context: Context) -> PartialIndexes {
        let state = State::new(plan, Arc::new([]), context);
        PartialIndexes { plan: plan.clone(), state }
    }

    /// True when a row, a datum for each of the table's columns, belongs to the index. Functions of users run in
    /// the transaction.
    pub async fn have(
        &mut self,
        index: &Index,
        row: &[Datum],
        txn: &mut dyn Kv,
    ) -> ExecResult<bool> {
        let plan = self.plan.clone();
        let Op::Delete(delete) = &plan.root.op else {
            return Err(SqlError::internal("predicates are taken from a plan of DELETE").into());
        };
        let mut cx = Cx { txn, state: &mut self.state };
        cx.evaluate(|env| belongs(&delete.target, index, row, env)).await
    }
}
