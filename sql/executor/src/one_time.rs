//! Conditions that ask nothing of the rows below them. They are checked once, before the first row is read:
//!
//! ```text
//! SELECT (SELECT count(*) FROM x WHERE t.is_open AND x.a < t.a) FROM t      reads no x where t.is_open is false
//! ```

use crate::errors::ExecResult;
use crate::state::Cx;
use plan::eval::{eval_scalar, is_true};
use plan::expr::parts::and_parts;
use plan::expr::{Expr, ExprKind};
use plan::physical::Awaited;
use plan::volatility::is_volatile;

/// What is left of a condition to check for each row.
pub(crate) enum Rest {
    /// No row can pass.
    Never,
    /// All of it.
    All,
    /// The parts that ask for the row.
    Part(Expr),
}

impl Cx<'_> {
    /// Checks the parts of a condition that ask for no row.
    pub(crate) async fn rest_of(&mut self, condition: &Expr) -> ExecResult<Rest> {
        let parts = and_parts(condition);
        if parts.iter().all(|part| self.asks_for_row(part)) {
            return Ok(Rest::All);
        }

        let mut others = Vec::new();
        for part in parts {
            if self.asks_for_row(part) {
                others.push(part);
            } else if !is_true(&self.evaluate(|env| eval_scalar(part, env)).await?) {
                return Ok(Rest::Never);
            }
        }

        Ok(Rest::Part(Expr::and(others.into_iter().cloned().collect())))
    }

    /// Whether an expression may have another value for each row.
    fn asks_for_row(&self, expr: &Expr) -> bool {
        expr.any(&|e| match &e.kind {
            ExprKind::Slot(_) => true,
            ExprKind::Awaited { at, .. } => {
                self.state.plan.awaited.get(*at).is_none_or(Awaited::is_volatile)
            }
            _ => is_volatile(e),
        })
    }
}
