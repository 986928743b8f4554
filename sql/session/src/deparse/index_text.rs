//! CREATE INDEX written back as SQL.

use super::sql_names::relation_name;
use crate::common::quote;
use crate::deparse::sql_names::schema_name;
use crate::resolve::operator_class::{default_class, operator_class_name};
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::expression;
use base::codec::Direction;
use binder::output_name;
use catalog::{Column, ColumnId, Index, Oid, Table};
use grammar::utility::definition::DefinedKind;

/// CREATE INDEX as `pg_get_indexdef` prints it; `pretty` for people: no schema and no parentheses
/// where none are needed.
pub fn index_definition(
    view: &StatementContext,
    table: &Table,
    index: &Index,
    pretty: bool,
) -> String {
    let relation = relation_name(view, &table.header, pretty);
    let mut out = format!(
        "CREATE {}INDEX {} ON {}{relation} USING {} ({})",
        if index.is_key() { "UNIQUE " } else { "" },
        view.quoted(&index.name),
        // The indexes of partitions have statements of their own.
        if table.is_partitioned() { "ONLY " } else { "" },
        view.quoted(index.method.name()),
        key_text(view, table, index, pretty)
    );

    // What is usual is left out, as in PostgreSQL.
    out.push_str(&include_clause(view, table, index));
    if index.nulls_not_distinct {
        out.push_str(" NULLS NOT DISTINCT");
    }

    out.push_str(&options_clause(view, index));
    if let Some(predicate) = &index.predicate {
        out.push_str(&format!(" WHERE {}", expression(view, predicate, Some(table), pretty)));
    }
    out
}

/// An index by its OID: the whole statement, or its column with this number.
pub fn index_part(
    view: &StatementContext,
    oid: Oid,
    element: Option<i64>,
    pretty: bool,
) -> Option<String> {
    let (table, index) = view.catalog.index(oid)?;
    match element {
        None | Some(0) => Some(index_definition(view, table, index, pretty)),
        Some(number) => {
            let keys = index.columns.iter().map(|key| &key.column);
            let column = keys.chain(&index.include).nth(usize::try_from(number - 1).ok()?)?;
            Some(key_name(view, table, table.column(*column)?, pretty))
        }
    }
}

fn key_text(view: &StatementContext, table: &Table, index: &Index, pretty: bool) -> String {
    let places = 0..index.columns.len();
    let columns = places.filter_map(|place| key_element(view, table, (index, place), pretty));
    columns.collect::<Vec<_>>().join(", ")
}

/// An element of an index's key, with what differs from the usual.
pub fn key_element(
    view: &StatementContext,
    table: &Table,
    (index, place): (&Index, usize),
    pretty: bool,
) -> Option<String> {
    let key = index.columns.get(place)?;
    let column = table.column(key.column)?;
    let mut out = key_name(view, table, column, pretty);

    // Earlier releases kept a named collation only in the expression.
    let is_written = key.collation == 0 && column.is_hidden && column.name.contains(" COLLATE ");
    if !is_written && Some(key.collation) != implicit_collation(view, table, column) {
        let shown = view.shown_defined(
            DefinedKind::Collation,
            view.effective_collation(key.collation, column.ty.oid),
        );
        out.push_str(&format!(" COLLATE {}", shown.unwrap_or_default()));
    }

    // Options need their class in front of them, even the default one.
    let options = index.options_of_class(place);
    let class = match index.class(place) {
        0 if !options.is_empty() => default_class(index.method, column.ty),
        class => class,
    };
    if let Some((class, extension)) = operator_class_name(class) {
        out.push_str(&format!(" {}{class}", class_prefix(view, extension)));
        out.extend(option_list(view, options).map(|list| format!(" ({list})")));
    }

    // NULL counts as larger than every value, so only the other place for it is written.
    out.push_str(match (key.direction, key.has_nulls_apart) {
        (Direction::Asc, false) => "",
        (Direction::Asc, true) => " NULLS FIRST",
        (Direction::Desc, false) => " DESC",
        (Direction::Desc, true) => " DESC NULLS LAST",
    });
    Some(out)
}

/// ` WITH (fillfactor='70')`, or nothing.
pub fn options_clause(view: &StatementContext, index: &Index) -> String {
    option_list(view, &index.options).map_or_else(String::new, |list| format!(" WITH ({list})"))
}

fn option_list(view: &StatementContext, options: &[String]) -> Option<String> {
    let shown: Vec<String> = options.iter().map(|option| shown_option(view, option)).collect();
    (!shown.is_empty()).then(|| shown.join(", "))
}

/// The collation that a key has unless the index names one; `None` if those of an expression conflict.
fn implicit_collation(view: &StatementContext, table: &Table, column: &Column) -> Option<Oid> {
    let is_derived = column.is_hidden && view.effective_collation(0, column.ty.oid) != 0;
    let Some(stored) = column.generated.as_ref().filter(|_| is_derived) else {
        return Some(column.collation);
    };

    let settings = types::Settings::default();
    let context = view.bind_context(stored, &settings);
    grammar::parse_expression(stored)
        .and_then(|expr| binder::collation_of_stored(&expr, table, &context))
        .unwrap_or(Some(column.collation))
}

/// `schema.` for an operator class of an extension that the search path leaves out; else nothing.
fn class_prefix(view: &StatementContext, extension: &str) -> String {
    // A class of an extension is in its schema.
    let extension = view.catalog.extension(view.shared.database, extension);
    let hidden = extension.filter(|extension| !view.path.contains(&extension.schema));
    let schema = hidden.map(|extension| schema_name(view, extension.schema));
    schema.map_or_else(String::new, |name| view.quoted(name) + ".")
}

/// `fillfactor=70` as `fillfactor='70'`.
fn shown_option(view: &StatementContext, option: &str) -> String {
    let (name, value) = option.split_once('=').unwrap_or((option, ""));
    match view.quoted(value) == value {
        true => format!("{name}={value}"),
        false => format!("{name}={}", quote::literal(value)),
    }
}

/// A key column as definitions name it: an expression stands for itself.
fn key_name(view: &StatementContext, table: &Table, column: &Column, pretty: bool) -> String {
    let Some(stored) = column.generated.as_ref().filter(|_| column.is_hidden) else {
        return view.quoted(&column.name);
    };
    let text = expression(view, stored, Some(table), pretty);
    // The column is called like its expression: anything but a call has parentheses around it.
    // `(a AT TIME ZONE b)` is a call that brings its own.
    let is_call = || grammar::parse_expression(stored).is_ok_and(|expr| expr.looks_like_call());
    if column.name.starts_with('(') && !is_call() { format!("({text})") } else { text }
}

pub fn column_list(view: &StatementContext, table: &Table, columns: &[ColumnId]) -> String {
    let names: Vec<String> =
        columns.iter().filter_map(|id| Some(view.quoted(&table.column(*id)?.name))).collect();
    names.join(", ")
}

/// ` INCLUDE (a, b)`; empty for an index without such columns.
pub fn include_clause(view: &StatementContext, table: &Table, index: &Index) -> String {
    match index.include.as_slice() {
        [] => String::new(),
        columns => format!(" INCLUDE ({})", column_list(view, table, columns)),
    }
}

/// What the columns of an index are called: like those of the table, or as an output column with the
/// expression would be.
pub fn index_column_names(
    table: &Table,
    columns: impl Iterator<Item = catalog::ColumnId>,
) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for column in columns.filter_map(|id| table.column(id)) {
        let name = match column.is_hidden {
            // The name of a hidden column is the text of its expression.
            true => expression_name(&column.name),
            false => column.name.clone(),
        };

        // `CREATE INDEX ON t ((a + b), (a - b))` has the columns `expr` and `expr1`.
        let numbered = (1..).map(|number| format!("{name}{number}"));
        let mut free = std::iter::once(name.clone()).chain(numbered);
        let free = free.find(|name| !names.contains(name));
        names.push(free.unwrap_or(name));
    }
    names
}

/// What an index calls its column for an expression.
fn expression_name(text: &str) -> String {
    match grammar::parse_expression(text).map(|expr| output_name(&expr)) {
        Ok(name) if name != "?column?" => name,
        _ => "expr".to_owned(),
    }
}
