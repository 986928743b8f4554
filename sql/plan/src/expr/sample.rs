//! Recognises the filter of TABLESAMPLE SYSTEM.

use super::{Expr, ExprKind};
use functions::SAMPLE_SYSTEM;

impl Expr {
    /// The share of rows that pass such a filter, if it is known before the scan.
    pub fn sampled_share(&self) -> Option<&Expr> {
        let ExprKind::Call(callee, args) = &self.kind else { return None };
        let varies = |part: &Expr| match &part.kind {
            ExprKind::Column(..) | ExprKind::Slot(_) => true,
            ExprKind::Subquery(sub) => !sub.rel.free_columns().is_empty(),
            _ => false,
        };
        args.first().filter(|share| {
            callee.is(&SAMPLE_SYSTEM) && !share.has_volatile() && !share.any(&varies)
        })
    }
}
