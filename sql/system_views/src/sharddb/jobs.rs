//! `sharddb.jobs`: backups, restores, subscriptions and index builds, for superusers and members of `pg_read_all_stats`.

use crate::cell::{int8, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::PG_READ_ALL_STATS;
use jobs::{Job, JobState};
use replication::EPOCH_MICROS;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::from_job;
use types::{Datum, SqlResult};

source! {
    "jobs", Items::Later(all), |job: Job, view| {
        job_id => int8(job.id),
        kind => text(&job.kind),
        description => text(&job.description),
        state => text(job.state.name()),
        node_id => int8(job.node.0),
        progress => progress(job),
        bytes_done => int8(job.done),
        as_of => time(job.as_of),
        created => time(job.created),
        finished => time(job.finished),
        error => opt_text(job.error.as_ref().map(|(_, message)| message)),
        restorable_from => time(job.restorable_from),
        next_run => time(if job.state.is_final() { 0 } else { job.due }),
    }
}

fn all<'a>(view: &'a StatementContext, _: &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<Job>>> {
    Box::pin(async move {
        if !view.current().has(PG_READ_ALL_STATS) {
            return Ok(Vec::new());
        }
        let (engine, catalog) = (&view.shared.engine, view.shared.engine.catalog());
        let jobs = jobs::rows::all(engine.client()).await.map_err(from_job)?;

        // A job ends in the commit of its last DDL, which may not be announced yet. Who sees its end must see that too.
        if !catalog.is_standby() {
            let loaded = catalog.catch_up().await;
            loaded.map_err(|error| sql::state::errors::from_catalog(error, &catalog.current()))?;
        }
        Ok(jobs)
    })
}

/// From 0 to 1. The size of a backup is an estimate, so it may stay just below the end for a while.
fn progress(job: &Job) -> Datum {
    match job.state {
        JobState::Succeeded => Datum::Float8(1.0),
        _ if job.total == 0 => Datum::Null,
        _ => Datum::Float8((job.done as f64 / job.total as f64).min(0.99)),
    }
}

fn time(micros: u64) -> Datum {
    if micros == 0 { Datum::Null } else { Datum::Timestamptz(micros as i64 - EPOCH_MICROS) }
}
