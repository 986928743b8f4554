//! Comparisons with the elements of a list or an array.

use super::{Estimator, either};
use crate::plan::expr::{Expr, ExprKind};
use types::Datum;

impl Estimator<'_> {
    /// `operand op ANY (array)`, or ALL.
    pub(super) fn any_all(self, operand: &Expr, symbol: &str, array: &Expr, is_all: bool) -> f64 {
        match &array.kind {
            ExprKind::Const(Datum::Array(array)) => {
                let values = array.values.iter().map(Some);
                self.elements(operand, symbol, is_all, array.values.len(), values)
            }
            // `x = ANY (NULL)` is true for no row.
            ExprKind::Const(_) => 0.0,
            _ => self.unknown_elements(operand, symbol, is_all),
        }
    }

    /// `operand op ANY (list)`, or ALL.
    pub(super) fn elements<'v>(
        self,
        operand: &Expr,
        symbol: &str,
        is_all: bool,
        count: usize,
        values: impl Iterator<Item = Option<&'v Datum>>,
    ) -> f64 {
        let variable = self.variable(operand);

        // ALL begins with all rows, and ANY with none.
        let start = if is_all { 1.0 } else { 0.0 };
        let (mut share, mut apart): (f64, f64) = (start, start);
        for value in values.take(LISTED_MAX) {
            let own = variable.compared(symbol, value).unwrap_or(0.01);
            match is_all {
                true => (share, apart) = (share * own, apart + own - 1.0),
                false => (share, apart) = (either(share, own), apart + own),
            }
        }

        // No row has two of the values: their shares are added.
        let is_apart = symbol == if is_all { "<>" } else { "=" };
        if is_apart && (0.0..=1.0).contains(&apart) {
            share = apart;
        }

        // The elements that were left out count as much as the others.
        if !is_all && count > LISTED_MAX {
            share *= count as f64 / LISTED_MAX as f64;
        }
        share.min(1.0)
    }

    fn unknown_elements(self, operand: &Expr, symbol: &str, is_all: bool) -> f64 {
        let one = self.variable(operand).compared(symbol, None).unwrap_or(0.01);
        match is_all {
            true => one.powi(USUAL_ELEMENTS),
            false => 1.0 - (1.0 - one).powi(USUAL_ELEMENTS),
        }
    }
}

/// Of longer lists only the number of elements counts.
pub(super) const LISTED_MAX: usize = 1000;

/// As many elements are expected in an array that is not known.
pub(super) const USUAL_ELEMENTS: i32 = 10;
