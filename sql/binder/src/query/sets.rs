//! Set-returning functions in a select list: a row comes once for each of their values.
//!
//! ```text
//! SELECT generate_series(1, 2), generate_series(5, 7)      side by side: (1, 5), (2, 6), (NULL, 7)
//! SELECT generate_series(1, generate_series(1, 2))         one above the other: 1, 1, 2
//! ```
//!
//! They run after groups, aggregates and window functions are computed, except for those by whose values
//! the rows are grouped, or partitioned and sorted for a window. Rows are sorted before that, unless by
//! one of the values: those of a row stay in their own order, and LIMIT needs no more of them than it
//! gives out.

use super::output_reference::Place;
use super::with_columns;
use crate::Binder;
use crate::errors::sets_not_allowed;
use crate::expr::SortOrder;
use crate::make::{columns_read, is_among};
use functions::Volatility;
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr};
use plan::logical::{FunctionSource, LogicalPlan, SortKey, WindowCall};
use std::collections::BTreeSet;
use types::SqlResult;

/// A function with its arguments, and the column of its values.
pub(super) type SetCall = (ColId, FunctionSource, Vec<Expr>);

/// The input's rows, once for each value of the functions.
pub(super) fn with_sets(mut rel: LogicalPlan, calls: Vec<SetCall>) -> LogicalPlan {
    let mut rest = calls;
    while !rest.is_empty() {
        // A function that is given the values of others runs above them.
        let unknown: BTreeSet<ColId> = rest.iter().map(|(column, ..)| *column).collect();
        let is_ready =
            |call: &SetCall| call.2.iter().all(|arg| arg.columns().is_disjoint(&unknown));
        let (ready, later): (Vec<_>, Vec<_>) = rest.into_iter().partition(is_ready);
        rel = LogicalPlan::ProjectSet { input: Box::new(rel), calls: ready };
        rest = later;
    }
    rel
}

/// The functions that rows are grouped by or that make partitions of windows, with those that they are given,
/// and the others.
pub(super) fn split_used<'a>(
    calls: Vec<SetCall>,
    by: impl Iterator<Item = &'a Expr>,
) -> (Vec<SetCall>, Vec<SetCall>) {
    let mut used = columns_read(by);
    // Arguments are bound before the calls that they are given to.
    for (column, _, args) in calls.iter().rev() {
        if used.contains(column) {
            args.iter().for_each(|arg| arg.free_columns(&mut used));
        }
    }
    calls.into_iter().partition(|(column, ..)| used.contains(column))
}

/// Window functions above the functions that they are partitioned and sorted by, and the other functions.
pub(super) fn with_windows(
    mut rel: LogicalPlan,
    calls: Vec<WindowCall>,
    sets: Vec<SetCall>,
) -> (LogicalPlan, Vec<SetCall>) {
    if calls.is_empty() {
        return (rel, sets);
    }
    let keys = |call: &WindowCall| {
        let order = call.order.iter().map(|key| &key.expr);
        call.partition.iter().chain(order).cloned().collect::<Vec<_>>()
    };
    let keys: Vec<Expr> = calls.iter().flat_map(keys).collect();

    // Windows need the rows that these functions make, so these come first.
    let (first, later) = split_used(sets, keys.iter());
    rel = with_sets(rel, first);
    (LogicalPlan::Window { input: Box::new(rel), calls }, later)
}

/// What a query sorts its rows by.
pub(super) type SortItems = Vec<(Place, SortOrder)>;

impl Binder<'_> {
    /// Sorts the rows before their sets run, and leaves one of each group of DISTINCT ON, where neither
    /// needs a value in `later`, the columns that are known only then. Both lists are empty after that.
    pub(super) fn sorted_before_sets(
        &mut self,
        mut rel: LogicalPlan,
        later: &BTreeSet<ColId>,
        outputs: &mut [(ColId, &mut Expr)],
        keys: &mut SortItems,
        distinct_on: &mut Option<Vec<Place>>,
    ) -> SqlResult<LogicalPlan> {
        let expr = |place: &Place| match place {
            Place::Hidden(expr) => Some(expr.clone()),
            Place::Output(id) => {
                outputs.iter().find(|(output, _)| output == id).map(|(_, expr)| Expr::clone(expr))
            }
        };
        let by: Option<Vec<Expr>> = keys.iter().map(|(place, _)| expr(place)).collect();
        let on: Option<Vec<Expr>> = distinct_on.iter().flatten().map(expr).collect();
        let (Some(by), Some(on)) = (by, on) else { return Ok(rel) };

        // The keys must be known before the sets run.
        let is_known = |expr: &Expr| expr.columns().is_disjoint(later);

        // DISTINCT ON takes the first row of each group, so its expressions have to be the leading
        // keys, in any order.
        let first = by.get(..on.len()).unwrap_or_default();
        let leads = on.iter().all(|e| is_among(e, first)) && first.iter().all(|e| is_among(e, &on));
        if by.is_empty() || !leads || !by.iter().all(is_known) || !on.iter().all(is_known) {
            return Ok(rel);
        }

        let (computed, sort) = self.computed_keys(by, keys, outputs)?;
        let leading = computed.iter().take(on.len()).map(|(id, _)| *id).collect();
        rel = LogicalPlan::Sort { input: Box::new(with_columns(rel, computed)), keys: sort };

        if let Some(on) = distinct_on.as_mut().filter(|on| !on.is_empty()) {
            on.clear();
            rel = LogicalPlan::Distinct { input: Box::new(rel), on: leading };
        }
        Ok(rel)
    }

    /// Columns for what rows are sorted by, and the keys that read them.
    fn computed_keys(
        &mut self,
        by: Vec<Expr>,
        keys: &mut SortItems,
        outputs: &mut [(ColId, &mut Expr)],
    ) -> SqlResult<(Vec<(ColId, Expr)>, Vec<SortKey>)> {
        let mut computed = Vec::with_capacity(by.len());
        let mut sort = Vec::with_capacity(by.len());
        for (expr, (place, options)) in by.into_iter().zip(keys.drain(..)) {
            let expr = self.decided(expr)?;
            let (id, ty) = (self.new_column("?sort?", expr.ty), expr.ty);
            sort.push(options.key(self, Expr::column(id, ty)));
            computed.push((id, expr));

            // A volatile output shows the value that was sorted by.
            if let Place::Output(output) = place
                && let Some((_, shown)) = outputs.iter_mut().find(|(own, _)| *own == output)
                && shown.has_volatile()
            {
                **shown = Expr::column(id, ty);
            }
        }
        Ok((computed, sort))
    }

    /// The column of the same call, if the query has it already: both give the same values in step.
    pub(crate) fn known_set(&self, function: &FunctionSource, args: &[Expr]) -> Option<ColId> {
        // Each call of a volatile function has values of its own.
        let is_same = |other: &FunctionSource| match (function, other) {
            (FunctionSource::Set(a), FunctionSource::Set(b)) => {
                std::ptr::eq(*a, *b) && a.volatility != Volatility::Volatile
            }
            (FunctionSource::Host(a), FunctionSource::Host(b)) => {
                a == b && a.volatility != Volatility::Volatile
            }
            _ => false,
        };

        let same_args = |others: &[Expr]| {
            let mut pairs = args.iter().zip(others);
            args.len() == others.len() && pairs.all(|(a, b)| same_expr(a, b))
        };

        let level = self.levels.last()?;
        let found = level.sets.iter().find(|(_, other, args)| is_same(other) && same_args(args));
        found.map(|(column, ..)| *column)
    }

    /// Refuses set-returning functions within a construct that may not get to them for every row.
    pub(crate) fn no_sets_in(&self, expr: &Expr, what: &str) -> SqlResult<()> {
        let Some(level) = self.levels.last().filter(|level| !level.sets.is_empty()) else {
            return Ok(());
        };
        let used = expr.columns();
        if !level.sets.iter().any(|(column, ..)| used.contains(column)) {
            return Ok(());
        }
        Err(sets_not_allowed(what).with_hint(
            "You might be able to move the set-returning function into a LATERAL FROM item.",
        ))
    }
}
