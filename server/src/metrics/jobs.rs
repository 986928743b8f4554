//! Metrics of the cluster's jobs and replication slots. Every node that serves SQL reports the same.

use cli::report::{JobsReport, Role};
use jobs::{FailedRuns, Job, JobResult, JobState, rows};
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use replication::{slot, subscription};
use std::sync::Arc;
use std::time::{Duration, Instant};
use txn::TxnClient;

/// Time between two readings. A request for metrics does not wait for the cluster.
const EVERY: Duration = Duration::from_secs(5);

/// An older reading is not reported.
const AGE_MAX: Duration = Duration::from_secs(30);

const KINDS: [&str; 10] = [
    backup::BACKUP,
    backup::SCHEDULE,
    backup::RESTORE,
    backup::STANDBY,
    backup::PROMOTION,
    backup::DEMOTION,
    subscription::JOB,
    jobs::INDEX_BUILD,
    jobs::CRON,
    jobs::ROW_EXPIRY,
];
const MICROS: u64 = 1_000_000;

/// The last reading.
#[derive(Clone, Debug, Default)]
pub(crate) struct JobMetrics(Arc<Mutex<Reading>>);

#[derive(Debug, Default)]
struct Reading {
    jobs: Vec<Job>,
    slots: Vec<SlotReading>,
    report: Option<(Instant, JobsReport)>,
}

#[derive(Debug)]
struct SlotReading {
    name: String,
    state: &'static str,
    lag_seconds: u64,
}

impl JobMetrics {
    /// Never returns.
    pub(crate) async fn watch(self, client: TxnClient, reporter: node::Reporter) {
        loop {
            reporter.report(self.read(&client).await);
            client.clock().sleep(EVERY).await;
        }
    }

    /// For `sharddb status` and the console.
    pub(crate) fn report(&self) -> Option<JobsReport> {
        let reading = self.0.lock();
        let (time, report) = reading.report.as_ref()?;
        (time.elapsed() < AGE_MAX).then(|| report.clone())
    }

    async fn read(&self, client: &TxnClient) -> JobResult<()> {
        let (jobs, safe_points) = (rows::all(client).await?, client.safe_points().await?);
        let (slots, now) = (slot::list(client).await?, client.now().await?);
        let reading = |slot: slot::Slot| SlotReading {
            state: match slot.active(now) {
                _ if slot.confirmed < safe_points.of(Some(slot.database)) => "lost",
                Some(_) => "active",
                None => "inactive",
            },
            lag_seconds: now.millis().saturating_sub(slot.confirmed.millis()) / 1000,
            name: slot.name,
        };
        let slots: Vec<SlotReading> = slots.into_iter().map(reading).collect();

        let mut last = self.0.lock();
        for slot in slots.iter().filter(|slot| slot.state == "lost") {
            if !last.slots.iter().any(|old| old.name == slot.name && old.state == slot.state) {
                tracing::warn!(slot = slot.name, "a replication slot has lost its history");
            }
        }
        let report = Some((Instant::now(), report(&jobs, client.clock().wall_micros())));
        *last = Reading { jobs, slots, report };
        Ok(())
    }
}

fn report(jobs: &[Job], now: u64) -> JobsReport {
    let demotion = jobs.iter().find(|job| job.kind == backup::DEMOTION && !job.state.is_final());
    let standby = jobs.iter().find(|job| backup::standby::is_following(job));
    let time = demotion.or(standby).map(|job| job.as_of).filter(|time| *time > 0);
    let lag = standby.and(time).map(|time| now.saturating_sub(time));

    JobsReport {
        role: match (demotion, standby) {
            (Some(_), _) => Role::Demoted,
            (_, Some(_)) => Role::Standby,
            _ => Role::Primary,
        },
        replay: standby.map(|job| state(job).to_owned()),
        as_of: time.map(backup::shown),
        lag_seconds: lag.map(|micros| (micros / 100_000) as f64 / 10.0),
        failing_cron_jobs: failed_runs(jobs)
            .filter(|own| own.count > 0)
            .map(|own| own.id)
            .collect(),
    }
}

fn failed_runs(jobs: &[Job]) -> impl Iterator<Item = &FailedRuns> {
    jobs.iter().filter(|job| !job.state.is_final()).flat_map(|job| &job.failed_runs)
}

/// Labels, and the value.
type Series = (Vec<(&'static str, String)>, u64);

fn series(labels: &[(&'static str, &str)], value: u64) -> Series {
    (labels.iter().map(|(name, text)| (*name, (*text).to_owned())).collect(), value)
}

fn state(job: &Job) -> &'static str {
    if job.state == JobState::Running && job.error.is_some() {
        "retrying"
    } else {
        job.state.name()
    }
}

impl Collector for JobMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let mut put = |name: &str, help: &str, all: &[Series]| -> std::fmt::Result {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (labels, value) in all {
                ConstGauge::new(*value as i64).encode(family.encode_family(labels)?)?;
            }
            Ok(())
        };
        let reading = self.0.lock();
        let Reading { jobs, slots, .. } = &*reading;

        let (mut counts, mut failures) = (Vec::new(), Vec::new());
        for kind in KINDS {
            let own = jobs.iter().filter(|job| job.kind == kind);
            for name in ["running", "retrying", "paused", "reverting"] {
                let count = own.clone().filter(|job| state(job) == name).count();
                counts.push(series(&[("kind", kind), ("state", name)], count as u64));
            }
            let failed = own.filter(|job| job.state == JobState::Failed).map(|job| job.finished);
            failures.push(series(&[("kind", kind)], failed.max().unwrap_or(0) / MICROS));
        }
        put("jobs", "Jobs that have not ended.", &counts)?;
        put("job_failure_timestamp_seconds", "When a job last failed.", &failures)?;

        let backups = jobs.iter().filter(|job| job.kind == backup::BACKUP && job.as_of > 0);
        let newest = backups.clone().map(|job| job.as_of).max().unwrap_or(0);
        let slowest =
            backups.filter(|job| !job.state.is_final()).map(|job| job.as_of).min().unwrap_or(0);
        let schedules =
            jobs.iter().filter(|job| job.kind == backup::SCHEDULE && !job.state.is_final());
        let verified = schedules.clone().map(|job| job.as_of).min().unwrap_or(0);
        let times = [("newest", newest), ("continuous", slowest), ("verified", verified)]
            .map(|(which, time)| series(&[("backup", which)], time / MICROS));
        put("backup_timestamp_seconds", "The last moment that a backup can restore.", &times)?;
        let due: Vec<Series> = schedules
            .map(|job| series(&[("schedule", &job.id.to_string())], job.due / MICROS))
            .collect();
        put("backup_due_timestamp_seconds", "When the next verified full backup is due.", &due)?;

        let standby = jobs.iter().find(|job| job.kind == backup::STANDBY && !job.state.is_final());
        let replayed = standby.map_or(0, |job| job.as_of) / MICROS;
        let replayed = [series(&[("position", "replayed")], replayed)];
        put("standby_timestamp_seconds", "The primary's moment that a standby shows.", &replayed)?;

        let by_cron_job = |value: fn(&FailedRuns) -> u64| -> Vec<Series> {
            let one = |own: &FailedRuns| series(&[("cron_job", &own.id.to_string())], value(own));
            failed_runs(jobs).map(one).collect()
        };
        let (streaks, times) = (by_cron_job(|own| own.count), by_cron_job(|own| own.time / MICROS));
        put(
            "cron_failed_runs",
            "Runs of a cron job that have failed since one succeeded.",
            &streaks,
        )?;
        put("cron_failure_timestamp_seconds", "When a run of a cron job last failed.", &times)?;

        let counts = ["active", "inactive", "lost"].map(|name| {
            series(
                &[("state", name)],
                slots.iter().filter(|slot| slot.state == name).count() as u64,
            )
        });
        put("replication_slots", "Replication slots.", &counts)?;
        let lags: Vec<Series> =
            slots.iter().map(|slot| series(&[("slot", &slot.name)], slot.lag_seconds)).collect();
        put("replication_slot_lag_seconds", "The age of a slot's confirmed position.", &lags)
    }
}
