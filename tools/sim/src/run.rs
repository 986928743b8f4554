//! One run: a seed decides the cluster, the weather, the trouble and every step.

use crate::checks;
use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::colocation;
use crate::executor::{Executor, Owner};
use crate::limits::Limits;
use crate::mirror;
use crate::model::Fate;
use crate::nemesis::{self, Fault, Trouble};
use crate::network::Weather;
use crate::placement;
use crate::recovery;
use crate::regions;
use crate::regroup;
use crate::scenario::Scenario;
use crate::theme::{Theme, Themes};
use crate::upgrade::Operator;
use crate::workload::statements::backups::{self, Copies};
use crate::workload::statements::{ddl_fault, pinned};
use crate::workload::{bank, duty, statements};
use base::zoo::Bug;
use base::{KvError, NodeId};
use futures::future::{join_all, join3};
use parking_lot::Mutex;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// For how long faults begin.
const STORM: Duration = Duration::from_secs(20);
/// How long the last of them may take.
const LAST_FAULT_MAX: Duration = Duration::from_secs(17);
/// How long a majority of the founders is silent afterwards, in some runs: longer than any
/// transaction may take.
const SILENCE: Duration = Duration::from_secs(150);
/// How long a cluster may take to form.
const BIRTH_MAX: Duration = Duration::from_secs(60);
/// How long clients may take to come to an end once all is well again: longer than any deadline.
const CLIENTS_MAX: Duration = Duration::from_secs(90);
/// The same across regions. Their DDL takes turns, and a concurrent index build has a hundred round trips.
const DISTANT_CLIENTS_MAX: Duration = Duration::from_secs(400);
/// How long the final checks may take.
const CHECKS_MAX: Duration = Duration::from_secs(300);
/// Concurrent clients.
const CLIENTS: u64 = 8;

/// What a run came to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The same for the same seed and code.
    pub trace_hash: u64,
    /// Empty if all went well.
    pub violations: Vec<String>,
    /// How often what ended how.
    pub tally: BTreeMap<(&'static str, &'static str), u64>,
}

/// Nodes of a cluster, and how many of them it is born on: one more, so that replicas can move.
const NODES: (u64, u64) = (4, 3);

/// Runs one seed.
pub fn run(seed: u64, themes: Themes) -> Outcome {
    let (executor, scenario) = (Executor::new(seed), Scenario::of(seed));
    let mut climate = Climate::draw(&executor, scenario);
    // Writes that were never synced are missed only when all replicas lose them at once.
    if Bug::LogNotSynced.is_planted() {
        climate.trouble.kinds = vec![Fault::PowerFailure];
    }

    let is_placed = themes.has(Theme::Placement);
    let nodes = if is_placed {
        (placement::NODES, executor.pick(&[1, 3, 3]))
    } else if themes.has(Theme::Colocation) {
        (placement::NODES, 3)
    } else {
        NODES
    };
    climate.adapt(&executor, themes);
    executor.note(|| format!("seed {seed}: {scenario:?} {themes:?} {climate:?}"));

    let cluster = Cluster::start(&executor, nodes, climate.limits.clone(), (scenario, themes));
    let clients = Clients::new(cluster.clone());
    if found(&clients) {
        exercise(&clients, climate, nodes.1);
    }

    if cluster.contradicted_commits() > 0 {
        clients.violation("the record of a transaction has contradicted its coordinator".into());
    }
    let violations = clients.model.with(|known| known.violations.clone());
    let (tally, trace_hash) = (tally(&clients), executor.trace_hash());
    cluster.end();
    Outcome { trace_hash, violations, tally }
}

/// Runs the workload under faults, heals the cluster, and checks it.
fn exercise(clients: &Clients, climate: Climate, founders: u64) {
    let cluster = &clients.cluster;
    let (executor, scenario, themes) = (&cluster.executor, cluster.scenario(), cluster.themes());
    let arrive = || step(clients, "the operator's arrival", Operator::arrive(clients.clone()));
    let operator = (themes.has(Theme::Upgrade)).then(arrive).flatten();
    if themes.has(Theme::Placement) {
        step(clients, "the start of placement", placement::switch_on(clients.clone()));
    }

    if themes.has(Theme::Regions) {
        step(clients, "the first rules", regions::begin(clients.clone()));
    }
    if themes.has(Theme::Colocation) {
        step(clients, "the first splits", colocation::begin(clients.clone()));
    }

    let has_mirror = themes.has(Theme::Jobs) && !scenario.has_sql();
    let mirror = has_mirror
        .then(|| step(clients, "the start of the mirror", mirror::begin(clients.clone())))
        .flatten();

    // Until now the network was calm, so that the cluster could form and fill its tables.
    cluster.network.set_weather(climate.weather);
    (1..=CLIENTS).for_each(|number| clients.start(number));
    crate::garbage::hold_another_database(clients);

    let copies = Arc::new(Mutex::new(Copies::new()));
    let jobs = (mirror, copies.clone());
    let storm = start_faults(clients, &climate.trouble, founders, operator.clone(), jobs);
    let is_whole = if themes.has(Theme::Recovery) {
        executor.spawn(Owner::OUTSIDE, Box::pin(storm));
        recover(clients)
    } else {
        until_done(clients, STORM + LAST_FAULT_MAX, storm);
        true
    };

    cluster.heal();
    if let Some(operator) = operator {
        step(clients, "the upgrade", operator.complete());
    }
    clients.calm_since.store(executor.now(), Ordering::Relaxed);
    if climate.has_silence {
        silence(executor, cluster);
    }
    clients.is_over.store(true, Ordering::Relaxed);
    if is_whole {
        finish(clients, themes, mirror);
    }
    if themes.has_jobs() {
        let copies = std::mem::take(&mut *copies.lock());
        check_jobs(clients, mirror, copies);
    }
}

/// Spawns the disturbances that nothing waits for, and returns the others.
fn start_faults(
    clients: &Clients,
    trouble: &Trouble,
    founders: u64,
    operator: Option<Operator>,
    (mirror, copies): (Option<u64>, Arc<Mutex<Copies>>),
) -> impl Future<Output = ()> + Send + use<> {
    let cluster = &clients.cluster;
    let (executor, scenario, themes) = (&cluster.executor, cluster.scenario(), cluster.themes());
    let end = executor.now() + STORM.as_nanos() as u64;
    let nemeses = (0..trouble.nemeses).map(|_| nemesis::run(clients.clone(), trouble.clone(), end));
    let storm = join_all(nemeses);
    let tinkering = join_all(operator.map(|operator| operator.tinker(end)));
    let losses = join_all(
        themes
            .has(Theme::Placement)
            .then(|| placement::disturb(clients.clone(), founders > 1, end)),
    );

    if let Some(pause) = ddl_pause(executor, scenario, themes) {
        executor.spawn(Owner::OUTSIDE, Box::pin(ddl_fault::run(clients.clone(), pause, end)));
    }
    if executor.chance(0.5) {
        executor.spawn(Owner::OUTSIDE, Box::pin(regroup::run(clients.clone(), end)));
    }
    if themes.has(Theme::NonVoters) {
        executor.spawn(Owner::OUTSIDE, Box::pin(crate::non_voters::run(clients.clone(), end)));
    }
    if themes.has(Theme::Regions) {
        executor.spawn(Owner::OUTSIDE, Box::pin(regions::cut_off(clients.clone(), end)));
        executor.spawn(Owner::OUTSIDE, Box::pin(regions::watch(clients.clone(), end)));
        executor.spawn(Owner::OUTSIDE, Box::pin(pinned::run(clients.clone(), end)));
        let known = Arc::default();
        let readers =
            (0..4).map(|_| pinned::use_register(clients.clone(), Arc::clone(&known), end));
        readers.for_each(|reader| executor.spawn(Owner::OUTSIDE, Box::pin(reader)));
    }
    if themes.has(Theme::Damage) {
        executor.spawn(Owner::OUTSIDE, Box::pin(crate::damage::run(clients.clone(), end)));
    }
    if themes.has_jobs() {
        executor
            .spawn(Owner::OUTSIDE, Box::pin(disturb_jobs(clients.clone(), mirror, end, copies)));
    }
    async move { drop(join3(storm, tinkering, losses).await) }
}

/// The counts of the clients, with those of the nodes.
fn tally(clients: &Clients) -> BTreeMap<(&'static str, &'static str), u64> {
    let (cluster, mut tally) = (&clients.cluster, clients.model.with(|known| known.tally.clone()));
    let lives = cluster.ids().into_iter().filter_map(|id| cluster.life(id));
    tally
        .insert(("intent", "replaced"), lives.map(|life| life.node.store.replaced_intents()).sum());
    for life in cluster.ids().into_iter().filter_map(|id| cluster.life(id)) {
        *tally.entry(("row of a writing fragment", "done")).or_default() +=
            life.node.store.fragment_rows();
        *tally.entry(("key", "ingested")).or_default() += life.node.store.ingested_keys();
        let reads = life.node.disk.read_counts();
        *tally.entry(("row", "cached")).or_default() += reads.row_cache_hits;
        *tally.entry(("page", "cached")).or_default() += reads.page_hits;
        *tally.entry(("entry", "sorted remotely")).or_default() += life.node.sorts.entries_sent();
    }
    cluster.add_to(&mut tally);
    tally
}

/// Loses nodes and recovers. False if commits may be lost: then it has made the only checks that apply.
fn recover(clients: &Clients) -> bool {
    let Some(report) = step(clients, "the recovery", recovery::strike(clients.clone())).flatten()
    else {
        return false;
    };
    clients.cluster.heal();
    if recovery::is_lossless(&report) {
        clients.model.count("recovery without loss", Fate::Done);
        return true;
    }

    clients.model.count("recovery with loss", Fate::Done);
    if !until_done(clients, CHECKS_MAX, recovery::check_after_loss(clients.clone())) {
        clients.model.violation("the recovered cluster does not serve".into());
    }
    false
}

/// The average pause between two DDL statements that strike the workload's tables; `None` for a run without.
fn ddl_pause(executor: &Executor, scenario: Scenario, themes: Themes) -> Option<Duration> {
    if !scenario.has_sql() {
        None
    } else if themes.has(Theme::Ddl) {
        Some(Duration::from_millis(300))
    } else {
        (!themes.has(Theme::Faultless) && executor.chance(0.4)).then_some(Duration::from_secs(1))
    }
}

/// Pauses the mirror if there is one, and else makes copies.
async fn disturb_jobs(clients: Clients, mirror: Option<u64>, end: u64, copies: Arc<Mutex<Copies>>) {
    match mirror {
        Some(job) => mirror::disturb(clients, job, end).await,
        None => {
            let made = backups::make_copies(clients, end).await;
            *copies.lock() = made;
        }
    }
}

fn check_jobs(clients: &Clients, mirror: Option<u64>, copies: Copies) {
    let has_ended = match mirror {
        Some(job) => until_done(clients, CHECKS_MAX, mirror::check_at_end(clients.clone(), job)),
        None => until_done(clients, CHECKS_MAX, backups::check_at_end(clients.clone(), copies)),
    };
    if !has_ended {
        clients.model.violation("the checks of jobs hang".into());
    }
}

/// What kind of world it is.
#[derive(Debug)]
struct Climate {
    weather: Weather,
    trouble: Trouble,
    limits: Limits,
    /// A majority of the founders is silent at the end.
    has_silence: bool,
}

impl Climate {
    /// Keeps the faults that fit.
    fn adapt(&mut self, executor: &Executor, themes: Themes) {
        self.limits.adapt(themes);
        if themes.has(Theme::Garbage) {
            // Each takes keys from the leader that has noted their writes.
            self.trouble.kinds.extend([Fault::Split, Fault::Merge, Fault::Transfer, Fault::Crash]);
        }

        if themes.places() {
            // The nemeses' moves take voters away, and two silent nodes may be a minority here.
            self.trouble.kinds.retain(|kind| *kind != Fault::Move);
            self.has_silence = false;
        }

        if themes.has(Theme::Colocation) && executor.chance(0.75) {
            // These split by hand, which keeps tenants apart.
            self.trouble.kinds.retain(|kind| !matches!(kind, Fault::Split | Fault::Merge));
        }

        if themes.has(Theme::SickDisks) {
            self.trouble.kinds.retain(|kind| *kind != Fault::Ambush);
            self.trouble
                .kinds
                .extend([Fault::FullDisk, Fault::StalledDisk, Fault::ApplyLag].repeat(2));
        }

        if themes.has(Theme::Damage) {
            // It may leave a range with a single copy.
            self.trouble.kinds.retain(|kind| *kind != Fault::Move);
        }

        if themes.has(Theme::Recovery) {
            let mut kinds = [Fault::Split, Fault::Merge, Fault::Move].repeat(3);
            kinds.extend([Fault::Transfer, Fault::Isolation, Fault::Crash]);
            self.trouble =
                Trouble { pause: Duration::from_millis(100), kinds, nemeses: 3, aim: None };
            self.has_silence = false;
        }

        if themes.has(Theme::Faultless) {
            self.trouble.kinds = vec![Fault::Split, Fault::Merge, Fault::Transfer, Fault::Move];
            (self.weather, self.has_silence) = (Weather::CALM, false);
        }

        if themes.has(Theme::LoneCrashes) {
            let kinds =
                vec![Fault::Crash, Fault::Crash, Fault::Split, Fault::Merge, Fault::Transfer];
            self.trouble =
                Trouble { pause: Duration::from_millis(300), kinds, nemeses: 1, aim: None };
        }
    }

    fn draw(executor: &Executor, scenario: Scenario) -> Climate {
        executor.random(|rng| {
            let is_bad = rng.random_bool(0.5);
            let weather = Weather {
                loss: if is_bad { rng.random_range(0.0..0.05) } else { 0.0 },
                slow: if is_bad { rng.random_range(0.0..0.1) } else { 0.001 },
                zombie: if rng.random_bool(0.5) { 0.5 } else { 0.0 },
            };

            // A run with few kinds of faults reaches states that a run with all of them does not.
            let mut kinds: Vec<Fault> =
                Fault::UNAIMED.into_iter().filter(|_| rng.random_bool(0.4)).collect();
            let ambushes = [0, 3, 10, 10][rng.random_range(0..4)];
            kinds.extend(vec![Fault::Ambush; ambushes]);
            let pause = Duration::from_millis(rng.random_range(300..3_000));
            let aim = scenario.aims().choose(rng).copied().filter(|_| rng.random_bool(0.6));
            Climate {
                weather,
                trouble: Trouble { pause, kinds, nemeses: rng.random_range(1..=3), aim },
                limits: Limits::draw(rng),
                has_silence: rng.random_bool(0.1),
            }
        })
    }
}

/// Most ranges have no leader for a while, and their replicas are not dead but silent. Everything
/// that clients begin ends all the same.
fn silence(executor: &Executor, cluster: &Cluster) {
    // Two of the three founders: without them most ranges have no quorum.
    let majority = [NodeId(2), NodeId(3)];
    executor.note(|| format!("{majority:?} fall silent"));
    majority.iter().for_each(|node| cluster.pause(*node));
    executor.run_until(executor.now() + SILENCE.as_nanos() as u64);
    majority.iter().for_each(|node| cluster.resume(*node));
}

/// Waits until the cluster answers and fills the tables.
fn found(clients: &Clients) -> bool {
    let founding = clients.clone();
    let is_done = until_done(clients, BIRTH_MAX, async move {
        let world = founding.cluster.executor.clone();

        // The first attempts find no cluster yet.
        while !fill(&founding).await {
            world.sleep(Duration::from_millis(100)).await;
        }
        if !founding.cluster.themes().has(Theme::Colocation) && world.chance(0.8) {
            nemesis::spread(&founding).await;
        }
    });

    if !is_done {
        clients.model.violation("no cluster has formed".into());
    }
    is_done
}

/// Makes the tables of the workloads; false if that has to be tried again.
async fn fill(clients: &Clients) -> bool {
    if clients.cluster.scenario().has_sql() {
        return statements::set_up(clients).await;
    }

    // An earlier attempt may have done a part.
    let is_done = |result| matches!(result, Some(Ok(()) | Err(KvError::KeyExists { .. })));
    is_done(clients.through_some_node(|client| Box::pin(bank::open(client))).await)
        && is_done(clients.through_some_node(|client| Box::pin(duty::open(client))).await)
}

/// Lets the clients come to an end, then checks.
fn finish(clients: &Clients, themes: Themes, mirror: Option<u64>) {
    let waiting = clients.clone();
    let limit = if themes.has(Theme::Regions) { DISTANT_CLIENTS_MAX } else { CLIENTS_MAX };
    let all_ended = until_done(clients, limit, async move {
        while waiting.running.load(Ordering::Relaxed) > 0 {
            waiting.cluster.executor.sleep(Duration::from_millis(50)).await;
        }
    });
    if !all_ended {
        let hanging = clients.running.load(Ordering::Relaxed);
        clients.model.violation(format!("{hanging} clients hang"));
    }

    if themes.places() && themes.has_jobs() && clients.cluster.scenario().has_sql() {
        step(clients, "the end of the backup schedule", backups::cancel_schedule(clients.clone()));
    }
    if themes.places() && !until_done(clients, CHECKS_MAX, placement::come_to_rest(clients.clone()))
    {
        clients.model.violation("the cluster does not come to rest".into());
    }
    if themes.has(Theme::Regions) {
        step(clients, "the look at the regions", regions::check_at_rest(clients.clone()));
    }
    if themes.has(Theme::Colocation) {
        step(clients, "the look at the groups", colocation::check_at_rest(clients.clone()));
    }

    if themes.has(Theme::Damage) {
        until_done(clients, CHECKS_MAX, crate::damage::await_repairs(clients.clone()));
    }
    if !until_done(clients, CHECKS_MAX, checks::run(clients.clone(), mirror)) {
        clients.model.violation("the final checks hang".into());
    }
}

/// Runs the world until a task has its result. It is a violation if that takes longer than any deadline.
fn step<T: Send + 'static>(
    clients: &Clients,
    what: &str,
    task: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let (sender, mut result) = futures::channel::oneshot::channel();
    if !until_done(clients, CLIENTS_MAX, async move { drop(sender.send(task.await)) }) {
        clients.model.violation(format!("{what} hangs"));
    }
    result.try_recv().ok().flatten()
}

/// Runs the world until a task has ended; false when it takes too long.
fn until_done(
    clients: &Clients,
    limit: Duration,
    task: impl Future<Output = ()> + Send + 'static,
) -> bool {
    let executor = &clients.cluster.executor;
    let is_done = Arc::new(Mutex::new(false));
    let flag = is_done.clone();
    let task = async move {
        task.await;
        *flag.lock() = true;
    };
    executor.spawn(Owner::OUTSIDE, Box::pin(task));

    let deadline = executor.now() + limit.as_nanos() as u64;
    executor.run_while(|now| now < deadline && !*is_done.lock());
    *is_done.lock()
}
