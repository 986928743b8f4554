//! The functions of `pg_catalog` that ask for definitions, comments and other facts of objects.

use super::cell::{opt_text, text, texts};
use super::constraint_text::constraint_definition;
use super::describe_object::{of_object, texts_of};
use super::describe_storage::{of_server, of_storage};
use super::own::query_of;
use super::rule_text::rule_with;
use super::statistics_text::{statistics_definition, statistics_expressions};
use super::trigger::triggers;
use super::view_text::view_definition;
use super::{found, object_address, partition_tree};
use catalog::Oid;
use sql::access::{default_value, inquire};
use sql::deparse::index_text::index_part;
use sql::deparse::partition_text;
use sql::deparse::routine::{self, shown_body};
use sql::depend::Address;
use sql::depend::describe::statistics_object;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use sql::routine::events;
use types::{Datum, SqlError, SqlResult, oid};

/// A function about the catalog by name; `None` when there is no such function here.
pub(crate) fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
) -> Option<SqlResult<Datum>> {
    // In PostgreSQL all of these functions are strict.
    if args.iter().any(|arg| matches!(arg, Datum::Null)) {
        return Some(Ok(Datum::Null));
    }

    let hiding = view.hiding_other_databases(args);
    let view = hiding.as_deref().unwrap_or(view);
    if let Some(answer) = found::ask(view, name, args).or_else(|| inquire(view, name, args)) {
        return Some(answer);
    }

    if let ("age", [Datum::Oid(xid)]) = (name, args) {
        return Some(Ok(Datum::Int4(view.shared.age(*xid))));
    }

    // These are for the code of event triggers.
    if let Some(answer) = events::told(&view.shared, name) {
        return Some(answer);
    }

    // For example `acldefault('r', 10)`: the privileges of a table for which none were granted.
    if let ("acldefault", [Datum::Char(kind), Datum::Oid(owner)]) = (name, args) {
        return Some(default_privileges(view, *kind, *owner));
    }

    if let ("pg_get_object_address", [Datum::Text(kind), names, arguments]) = (name, args) {
        let found = object_address::find(view, kind, &texts_of(names), &texts_of(arguments));
        return Some(found.map(address_row));
    }

    // An aggregate has no definition of this kind, which is an error.
    if name == "pg_get_functiondef" {
        let found = routine::find(view, oid_of(args.first()));
        return Some(found.map_or(Ok(Datum::Null), |found| found.definition(view).map(text)));
    }

    // The condition of a partition by HASH needs the types of the key to compute the hash.
    if name == "satisfies_hash_partition" {
        return Some(partition_tree::hashed_types(&view.catalog, oid_of(args.first())));
    }
    answer(view, name, args).map(Ok)
}

fn default_privileges(view: &StatementContext, kind: u8, owner: Oid) -> SqlResult<Datum> {
    default_value(view, kind, owner).ok_or_else(|| {
        SqlError::internal(format!("unrecognized objtype abbreviation: {}", char::from(kind)))
    })
}

/// The row of `pg_get_object_address`.
fn address_row(address: Address) -> Datum {
    let part = Datum::Int4(i32::from(address.part));
    events::records(&[vec![Datum::Oid(address.class), Datum::Oid(address.oid), part]])
}

fn answer(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    let families = [definition, of_routine, of_object, of_storage, of_server];
    families.iter().find_map(|family| family(view, name, args))
}

// Values that the functions about objects are called with, and what they answer.

pub(super) fn oid_of(value: Option<&Datum>) -> Oid {
    match value {
        Some(Datum::Oid(oid)) => *oid,
        Some(Datum::Int4(n)) => *n as Oid,
        Some(Datum::Int8(n)) => *n as Oid,
        _ => 0,
    }
}

pub(super) fn is_set(value: Option<&Datum>) -> bool {
    matches!(value, Some(Datum::Bool(true)))
}

pub(super) fn int_of(value: Option<&Datum>) -> Option<i64> {
    match value? {
        Datum::Int2(n) => Some(i64::from(*n)),
        Datum::Int4(n) => Some(i64::from(*n)),
        Datum::Int8(n) => Some(*n),
        _ => None,
    }
}

pub(super) fn text_of(value: Option<&Datum>) -> &str {
    value.and_then(as_text).unwrap_or_default()
}

/// `None` for NULL and for values of other types.
pub(super) fn as_text(value: &Datum) -> Option<&str> {
    match value {
        Datum::Text(text) => Some(text),
        _ => None,
    }
}

pub(super) fn property(value: Option<bool>) -> Datum {
    value.map_or(Datum::Null, Datum::Bool)
}

// The functions that show the definition of an object, or a part of it.

/// Definitions as statements or parts of them.
fn definition(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    let catalog = &view.catalog;
    let first = oid_of(args.first());

    Some(match name {
        "pg_get_indexdef" => {
            opt_text(index_part(view, first, int_of(args.get(1)), is_set(args.get(2))))
        }
        "pg_get_constraintdef" => opt_text(constraint_definition(view, first, is_set(args.get(1)))),
        "pg_get_expr" => {
            opt_text(expressions(view, args.first(), oid_of(args.get(1)), is_set(args.get(2))))
        }
        "pg_get_viewdef" => opt_text(view_of(view, args)),
        "pg_get_ruledef" => opt_text(rule_with(view, first, is_set(args.get(1)))),
        "pg_get_triggerdef" => opt_text(trigger_definition(view, first, is_set(args.get(1)))),
        "pg_get_statisticsobjdef_columns" | "pg_get_statisticsobjdef" => {
            opt_text(statistics_definition(view, first, name == "pg_get_statisticsobjdef"))
        }
        "pg_get_statisticsobjdef_expressions" => {
            let found = statistics_object(view, first);
            let found = found.map(|(table, object)| statistics_expressions(view, table, object));
            texts(&found.unwrap_or_default())
        }
        "pg_get_partkeydef" => {
            opt_text(catalog.table(first).and_then(|table| partition_text::key_text(view, table)))
        }
        "pg_get_partition_constraintdef" => opt_text(partition_condition(view, first)),
        _ => return None,
    })
}

fn trigger_definition(view: &StatementContext, oid: Oid, is_pretty: bool) -> Option<String> {
    // The OID finds all triggers of the same table.
    let found = triggers(view, Some(&[oid])).into_iter().find(|found| found.trigger.oid == oid)?;
    Some(found.definition(view, is_pretty))
}

/// Parts of the definition of a function.
fn of_routine(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    let catalog = &view.catalog;
    let first = oid_of(args.first());

    Some(match name {
        "pg_get_function_arguments" | "pg_get_function_identity_arguments" => {
            let defaults = name == "pg_get_function_arguments";
            opt_text(routine::find(view, first).map(|found| found.arguments(view, defaults)))
        }
        "pg_get_function_result" => {
            opt_text(routine::find(view, first).and_then(|found| found.result(view)))
        }
        "pg_get_function_arg_default" => {
            let found = routine::find(view, first);
            opt_text(found.and_then(|found| found.default(view, int_of(args.get(1))?)))
        }
        "pg_get_function_sqlbody" => {
            // A body that was written as a string is shown as `prosrc` only.
            let body = catalog.function(first).filter(|function| function.is_sql_body);
            opt_text(body.map(|function| shown_body(view, function)))
        }
        _ => return None,
    })
}

// Stored expressions and the queries of views, as text.

/// Stands between the expressions of a list, which is one value in PostgreSQL's catalog.
pub(super) const EXPRESSIONS_SEPARATOR: char = '\u{1f}';

/// `pg_get_expr`: stored expressions as text. Some values hold a list, such as the expressions of an index.
fn expressions(
    view: &StatementContext,
    stored: Option<&Datum>,
    table: Oid,
    is_pretty: bool,
) -> Option<String> {
    let Some(Datum::Text(stored)) = stored else { return None };
    let table = view.catalog.table(table).map(|table| &**table);
    let each = crate::pg_catalog::pg_attrdef::source_of(stored).split(EXPRESSIONS_SEPARATOR);
    let each = each.map(|stored| expression(view, stored, table, is_pretty));
    Some(each.collect::<Vec<_>>().join(", "))
}

/// What has to be true for the rows of a partition.
fn partition_condition(view: &StatementContext, oid: Oid) -> Option<String> {
    let table = view.catalog.table(oid)?;
    let stored = partition_text::stored_condition(&view.catalog, table)?;
    Some(expression(view, &stored, Some(table), false))
}

fn view_of(view: &StatementContext, args: &[Datum]) -> Option<String> {
    // `pg_get_viewdef('v')` names the view, `pg_get_viewdef(16400)` has its OID.
    let oid = match args.first()? {
        Datum::Text(name) => {
            use plan::CatalogView;
            view.reg_oid(oid::REGCLASS, name)?
        }
        other => oid_of(Some(other)),
    };
    // With a width it is for people too.
    let (is_pretty, wrap) = match args.get(1) {
        Some(Datum::Int4(wrap)) => (true, usize::try_from(*wrap).unwrap_or(0)),
        other => (is_set(other), 0),
    };

    let found = query_of(view.catalog.object(oid)?)?;
    Some(view_definition(view, &found, is_pretty, wrap))
}
