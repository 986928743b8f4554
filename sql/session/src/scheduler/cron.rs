//! The scheduler of `pg_cron`: reads `cron.job` every second, and starts what is due.
//!
//! **A run starts only after the checkpoint that has passed its time is committed**, with its row in
//! `cron.job_run_details`. So no other node starts it again.

use super::cron_run::{CronJob, Run, RunHandle, connect};
use crate::extensions::PG_CRON;
use crate::extensions::cron_schedule::Schedule;
use crate::session::Session;
use crate::state::engine::Engine;
use crate::state::guc::system;
use catalog::record::record;
use catalog::wire::Wire;
use catalog::{CatalogSnapshot, Extension, Oid, UnknownFields};
use jobs::{Claim, FailedRuns, Job, JobError, JobResult};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use types::{Datum, TimeZone};

const MICROS: u64 = 1_000_000;

/// A scheduler that takes over makes up for so many seconds.
const CATCH_UP: i64 = 600;

/// The job of a scheduler is made within so many microseconds of a promotion.
const PROMOTION_MICROS: u64 = 60 * MICROS;

/// A clock that goes back by more seconds has been corrected, and is not waited for.
const CLOCK_STEP_MAX: i64 = 3 * 3600;

/// Their scheduler is gone, and they can commit nothing more. Users may hold locks on their own rows.
const FAIL_ORPHANS: &str = "UPDATE cron.job_run_details SET status = 'failed', return_message = 'server restarted' WHERE runid IN \
    (SELECT runid FROM cron.job_run_details WHERE status IN ('starting', 'running') FOR UPDATE SKIP LOCKED) RETURNING jobid";

/// Where a job stands in its schedule. The checkpoint is a list of these, by id.
#[derive(Clone, Debug, Default, PartialEq)]
struct Cursor {
    job: i64,
    schedule: String,
    /// Seconds since 1970. Runs up to then are started.
    since: i64,
    unknown: UnknownFields,
}
record!(Cursor { 1: job, 2: schedule, 3: since });

/// The one whose jobs run. A copy of its database must not run them a second time.
pub(super) fn extension(catalog: &CatalogSnapshot) -> Option<&Arc<Extension>> {
    let database = catalog.database_named(system::value(catalog, "cron.database_name"))?;
    catalog.extension(database.oid, PG_CRON)
}

struct Scheduler {
    engine: Arc<Engine>,
    claim: Claim,
    /// When it has taken over, in seconds since 1970.
    started: i64,
    cursors: Vec<Cursor>,
    running: BTreeMap<i64, RunHandle>,
    /// The checkpoint that is being committed, and the runs that wait for that.
    pending: Option<(Vec<Cursor>, Vec<Run>)>,
    has_orphans: bool,
    /// Its first jobs are not new, but those of another scheduler, whose cursors are gone.
    inherits: bool,
    /// By id; and as the job's row has them.
    failed_runs: Vec<FailedRuns>,
    saved_runs: Vec<FailedRuns>,
}

/// Counts the outcome of a run that has ended at this time.
fn note_outcome(all: &mut Vec<FailedRuns>, id: i64, has_succeeded: bool, time: u64) {
    match all.binary_search_by_key(&id, |own| own.id) {
        Ok(at) if has_succeeded => all[at].count = 0,
        Ok(at) => (all[at].time, all[at].count) = (time, all[at].count + 1),
        Err(_) if has_succeeded => {}
        Err(at) => all.insert(at, FailedRuns { id, time, count: 1, ..FailedRuns::default() }),
    }
}

/// Runs go on through the errors of their scheduler, and end with it.
pub(super) async fn run(engine: Arc<Engine>, claim: Claim, oid: Oid) -> JobResult<()> {
    let started = (engine.clock().wall_micros() / MICROS) as i64;
    let mut cursors: Vec<Cursor> = claim.job.checkpoint()?;
    cursors.iter_mut().for_each(|cursor| cursor.since = cursor.since.max(started - CATCH_UP));
    let mut scheduler = Scheduler {
        inherits: claim.job.checkpoint.is_empty() && follows_promotion(&claim).await?,
        failed_runs: claim.job.failed_runs.clone(),
        saved_runs: claim.job.failed_runs.clone(),
        engine,
        claim,
        started,
        cursors,
        running: BTreeMap::new(),
        pending: None,
        has_orphans: true,
    };

    let mut failure = scheduler.claim.job.error.as_ref().map(|_| scheduler.claim.job.failure());
    while let Some(database) = scheduler.database(oid) {
        let mut session = connect(&scheduler.engine, database)?;
        let outcome = scheduler.attempt(&mut session, oid, failure).await;
        session.close().await;

        if let Err(JobError::Lost) = outcome {
            return outcome;
        }
        failure = outcome.err();
        scheduler.engine.clock().sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

/// True if the cluster has just begun to take writes.
async fn follows_promotion(claim: &Claim) -> JobResult<bool> {
    let since = claim.job.created.saturating_sub(PROMOTION_MICROS);
    let is_promotion = |job: &Job| {
        [backup::STANDBY, backup::DEMOTION].contains(&job.kind.as_str())
            && (job.finished == 0 || job.finished > since)
    };
    Ok(jobs::rows::all(&claim.client).await?.iter().any(is_promotion))
}

impl Scheduler {
    /// `None` once the extension no longer counts.
    fn database(&self, oid: Oid) -> Option<Oid> {
        let catalog = self.engine.catalog().current();
        let counts = |own: &&Arc<Extension>| own.oid == oid && super::is_primary(&catalog);
        extension(&catalog).filter(counts).map(|own| own.database)
    }

    async fn attempt(
        &mut self,
        session: &mut Session,
        oid: Oid,
        mut failure: Option<JobError>,
    ) -> JobResult<()> {
        if let Some(error) = &failure {
            self.settle(error).await?;
        }
        if self.has_orphans {
            let now = self.engine.clock().wall_micros();
            for value in session.rows_of_text(FAIL_ORPHANS).await?.iter().flatten() {
                if let Datum::Int8(id) = value {
                    note_outcome(&mut self.failed_runs, *id, false, now);
                }
            }
            self.has_orphans = false;
        }

        let clock = self.engine.clock().clone();
        while let Some(database) = self.database(oid) {
            self.tick(session, database, (clock.wall_micros() / MICROS) as i64).await?;
            self.inherits = false;
            if failure.take().is_some() {
                self.claim.save(|job| job.error = None).await?;
            }
            clock.sleep(Duration::from_micros(MICROS - clock.wall_micros() % MICROS)).await;
        }
        Ok(())
    }

    /// Notes an error. The write also decides a commit whose outcome was open.
    async fn settle(&mut self, error: &JobError) -> JobResult<()> {
        let mut stored = bytes::Bytes::new();
        let note = |job: &mut Job| {
            stored = job.checkpoint.clone();
            job.note(error);
        };
        self.claim.save(note).await?;
        self.pending.take_if(|(cursors, _)| cursors.to_bytes() != stored);
        self.start_pending();
        Ok(())
    }

    async fn tick(&mut self, session: &mut Session, database: Oid, now: i64) -> JobResult<()> {
        // A run that began now would be cut off. The next node makes up for it.
        if self.engine.jobs().is_stopping() {
            return Err(JobError::Lost);
        }

        let (mut jobs, catalog) =
            (CronJob::active(session).await?, self.engine.catalog().current());
        self.reap(&jobs).await?;
        if !system::is_on(&catalog, "cron.launch_active_jobs") {
            jobs.clear();
        }

        let (cursors, due) = self.plan(&catalog, &jobs, now);
        let is_same = |(a, b): (&Cursor, &Cursor)| a.job == b.job && a.schedule == b.schedule;
        if due.is_empty()
            && cursors.len() == self.cursors.len()
            && cursors.iter().zip(&self.cursors).all(is_same)
        {
            self.cursors = cursors;
            return Ok(());
        }

        session.rows_of_text("BEGIN").await?;
        let mut runs = Vec::new();
        for job in due {
            runs.push(Run::prepare(&self.engine, session, database, job.clone()).await?);
        }
        let save = |job: &mut Job| job.checkpoint = cursors.to_bytes();
        self.claim.save_in(session.open_txn().ok_or(JobError::Lost)?, save).await?;

        self.pending = Some((cursors, runs));
        session.rows_of_text("COMMIT").await?;
        self.start_pending();
        Ok(())
    }

    /// Cancels the runs of jobs that are no longer active, and saves which of the others have failed.
    async fn reap(&mut self, active: &[CronJob]) -> JobResult<()> {
        let is_active = |id: i64| active.binary_search_by_key(&id, |job| job.id).is_ok();
        let now = self.engine.clock().wall_micros();
        self.running.retain(|id, run| {
            if !is_active(*id) {
                run.cancel();
            }
            let Some(has_succeeded) = run.take_outcome() else { return true };
            note_outcome(&mut self.failed_runs, *id, has_succeeded, now);
            false
        });

        self.failed_runs.retain(|own| is_active(own.id));
        if self.failed_runs != self.saved_runs {
            self.claim.save(|job| job.failed_runs.clone_from(&self.failed_runs)).await?;
            self.saved_runs.clone_from(&self.failed_runs);
        }
        Ok(())
    }

    /// The next checkpoint, and the jobs that start with it. One that has to wait stays due.
    fn plan<'j>(
        &self,
        catalog: &CatalogSnapshot,
        jobs: &'j [CronJob],
        now: i64,
    ) -> (Vec<Cursor>, Vec<&'j CronJob>) {
        let zone = TimeZone::parse(system::value(catalog, "cron.timezone"));
        let zone = zone.unwrap_or_else(|| TimeZone::fixed(0));
        let (mut cursors, mut due) = (Vec::new(), Vec::new());
        for job in jobs {
            let known = self.cursors.binary_search_by_key(&job.id, |cursor| cursor.job).ok();
            let known = known.map(|at| &self.cursors[at]).filter(|cursor| {
                cursor.schedule == job.schedule && cursor.since <= now + CLOCK_STEP_MAX
            });
            let mut since = known.map_or(now, |cursor| cursor.since);

            let is_due = match Schedule::parse(&job.schedule) {
                Some(Schedule::Reboot) if known.is_none() && self.inherits => {
                    since = 0;
                    true
                }
                Some(Schedule::Reboot) => since < self.started.min(now),
                Some(Schedule::Seconds(seconds)) => since + seconds <= now,
                Some(Schedule::Calendar(calendar)) => calendar.seek(&mut since, now, &zone),
                None => {
                    if known.is_none() {
                        tracing::warn!(job = job.id, job.schedule, "a cron schedule is invalid");
                    }
                    false
                }
            };
            if is_due && !self.running.contains_key(&job.id) {
                due.push((since, cursors.len()));
            }
            let (job, schedule) = (job.id, job.schedule.clone());
            cursors.push(Cursor { job, schedule, since, ..Cursor::default() });
        }

        // Those that have waited longest go first.
        let most: usize = system::value(catalog, "cron.max_running_jobs").parse().unwrap_or(1);
        due.sort_unstable();
        due.truncate(most.saturating_sub(self.running.len()));
        due.iter().for_each(|(_, at)| cursors[*at].since = now);
        (cursors, due.iter().map(|(_, at)| &jobs[*at]).collect())
    }

    fn start_pending(&mut self) {
        let Some((cursors, runs)) = self.pending.take() else { return };
        self.cursors = cursors;
        self.running.extend(runs.into_iter().map(|run| run.start(&self.claim)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let cursor = Cursor { job: 4, schedule: "@daily".into(), since: 9, ..Cursor::default() };
        assert_kept_bytes(&vec![cursor], b"\x01\x01\x01\x08\x02\x07\x06@daily\x03\x01\x12\0");

        let mut job = Job::default();
        note_outcome(&mut job.failed_runs, 4, false, 9);
        assert!(job.to_bytes().ends_with(&[18, 11, 1, 1, 1, 8, 2, 1, 9, 3, 1, 1, 0, 0]));
        assert_kept_bytes(&job.failed_runs, &[1, 1, 1, 8, 2, 1, 9, 3, 1, 1, 0]);
    }
}
