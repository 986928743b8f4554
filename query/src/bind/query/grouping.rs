//! What stands above GROUP BY: it may use groups and aggregates only.

use super::group::Groups;
use crate::bind::Binder;
use crate::bind::errors::qualified_name;
use crate::bind::scope::Scope;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{Rel, WindowCall};
use crate::plan::same::same_expr;
use types::{SqlError, SqlResult, sqlstate};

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
        crate::plan::walk::deep(|| {
            // The whole expression is compared before its columns are: GROUP BY a + b allows `a +
            // b`, but not `a` alone.
            if let Some((id, group)) = self.groups.iter().find(|(_, g)| same_expr(g, expr)) {
                *expr = Expr::column(*id, group.ty);
                return Ok(());
            }
            if let ExprKind::Column(id, position) = expr.kind {
                return self.apply_column(expr, id, position);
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

    fn apply_rel(&mut self, rel: &mut Rel) -> SqlResult<()> {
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

        // A view that relies on the key depends on its constraint.
        if is_grouped {
            self.binder.note_key(key.constraint_oid);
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
pub(super) fn grouping_error(message: impl Into<String>, position: u32) -> SqlError {
    let error = SqlError::new(sqlstate::GROUPING_ERROR, message);
    if position > 0 { error.with_position(position) } else { error }
}
