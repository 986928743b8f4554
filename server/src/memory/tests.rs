//! Accounts and verdicts in pools of their own, and the limits of control groups.

use super::system::{Usage, limit_by};
use super::*;
use std::hint::black_box;
use std::path::Path;
use std::time::{Duration, Instant};

const MB: usize = 1 << 20;

/// A pool of 100 MB in a process that has nothing else.
fn pool() -> &'static Pool {
    Box::leak(Box::new(Pool::new(Limits::new(100 << 20, None), |_| Usage::default())))
}

fn holding(pool: &'static Pool, bytes: usize) -> Work {
    let work = Work { account: pool.open(), epoch: None };
    work.account.add(bytes, None);
    work
}

#[test]
fn memory_is_charged_to_who_took_it_whoever_frees_it() {
    let pool = pool();
    let (taker, other) = (holding(pool, 0), holding(pool, 0));
    let small: Vec<Box<[u8; 64]>> = {
        let _outer = taker.enter();
        black_box((0..1_000_000).map(|_| Box::new([1; 64])).collect())
    };
    let size = taker.account.size();
    assert!((50 * MB..90 * MB).contains(&size), "72 million bytes count as {size}");

    let _outer = other.enter();
    let large = black_box(vec![0u8; 5 * MB]);
    drop(small);
    assert_eq!((taker.account.size(), other.account.size()), (0, 5 * MB));
    drop(large);
    assert_eq!(pool.charged(), 0);
}

#[test]
fn a_huge_list_keeps_its_contents_and_its_owner_when_it_grows() {
    let work = holding(pool(), 0);
    let _outer = work.enter();
    let mut list: Vec<u64> = (0..9_000_001).collect();
    list.reserve_exact(1_000_000);
    assert!(list.iter().copied().eq(0..9_000_001));
    assert_eq!(work.account.size(), 8 * list.capacity());
}

#[test]
fn what_a_step_has_reserved_is_not_counted_twice() {
    let pool = pool();
    let work = holding(pool, 10 * MB);
    let reserved = pool.reserve(&work, 30 * MB).expect("it fits");
    work.account.add(20 * MB, None);
    assert_eq!(pool.charged(), 40 * MB);
    work.account.add(20 * MB, None);
    assert_eq!(pool.charged(), 50 * MB);

    work.account.subtract(35 * MB);
    drop(reserved);
    assert_eq!(pool.charged(), 15 * MB);
}

#[test]
fn the_largest_taker_is_refused_and_no_other() {
    let pool = pool();
    let [large, middle, small] = [60, 30, 15].map(|size| holding(pool, size * MB));
    let busy = [&large, &middle, &small].map(Busy::of);

    assert_eq!(pool.check(&small), Ok(()));
    assert_eq!(pool.check(&large), Err(OutOfMemory { needed: 60 * MB, budget: 100 * MB }));
    pool.judge(Duration::ZERO);
    assert_eq!(pool.check(&middle), Ok(()), "what is on its way back is enough");

    large.account.subtract(60 * MB);
    assert!(pool.check(&large).is_err(), "a verdict holds for the whole message");
    drop(busy);
    assert_eq!(pool.check(&large), Ok(()));
}

#[test]
fn small_takers_are_refused_if_they_pass_the_budget_together() {
    let pool = pool();
    let crowd: Vec<Work> = (0..140).map(|_| holding(pool, 3 * MB / 4)).collect();
    let operator = holding(pool, MB / 4);
    let _busy: Vec<Busy> = crowd.iter().chain([&operator]).map(Busy::of).collect();

    // They hold 5.25 MB too much.
    pool.judge(Duration::ZERO);
    assert_eq!(crowd.iter().filter(|work| pool.check(work).is_err()).count(), 7);
    assert_eq!(pool.check(&operator), Ok(()));
}

#[test]
fn few_small_takers_go_on_in_a_process_that_has_nothing_left() {
    let usage = |_| Usage { resident: 200 * MB, allocated: 200 * MB };
    let limits = Limits::new(0, Some(128 * MB));
    let pool: &Pool = Box::leak(Box::new(Pool::new(limits, usage)));
    let few: Vec<Work> = (0..10).map(|_| holding(pool, 3 * MB / 4)).collect();
    let _busy: Vec<Busy> = few.iter().map(Busy::of).collect();

    pool.judge(Duration::ZERO);
    assert!(few.iter().all(|work| pool.check(work).is_ok()));
}

#[test]
fn refused_work_is_known_to_admission() {
    let pool = pool();
    let [large, small] = [120, 1].map(|size| holding(pool, size * MB));
    let _busy = [&large, &small].map(Busy::of);
    pool.judge(Duration::ZERO);

    let refused = [&large, &small].map(|work| {
        let _outer = work.enter();
        is_refused()
    });
    assert_eq!(refused, [true, false]);
}

#[test]
fn a_step_that_could_never_fit_harms_nobody() {
    let pool = pool();
    let (holder, asker) = (holding(pool, 90 * MB), holding(pool, 0));
    let _busy = [&holder, &asker].map(Busy::of);
    assert!(pool.need(&asker, usize::MAX).is_err());
    assert_eq!(pool.check(&holder), Ok(()));
}

#[test]
fn a_job_that_was_left_behind_ends_and_the_next_statement_runs() {
    let pool = pool();
    let work = holding(pool, 200 * MB);
    let busy = Busy::of(&work);
    let job = {
        let _outer = work.enter();
        Job::new()
    };
    assert!(pool.check(&work).is_err());
    drop(busy);

    let _busy = Busy::of(&work);
    pool.judge(Duration::ZERO);
    assert_eq!(pool.check(&work), Ok(()));
    assert!(pool.check(job.0.as_ref().expect("a job of the session")).is_err());
}

#[test]
fn an_idle_taker_is_evicted_only_if_it_stays_the_largest() {
    let work = holding(pool(), 200 * MB);
    let (now, later) = (Instant::now(), Duration::from_secs(1));
    work.account.choose(now);
    assert!(!work.account.is_evicted());
    work.account.spare();
    work.account.choose(now + later);
    assert!(!work.account.is_evicted());
    work.account.choose(now + 2 * later);
    assert!(work.account.is_evicted());
}

#[test]
fn caches_leave_statements_a_share_until_the_system_is_full() {
    let limits = Limits::new(0, Some(1024 * MB));
    assert_eq!(limits.budget, 768 * MB);
    let allowances = [100, 760, 850, 1000].map(|rest| limits.allowance(rest * MB) / MB);
    assert_eq!(allowances, [668, 96, 46, 0]);
}

fn limit(group: &str, mount: &str, files: &[(&str, &str)]) -> Option<usize> {
    let system = [
        ("/proc/meminfo", "MemTotal:        1000 kB\nMemFree: 5 kB\n"),
        ("/proc/self/cgroup", group),
        ("/proc/self/mountinfo", mount),
    ];
    limit_by(&|path| {
        let found = system.iter().chain(files).find(|(name, _)| Path::new(name) == path);
        found.map_or(String::new(), |(_, text)| text.to_string())
    })
}

#[test]
fn the_lowest_limit_of_the_control_groups_counts() {
    let v2 = "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate";
    let own = ("/sys/fs/cgroup/a/b/memory.max", "max\n");
    assert_eq!(limit("0::/a/b\n", v2, &[own]), Some(1_024_000));
    let above =
        [own, ("/sys/fs/cgroup/a/memory.max", "5000\n"), ("/sys/fs/cgroup/c/memory.max", "1")];
    assert_eq!(limit("0::/a/b\n", v2, &above), Some(5000));
    assert_eq!(limit("0::/\n", v2, &[("/sys/fs/cgroup/memory.high", "700\n")]), Some(700));

    // A container of version 1 sees its own group as the root.
    let v1 = "35 30 0:31 /docker/x /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory";
    let groups = "5:cpu:/other\n4:memory:/docker/x\n0::/\n";
    let own = ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9000\n");
    assert_eq!(limit(groups, v1, &[own]), Some(9000));
    let hidden = ("/sys/fs/cgroup/memory/memory.stat", "rss 1\nhierarchical_memory_limit 800\n");
    assert_eq!(limit(groups, v1, &[own, hidden]), Some(800));

    assert_eq!(limit_by(&|_| String::new()), None);
}

#[test]
fn pages_that_are_freed_during_a_measurement_are_nobody_elses_fault() {
    static LEAVING: parking_lot::Mutex<Option<Vec<u8>>> = parking_lot::Mutex::new(None);
    let usage = |_| {
        LEAVING.lock().take();
        Usage { resident: 120 * MB, allocated: 40 * MB }
    };
    let pool: &Pool = Box::leak(Box::new(Pool::new(Limits::new(100 << 20, None), usage)));

    let (evicted, other) = (holding(pool, 0), holding(pool, 40 * MB));
    {
        let _outer = evicted.enter();
        *LEAVING.lock() = Some(black_box(vec![1; 5 * MB]));
    }
    evicted.account.leave();
    other.account.begin_message();
    pool.judge(Duration::ZERO);
    assert_eq!(other.account.verdict(None), None);
}

#[test]
fn the_writes_of_an_evicted_session_are_nobody_elses_fault_until_its_rollback() {
    let usage = |_| Usage { resident: 120 * MB, allocated: 120 * MB };
    let pool: &Pool = Box::leak(Box::new(Pool::new(Limits::new(100 << 20, None), usage)));

    let (evicted, other) = (holding(pool, 70 * MB), holding(pool, 50 * MB));
    pool.note_eviction(&evicted.account);
    evicted.account.close();
    other.account.begin_message();
    pool.judge(Duration::ZERO);
    assert_eq!(other.account.verdict(None), None);
}
