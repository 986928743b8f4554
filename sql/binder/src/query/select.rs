//! SELECT.

use super::group::{Grouping, Groups};
use super::locks::LockOf;
use super::output_reference::Place;
use super::select_list::OutputExpr;
use super::sets::{SortItems, split_used, with_sets, with_windows};
use super::window::in_order;
use super::{BoundQuery, Clause, Level};
use crate::Binder;
use crate::columns::column_ids;
use crate::deparse::record::query::SelectParts;
use crate::deparse::tree::FromItem;
use crate::dml::{for_each_given, given_items};
use crate::errors::syntax_error;
use crate::make::{ascending, sorted};
use crate::scope::Scope;
use grammar::ast::{self, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, SortKey};
use std::mem::take;
use types::{SqlError, SqlResult, SqlType, sqlstate};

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
    fn sorted_and_grouped_by(&self) -> Vec<Expr> {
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
    pub(crate) fn select(
        &mut self,
        select: &ast::Select,
        order: &[ast::OrderByExpr],
        query: Option<&ast::Query>,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // Only the outputs of this query may stay undecided, not those of the queries inside it.
        let keep_unknown = take(&mut self.keep_unknown);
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
        let level = self.levels.last_mut().map(take).unwrap_or_default();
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
        mut rel: LogicalPlan,
        selection: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Option<Expr>)> {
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
    ) -> SqlResult<(LogicalPlan, Vec<FromItem>)> {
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
        let groups = self.group_by(select, &outputs, &named, scope)?;

        self.enter(Clause::Having);
        let having = match &select.having {
            Some(having) => Some(self.condition(having, "HAVING", scope)?),
            None => None,
        };

        self.enter(Clause::OrderBy);
        let keys = self.order_keys(order, &outputs, &named, scope)?;
        let distinct_on = self.distinct_on(select, &outputs, &named, &keys, scope)?;
        self.keep_named_windows(select, scope)?;
        Ok(Clauses { outputs, named, groups, having, keys, distinct_on })
    }
}

// Aggregates, window functions and set-returning functions of a SELECT.

impl Binder<'_> {
    /// Computes what the clauses have left in the level, in the order in which PostgreSQL does it: groups
    /// and aggregates, HAVING, window functions, set-returning functions.
    fn with_calls(
        &mut self,
        select: &ast::Select,
        mut rel: LogicalPlan,
        mut clauses: Clauses,
        mut level: Level,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Clauses)> {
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
            let later = sets.iter().map(|set| set.0).collect();
            let mut outputs: Vec<(ColId, &mut Expr)> =
                named.iter().zip(outputs).map(|((id, _), o)| (*id, &mut o.expr)).collect();
            rel = self.sorted_before_sets(rel, &later, &mut outputs, keys, distinct_on)?;
        }
        Ok((with_sets(rel, sets), clauses))
    }

    /// Groups the rows. Above the aggregation there are only groups and the results of aggregates, so
    /// whatever is computed later must use these.
    fn grouped(
        &mut self,
        rel: LogicalPlan,
        clauses: &mut Clauses,
        level: &mut Level,
        scope: &Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        let mut grouping = Grouping::new(self, scope, take(&mut clauses.groups));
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

        let aggregates = take(&mut level.aggregates);
        grouping.finish(rel, aggregates, take(&mut level.groupings))
    }
}

// The end of a SELECT: projection, DISTINCT, ORDER BY, locks and LIMIT.

impl Binder<'_> {
    /// Projection, DISTINCT, ORDER BY, locks, LIMIT.
    fn finish_select(
        &mut self,
        select: &ast::Select,
        query: Option<&ast::Query>,
        rel: LogicalPlan,
        clauses: Clauses,
        locks: Vec<LockOf>,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let Clauses { outputs, named: mut output, keys, distinct_on, .. } = clauses;
        let mut exprs: Vec<(ColId, Expr)> = Vec::with_capacity(outputs.len());
        for ((id, column), OutputExpr { expr, .. }) in output.iter_mut().zip(outputs) {
            self.meta_mut(*id).ty = expr.ty;
            column.ty = expr.ty;
            exprs.push((*id, expr));
        }

        // A sort key that is not in the select list is computed with the outputs, and is not shown.
        let sort = self.sort_columns(keys, &mut exprs)?;

        let mut on = Vec::new();
        for place in distinct_on.unwrap_or_default() {
            on.push(self.placed(place, &mut exprs)?);
        }

        // The rows are locked above the projection, so it has to hand on their keys.
        exprs.extend(locks.iter().map(|l| (l.key_out, Expr::column(l.key, SqlType::BYTEA))));
        let rel = LogicalPlan::Project { input: Box::new(rel), exprs };
        let mut rel = match &select.distinct {
            Some(ast::Distinct::Distinct) => {
                let visible = column_ids(&output);
                self.distinct(select, query, rel, visible, sort)?
            }
            Some(ast::Distinct::On(_)) if !on.is_empty() => self.first_of_each(rel, on, sort)?,
            _ => sorted(rel, sort),
        };

        // As in PostgreSQL, rows are locked after the sort and below LIMIT: rows beyond the limit
        // need no lock.
        for lock in locks {
            let targets = vec![(lock.table, lock.key_out)];
            rel = LogicalPlan::Lock { input: Box::new(rel), targets, lock: lock.lock };
        }
        if let Some(query) = query {
            rel = self.limit(rel, query, scope)?;
        }
        Ok(BoundQuery { rel, output })
    }

    /// The columns of sort keys.
    fn sort_columns(
        &mut self,
        keys: SortItems,
        exprs: &mut Vec<(ColId, Expr)>,
    ) -> SqlResult<Vec<SortKey>> {
        let mut sort = Vec::with_capacity(keys.len());
        for (place, options) in keys {
            let id = self.placed(place, exprs)?;
            let key = self.column_expr(id);
            sort.push(options.key(self, key));
        }
        Ok(sort)
    }

    /// SELECT DISTINCT, which compares the values of all outputs.
    fn distinct(
        &mut self,
        select: &ast::Select,
        query: Option<&ast::Query>,
        rel: LogicalPlan,
        visible: Vec<ColId>,
        sort: Vec<SortKey>,
    ) -> SqlResult<LogicalPlan> {
        // Equal outputs may come from rows with different values of a hidden sort key, and then no
        // order of the distinct rows is right.
        if let Some(at) = sort.iter().position(|k| !is_one_of(k, &visible)) {
            let item = query.and_then(|query| query.order_by.get(at));
            let span = item.map_or_else(|| select.span(), |item| item.expr.span());
            return Err(self.error_at(
                span,
                sqlstate::INVALID_COLUMN_REFERENCE,
                "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
            ));
        }

        for (id, item) in visible.iter().zip(&select.projection) {
            self.check_equality(self.meta(*id).ty, item.span())?;
        }
        Ok(sorted(LogicalPlan::Distinct { input: Box::new(rel), on: visible }, sort))
    }

    /// DISTINCT ON keeps the first row of each group, so the rows are sorted before it.
    fn first_of_each(
        &mut self,
        rel: LogicalPlan,
        on: Vec<ColId>,
        mut sort: Vec<SortKey>,
    ) -> SqlResult<LogicalPlan> {
        let mut leading = sort.iter().take(on.len());
        if !leading.all(|k| is_one_of(k, &on)) {
            return Err(SqlError::new(
                sqlstate::INVALID_COLUMN_REFERENCE,
                "SELECT DISTINCT ON expressions must match initial ORDER BY expressions",
            ));
        }

        // PostgreSQL sorts by all of them, so the rows come in their order.
        for id in &on {
            if !sort.iter().any(|key| is_one_of(key, &[*id])) {
                sort.push(ascending(*id, self.meta(*id).ty));
            }
        }
        Ok(LogicalPlan::Distinct { input: Box::new(sorted(rel, sort)), on })
    }
}

fn is_one_of(key: &SortKey, on: &[ColId]) -> bool {
    matches!(key.expr.kind, ExprKind::Column(id, _) if on.contains(&id))
}
