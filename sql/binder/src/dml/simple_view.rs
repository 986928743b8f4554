//! Views that stand for the rows of one relation, so that statements can write to them.

use super::result_relation::{CommandType, Layer, ResultRelation};
use super::rule_rows::rule_table;
use crate::columns::{column_numbers, view_numbers};
use crate::scope::ScopeColumn;
use crate::stored::view_query;
use crate::syntax::first_table;
use crate::{BindContext, Binder};
use grammar::ast::{self, SetExpr, TableFactor};
use plan::catalog_view::Relation;
use schema::{Column, Oid, Table, TableKind, View};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// Which columns of a view can be written; none if its rows cannot be changed.
pub fn updatable_columns(schema: &str, view: &str, context: &BindContext<'_>) -> Vec<bool> {
    let parts = [schema, view].map(|part| ast::Ident::with_quote('"', part));
    let name = ast::ObjectName::from(parts.to_vec());
    match Binder::new(context).written(&name, CommandType::Update) {
        Ok(written) => written.columns.iter().map(|(_, position)| position.is_some()).collect(),
        Err(_) => Vec::new(),
    }
}

/// The relation whose rows a view shows, if it is one, and for each column of the view its place among those
/// of the relation.
pub fn shown_relation(
    view: &Arc<View>,
    context: &BindContext<'_>,
) -> Option<(Oid, Vec<Option<usize>>)> {
    let mut binder = Binder::new(context);
    let select = simple_select(view).ok()?.ok()?;
    let below = binder.inside_view(view, |inner| inner.only_source(&select)).ok()?;
    let table = rule_table(&below)?;
    let (item, _) = binder.row_columns(&table, &table.name).ok()?;
    let numbers = column_numbers(&table);
    let layer = Layer { view: view.clone(), select, places: Vec::new() };
    let shown = binder.layer(CommandType::Update, &layer, &item, &numbers).ok()?.item;
    let place = |column: &ScopeColumn| item.columns.iter().position(|known| known.id == column.id);
    Some((table.oid, shown.columns.iter().map(place).collect()))
}

impl Binder<'_> {
    /// Finds out which columns of the views are the table's.
    pub(super) fn place_columns(&mut self, written: &mut ResultRelation) -> SqlResult<()> {
        // Nothing of the row is used but its names: what its expressions ask for is forgotten.
        let marks = self.marks.len();
        let (mut item, ids) = self.row_columns(&written.table, &written.name)?;
        let mut numbers = column_numbers(&written.table);
        for at in 0..written.layers.len() {
            item = self.layer(written.verb, &written.layers[at], &item, &numbers)?.item;
            numbers = view_numbers(&item);
            let position = |column: &ScopeColumn| ids.iter().position(|id| *id == column.id);
            written.layers[at].places = item.columns.iter().map(position).collect();
        }

        self.marks.truncate(marks);
        let names = item.columns.into_iter().map(|column| column.name);
        let places = written.layers.last().map(|layer| layer.places.clone()).unwrap_or_default();
        written.columns = names.zip(places).collect();
        Ok(())
    }

    /// The one relation that a view's query reads.
    pub(super) fn only_source(&self, select: &ast::Select) -> SqlResult<Relation> {
        let Some(ast::TableRef { name, .. }) = first_table(select) else {
            return Err(SqlError::internal("a view without a table"));
        };
        let (schema, relation, span) = self.relation_name(name)?;
        match self.known_relation(schema.as_deref(), &relation) {
            Some(found) => Ok(found),
            None => self.find_relation(schema.as_deref(), &relation, span),
        }
    }
}

/// `FROM ONLY t`.
pub(super) fn reads_only(select: &ast::Select) -> bool {
    first_table(select).is_some_and(|table| table.only)
}

/// A table that stands for the rows of a view: nothing is stored in it.
pub fn rows_of(view: &View) -> Arc<Table> {
    let mut table = Table::new(view.header.clone(), TableKind::Virtual);
    let columns = (1i16..).zip(&view.columns);
    let column = |(at, c): (i16, &schema::ViewColumn)| Column {
        default: c.default.clone(),
        ..Column::new(at as u32, at, &c.name, c.ty)
    };
    table.columns = columns.map(column).collect();
    table.triggers.clone_from(&view.triggers);
    Arc::new(table)
}

const NOT_ONE_TABLE: &str = "that do not select from a single table or view";

/// The SELECT of a view over one relation, or why the view is more than that.
#[allow(clippy::type_complexity)]
pub(super) fn simple_select(view: &View) -> SqlResult<Result<Box<ast::Select>, &'static str>> {
    let ast::Query { with, body, limit, offset, .. } = *view_query(view)?;
    let select = match *body {
        SetExpr::Select(select) => select,
        SetExpr::SetOperation { .. } => {
            return Ok(Err("containing UNION, INTERSECT, or EXCEPT"));
        }
        // For example `CREATE VIEW v AS VALUES (1)`.
        _ => return Ok(Err(NOT_ONE_TABLE)),
    };

    let is_limited = limit.is_some() || offset.is_some();
    Ok(match refusal(&select, with.is_some(), is_limited) {
        Some(reason) => Err(reason),
        None => Ok(select),
    })
}

/// Why the rows of a SELECT are not those of one relation.
fn refusal(select: &ast::Select, has_with: bool, is_limited: bool) -> Option<&'static str> {
    // Rows of a function cannot be written to.
    let is_one_table = match select.from.as_slice() {
        [from] => matches!(from.relation, TableFactor::Table { .. }) && from.joins.is_empty(),
        _ => false,
    };
    let is_sampled = is_one_table
        && matches!(select.from[0].relation, TableFactor::Table { sample: Some(_), .. });

    // As in PostgreSQL, the first reason that applies is told.
    let reasons = [
        (select.distinct.is_some(), "containing DISTINCT"),
        (!select.group_by.is_empty(), "containing GROUP BY"),
        (select.having.is_some(), "containing HAVING"),
        (has_with, "containing WITH"),
        (is_limited, "containing LIMIT or OFFSET"),
        (!is_one_table, NOT_ONE_TABLE),
        (is_sampled, "containing TABLESAMPLE"),
    ];

    reasons.into_iter().find(|(applies, _)| *applies).map(|(_, reason)| reason)
}
