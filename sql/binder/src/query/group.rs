//! GROUP BY: what may be used beside aggregates.

use super::Clause;
use super::select_list::OutputExpr;
use crate::Binder;
use crate::deparse::tree::Form;
use crate::errors::qualified_name;
use crate::expr::call::CallName;
use crate::make::{columns_read, extended, sorted};
use crate::scope::Scope;
use grammar::ast::{self, GroupingElement, Spanned};
use plan::OutputColumn;
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{AggregateCall, Aggregation, LogicalPlan, WindowCall};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Bound grouping expressions.
#[derive(Default)]
pub(super) struct Groups {
    pub(super) exprs: Vec<Expr>,
    /// The output that each one stands for. It matters for grouping sets: two outputs of one
    /// expression are two groups, and a set may have only one of them.
    pub(super) outputs: Vec<Option<ColId>>,
    pub(super) sets: Option<Vec<Vec<usize>>>,
}

impl Groups {
    pub(super) fn is_empty(&self) -> bool {
        self.exprs.is_empty()
    }

    pub(super) fn exprs(&self) -> &[Expr] {
        &self.exprs
    }

    pub(super) fn is_grouped(&self) -> bool {
        !self.exprs.is_empty() || self.sets.is_some()
    }

    fn add(&mut self, expr: Expr, output: Option<ColId>) -> usize {
        let mut known = self.exprs.iter().zip(&self.outputs);
        match known.position(|(e, shown)| *shown == output && same_expr(e, &expr)) {
            // `GROUP BY a, a` groups by one column.
            Some(at) => at,
            None => {
                self.exprs.push(expr);
                self.outputs.push(output);
                self.exprs.len() - 1
            }
        }
    }
}

impl Binder<'_> {
    pub(super) fn group_by(
        &mut self,
        select: &ast::Select,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Groups> {
        let (items, is_distinct) = (&select.group_by, select.group_distinct);
        let mut groups = Groups::default();
        let mut sets: Option<Vec<Vec<usize>>> = None;
        let mut plain = Vec::new();
        let has_sets = items.iter().any(is_sets);

        for item in items.iter().filter(|item| **item != GroupingElement::Empty) {
            if let GroupingElement::Expr(item) = item {
                for item in flat(item) {
                    let (expr, output) = self.group_item(item, outputs, named, scope)?;
                    self.check_equality(expr.ty, item.span())?;
                    plain.push(groups.add(expr, output.filter(|_| has_sets)));
                }
                continue;
            }

            let here = self.listed_sets(item, &mut groups, outputs, named, scope)?;

            // Each set of one list is combined with each set of the next one.
            sets = Some(match sets {
                None => here,
                Some(before) => product(&before, &here),
            });
        }

        // `GROUP BY ()` makes one group of all rows.
        if plain.is_empty() && !items.is_empty() {
            sets.get_or_insert_with(|| vec![Vec::new()]);
        }

        // Plain items belong to every set.
        groups.sets = sets.map(|sets| product(&[plain], &sets));

        // GROUP BY DISTINCT leaves out sets that come again.
        if let Some(sets) = groups.sets.as_mut().filter(|_| is_distinct) {
            let mut seen = BTreeSet::new();
            sets.retain(|set| seen.insert(set.iter().copied().collect::<BTreeSet<_>>()));
        }
        Ok(groups)
    }

    /// The grouping sets of an item, whose groups are added to the others.
    fn listed_sets(
        &mut self,
        item: &GroupingElement,
        groups: &mut Groups,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Vec<usize>>> {
        let listed = sets_of(item)?;
        let mut here = Vec::with_capacity(listed.len());
        for list in &listed {
            let mut set = Vec::with_capacity(list.len());
            for item in list.iter().flat_map(flat) {
                let (expr, output) = self.group_item(item, outputs, named, scope)?;
                self.check_equality(expr.ty, item.span())?;
                set.push(groups.add(expr, output));
            }
            // A column may stand in a set twice.
            let mut seen = BTreeSet::new();
            set.retain(|group| seen.insert(*group));
            here.push(set);
        }
        Ok(here)
    }
}

/// `grouping` has a bit of an integer for each argument.
const GROUPING_ARGS_MAX: usize = 31;

impl Binder<'_> {
    /// `grouping(a, b, …)`: which of the arguments the grouping set of a row leaves out.
    pub fn grouping_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let args = self.call_args(call, scope)?;
        // Like an aggregate it belongs to the query whose columns it names.
        let owner = self.owner_of(&columns_read(&args), scope);

        // PostgreSQL allows `grouping` wherever it allows aggregates.
        let clause = self.levels.get(owner).map_or(Clause::None, |level| level.clause);
        if let Some(error) = clause.aggregate_error() {
            let error = error.replace("aggregate functions are", "grouping operations are");
            return Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, error));
        }
        if args.len() > GROUPING_ARGS_MAX {
            let message = "GROUPING must have fewer than 32 arguments";
            return Err(self.error_at(name.span, sqlstate::TOO_MANY_ARGUMENTS, message));
        }

        // The aggregation computes the value, and the expression reads its column.
        let column = self.new_column("grouping", SqlType::INT4);
        self.record_form(column, || Form::Grouping(args.clone()));
        if let Some(level) = self.levels.get_mut(owner) {
            level.groupings.push((column, args));
        }
        Ok(Expr::column(column, SqlType::INT4))
    }
}

/// The expressions within brackets, however many there are: `(a, (b, c))`.
fn flat(item: &ast::Expr) -> Vec<&ast::Expr> {
    match item {
        ast::Expr::Row { keyword: None, items } => items.iter().flat_map(flat).collect(),
        ast::Expr::Nested(inner) => flat(inner),
        other => vec![other],
    }
}

/// GROUPING SETS, ROLLUP and CUBE.
fn is_sets(item: &GroupingElement) -> bool {
    !matches!(item, GroupingElement::Expr(_) | GroupingElement::Empty)
}

fn product(a: &[Vec<usize>], b: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let join = |x: &Vec<usize>, y: &Vec<usize>| {
        let mut out = x.clone();
        out.extend(y.iter().filter(|i| !x.contains(i)));
        out
    };
    a.iter().flat_map(|x| b.iter().map(move |y| join(x, y))).collect()
}

/// The grouping sets that an item stands for; those inside of GROUPING SETS come in its place.
pub(crate) fn sets_of(item: &GroupingElement) -> SqlResult<Vec<Vec<ast::Expr>>> {
    Ok(match item {
        GroupingElement::Rollup(lists) => rollup(lists),
        GroupingElement::Cube(lists) => cube(lists)?,
        GroupingElement::Sets(items) => {
            let sets = items.iter().map(|item| plan::walk::deep(|| sets_of(item)));
            sets.collect::<SqlResult<Vec<_>>>()?.into_iter().flatten().collect()
        }
        GroupingElement::Empty => vec![Vec::new()],
        GroupingElement::Expr(ast::Expr::Row { keyword: None, items }) => vec![items.clone()],
        GroupingElement::Expr(ast::Expr::Nested(inner)) => vec![vec![(**inner).clone()]],
        GroupingElement::Expr(expr) => vec![vec![expr.clone()]],
    })
}

fn rollup(lists: &[Vec<ast::Expr>]) -> Vec<Vec<ast::Expr>> {
    (0..=lists.len()).rev().map(|n| lists[..n].concat()).collect()
}

/// CUBE of more than this many items has too many sets.
const CUBE_MAX: usize = 12;

fn cube(lists: &[Vec<ast::Expr>]) -> SqlResult<Vec<Vec<ast::Expr>>> {
    if lists.len() > CUBE_MAX {
        return Err(SqlError::new(
            sqlstate::TOO_MANY_COLUMNS,
            format!("CUBE is limited to {CUBE_MAX} elements"),
        ));
    }

    // Each bit of a number stands for one item, so the numbers give all combinations.
    let full = (1usize << lists.len()) - 1;
    let chosen = |mask: usize| -> Vec<ast::Expr> {
        let picked = lists.iter().enumerate().filter(|(i, _)| mask & (1 << i) != 0);
        picked.flat_map(|(_, list)| list.clone()).collect()
    };
    Ok((0..=full).rev().map(chosen).collect())
}

// What stands above GROUP BY: it may use groups and aggregates only.

/// Rewrites the expressions of a grouped query so that they use groups and aggregates only.
pub(super) struct Grouping<'b, 'a> {
    pub(super) binder: &'b mut Binder<'a>,
    /// Columns of this level's FROM, with the table reference (index of item) they belong to.
    pub(super) local: Vec<(ColId, usize)>,
    pub(super) names: Vec<(String, Option<types::Oid>)>,
    pub(super) groups: Vec<(ColId, Expr)>,
    /// The outputs that stand for a group, with its column.
    pub(super) outputs: Vec<(ColId, ColId)>,
    pub(super) sets: Option<Vec<Vec<usize>>>,
    /// How many subqueries deep the expression at hand is.
    pub(super) depth: usize,
}

impl<'b, 'a> Grouping<'b, 'a> {
    pub(super) fn new(binder: &'b mut Binder<'a>, scope: &Scope<'_>, groups: Groups) -> Self {
        let mut local = Vec::new();
        let mut names = Vec::new();
        for (i, item) in scope.items.iter().enumerate() {
            names.push((item.name.clone(), item.table));
            local.extend(item.columns.iter().map(|c| (c.id, i)));
            local.extend(binder.marks_of(item).map(|mark| (mark, i)));
        }
        let shown = groups.outputs.clone();
        let (groups, sets) = groups_with_columns(binder, groups);
        let outputs = shown.into_iter().zip(&groups);
        let outputs =
            outputs.filter_map(|(output, (column, _))| Some((output?, *column))).collect();
        Grouping { binder, local, names, sets, groups, outputs, depth: 0 }
    }

    /// Rewrites an output, which may stand for one of several groups with the same expression.
    pub(super) fn apply_output(&mut self, id: ColId, expr: &mut Expr) -> SqlResult<()> {
        match self.outputs.iter().find(|(output, _)| *output == id) {
            Some((_, group)) => {
                *expr = Expr::column(*group, expr.ty);
                Ok(())
            }
            None => self.apply(expr),
        }
    }

    /// Rewrites one expression.
    pub(super) fn apply(&mut self, expr: &mut Expr) -> SqlResult<()> {
        plan::walk::deep(|| {
            // The whole expression is compared before its columns are: GROUP BY a + b allows `a +
            // b`, but not `a` alone.
            if let Some((id, group)) =
                self.groups.iter().find(|(_, g)| self.binder.is_same_expr(g, expr))
            {
                *expr = Expr::column(*id, group.ty);
                return Ok(());
            }
            if let ExprKind::Column(id, position) = expr.kind {
                return self.apply_column(expr, id, position);
            }

            // IS NOT DISTINCT FROM is the negation of what may be a key.
            if let ExprKind::Distinct { eq, args, negated: true } = &expr.kind {
                let test = Expr::new(
                    ExprKind::Distinct { eq, args: args.clone(), negated: false },
                    expr.ty,
                );
                if let Some((id, _)) =
                    self.groups.iter().find(|(_, g)| self.binder.is_same_expr(g, &test))
                {
                    *expr = crate::make::negation(Expr::column(*id, test.ty));
                    return Ok(());
                }
            }

            let mut result = Ok(());
            expr.children_mut(&mut |child| {
                if result.is_ok() {
                    result = self.apply(child);
                }
            });
            result?;

            // A subquery may read columns of this query, under the same rules.
            if let ExprKind::Subquery(sub) = &mut expr.kind {
                self.depth += 1;
                self.apply_rel(&mut sub.rel)?;
                self.depth -= 1;
            }
            Ok(())
        })
    }

    fn apply_column(&mut self, expr: &mut Expr, id: ColId, position: u32) -> SqlResult<()> {
        // GROUP BY a column of one side allows what JOIN USING makes of it.
        let merged = self.binder.facts.merged.iter().find(|(column, _)| *column == id);
        if let Some((_, made_of)) = merged {
            let mut made_of = made_of.clone();
            if self.apply(&mut made_of).is_ok() {
                *expr = made_of;
                return Ok(());
            }
        }
        self.check_column(expr, id, position)
    }

    fn apply_rel(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
        // The walk cannot end early, so the first error is kept until it is over.
        let mut result = Ok(());
        rel.own_exprs_mut(&mut |e| {
            if result.is_ok() {
                result = self.apply(e);
            }
        });
        result?;

        let mut result = Ok(());
        rel.inputs_mut(&mut |input| {
            if result.is_ok() {
                result = self.apply_rel(input);
            }
        });
        result
    }

    pub(super) fn apply_window(&mut self, call: &mut WindowCall) -> SqlResult<()> {
        call.args.iter_mut().try_for_each(|a| self.apply(a))?;
        call.partition.iter_mut().try_for_each(|p| self.apply(p))?;
        call.filter.iter_mut().try_for_each(|f| self.apply(f))?;
        call.order.iter_mut().try_for_each(|k| self.apply(&mut k.expr))
    }

    fn check_column(&mut self, expr: &mut Expr, id: ColId, position: u32) -> SqlResult<()> {
        let Some(&(_, item)) = self.local.iter().find(|(c, _)| *c == id) else {
            return Ok(());
        };
        // A table grouped by its primary key determines its other columns.
        if self.key_is_grouped(item) {
            // Grouping by the column as well makes no more groups.
            let group = self.binder.new_column("?group?", expr.ty);
            let old = std::mem::replace(expr, Expr::column(group, expr.ty));
            self.binder.columns[group.0 as usize].origin = self.binder.meta(id).origin;
            let place = self.groups.len();
            self.groups.push((group, old));
            self.sets.iter_mut().flatten().for_each(|set| set.push(place));
            return Ok(());
        }

        let name = self.shown_name(id, item);

        // PostgreSQL has another message for a column that a subquery reads.
        let message = match self.depth {
            0 => format!(
                "column \"{name}\" must appear in the GROUP BY clause or be used in an aggregate \
                 function"
            ),
            _ => format!("subquery uses ungrouped column \"{name}\" from outer query"),
        };
        Err(grouping_error(message, position))
    }

    /// A column as errors name it: with its table reference, if that has a name.
    fn shown_name(&self, id: ColId, item: usize) -> String {
        let table = Some(self.names[item].0.as_str()).filter(|table| !table.is_empty());
        qualified_name(table, &self.binder.meta(id).name)
    }

    /// Whether every grouping set has the group at this place.
    fn is_in_all_sets(&self, place: usize) -> bool {
        self.sets.as_ref().is_none_or(|sets| sets.iter().all(|set| set.contains(&place)))
    }

    fn key_is_grouped(&self, item: usize) -> bool {
        let Some(oid) = self.names[item].1 else { return false };
        let Some(table) = self.binder.context.catalog.table_by_oid(oid) else { return false };
        let Some(key) = table.primary_key() else { return false };

        // The whole key has to be grouped by, in every grouping set.
        let is_grouped = key.columns.iter().all(|k| {
            let Some(attnum) = table.column(k.column).map(|c| c.attnum) else { return false };
            self.groups.iter().enumerate().any(|(place, (_, group))| match group.kind {
                ExprKind::Column(id, _) => {
                    self.is_in_all_sets(place)
                        && self.local.contains(&(id, item))
                        && self.binder.meta(id).origin == Some((oid, attnum))
                }
                _ => false,
            })
        });

        // What relies on the key depends on its constraint. Only a view has a list for that.
        if is_grouped {
            self.binder.note_key(key.constraint_oid);
            self.binder.note_binding(|| grammar::Binding::Object {
                name: String::new(),
                reg_type: 0,
                oid: key.oid,
            });
        }
        is_grouped
    }
}

#[allow(clippy::type_complexity)]
fn groups_with_columns(
    binder: &mut Binder<'_>,
    groups: Groups,
) -> (Vec<(ColId, Expr)>, Option<Vec<Vec<usize>>>) {
    let mut out = Vec::with_capacity(groups.exprs.len());
    for expr in groups.exprs {
        let (name, origin) = match expr.kind {
            ExprKind::Column(id, _) => (binder.meta(id).name.clone(), binder.meta(id).origin),
            _ => ("?group?".to_owned(), None),
        };
        let id = binder.new_column(&name, expr.ty);

        // The client is told from which column of a table an output comes, also behind GROUP BY.
        binder.columns[id.0 as usize].origin = origin;
        out.push((id, expr));
    }
    (out, groups.sets)
}

/// An error about a column at this position of the text; 0 if it has none.
fn grouping_error(message: impl Into<String>, position: u32) -> SqlError {
    let error = SqlError::new(sqlstate::GROUPING_ERROR, message);
    if position > 0 { error.with_position(position) } else { error }
}

// The aggregation of a grouped query, once its expressions are rewritten.

impl<'b, 'a> Grouping<'b, 'a> {
    /// The aggregation over `input`.
    pub(super) fn finish(
        mut self,
        input: LogicalPlan,
        calls: Vec<(ColId, AggregateCall)>,
        groupings: Vec<(ColId, Vec<Expr>)>,
    ) -> SqlResult<LogicalPlan> {
        let mut marks = Vec::with_capacity(groupings.len());
        for (column, args) in groupings {
            marks.push((column, self.marks(&args)?));
        }
        // HAVING alone makes one group of all rows, whichever they are: none is read.
        let needs_none = self.groups.is_empty() && self.sets.is_none();
        let input = match needs_none && calls.is_empty() && marks.is_empty() {
            true => Box::new(LogicalPlan::Unit),
            false => Box::new(input),
        };

        // Rows are grouped by hashes or by sorting, and each type has to allow one of them.
        let sets = self.key_types();
        let sorts = calls.iter().any(|(_, call)| call.distinct || !call.order.is_empty());
        self.binder.check_grouping(&sets, sorts)?;

        // An ordered-set aggregate may become several, for different grouping sets.
        let direct = self.direct_arguments(calls, &mut marks)?;
        let keys = self.order_of_sets(&mut marks, sorts);
        let rel = LogicalPlan::Aggregate(Aggregation {
            input,
            groups: self.groups,
            calls: direct.calls,
            sets: self.sets,
            marks,
        });

        // Some aggregates are chosen from several by the grouping set of the row.
        Ok(sorted(extended(rel, direct.chosen), keys))
    }

    /// The types that rows are grouped by, for each grouping set.
    fn key_types(&self) -> Vec<Vec<SqlType>> {
        let types: Vec<SqlType> = self.groups.iter().map(|(_, group)| group.ty).collect();
        match &self.sets {
            None => vec![types],
            Some(sets) => {
                sets.iter().map(|set| set.iter().map(|at| types[*at]).collect()).collect()
            }
        }
    }

    /// The values of `grouping(…)` for each grouping set: a bit for each argument that is not in the
    /// set, the first one highest.
    fn marks(&self, args: &[Expr]) -> SqlResult<Vec<i32>> {
        let place = |arg: &Expr| {
            let place =
                self.groups.iter().position(|(_, group)| self.binder.is_same_expr(group, arg));
            place.ok_or_else(|| not_a_group(arg))
        };

        let places = args.iter().map(place).collect::<Result<Vec<usize>, _>>()?;
        let mark = |set: &Vec<usize>| {
            places.iter().fold(0, |bits, place| (bits << 1) | i32::from(!set.contains(place)))
        };

        // Without grouping sets, no argument is left out.
        Ok(self.sets.as_ref().map_or_else(|| vec![0], |sets| sets.iter().map(mark).collect()))
    }
}

/// The error for an argument of `grouping(…)` that the rows are not grouped by.
fn not_a_group(arg: &Expr) -> SqlError {
    let message =
        "arguments to GROUPING must be grouping expressions of the associated query level";
    let position = if let ExprKind::Column(_, position) = arg.kind { position } else { 0 };
    grouping_error(message, position)
}
