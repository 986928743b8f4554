//! The job that looks after a place. In each period it has a full layer written, verifies what is new, and prunes.
//!
//! **Nothing is pruned before a newer full layer has been read back**, nor while another job may depend on old layers.
//! **No failure of verifying or pruning delays a backup that is due.**

use crate::archive::is_damage;
use crate::{Archive, BACKUP, Backup, Env, Location, Pruned, RESTORE, SCHEDULE, public_url};
use base::Clock;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{Claim, Job, JobError, JobResult, rows};
use std::time::Duration;

/// Microseconds from a failed run to the next attempt, unless the period is shorter.
const RETRY: u64 = 600_000_000;

/// The wall clock may be set during a sleep.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// The argument of the job. Times are microseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Schedule {
    pub location: Location,
    /// Runs are due at `origin` plus a multiple of this.
    pub period: u64,
    pub origin: u64,
    /// Without it, nothing is pruned.
    pub retention: Option<u64>,
    pub unknown: UnknownFields,
}
record!(Schedule { 1: location, 2: period, 3: origin, 4: retention });

impl Schedule {
    fn next_after(&self, time: u64) -> u64 {
        let period = self.period.max(1);
        let elapsed = (i128::from(time) - i128::from(self.origin)).rem_euclid(period.into());
        time.saturating_add(period - elapsed as u64)
    }
}

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    /// When to begin the next attempt, and its backup job once it has begun.
    next: u64,
    backup: u64,
    /// Layers up to this time are not verified again, so that old damage does not stop the pruning for ever.
    checked: u64,
    unknown: UnknownFields,
}
record!(Progress { 1: next, 2: backup, 3: checked });

pub(crate) async fn run(env: Env, claim: Claim) -> JobResult<()> {
    let schedule: Schedule = get_field(&claim.job.argument)?;
    let (mut progress, clock) = (claim.job.checkpoint::<Progress>()?, claim.client.clock());
    loop {
        if progress.backup == 0 {
            sleep_until(&**clock, progress.next).await;
            start_backup(&claim, &schedule, &mut progress).await?;
        }

        let mut restorable = None;
        let (tended, taken) = match jobs::wait(&claim.client, progress.backup, |_| false).await {
            Ok(Job { as_of, .. }) => {
                let tended = tend(&env, &claim, &schedule, &mut progress, as_of, &mut restorable);
                (tended.await, Some(as_of))
            }
            Err(error) => (Err(error), None),
        };

        let now = clock.wall_micros();
        let failure = tended.err();
        let is_outage = taken.is_some() && failure.as_ref().is_some_and(JobError::is_transient);
        let next = match taken.filter(|_| is_outage) {
            Some(taken) => schedule.next_after(taken),
            None if restorable.is_none() => schedule.next_after(now).min(now + RETRY),
            // Another full layer would not mend a pruning that has failed.
            None => schedule.next_after(now),
        };
        match failure {
            // The runner repeats the upkeep, but only until the next backup is due.
            Some(error) if is_outage && now < next => return Err(error),
            Some(ref error) => {
                tracing::warn!(job = claim.job.id, %error, "a scheduled backup has failed");
            }
            None => {}
        }

        (progress.backup, progress.next) = (0, next);
        let record = |job: &mut Job| {
            job.checkpoint = progress.to_bytes();
            if let Some(span) = restorable {
                ((job.restorable_from, job.as_of), job.due) = (span, next);
            }
            failure.iter().for_each(|error| job.note(error));
        };
        claim.save(record).await?;
    }
}

async fn sleep_until(clock: &dyn Clock, time: u64) {
    while let left @ 1.. = time.saturating_sub(clock.wall_micros()) {
        clock.sleep(SLEEP_MAX.min(Duration::from_micros(left))).await;
    }
}

/// The backup job commits with the checkpoint that names it, so an attempt has exactly one.
async fn start_backup(
    claim: &Claim,
    schedule: &Schedule,
    progress: &mut Progress,
) -> JobResult<()> {
    let backup = Backup { location: schedule.location.clone(), is_full: true, ..Backup::default() };
    let job = Job {
        kind: BACKUP.to_owned(),
        description: format!("{}, by schedule {}", public_url(&backup.location.url), claim.job.id),
        argument: backup.to_bytes(),
        ..Job::default()
    };

    let mut txn = rows::begin(&claim.client);
    progress.backup = jobs::create(&claim.client, &mut txn, job).await?;
    claim.save_in(&mut txn, |job| job.checkpoint = progress.to_bytes()).await?;
    txn.commit().await?;
    Ok(())
}

/// Verifies and prunes after the full layer of this time. Once that layer is verified, `restorable` has the first and the
/// last moment that the place can restore, also if the pruning fails.
async fn tend(
    env: &Env,
    claim: &Claim,
    schedule: &Schedule,
    progress: &mut Progress,
    time: u64,
    restorable: &mut Option<(u64, u64)>,
) -> JobResult<()> {
    let archive = Archive::at(&*env.stores, &schedule.location).await?;
    let verified = archive.verify_from(time.min(progress.checked + 1), |_, _| {}).await;
    if verified.as_ref().err().is_none_or(is_damage) {
        progress.checked = time;
    }
    verified?;
    *restorable = Some((archive.restorable_from(time).await?, time));

    if let Some(retention) = retention(env, claim, schedule).await? {
        // The schedule may have been cancelled, or given a longer retention.
        claim.fence().await?;
        let Pruned { layers, files, bytes } =
            archive.prune(time.saturating_sub(retention), time).await?;
        if layers + files > 0 {
            let (job, place) = (claim.job.id, public_url(&schedule.location.url));
            tracing::info!(target: "audit", job, place, layers, files, bytes, "a backup was pruned");
            *restorable = Some((archive.restorable_from(time).await?, time));
        }
    }
    Ok(())
}

/// The longest retention that a job at the schedule's place needs; `None` if nothing may be pruned.
async fn retention(env: &Env, claim: &Claim, schedule: &Schedule) -> JobResult<Option<u64>> {
    let mut longest = schedule.retention;
    for job in schedule.location.jobs(&claim.client, &*env.stores, needs_old_layers).await? {
        // Earlier releases made a schedule for each spelling of a place.
        let needed = match job.kind.as_str() {
            SCHEDULE => get_field::<Schedule>(&job.argument)?.retention,
            _ => None,
        };
        longest = longest.zip(needed).map(|(a, b)| a.max(b));
    }
    Ok(longest)
}

/// True for a job that may keep or read old layers, or reuse their files.
fn needs_old_layers(job: &Job) -> bool {
    match job.kind.as_str() {
        RESTORE | SCHEDULE => true,
        BACKUP => job.as_of == 0 || !job.checkpoint.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_keep_their_phase_on_both_sides_of_the_origin() {
        let schedule = Schedule { period: 10, origin: 53, ..Schedule::default() };
        assert_eq!([0, 52, 53, 99].map(|time| schedule.next_after(time)), [3, 53, 63, 103]);
    }
}
