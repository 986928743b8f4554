//! Aggregates, window functions and set-returning functions of a SELECT.

use super::grouping::Grouping;
use super::places::Place;
use super::select::Clauses;
use super::sets::{split_used, with_sets, with_windows};
use super::window::in_order;
use super::{Level, with_columns};
use crate::bind::Binder;
use crate::bind::scope::Scope;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use sqlparser::ast;
use types::SqlResult;

impl Binder<'_> {
    /// Computes what the clauses have left in the level, in the order in which PostgreSQL does it: groups
    /// and aggregates, HAVING, window functions, set-returning functions.
    pub(super) fn with_calls(
        &mut self,
        select: &ast::Select,
        mut rel: Rel,
        mut clauses: Clauses,
        mut level: Level,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Clauses)> {
        // The order in which PostgreSQL computes windows depends on ORDER BY and GROUP BY.
        level.windows = in_order(level.windows, clauses.sorted_and_grouped_by());

        // Rows can be grouped by the values of a set-returning function only if it runs before
        // that.
        let (grouped_by, later) = split_used(level.sets, clauses.groups.exprs().iter());
        level.sets = later;
        rel = with_sets(rel, grouped_by);

        let computes = !level.aggregates.is_empty() || !level.groupings.is_empty();
        if clauses.groups.is_grouped() || computes || clauses.having.is_some() {
            rel = self.grouped(rel, &mut clauses, &mut level, scope)?;
        }
        if let Some(having) = clauses.having.take() {
            rel = rel.filter(having);
        }
        let (mut rel, sets) = with_windows(rel, level.windows, level.sets);

        // The rows are sorted before the sets run, so that the values of one row stay in their own
        // order. DISTINCT compares these values, so it cannot come first.
        let Clauses { outputs, named, keys, distinct_on, .. } = &mut clauses;
        if !sets.is_empty() && !matches!(select.distinct, Some(ast::Distinct::Distinct)) {
            let computed = level.computed.iter().map(|c| c.0);
            let later = sets.iter().map(|set| set.0).chain(computed).collect();
            let outputs: Vec<(ColId, Expr)> =
                named.iter().zip(outputs).map(|((id, _), o)| (*id, o.expr.clone())).collect();
            rel = self.sorted_before_sets(rel, &later, &outputs, keys, distinct_on)?;
        }
        rel = with_sets(rel, sets);
        // One may be made of another: the operand of a CASE is a CASE itself.
        for column in level.computed {
            rel = with_columns(rel, vec![column]);
        }
        Ok((rel, clauses))
    }

    /// Groups the rows. Above the aggregation there are only groups and the results of aggregates, so
    /// whatever is computed later must use these.
    fn grouped(
        &mut self,
        rel: Rel,
        clauses: &mut Clauses,
        level: &mut Level,
        scope: &Scope<'_>,
    ) -> SqlResult<Rel> {
        let mut grouping = Grouping::new(self, scope, std::mem::take(&mut clauses.groups));
        for ((id, _), output) in clauses.named.iter().zip(&mut clauses.outputs) {
            grouping.apply_output(*id, &mut output.expr)?;
        }
        let sorted_by = clauses.keys.iter_mut().map(|(place, _)| place);
        for place in sorted_by.chain(clauses.distinct_on.iter_mut().flatten()) {
            if let Place::Hidden(expr) = place {
                grouping.apply(expr)?;
            }
        }
        clauses.having.iter_mut().try_for_each(|h| grouping.apply(h))?;

        for call in &mut level.windows {
            grouping.apply_window(call)?;
        }
        for (_, _, args) in &mut level.sets {
            args.iter_mut().try_for_each(|a| grouping.apply(a))?;
        }
        level.computed.iter_mut().try_for_each(|(_, expr)| grouping.apply(expr))?;

        let aggregates = std::mem::take(&mut level.aggregates);
        grouping.finish(rel, aggregates, std::mem::take(&mut level.groupings))
    }
}
