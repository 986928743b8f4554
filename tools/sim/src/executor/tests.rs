use super::*;

/// Three tasks that sleep and note; answers the fingerprint.
fn run(seed: u64) -> u64 {
    let executor = Executor::new(seed);
    for name in 0..3u64 {
        let world = executor.clone();
        let task = async move {
            for _ in 0..20 {
                let pause = world.between(Duration::ZERO, Duration::from_millis(3));
                world.sleep(pause).await;
                world.note(|| format!("{name}"));
            }
        };
        executor.spawn(Owner::OUTSIDE, Box::pin(task));
    }
    executor.run_until(u64::MAX);
    executor.trace_hash()
}

#[test]
fn the_seed_decides_everything() {
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

#[test]
fn killed_tasks_do_nothing_more() {
    let executor = Executor::new(1);
    let owner = executor.new_owner();
    let done = Arc::new(Mutex::new(false));
    let (world, flag) = (executor.clone(), done.clone());
    let task = async move {
        world.sleep(Duration::from_secs(1)).await;
        *flag.lock() = true;
    };
    executor.spawn(owner, Box::pin(task));
    executor.run_until(500_000_000);
    executor.kill(owner);
    executor.run_until(u64::MAX);
    assert!(!*done.lock());
}

#[test]
fn paused_tasks_go_on_where_they_were() {
    let executor = Executor::new(1);
    let owner = executor.new_owner();
    let ended_at = Arc::new(Mutex::new(0));
    let (world, ended) = (executor.clone(), ended_at.clone());
    let task = async move {
        world.sleep(Duration::from_secs(1)).await;
        *ended.lock() = world.now();
    };
    executor.spawn(owner, Box::pin(task));
    executor.run_until(500_000_000);
    executor.pause(owner);
    let world = executor.clone();
    executor.after(Duration::from_secs(3), move || world.resume(owner));
    executor.run_until(u64::MAX);
    assert_eq!(*ended_at.lock(), 3_000_000_000);
}
