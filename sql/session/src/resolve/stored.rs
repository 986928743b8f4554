//! Expressions that tables keep as text, with their columns by number.

use super::statement_context::StatementContext;
use crate::common::quote;
use crate::deparse::sql_names::with_schema;
use binder::BindContext;
use binder::deparse::Style;
use catalog::{
    CatalogSnapshot, Column, ColumnId, Condition, Function, FunctionVolatility, Oid, Table, View,
    ViewColumn,
};
use functions::Volatility;
use functions::postgres::Proc;
use grammar::{References, expression_reference, referenced_columns};
use plan::CatalogView;
use plan::catalog_view::{HostFunction, UserOperator};
use std::sync::Arc;
use types::cast::CastContext;
use types::{Settings, SqlResult, SqlType};

/// The columns of the table that a stored expression reads, each once.
pub fn columns_in(stored: &str, table: &Table) -> Vec<ColumnId> {
    let column = |attnum: i16| table.columns.iter().find(|c| c.attnum == attnum).map(|c| c.id);
    referenced_columns(stored).into_iter().filter_map(column).collect()
}

/// A stored expression as PostgreSQL prints it. `table`: whose columns it may read.
pub fn expression_text(
    view: &StatementContext,
    stored: &str,
    table: Option<&Table>,
    is_pretty: bool,
) -> SqlResult<String> {
    with_style(view, is_pretty, 0, |style| {
        // It was written under these settings, and is shown under those of the session.
        let settings = Settings::default();
        binder::print_expression(table, &view.bind_context(stored, &settings), style)
    })
}

/// A stored expression for one of the server's own queries over its table. The session's search path could give its
/// printed form another meaning.
pub fn query_text(view: &StatementContext, stored: &str, table: &Table) -> SqlResult<String> {
    match grammar::Bindings::of(stored) {
        Some(_) => Ok(format!("({stored})")),
        None => expression_text(view, stored, Some(table), false),
    }
}

/// What the hidden column of an indexed expression holds, for such a query.
pub fn computed_text(table: &Table, column: &Column) -> String {
    let value = expression_reference(column.generated.as_deref().unwrap_or_default());
    match table.predicate_of(column) {
        Some(predicate) => {
            format!("CASE WHEN ({}) THEN ({value}) END", expression_reference(predicate))
        }
        None => value,
    }
}

/// A stored expression of `owner` for a query over a relative, which has its columns under the same names.
pub fn inherited_text(stored: &str, owner: &Table, relative: &Table) -> SqlResult<String> {
    let number = |attnum| {
        let column = owner.columns.iter().find(|own| own.attnum == attnum)?;
        Some(relative.column_named(&column.name)?.attnum)
    };
    let text =
        grammar::renumbered(stored, number).ok_or_else(crate::state::errors::catalog_changed)?;
    Ok(expression_reference(&text))
}

/// The condition of a policy as PostgreSQL prints it.
pub fn policy_text(view: &StatementContext, condition: &Condition) -> String {
    let text = with_style(view, false, 0, |style| {
        let settings = Settings::default();
        let catalog = view.with_search_path(&condition.search_path);
        let sql = &condition.query;
        let context = BindContext::new(sql, &*catalog, &settings);
        binder::print_policy(condition, &context, style)
    });
    text.unwrap_or_else(|_| condition.query.clone())
}

/// Runs `print` with the look that texts have in this session.
pub fn with_style<T>(
    view: &StatementContext,
    is_pretty: bool,
    wrap: usize,
    print: impl FnOnce(&Style<'_>) -> T,
) -> T {
    let mut settings = view.shared.settings();
    let names =
        StatementContext::new(view.shared.clone(), view.catalog.clone(), view.path_names.clone());
    settings.names = Some(types::Names(Arc::new(names)));
    let relation = |oid| view.display_name(oid);
    let is_in_path = |function: &HostFunction| is_found_first(view, function);
    let operator_schema =
        |symbol: &str, operands, function| operator_schema(view, symbol, operands, function);

    print(&Style {
        settings: &settings,
        relation: &relation,
        is_in_path: &is_in_path,
        is_overloaded: &|proc, actual| is_overloaded(view, proc, actual),
        operator_schema: &operator_schema,
        is_pretty,
        wrap,
    })
}

/// The schema of an operator, unless the search path finds it first.
pub(crate) fn operator_schema(
    view: &StatementContext,
    symbol: &str,
    operands: [Oid; 2],
    function: Option<Oid>,
) -> Option<String> {
    let plain = operands.map(|ty| types::plain_type(SqlType::new(ty)).oid);
    let visible = view.operators(None, symbol);
    let first_for = |types: [Oid; 2]| visible.iter().find(|op| [op.left, op.right] == types);

    // PostgreSQL's own operators come first, unless the path says otherwise.
    let is_built_in = plain.iter().all(|ty| *ty <= types::BUILT_IN_MAX)
        && functions::operator(symbol, plain[0], plain[1]).is_some();
    let wins = |op: &&UserOperator| {
        !is_built_in || view.schema_name(op.schema).is_some_and(|own| view.is_before_built_in(&own))
    };
    if function.is_none()
        && plain.iter().all(|ty| types::code_of(*ty) == *ty && types::own_base_type(*ty).is_none())
    {
        return first_for(plain).filter(wins).map(|_| "pg_catalog".to_owned());
    }

    let is_meant = |known: &UserOperator| match function {
        Some(function) => known.function == function,
        None => [known.left, known.right].map(types::code_of) == plain.map(types::code_of),
    };
    let found = view.all_operators(symbol).into_iter().find(is_meant)?;
    let first = first_for(plain).or_else(|| first_for([found.left, found.right])).filter(wins);
    view.schema_name(found.schema).filter(|_| !first.is_some_and(is_meant))
}

/// Whether a function on the search path competes with a built-in one for arguments of these types.
fn is_overloaded(view: &StatementContext, proc: &Proc, actual: &[Oid]) -> bool {
    let fits = |(from, to): (&Oid, &Oid)| binder::can_coerce(*from, *to, CastContext::Implicit);
    let mut named =
        view.path.iter().flat_map(|schema| view.catalog.functions_named(*schema, proc.name));
    named.any(|other| match other.argument_types() {
        // One that is newer than PostgreSQL 15 gives way to all of users.
        _ if proc.is_newer => true,
        types if types[..] == proc.args[..] => {
            view.schema_name(other.schema).is_some_and(|own| view.is_before_built_in(&own))
        }
        types => {
            *actual != proc.args[..]
                && types.len() == actual.len()
                && actual.iter().zip(&types).all(fits)
        }
    })
}

/// Whether a function can be shown without its schema.
fn is_found_first(view: &StatementContext, function: &HostFunction) -> bool {
    let Some(own) = view.catalog.function(function.oid) else { return false };

    // No other function with the same arguments may come before it on the path.
    // Temporary functions are never found by the path.
    let temporary = view.schema_oid("pg_temp");
    let schemas = view.path.iter().filter(|schema| Some(**schema) != temporary);
    let mut named = schemas.flat_map(|s| view.catalog.functions_named(*s, &own.name));
    let first = named.find(|other| other.argument_types() == own.argument_types());

    // A built-in function is found first unless the path says otherwise.
    let is_hidden = has_built_in_like(own) && !view.is_before_built_in(&function.schema);
    let is_taken_for_aggregate = !function.is_aggregate()
        && ::functions::aggregates(&own.name).iter().any(|known| !known.is_newer());
    first.is_some_and(|first| first.oid == own.oid) && !is_hidden && !is_taken_for_aggregate
}

/// True when a built-in function has the same name and arguments.
fn has_built_in_like(function: &Function) -> bool {
    let types = function.argument_types();
    let mut built_in = ::functions::lookup(&function.name).iter();
    built_in
        .any(|known| known.proc.is_some() && !known.is_newer() && known.args == types.as_slice())
}

/// True for defaults that may differ from row to row: they call volatile functions, or operators of users.
pub fn is_volatile(default: &str, catalog: &CatalogSnapshot) -> bool {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    let mut words = default.split(|c| !is_name(c)).filter(|word| !word.is_empty());

    let References { functions, operators, .. } = References::of(default);
    let is_declared_volatile = |oid: &Oid| {
        catalog.function(*oid).is_none_or(|found| found.volatility == FunctionVolatility::Volatile)
    };
    functions.iter().any(is_declared_volatile)
        || !operators.is_empty()
        || words.any(names_volatile_function)
}

/// True for the name of a built-in function that is volatile.
fn names_volatile_function(word: &str) -> bool {
    let named = functions::lookup(&word.to_ascii_lowercase());
    named.iter().any(|function| function.volatility == Volatility::Volatile)
}

/// The default of a SERIAL column. It names the sequence by OID, so that renaming it changes
/// nothing.
pub fn next_value_of(sequence: Oid) -> String {
    format!("nextval('{sequence}'::regclass)")
}

/// The view that a materialised one would be without its rows.
pub fn defining_view(table: &Table) -> Option<View> {
    let materialized = table.materialized.as_ref()?;
    let columns = table.visible_columns().map(|c| ViewColumn::new(&*c.name, c.ty)).collect();
    Some(View {
        header: table.header.clone(),
        query: materialized.query.clone(),
        search_path: materialized.search_path.clone(),
        sources: materialized.sources.clone(),
        columns,
        rule_oid: materialized.rule_oid,
        ..View::default()
    })
}

/// A stored expression as `pg_get_expr` prints it; the text that is kept, if it cannot be read any more.
pub fn expression(
    view: &StatementContext,
    stored: &str,
    table: Option<&Table>,
    is_pretty: bool,
) -> String {
    let text = expression_text(view, stored, table, is_pretty);
    text.unwrap_or_else(|_| unprinted(view, stored, &[]))
}

/// The kind of node that PostgreSQL has at the root of the default of a column of this type.
pub fn default_node_tag(
    view: &StatementContext,
    stored: &str,
    table: Option<&Table>,
    ty: types::SqlType,
) -> SqlResult<&'static str> {
    binder::default_node_tag(table, ty, &view.bind_context(stored, &Settings::default()))
}

/// A kept statement of a form that the printer does not know, with names that the session's search path finds.
pub fn unprinted(view: &StatementContext, text: &str, sources: &[catalog::ViewSource]) -> String {
    let by_name = |name: &str| {
        let source = sources.iter().find(|own| own.qualifier.is_none() && own.name == name)?;
        Some(view.display_name(source.oid))
    };
    let text =
        grammar::with_relations(text, by_name, |oid| quote::literal(&view.display_name(oid)));
    grammar::with_names(&text, |oid, name| present_name(view, oid, name))
}

/// The name that an object has now, with its schema; the kept one if the catalog does not have it.
fn present_name(view: &StatementContext, oid: Oid, kept: &str) -> String {
    if let Some(ty) = binder::referenced_reg_type(kept) {
        let name = crate::resolve::reg::name(view, ty, oid);
        return quote::literal(&name.unwrap_or_else(|| oid.to_string()));
    }
    match view.catalog.object_with(oid).filter(|object| object.oid() == oid) {
        Some(object) => with_schema(view, object.header().schema, object.name()),
        None => quote::identifier(kept),
    }
}
