//! Expressions that the catalog keeps as text: defaults, and the predicates of indexes.

use crate::bind::Binder;
use crate::bind::scope::{Item, Scope, ScopeColumn};
use crate::plan::expr::{ColId, Expr};
use catalog::descriptor::{Column, Table};
use types::{Datum, SqlResult, SqlType};

impl Binder<'_> {
    /// An expression that the catalog keeps as text, over a table's columns.
    pub(in crate::bind) fn table_expression(
        &mut self,
        sql: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ast = grammar::parse_expression(sql)?;
        // Variables of the code around the statement mean nothing to it, and its places are not those of the
        // statement's text.
        let (variables, notes) = (self.variables.take(), self.notes.take());
        let outer = std::mem::replace(&mut self.is_stored, true);
        self.view_depth += 1;
        self.accesses.get_mut().paused += 1;
        let bound = self.expr(&ast, scope);
        self.accesses.get_mut().paused -= 1;
        self.view_depth -= 1;
        self.is_stored = outer;
        (self.variables, self.notes) = (variables, notes);
        bound
    }

    /// What is true of the rows in the partial indexes of a table, over its columns in a query.
    pub(in crate::bind) fn index_predicates(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<(u16, Expr)>> {
        // A text that is only kept or printed needs no index.
        if self.is_kept() || table.indexes.iter().all(|index| index.predicate.is_none()) {
            return Ok(Vec::new());
        }

        let visible = columns.iter().filter(|(_, at)| table.columns[*at].is_visible());
        let column = |(id, at): &(ColId, usize)| {
            let (name, ty) = (table.columns[*at].name.clone(), table.columns[*at].ty);
            ScopeColumn::new(name, *id, ty)
        };
        let item = Item {
            name: table.name.clone(),
            schema: None,
            columns: visible.map(column).collect(),
            qualified_only: false,
            table: Some(table.oid),
            view: None,
        };
        let scope = Scope { items: vec![item], ..Scope::default() };

        // The planner may use a partial index if the query's conditions imply these.
        let mut out = Vec::new();
        for index in &table.indexes {
            if let Some(sql) = &index.predicate {
                let expr = self.table_expression(sql, &scope)?;
                out.push((index.id, self.boolean(expr, "WHERE")?));
            }
        }
        Ok(out)
    }

    /// A column's default value; NULL without one.
    pub(in crate::bind) fn default_value(&mut self, column: &Column) -> SqlResult<Expr> {
        // The value of a generated column is computed later, from the whole row.
        if column.generated.is_some() {
            return Ok(Expr::null(column.ty));
        }

        let sql = match (&column.default, column.sequence, column.identity) {
            (Some(sql), _, _) => sql.clone(),
            (None, Some(sequence), Some(_)) => format!("nextval('{sequence}'::regclass)"),
            // A column without a default takes that of its domain.
            _ => match types::domain_of(column.ty.oid) {
                Some(domain) => match &domain.default {
                    Some(sql) => sql.clone(),
                    None => return self.implicit(Expr::null(SqlType::UNKNOWN), column.ty),
                },
                None => {
                    // A base type may have a default of its own, as text.
                    let base = types::own_base_type(column.ty.oid);
                    let default = base.and_then(|base| base.default.as_deref());
                    let text = default.map_or(Datum::Null, |text| Datum::Text(text.into()));
                    let literal = Expr::constant(text, SqlType::UNKNOWN);
                    return self.implicit(literal, column.ty);
                }
            },
        };
        let expr = self.table_expression(&sql, &Scope::default())?;
        self.assign(expr, column.ty, &column.name)
    }
}
