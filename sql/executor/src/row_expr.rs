//! An expression over the columns of a table, evaluated row by row without running a statement:
//! the USING of ALTER COLUMN … TYPE.

use crate::Context;
use crate::errors::ExecResult;
use crate::op::below_projection;
use crate::owner::TxnOwner;
use crate::state::{Cx, State};
use plan::Plan;
use plan::eval::eval_row;
use plan::expr::{ColId, Expr};
use plan::physical::{Op, PhysicalPlan, Scan};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

/// The expression, ready to be evaluated.
pub struct RowExpr {
    plan: Arc<Plan>,
    state: State,
}

impl RowExpr {
    /// Takes the expression from the plan of `SELECT expression FROM table`.
    pub fn new(plan: &Arc<Plan>, context: Context) -> SqlResult<RowExpr> {
        if scan(&plan.root).is_none() {
            return Err(SqlError::not_supported("such an expression over a table's own columns"));
        }
        let state = State::new(plan, Arc::new([]), context);
        Ok(RowExpr { plan: plan.clone(), state })
    }

    /// Type of the value.
    pub fn ty(&self) -> SqlType {
        self.plan.output.first().map_or(SqlType::TEXT, |column| column.ty)
    }

    /// The expression as a fragment has it, if shards can evaluate it. `columns` become those of its slots.
    pub fn pushable(&self, columns: &mut Vec<(u32, SqlType, Datum)>) -> Option<Expr> {
        let (scan, Op::Project { exprs, .. }) = (scan(&self.plan.root)?, &self.plan.root.op) else {
            return None;
        };
        let slots = scan
            .emit
            .iter()
            .map(|slot| scan.columns.get(*slot).map(|own| (own.id, own.ty, own.missing.clone())));
        *columns = slots.collect::<Option<_>>()?;
        exprs.first().filter(|expr| plan::pushable::needs_only_row(expr)).cloned()
    }

    /// The expression, over the slots of its scan; `None` for a plain column.
    pub fn expr(&self) -> Option<&Expr> {
        let Op::Project { exprs, .. } = &self.plan.root.op else { return None };
        exprs.first()
    }

    /// A part of [`RowExpr::expr`] over the ids of the table's columns, so that it can be compared with others.
    pub fn over_column_ids(&self, mut part: Expr) -> Option<Expr> {
        let scan = scan(&self.plan.root)?;
        let ids = scan.emit.iter().map(|slot| Some(ColId(scan.columns.get(*slot)?.id)));
        let ids: Vec<ColId> = ids.collect::<Option<_>>()?;
        part.rewrite(&mut |own| {
            if let Some(slot) = own.as_slot() {
                *own = Expr::column(ids[slot], own.ty);
            }
        });
        Some(part)
    }

    /// The value for a row, a datum for each of the table's columns. Functions of users run in the transaction.
    pub async fn value(&mut self, row: &[Datum], txn: &mut dyn TxnOwner) -> ExecResult<Datum> {
        let lost = || SqlError::internal("the plan of an expression has another shape");
        let plan = self.plan.clone();
        let scan = scan(&plan.root).ok_or_else(lost)?;

        // The scan reads some of the columns, in an order of its own.
        let place = |slot: &usize| row.get(scan.columns.get(*slot)?.position).cloned();
        let slots = scan.emit.iter().map(place).collect::<Option<Vec<Datum>>>().ok_or_else(lost)?;
        let Op::Project { exprs, .. } = &plan.root.op else {
            return Ok(slots.into_iter().next().ok_or_else(lost)?);
        };
        let expr = exprs.first().ok_or_else(lost)?;
        let mut cx = Cx { txn, state: &mut self.state };
        cx.evaluate_row(|env| eval_row(expr, &slots[..], env)).await
    }
}

/// The scan of a plan that has nothing else but a projection.
fn scan(root: &PhysicalPlan) -> Option<&Scan> {
    let (node, _) = below_projection(root);
    match &node.op {
        Op::Scan(scan) => Some(scan),
        _ => None,
    }
}
