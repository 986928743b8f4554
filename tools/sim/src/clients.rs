//! Clients: each does one thing after another through whichever node is up, and keeps account of
//! what it was told.

use crate::cluster::Cluster;
use crate::executor::{Executor, Owner};
use crate::model::{Fate, Model};
use crate::scenario::Scenario;
use crate::theme::Theme;
use crate::workload::{bank, bulk, counter, duty, fate_of, ledger, lists, spill, statements, tags};
use base::KvResult;
use base::api::TxnStatus;
use futures::channel::oneshot;
use rand::RngExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

/// How long a transaction manager goes on trying after the end of a run.
const RECOVERY_MAX: Duration = Duration::from_secs(40);

/// What the clients of a run share.
#[derive(Clone)]
pub struct Clients {
    /// The cluster they talk to.
    pub cluster: Cluster,
    /// What they know.
    pub model: Model,
    /// Set when they should come to an end.
    pub is_over: Arc<AtomicBool>,
    /// How many have not.
    pub running: Arc<AtomicUsize>,
    /// When the storm has ended; the end of time until then.
    pub calm_since: Arc<AtomicU64>,
}

impl Clients {
    /// Clients of a cluster.
    pub fn new(cluster: Cluster) -> Clients {
        let (is_over, running) = (Arc::default(), Arc::default());
        let calm_since = Arc::new(AtomicU64::new(u64::MAX));
        Clients { cluster, model: Model::default(), is_over, running, calm_since }
    }

    /// Starts one that works until the end of the run.
    pub fn start(&self, number: u64) {
        let clients = self.clone();
        self.running.fetch_add(1, Ordering::Relaxed);
        let task = async move {
            let mut sequence = 0;
            while !clients.is_over.load(Ordering::Relaxed) {
                sequence += 1;

                // With the client's number in the high half, no other client uses the same id.
                clients.one(number << 32 | sequence).await;

                let pause = clients.world().between(Duration::ZERO, Duration::from_millis(40));
                clients.world().sleep(pause).await;
            }
            clients.running.fetch_sub(1, Ordering::Relaxed);
        };
        self.world().spawn(Owner::OUTSIDE, Box::pin(task));
    }

    /// One operation; `id` is unique.
    async fn one(&self, id: u64) {
        match self.cluster.scenario() {
            Scenario::Mixed => self.one_of_all(id).await,
            Scenario::Serializable if self.world().chance(0.2) => self.change_duty().await,
            Scenario::Serializable => self.change_lists(id).await,
            Scenario::References | Scenario::Schema | Scenario::Locks => {
                statements::session(self, id).await
            }
        }
    }

    async fn one_of_all(&self, id: u64) {
        // The shares of the operations in percent.
        match self.world().random(|rng| rng.random_range(0..100)) {
            0..4 if self.cluster.themes().has(Theme::Prepared) => self.prepare(id).await,
            4..10 if self.cluster.themes().has(Theme::Prepared) => self.find_spilled().await,
            0..20 => self.transfer().await,
            20..22 => self.spill(id).await,
            22..24 => self.find_spilled().await,
            24..36 => self.audit().await,
            36..43 => self.increment().await,
            43..48 => crate::workload::tickets::forward(self, id).await,
            48..55 => self.read_counter().await,
            55..60 => self.look_for_long_fork().await,
            60..70 => self.insert(id).await,
            70..75 => self.find().await,
            75..80 => self.change_duty().await,
            80..86 => self.change_tag().await,
            86..89 => self.check_tags().await,
            89..98 => self.change_lists(id).await,
            98 => self.rewrite().await,
            _ => self.check_rewritten().await,
        }
    }

    async fn transfer(&self) {
        let world = self.world().clone();
        let patience = self.lock_timeout();
        let spills = self.cluster.themes().has(Theme::Spills);
        let run = self
            .run("transfer", |client| Box::pin(bank::transfer(client, world, patience, spills)));
        self.ended("transfer", run.await);
    }

    async fn audit(&self) {
        let world = self.world().clone();
        let run = self.run("audit", |client| Box::pin(bank::audit(client, world)));
        if let Some(Err(wrong)) = self.ended("audit", run.await) {
            self.violation(wrong);
        }
    }

    async fn increment(&self) {
        let number = self.world().random(|rng| rng.random_range(0..counter::COUNTERS));

        // Other clients may read the new value before this one learns of its success.
        self.model.begin_increment(number);
        let patience = self.lock_timeout();
        let increment = |client| counter::increment(client, number, patience);
        let run = self.run("increment", |client| Box::pin(increment(client)));
        let result = run.await;
        let fate = fate(&result);
        self.ended("increment", result);
        self.model.end_increment(number, fate);
    }

    async fn read_counter(&self) {
        let (number, is_alone) =
            self.world().random(|rng| (rng.random_range(0..counter::COUNTERS), rng.random()));
        // Increments that are acknowledged before the read have to be in it. Those that begin later
        // may be.
        let (acked, _) = self.model.bounds(number);
        let seen = self.model.with(|known| known.highest_reads.get(&number).copied());
        let acked = acked.max(seen.unwrap_or(0));
        let run = self.run("read", |client| Box::pin(counter::read(client, number, is_alone)));
        if let Some(value) = self.ended("read", run.await) {
            let (_, most) = self.model.bounds(number);
            self.model.with(|known| {
                let highest = known.highest_reads.entry(number).or_default();
                *highest = value.max(*highest);
            });

            if value < acked || value > most {
                self.violation(format!(
                    "counter {number} reads {value} (alone: {is_alone}), but {acked} increments \
                     were acknowledged or seen before and at most {most} were made"
                ));
            }
        }
    }

    /// A long fork needs two writers and two readers at once.
    async fn look_for_long_fork(&self) {
        let reads = || async {
            for _ in 0..3 {
                self.read_counters().await;
            }
        };
        futures::future::join4(self.increment(), self.increment(), reads(), reads()).await;
    }

    async fn read_counters(&self) {
        let (first, is_optimistic) = self
            .world()
            .random(|rng| (rng.random_range(0..counter::COUNTERS), rng.random_bool(0.8)));
        let acked: Vec<i64> = (0..counter::COUNTERS).map(|own| self.model.bounds(own).0).collect();
        let run = self
            .run("counters", |client| Box::pin(counter::read_all(client, first, is_optimistic)));
        let Some(values) = self.ended("counters", run.await) else { return };
        if values.iter().zip(&acked).any(|(value, acked)| value < acked) {
            self.violation(format!("counters read {values:?} after {acked:?} were acknowledged"));
        }

        let fork = self.model.with(|known| {
            known.counter_snapshots.insert(values.clone());
            known
                .counter_snapshots
                .iter()
                .find(|other| counter::is_long_fork(&values, other))
                .cloned()
        });
        if let Some(other) = fork {
            self.violation(format!("long fork: counters read {values:?} and {other:?}"));
        }
    }

    async fn insert(&self, id: u64) {
        // Known before it begins: others may find it.
        self.model.with(|known| known.ledger.insert(id, Fate::Unknown));
        let run = self.run("insert", |client| Box::pin(ledger::insert(client, id)));
        let result = run.await;
        let fate = fate(&result);
        self.ended("insert", result);
        self.model.with(|known| known.ledger.insert(id, fate));
    }

    async fn find(&self) {
        let world = self.world();
        let entry = self.model.with(|known| {
            let count = known.ledger.len();
            // There may be no entry yet.
            let pick = world.random(|rng| rng.random_range(0..count.max(1)));
            known.ledger.iter().nth(pick).map(|(id, fate)| (*id, *fate))
        });

        let Some((id, fate)) = entry else { return };
        let run = self.run("find", |client| Box::pin(ledger::find(client, id)));
        match self.ended("find", run.await) {
            Some((entry, copy)) if entry != copy => {
                self.violation(format!("entry {id:x} is half there: {entry}, copy {copy}"));
            }
            Some((false, _)) if fate == Fate::Done => {
                self.violation(format!("acknowledged entry {id:x} is gone"));
            }
            Some((true, _)) if fate == Fate::Failed => {
                self.violation(format!("refused entry {id:x} is there"));
            }
            // An entry whose answer was lost may be there or not.
            _ => {}
        }
    }

    async fn spill(&self, id: u64) {
        self.model.with(|known| known.spills.insert(id, Fate::Unknown));

        let world = self.world().clone();
        let result = self.run("spill", |client| Box::pin(spill::write(client, world, id))).await;
        self.model.with(|known| known.spills.insert(id, fate(&result)));
        self.ended("spill", result);
    }

    /// As a transaction manager: commits what was prepared, at any time and through any node, and rolls back all else.
    async fn prepare(&self, id: u64) {
        self.model.with(|known| known.spills.insert(id, Fate::Unknown));
        let (listing, listed) = oneshot::channel();
        let result =
            self.run("prepare", |client| Box::pin(spill::prepare(client, id, listing))).await;
        let commits = fate(&result) == Fate::Done && self.world().chance(0.8);
        self.ended("prepare", result);
        let Ok(prepared) = listed.await else { return };
        self.world().sleep(self.world().between(Duration::ZERO, Duration::from_secs(12))).await;

        let (mut may_have_ended, mut over_since) = (false, None);
        let status = loop {
            let prepared = prepared.clone();
            let ending = self.through_some_node(|client| {
                Box::pin(async move {
                    let status = client.end_prepared(&prepared, commits).await?;
                    if let Some(ended @ (TxnStatus::Committed(_) | TxnStatus::Aborted)) = status {
                        client.forget_prepared(&prepared, ended);
                    }
                    Ok(status)
                })
            });
            match ending.await {
                Some(Ok(Some(TxnStatus::Pending))) => {}
                Some(Ok(status)) => break status,
                _ => may_have_ended = true,
            }

            // A cluster that has lost its majority for good ends nothing. One that was silent needs a moment.
            if self.is_over.load(Ordering::Relaxed) {
                let now = self.world().now();
                if Duration::from_nanos(now - *over_since.get_or_insert(now)) > RECOVERY_MAX {
                    return;
                }
            }
            self.world().sleep(Duration::from_millis(100)).await;
        };

        let is_kept =
            matches!(status, Some(TxnStatus::Committed(_))) || (status.is_none() && may_have_ended);
        if commits && !is_kept {
            self.violation(format!("prepared transaction {id:x} has ended as {status:?}"));
        }
        self.model
            .with(|known| known.spills.insert(id, if commits { Fate::Done } else { Fate::Failed }));
    }

    async fn find_spilled(&self) {
        let known = self.model.with(|known| known.spills.clone());
        let run = self.run("spilled", |client| Box::pin(spill::check(client, known)));
        if let Some(Err(wrong)) = self.ended("spilled", run.await) {
            self.violation(wrong);
        }
    }

    async fn change_duty(&self) {
        let world = self.world().clone();
        let patience = self.lock_timeout();
        let run = self.run("duty", |client| Box::pin(duty::change(client, world, patience)));

        // Each of the two leaves only while the other one is there.
        if let Some(0) = self.ended("duty", run.await) {
            self.violation("no doctor was on duty".into());
        }
    }

    async fn change_tag(&self) {
        let (world, patience) = (self.world().clone(), self.lock_timeout());
        let run = self.run("tag", |client| Box::pin(tags::change(client, world, patience)));
        self.ended("tag", run.await);
    }

    async fn check_tags(&self) {
        let run = self.run("tags", |client| Box::pin(tags::check(client)));
        if let Some(Err(wrong)) = self.ended("tags", run.await) {
            self.violation(wrong);
        }
    }

    async fn change_lists(&self, id: u64) {
        let (world, patience) = (self.world().clone(), self.lock_timeout());
        let run = self.run("lists", |client| Box::pin(lists::change(client, world, id, patience)));
        let result = run.await;
        let fate = fate(&result);
        let seen = self.ended("lists", result);
        self.model.with(|known| match (fate, seen) {
            // At the end no list may hold this id.
            (Fate::Failed, _) => drop(known.refused_lists.insert(id)),
            (_, Some(seen)) => drop(known.lists.insert(id, seen)),
            // The answer was lost, so the id may be in the lists or not.
            _ => {}
        });
    }

    async fn rewrite(&self) {
        let world = self.world().clone();
        let run = self.run("rewrite", |client| Box::pin(bulk::rewrite(client, world)));
        self.ended("rewrite", run.await);
    }

    async fn check_rewritten(&self) {
        let run = self.run("rewritten", |client| Box::pin(bulk::check(client)));
        if let Some(Err(wrong)) = self.ended("rewritten", run.await) {
            self.violation(wrong);
        }
    }

    /// Half of the transactions wait for locks without limit, as is usual in SQL.
    fn lock_timeout(&self) -> Option<Duration> {
        self.world().chance(0.5).then(|| Duration::from_secs(5))
    }

    /// Keeps account of the end of an operation; answers the result if there is one.
    fn ended<T>(&self, operation: &'static str, result: Option<KvResult<T>>) -> Option<T> {
        let fate = fate(&result);
        self.model.count(operation, fate);
        let why = match &result {
            Some(Err(error)) => error.to_string(),
            Some(Ok(_)) => String::new(),
            None => "node died".into(),
        };
        self.world().note(|| format!("{operation} {fate:?} {why}"));

        if fate == Fate::Unknown && result.is_some() && self.cluster.themes().has(Theme::Faultless)
        {
            self.violation(format!("{operation} has an unknown outcome without a fault: {why}"));
        }
        result?.ok()
    }

    pub(crate) fn violation(&self, what: String) {
        self.world().note(|| format!("VIOLATION {what}"));
        self.model.violation(what);
    }

    pub(crate) fn world(&self) -> &Executor {
        &self.cluster.executor
    }
}

fn fate<T>(result: &Option<KvResult<T>>) -> Fate {
    match result {
        Some(Ok(_)) => Fate::Done,
        Some(Err(error)) => fate_of(error),
        // The node died, perhaps after it had committed.
        None => Fate::Unknown,
    }
}
