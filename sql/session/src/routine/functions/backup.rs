//! `sharddb.backup`, `sharddb.restore`, and the orders for jobs. A job goes on when its statement ends.

use super::{id_arg, text_arg, void};
use crate::resolve::statement_context::StatementContext;
use crate::state::engine::Engine;
use backup::{Archive, BACKUP, Backup, RESTORE, Restore};
use base::BoxFuture;
use bytes::Bytes;
use catalog::record::get_field;
use catalog::wire::Wire;
use jobs::{Job, JobError, JobResult, JobState, Order, rows};
use plan::catalog_view::HostFunction;
use replication::{EPOCH_MICROS, subscription};
use txn::Spawned;
use types::{Datum, Oid, Severity, SqlError, SqlType, oid, sqlstate};

/// Longest name of a database, in bytes.
const NAME_BYTES_MAX: usize = 63;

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
            "restore",
            &[
                ("at", oid::TIMESTAMPTZ, "NULL"),
                ("database", oid::TEXT, "NULL"),
                ("new_name", oid::TEXT, "NULL"),
            ],
        ),
        order("pause_job"),
        order("resume_job"),
        order("cancel_job"),
    ]
}

fn invalid(message: &str) -> JobError {
    JobError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn optional(args: &[Datum], at: usize) -> Option<String> {
    text_arg(args, at).ok().map(str::to_owned)
}

/// A URL without what may be secret.
fn shown(url: &str) -> &str {
    url.split('?').next().unwrap_or_default()
}

pub(super) async fn backup(view: &StatementContext, args: &[Datum]) -> JobResult<Datum> {
    let (engine, passphrase) = (&view.shared.engine, optional(args, 3));
    let (Some(url), Datum::Bool(is_continuous), Datum::Bool(is_incremental)) =
        (optional(args, 0), &args[1], &args[2])
    else {
        return Err(invalid("url, continuous and incremental must not be null"));
    };
    if passphrase.as_ref().is_some_and(String::is_empty) {
        return Err(invalid("the passphrase must not be empty"));
    }

    let (stores, own_url) = (engine.stores()?.clone(), url.clone());
    let archive = opened(
        engine,
        Box::pin(
            async move { Archive::open_to_write(&*stores, &own_url, passphrase.as_deref()).await },
        ),
    )
    .await?;
    let backup = Backup {
        location: archive.location(&url),
        is_continuous: *is_continuous,
        is_full: !is_incremental,
        ..Backup::default()
    };

    let description =
        format!("{}{}", shown(&url), if *is_continuous { ", continuous" } else { "" });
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
    let is_same = |job: &Job| {
        (job.kind.as_str(), job.state) == (BACKUP, JobState::Running)
            && get_field(&job.argument).is_ok_and(|own: Backup| {
                own.is_continuous
                    && backup.is_continuous
                    && own.location.is_same_place(&backup.location)
            })
    };
    let (client, argument) = (engine.client(), backup.to_bytes());
    let Some(running) = rows::active(client).await?.into_iter().find(is_same) else {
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
    let time = if let Datum::Timestamptz(time) = args[1] {
        Some(time.saturating_add(EPOCH_MICROS).max(0) as u64)
    } else {
        None
    };

    let store = engine.stores()?.open(&url)?;
    let archive =
        opened(engine, Box::pin(async move { Archive::open(store, passphrase.as_deref()).await }))
            .await?;
    let description =
        [shown(&url)].into_iter().chain(database.as_deref()).collect::<Vec<_>>().join(", ");
    let restore = Restore {
        location: archive.location(&url),
        time,
        database,
        new_name,
        ..Restore::default()
    };
    let id = start(engine, RESTORE, description, restore.to_bytes()).await?;

    // The caller may go on through any node.
    if !matches!(args[5], Datum::Bool(true)) {
        let job = jobs::wait(engine.client(), id, |_| false).await?;
        if let Some(roles) = backup::created_roles(&job.description) {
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
    let check = |job: &mut Job| match job.kind == subscription::JOB {
        true => Err(JobError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            "the job of a subscription follows ALTER SUBSCRIPTION",
        )),
        false => Ok(()),
    };

    let mut txn = rows::begin(engine.client());
    jobs::give(engine.client(), &mut txn, id_arg(args, 0)?, order, check).await?;
    txn.commit().await?;
    engine.jobs().round().await;
    Ok(void())
}
