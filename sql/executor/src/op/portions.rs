//! The input of an operator that computes expressions, in batches of a size that suits them.
//!
//! `length(repeat(name, 1000000))` over a full batch would hold a thousand values of megabytes
//! each. So an operator that makes texts tries a few rows first, and then takes as many as fit.

use super::Operator;
use crate::errors::ExecResult;
use crate::state::{Cx, State};
use plan::batch::Batch;
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op, PhysicalPlan};
use types::oid;

/// Rows with which an operator finds out how large its values are.
const TRIAL_ROWS: usize = 2;

/// After large values, each batch is at most so many times larger than the one before it.
const GROWTH: usize = 2;

/// Cuts the batches of an input.
pub(super) struct Portions {
    input: Box<dyn Operator>,
    /// A batch that is given in portions, and its next row.
    rest: Option<(Batch, usize)>,
    /// Most rows of the next portion.
    rows_max: usize,
    /// The size of the values is known, or does not matter.
    is_tried: bool,
    /// The last portion, if its rows may come again: see [`Portions::repeat_singly`].
    given: Option<Batch>,
    is_repeating: bool,
}

impl Portions {
    pub(super) fn new(input: Box<dyn Operator>) -> Portions {
        Portions {
            input,
            rest: None,
            rows_max: usize::MAX,
            is_tried: false,
            given: None,
            is_repeating: false,
        }
    }

    pub(super) fn reset(&mut self) -> bool {
        (self.rest, self.rows_max, self.is_tried) = (None, usize::MAX, false);
        (self.given, self.is_repeating) = (None, false);
        self.input.reset()
    }

    /// The next rows of `input` for the operator `owner`. They come one by one if `exprs` call
    /// functions that see what was done to the rows before.
    pub(super) async fn next(
        &mut self,
        owner: &PhysicalPlan,
        input: &PhysicalPlan,
        exprs: &[Expr],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let (batch, at) = match self.rest.take() {
            Some(rest) => {
                cx.state.pause().await?;
                rest
            }
            None => match self.input.next(input, cx).await? {
                Some(batch) => (batch, 0),
                None => return Ok(None),
            },
        };

        let is_exact = cx.state.gives_rows_before_error;
        let is_single = self.is_repeating
            || cx.state.plan.row_by_row && exprs.iter().any(|e| cx.depends_on_row(e))
            || is_exact && exprs.iter().any(|expr| calls_routine(expr, cx.state));
        let most = if is_single { 1 } else { self.most_rows(owner, batch.rows) };

        let portion = if at == 0 && batch.rows <= most {
            batch
        } else {
            let portion = batch.slice(at, most.min(batch.rows - at));
            let next = at + portion.rows;
            self.rest = (next < batch.rows).then_some((batch, next));
            portion
        };
        if is_exact {
            let may_repeat = portion.rows > 1 && !exprs.iter().any(|e| cx.depends_on_row(e));
            self.given = may_repeat.then(|| portion.clone());
        }
        Ok(Some(portion))
    }

    /// Called when the expressions have failed for a portion. Answers true if its rows come again, one by one, so that the
    /// operator can give those before the failing one.
    pub(super) fn repeat_singly(&mut self) -> bool {
        let Some(portion) = self.given.take() else { return false };
        match &mut self.rest {
            Some((_, next)) => *next -= portion.rows,
            None => self.rest = Some((portion, 0)),
        }
        self.is_repeating = true;
        true
    }

    /// Most rows to take now of a batch that has so many.
    fn most_rows(&mut self, owner: &PhysicalPlan, rows: usize) -> usize {
        let is_first = rows > TRIAL_ROWS && !std::mem::replace(&mut self.is_tried, true);
        match is_first && may_make_large_values(&owner.op) {
            true => TRIAL_ROWS.min(self.rows_max),
            false => self.rows_max,
        }
    }

    /// Called when the operator has computed its expressions for a portion.
    pub(super) fn adapt(&mut self, state: &State) {
        self.rows_max = state.largest.fitting_rows().min(self.rows_max.saturating_mul(GROWTH));
    }
}

/// True if an expression calls code that must not run twice for a row.
fn calls_routine(expr: &Expr, state: &State) -> bool {
    expr.any(&|part| match part.kind {
        ExprKind::Awaited { at, once: false, .. } => {
            !matches!(state.plan.awaited[at], Awaited::Query(_))
        }
        _ => false,
    })
}

/// True if the operator calls a function or operator whose results may be of any size.
fn may_make_large_values(op: &Op) -> bool {
    let is_such_call = |part: &Expr| {
        let ty = part.ty.oid;
        matches!(part.kind, ExprKind::Call(..))
            && (matches!(ty, oid::TEXT | oid::BYTEA) || types::element_of(ty).is_some())
    };
    let has_such_call = |expr: &Expr| expr.any(&is_such_call);

    match op {
        Op::Filter { predicate, .. } => has_such_call(predicate),
        Op::Project { exprs, .. } => exprs.iter().any(has_such_call),
        Op::Aggregate(plan) => {
            let args = plan.calls.iter().flat_map(|call| &call.args);
            plan.groups.iter().chain(args).any(has_such_call)
        }
        _ => false,
    }
}
