//! Functions in SQL: their statements run one after the other, and the last one's rows are the
//! result.

use super::Call;
use super::sql_check::{as_declared, check_called, without_place};
use super::sql_result::result_of;
use super::statement::{Cached, parameters, planned_node, run_statement};
use crate::depend;
use crate::session::apart::{self, Trees};
use crate::session::errors::with_context_line;
use crate::session::view::SessionView;
use crate::utility::Command;
use binder::notes::Meaning;
use binder::{BindContext, TextIndex, Uses, uses_of_statement};
use catalog::{Dependency, Function};
use grammar::{Parsed, function_body, text_of_body};
use plan::CatalogView;
use types::{Datum, Settings, SqlError, SqlResult, SqlType};

/// Runs a function's statements.
pub(super) async fn run(mut call: Call<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    // Further calls in this transaction find the statements with their plans.
    let statements = Cached::of(&mut call).await?;
    let mut rows = Vec::new();
    let mut types: Vec<SqlType> = Vec::new();

    // All statements run, and the last one gives the result.
    for at in 0..statements.len() {
        (types, rows) = run_statement(&mut call, &statements, at)
            .await
            .map_err(|error| in_function(error, &call, at))?;
    }

    check_called(call.function, &types)?;
    result_of(&call, &types, rows)
}

/// Tells where an error has happened.
fn in_function(error: SqlError, call: &Call<'_>, at: usize) -> SqlError {
    let line = format!("SQL function \"{}\" statement {}", call.function.name, at + 1);
    with_context_line(without_place(error), &line)
}

/// What the body of a new function names, if that was not written as a string: it cannot be dropped
/// without the function.
pub(crate) fn needs_of_body(function: &Function, uses: &[Uses]) -> Vec<Dependency> {
    let mut out = Vec::new();
    for uses in uses {
        for (_, what) in &uses.places {
            match what {
                Meaning::Function(oid, _) => out.push(Dependency::on(depend::FUNCTION, *oid)),
                Meaning::Type(oid, _) => out.push(Dependency::on(depend::TYPE, *oid)),
                Meaning::Relation(oid) => out.push(Dependency::on(depend::RELATION, *oid)),
                _ => {}
            }
        }
        out.extend(uses.operators.iter().map(|oid| Dependency::on(depend::OPERATOR, *oid)));

        for source in &uses.sources {
            let whole = Dependency::on(depend::RELATION, source.oid);
            let used = source.columns.iter().filter(|column| column.is_used);
            let before = out.len();
            out.extend(used.map(|column| Dependency { column: column.id, ..whole }));

            // `SELECT count(*) FROM t` needs the table, but no column of it.
            if out.len() == before {
                out.push(whole);
            }
        }
    }
    // A function may call itself.
    out.retain(|needed| needed.object != function.oid);
    out.sort_unstable();
    out.dedup();
    out
}

/// The statements of such a body.
pub(crate) fn read_body(view: &SessionView, function: &Function) -> SqlResult<Trees<Vec<Parsed>>> {
    let statements = apart::read(&view.shared, &function.body, function_body)?;
    Ok(Trees::new(&view.shared, function.body.len(), statements))
}

/// What the names in these statements stand for, by statement. `catalog`: as its search path shows it.
pub(crate) fn uses_of_body(
    view: &SessionView,
    catalog: &dyn CatalogView,
    function: &Function,
    statements: &[Parsed],
    settings: &Settings,
) -> SqlResult<Vec<Uses>> {
    let declared = as_declared(view, function);
    let args = function.argument_types();
    let (text, shift) = text_of_body(&function.body);
    let index = TextIndex::new(&text);
    let context = BindContext {
        index: Some(&index),
        param_types: &args,
        ..BindContext::new(&text, catalog, settings)
    };
    let in_body = |at: usize| at.checked_add_signed(shift).unwrap_or_default();

    let mut out = Vec::new();
    for parsed in statements {
        view.interrupted().map_or(Ok(()), Err)?;
        let Some(statement) = planned_node(parsed) else {
            let command = Command::from(parsed).name();
            let message = format!("{command} is not yet supported in unquoted SQL function body");
            return Err(SqlError::not_supported(message));
        };
        let parameters = parameters(&declared, &args);
        let uses = uses_of_statement(statement, parameters, &function.sources, &context);
        let mut uses = uses.map_err(without_place)?;
        for (place, _) in &mut uses.places {
            *place = in_body(place.start)..in_body(place.end);
        }
        out.push(uses);
    }
    Ok(out)
}
