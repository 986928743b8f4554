//! Schedules for the order in which sessions of several nodes get an advisory lock.

use super::script::{PROXY, Script, Verdict, require};
use futures::future::{Either, join, join_all, select};
use std::sync::Mutex;

const EXCLUSIVE: &str = "BEGIN; SELECT pg_advisory_xact_lock(1)";
const SHARED: &str = "BEGIN; SELECT pg_advisory_xact_lock_shared(1)";

/// The holder stays so long that nodes park, and each waiter asks again as soon as it has had its turn.
pub(super) async fn turns_go_by_arrival(script: Script) -> Verdict {
    // From here on all nodes serve.
    join(script.connect(2), script.connect(PROXY)).await;
    let mut holder = script.connect(1).await;
    holder.run(SHARED).await.expect("the lock");

    let waiters = [
        (PROXY, EXCLUSIVE),
        (1, SHARED),
        (2, EXCLUSIVE),
        (1, EXCLUSIVE),
        (2, SHARED),
        (1, EXCLUSIVE),
    ];
    let turns = Mutex::new(Vec::new());
    let waiter = |(number, (node, lock)): (u64, (u64, &'static str))| {
        let (script, turns) = (&script, &turns);
        async move {
            let mut session = script.connect(node).await;
            script.sleep(1_000 * number).await;
            for _ in 0..3 {
                session.run(lock).await.expect("the lock");
                turns.lock().expect("no panic").push(number);
                script.sleep(500).await;
                session.run("COMMIT").await.expect("the end");
            }
        }
    };
    let release = async {
        script.sleep(10_000).await;
        holder.run("COMMIT").await.expect("the end");
    };
    join(join_all((0..).zip(waiters).map(waiter).collect::<Vec<_>>()), release).await;

    let turns = turns.into_inner().expect("no panic");
    require(
        turns.iter().copied().eq((0..18).map(|turn| turn % 6)),
        format!("the turns are {turns:?}"),
    )
}

pub(super) async fn waiter_is_cut_off(script: Script) -> Verdict {
    let (mut holder, mut silent) = (script.connect(1).await, script.connect(PROXY).await);
    let mut next = script.connect(2).await;
    holder.run(SHARED).await.expect("the lock");

    let later = async {
        script.sleep(3_000).await;
        let tried =
            next.rows("SELECT pg_try_advisory_xact_lock_shared(1)::int").await.expect("an answer");
        require(tried == [[0]], "a shared request has passed an exclusive waiter")?;

        script.cut(PROXY, &[1, 2, 3]);
        let taken = next.run(&format!("SET lock_timeout = '30s'; {SHARED}")).await;
        require(taken.is_ok(), "the place of a silent node keeps others waiting")
    };
    let first = async {
        if silent.run(EXCLUSIVE).await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    match select(Box::pin(first), Box::pin(later)).await {
        Either::Left(_) => Err("the waiter has passed the holder".into()),
        Either::Right((verdict, _)) => verdict,
    }
}
