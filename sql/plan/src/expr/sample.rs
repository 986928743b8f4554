//! Recognises the filters of TABLESAMPLE SYSTEM and SYSTEM_ROWS.

use super::{Expr, ExprKind};
use functions::{SAMPLE_ROWS, SAMPLE_SYSTEM};

impl Expr {
    /// The share (`float8`) or number (`int8`) of rows that such a filter asks for, if it is known before the scan.
    pub fn sample_size(&self) -> Option<&Expr> {
        let ExprKind::Call(callee, args) = &self.kind else { return None };
        let varies = |part: &Expr| match &part.kind {
            ExprKind::Column(..) | ExprKind::Slot(_) => true,
            ExprKind::Subquery(sub) => !sub.rel.free_columns().is_empty(),
            _ => false,
        };
        args.first().filter(|size| {
            (callee.is(&SAMPLE_SYSTEM) || callee.is(&SAMPLE_ROWS))
                && !size.has_volatile()
                && !size.any(&varies)
        })
    }
}
