//! Stored expressions and queries, bound again to be printed.

use super::Style;
use super::record::Recorder;
use crate::query::Clause;
use crate::scope::Scope;
use crate::stored::parse_query;
use crate::{BindContext, Binder};
use grammar::ast;
use plan::{BoundStatement, Command, OutputColumn};
use schema::{Condition, Table, View, ViewSource};
use types::{SqlError, SqlResult};

/// A stored expression, which is the context's text. `table`: whose columns it may read.
pub fn print_expression(
    table: Option<&Table>,
    context: &BindContext<'_>,
    style: &Style<'_>,
) -> SqlResult<String> {
    let (mut binder, scope, bound) = bind_stored(table, context)?;
    let bound = binder.decided(bound)?;
    let bound = binder.with_target_fields(bound)?;
    let written = binder.recorded();
    let columns: Vec<_> = scope.columns().map(|column| (column.id, column.name.clone())).collect();
    let table = table.map(|table| table.name.as_str());
    Ok(super::expression(&bound, table, &columns, &written, style))
}

/// The kind of PostgreSQL's root node for the default of a column, or what it is generated from: the context's text.
pub fn default_node_tag(
    table: Option<&Table>,
    ty: types::SqlType,
    context: &BindContext<'_>,
) -> SqlResult<&'static str> {
    let (mut binder, _, bound) = bind_stored(table, context)?;
    Ok(super::node_tag::assigned(&bound, ty, &binder.recorded()))
}

fn bind_stored<'a>(
    table: Option<&Table>,
    context: &'a BindContext<'a>,
) -> SqlResult<(Binder<'a>, Scope<'static>, plan::expr::Expr)> {
    let ast = grammar::parse_expression(context.sql)?;
    let mut binder = Binder::recording(context);
    binder.is_stored = true;

    // The text was checked when it was kept. A select list allows whatever may be in it.
    binder.push_level(Clause::Select);
    let scope = binder.table_scope(table)?;
    let bound = binder.expr(&ast, &scope)?;
    Ok((binder, scope, bound))
}

/// The query of a view as a statement. The view need not be in the catalog.
pub fn bind_view_query(view: &View, context: &BindContext<'_>) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    let (mut rel, item) = binder.view(view, &view.name, &[], None)?;

    binder.finish_plan(&mut rel)?;
    let output = item.columns.into_iter();
    let output = output.map(|column| (column.id, OutputColumn::computed(column.name, column.ty)));

    let (accesses, functions) = binder.accesses.get_mut().take();
    Ok(BoundStatement {
        is_cursor: false,
        options: None,
        rel,
        output: output.collect(),
        params: Vec::new(),
        command: Command::Select,
        columns: std::mem::take(&mut binder.columns),
        explain: None,
        accesses,
        functions,
    })
}

/// For each column of a view the relation and column whose values it shows; zeros for computed ones. The view's
/// query is the context's text.
pub fn view_origins(view: &View, context: &BindContext<'_>) -> SqlResult<Vec<(types::Oid, i16)>> {
    let query = parse_query(context.sql, "a view without a query")?;
    let mut binder = Binder::new(context);
    binder.sources = &view.sources;
    let bound = binder.top_query(&query, &Scope::default())?;
    Ok(bound.output.iter().map(|(_, column)| (column.table_oid, column.attnum)).collect())
}

/// The query of a view, which is the context's text.
pub fn print_view(view: &View, context: &BindContext<'_>, style: &Style<'_>) -> SqlResult<String> {
    let (query, written) = recorded_query(&view.sources, context)?;
    let names: Vec<String> = view.columns.iter().map(|column| column.name.clone()).collect();
    Ok(super::view(&query, &names, &written, style))
}

/// The condition of a policy, which is the context's text.
pub fn print_policy(
    condition: &Condition,
    context: &BindContext<'_>,
    style: &Style<'_>,
) -> SqlResult<String> {
    let (query, written) = recorded_query(&condition.sources, context)?;
    Ok(super::condition(&query, &written, style))
}

/// The query that is the context's text, and what was recorded of it. `sources`: the relations that it
/// names, as they were when it was kept.
fn recorded_query(
    sources: &[ViewSource],
    context: &BindContext<'_>,
) -> SqlResult<(super::tree::Query, super::tree::DeparseInfo)> {
    let query = parse_query(context.sql, "a kept text is no query")?;
    let mut binder = Binder::recording(context);
    binder.sources = sources;
    let query = binder.written_query(&query)?;
    Ok((query, binder.recorded()))
}

impl<'a> Binder<'a> {
    /// A binder that records how the text was written, so that it can be printed.
    pub(crate) fn recording(context: &'a BindContext<'a>) -> Self {
        Binder { recorder: Some(Recorder::default()), ..Binder::new(context) }
    }

    pub(super) fn written_query(&mut self, query: &ast::Query) -> SqlResult<super::tree::Query> {
        self.top_query(query, &Scope::default())?;
        let recorded = self.recorder.as_mut().and_then(Recorder::pop_query);
        recorded.ok_or_else(|| SqlError::internal("nothing was recorded of a query"))
    }

    /// What was recorded, once everything is bound.
    pub(crate) fn recorded(&mut self) -> super::tree::DeparseInfo {
        let recorder = self.recorder.take().unwrap_or_default();
        let mut written = recorder.written;
        written.row_types.clone_from(&self.row_types);
        written
    }
}
