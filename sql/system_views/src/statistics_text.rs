//! CREATE STATISTICS written back as SQL.

use catalog::{Oid, StatisticsExpression, StatisticsObject, Table};
use sql::deparse::index_text::column_list;
use sql::deparse::sql_names::with_schema;
use sql::depend::describe::statistics_object;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;

/// The expressions of a statistics object.
pub(super) fn statistics_expressions(
    view: &StatementContext,
    table: &Table,
    object: &StatisticsObject,
) -> Vec<String> {
    let texts = object.expressions.iter();
    texts.map(|known| expression(view, &known.text, Some(table), false)).collect()
}

/// CREATE STATISTICS, or the columns alone.
pub(super) fn statistics_definition(
    view: &StatementContext,
    oid: Oid,
    whole: bool,
) -> Option<String> {
    let (table, object) = statistics_object(view, oid)?;

    let shown = |known| shown_expression(view, table, known);
    let mut parts: Vec<String> = object.expressions.iter().map(shown).collect();
    if !object.columns.is_empty() {
        parts.insert(0, column_list(view, table, &object.columns));
    }
    let columns = parts.join(", ");
    if !whole {
        return Some(columns);
    }

    // The whole statement, as `pg_dump` writes it.
    let name = with_schema(view, object.schema, &object.name);
    let kinds = kinds_clause(object);
    let relation = view.display_name(table.oid);
    Some(format!("CREATE STATISTICS {name}{kinds} ON {columns} FROM {relation}"))
}

/// An expression as it stands behind ON.
fn shown_expression(
    view: &StatementContext,
    table: &Table,
    known: &StatisticsExpression,
) -> String {
    let text = expression(view, &known.text, Some(table), true);

    // All but calls of functions stand in parentheses.
    let parsed = grammar::parse_expression(&text);
    if parsed.is_ok_and(|expr| expr.looks_like_call()) { text } else { format!("({text})") }
}

/// ` (ndistinct, mcv)`: the kinds of statistics that an object asks for.
fn kinds_clause(object: &StatisticsObject) -> String {
    let words = [('d', "ndistinct"), ('f', "dependencies"), ('m', "mcv")];
    let named = words.iter().filter(|(letter, _)| object.kinds.contains(*letter));
    let kinds: Vec<&str> = named.map(|(_, word)| *word).collect();
    match kinds.len() {
        // All kinds are the default, and a single expression has none.
        0 | 3 => String::new(),
        _ => format!(" ({})", kinds.join(", ")),
    }
}
