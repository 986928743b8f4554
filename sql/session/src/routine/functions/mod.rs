//! Functions that the session answers, because they wait, have side effects, or reach the cluster.

mod activity;
mod backup;
mod blocking;
mod cluster;
mod index_maintenance;
mod inspect;
mod leader_of;
mod locks;
pub mod sequence;
pub mod settings;
mod size_rights;
mod standby;
mod user_defined;

pub(crate) use user_defined::{host_function, own_settings};

use crate::access::denied;
use crate::common::values::has_null;
use crate::logical::functions as slots;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::extension_functions;
use crate::state::errors::from_job;
use crate::state::notify;
use crate::utility::check;
use functions::postgres::{newer_procs, procs};
use jobs::Order;
use plan::catalog_view::HostFunction;
use replication::Lsn;
use std::sync::{Arc, LazyLock};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// PostgreSQL's pseudo-type of functions that return nothing.
const VOID: SqlType = SqlType::new(2278);
const INT4_ARRAY: SqlType = SqlType::new(oid::INT4_ARRAY);

/// All functions of this module.
static FUNCTIONS: LazyLock<Vec<Arc<HostFunction>>> = LazyLock::new(|| {
    let f = |schema: &str, name: &str, args: &[Oid], variadic: bool, returns: SqlType| {
        Arc::new(HostFunction { variadic, ..HostFunction::new(schema, name, args, returns) })
    };
    let pg =
        |name: &str, args: &[Oid], returns: SqlType| f("pg_catalog", name, args, false, returns);
    let own = |name: &str, args: &[Oid], returns: SqlType| f("sharddb", name, args, false, returns);
    let declared = backup::all().into_iter().chain(slots::all()).chain(check::declarations());
    let declared = declared.chain(super::undo::declarations()).chain([super::as_of::declaration()]);
    let declared = declared.chain(extension_functions::declarations()).map(Arc::new);

    let listed = [
        pg("nextval", &[oid::REGCLASS], SqlType::INT8),
        pg("currval", &[oid::REGCLASS], SqlType::INT8),
        pg("lastval", &[], SqlType::INT8),
        pg("setval", &[oid::REGCLASS, oid::INT8], SqlType::INT8),
        pg("setval", &[oid::REGCLASS, oid::INT8, oid::BOOL], SqlType::INT8),
        pg("pg_sleep", &[oid::FLOAT8], VOID),
        pg("pg_blocking_pids", &[oid::INT4], INT4_ARRAY),
        pg("pg_isolation_test_session_is_blocked", &[oid::INT4, oid::INT4_ARRAY], SqlType::BOOL),
        pg("pg_cancel_backend", &[oid::INT4], SqlType::BOOL),
        Arc::new(activity::terminate_declaration()),
        f("sharddb", "split_table", &[oid::REGCLASS, oid::INT8], true, SqlType::INT8),
        f("sharddb", "split_table", &[oid::REGCLASS, oid::TEXT], true, SqlType::INT8),
        Arc::new(leader_of::declaration()),
        own("reset_statements", &[oid::OID, oid::OID, oid::INT8], VOID),
        own("split_at_key", &[oid::BYTEA], SqlType::INT8),
        own("move_range", &[oid::INT8, oid::INT8], VOID),
        own("move_range", &[oid::INT8, oid::INT8, oid::INT8], VOID),
        own("transfer_leader", &[oid::INT8, oid::INT8], VOID),
        own("set_setting", &[oid::TEXT, oid::TEXT], VOID),
        own("recreate_schema", &[oid::OID, oid::TEXT], VOID),
        own("recreate_role", &[oid::OID, oid::TEXT], VOID),
        own("count_versions", &[oid::INT8, oid::INT8], SqlType::INT8),
        own("count_intents", &[oid::INT8, oid::INT8], SqlType::INT8),
    ];
    listed.into_iter().chain(declared).map(with_oid).collect()
});

/// A function that PostgreSQL has too gets its OID, by which EXECUTE is granted and revoked.
fn with_oid(mut function: Arc<HostFunction>) -> Arc<HostFunction> {
    let mut known = procs().iter().chain(newer_procs()).filter(|proc| proc.name == function.name);
    let found = known.find(|proc| function.schema == "pg_catalog" && proc.args == function.args);
    if let Some(proc) = found {
        Arc::make_mut(&mut function).oid = proc.oid;
    }
    function
}

/// Functions with this name: the session's own, and those that users have written.
pub(crate) fn named(
    view: &StatementContext,
    schema: Option<&str>,
    name: &str,
) -> Vec<Arc<HostFunction>> {
    let is_named = |f: &&Arc<HostFunction>| {
        f.name == name
            && schema.unwrap_or("pg_catalog") == f.schema
            && slots::exists_in(f, view.version)
    };
    let mut out: Vec<_> = FUNCTIONS.iter().filter(is_named).cloned().collect();
    user_defined::add_named(view, schema, name, &mut out);
    out
}

/// Calls a function that returns one value.
pub(crate) async fn call(
    view: &StatementContext,
    function: &HostFunction,
    args: Vec<Datum>,
) -> SqlResult<Datum> {
    if function.strict && has_null(&args) {
        return Ok(Datum::Null);
    }

    if function.name == leader_of::NAME {
        return Ok(one_value(function, Box::pin(leader_of::call(view, &args)).await?));
    }

    // The other functions of this schema change the cluster.
    if function.schema == "sharddb" && !view.is_superuser {
        return Err(denied("function", &function.name));
    }

    let hiding = view.hiding_other_databases(&args);
    dispatch(hiding.as_deref().unwrap_or(view), function, &args).await
}

/// Runs a function that [`call`] has admitted.
async fn dispatch(
    view: &StatementContext,
    function: &HostFunction,
    args: &[Datum],
) -> SqlResult<Datum> {
    match function.name.as_str() {
        "nextval" => sequence::nextval(view, oid_arg(args, 0)?).await,
        "currval" => sequence::currval(view, oid_arg(args, 0)?),
        "pg_sequence_last_value" => Box::pin(sequence::last_value(view, oid_arg(args, 0)?)).await,
        "pg_get_sequence_data" => {
            Ok(one_value(function, Box::pin(sequence::data(view, oid_arg(args, 0)?)).await?))
        }
        "pg_input_error_info" => Ok(one_value(function, input_error_info(view, args)?)),
        "lastval" => sequence::lastval(view),
        // `setval(seq, 5)` means `setval(seq, 5, true)`: 5 is used, and 6 comes next.
        "setval" => {
            let is_called = args.get(2).is_none_or(|arg| matches!(arg, Datum::Bool(true)));
            sequence::setval(view, oid_arg(args, 0)?, int_arg(args, 1)?, is_called).await
        }
        "pg_notify" => {
            // NULL as the message is the same as an empty one.
            let text = |at| text_arg(args, at).unwrap_or_default();
            notify::send(&view.shared, text(0), text(1)).map(|()| void())
        }
        "pg_reload_conf" => {
            Box::pin(crate::state::reload::reload_all(&view.shared)).await.map(Datum::Bool)
        }
        "pg_control_system" => Ok(one_value(function, cluster::control_system(view)?)),
        "pg_control_checkpoint" => Ok(one_value(function, cluster::control_checkpoint(function))),
        // Counts need no flush: they are shown at once.
        "pg_stat_clear_snapshot" | "pg_stat_force_next_flush" => {
            crate::monitor::gathered::forget(&view.shared);
            Ok(void())
        }
        name if functions::cumulative::cells_of(name).next().is_some() => {
            view.shared.engine.system_views.statistic(view, name, args.first()).await
        }
        "pg_sleep" => activity::sleep(view, args).await,
        "pg_blocking_pids" => blocking::pids(view, args).await,
        "pg_isolation_test_session_is_blocked" => blocking::is_blocked(view, args).await,
        "pg_cancel_backend" => activity::signal(view, args, false).await,
        "pg_terminate_backend" => Box::pin(activity::terminate(view, args)).await,
        "pg_stat_reset" | "pg_stat_reset_single_table_counters" => {
            Ok(activity::reset_counters(view, args).await)
        }
        "pg_stat_reset_subscription_stats" => {
            Box::pin(activity::reset_subscriptions(view, args)).await.map_err(from_job)
        }
        "reset_statements" => activity::reset_statements(view, args).await,
        name @ ("pg_relation_size"
        | "pg_table_size"
        | "pg_total_relation_size"
        | "pg_indexes_size"
        | "pg_database_size"
        | "pg_tablespace_size") => {
            size_rights::check(view, name, args.first())?;
            let size = view.shared.engine.system_views.size(view, name, args.first()).await;
            size_of_fork(size, args.get(1))
        }
        name if index_maintenance::has(name) => index_maintenance::call(view, name, args),
        _ => dispatch_to_cluster(view, function, args).await,
    }
}

/// The same for ranges, jobs, replication and advisory locks.
async fn dispatch_to_cluster(
    view: &StatementContext,
    function: &HostFunction,
    args: &[Datum],
) -> SqlResult<Datum> {
    match function.name.as_str() {
        "split_table" => cluster::split_table(view, oid_arg(args, 0)?, &args[1..]).await,
        "split_at_key" => cluster::split_at_key(view, args).await,
        "move_range" => cluster::move_range(view, args).await,
        "transfer_leader" => cluster::transfer_leader(view, args).await,
        "set_setting" => settings::set(view, args).await,
        "recreate_schema" => {
            Box::pin(check::recreate::schema(view, oid_arg(args, 0)?, text_arg(args, 1)?)).await?;
            Ok(void())
        }
        "recreate_role" => {
            Box::pin(check::recreate::role(view, oid_arg(args, 0)?, text_arg(args, 1)?)).await?;
            Ok(void())
        }
        "count_versions" => inspect::count(view, args, |counts| counts.versions).await,
        "count_intents" => inspect::count(view, args, |counts| counts.intents).await,

        "backup" => Box::pin(backup::backup(view, args)).await.map_err(from_job),
        "schedule_backup" => Box::pin(backup::schedule(view, args)).await.map_err(from_job),
        "restore" => Box::pin(backup::restore(view, args)).await.map_err(from_job),
        name if standby::has(name) => standby::call(view, name, args).await.map_err(from_job),
        "pause_job" => Box::pin(backup::order(view, args, Order::Pause)).await.map_err(from_job),
        "resume_job" => Box::pin(backup::order(view, args, Order::Resume)).await.map_err(from_job),
        "cancel_job" => Box::pin(backup::order(view, args, Order::Cancel)).await.map_err(from_job),

        "pg_current_wal_lsn" | "pg_current_wal_insert_lsn" | "pg_current_wal_flush_lsn" => {
            standby::check_no_recovery(view)?;
            let now = view.shared.engine.client().now().await;
            Ok(slots::lsn(Lsn(now.map_err(|error| from_job(error.into()))?.0)))
        }
        name if slots::has(name) => {
            let rows = Box::pin(slots::call(view, function, args)).await?;
            Ok(one_value(function, rows.into_iter().next().unwrap_or_default()))
        }
        other => match locks::call(view, other, args).await {
            Some(answer) => answer,
            None => Err(unknown(other)),
        },
    }
}

/// Calls a function that returns a set.
pub(crate) async fn call_set(
    view: &StatementContext,
    function: &HostFunction,
    args: &[Datum],
) -> SqlResult<Vec<Vec<Datum>>> {
    match function.name.as_str() {
        _ if function.is_as_of() => {
            Err(SqlError::not_supported("sharddb.as_of must stand in FROM, as a table does"))
        }
        check::NAME => Box::pin(check::run(view, oid_arg(args, 0).ok())).await,
        extension_functions::UPDATE_PATHS => extension_functions::update_paths(view, args),
        name if slots::has(name) => Box::pin(slots::call(view, function, args)).await,
        other => Err(unknown(other)),
    }
}

/// The inverse of [`one_value`].
pub(crate) fn columns_of(function: &HostFunction, value: Datum) -> Vec<Datum> {
    match (value, function.columns.len()) {
        (Datum::Record(record), 1..) => record.values.clone(),
        (Datum::Null, width @ 1..) => vec![Datum::Null; width],
        (value, _) => vec![value],
    }
}

fn input_error_info(view: &StatementContext, args: &[Datum]) -> SqlResult<Vec<Datum>> {
    let settings = Arc::new(view.without_notes()).cast_settings();
    ::functions::input_error_info(args, &::functions::EvalContext::new(&settings, view))
}

/// A row of a function as a value.
fn one_value(function: &HostFunction, mut values: Vec<Datum>) -> Datum {
    if function.columns.is_empty() {
        return values.pop().unwrap_or(Datum::Null);
    }
    let fields = function
        .columns
        .iter()
        .map(|(name, ty)| types::Field { name: name.as_str().into(), ty: *ty });
    Datum::Record(Arc::new(types::Record {
        row_type: Arc::new(types::RowType { fields: fields.collect() }),
        values,
    }))
}

pub(super) fn int_arg(args: &[Datum], at: usize) -> SqlResult<i64> {
    match args.get(at) {
        Some(Datum::Int8(n)) => Ok(*n),
        Some(Datum::Int4(n)) => Ok(i64::from(*n)),
        Some(Datum::Int2(n)) => Ok(i64::from(*n)),
        _ => Err(SqlError::internal("an integer argument is missing")),
    }
}

pub(super) fn text_arg(args: &[Datum], at: usize) -> SqlResult<&str> {
    match args.get(at) {
        Some(Datum::Text(text)) => Ok(text),
        _ => Err(SqlError::internal("a text argument is missing")),
    }
}

fn oid_arg(args: &[Datum], at: usize) -> SqlResult<Oid> {
    match args.get(at) {
        Some(Datum::Oid(oid)) => Ok(*oid),
        _ => Err(SqlError::internal("an object argument is missing")),
    }
}

fn unknown(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {name} does not exist"))
}

/// An argument that numbers a node or a range.
pub(super) fn id_arg(args: &[Datum], at: usize) -> SqlResult<u64> {
    u64::try_from(int_arg(args, at)?)
        .map_err(|_| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "ids are not negative"))
}

pub(super) fn void() -> Datum {
    Datum::Text("".into())
}

/// Rows lie in the main fork. There are no maps of free space or visibility.
fn size_of_fork(size: Datum, fork: Option<&Datum>) -> SqlResult<Datum> {
    let (Some(Datum::Text(fork)), Datum::Int8(_)) = (fork, &size) else { return Ok(size) };
    match &**fork {
        "main" => Ok(size),
        "fsm" | "vm" | "init" => Ok(Datum::Int8(0)),
        _ => Err(SqlError::new(types::sqlstate::INVALID_PARAMETER_VALUE, "invalid fork name")
            .with_hint("Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn type_name(ty: Oid) -> String {
        match ty {
            oid::ANY => "\"any\"".to_owned(),
            _ => SqlType::new(ty).to_string(),
        }
    }

    /// The first two cells of a function's row in the reference.
    fn cells(function: &HostFunction) -> [String; 2] {
        let count = function.args.len();
        let args = function.args.iter().enumerate().map(|(at, ty)| {
            let name = function.names.get(at).map_or(String::new(), |name| format!("{name} "));
            let arg = name + &type_name(*ty);
            if function.variadic && at + 1 == count {
                format!("VARIADIC {arg}")
            } else if at + function.defaults.len() >= count {
                format!("[{arg}]")
            } else {
                arg
            }
        });

        let set = if function.returns_set { "SETOF " } else { "" };
        [
            format!("{}({})", function.name, args.collect::<Vec<_>>().join(", ")),
            format!("{set}{}", type_name(function.returns.oid)),
        ]
    }

    #[test]
    fn the_reference_lists_the_functions_of_sharddb() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/sql_reference.md");
        let page = std::fs::read_to_string(path).unwrap();
        let section = page.split("\n## ").find(|text| text.starts_with("Functions")).unwrap();
        let rows = section.lines().filter(|line| line.starts_with("| `"));
        let listed = rows.map(|row| [1, 3].map(|at| row.split('`').nth(at).unwrap().to_owned()));

        let declared = FUNCTIONS.iter().filter(|own| own.schema == "sharddb").map(|own| cells(own));
        assert_eq!(listed.collect::<BTreeSet<_>>(), declared.collect());
    }
}
