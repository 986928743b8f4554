//! Many seeds. `SEED=17` replays one, `SEEDS=500` runs more of them ([`testkit::seeds`]).
//!
//! `BUG=NoDrain` plants a bug in any of them.

mod costs;
mod hot_spans;
mod lasting_faults;
mod themes;
mod zoo;

use base::zoo::{Bug, plant};
use sim::{Outcome, Scenario, Theme, Themes};
use std::collections::BTreeMap;
use std::sync::Mutex;
use zoo::named_bug;

/// That of glibc takes a quarter of the time of a long run.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Seeds of a run that names none.
const SEEDS: u64 = 60;

/// Every so many seeds one is run twice.
const REPEATED: u64 = 21;

/// On a small stack, each step of the planner maps a larger one for itself.
const STACK_BYTES: usize = 128 << 20;

/// The error is the message of a panic.
fn caught<T>(work: impl FnOnce() -> T + std::panic::UnwindSafe) -> Result<T, String> {
    std::panic::catch_unwind(work).map_err(|panic| {
        let text = panic.downcast_ref::<&str>().copied();
        let text = text.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
        format!("panic: {}", text.unwrap_or_default())
    })
}

/// Runs a seed. A panic, as of an assertion in the code, counts as a violation.
fn run(seed: u64, themes: Themes, bug: Option<Bug>) -> Outcome {
    plant(bug);
    caught(|| sim::run(seed, themes)).unwrap_or_else(|panic| Outcome {
        trace_hash: 0,
        violations: vec![panic],
        tally: BTreeMap::new(),
    })
}

/// Works through some items on all cores. The results come in any order.
fn on_all_cores<T, R: Send>(
    items: impl Iterator<Item = T> + Send,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let items = Mutex::new(items);
    let next = || items.lock().expect("no worker panics").next();
    let share = || std::iter::from_fn(next).map(&work).collect::<Vec<R>>();

    std::thread::scope(|scope| {
        let cores = 0..std::thread::available_parallelism().map_or(1, usize::from);
        let spawn =
            |_| std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, share);
        let workers: Vec<_> = cores.map(spawn).map(|worker| worker.expect("a thread")).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("no worker panics")).collect()
    })
}

/// Seeds of the caller's choice may be too few to reach everything.
fn has_usual_seeds() -> bool {
    ["SEED", "SEEDS"].iter().all(|name| std::env::var_os(name).is_none())
}

/// Demands that no seed has a violation, and that the usual ones reach all that is `expected` of their tally.
fn run_seeds(
    themes_of: fn(u64) -> Themes,
    seeds: impl Iterator<Item = u64> + Send,
    expected: &[&str],
) -> BTreeMap<String, u64> {
    let outcomes = on_all_cores(seeds, |seed| {
        let themes = themes_of(seed);
        let mut outcome = run(seed, themes, named_bug());
        let is_repeated = themes == Theme::Plain.into() && seed.is_multiple_of(REPEATED);
        if is_repeated && run(seed, themes, named_bug()) != outcome {
            outcome.violations.push("differs when repeated".into());
        }
        if let Some(first) = outcome.violations.first() {
            eprintln!("seed {seed} ({:?}, {themes:?}): {first}", Scenario::of(seed));
        }
        (seed, outcome)
    });

    let (mut tally, mut failed, mut idle) = (BTreeMap::<String, u64>::new(), Vec::<u64>::new(), 0);
    for (seed, outcome) in &outcomes {
        let mut has_worked = false;
        for (&(what, how), times) in outcome.tally.iter().filter(|(_, times)| **times > 0) {
            *tally.entry(format!("{what} {how}")).or_default() += times;
            has_worked |= how == "done" && !["regrouping", "span transfer"].contains(&what);
        }
        idle += usize::from(!has_worked);
        failed.extend(outcome.violations.first().map(|_| seed));
    }
    eprintln!("{tally:?}");
    assert!(failed.is_empty(), "seeds that failed, to be replayed with SEED: {failed:?}");

    if has_usual_seeds() {
        // The faults of a seed may leave no time for work, but a cluster that never works breaks no promise.
        assert!(idle <= outcomes.len().div_ceil(5), "{idle} seeds did no work");
        expected.iter().for_each(|what| assert!(tally.contains_key(*what), "no {what}"));
    }
    tally
}

#[test]
fn seeds() {
    let seeds = testkit::seeds(1..SEEDS + 1);
    let count = seeds.end - seeds.start;
    let expected =
        ["key ingested", "entry sorted remotely", "index job done", "span transfer done"];
    let tally = run_seeds(|_| Theme::Plain.into(), seeds, &expected);
    if count < SEEDS {
        return;
    }

    assert!(tally["split or merge across partitions"] > count, "ranges seldom change partitions");
    assert!(tally["crash during a sync"] > count / 30, "the power seldom fails before a sync");
    assert!(tally["intent replaced"] > count, "writers seldom meet announced commits");

    // A cluster that does nothing breaks no promise.
    assert!(tally["regrouping done"] > count / 2, "few ranges have interleaved");
    let on_keys = [
        "transfer",
        "audit",
        "increment",
        "read",
        "insert",
        "find",
        "duty",
        "lists",
        "spill",
        "ticket",
    ];
    let in_sql =
        ["child", "orphans", "period", "item", "ddl", "index", "locked increment", "shared read"];
    for what in on_keys.into_iter().chain(in_sql) {
        let done = tally.get(&format!("{what} done")).copied().unwrap_or_default();
        assert!(done > count, "only {done} of {what} were done");
    }
}

#[test]
fn the_same_seed_makes_the_same_run() {
    for seed in testkit::seeds(1..1 + Scenario::ALL.len() as u64) {
        let once = || run(seed, Theme::Plain.into(), named_bug());
        assert_eq!(once(), once());
    }
}

#[test]
fn leaders_spread_and_follow_their_callers() {
    plant(None);
    for seed in testkit::seeds(1..2) {
        assert_eq!(sim::place_leaders(seed), Ok(()), "seed {seed}");
    }
}
