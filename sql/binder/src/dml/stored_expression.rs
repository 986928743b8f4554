//! Expressions that the catalog keeps as text: defaults, and the predicates of indexes.

use crate::scope::{Item, Scope};
use crate::virtual_columns::substitute;
use crate::{Binder, unknown_text};
use plan::expr::{ColId, Expr};
use schema::descriptor::{Column, Identity, Table};
use std::borrow::Cow;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// An expression that the catalog keeps as text, over a table's columns.
    pub(crate) fn table_expression(&mut self, sql: &str, scope: &Scope<'_>) -> SqlResult<Expr> {
        let ast = grammar::parse_expression(sql)?;
        // Variables of the code around the statement mean nothing to it.
        let variables = self.variables.take();
        self.view_depth += 1;
        self.accesses.get_mut().paused += 1;
        let mut bound = self
            .in_stored(sql, |binder| binder.expr(&ast, scope))
            .and_then(|bound| self.collate_stored(bound));
        bound.iter_mut().for_each(|bound| substitute(bound, &self.virtual_columns));
        self.accesses.get_mut().paused -= 1;
        self.view_depth -= 1;
        self.variables = variables;
        bound
    }

    /// The same for a condition. `what`: the word by which errors call it.
    pub fn table_condition(&mut self, sql: &str, what: &str, scope: &Scope<'_>) -> SqlResult<Expr> {
        let expr = self.table_expression(sql, scope)?;
        self.in_stored(sql, |binder| binder.boolean(expr, what))
    }

    /// Binds expressions whose functions PostgreSQL would not call in this statement, so that they need no privilege.
    pub(crate) fn uncalled<T>(&mut self, bind: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.accesses.get_mut().mark();
        let bound = self.ignoring_rights(bind);
        self.accesses.get_mut().forget_since(before);
        bound
    }

    /// A default that the catalog keeps as text, as a value for this column.
    pub(super) fn stored_default(&mut self, sql: &str, column: &Column) -> SqlResult<Expr> {
        let expr = self.table_expression(sql, &Scope::default())?;
        self.assign_stored(sql, expr, column)
    }

    /// Converts the value of a stored text for a column, by the casts that the text was bound to.
    pub(crate) fn assign_stored(
        &mut self,
        sql: &str,
        value: Expr,
        column: &Column,
    ) -> SqlResult<Expr> {
        self.in_stored(sql, |binder| binder.assign(value, column.ty, &column.name))
    }

    /// What is true of the rows in the partial indexes of a table, over its columns in a query.
    pub(crate) fn index_predicates(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<(u16, Expr)>> {
        // A text that is only kept or printed needs no index.
        if self.is_kept() || table.indexes.iter().all(|index| index.predicate.is_none()) {
            return Ok(Vec::new());
        }

        let scope = Scope::of(vec![Item::of_table(table, columns)]);

        // The planner may use a partial index if the query's conditions imply these.
        let mut out = Vec::new();
        for index in &table.indexes {
            if let Some(sql) = &index.predicate {
                out.push((index.id, self.table_condition(sql, "WHERE", &scope)?));
            }
        }
        Ok(out)
    }

    /// A column as writes see it: that of a partition has the identity of the table above.
    pub(super) fn written_column<'t>(&self, table: &'t Table, position: usize) -> Cow<'t, Column> {
        let (catalog, column) = (self.context.catalog, &table.columns[position]);
        match table.with_inherited_identity(column, |oid| catalog.table_by_oid(oid)) {
            None => Cow::Borrowed(column),
            Some(column) if catalog.postgres_version().is_18() => Cow::Owned(column),
            // PostgreSQL 15 takes any value there.
            Some(column) => Cow::Owned(Column { identity: Some(Identity::ByDefault), ..column }),
        }
    }

    /// A column's default value; NULL without one.
    pub(crate) fn default_value(&mut self, column: &Column) -> SqlResult<Expr> {
        // The value of a generated column is computed later, from the whole row.
        if column.generated.is_some() {
            return Ok(Expr::null(column.ty));
        }

        let sql = match (&column.default, column.sequence, column.identity) {
            (Some(sql), _, _) => sql.clone(),
            // An identity is no call of the user's, and needs no EXECUTE.
            (None, Some(sequence), Some(_)) => {
                let next = format!("nextval('{sequence}'::regclass)");
                return self.uncalled(|binder| binder.stored_default(&next, column));
            }
            // A column without a default takes that of its domain.
            _ => match types::domain_of(column.ty.oid) {
                Some(domain) => match &domain.default {
                    Some(sql) => sql.clone(),
                    None => return self.implicit(Expr::null(SqlType::UNKNOWN), column.ty),
                },
                None => return self.implicit(type_default(column.ty), column.ty),
            },
        };
        self.stored_default(&sql, column)
    }
}

/// The default of a type that is no domain, as a literal.
fn type_default(ty: SqlType) -> Expr {
    // A base type may have a default of its own, as text.
    let default = types::own_base_type(ty.oid).and_then(|base| base.default.clone());
    default.as_deref().map_or_else(|| Expr::null(SqlType::UNKNOWN), unknown_text)
}
