//! The query of a view as it is kept.

use crate::copy::creates_table;
use crate::ddl::Ddl;
use crate::ddl::stored::relation_constant;
use crate::session::quote;
use binder::notes::{Meaning, spliced};
use binder::{BindContext, BoundView};
use plan::Command;
use sqlparser::ast::{Query, Statement};
use std::ops::Range;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// Binds the query of a new view: its text as it is kept, and what its names stand for.
    pub(in crate::ddl) fn bind_view(&mut self, query: &Query) -> SqlResult<(String, BoundView)> {
        if creates_table(&query.body) {
            return Err(SqlError::not_supported("views must not contain SELECT INTO"));
        }
        let view = self.view();
        let settings = self.shared.settings();

        // As the user wrote it, so that errors have their place.
        let context = BindContext::new(self.sql, &*view, &settings);
        let statement = Statement::Query(Box::new(query.clone()));
        let bound = binder::bind_definition(&statement, &context)?;

        if bound.command != Command::Select || bound.rel.writes() {
            return Err(SqlError::not_supported(
                "views must not contain data-modifying statements in WITH",
            ));
        }

        // As it is kept.
        let text = readable_text(self.sql, query);
        let Ok(Statement::Query(query)) = grammar::parse_statement(&text) else {
            return Err(cannot_be_kept());
        };
        let context = BindContext::new(&text, &*view, &settings);
        let bound = binder::bind_view(&query, &[], &context).map_err(|_| cannot_be_kept())?;
        let edits: Vec<_> =
            bound.places.iter().filter_map(|(place, what)| kept_as(&text, place, what)).collect();
        Ok((grammar::with_operators(spliced(&text, &edits), &bound.operators), bound))
    }
}

/// The text of a query from which the parser reads the same query again.
fn readable_text(sql: &str, query: &Query) -> String {
    let text = query.to_string();

    // Some forms are read from the user's own text alone.
    match is_read_as(&text, query) {
        true => text,
        false => grammar::defining_query(sql, query).unwrap_or(text),
    }
}

/// How a place of a view's query is kept, if not as it was written.
pub(in crate::ddl) fn kept_as(
    text: &str,
    place: &Range<usize>,
    what: &Meaning,
) -> Option<(Range<usize>, String)> {
    let kept = match what {
        Meaning::Column(_) | Meaning::Source(_) | Meaning::Field(..) => return None,
        Meaning::Literal(value) => crate::session::quote::literal(value),
        // An OID stays the same when the function or type gets another name.
        Meaning::Function(oid, name) => grammar::function_reference(*oid, name),
        Meaning::Type(oid, name) => grammar::type_reference(*oid, name),
        Meaning::Relation(oid) => {
            return Some(relation_constant(text, place, *oid));
        }
        // Columns that a table gets later must not become columns of the view.
        Meaning::Star(columns) => columns.iter().map(column_text).collect::<Vec<_>>().join(", "),
    };
    Some((place.clone(), kept))
}

/// The query has been bound as it was written; its printed form, which is stored, says less.
fn cannot_be_kept() -> SqlError {
    SqlError::not_supported("this form of query is not supported in views")
}

/// A column as a query names it: behind its table, if that has a name.
fn column_text((table, column): &(String, String)) -> String {
    match table.as_str() {
        "" => quote::identifier(column),
        table => format!("{}.{}", quote::identifier(table), quote::identifier(column)),
    }
}

/// True when the parser makes this query of the text.
fn is_read_as(text: &str, query: &Query) -> bool {
    matches!(grammar::parse_statement(text), Ok(Statement::Query(read)) if *read == *query)
}
