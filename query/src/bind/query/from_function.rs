//! Functions in FROM.

use super::BoundQuery;
use super::call_in_from::{Given, call_in_from};
use super::function_shape::Called;
use super::table_item::too_many_names;
use crate::bind::Binder;
use crate::bind::expr::call_name::CallName;
use crate::bind::scope::{Item, Scope, ScopeColumn, fold};
use crate::bind::syntax::alias_columns;
use crate::plan::expr::ColId;
use crate::plan::rel::{FunctionScan, FunctionSource, Rel};
use sqlparser::ast;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    pub(super) fn function_item(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
        ordinality: bool,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Item>)> {
        let (name, args) = call_in_from(name, args)?;
        self.function_rows(&name, args, ordinality, alias, scope)
    }

    pub(super) fn function_rows(
        &mut self,
        name: &CallName,
        args: Given<'_>,
        ordinality: bool,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Item>)> {
        // Without an alias, the rows go by the function's name.
        let shown = alias.map_or_else(|| name.name.clone(), |a| fold(&a.name));
        let aliases = alias_columns(alias);
        let called = self.called(name, args, &shown, aliases, scope)?;

        // The function may have lost columns since a view was made.
        let count = called.shape.len() + usize::from(ordinality);
        if aliases.len() > count && self.view_depth == 0 {
            return Err(too_many_names(&shown, count, aliases.len()));
        }

        // An SQL function gives way to the query of its body, which does not number its rows. A view reads
        // columns of the function's, whatever its body does.
        let gives_way = !ordinality && self.notes.is_none();
        if let (FunctionSource::Host(function), true) = (&called.source, gives_way)
            && let Some(query) = self.inlined_rows(function, &called.args)?
        {
            return Ok(self.inlined_item(query, called, shown, aliases));
        }
        let is_plain = called.is_plain && !ordinality;
        let rows_of = called.rows_of;

        let ordinal = ordinality.then(|| ("ordinality".to_owned(), SqlType::INT8));
        let shape = called.shape.into_iter().chain(ordinal);
        let (mut columns, visible) = self.function_columns(shape, &shown, aliases);

        // In `SELECT f FROM f()` the name `f` means the value, not a record with one field.
        if is_plain {
            self.facts.plain_functions.extend(&columns);
        }

        // The scan numbers the rows itself.
        let ordinality = if ordinality { columns.pop() } else { None };
        if let Some(row_type) = rows_of {
            self.note_rows_of(row_type, &columns);
        }

        let item = Item::new(shown.clone(), visible);
        self.record_function(called.written, ordinality.is_some(), alias, &item)?;
        let (source, args) = (called.source, called.args);
        let scan = FunctionScan { source, args, alias: shown, columns, ordinality };
        Ok((Rel::Function(scan), vec![item]))
    }

    /// The columns of a call in FROM, and what names see of them.
    fn function_columns(
        &mut self,
        shape: impl Iterator<Item = (String, SqlType)>,
        shown: &str,
        aliases: &[ast::TableAliasColumnDef],
    ) -> (Vec<ColId>, Vec<ScopeColumn>) {
        let count = shape.size_hint().0;
        let (mut columns, mut visible) = (Vec::with_capacity(count), Vec::with_capacity(count));
        for (i, (column, ty)) in shape.enumerate() {
            let name = aliases.get(i).map_or(column, |a| fold(&a.name));
            let id = self.new_column_of(shown, &name, ty);
            columns.push(id);
            visible.push(ScopeColumn::new(name, id, ty));
        }
        (columns, visible)
    }

    /// The query of a function's body in place of the function.
    fn inlined_item(
        &mut self,
        query: BoundQuery,
        called: Called,
        shown: String,
        aliases: &[ast::TableAliasColumnDef],
    ) -> (Rel, Vec<Item>) {
        // The columns keep the ids that the query gives them.
        let column = |(at, ((id, _), (name, ty))): (usize, (&(ColId, _), (String, SqlType)))| {
            let name = aliases.get(at).map_or(name, |alias| fold(&alias.name));
            ScopeColumn::new(name, *id, ty)
        };
        let columns: Vec<ScopeColumn> =
            query.output.iter().zip(called.shape).enumerate().map(column).collect();
        if called.is_plain {
            self.facts.plain_functions.extend(columns.iter().map(|column| column.id));
        }
        let item = Item::new(shown, columns);
        (query.rel, vec![item])
    }
}
