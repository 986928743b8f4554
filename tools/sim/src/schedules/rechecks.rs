//! Schedules of commits that have lost the locks of their constraints (`docs/design/transactions.md#lost-locks`).

use super::script::{PROXY, Script, Verdict, require};
use crate::workload::statements::connection::Connection;
use base::NodeId;

const TABLES: &str = "CREATE TABLE parent (id int PRIMARY KEY) WITH (cached = off);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent);
    CREATE TABLE toy (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
    CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
    CREATE TABLE rank (id int PRIMARY KEY, n int UNIQUE DEFERRABLE);
    INSERT INTO parent SELECT generate_series(1, 9); INSERT INTO toy VALUES (1, 2)";

/// A statement, one that conflicts with it, and one that only comes close.
const CASES: [[&str; 3]; 5] = [
    [
        "DELETE FROM parent WHERE id = 1",
        "INSERT INTO child VALUES (1, 1)",
        "INSERT INTO child VALUES (1, 9)",
    ],
    [
        "DELETE FROM parent WHERE id = 2",
        "INSERT INTO toy VALUES (2, 2)",
        "INSERT INTO toy VALUES (2, 9)",
    ],
    [
        "UPDATE parent SET id = 33 WHERE id = 3",
        "INSERT INTO child VALUES (3, 3)",
        "INSERT INTO child VALUES (3, 9)",
    ],
    [
        "INSERT INTO booking VALUES (1, '[1,5)')",
        "INSERT INTO booking VALUES (2, '[4,8)')",
        "INSERT INTO booking VALUES (2, '[5,8)')",
    ],
    [
        "INSERT INTO rank VALUES (1, 1)",
        "INSERT INTO rank VALUES (2, 1)",
        "INSERT INTO rank VALUES (2, 2)",
    ],
];

async fn set_up(script: &Script) -> (Connection, Connection) {
    let (slow, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    other.run(TABLES).await.expect("tables");
    (slow, other)
}

/// As if every leader had failed.
fn lose_locks(script: &Script) {
    for life in script.cluster.ids().into_iter().filter_map(|id| script.cluster.life(id)) {
        life.node.store.release_locks_of(NodeId(PROXY), u64::MAX);
    }
}

/// The first statements lose their locks, and commit after the second one. Answers the SQLSTATE of their COMMIT.
async fn commit_late(
    script: &Script,
    (slow, other): &mut (Connection, Connection),
    first: &str,
    second: &str,
) -> Result<(), String> {
    slow.run("BEGIN").await.expect("a transaction");
    slow.run(first).await.expect(first);
    lose_locks(script);
    other.run(second).await.expect(second);
    slow.run("COMMIT").await.map_err(|error| format!("{error:?}"))
}

fn is_conflict(outcome: &Result<(), String>) -> bool {
    outcome.as_ref().is_err_and(|error| error.contains("40001"))
}

pub(super) async fn rivals_win(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    for [first, rival, _] in CASES {
        let outcome = commit_late(&script, &mut sessions, first, rival).await;
        require(is_conflict(&outcome), format!("{first}: {outcome:?}"))?;
    }
    Ok(())
}

pub(super) async fn neighbours_do_no_harm(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    for [first, _, neighbour] in CASES {
        let outcome = commit_late(&script, &mut sessions, first, neighbour).await;
        require(outcome.is_ok(), format!("{first}: {outcome:?}"))?;
    }

    let counts = "SELECT (SELECT count(*) FROM parent), (SELECT count(*) FROM booking), (SELECT count(*) FROM rank)";
    let found = sessions.1.rows(counts).await;
    require(found == Ok(vec![vec![7, 2, 2]]), format!("{found:?}"))
}

/// The row has served as a mutex before it was deleted.
pub(super) async fn lock_was_passed(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    let first =
        "SELECT id FROM parent WHERE id = 1 FOR NO KEY UPDATE; DELETE FROM parent WHERE id = 1";
    let second = "BEGIN; SELECT id FROM parent WHERE id = 1 FOR UPDATE; INSERT INTO rank VALUES (1, 1); COMMIT";
    let outcome = commit_late(&script, &mut sessions, first, second).await;
    require(is_conflict(&outcome), format!("{outcome:?}"))
}

/// Neither transaction changes the row, so only a lock mark tells of the second.
pub(super) async fn mutex_was_passed(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    let guarded = |id: u32| {
        format!("SELECT id FROM parent WHERE id = 1 FOR UPDATE; INSERT INTO child VALUES ({id})")
    };
    let second = format!("BEGIN; {}; COMMIT", guarded(2));
    let outcome = commit_late(&script, &mut sessions, &guarded(1), &second).await;
    require(is_conflict(&outcome), format!("{outcome:?}"))
}

/// The client has acted on its lock outside of the database. It has to learn whether another transaction got the row.
pub(super) async fn holder_has_written_nothing(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    sessions.1.run("INSERT INTO rank VALUES (1, 1), (2, 2)").await.expect("rows");
    let (update, delete) =
        ("UPDATE rank SET n = n + 2 WHERE id = 1", "DELETE FROM rank WHERE id = 1");
    for (strength, rival, is_passed) in [
        ("UPDATE", update, true),
        ("SHARE", update, true),
        ("UPDATE", "BEGIN; SELECT FROM rank WHERE id = 1 FOR UPDATE; COMMIT", true),
        ("NO KEY UPDATE", "UPDATE rank SET n = 0 WHERE id = 2", false),
        ("KEY SHARE", delete, true),
    ] {
        let lock = format!("SELECT FROM rank WHERE id = 1 FOR {strength}");
        let outcome = commit_late(&script, &mut sessions, &lock, rival).await;
        let is_right = if is_passed { is_conflict(&outcome) } else { outcome.is_ok() };
        require(is_right, format!("{lock} beside {rival}: {outcome:?}"))?;
    }
    Ok(())
}

/// The range that keeps its leader takes the first prewrite, and with it the transaction's own lock marks.
pub(super) async fn one_of_two_leaders_dies(script: Script) -> Verdict {
    let (mut slow, mut other) = set_up(&script).await;
    other.run("SELECT sharddb.split_table('rank', 0)").await.expect("a split");
    script.sleep(1_000).await;
    script.lead(1, 3).await;

    for sql in [
        "BEGIN",
        CASES[0][0],
        CASES[3][0],
        CASES[4][0],
        "SELECT id FROM parent WHERE id = 5 FOR NO KEY UPDATE",
    ] {
        slow.run(sql).await.expect(sql);
    }
    script.cluster.crash(NodeId(3));
    let outcome = slow.run("COMMIT").await;
    require(outcome.is_ok(), format!("{outcome:?}"))
}

/// A child leaves no trace on its parent, so nothing would show that it has passed the lock.
pub(super) async fn for_update_is_not_retaken(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    let first = format!("SELECT id FROM parent WHERE id = 5 FOR UPDATE; {}", CASES[3][0]);
    let outcome =
        commit_late(&script, &mut sessions, &first, "INSERT INTO child VALUES (1, 5)").await;
    require(is_conflict(&outcome), format!("{outcome:?}"))
}

/// By ascending strength. `#` is the number of a row.
const LOCKS: [&str; 4] = ["KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE"];

/// What a rival does, and the weakest of [`LOCKS`] for which it would wait.
const RIVALS: [(&str, usize); 9] = [
    ("INSERT INTO toy VALUES (#, 9, NULL)", 4),
    ("INSERT INTO toy VALUES (#, #, NULL)", 3),
    ("INSERT INTO toy VALUES (#, NULL, #)", 3),
    ("SELECT id FROM parent WHERE id = # FOR KEY SHARE", 3),
    ("SELECT id FROM parent WHERE id = # FOR SHARE", 2),
    ("SELECT id FROM parent WHERE id = # FOR NO KEY UPDATE", 1),
    ("SELECT id FROM parent WHERE id = # FOR UPDATE", 1),
    ("UPDATE parent SET n = 1 WHERE id = #", 1),
    ("DELETE FROM parent WHERE id = #", 0),
];

/// How the holder goes on. All but the first take the lock again.
const SEQUELS: [&str; 5] = [
    "SELECT 1",
    "SELECT id FROM parent WHERE id = # FOR UPDATE",
    "UPDATE parent SET n = 2 WHERE id = #",
    "INSERT INTO parent VALUES (#) ON CONFLICT (id) DO UPDATE SET n = 2",
    "DELETE FROM parent WHERE id = #",
];

/// A lock is lost, a rival commits, and the holder goes on. It has to fail if the rival should have waited.
pub(super) async fn each_lock_meets_each_rival(script: Script) -> Verdict {
    let (mut slow, mut other) = set_up(&script).await;
    let rows = "ALTER TABLE parent ADD n int, ADD code int UNIQUE;
        ALTER TABLE toy ADD code int REFERENCES parent (code) ON DELETE CASCADE;
        INSERT INTO parent SELECT id, 0, id FROM generate_series(100, 300) id";
    other.run(rows).await.expect("rows");

    let rivals = (0..LOCKS.len()).flat_map(|lock| RIVALS.map(|rival| (lock, rival)));
    let cases = rivals.flat_map(|case| SEQUELS.map(|sequel| (case, sequel)));
    let cases: Vec<_> = cases.collect();
    for (id, ((lock, (rival, weakest)), sequel)) in (100..).zip(cases) {
        let fill = |sql: &str| sql.replace('#', &format!("{id}"));
        let first = fill(&format!("SELECT id FROM parent WHERE id = # FOR {}", LOCKS[lock]));
        for sql in ["BEGIN", &first] {
            slow.run(sql).await.expect(sql);
        }
        lose_locks(&script);
        let second = fill(&format!("BEGIN; {rival}; INSERT INTO child VALUES (-#); COMMIT"));
        other.run(&second).await.expect(&second);
        for sql in [fill(sequel), fill("INSERT INTO child VALUES (#)")] {
            slow.run(&sql).await.expect(&sql);
        }
        let outcome = slow.run("COMMIT").await.map_err(|error| format!("{error:?}"));

        // The loss alone fails a removal after FOR UPDATE. A lock that was made stronger may count as so strong from its start.
        let must_fail = lock >= weakest || lock == 3 && sequel == SEQUELS[4];
        let may_fail = lock == 1 && weakest == 2 && sequel != SEQUELS[0]
            || lock > 0 && weakest == 3 && sequel == SEQUELS[1];
        let is_right = match outcome {
            Ok(()) => !must_fail,
            Err(_) => is_conflict(&outcome) && (must_fail || may_fail),
        };
        require(is_right, format!("{first}, {rival}, {sequel}: {outcome:?}"))?;
    }
    Ok(())
}

/// A child passes a FOR UPDATE at node 1, and the lock's holder commits at node 2. That has restarted between them, or not.
async fn commit_at_another_leader(script: &Script, restarts: bool) -> Verdict {
    let (mut slow, mut other) = (script.connect(PROXY).await, script.connect(3).await);
    other.run(TABLES).await.expect("tables");
    let mut bystander = script.connect(PROXY).await;
    for (session, id) in [(&mut slow, 5), (&mut bystander, 6)] {
        let sql = format!(
            "BEGIN; SELECT id FROM parent WHERE id = {id} FOR UPDATE; INSERT INTO child VALUES ({id})"
        );
        session.run(&sql).await.expect(&sql);
    }
    lose_locks(script);
    other.run("INSERT INTO toy VALUES (5, 5)").await.expect("a child");

    if restarts {
        // Its restart must not apply the child's entry again.
        script.sleep(500).await;
        script.write(1, 1).await;
        script.sleep(500).await;
        script.cluster.crash(NodeId(2));
        script.cluster.restart(NodeId(2));
        script.sleep(5_000).await;
    }
    script.lead(1, 2).await;

    let outcome = slow.run("COMMIT").await.map_err(|error| format!("{error:?}"));
    require(is_conflict(&outcome), format!("passed: {outcome:?}"))?;
    let outcome = bystander.run("COMMIT").await;
    require(restarts || outcome.is_ok(), format!("not passed: {outcome:?}"))
}

pub(super) async fn child_passes_between_two_leaders(script: Script) -> Verdict {
    commit_at_another_leader(&script, false).await
}

pub(super) async fn child_passes_before_a_restart(script: Script) -> Verdict {
    commit_at_another_leader(&script, true).await
}

/// Nothing is lost, so the traces of compatible locks fail no commit.
pub(super) async fn sharers_precede_a_stronger_lock(script: Script) -> Verdict {
    let (mut slow, mut other) = set_up(&script).await;
    for (id, stronger) in [(5, SEQUELS[1]), (6, SEQUELS[4])] {
        let shared = format!("SELECT id FROM parent WHERE id = {id} FOR SHARE");
        for sql in ["BEGIN", &shared] {
            slow.run(sql).await.expect(sql);
        }
        let sharer = format!("BEGIN; {shared}; INSERT INTO toy VALUES ({id}, {id}); COMMIT");
        other.run(&sharer).await.expect(&sharer);

        let stronger = stronger.replace('#', &format!("{id}"));
        let outcome =
            slow.run(&format!("{stronger}; INSERT INTO child VALUES ({id}); COMMIT")).await;
        require(outcome.is_ok(), format!("{stronger}: {outcome:?}"))?;
    }
    Ok(())
}
