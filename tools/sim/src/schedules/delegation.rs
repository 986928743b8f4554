//! Schedules for delegated transactions: how routes are learned, and what becomes of one whose node fails.

use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use crate::workload::statements::payments::{STYLES, TABLES, pay};
use base::NodeId;
use futures::future::join;
use std::pin::pin;
use txn::Costs;

/// Enough runs to learn a route, and what its requests need.
pub(super) const WARM_UP: i64 = 6;

/// A session whose payments of one style go to node 1.
async fn warm_session(script: &Script, style: u64) -> Connection {
    let mut session = script.connect(PROXY).await;
    session.run(TABLES).await.expect("tables");
    script.sleep(2_000).await;
    for id in 0..WARM_UP {
        pay(&mut session, style, 1 + id, -id).await.expect("a payment");
    }
    assert!(session.take_delegated()[0] > 0, "payments are delegated");
    session
}

/// A fault strikes while the commit of a payment is held. Its client notices nothing.
async fn pay_through(script: &Script, style: u64, moment: Moment, fault: fn(&Script)) -> Verdict {
    let mut session = warm_session(script, style).await;
    let trap = script.trap(Step::OnePhase, moment);
    let strike = async {
        let commit = trap.await.expect("the commit");
        assert_eq!(commit.sender, NodeId(1));
        fault(script);
        commit
    };
    let (told, commit) = join(pay(&mut session, style, 1, 77), strike).await;

    // A commit that was only held up goes on now.
    script.cluster.heal();
    drop(commit);
    script.sleep(5_000).await;
    require(session.take_delegated()[2] == 1, "the answer was not lost")?;
    let found = session.rows("SELECT number FROM payment WHERE id = 77").await;
    let last = session.rows("SELECT lastval()").await;
    require(
        told.is_ok() && told == found && told == last,
        format!("told {told:?}, found {found:?}, lastval {last:?}"),
    )
}

pub(super) async fn crash_after_the_commit(script: Script) -> Verdict {
    pay_through(&script, 0, Moment::Answered, |script| script.cluster.crash(NodeId(1))).await
}

pub(super) async fn crash_after_the_commit_of_a_pipeline(script: Script) -> Verdict {
    pay_through(&script, 3, Moment::Answered, |script| script.cluster.crash(NodeId(1))).await
}

pub(super) async fn cut_off_before_the_commit(script: Script) -> Verdict {
    pay_through(&script, 2, Moment::Sending, |script| script.cut(1, &[2, 3, PROXY])).await
}

/// It finishes the payment that it has taken, and declines the next.
pub(super) async fn node_that_stops(script: Script) -> Verdict {
    let mut session = warm_session(&script, STYLES - 1).await;
    let (node, trap) = (
        script.cluster.life(NodeId(1)).expect("a running node").node,
        script.trap(Step::OnePhase, Moment::Sending),
    );
    let stop = async {
        let commit = trap.await.expect("the commit");
        let mut finishing = pin!(node.finish_delegated());
        let has_waited = futures::FutureExt::now_or_never(finishing.as_mut()).is_none();
        drop(commit);
        finishing.await;
        has_waited
    };

    let (first, has_waited) = join(pay(&mut session, STYLES - 1, 1, 77), stop).await;
    let second = pay(&mut session, STYLES - 1, 1, 78).await;
    let counts = session.take_delegated();
    require(
        has_waited && first.is_ok() && second.is_ok() && counts == [1, 1, 0],
        format!("{has_waited} {first:?} {second:?} {counts:?}"),
    )
}

pub(super) async fn handler_around_a_session_lock(script: Script) -> Verdict {
    let mut session = warm_session(&script, 0).await;
    let function = "CREATE FUNCTION locked() RETURNS int LANGUAGE plpgsql AS $$ BEGIN
        PERFORM pay(1, 77);
        BEGIN PERFORM pg_advisory_lock(5); EXCEPTION WHEN OTHERS THEN RETURN 0; END;
        RETURN 1; END $$";
    session.run(function).await.expect("a function");
    session.run("SET sharddb.delegation = always").await.expect("a setting");

    session.run("SELECT locked()").await.expect("a call");
    let found = session
        .rows("SELECT count(*), pg_advisory_unlock(5)::int FROM payment WHERE id = 77")
        .await;
    require(found == Ok(vec![vec![1, 1]]), format!("payments and locks: {found:?}"))
}

/// A delegated entry queues for an account whose holder, at the same gateway, makes its own entry later.
pub(super) async fn values_ascend_in_lock_order(script: Script) -> Verdict {
    let (mut waiter, mut holder) = (warm_session(&script, 0).await, script.connect(PROXY).await);
    let tables = "CREATE SEQUENCE s CACHE 2; CREATE TABLE entry (value int8 PRIMARY KEY)";
    holder.run(tables).await.expect("tables");
    holder.run("SET sharddb.delegation = off").await.expect("a setting");
    let update = "UPDATE wallet SET paid = 1 WHERE id = 1";
    let [lock, share] =
        ["UPDATE", "SHARE"].map(|how| format!("SELECT id FROM wallet WHERE id = 1 FOR {how}"));

    for value in ["nextval('s')", "extract(epoch FROM clock_timestamp()) * 1000000"] {
        let insert = format!("INSERT INTO entry VALUES ({value}) RETURNING value");
        let whole = format!("{update}; {insert}");
        for held in [update, lock.as_str(), share.as_str()] {
            for _ in 0..WARM_UP {
                waiter.run(&whole).await.expect("an entry");
            }
            waiter.take_delegated();

            holder.run(&format!("BEGIN; {held}")).await.expect("a lock");
            let overtake = async {
                script.sleep(200).await;
                holder.rows(&format!("{insert}; COMMIT")).await.expect("an entry")
            };
            let (second, first) = join(waiter.rows(&whole), overtake).await;
            let (second, counts) = (second.expect("an entry"), waiter.take_delegated());
            require(
                first < second && counts == [0, 1, 0],
                format!("{held}, {value}: {first:?}, {second:?}, {counts:?}"),
            )?;
        }
    }
    Ok(())
}

/// Neither the session's own last payment nor a commit for another row of the range costs a round trip.
pub(super) async fn quiet_row_in_a_busy_range(script: Script) -> Verdict {
    let (mut session, mut other) = (warm_session(&script, 0).await, script.connect(1).await);
    for id in 1..6 {
        other
            .run("SELECT id FROM wallet WHERE id = 2 FOR UPDATE; SELECT pay(3, 0)")
            .await
            .expect("a payment");
        let mut costs = Costs::default();
        costs.measure(pin!(pay(&mut session, 0, 1, id))).await.expect("a payment");
        let counts = session.take_delegated();
        require(counts == [1, 0, 0] && costs.round_trips <= 2, format!("{counts:?}, {costs:?}"))?;
    }
    Ok(())
}

/// It waits for 600 ms in the shadow, and as long at the gateway.
pub(super) async fn timeout_of_a_declined_statement(script: Script) -> Verdict {
    let (mut session, mut holder) = (warm_session(&script, 0).await, script.connect(1).await);
    session
        .run("SET sharddb.delegation = always; SET statement_timeout = 1000")
        .await
        .expect("settings");
    let call = "SELECT count(pg_sleep(0.6)) FROM (SELECT id FROM wallet WHERE id = 1 FOR UPDATE) w";
    holder.run("BEGIN; UPDATE wallet SET paid = 0 WHERE id = 1").await.expect("a lock");

    let release = async {
        script.sleep(600).await;
        holder.run("ROLLBACK").await.expect("a rollback");
    };
    let (first, ()) = join(session.run(call), release).await;
    let second = session.run(call).await;
    let has_timed_out =
        first.as_ref().is_err_and(|error| error.code == types::sqlstate::QUERY_CANCELED);
    require(has_timed_out && second.is_ok(), format!("{first:?}, {second:?}"))
}

/// It has changed one row and waits for another. The gateway ends it, and the first row is free and unchanged.
pub(super) async fn transaction_timeout_in_a_shadow(script: Script) -> Verdict {
    let (mut session, mut holder) = (warm_session(&script, 0).await, script.connect(1).await);
    session
        .run("SET sharddb.delegation = always; SET transaction_timeout = 500")
        .await
        .expect("settings");
    holder.run("BEGIN; UPDATE wallet SET paid = 0 WHERE id = 2").await.expect("a lock");

    session.take_delegated();
    let told = session
        .run("UPDATE wallet SET paid = -7 WHERE id = 1; UPDATE wallet SET paid = -7 WHERE id = 2")
        .await;
    let counts = session.take_delegated();
    let has_timed_out = told.as_ref().is_err_and(|error| error.code.0 == "25P04");
    require(has_timed_out && counts != [0; 3], format!("{told:?}, {counts:?}"))?;

    holder.run("ROLLBACK").await.expect("a rollback");
    script.sleep(1_000).await;
    let found = holder.rows("SELECT paid FROM wallet WHERE id <= 2 FOR UPDATE NOWAIT").await;
    require(found.as_ref().is_ok_and(|rows| !rows.contains(&vec![-7])), format!("{found:?}"))
}

/// Each tenant has its own leader. In the first runs another argument looks like the tenant.
pub(super) async fn routes_follow_tenants_and_leaders(script: Script) -> Verdict {
    let (mut session, mut admin) = (script.connect(PROXY).await, script.connect(2).await);
    admin
        .run("CREATE TABLE t (tenant int8, id int, n int, PRIMARY KEY (tenant, id))")
        .await
        .expect("a table");
    admin
        .run("INSERT INTO t SELECT t, id, 0 FROM generate_series(1, 3) t, generate_series(1, 3) id")
        .await
        .expect("rows");
    let ranges = admin
        .rows("SELECT sharddb.split_table('t', t::int8) FROM generate_series(1, 3) t")
        .await
        .expect("splits");
    script.sleep(2_000).await;

    for (shift, misleads) in [(0, true), (0, false), (1, false)] {
        for (at, range) in ranges.iter().enumerate() {
            admin
                .run(&format!(
                    "SELECT sharddb.transfer_leader({}, {})",
                    range[0],
                    1 + (at + shift) % 3
                ))
                .await
                .expect("a transfer");
        }
        script.sleep(1_000).await;

        for run in 0..15 {
            let tenant = 1 + run % 3;
            let update = |id| {
                format!(
                    "UPDATE t SET n = {} WHERE tenant = {tenant} AND id = {id};",
                    if misleads { tenant } else { 1 + tenant % 3 }
                )
            };
            let (text, mut costs) = ([1, 2, 3].map(update).concat(), Costs::default());
            costs.measure(pin!(session.run(&text))).await.expect("updates");
            require(
                run < 9 || costs.round_trips <= 2,
                format!("run {run} of ({shift}, {misleads}): {costs:?}"),
            )?;
        }
    }
    Ok(())
}
