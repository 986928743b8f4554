//! Functions about sessions: waiting, cancelling, terminating.

use super::{int_arg, void};
use crate::access::refused;
use crate::monitor::counters::Counter;
use crate::monitor::{Question, gather, gathered, sessions};
use crate::resolve::statement_context::StatementContext;
use crate::state::identity::is_superuser_role;
use base::codec::Needs;
use catalog::Subscription;
use catalog::wire::Wire;
use catalog::{Oid, PG_SIGNAL_BACKEND};
use jobs::{JobError, JobResult, rows};
use plan::catalog_view::HostFunction;
use replication::subscription::Progress;
use std::time::Duration;
use types::{Datum, Severity, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Longest sleep: a hundred years.
const SLEEP_SECONDS_MAX: f64 = 3_155_760_000.0;

/// Pause between two looks for a session that was told to end.
const TERMINATION_POLL: Duration = Duration::from_millis(100);

/// `pg_sleep(seconds)`; a cancelled statement ends it.
pub(super) async fn sleep(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    if let Some(Datum::Float8(seconds)) = args.first()
        && *seconds > 0.0
    {
        let duration = Duration::from_secs_f64(seconds.min(SLEEP_SECONDS_MAX));
        view.shared.engine.clock().sleep(duration).await;
        gathered::forget(&view.shared);
    }
    Ok(void())
}

pub(super) fn terminate_declaration() -> HostFunction {
    let args = [oid::INT4, oid::INT8];
    HostFunction {
        names: vec!["pid".to_owned(), "timeout".to_owned()],
        defaults: vec!["0".to_owned()],
        ..HostFunction::new("pg_catalog", "pg_terminate_backend", &args, SqlType::BOOL)
    }
}

/// `pg_terminate_backend(pid, timeout)`. With a timeout, it waits so many milliseconds for the session to end.
pub(super) async fn terminate(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let Ok(timeout) = u64::try_from(int_arg(args, 1)?) else {
        let message = "\"timeout\" must not be negative";
        return Err(SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message));
    };
    let is_told = signal(view, args, true).await?;
    if timeout == 0 || !matches!(is_told, Datum::Bool(true)) {
        return Ok(is_told);
    }

    let (process, clock) = (int_arg(args, 0)?, view.shared.engine.clock());
    let begun = clock.now();
    loop {
        if sessions::of_cluster(&view.shared, false).await.with_pid(process).is_none() {
            return Ok(Datum::Bool(true));
        }
        let left = Duration::from_millis(timeout).saturating_sub(clock.now().since(begun));
        if left.is_zero() {
            break;
        }
        clock.sleep(left.min(TERMINATION_POLL)).await;
    }

    let unit = if timeout == 1 { "millisecond" } else { "milliseconds" };
    let message = format!("backend with PID {process} did not terminate within {timeout} {unit}");
    view.shared.notice(SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning));
    Ok(Datum::Bool(false))
}

/// Cancels the statement of a session, or tells it to end.
pub(super) async fn signal(
    view: &StatementContext,
    args: &[Datum],
    terminate: bool,
) -> SqlResult<Datum> {
    let (process, engine) = (int_arg(args, 0)?, &view.shared.engine);
    let own = engine
        .sessions()
        .iter()
        .map(|session| (session.process_id, session.role))
        .find(|(pid, _)| i64::from(*pid) == process);
    let found = match own {
        Some(own) => Some(own),
        None => {
            let known = sessions::of_statement(&view.shared, false).await;
            known.with_pid(process).map(|session| (session.pid, session.role))
        }
    };
    let Some((pid, role)) = found else {
        // PostgreSQL only warns: the session may have ended in the meantime.
        view.shared.notice(no_such_process(process));
        return Ok(Datum::Bool(false));
    };

    check_signal(view, role, terminate)?;
    let question = Question::Signal { pid, terminates: terminate };
    if own.is_some() {
        engine.answer(question).await;
        return Ok(Datum::Bool(true));
    }
    Ok(Datum::Bool(!gather(&view.shared, question).await.is_empty()))
}

/// `pg_stat_reset` for the session's database, and its kin for one table or index.
pub(super) async fn reset_counters(view: &StatementContext, args: &[Datum]) -> Datum {
    let (catalog, database) = (&view.catalog, view.shared.database);
    let objects = match args.first() {
        Some(Datum::Oid(object)) => vec![*object],
        _ => {
            let tables = catalog.tables().filter(|table| {
                catalog.schema(table.schema).is_some_and(|schema| schema.database == database)
            });
            tables
                .flat_map(|table| table.indexes.iter().map(|index| index.oid).chain([table.oid]))
                .chain([database])
                .collect()
        }
    };

    let (engine, now) = (&view.shared.engine, view.shared.engine.clock().wall_millis());
    let question = match engine.saves_statistics() {
        true => Question::ResetCountersAt(Needs, objects, now),
        false => Question::ResetCounters(objects),
    };
    gather(&view.shared, question).await;
    view.shared.count(&[(database, Counter::LastReset, now)]);
    gathered::forget(&view.shared);
    void()
}

/// What `pg_stat_statements_reset` calls.
pub(super) async fn reset_statements(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    gather(
        &view.shared,
        Question::ResetStatements(
            super::oid_arg(args, 0)?,
            super::oid_arg(args, 1)?,
            int_arg(args, 2)?,
        ),
    )
    .await;
    Ok(void())
}

fn no_such_process(process: i64) -> SqlError {
    let message = format!("PID {process} is not a PostgreSQL server process");
    SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning)
}

/// Only the role that has logged in, and members of `pg_signal_backend`, may interrupt a session.
fn check_signal(view: &StatementContext, role: Oid, terminate: bool) -> SqlResult<()> {
    if view.is_superuser {
        return Ok(());
    }

    // Members of `pg_signal_backend` may signal all sessions but those of superusers.
    if is_superuser_role(&view.catalog, role) {
        let what = if terminate { "terminate superuser process" } else { "cancel superuser query" };
        return Err(refused(format!("must be a superuser to {what}")));
    }

    // Members of a role may signal its sessions as if these were their own.
    let acting = view.current();
    if acting.has(role) || acting.has(PG_SIGNAL_BACKEND) {
        return Ok(());
    }
    let what = if terminate { "process is being terminated" } else { "query is being canceled" };
    Err(refused(format!(
        "must be a member of the role whose {what} or member of pg_signal_backend"
    )))
}

/// `pg_stat_reset_subscription_stats`. NULL means all.
pub(super) async fn reset_subscriptions(
    view: &StatementContext,
    args: &[Datum],
) -> JobResult<Datum> {
    if matches!(args, [Datum::Oid(0)]) {
        return Err(JobError::new(
            types::sqlstate::INVALID_PARAMETER_VALUE,
            "invalid subscription OID 0",
        ));
    }
    let meant = view
        .catalog
        .all::<Subscription>()
        .filter(|own| !matches!(args, [Datum::Oid(oid)] if *oid != own.oid));
    let (ids, client): (Vec<u64>, _) =
        (meant.map(|own| own.job).collect(), view.shared.engine.client());

    // The new epoch restarts the worker, which has the old counts in memory.
    let mut txn = rows::begin(client);
    for id in ids {
        let Some(mut job) = rows::lock(&mut txn, id, 0).await? else { continue };
        let stats_reset = client.clock().wall_micros();
        let progress =
            Progress { apply_errors: 0, sync_errors: 0, stats_reset, ..job.checkpoint()? };
        (job.checkpoint, job.epoch) = (progress.to_bytes(), client.now().await?);
        rows::put(&mut txn, &job);
    }
    txn.commit().await?;
    Ok(super::void())
}
