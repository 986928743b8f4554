//! Schedules for a node's own work: its start, its background loops, and what it asks of other nodes.

use super::script::{PROXY, Script, Verdict, get, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::meta_api::MetaRequest;
use base::{NodeDescriptor, NodeId, Version};
use futures::future::join;

pub(super) async fn panic_in_every_loop(script: Script) -> Verdict {
    let node = script.cluster.life(NodeId(1)).expect("a running node").node;
    let mut session = script.connect(1).await;
    node.supervisor.inject_panics();

    // The sweeper has a round only after DDL.
    session.run("CREATE TABLE t (id int PRIMARY KEY)").await.expect("a table");
    session.run("DROP TABLE t").await.expect("garbage");
    script.sleep(30_000).await;

    let loops = node.supervisor.statuses();
    require(loops.iter().any(|status| status.name == "sweeper"), "the sweeper is not supervised")?;
    for status in loops {
        let failed = status.last_error.as_ref().map(|(time, _)| *time);
        require(status.panics == 1 && status.last_success > failed, format!("{status:?}"))?;
    }
    require(session.run("CREATE TABLE u ()").await.is_ok(), "the node serves no more")
}

async fn registration(script: &Script) -> NodeDescriptor {
    let mut nodes = script.client(1).nodes().await.expect("the nodes").into_iter();
    nodes.find(|node| node.descriptor.node == NodeId(PROXY)).expect("the proxy").descriptor
}

pub(super) async fn late_registration(script: Script) -> Verdict {
    let earlier = registration(&script).await;
    script.cluster.crash(NodeId(PROXY));
    script.cluster.restart(NodeId(PROXY));
    script.sleep(2_000).await;

    let late = MetaRequest::Join { node: earlier.clone(), cluster: None };
    script.client(1).meta(late).await.expect("an answer");
    script.sleep(10_000).await;
    require(registration(&script).await.life > earlier.life, "meta keeps a process that has ended")
}

pub(super) async fn deadlock_across_nodes(script: Script) -> Verdict {
    let (mut one, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    one.run("CREATE TABLE a (id int); CREATE TABLE b (id int)").await.expect("tables");

    // In some of the rounds both find the cycle at the same moment.
    for _ in 0..20 {
        deadlock(&mut one, &mut other).await?;
    }
    Ok(())
}

async fn deadlock(one: &mut Connection, other: &mut Connection) -> Verdict {
    one.run("SET lock_timeout = '60s'; BEGIN; INSERT INTO a VALUES (1)").await.expect("a row");
    other.run("SET lock_timeout = '60s'; BEGIN; INSERT INTO b VALUES (1)").await.expect("a row");

    let ends = join(one.run("LOCK b; COMMIT"), other.run("LOCK a; COMMIT")).await;
    one.run("ROLLBACK").await.expect("the end");
    other.run("ROLLBACK").await.expect("the end");

    let errors = [ends.0, ends.1].into_iter().filter_map(Result::err);
    let codes: Vec<String> = errors.map(|error| error.code.0.to_string()).collect();
    require(codes == ["40P01"], format!("the deadlock has ended with {codes:?}"))
}

/// The node has registered, and loses meta before it has finished its first round of the roster.
pub(super) async fn start_through_an_outage(script: Script) -> Verdict {
    script.cluster.crash(NodeId(PROXY));
    let trap = script.trap(Step::Announcement, Moment::Sending);
    script.cluster.restart(NodeId(PROXY));
    let standing = trap.await.expect("the node records its standing");
    script.cut(PROXY, &[1, 2, 3]);
    drop(standing);

    let life = script.cluster.life(NodeId(PROXY)).expect("a running node");
    script.sleep(60_000).await;
    require(!life.is_ready(), "the node serves without knowing the cluster's version")?;

    script.cluster.heal();
    while !life.is_ready() {
        script.sleep(10).await;
    }
    require(
        life.node.client.active_version() == Version::LATEST,
        "the node serves at an old version",
    )
}

/// A node misses a split, and the parent's log is cut behind it. Then the new range loses its leader for good.
pub(super) async fn election_after_a_missed_split(script: Script) -> Verdict {
    script.cut(3, &[1, 2]);
    script.split(2).await;
    script.write(2, 7).await;
    for value in 0..2_500 {
        script.write(1, value).await;
    }
    script.sleep(2_000).await;

    script.lead(2, 1).await;
    script.cluster.lose(NodeId(1));
    script.sleep(2_000).await;
    script.cluster.heal();
    script.sleep(10_000).await;
    let found = get(&mut script.begin(2), 2).await;
    require(matches!(found, Ok(Some(7))), format!("two of three nodes answer {found:?}"))
}
