//! A standby that replays the backup of a primary. The primary runs first, in a world of its own.

use super::script::{PROXY, Script, Verdict, require};
use crate::scenario::Scenario;
use crate::workload::statements::connection::Connection;
use base::NodeId;
use bytes::Bytes;

const ROUNDS: usize = 10;

/// Both numbers are that of the round.
const STATE: &str = "SELECT (SELECT count(*) FROM parts), (SELECT n FROM total)";

/// All files of a backup, in an order in which they may appear.
type Files = Vec<(String, Bytes)>;

/// The backup after each round, which adds a partition with a row.
fn history() -> Vec<Files> {
    let primary = Script::start(1, Scenario::Schema);
    let script = primary.clone();
    let history = primary.block_on(async move {
        let (mut session, mut history) = (script.connect(1).await, Vec::new());
        let mut change = "CREATE TABLE parts (n int) PARTITION BY LIST (n); CREATE TABLE total AS SELECT 0 n".to_owned();

        for next in 1..=ROUNDS + 1 {
            session.run(&change).await.expect("a change");
            session.run("SELECT sharddb.backup('')").await.expect("a backup");
            history.push(files(&script).await);
            change = format!(
                "CREATE TABLE p{next} PARTITION OF parts FOR VALUES IN ({next}); INSERT INTO parts VALUES ({next}); UPDATE total SET n = {next}"
            );
        }
        history
    });
    primary.cluster.end();
    history
}

/// What a world of its own leaves in its place.
fn files_after<F>(work: impl FnOnce(Script) -> F) -> Files
where
    F: Future<Output = ()> + Send + 'static,
{
    let world = Script::start(1, Scenario::Schema);
    let (script, work) = (world.clone(), work(world.clone()));
    let left = world.block_on(async move {
        work.await;
        files(&script).await
    });
    world.cluster.end();
    left
}

async fn files(script: &Script) -> Files {
    let (store, mut files) = (script.cluster.backup_store(), Files::new());
    for prefix in ["HEADER", "data", "layers", "LATEST", "PROMOTED"] {
        for file in store.list(prefix).await.expect("a list") {
            let content = store.get(&file.name).await.expect("a read");
            files.extend(content.map(|content| (file.name, content)));
        }
    }
    files
}

async fn deliver(script: &Script, files: &Files) {
    for (name, content) in files {
        script.cluster.backup_store().put(name, content.clone()).await.expect("a write");
    }
}

/// The proxy gets the job. Answers a session of node 1.
async fn follow(script: &Script, files: &Files) -> Connection {
    deliver(script, files).await;
    script.connect(PROXY).await.run("SELECT sharddb.follow_backup('')").await.expect("a standby");
    script.connect(1).await
}

async fn read_until(session: &mut Connection, round: usize) -> Verdict {
    loop {
        let state = session.rows(STATE).await.expect("a read").concat();
        require(state[0] == state[1], format!("the primary never had {state:?}"))?;
        if state[0] == round as i64 {
            return Ok(());
        }
    }
}

pub(super) fn readers_beside_replayed_ddl(script: Script) -> impl Future<Output = Verdict> {
    let history = history();
    async move {
        let mut session = follow(&script, &history[0]).await;
        for (round, files) in history.iter().enumerate() {
            deliver(&script, files).await;
            if round == ROUNDS - 1 {
                script.cluster.crash(NodeId(PROXY));
            }
            read_until(&mut session, round).await?;
        }
        Ok(())
    }
}

/// The job's node sleeps through the promotion, with layers left to replay.
pub(super) fn promotion_beside_a_paused_step(script: Script) -> impl Future<Output = Verdict> {
    let history = history();
    async move {
        let mut session = follow(&script, &history[0]).await;
        script.cluster.pause(NodeId(PROXY));
        let promote = "SELECT count(sharddb.promote(catch_up => false))";
        session.run(promote).await.expect("a promotion");
        session.run("UPDATE total SET n = -1").await.expect("a write");

        deliver(&script, &history[ROUNDS]).await;
        script.cluster.resume(NodeId(PROXY));
        script.sleep(10_000).await;
        let state = session.rows(STATE).await.expect("a read").concat();
        require(state == [0, -1], format!("the replay went on after the promotion: {state:?}"))
    }
}

/// The standby's oracle is minutes behind, as after an outage. Meta's leader dies after the promotion.
pub(super) fn promotion_behind_the_primary(script: Script) -> impl Future<Output = Verdict> {
    const ID: &str = "pg_current_xact_id()::text::int8";
    let backup = files_after(async |primary: Script| {
        primary.sleep(200_000).await;
        let mut session = primary.connect(1).await;
        session.run(&format!("CREATE TABLE outbox AS SELECT {ID} id")).await.expect("a table");
        session.run("SELECT sharddb.backup('')").await.expect("a backup");
    });

    async move {
        let mut session = follow(&script, &backup).await;
        for call in ["txid_current()", "txid_current_snapshot()", "txid_status(id)"] {
            let refused = format!(
                "DO $$ BEGIN PERFORM {call} FROM outbox; RAISE 'it is answered';
                 EXCEPTION WHEN feature_not_supported OR read_only_sql_transaction THEN END $$"
            );
            require(session.run(&refused).await.is_ok(), format!("a standby answers {call}"))?;
        }

        session.run("SELECT count(sharddb.promote_for_trial())").await.expect("a promotion");
        let later = format!("SELECT count(*) FROM outbox WHERE id >= {ID}");
        let found = session.rows(&later).await.expect("a read").concat();
        require(found == [0], "a transaction has a lower id than one of the old primary")?;

        script.cluster.crash(NodeId(1));
        script.sleep(10_000).await;
        let found = script.connect(2).await.rows(&later).await.expect("a read").concat();
        require(found == [0], "the next leader of meta goes back")
    }
}

/// The oracle of a restore's target is minutes behind that of the source.
pub(super) fn restore_behind_the_source(script: Script) -> impl Future<Output = Verdict> {
    let backup = files_after(async |source: Script| {
        source.sleep(200_000).await;
        let mut session = source.connect(1).await;
        session.run("CREATE TABLE outbox AS SELECT txid_current() id").await.expect("a table");
        session.run("SELECT sharddb.backup('')").await.expect("a backup");
    });

    async move {
        deliver(&script, &backup).await;
        let mut session = script.connect(1).await;
        session.run("SELECT sharddb.restore('')").await.expect("a restore");
        let earlier = "SELECT count(*) FROM outbox WHERE id < txid_current()";
        let found = session.rows(earlier).await.expect("a read").concat();
        require(found == [1], "a transaction has a lower id than a restored one")
    }
}

const CONTINUOUS: &str = "SELECT sharddb.backup('', continuous => true)";

async fn until(script: &Script, session: &mut Connection, query: &str) {
    while !session.rows(query).await.is_ok_and(|rows| !rows.is_empty()) {
        script.sleep(500).await;
    }
}

/// A copy of the cluster has written a manifest, but not yet `LATEST`. Then it withdraws too.
pub(super) fn two_histories_publish_at_once(script: Script) -> impl Future<Output = Verdict> {
    let mut theirs = files_after(async |copy: Script| {
        copy.sleep(60_000).await;
        copy.connect(1).await.run("SELECT sharddb.backup('')").await.expect("a backup");
    });
    theirs.retain(|(name, _)| name.starts_with("layers"));

    async move {
        let (mut session, store) = (script.connect(1).await, script.cluster.backup_store());
        session.run(CONTINUOUS).await.expect("a backup");
        let layers = || async { store.list("layers").await.expect("a list").len() };
        let before = layers().await;

        deliver(&script, &theirs).await;
        until(&script, &mut session, "SELECT 1 FROM sharddb.jobs WHERE error ~ 'history'").await;
        require(layers().await == before + 1, "a layer stays beside that of another history")?;

        store.delete(&theirs[0].0).await.expect("a removal");
        script.sleep(10_000).await;
        require(layers().await > before, "the backup has not gone on")
    }
}

/// The node of the primary's backup dies when the mark appears, and then that of the demotion.
pub(super) fn demotion_beside_crashes(script: Script) -> impl Future<Output = Verdict> {
    let backup = files_after(async |primary: Script| {
        primary.connect(1).await.run("SELECT sharddb.backup('')").await.expect("a backup");
    });
    let mut mark = files_after(async move |standby: Script| {
        let promote = "SELECT count(sharddb.promote())";
        follow(&standby, &backup).await.run(promote).await.expect("a promotion");
    });
    mark.retain(|(name, _)| name == "PROMOTED");

    async move {
        let mut session = script.connect(PROXY).await;
        session.run("CREATE TABLE t (n int)").await.expect("a table");
        session.run(CONTINUOUS).await.expect("a backup");
        deliver(&script, &mark).await;
        script.cluster.crash(NodeId(PROXY));

        let mut session = script.connect(1).await;
        until(&script, &mut session, "SELECT 1 WHERE pg_is_in_recovery()").await;
        let owner = "SELECT node_id FROM sharddb.jobs WHERE kind = 'demotion'";
        let owners = session.rows(owner).await.expect("a read").concat();
        require(owners.len() == 1, format!("the jobs of the demotion are on {owners:?}"))?;
        script.cluster.crash(NodeId(owners[0] as u64));
        script.cluster.restart(NodeId(owners[0] as u64));
        script.cluster.restart(NodeId(PROXY));

        script.sleep(10_000).await;
        for node in 1..=PROXY {
            let written = script.connect(node).await.run("INSERT INTO t VALUES (1)").await;
            let is_refused = written.is_err_and(|error| error.code.0 == "25006");
            require(is_refused, format!("node {node} takes a write after the demotion"))?;
        }
        Ok(())
    }
}
