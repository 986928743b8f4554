//! The functions that show the definition of an object, or a part of it.

use super::super::cell::{opt_text, texts};
use super::super::constraint_text::constraint_definition;
use super::super::index_text::index_part;
use super::super::routine_body::shown_body;
use super::super::rule_text::rule_with;
use super::super::statistics_text::{
    statistics_definition, statistics_expressions, statistics_object,
};
use super::super::trigger::triggers;
use super::super::{partition_text, routine};
use super::shown::{expressions, partition_condition, view_of};
use super::{int_of, is_set, oid_of};
use crate::session::view::SessionView;
use catalog::Oid;
use types::Datum;

/// Definitions as statements or parts of them.
pub(super) fn definition(view: &SessionView, name: &str, args: &[Datum]) -> Option<Datum> {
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

fn trigger_definition(view: &SessionView, oid: Oid, is_pretty: bool) -> Option<String> {
    // The OID finds all triggers of the same table.
    let found = triggers(view, Some(&[oid])).into_iter().find(|found| found.trigger.oid == oid)?;
    Some(found.definition(view, is_pretty))
}

/// Parts of the definition of a function.
pub(super) fn of_routine(view: &SessionView, name: &str, args: &[Datum]) -> Option<Datum> {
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
