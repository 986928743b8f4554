//! INSERT in a rule or in the body of a function, bound again to be printed.

use super::Binder;
use super::dml::{RuleRows, rule_table};
use super::printed_parts::{
    printed_name, table_reference, typed_literal, unprintable, without_default,
};
use super::scope::fold;
use crate::print::tree::{Action, Conflict, Inserted};
use catalog::Table;
use sqlparser::ast::{self, Expr, SelectItem, SetExpr, TableObject};
use types::SqlResult;

impl Binder<'_> {
    pub(super) fn written_insert(
        &mut self,
        insert: &ast::Insert,
        rows: &RuleRows,
    ) -> SqlResult<Action> {
        let TableObject::TableName(name) = &insert.table else { return Err(unprintable()) };
        let (found, _) = self.target_relation(name)?;
        let table = rule_table(&found).ok_or_else(unprintable)?;
        let mut columns = Vec::with_capacity(insert.columns.len());
        for column in &insert.columns {
            columns.push(self.present_name(name, &table, printed_name(column)?)?);
        }

        let (source, width) = match &insert.source {
            None => (Inserted::Default, 0),
            Some(query) => self.written_source(query, &table, &columns, rows)?,
        };

        // PostgreSQL names the columns even where the statement does not.
        if columns.is_empty() {
            columns = table.visible_columns().take(width).map(|c| c.name.clone()).collect();
        }
        let alias = insert.table_alias.as_ref().map(|alias| fold(&alias.alias));
        let conflict = self.insert_conflict(insert, name, &table, rows)?;
        let returning = match &insert.returning {
            None => None,
            // RETURNING is bound as the select list of a query over the target.
            some => self.written_returning(some.as_ref(), table_reference(name, None)?, rows)?,
        };

        let overriding = overriding_words(insert);
        let relation = table.oid;
        Ok(Action::Insert { relation, alias, columns, overriding, source, conflict, returning })
    }

    fn insert_conflict(
        &mut self,
        insert: &ast::Insert,
        name: &ast::ObjectName,
        table: &Table,
        rows: &RuleRows,
    ) -> SqlResult<Option<Conflict>> {
        Ok(match &insert.on {
            None => None,
            Some(ast::OnInsert::OnConflict(on)) => {
                let target = (name, insert.table_alias.as_ref().map(|alias| &alias.alias));
                Some(self.written_conflict(on, target, table, rows)?)
            }
            Some(_) => return Err(unprintable()),
        })
    }

    /// The rows of an INSERT, and how many columns they have.
    fn written_source(
        &mut self,
        query: &ast::Query,
        table: &Table,
        columns: &[String],
        rows: &RuleRows,
    ) -> SqlResult<(Inserted, usize)> {
        match query.body.as_ref() {
            SetExpr::Values(values) if values.rows.len() == 1 => {
                self.written_row(&values.rows[0].content, table, columns, rows)
            }
            _ => {
                self.given = Some(rows.clone());
                let query = self.undecided(|inner| inner.written_query(query))?;
                let width = query.width();
                Ok((Inserted::Rows(query), width))
            }
        }
    }

    /// The one row of `VALUES (…)`.
    fn written_row(
        &mut self,
        row: &[Expr],
        table: &Table,
        columns: &[String],
        rows: &RuleRows,
    ) -> SqlResult<(Inserted, usize)> {
        let names = match columns {
            [] => table.visible_columns().map(|c| c.name.clone()).collect(),
            named => named.to_vec(),
        };

        // No query can have the word DEFAULT, so its places are remembered.
        let (values, defaults): (Vec<Expr>, Vec<bool>) = row
            .iter()
            .enumerate()
            .map(|(at, value)| {
                let column = names.get(at).and_then(|name| table.column_named(name));
                let (value, is_default) = without_default(value);
                (typed_literal(value, column.map(|column| column.ty)), is_default)
            })
            .unzip();

        let width = values.len();
        let values = values.into_iter().map(SelectItem::UnnamedExpr).collect();
        let query = self.parts_as_query(values, Vec::new(), None, rows)?;
        Ok((Inserted::Row(query, defaults), width))
    }
}

fn overriding_words(insert: &ast::Insert) -> &'static str {
    match &insert.overriding {
        None => "",
        Some(ast::InsertOverriding::System) => "OVERRIDING SYSTEM VALUE ",
        Some(ast::InsertOverriding::User) => "OVERRIDING USER VALUE ",
    }
}
