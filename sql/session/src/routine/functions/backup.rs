//! `sharddb.backup`, `sharddb.schedule_backup`, `sharddb.restore`, and the orders for jobs. A job goes on when its statement ends.

use super::{id_arg, text_arg, void};
use crate::resolve::statement_context::StatementContext;
use crate::state::cancel::Irreversible;
use crate::state::engine::Engine;
use backup::{Archive, BACKUP, Backup, RESTORE, Restore, SCHEDULE, Schedule, public_url};
use base::BoxFuture;
use bytes::Bytes;
use catalog::record::get_field;
use catalog::wire::Wire;
use jobs::{Job, JobError, JobResult, JobState, Order, rows};
use plan::catalog_view::HostFunction;
use replication::{EPOCH_MICROS, subscription};
use std::ops::RangeInclusive;
use txn::Spawned;
use types::{Datum, Oid, Settings, Severity, SqlError, SqlType, oid, sqlstate};

/// Longest name of a database, in bytes.
const NAME_BYTES_MAX: usize = 63;

/// The periods that a schedule may have, in microseconds.
const PERIODS: RangeInclusive<i128> = 1_000_000..=366 * 86_400_000_000;

/// Their declarations.
pub(super) fn all() -> Vec<HostFunction> {
    let declare = |name: &str, options: &[(&str, Oid, &str)]| {
        let options =
            [options, &[("passphrase", oid::TEXT, "NULL"), ("detached", oid::BOOL, "false")]]
                .concat();
        let types: Vec<Oid> =
            [oid::TEXT].into_iter().chain(options.iter().map(|option| option.1)).collect();
        HostFunction {
            names: ["url"]
                .into_iter()
                .chain(options.iter().map(|option| option.0))
                .map(str::to_owned)
                .collect(),
            defaults: options.iter().map(|option| option.2.to_owned()).collect(),
            strict: false,
            ..HostFunction::new("sharddb", name, &types, SqlType::INT8)
        }
    };

    let order = |name| HostFunction::new("sharddb", name, &[oid::INT8], super::VOID);
    vec![
        declare(
            "backup",
            &[("continuous", oid::BOOL, "false"), ("incremental", oid::BOOL, "true")],
        ),
        declare(
            "schedule_backup",
            &[
                ("full_every", oid::INTERVAL, "'1 day'::pg_catalog.interval"),
                ("keep", oid::INTERVAL, "NULL"),
                ("origin", oid::TIMESTAMPTZ, "NULL"),
            ],
        ),
        declare(
            "restore",
            &[
                ("at", oid::TIMESTAMPTZ, "NULL"),
                ("database", oid::TEXT, "NULL"),
                ("new_name", oid::TEXT, "NULL"),
            ],
        ),
        declare("follow_backup", &[]),
        super::standby::promote_declaration("promote"),
        super::standby::promote_declaration("promote_for_trial"),
        order("pause_job"),
        order("resume_job"),
        order("cancel_job"),
    ]
}

pub(super) fn invalid(message: &str) -> JobError {
    JobError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(super) fn optional(args: &[Datum], at: usize) -> Option<String> {
    text_arg(args, at).ok().map(str::to_owned)
}

/// In microseconds since 1970.
pub(super) fn time_arg(arg: &Datum) -> Option<u64> {
    let Datum::Timestamptz(time) = arg else { return None };
    Some(time.saturating_add(EPOCH_MICROS).max(0) as u64)
}

pub(super) async fn open_to_read(
    engine: &Engine,
    url: &str,
    passphrase: Option<String>,
) -> JobResult<Archive> {
    let store = engine.stores()?.open(url)?;
    opened(engine, Box::pin(async move { Archive::open(store, passphrase.as_deref()).await })).await
}

async fn open_to_write(
    engine: &Engine,
    url: &str,
    passphrase: Option<String>,
) -> JobResult<Archive> {
    if passphrase.as_ref().is_some_and(String::is_empty) {
        return Err(invalid("the passphrase must not be empty"));
    }

    let (stores, url) = (engine.stores()?.clone(), url.to_owned());
    let open = async move { Archive::open_to_write(&*stores, &url, passphrase.as_deref()).await };
    opened(engine, Box::pin(open)).await
}

pub(super) async fn backup(view: &StatementContext, args: &[Datum]) -> JobResult<Datum> {
    let (engine, passphrase) = (&view.shared.engine, optional(args, 3));
    let (Some(url), Datum::Bool(is_continuous), Datum::Bool(is_incremental)) =
        (optional(args, 0), &args[1], &args[2])
    else {
        return Err(invalid("url, continuous and incremental must not be null"));
    };

    let archive = open_to_write(engine, &url, passphrase).await?;
    let backup = Backup {
        location: archive.location(&url),
        is_continuous: *is_continuous,
        is_full: !is_incremental,
        ..Backup::default()
    };

    let description =
        format!("{}{}", public_url(&url), if *is_continuous { ", continuous" } else { "" });
    let id = match restart(engine, &archive, &backup).await? {
        Some(running) => running,
        None => start(engine, BACKUP, description, backup.to_bytes()).await?,
    };
    if !matches!(args[4], Datum::Bool(true)) {
        jobs::wait(engine.client(), id, |job| *is_continuous && job.as_of > 0).await?;
    }
    Ok(Datum::Int8(id as i64))
}

/// A script that starts a continuous backup may run again. The job of that place then begins anew with the given
/// options and credentials, so that the call waits for a layer of its own.
async fn restart(engine: &Engine, archive: &Archive, backup: &Backup) -> JobResult<Option<u64>> {
    if !backup.is_continuous {
        return Ok(None);
    }
    let is_continuous = |job: &Job| {
        (job.kind.as_str(), job.state) == (BACKUP, JobState::Running)
            && get_field(&job.argument).is_ok_and(|own: Backup| own.is_continuous)
    };
    let (client, argument) = (engine.client(), backup.to_bytes());
    let found = backup.location.jobs(client, &**engine.stores()?, is_continuous).await?;
    let Some(running) = found.into_iter().next() else {
        return Ok(None);
    };

    // The work on a first layer is not thrown away for nothing.
    if running.as_of > 0 || running.argument != argument {
        archive.check_writable().await?;
        let mut txn = rows::begin(client);
        let reset = |job: &mut Job| {
            (job.argument, job.checkpoint, job.as_of) = (argument, Bytes::new(), 0);
            Ok(())
        };
        jobs::give(client, &mut txn, running.id, Order::Resume, reset).await?;
        txn.commit().await?;
    }
    Ok(Some(running.id))
}

pub(super) async fn schedule(view: &StatementContext, args: &[Datum]) -> JobResult<Datum> {
    let engine = &view.shared.engine;
    let url = optional(args, 0).ok_or_else(|| invalid("url must not be null"))?;
    let micros = |at: usize| match &args[at] {
        Datum::Interval(interval) => Some(interval.span_micros().min(i64::MAX.into())),
        _ => None,
    };
    let period = micros(1).filter(|period| PERIODS.contains(period));
    let period =
        period.ok_or_else(|| invalid("full_every must be between 1 second and 366 days"))?;
    let retention = micros(2).map(u64::try_from).transpose();
    let retention = retention.map_err(|_| invalid("keep must not be negative"))?;

    let archive = open_to_write(engine, &url, optional(args, 4)).await?;
    archive.check_writable().await?;
    let now = engine.clock().wall_micros();
    let schedule = Schedule {
        location: archive.location(&url),
        period: period as u64,
        origin: time_arg(&args[3]).unwrap_or(now),
        retention,
        ..Schedule::default()
    };

    let text =
        |at: usize| types::text::to_string(&args[at], SqlType::INTERVAL, &Settings::default());
    let kept = retention.map(|_| format!(", keep {}", text(2))).unwrap_or_default();
    let description = format!("{}, full every {}{kept}", public_url(&url), text(1));
    if retention.is_some_and(|retention| i128::from(retention) < period) {
        let message = format!(
            "keep is shorter than full_every: moments older than {} may be pruned",
            text(2)
        );
        let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message);
        view.shared.notice(notice.with_severity(Severity::Notice));
    }

    let id = put_schedule(engine, &schedule, description, now).await?;
    if !matches!(args[5], Datum::Bool(true)) {
        let job =
            jobs::wait(engine.client(), id, |job| job.as_of > 0 || job.error.is_some()).await?;
        if job.as_of == 0 {
            let error = job.failure();
            return Err(JobError::new(
                error.code(),
                format!("{error}; schedule {id} will try again"),
            ));
        }
    }
    Ok(Datum::Int8(id as i64))
}

/// A place has one schedule. Another call replaces its options, and makes a run due.
async fn put_schedule(
    engine: &Engine,
    schedule: &Schedule,
    description: String,
    due: u64,
) -> JobResult<u64> {
    let (client, kind, argument) = (engine.client(), SCHEDULE.to_owned(), schedule.to_bytes());
    let new = Job { kind, description, argument, due, ..Job::default() };
    let is_schedule = |job: &Job| job.kind == SCHEDULE && job.state != JobState::Reverting;

    let mut txn = rows::begin(client);
    rows::take_turn(&mut txn).await?;
    let mut found =
        schedule.location.jobs(client, &**engine.stores()?, is_schedule).await?.into_iter();
    let id = match found.next() {
        Some(Job { id, .. }) => {
            let replace = |job: &mut Job| {
                *job = Job { id, node: job.node, created: job.created, ..new };
                Ok(())
            };
            jobs::give(client, &mut txn, id, Order::Resume, replace).await?;
            id
        }
        None => jobs::create(client, &mut txn, new).await?,
    };

    // Earlier releases made a schedule for each spelling of a place.
    for duplicate in found {
        jobs::give(client, &mut txn, duplicate.id, Order::Cancel, |_: &mut Job| Ok(())).await?;
    }
    txn.commit().await?;
    engine.jobs().round().await;
    Ok(id)
}

pub(super) async fn restore(view: &StatementContext, args: &[Datum]) -> JobResult<Datum> {
    let (engine, url) =
        (&view.shared.engine, optional(args, 0).ok_or_else(|| invalid("url must not be null"))?);
    let (database, new_name, passphrase) =
        (optional(args, 2), optional(args, 3), optional(args, 4));
    match &new_name {
        Some(_) if database.is_none() => return Err(invalid("new_name needs database")),
        Some(name) if !(1..=NAME_BYTES_MAX).contains(&name.len()) => {
            return Err(invalid("new_name must have 1 to 63 bytes"));
        }
        _ => {}
    }
    let time = time_arg(&args[1]);

    engine.check_primary("a restore")?;
    let archive = open_to_read(engine, &url, passphrase).await?;
    let description =
        [public_url(&url)].into_iter().chain(database.as_deref()).collect::<Vec<_>>().join(", ");
    let callers = vec![view.shared.guc.lock().derived().identity.session, view.role];
    let restore = Restore {
        location: archive.location(&url),
        time,
        database,
        new_name,
        callers,
        ..Restore::default()
    };
    let id = start(engine, RESTORE, description, restore.to_bytes()).await?;

    // The caller may go on through any node.
    if !matches!(args[5], Datum::Bool(true)) {
        let job = jobs::wait(engine.client(), id, |_| false).await?;
        if let Some(roles) = backup::role_notice(&job.description) {
            let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, roles);
            view.shared.notice(notice.with_severity(Severity::Notice));
        }
        engine.catalog().publish_all().await?;
    }
    Ok(Datum::Int8(id as i64))
}

/// Deriving a key takes long.
async fn opened(
    engine: &Engine,
    open: BoxFuture<'static, JobResult<Archive>>,
) -> JobResult<Archive> {
    Spawned::begin(&**engine.clock(), Box::pin(async { Ok(open.await) })).answer().await?
}

async fn start(
    engine: &Engine,
    kind: &str,
    description: String,
    argument: Bytes,
) -> JobResult<u64> {
    let mut txn = rows::begin(engine.client());
    let id = jobs::create(
        engine.client(),
        &mut txn,
        Job { kind: kind.to_owned(), description, argument, ..Job::default() },
    )
    .await?;
    txn.commit().await?;
    engine.jobs().round().await;
    Ok(id)
}

pub(super) async fn order(
    view: &StatementContext,
    args: &[Datum],
    order: Order,
) -> JobResult<Datum> {
    let engine = &view.shared.engine;
    let check = |job: &mut Job| {
        let refusal = match (job.kind.as_str(), order) {
            (subscription::JOB, _) => "the job of a subscription follows ALTER SUBSCRIPTION",
            (backup::STANDBY, Order::Cancel) => "the job of a standby ends with sharddb.promote",
            (jobs::CRON | jobs::ROW_EXPIRY, Order::Cancel) => "scheduled work can only be paused",
            _ => return Ok(()),
        };
        Err(JobError::new(sqlstate::WRONG_OBJECT_TYPE, refusal))
    };

    let mut txn = rows::begin(engine.client());
    jobs::give(engine.client(), &mut txn, id_arg(args, 0)?, order, check).await?;
    let _guard = Irreversible::begin(&view.shared)?;
    txn.commit().await?;
    engine.jobs().round().await;
    Ok(void())
}
