//! Functions that users have written. Each language is a file: it is given the function, its
//! arguments and the transaction of the calling statement, and answers with rows.
//!
//! A language that is added needs a line in [`LANGUAGES`] and nothing else: calls, snapshots, what
//! the caller sees afterwards, settings and the depth of calls are the same for all.

mod aggregate;
mod cache;
mod columns;
mod connect_by;
mod cron;
mod cursors;
mod dblink;
mod enter;
pub(crate) mod extension_functions;
mod plpgsql;
mod postgres_fdw;
mod prepared;
mod retry;
mod script;
mod sql;
mod statement;
mod tablefunc;
mod trigger;

use crate::execute::read_ahead::before_effect;
use base::BoxFuture;
pub(crate) use cache::{Cache, current_view};
pub(crate) use cursors::NestedReader;
use enter::Entry;
pub use plpgsql::built_in::trigger as built_in_trigger;
pub use plpgsql::type_of_column;
pub(crate) use plpgsql::{CodeStack, Programs, finish_loop_queries, plain_calls, run_block};
pub use script::{ScriptRun, run_script};
pub use sql::{needs_of_body, read_body, uses_of_body};
pub use trigger::{SUPPRESS_REDUNDANT_UPDATES, fire};
pub(crate) use trigger::{Transition, fire_event};

use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use executor::host::PausedCall;
use executor::spill::ResultRows;
use executor::{Deep, ExecError, TxnOwner};
use functions::Volatility;
use futures::TryFutureExt;
use plan::HostFunction;
use std::sync::Arc;
use types::{Datum, Record, SqlResult};

/// A call while it runs.
pub(super) struct Call<'a> {
    pub(super) shared: &'a Arc<SessionState>,
    pub(super) transaction: &'a mut Transaction,
    pub(super) function: &'a HostFunction,
    pub(super) args: Arc<[Datum]>,
}

impl<'a> Call<'a> {
    /// The code of the function.
    fn body(&self) -> &'a str {
        self.function.code.as_ref().map_or("", |code| &code.body)
    }

    fn is_volatile(&self) -> bool {
        self.function.takes_snapshots()
    }
}

/// Runs a function to its end: its rows, or the one with its value.
type Run = for<'a> fn(Call<'a>) -> BoxFuture<'a, SqlResult<ResultRows>>;

/// The languages by the names that CREATE FUNCTION gives them.
const LANGUAGES: &[(&str, Run)] = &[
    ("sql", |call| Box::pin(sql::run(call))),
    ("plpgsql", |call| Box::pin(plpgsql::run(call))),
    (AGGREGATE, |call| Box::pin(aggregate::run(call).ok_into())),
    (EXTENSION, |call| match call.body() {
        code if code.starts_with("cron_") => Box::pin(cron::run(call).ok_into()),
        code if code.contains("_fdw_") => Box::pin(postgres_fdw::run(call).ok_into()),
        code if code.starts_with("dblink_") => Box::pin(dblink::run(call).ok_into()),
        _ => Box::pin(tablefunc::run(call).ok_into()),
    }),
];

/// The language of aggregates. No name in SQL has a space at its end.
pub(crate) const AGGREGATE: &str = "aggregate ";

/// The language of functions whose code extensions bring. Users cannot write in it.
pub const EXTENSION: &str = "c";

/// The language of functions that are built-in ones under another name. The binder puts those in their
/// place, so nothing here runs them.
pub const INTERNAL: &str = "internal";

/// True when functions in a language can run.
pub fn is_language(name: &str) -> bool {
    let is_known = LANGUAGES.iter().any(|(known, _)| *known == name);
    name == INTERNAL || name != AGGREGATE && name != EXTENSION && is_known
}

/// The built-in function that a function of LANGUAGE internal stands for.
pub fn internal_function(function: &catalog::Function) -> Option<&'static functions::Function> {
    functions::function_by_source(&function.body).filter(|_| function.language == INTERNAL)
}

fn is_procedure(function: &HostFunction) -> bool {
    function.code.as_ref().is_some_and(|code| code.is_procedure)
}

fn is_pseudo(ty: types::Oid) -> bool {
    types::type_by_oid(ty).is_some_and(|info| info.category == 'P')
}

/// Checks a function before it is kept. `sql`: the statement that makes it.
#[inline(never)]
pub fn check_body<'f>(
    view: &'f Arc<StatementContext>,
    function: &'f catalog::Function,
    sql: &'f str,
) -> BoxFuture<'f, SqlResult<()>> {
    Box::pin(async move {
        match function.language.as_str() {
            "sql" => sql::check(view, function, sql).await,
            "plpgsql" => plpgsql::check(view, function, sql),
            _ => Ok(()),
        }
    })
}

/// Calls a function for its value.
pub(crate) async fn call(
    view: &StatementContext,
    function: &HostFunction,
    args: Vec<Datum>,
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    // A function that returns no row answers NULL.
    let row = run(view, function, args, txn).await?.first.into_iter().next();
    Ok(row.map_or(Datum::Null, |row| value_of_row(function, row)))
}

/// The value of a call whose language has answered with this row.
fn value_of_row(function: &HostFunction, mut row: Vec<Datum>) -> Datum {
    // One column may hold the whole row.
    if matches!(row.as_slice(), [Datum::Record(_)]) {
        return row.swap_remove(0);
    }
    match function.row_type() {
        Some(row_type) if row.len() == row_type.fields.len() => {
            Datum::Record(Arc::new(Record { row_type: Arc::new(row_type), values: row }))
        }
        _ => row.into_iter().next().unwrap_or(Datum::Null),
    }
}

/// Calls a function for its rows, a value for each column.
pub(crate) async fn call_rows(
    view: &StatementContext,
    function: &HostFunction,
    args: Vec<Datum>,
    txn: &mut dyn TxnOwner,
) -> Result<ResultRows, ExecError> {
    // Languages whose results spill give them by columns.
    let mut rows = run(view, function, args, txn).await?;
    rows.first = by_columns(function, rows.first);
    Ok(rows)
}

/// Parses the body of a function, and neither plans nor runs it.
pub(crate) fn check_syntax(
    view: &Arc<StatementContext>,
    function: &Arc<catalog::Function>,
) -> SqlResult<()> {
    match function.language.as_str() {
        "sql" => sql::read_body(view, function).map(drop),
        "plpgsql" => plpgsql::read_code(view, function),
        _ => Ok(()),
    }
}

/// As in PostgreSQL, only functions in SQL give their rows one by one.
pub(crate) fn can_pause(function: &HostFunction) -> bool {
    function.returns_set
        && function.returns.oid != types::oid::VOID
        && function.code.as_ref().is_some_and(|code| code.language == "sql")
}

/// Calls such a function for its next rows.
pub(crate) async fn call_lazily(
    view: &StatementContext,
    function: &HostFunction,
    args: Vec<Datum>,
    paused: &mut Option<PausedCall>,
    txn: &mut dyn TxnOwner,
) -> Result<ResultRows, ExecError> {
    let shared = &view.shared;
    before_call(shared, function, txn).await?;
    let mut transaction = entry_of(view, function).enter(shared, txn)?;
    let call = Call { shared, transaction: &mut transaction, function, args: args.into() };
    let rows: BoxFuture<'_, SqlResult<ResultRows>> = Box::pin(sql::run_lazily(call, paused));
    Ok(Deep::new(rows).await?)
}

fn by_columns(function: &HostFunction, mut rows: Vec<Vec<Datum>>) -> Vec<Vec<Datum>> {
    let columns = function.columns.as_slice();

    // A function without SETOF gives one row in any case.
    if rows.is_empty() && !function.returns_set {
        return vec![vec![Datum::Null; columns.len().max(1)]];
    }
    let holds_rows = |ty: &types::SqlType| grammar::plpgsql::is_row(*ty);

    // A single column for whole rows takes each row as it is.
    if columns.is_empty() || matches!(columns, [(_, ty)] if holds_rows(ty)) {
        return rows;
    }

    // A language may answer a row as one value.
    for row in &mut rows {
        match row.as_slice() {
            [Datum::Record(record)] => *row = record.values.clone(),
            // In a select list, a null row of a set in SQL stays null.
            [Datum::Null] if !can_pause(function) => *row = vec![Datum::Null; columns.len()],
            _ => {}
        }
    }
    rows
}

async fn run(
    view: &StatementContext,
    function: &HostFunction,
    args: Vec<Datum>,
    txn: &mut dyn TxnOwner,
) -> Result<ResultRows, ExecError> {
    let language = function.code.as_ref().map_or("", |code| &code.language);
    let Some((_, run)) = LANGUAGES.iter().find(|(name, _)| *name == language) else {
        return Err(errors::not_callable(&format!("function {}", function.name)).into());
    };

    let shared = &view.shared;
    before_call(shared, function, txn).await?;
    let mut transaction = entry_of(view, function).enter(shared, txn)?;
    let call = Call { shared, transaction: &mut transaction, function, args: args.into() };

    // Functions that call each other need much stack.
    Ok(Deep::new(run(call)).await?)
}

/// A volatile function never runs at an optimistic snapshot, nor with an argument that its domain may still refuse: it could
/// commit that value, or change the tables that the domain reads.
async fn before_call(
    shared: &Arc<SessionState>,
    function: &HostFunction,
    txn: &mut dyn TxnOwner,
) -> SqlResult<()> {
    let is_volatile = function.volatility == Volatility::Volatile;
    let Some(transaction) = Transaction::behind(txn).filter(|_| is_volatile) else { return Ok(()) };
    before_effect(shared, transaction).await?;
    if !shared.domain_checks.has_any() {
        return Ok(());
    }

    // The check is a query within the caller's, which goes on afterwards.
    let mut nested = txn::ViewScope::function(transaction, false);
    crate::execute::domain_condition::settle(shared, &mut nested).await
}

fn entry_of<'a>(view: &'a StatementContext, function: &'a HostFunction) -> Entry<'a> {
    let mut settings = function.code.as_ref().map_or_else(Vec::new, |code| code.settings.clone());

    // The path comes first, so that a setting of the function counts more.
    if let Some(path) = function.code.as_ref().and_then(|code| code.search_path.as_ref()) {
        let names = catalog::split_stored_path(path).0.iter().filter(|name| !name.is_empty());
        let names: Vec<String> = names.map(|name| crate::common::quote::identifier(name)).collect();
        settings.insert(0, ("search_path".to_owned(), names.join(", ")));
    }

    // Each statement of a VOLATILE function sees what was committed before it. Those of other
    // functions see what their caller sees.
    let is_fresh = function.takes_snapshots();
    let owner = function.code.as_ref().and_then(|code| code.acts_for).or(view.lent);
    Entry {
        name: &function.name,
        catalog: &view.catalog,
        settings,
        owner,
        is_procedure: is_procedure(function),
        is_fresh,
    }
}
