//! What EXCLUDE constraints ask of the session: the queries for rows that conflict.

use super::referential::plan_text;
use crate::access::ServerQuery;
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::operator_schema;
use catalog::{Cast, Column, Index, Oid, Operator, Table, Type, TypeBody};
use grammar::{References, expression_reference};
use plan::catalog_view::UserOperator;
use plan::{CatalogView, Plan};
use std::sync::Arc;
use types::SqlResult;

/// Plans the query for rows that conflict with another one, whose values are its parameters.
pub(crate) fn plan_query(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> SqlResult<Arc<Plan>> {
    view.check_exclusion(table, index)?;
    let elements = elements(table, index);

    // The operators of the constraint say which rows conflict, as `&&` in EXCLUDE USING gist
    // (during WITH &&).
    let mut conditions: Vec<String> = elements
        .iter()
        .zip(query_operators(view, table, index))
        .enumerate()
        .map(|(at, (element, operator))| format!("{element} {operator} ${}", at + 1))
        .collect();

    // A constraint with WHERE compares only the rows for which that is true.
    if let Some(predicate) = &index.predicate {
        conditions.push(expression_reference(predicate));
    }

    // The new row may be found too, so a second one is asked for.
    let sql = format!(
        "SELECT ctid, {} FROM ONLY {} WHERE {} LIMIT 2",
        elements.join(", "),
        view.display_name(table.oid),
        conditions.join(" AND ")
    );

    let types: Vec<Oid> = key_columns(table, index).map(|column| column.ty.oid).collect();
    plan_text(view, ServerQuery::new(&sql, &[table.oid]).with_params(&types), view.role)
}

/// Plans the comparison of two rows, whose values are its parameters.
pub(crate) fn plan_test(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> SqlResult<Arc<Plan>> {
    view.check_exclusion(table, index)?;
    let types: Vec<Oid> = key_columns(table, index).map(|column| column.ty.oid).collect();
    let condition =
        |(at, operator): (usize, String)| format!("${at} {operator} ${}", types.len() + at);
    let conditions: Vec<String> =
        (1..).zip(query_operators(view, table, index)).map(condition).collect();
    let (sql, types) = (format!("SELECT 1 WHERE {}", conditions.join(" AND ")), types.repeat(2));
    plan_text(view, ServerQuery::new(&sql, &[table.oid]).with_params(&types), view.role)
}

/// Plans the predicate of a constraint, for an [`executor::RowExpr`].
pub(crate) fn plan_predicate(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> SqlResult<Arc<Plan>> {
    view.check_exclusion(table, index)?;
    let predicate = expression_reference(index.predicate.as_deref().unwrap_or("true"));
    let sql = format!("SELECT {predicate} FROM ONLY {}", view.display_name(table.oid));
    plan_text(view, ServerQuery::new(&sql, &[table.oid]), view.role)
}

/// The functions, operators and types by which checking a constraint may run code of users.
pub(crate) fn code_of(view: &StatementContext, table: &Table, index: &Index) -> Vec<Oid> {
    let operators = meanings(view, table, index).filter_map(|(_, _, own)| own);
    let mut code: Vec<Oid> = operators.flat_map(|op| [op.oid, op.function]).collect();

    // A type may bring checks, unless it is an enum, and casts.
    let is_enum = |ty: &Oid| {
        view.catalog.get::<Type>(*ty).is_some_and(|own| matches!(own.body, TypeBody::Enum(_)))
    };
    let computed = key_columns(table, index).filter(|key| key.is_hidden);
    let texts = computed.filter_map(|key| key.generated.as_deref());
    for named in texts.chain(index.predicate.as_deref()).map(References::of) {
        let is_used =
            |ty: Oid| named.types.contains(&ty) || table.columns.iter().any(|own| own.ty.oid == ty);
        let casts = view.catalog.all::<Cast>();
        let casts = casts.filter(|cast| is_used(cast.source) || is_used(cast.target));
        code.extend(casts.map(|cast| cast.function));
        code.extend(named.types.iter().filter(|ty| !is_enum(ty)));
        code.extend(named.functions.iter().chain(&named.operators));
    }
    code
}

/// The operators of a constraint, as a [`ServerQuery`] writes them.
pub(crate) fn query_operators(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> Vec<String> {
    let written =
        |(_, symbol, own): Meaning<'_>| match own.and_then(|own| view.schema_name(own.schema)) {
            Some(schema) => format!("OPERATOR({}.{symbol})", quote::identifier(&schema)),
            None => symbol.to_owned(),
        };
    meanings(view, table, index).map(written).collect()
}

/// The type of a key column, its symbol, and the operator of users that this stands for.
type Meaning<'a> = (Oid, &'a str, Option<UserOperator>);

fn meanings<'a>(
    view: &'a StatementContext,
    table: &'a Table,
    index: &'a Index,
) -> impl Iterator<Item = Meaning<'a>> {
    key_columns(table, index).zip(&index.exclusion).enumerate().map(|(place, (key, symbol))| {
        let (ty, noted) = (key.ty.oid, index.exclusion_operators.get(place).copied());
        let all = view.all_operators(symbol);
        let fitting = fitting(view, table, (symbol, ty), all);
        let own = match noted {
            Some(0) => None,
            _ => fitting.min_by_key(|op| (Some(op.oid) != noted, op.oid)),
        };
        (ty, symbol.as_str(), own)
    })
}

/// The operator of users that a new constraint means: one in sight, or else that of an extension.
pub fn resolve(
    view: &StatementContext,
    table: &Table,
    schema: Option<&str>,
    symbol: &str,
    ty: Oid,
) -> Option<UserOperator> {
    let is_of_extension = |op: &UserOperator| {
        view.catalog.get::<Operator>(op.oid).is_some_and(|own| own.extension().is_some())
    };
    let mut candidates = view.operators(schema, symbol);
    candidates.extend(view.all_operators(symbol).into_iter().filter(is_of_extension));
    fitting(view, table, (symbol, ty), candidates).next()
}

/// Those that can compare values of the type. A stranger's never counts: it would run for all who write to the table.
fn fitting(
    view: &StatementContext,
    table: &Table,
    (symbol, ty): (&str, Oid),
    candidates: Vec<UserOperator>,
) -> impl Iterator<Item = UserOperator> {
    let plain = types::plain_type(types::SqlType::new(ty)).oid;
    let is_built_in = functions::operator(symbol, plain, plain).is_some();
    candidates.into_iter().filter(move |op| {
        !is_built_in
            && [op.left, op.right] == [plain; 2]
            && view
                .catalog
                .get::<Operator>(op.oid)
                .is_some_and(|own| view.is_trusted(own, [table.oid]))
    })
}

/// The operators of a constraint, as a query writes them under the session's search path.
pub fn operators(view: &StatementContext, table: &Table, index: &Index) -> Vec<String> {
    meanings(view, table, index).map(|(ty, symbol, own)| operator(view, symbol, ty, own)).collect()
}

/// The same of one operator between two values of a type.
pub fn operator(
    view: &StatementContext,
    symbol: &str,
    ty: Oid,
    own: Option<UserOperator>,
) -> String {
    let function = own.map(|op| op.function);
    match operator_schema(view, symbol, [ty, ty], function) {
        Some(schema) => format!("OPERATOR({}.{symbol})", quote::identifier(&schema)),
        None => symbol.to_owned(),
    }
}

/// The columns and expressions of an index's key, as a query writes them.
pub(crate) fn elements(table: &Table, index: &Index) -> Vec<String> {
    let element = |column: &Column| match column.generated.as_ref().filter(|_| column.is_hidden) {
        Some(stored) => expression_reference(stored),
        None => quote::identifier(&column.name),
    };
    key_columns(table, index).map(element).collect()
}

fn key_columns<'t>(table: &'t Table, index: &Index) -> impl Iterator<Item = &'t Column> {
    index.columns.iter().filter_map(|key| table.column(key.column))
}
