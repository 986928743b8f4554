//! SET in UPDATE and ON CONFLICT: values for columns and for parts of them.

use super::result_relation::ResultRelation;
use super::{generated_only, identity_only, is_default};
use crate::Binder;
use crate::errors::syntax_error;
use crate::expr::has_star;
use crate::scope::Scope;
use grammar::ast::{self, AccessExpr, ColumnTarget, Spanned};
use plan::expr::{Expr, ExprKind};
use schema::{Column, Identity};
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// `SET column = value, (a, b) = (x, y)`: positions and values.
    pub(super) fn assignments(
        &mut self,
        assignments: &[ast::Assignment],
        written: &ResultRelation,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(usize, Expr)>> {
        let mut out: Vec<(usize, Expr)> = Vec::with_capacity(assignments.len());
        for ast::Assignment { target, value } in assignments {
            match target {
                ast::AssignmentTarget::ColumnName(name) => {
                    self.assign_one(name, value, written, scope, &mut out)?;
                }
                ast::AssignmentTarget::Tuple(names) => {
                    self.assign_several(names, value, written, scope, &mut out)?;
                }
            }
        }
        Ok(out)
    }

    /// `SET (a, b) = …`.
    fn assign_several(
        &mut self,
        names: &[ColumnTarget],
        value: &ast::Expr,
        written: &ResultRelation,
        scope: &Scope<'_>,
        out: &mut Vec<(usize, Expr)>,
    ) -> SqlResult<()> {
        // `SET (a, b) = (SELECT x, y …)`.
        if let ast::Expr::Subquery(query) = value {
            let values = self.row_subquery(query, scope)?;
            return self.assign_row(names, values, written, scope, out);
        }

        // `ROW(t.*)` has as many values as the table has columns.
        if has_star(value)
            && let ExprKind::Row(_, values) = self.expr(value, scope)?.kind
        {
            return self.assign_row(names, values, written, scope, out);
        }

        let values = self.written_values(value, names.len())?;
        check_value_count(names.len(), values.len())?;
        for (name, value) in names.iter().zip(values) {
            self.assign_one(name, value, written, scope, out)?;
        }
        Ok(())
    }

    /// The values of `(a, b) = (x, y)` or `(a, b) = ROW(x, y)`. `count`: how many columns there
    /// are.
    fn written_values<'v>(
        &self,
        value: &'v ast::Expr,
        count: usize,
    ) -> SqlResult<Vec<&'v ast::Expr>> {
        Ok(match value {
            ast::Expr::Row { items: values, .. } => values.iter().collect::<Vec<_>>(),
            // `(a, b) = (1)`: parentheses around one value do not make a row.
            ast::Expr::Nested(inner) if count > 1 => return Err(self.no_row_source(inner)),
            ast::Expr::Nested(inner) => vec![inner.as_ref()],
            other => return Err(self.no_row_source(other)),
        })
    }

    fn no_row_source(&self, value: &ast::Expr) -> SqlError {
        let message =
            "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression";
        self.error_at(value.span(), sqlstate::FEATURE_NOT_SUPPORTED, message)
    }

    /// Assigns a value to a column or to a part of one.
    fn assign_one(
        &mut self,
        name: &ColumnTarget,
        value: &ast::Expr,
        written: &ResultRelation,
        scope: &Scope<'_>,
        out: &mut Vec<(usize, Expr)>,
    ) -> SqlResult<()> {
        let ColumnTarget { column: ident, indirection: steps } = name;
        let position = self.assigned_column(written, ident)?;
        self.note_written(written, &[position], false);
        let column = &written.table.columns[position];

        // A part of a column: `SET a[1] = 5` or `SET c.x = 5`.
        if !steps.is_empty() {
            self.check_updatable(written, position)?;
            let value = self.expr(value, scope).map_err(|e| self.place(e, value.span()))?;
            return self.assign_part(out, (position, ident), steps, value, scope);
        }

        // Only parts of a column may be assigned to several times.
        check_assigned_once(out, position, column)?;
        let assigned = if is_default(value) {
            self.assigned_default(written, position)?
        } else {
            self.check_updatable(written, position)?;
            let expr = self.expr(value, scope)?;
            self.assign(expr, column.ty, &column.name).map_err(|e| self.place(e, value.span()))?
        };
        out.push((position, assigned));
        Ok(())
    }

    /// Generated columns take no values but their own.
    fn check_updatable(&self, written: &ResultRelation, position: usize) -> SqlResult<()> {
        let column = self.written_column(&written.table, position);
        if column.generated.is_some() {
            return Err(generated_only(&column, "updated"));
        }

        // INSERT can overrule this with OVERRIDING SYSTEM VALUE, but UPDATE cannot. Only the named table's identity counts.
        let named = written.root.as_ref().and_then(|root| {
            let position = root.position(root.column_named(&column.name)?.id)?;
            Some(self.written_column(root, position))
        });
        match named.as_ref().unwrap_or(&column).identity {
            Some(Identity::Always) => Err(identity_only(&column, "updated")),
            _ => Ok(()),
        }
    }

    /// `SET column = DEFAULT`.
    fn assigned_default(&mut self, written: &ResultRelation, position: usize) -> SqlResult<Expr> {
        let column = &*self.written_column(&written.table, position);
        if !written.is_view() {
            // The default is that of the table which the statement names, whichever holds the row.
            let root = written.root.as_ref();
            let named = root.and_then(|root| root.column_named(&column.name));
            return self.default_value(named.unwrap_or(column));
        }

        // The defaults of the table's columns are not those of the view's.
        match written.named_default(position) {
            Some(default) => self.stored_default(&default, column),
            None => Ok(Expr::null(column.ty)),
        }
    }

    /// `(a, b) = (SELECT …)`, with the values of the row.
    fn assign_row(
        &mut self,
        names: &[ColumnTarget],
        values: Vec<Expr>,
        written: &ResultRelation,
        scope: &Scope<'_>,
        out: &mut Vec<(usize, Expr)>,
    ) -> SqlResult<()> {
        check_value_count(names.len(), values.len())?;

        for (name, value) in names.iter().zip(values) {
            let ColumnTarget { column: ident, indirection: steps } = name;
            let position = self.assigned_column(written, ident)?;

            // The statement needs the UPDATE privilege for each column that gets a value.
            self.note_written(written, &[position], false);
            let column = &written.table.columns[position];
            self.check_updatable(written, position)?;
            if !steps.is_empty() {
                self.assign_part(out, (position, ident), steps, value, scope)?;
                continue;
            }
            check_assigned_once(out, position, column)?;
            out.push((position, self.assign(value, column.ty, &column.name)?));
        }
        Ok(())
    }

    /// Assigns to a part of a column: of its new value if it has one, else of the old one.
    fn assign_part(
        &mut self,
        out: &mut Vec<(usize, Expr)>,
        (position, ident): (usize, &ast::Ident),
        steps: &[AccessExpr],
        value: Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        // `SET a[1] = 5, a[2] = 6` changes both elements.
        let earlier = out.iter().position(|(p, _)| *p == position).map(|at| out.remove(at).1);
        let before = earlier.or_else(|| self.value_before(ident, scope));
        let Some(before) = before else {
            return Err(SqlError::internal("the target of an assignment has no value"));
        };
        let value = self.with_part(before, steps, value, ident, scope)?;
        out.push((position, value));
        Ok(())
    }
}

fn check_assigned_once(
    assigned: &[(usize, Expr)],
    position: usize,
    column: &Column,
) -> SqlResult<()> {
    match assigned.iter().any(|(p, _)| *p == position) {
        true => Err(assigned_twice(column)),
        false => Ok(()),
    }
}

fn check_value_count(columns: usize, values: usize) -> SqlResult<()> {
    match columns == values {
        true => Ok(()),
        false => Err(syntax_error("number of columns does not match number of values")),
    }
}

pub(super) fn assigned_twice(column: &Column) -> SqlError {
    syntax_error(format!("multiple assignments to same column \"{}\"", column.name))
}
