//! `sharddb.follow_backup`, `sharddb.promote`, and PostgreSQL's functions for recovery.

use super::backup::{invalid, open_to_read, optional, order, time_arg};
use super::int_arg;
use crate::logical::functions::lsn;
use crate::resolve::statement_context::StatementContext;
use crate::state::engine::Engine;
use crate::state::errors::from_job;
use crate::transaction::misplaced::warning;
use backup::standby::{self, PromoteOptions, Promoted, Status};
use base::BoxFuture;
use futures::channel::oneshot;
use futures::future::{Either, select};
use jobs::{JobError, JobResult, JobState, Order};
use plan::catalog_view::HostFunction;
use replication::{EPOCH_MICROS, Lsn};
use std::time::Duration;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

const NAMES: [&str; 11] = [
    "follow_backup",
    "promote",
    "promote_for_trial",
    "pg_promote",
    "pg_last_wal_receive_lsn",
    "pg_last_wal_replay_lsn",
    "pg_last_xact_replay_timestamp",
    "pg_is_wal_replay_paused",
    "pg_get_wal_replay_pause_state",
    "pg_wal_replay_pause",
    "pg_wal_replay_resume",
];

pub(super) fn has(name: &str) -> bool {
    NAMES.contains(&name)
}

pub(super) fn promote_declaration(name: &str) -> HostFunction {
    // A trial loses no prepared transaction, since the primary stays.
    let count = if name == "promote" { 3 } else { 2 };
    let texts = |all: [&str; 3]| all[..count].iter().map(|text| (*text).to_owned()).collect();
    let args = &[oid::BOOL, oid::TIMESTAMPTZ, oid::BOOL][..count];
    HostFunction {
        names: texts(["catch_up", "wait_for", "roll_back_prepared"]),
        defaults: texts(["true", "NULL", "false"]),
        strict: false,
        ..HostFunction::new("sharddb", name, args, SqlType::TIMESTAMPTZ)
    }
}

/// A standby's own timestamps cannot be compared with the positions of its primary.
pub(super) fn check_no_recovery(view: &StatementContext) -> SqlResult<()> {
    if !view.shared.engine.catalog().is_standby() {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, "recovery is in progress")
        .with_hint("WAL control functions cannot be executed during recovery."))
}

#[inline(never)]
pub(super) fn call<'a>(
    view: &'a StatementContext,
    name: &'a str,
    args: &'a [Datum],
) -> BoxFuture<'a, JobResult<Datum>> {
    Box::pin(async move {
        let (engine, is_position) = (&view.shared.engine, name.starts_with("pg_last_"));
        if name == "follow_backup" {
            return follow(engine, args).await;
        }
        let is_demoted = catalog::standby::is_demoted(&engine.catalog().current());
        if is_position && (is_demoted || !engine.catalog().is_standby()) {
            return Ok(Datum::Null);
        }
        if is_demoted {
            return of_demoted(name);
        }

        let Status { job, position } = standby::status(engine.client()).await?;

        // The caller's next statement must find the tables of this position.
        let mut txn = engine.client().begin(txn::Isolation::RepeatableRead, true);
        if is_position
            && catalog::standby::is_outdated(&engine.catalog().current(), &mut txn).await?
        {
            engine.catalog().publish_all().await?;
        }
        drop(txn);

        let (id, is_paused) = ([Datum::Int8(job.id as i64)], job.state == JobState::Paused);
        Ok(match name {
            "promote" => moment(promote_and_warn(view, args, false).await?),
            "promote_for_trial" => moment(promote_and_warn(view, args, true).await?),
            "pg_promote" => Datum::Bool(promote_within(view, args).await?),
            "pg_wal_replay_pause" => order(view, &id, Order::Pause).await?,
            "pg_wal_replay_resume" => order(view, &id, Order::Resume).await?,
            "pg_is_wal_replay_paused" => Datum::Bool(is_paused),
            "pg_get_wal_replay_pause_state" => {
                Datum::Text(if is_paused { "paused" } else { "not paused" }.into())
            }

            _ if job.as_of == 0 => Datum::Null,
            "pg_last_xact_replay_timestamp" => moment(job.as_of),
            _ => lsn(Lsn(position.0)),
        })
    })
}

/// Monitors take it for a standby, and ask these.
fn of_demoted(name: &str) -> JobResult<Datum> {
    match name {
        "pg_is_wal_replay_paused" => Ok(Datum::Bool(false)),
        "pg_get_wal_replay_pause_state" => Ok(Datum::Text("not paused".into())),
        _ => {
            let message = "this cluster is read-only because its standby was promoted";
            let hint = "To make it a primary again, cancel its job of the kind \"demotion\".";
            let error = SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
            Err(error.with_hint(hint).into())
        }
    }
}

fn moment(micros: u64) -> Datum {
    Datum::Timestamptz(micros as i64 - EPOCH_MICROS)
}

async fn follow(engine: &Engine, args: &[Datum]) -> JobResult<Datum> {
    let url = optional(args, 0).ok_or_else(|| invalid("url must not be null"))?;
    let archive = open_to_read(engine, &url, optional(args, 1)).await?;
    let id = standby::follow(engine.catalog(), &archive, &url).await?;
    engine.jobs().round().await;

    if !matches!(args[2], Datum::Bool(true)) {
        jobs::wait(engine.client(), id, |job| job.as_of > 0 || job.error.is_some()).await?;
        standby::catch_up(engine.client(), &**engine.stores()?, 0).await?;
        engine.catalog().publish_all().await?;
    }
    Ok(Datum::Int8(id as i64))
}

/// `sharddb.promote(catch_up, wait_for, roll_back_prepared)`
async fn promote_and_warn(
    view: &StatementContext,
    args: &[Datum],
    is_trial: bool,
) -> JobResult<u64> {
    let time = match (&args[0], time_arg(&args[1])) {
        (Datum::Bool(true), time) => time.or(Some(0)),
        (Datum::Bool(false), None) => None,
        _ => return Err(invalid("catch_up must be true, or false without wait_for")),
    };

    let rolls_back_prepared = matches!(args.get(2), Some(Datum::Bool(true)));
    let options = PromoteOptions { is_trial, rolls_back_prepared };
    let promoted = promote(&view.shared.engine, time, options).await?;
    promoted.rollback_warning().into_iter().for_each(|warning| view.shared.notice(warning));
    if !is_trial {
        warn(view, &promoted).await?;
    }
    Ok(promoted.time())
}

async fn warn(view: &StatementContext, promoted: &Promoted) -> JobResult<()> {
    let engine = &view.shared.engine;
    engine.jobs().round().await;
    for warning in promoted.warnings(engine.client(), &**engine.stores()?).await {
        view.shared.notice(warning);
    }
    Ok(())
}

/// With a time, it first replays up to that, and all that the place holds.
async fn promote(
    engine: &Engine,
    time: Option<u64>,
    options: PromoteOptions,
) -> JobResult<Promoted> {
    if let Some(time) = time
        && let Err(error) = standby::catch_up(engine.client(), &**engine.stores()?, time).await
    {
        let mut error = from_job(error);
        error.message = format!("the standby cannot catch up: {}", error.message);
        let hint =
            "To promote it with the data that it has, use catch_up => false (--no-catch-up).";
        return Err(error.with_hint(hint).into());
    }
    standby::promote(engine.catalog(), options).await
}

/// `pg_promote(wait, wait_seconds)`: the promotion goes on without its caller.
async fn promote_within(view: &StatementContext, args: &[Datum]) -> JobResult<bool> {
    let (engine, seconds) = (view.shared.engine.clone(), int_arg(args, 1)?);
    if seconds <= 0 {
        let message = "\"wait_seconds\" must not be negative or zero";
        return Err(JobError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message));
    }

    let ((sender, outcome), clock) = (oneshot::channel(), view.shared.engine.clock());
    clock.spawn(Box::pin(async move {
        if let Err(Err(error)) =
            sender.send(promote(&engine, Some(0), PromoteOptions::default()).await)
        {
            tracing::warn!(%error, "the standby was not promoted");
        }
    }));
    if !matches!(args[0], Datum::Bool(true)) {
        return Ok(true);
    }

    let timeout = clock.sleep(Duration::from_secs(seconds as u64));
    if let Either::Left((promoted, _)) = select(outcome, timeout).await {
        return warn(view, &promoted.unwrap_or(Err(JobError::Lost))?).await.map(|()| true);
    }
    let message = format!("server did not promote within {seconds} seconds");
    view.shared.notice(warning(sqlstate::WARNING, &message));
    Ok(false)
}
