//! The background loops of a node, by the names under which `sharddb.background_loops` shows them.

use crate::{
    Node, Reporter, colocation, delay_watch, delegation, disk_watch, gc, heartbeat, log_retention,
    roster, scrub, table_cache,
};
use jobs::Runner;
use sql::Engine;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Time between two rounds of the job runner while there are jobs.
const BUSY_JOBS: Duration = Duration::from_millis(250);
/// Time between two looks for scheduled work without a job.
const SCHEDULER: Duration = Duration::from_secs(1);
/// Time between two looks for abandoned slots.
const SLOT_CLEANUP: Duration = Duration::from_secs(10);
/// Time between two looks for temporary schemas without a session.
const SCHEMA_CLEANUP: Duration = Duration::from_secs(5);
/// Time between two looks for notifications whose announcement was lost.
const NOTIFICATIONS: Duration = Duration::from_secs(1);

impl Node {
    /// Those that need no catalog.
    pub(crate) fn start_cluster_loops(self: &Arc<Self>, life: u64) {
        self.life.store(life, Ordering::Relaxed);
        let loops = &self.supervisor;
        loops.spawn("roster", self.clone(), move |node, reporter| {
            roster::follow(node, life, reporter)
        });
        loops.spawn("heartbeat", self.clone(), heartbeat::run);
        loops.spawn("gc", self.clone(), gc::run);
        loops.spawn("disk_watch", self.clone(), disk_watch::run);
        if self.intervals.has_probes {
            loops.spawn("delay_watch", self.clone(), delay_watch::run);
        }
        if !self.region.is_empty() {
            loops.spawn("distances", self.clone(), crate::distances::run);
        }
        if let Some(every) = self.intervals.log_retention {
            loops.spawn("log_retention", self.clone(), move |node, reporter| {
                log_retention::run(node, every, reporter)
            });
        }
        if let Some(pace) = self.intervals.scrub {
            loops.spawn("comparison", self.clone(), move |node, reporter| {
                crate::repair::comparison::run(node, pace, reporter)
            });
            loops.spawn("scrub", self.clone(), move |node, reporter| {
                scrub::run(node, pace, reporter)
            });
        }
        if let Some(engine) = &self.engine {
            loops.spawn("lease", engine.clone(), |engine, reporter| {
                engine.keep_lease(move |outcome| reporter.report(outcome))
            });
        }

        let Some(meta) = &self.meta else { return };
        loops.spawn("clock_samples", meta.clone(), |meta, reporter| {
            meta.keep_clock_samples(move |outcome| reporter.report(outcome))
        });
        let every = self.intervals.node_events;
        loops.spawn("node_events", meta.clone(), move |meta, reporter| {
            meta.keep_node_events(every, move |outcome| reporter.report(outcome))
        });

        if let Some(every) = self.intervals.placement {
            loops.spawn(
                "placement",
                (meta.clone(), self.client.clone()),
                move |(meta, client), reporter| {
                    let prober = client.clone();
                    meta.keep_placement(
                        every,
                        move |step| {
                            let client = client.clone();
                            Box::pin(async move { client.carry_out(step).await })
                        },
                        move |span| Box::pin(colocation::is_empty(prober.clone(), span)),
                        move |outcome| reporter.report(outcome),
                    )
                },
            );
        }
    }

    /// Those that begin once the catalog is open.
    pub(crate) fn start_sql_loops(self: &Arc<Self>, engine: &Arc<Engine>) {
        self.start_jobs(engine.jobs().clone());
        self.supervisor.spawn("sweeper", engine.clone(), sweep);
        if let Some(every) = self.intervals.sweeps {
            self.supervisor.spawn("sweep_timer", engine.clone(), move |engine, reporter| {
                wake_sweeper(engine, every, reporter)
            });
        }
        self.supervisor.spawn("scheduler", engine.clone(), launch_scheduled);
        self.supervisor.spawn("slot_cleanup", engine.clone(), clear_slots);
        self.supervisor.spawn("schema_cleanup", engine.clone(), drop_schemas);
        self.supervisor.spawn("notifications", engine.clone(), deliver_notifications);

        if let Some(every) = self.intervals.colocation {
            self.supervisor.spawn("colocation", engine.clone(), move |engine, reporter| {
                colocation::run(engine, every, reporter)
            });
        }
        self.supervisor.spawn("shadow_cleanup", self.clone(), delegation::trim_shadows);
        self.supervisor.spawn("read_leases", self.clone(), crate::read_leases::run);
        self.supervisor.spawn("table_cache", engine.clone(), table_cache::run);
    }

    /// Runs jobs on this node. One that serves SQL does so by itself.
    pub fn start_jobs(&self, runner: Arc<Runner>) {
        let idle = self.intervals.idle_jobs;
        self.supervisor.spawn(
            "jobs",
            (runner, self.clock.clone()),
            move |(runner, clock), reporter| async move {
                loop {
                    let has_jobs = runner.try_round().await;
                    let pause = if matches!(has_jobs, Ok(false)) { idle } else { BUSY_JOBS };
                    reporter.report(has_jobs.map(drop));
                    clock.sleep(pause).await;
                }
            },
        );
    }
}

/// The first sweep takes what an earlier process has left, or a sweep that panicked.
async fn sweep(engine: Arc<Engine>, reporter: Reporter) {
    let sweeper = engine.catalog().sweeper();
    sweeper.wake();
    loop {
        reporter.report(sweeper.sweep_when_woken().await);
    }
}

/// A sweep may fail, find a table locked, or end with its node. The first live proxy takes up what is left.
async fn wake_sweeper(engine: Arc<Engine>, every: Duration, reporter: Reporter) {
    loop {
        engine.clock().sleep(every).await;
        let nodes = engine.client().nodes().await;
        let live = nodes.iter().flatten().filter(|node| node.is_live).map(|node| &node.descriptor);
        let first = live.filter(|node| !node.sql_addr.is_empty()).map(|node| node.node).min();
        if first == Some(engine.client().node()) {
            engine.catalog().sweeper().wake();
        }
        reporter.report(nodes.map(drop));
    }
}

async fn launch_scheduled(engine: Arc<Engine>, reporter: Reporter) {
    let mut launcher = sql::Launcher::new(&engine);
    let mut was_standby = false;
    loop {
        engine.clock().sleep(SCHEDULER).await;

        // A promotion may follow the last replay at once.
        let is_standby = engine.catalog().is_standby();
        if std::mem::replace(&mut was_standby, is_standby) || is_standby {
            engine.end_sessions_without_database();
        }
        reporter.report(launcher.round().await);
    }
}

async fn clear_slots(engine: Arc<Engine>, reporter: Reporter) {
    loop {
        engine.clock().sleep(SLOT_CLEANUP).await;
        reporter.report(engine.clear_abandoned_slots().await);
    }
}

async fn drop_schemas(engine: Arc<Engine>, reporter: Reporter) {
    loop {
        engine.clock().sleep(SCHEMA_CLEANUP).await;
        reporter.report(engine.drop_abandoned_schemas().await);
    }
}

async fn deliver_notifications(engine: Arc<Engine>, reporter: Reporter) {
    loop {
        engine.clock().sleep(NOTIFICATIONS).await;
        reporter.report(engine.deliver_notifications().await);
    }
}
