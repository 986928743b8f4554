//! SELECT.

use super::group::Groups;
use super::places::Place;
use super::select_list::OutputExpr;
use super::sets::SortItems;
use super::written::SelectParts;
use super::{BoundQuery, Clause, Level};
use crate::bind::dml::{for_each_given, given_items};
use crate::bind::errors::syntax_error;
use crate::bind::scope::Scope;
use crate::bind::{Binder, OutputColumn};
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use crate::print::tree::FromItem;
use sqlparser::ast;
use types::SqlResult;

/// The clauses of a SELECT that compute something from its rows.
pub(super) struct Clauses {
    pub(super) outputs: Vec<OutputExpr>,
    /// The columns that the outputs become.
    pub(super) named: Vec<(ColId, OutputColumn)>,
    pub(super) groups: Groups,
    pub(super) having: Option<Expr>,
    /// ORDER BY.
    pub(super) keys: SortItems,
    pub(super) distinct_on: Option<Vec<Place>>,
}

impl Clauses {
    /// What the rows are sorted and grouped by.
    pub(super) fn sorted_and_grouped_by(&self) -> Vec<Expr> {
        let keys = self.keys.iter().filter_map(|(place, _)| match place {
            Place::Hidden(expr) => Some(expr),
            Place::Output(id) => {
                let at = self.named.iter().position(|(output, _)| output == id)?;
                self.outputs.get(at).map(|output| &output.expr)
            }
        });
        keys.chain(self.groups.exprs()).cloned().collect()
    }
}

impl Binder<'_> {
    /// Binds a SELECT with its ORDER BY and (from `query`) its LIMIT and locks.
    pub(super) fn select(
        &mut self,
        select: &ast::Select,
        order: &[ast::OrderByExpr],
        query: Option<&ast::Query>,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // Only the outputs of this query may stay undecided, not those of the queries inside it.
        let keep_unknown = std::mem::take(&mut self.keep_unknown);
        self.check_named_windows(select)?;
        self.levels.push(Level { named_windows: select.named_window.clone(), ..Level::default() });
        let bound = self.select_level(select, order, query, outer, keep_unknown);
        self.levels.pop();
        self.keep_unknown = keep_unknown;
        bound
    }

    fn select_level(
        &mut self,
        select: &ast::Select,
        order: &[ast::OrderByExpr],
        query: Option<&ast::Query>,
        outer: &Scope<'_>,
        keep_unknown: bool,
    ) -> SqlResult<BoundQuery> {
        if select.into.is_some() {
            return Err(syntax_error("SELECT ... INTO is not allowed here"));
        }
        let mut scope = self.level_scope(outer);
        let (mut rel, from) = self.read_from(select, &mut scope)?;

        // Rows are locked at the end of the plan, by keys that the scans hand out.
        let locks = self.row_locks(&mut rel, query, &scope)?;
        let (mut rel, filter) = self.filtered(rel, select.selection.as_ref(), &scope)?;
        let clauses = self.clauses(select, order, keep_unknown, &scope)?;

        // The printer needs the expressions as they were written. The grouping below changes them.
        if self.is_recording() {
            let Clauses { outputs, named, having, keys, distinct_on, .. } = &clauses;
            let parts = SelectParts { select, query, outputs, named, scope: &scope };
            self.record_select(parts, from, filter, having.clone(), keys, distinct_on.as_deref())?;
        }

        // This must come before the aggregation: the scans below it are not searched for marks.
        self.place_marks(&mut rel);

        // While they were bound, the expressions above have left their aggregates, window functions
        // and sets in the level. They hold only columns with the results.
        let level = self.levels.last_mut().map(std::mem::take).unwrap_or_default();
        if !locks.is_empty()
            && let Some(clause) = query.and_then(|query| query.locks.first())
        {
            let (grouped, aggregated) = (!clauses.groups.is_empty(), !level.aggregates.is_empty());
            self.check_locks(select, clause, grouped, aggregated, &level.windows)?;
        }

        let (rel, clauses) = self.with_calls(select, rel, clauses, level, &scope)?;
        self.finish_select(select, query, rel, clauses, locks, &scope)
    }

    /// WHERE, also as the printer needs it.
    fn filtered(
        &mut self,
        mut rel: Rel,
        selection: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Option<Expr>)> {
        let mut filter = None;
        if let Some(selection) = selection {
            self.enter(Clause::Where);
            let predicate = self.condition(selection, "WHERE", scope)?;
            filter = self.is_recording().then(|| predicate.clone());
            rel = rel.filter(predicate);
        }
        Ok((rel, filter))
    }

    /// FROM, also as the printer needs it.
    fn read_from(
        &mut self,
        select: &ast::Select,
        scope: &mut Scope<'_>,
    ) -> SqlResult<(Rel, Vec<FromItem>)> {
        self.enter(Clause::From);
        let (recorded, _) = self.recorded_marks();
        // A statement of a rule runs over `old` and `new`, too.
        let given = self.given.take();
        scope.items.extend(given_items(given.as_ref()));
        let rel = self.from(&select.from, scope)?;
        Ok((for_each_given(given, rel), self.take_from(recorded)))
    }

    /// Binds the select list and what comes after WHERE.
    fn clauses(
        &mut self,
        select: &ast::Select,
        order: &[ast::OrderByExpr],
        keep_unknown: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Clauses> {
        // GROUP BY and ORDER BY may name outputs, so the select list is bound before them.
        self.enter(Clause::Select);
        let outputs = self.select_list(&select.projection, scope, keep_unknown)?;
        let named = self.output_columns(&outputs)?;

        self.enter(Clause::GroupBy);
        let groups = self.group_by(&select.group_by, &outputs, &named, scope)?;

        self.enter(Clause::Having);
        let having = match &select.having {
            Some(having) => Some(self.condition(having, "HAVING", scope)?),
            None => None,
        };

        self.enter(Clause::OrderBy);
        let keys = self.order_keys(order, &outputs, &named, scope)?;
        let distinct_on = self.distinct_on(select, &outputs, &named, scope)?;
        Ok(Clauses { outputs, named, groups, having, keys, distinct_on })
    }
}
