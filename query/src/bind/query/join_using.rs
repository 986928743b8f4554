//! JOIN USING and NATURAL JOIN: equalities, and merged columns.

use crate::bind::Binder;
use crate::bind::scope::{Item, ScopeColumn, fold};
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::JoinKind;
use sqlparser::ast;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// The columns that USING or NATURAL has merged, and how they are computed.
pub(super) type Merged = (Item, Vec<(ColId, Expr)>);

impl Binder<'_> {
    /// JOIN USING: equalities, and one merged column in front for each name.
    pub(super) fn using(
        &mut self,
        names: &[ast::Ident],
        kind: JoinKind,
        items: &mut [Item],
        split: usize,
    ) -> SqlResult<(Expr, Merged)> {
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
            _ if left_type.oid == ty.oid => return Ok((left, left_type)),
            JoinKind::Inner if right_type == ty => return Ok((right, right_type)),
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

pub(super) fn common_names(left: &[Item], right: &[Item]) -> Vec<ast::Ident> {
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
