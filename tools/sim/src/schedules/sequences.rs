//! Schedules for sequences that all nodes use.

use super::script::{PROXY, Script, Verdict, require};
use crate::workload::statements::connection::Connection;
use base::api::RangeOp;
use base::api::admin::TransferLeaderRequest;
use base::{Key, NodeId};
use catalog::layout::SEQUENCE_TABLE;
use futures::future::{join, join_all};
use std::collections::BTreeSet;
use std::pin::pin;
use txn::Costs;

const NEXT: &str = "SELECT nextval('t_id_seq')";
const INSERT: &str = "INSERT INTO t (n) VALUES (0) RETURNING id";

/// A session at each node.
async fn sessions(script: &Script) -> Vec<Connection> {
    let mut all = Vec::new();
    for node in 1..=PROXY {
        all.push(script.connect(node).await);
    }
    all[0].run("CREATE TABLE t (id serial, n int)").await.expect("a table");
    all
}

/// Runs a statement so many times, at one node after the other.
async fn draw(
    script: &Script,
    all: &mut [Connection],
    text: &str,
    (count, pause): (usize, u64),
) -> Vec<i64> {
    let mut values = Vec::new();
    for at in (0..all.len()).cycle().take(count) {
        values.extend(all[at].rows(text).await.expect("values").concat());
        script.sleep(pause).await;
    }
    values
}

fn has_no_gap(values: &[i64]) -> Verdict {
    require(values.is_sorted_by(|a, b| a + 1 == *b), format!("not consecutive: {values:?}"))
}

fn counters() -> Key {
    base::layout::index_prefix(SEQUENCE_TABLE, base::layout::PRIMARY_INDEX).into()
}

async fn lead_counters(script: &Script, node: u64) {
    let transfer = RangeOp::TransferLeader(TransferLeaderRequest { target: NodeId(node) });
    script.client(PROXY).admin_at(&counters(), transfer).await.expect("a transfer");
}

pub(super) async fn one_round_trip_for_a_statement(script: Script) -> Verdict {
    // At 90 a second. Each version of the counter is a Raft entry.
    let mut all = sessions(&script).await;
    let mut values = draw(&script, &mut all, NEXT, (320, 11)).await;
    let (disk, start) =
        (script.cluster.life(NodeId(1)).expect("the leader").node.disk.clone(), counters());
    let versions = {
        let mut iter =
            disk.iter(storage::Keyspace::Data, &start, &base::Span::prefix(start.clone()).end);
        let first = iter.seek_to_first().expect("a seek").then_some(());
        std::iter::successors(first, |()| iter.next().expect("a step").then_some(())).count()
    };
    require(versions == 10, format!("{versions} versions of the counter"))?;

    // The first rows of a block fetch row ids and a snapshot too.
    let proxy = &mut all[PROXY as usize - 1];
    proxy.run("BEGIN ISOLATION LEVEL REPEATABLE READ").await.expect("a block");
    values.extend(proxy.rows(INSERT).await.expect("a row").concat());
    for text in [
        NEXT,
        "INSERT INTO t (n) VALUES (1), (2), (3) RETURNING id",
        "INSERT INTO t VALUES (DEFAULT, 1), (DEFAULT, 2), (DEFAULT, 3) RETURNING id",
        "INSERT INTO t (n) SELECT generate_series(1, 500) RETURNING id",
        "SELECT nextval('t_id_seq') FROM generate_series(1, 20)",
    ] {
        script.sleep(100).await;
        let mut costs = Costs::default();
        values.extend(costs.measure(pin!(proxy.rows(text))).await.expect("values").concat());
        require(costs.round_trips == 1, format!("{text}: {costs:?}"))?;
    }
    has_no_gap(&values)
}

/// Only a crash skips values.
pub(super) async fn leaders_change(script: Script) -> Verdict {
    let mut all = sessions(&script).await;
    let mut values = draw(&script, &mut all, NEXT, (5, 20)).await;
    for node in [2, 1] {
        lead_counters(&script, node).await;
        values.extend(draw(&script, &mut all, NEXT, (5, 600)).await);
    }
    script.client(PROXY).split(&counters()).await.expect("a split");
    values.extend(draw(&script, &mut all, NEXT, (5, 20)).await);
    has_no_gap(&values)?;

    // The leader is deposed without notice, and comes back with its reservation.
    lead_counters(&script, 1).await;
    values.extend(draw(&script, &mut all, NEXT, (5, 600)).await);
    script.cluster.pause(NodeId(1));
    script.sleep(5_000).await;
    values.extend(draw(&script, &mut all[1..], NEXT, (5, 20)).await);
    script.cluster.resume(NodeId(1));
    script.sleep(5_000).await;
    lead_counters(&script, 1).await;
    values.extend(draw(&script, &mut all[1..], NEXT, (5, 20)).await);

    script.cluster.lose_power(NodeId(1));
    script.cluster.restart(NodeId(1));
    values.extend(draw(&script, &mut all[1..], NEXT, (5, 20)).await);
    require(values.is_sorted_by(|a, b| a < b), format!("out of order: {values:?}"))?;

    all[1].run("SELECT setval('t_id_seq', 7)").await.expect("a setval");
    let after = draw(&script, &mut all[1..], NEXT, (3, 20)).await;
    require(after == [8, 9, 10], format!("{after:?} follow 7"))
}

pub(super) async fn ascend_at_any_rate(script: Script) -> Verdict {
    let (mut all, mut costs) = (sessions(&script).await, Costs::default());
    let ordered = draw(&script, &mut all, NEXT, (2_000, 0)).await;
    has_no_gap(&ordered)?;

    // Sessions that give up the order take blocks, beside one that does not.
    for session in &mut all[1..] {
        session.run("SET sharddb.strict_sequences = off").await.expect("a setting");
    }
    let mut mixed = costs.measure(pin!(draw(&script, &mut all[1..], NEXT, (600, 1)))).await;
    require(costs.round_trips < 100, format!("no blocks: {costs:?}"))?;
    mixed.extend(draw(&script, &mut all, NEXT, (400, 1)).await);
    let distinct: BTreeSet<_> = mixed.iter().chain(&ordered).collect();
    require(distinct.len() == 3_000, "a value has come twice")
}

/// A function fetches its values in batches. None of them follows a wait, behind which another node has drawn.
pub(super) async fn fetched_values_expire(script: Script) -> Verdict {
    let mut all = sessions(&script).await;
    let [first, .., proxy] = &mut all[..] else { unreachable!("there are four nodes") };
    first.run("CREATE TABLE account AS SELECT 0 AS n").await.expect("a table");

    let mut costs = Costs::default();
    let many = "DO 'BEGIN FOR i IN 1..1000 LOOP PERFORM nextval(''t_id_seq''); END LOOP; END'";
    costs.measure(pin!(proxy.run(many))).await.expect("a loop");
    require(costs.round_trips < 20, format!("no batches: {costs:?}"))?;
    has_no_gap(&[1_000, first.rows(NEXT).await.expect("a value")[0][0]])?;

    for (hold, wait) in [
        ("SELECT FROM account FOR UPDATE", "PERFORM FROM account FOR UPDATE"),
        ("UPDATE account SET n = n + 1", "UPDATE account SET n = n + 1"),
        ("SELECT FROM pg_advisory_xact_lock(1)", "PERFORM pg_advisory_xact_lock(1)"),
        ("LOCK account", "LOCK account"),
        ("SELECT", "PERFORM pg_sleep(1)"),
    ] {
        first.run(&format!("BEGIN; DELETE FROM t; {hold}")).await.expect("a lock");
        let waiter = format!(
            "DO 'BEGIN FOR i IN 1..100 LOOP PERFORM nextval(''t_id_seq''); END LOOP;
             {wait}; INSERT INTO t (n) VALUES (2); END'"
        );
        let holder = async {
            script.sleep(500).await;
            first.run("INSERT INTO t (n) VALUES (1); COMMIT").await.expect("a row");
        };
        join(proxy.run(&waiter), holder).await.0.expect("a row");
        let order = first.rows("SELECT n FROM t ORDER BY id").await.expect("rows").concat();
        require(order == [1, 2], format!("{order:?} after {wait}"))?;
    }
    Ok(())
}

/// A shadow asks the leader, and gives back what it has drawn if it declines.
pub(super) async fn delegated_values(script: Script) -> Verdict {
    let mut all = sessions(&script).await;
    for session in &mut all {
        session.run("SET sharddb.delegation = always").await.expect("a setting");
    }
    let mut values = draw(&script, &mut all, INSERT, (40, 50)).await;
    require(all[3].take_delegated()[0] > 0, "nothing was delegated")?;
    let declined = "INSERT INTO t (n) VALUES (0), (1) RETURNING id + 0 * length(set_config('a.b', id::text, false))";
    values.extend(draw(&script, &mut all, declined, (8, 50)).await);
    has_no_gap(&values)?;

    let busy =
        all.chunks_mut(1).map(|own| draw(&script, own, INSERT, (200, 0))).collect::<Vec<_>>();
    let busy = join_all(busy).await;
    require(busy.iter().all(|own| own.is_sorted()), format!("out of order: {busy:?}"))?;
    require(busy.iter().flatten().collect::<BTreeSet<_>>().len() == 800, "a value has come twice")
}

/// An INSERT leaves no gap over a pause in which the sequence's leader changes. Its values do not outlast an error.
pub(super) async fn insert_pauses(script: Script) -> Verdict {
    let mut all = sessions(&script).await;
    let [first, .., proxy] = &mut all[..] else { unreachable!("there are four nodes") };
    let schema = "ALTER TABLE t ADD CHECK (n >= 0);
        CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(2); RETURN new; END';
        CREATE TRIGGER nap BEFORE INSERT ON t FOR EACH ROW WHEN (new.n = 2) EXECUTE FUNCTION nap()";
    first.run(schema).await.expect("a trigger");

    let transfer = async {
        script.sleep(500).await;
        lead_counters(&script, 2).await;
    };
    let insert = proxy.rows("INSERT INTO t (n) VALUES (1), (2), (3) RETURNING id");
    has_no_gap(&join(insert, transfer).await.0.expect("rows").concat())?;

    let caught = "DO 'BEGIN INSERT INTO t (n) VALUES (-1), (4), (5);
        EXCEPTION WHEN check_violation THEN PERFORM pg_sleep(1); INSERT INTO t (n) VALUES (6); END'";
    let overtake = async {
        script.sleep(500).await;
        first.run(INSERT).await.expect("a row");
    };
    join(proxy.run(caught), overtake).await.0.expect("a handler");
    let order = first.rows("SELECT n FROM t ORDER BY id").await.expect("rows").concat();
    require(order == [1, 2, 3, 0, 6], format!("{order:?}"))
}
