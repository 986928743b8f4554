//! Joins.

use super::Clause;
use crate::Binder;
use crate::errors::invalid_reference;
use crate::make::{all_pairs, extended};
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::suggest::with_hidden;
use grammar::ast::{self, JoinConstraint};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{JoinKind, LogicalPlan};
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    pub(super) fn join(
        &mut self,
        left: (LogicalPlan, Vec<Item>),
        right: (LogicalPlan, Vec<Item>),
        join: &ast::Join,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let (kind, constraint) = (kind_of(join.kind), &join.constraint);
        let (left, left_items) = left;
        let (right, right_items) = right;
        let mut items = left_items;
        let split = items.len();
        items.extend(right_items);

        let condition = self.join_condition(kind, constraint, &mut items, split, scope);
        let (on, merged) = condition.map_err(|error| with_hidden(error, &scope.items))?;

        // Where an outer join finds no row, whole rows and system columns are NULL.
        if matches!(kind, JoinKind::Right | JoinKind::Full) {
            self.note_nullable(&items[..split]);
        }
        if matches!(kind, JoinKind::Left | JoinKind::Full) {
            self.note_nullable(&items[split..]);
        }
        self.record_joined(kind, constraint, &on, &items, merged.as_ref());

        // These joins keep right rows without a left one, but a lateral right side needs a left
        // row.
        let used = used_of_left(&left, &right);
        if let Some(column) = used.filter(|_| matches!(kind, JoinKind::Right | JoinKind::Full)) {
            return Err(lateral_in_outer_join(&self.meta(column).relation));
        }
        let lateral = used.is_some();

        let mut rel =
            LogicalPlan::Join { kind, left: Box::new(left), right: Box::new(right), on, lateral };

        if let Some(merged) = merged {
            rel = self.with_merged(rel, &mut items, merged, constraint)?;
        }
        Ok((rel, items))
    }

    /// Adds the columns that USING has merged, which are computed above the join.
    fn with_merged(
        &mut self,
        rel: LogicalPlan,
        items: &mut Vec<Item>,
        (item, computed): MergedColumns,
        constraint: &JoinConstraint,
    ) -> SqlResult<LogicalPlan> {
        if let JoinConstraint::Using { alias: Some(alias), .. } = constraint {
            let named = named_columns(&item, alias);
            self.check_aliases(items, std::slice::from_ref(&named))?;
            items.push(named);
        }

        // `SELECT *` shows merged columns first.
        items.insert(0, item);
        Ok(extended(rel, computed))
    }

    /// The condition of a join with `split` items on its left side.
    fn join_condition(
        &mut self,
        kind: JoinKind,
        constraint: &JoinConstraint,
        items: &mut [Item],
        split: usize,
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, Option<MergedColumns>)> {
        Ok(match constraint {
            JoinConstraint::None => (Expr::bool(true), None),
            JoinConstraint::On(condition) => {
                // ON sees the two sides, but no other item of the FROM list.
                let inner = Scope { items: items.to_vec(), ..*scope };
                let on =
                    self.in_level(Clause::JoinOn, |b| b.condition(condition, "JOIN/ON", &inner))?;
                (on, None)
            }
            JoinConstraint::Using { columns, .. } => {
                let (on, merged) = self.using(columns, kind, items, split)?;
                (on, Some(merged))
            }
            // NATURAL joins by all names that both sides have.
            JoinConstraint::Natural => {
                let names = common_names(&items[..split], &items[split..]);
                let (on, merged) = self.using(&names, kind, items, split)?;
                (on, Some(merged))
            }
        })
    }
}

fn kind_of(kind: ast::JoinKind) -> JoinKind {
    match kind {
        ast::JoinKind::Inner => JoinKind::Inner,
        ast::JoinKind::Left => JoinKind::Left,
        ast::JoinKind::Right => JoinKind::Right,
        ast::JoinKind::Full => JoinKind::Full,
    }
}

/// The merged columns of `JOIN … USING (…) AS alias`, where the alias stands in front of them.
fn named_columns(merged: &Item, alias: &ast::Ident) -> Item {
    let mut named = Item { name: fold(alias), qualified_only: true, ..merged.clone() };
    named.columns.iter_mut().for_each(|column| column.merged = true);
    named
}

pub(crate) fn cross(left: LogicalPlan, right: LogicalPlan) -> LogicalPlan {
    // `FROM a, f(a.x)` runs the function for each row of a.
    let lateral = used_of_left(&left, &right).is_some();
    all_pairs(left, right, lateral)
}

/// A column of the left side that the right one reads.
fn used_of_left(left: &LogicalPlan, right: &LogicalPlan) -> Option<ColId> {
    let free = right.free_columns();
    if free.is_empty() {
        return None;
    }
    left.columns().into_iter().find(|column| free.contains(column))
}

fn lateral_in_outer_join(table: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, invalid_reference(table))
        .with_detail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.")
}

// JOIN USING and NATURAL JOIN: equalities, and merged columns.

/// The columns that USING or NATURAL has merged, and how they are computed.
pub(super) type MergedColumns = (Item, Vec<(ColId, Expr)>);

impl Binder<'_> {
    /// JOIN USING: equalities, and one merged column in front for each name.
    fn using(
        &mut self,
        names: &[ast::Ident],
        kind: JoinKind,
        items: &mut [Item],
        split: usize,
    ) -> SqlResult<(Expr, MergedColumns)> {
        let mut tests = Vec::with_capacity(names.len());
        let mut columns = Vec::with_capacity(names.len());
        let mut computed = Vec::new();
        for ident in names {
            let name = fold(ident);
            let (left, right) = items.split_at_mut(split);
            let a = self.using_side(left, &name, "left")?;
            let b = self.using_side(right, &name, "right")?;

            // The two columns may have different types if there is an operator `=` for them.
            let test = self
                .operator("=", Expr::column(a.0, a.1), Expr::column(b.0, b.1))
                .map_err(|e| self.place(e, ident.span))?;
            tests.push(test);

            let (id, ty) = self.merge_column(&name, kind, a, b, &mut computed)?;
            columns.push(ScopeColumn::new(name, id, ty));
        }

        // Merged columns belong to neither table, so their item has no name.
        let item = Item::new(String::new(), columns);
        Ok((Expr::and(tests), (item, computed)))
    }

    fn merge_column(
        &mut self,
        name: &str,
        kind: JoinKind,
        (left, left_type): (ColId, SqlType),
        (right, right_type): (ColId, SqlType),
        computed: &mut Vec<(ColId, Expr)>,
    ) -> SqlResult<(ColId, SqlType)> {
        let (a, b) = (Expr::column(left, left_type), Expr::column(right, right_type));
        let ty = self.common_of(&[&a, &b], "JOIN/USING")?;

        // One side has the value in every row, except in a full join, and in an inner one both have it. Its
        // column serves as the merged one if it has the common type.
        match kind {
            JoinKind::Right if right_type.oid == ty.oid => return Ok((right, right_type)),
            JoinKind::Full | JoinKind::Right => {}
            JoinKind::Inner if right_type == ty && left_type != ty => {
                return Ok((right, right_type));
            }
            _ if left_type.oid == ty.oid => return Ok((left, left_type)),
            _ => {}
        }

        let expr = match kind {
            JoinKind::Full => {
                let args = vec![self.implicit(a, ty)?, self.implicit(b, ty)?];
                Expr::new(ExprKind::Coalesce(args), ty)
            }
            JoinKind::Right => self.implicit(b, ty)?,
            _ => self.implicit(a, ty)?,
        };
        let id = self.new_column(name, ty);

        // GROUP BY has to know what the merged column is made of.
        self.facts.merged.push((id, expr.clone()));
        computed.push((id, expr));
        Ok((id, ty))
    }

    fn using_side(
        &self,
        items: &mut [Item],
        name: &str,
        side: &str,
    ) -> SqlResult<(ColId, SqlType)> {
        let mut found = None;
        for column in items.iter_mut().flat_map(|i| &mut i.columns) {
            // What an earlier JOIN USING has merged is found as the merged column alone.
            if column.merged || column.name != name {
                continue;
            }
            if found.is_some() {
                return Err(ambiguous_in_side(name, side));
            }

            // `SELECT *` shows the merged column in place of those of both sides.
            column.merged = true;
            self.note_read(column.id);
            found = Some((column.id, column.ty));
        }

        found.ok_or_else(|| missing_in_side(name, side))
    }
}

fn common_names(left: &[Item], right: &[Item]) -> Vec<ast::Ident> {
    let right: Vec<&str> = shown_names(right).collect();
    let shared = shown_names(left).filter(|name| right.contains(name));

    // The names are folded already. The quotes keep `"Id"` from becoming `id`.
    shared.map(|n| ast::Ident::with_quote('"', n)).collect()
}

/// The names of the columns that `*` shows of one side.
fn shown_names(items: &[Item]) -> impl Iterator<Item = &str> {
    items.iter().flat_map(|item| item.star_columns(false)).map(|column| column.name.as_str())
}

fn ambiguous_in_side(name: &str, side: &str) -> SqlError {
    let message = format!("common column name \"{name}\" appears more than once in {side} table");
    SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message)
}

fn missing_in_side(name: &str, side: &str) -> SqlError {
    let message =
        format!("column \"{name}\" specified in USING clause does not exist in {side} table");
    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
}
