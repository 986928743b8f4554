//! Schedules of commits that have lost locks (`docs/design/transactions.md#lost-locks`).

use super::failover::lose_locks;
use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::NodeId;
use futures::future::join;

const TABLES: &str = "CREATE TABLE parent (id int PRIMARY KEY) WITH (cached = off);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent);
    CREATE TABLE toy (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
    CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
    CREATE TABLE rank (id int PRIMARY KEY, n int UNIQUE DEFERRABLE);
    INSERT INTO parent SELECT generate_series(1, 9); INSERT INTO toy VALUES (1, 2)";

/// A statement, and one that conflicts with it.
const CASES: [[&str; 2]; 5] = [
    ["DELETE FROM parent WHERE id = 1", "INSERT INTO child VALUES (1, 1)"],
    ["DELETE FROM parent WHERE id = 2", "INSERT INTO toy VALUES (2, 2)"],
    ["UPDATE parent SET id = 33 WHERE id = 3", "INSERT INTO child VALUES (3, 3)"],
    ["INSERT INTO booking VALUES (1, '[1,5)')", "INSERT INTO booking VALUES (2, '[4,8)')"],
    ["INSERT INTO rank VALUES (1, 1)", "INSERT INTO rank VALUES (2, 1)"],
];

async fn set_up(script: &Script) -> (Connection, Connection) {
    let (slow, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    other.run(TABLES).await.expect("tables");
    (slow, other)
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
    lose_locks(script).await;
    other.run(second).await.expect(second);
    slow.run("COMMIT").await.map_err(|error| format!("{error:?}"))
}

fn is_conflict(outcome: &Result<(), String>) -> bool {
    outcome.as_ref().is_err_and(|error| error.contains("40001"))
}

pub(super) async fn rivals_win(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    for [first, rival] in CASES {
        let outcome = commit_late(&script, &mut sessions, first, rival).await;
        require(is_conflict(&outcome), format!("{first}: {outcome:?}"))?;
    }
    Ok(())
}

/// The client has acted on its lock outside of the database. It has to learn that another transaction could get the row.
pub(super) async fn holder_has_written_nothing(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    sessions.1.run("INSERT INTO rank VALUES (1, 1), (2, 2)").await.expect("rows");
    for (strength, rival) in [
        ("UPDATE", "UPDATE rank SET n = n + 2 WHERE id = 1"),
        ("SHARE", "UPDATE rank SET n = n + 2 WHERE id = 1"),
        ("UPDATE", "BEGIN; SELECT FROM rank WHERE id = 1 FOR UPDATE; ROLLBACK"),
        ("NO KEY UPDATE", "SELECT 1"),
        ("KEY SHARE", "BEGIN; SELECT FROM rank WHERE id = 1 FOR UPDATE; ROLLBACK"),
        ("KEY SHARE", "BEGIN; DELETE FROM rank WHERE id = 1; ROLLBACK"),
        ("KEY SHARE", "DELETE FROM rank WHERE id = 1"),
    ] {
        let lock = format!("SELECT FROM rank WHERE id = 1 FOR {strength}");
        let outcome = commit_late(&script, &mut sessions, &lock, rival).await;
        require(is_conflict(&outcome), format!("{lock} beside {rival}: {outcome:?}"))?;
    }
    Ok(())
}

/// The lock is that of a foreign key check. The rival has closed the parent to new children, as it believes.
pub(super) async fn parent_is_locked_behind_its_check(script: Script) -> Verdict {
    let mut sessions = set_up(&script).await;
    let rival = "BEGIN; SELECT FROM parent WHERE id = 1 FOR UPDATE; SELECT FROM child; COMMIT";
    let outcome = commit_late(&script, &mut sessions, CASES[0][1], rival).await;
    require(is_conflict(&outcome), format!("{outcome:?}"))
}

/// A lone statement that has read under FOR KEY SHARE runs again. One that has only checked a foreign key need not.
pub(super) async fn lone_statement_loses_a_key_share(script: Script) -> Verdict {
    let (mut slow, mut other) = set_up(&script).await;
    slow.run("SET sharddb.delegation = off").await.expect("a setting");
    other.run("ALTER TABLE parent ADD n int DEFAULT 0").await.expect("a column");

    for (id, clause, expected) in [(5, "FOR KEY SHARE", 6), (7, "", 7)] {
        let insert =
            format!("INSERT INTO child SELECT id + n, id FROM parent WHERE id = {id} {clause}");
        let rival = format!(
            "BEGIN; SELECT FROM parent WHERE id = {id} FOR UPDATE;
             UPDATE parent SET n = 1 WHERE id = {id}; COMMIT"
        );
        let trap = script.trap(Step::OnePhase, Moment::Sending);
        let pass = async {
            let _commit = trap.await.expect("the commit");
            lose_locks(&script).await;
            other.run(&rival).await.expect(&rival);
        };
        join(slow.run(&insert), pass).await.0.expect(&insert);

        let found = other.rows(&format!("SELECT id FROM child WHERE parent = {id}")).await;
        require(found == Ok(vec![vec![expected]]), format!("{insert}: {found:?}"))?;
    }
    Ok(())
}

/// The new leader reclaims the locks of the constraints, while the other range has the first prewrite already.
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
        "SELECT id FROM parent WHERE id = 5 FOR UPDATE",
        "SELECT id FROM parent WHERE id = 6 FOR KEY SHARE",
    ] {
        slow.run(sql).await.expect(sql);
    }
    script.cluster.crash(NodeId(3));
    let outcome = slow.run("COMMIT").await;
    require(outcome.is_ok(), format!("{outcome:?}"))
}

/// By ascending strength. `#` is the number of a row.
const LOCKS: [&str; 4] = ["KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE"];

/// What a rival does.
const RIVALS: [&str; 5] = [
    "SELECT 1",
    "INSERT INTO toy VALUES (#, #)",
    "SELECT id FROM parent WHERE id = # FOR UPDATE",
    "UPDATE parent SET n = 1 WHERE id = #",
    "DELETE FROM parent WHERE id = #",
];

/// How the holder goes on. All but the first take the lock again.
const SEQUELS: [&str; 5] = [
    "SELECT 1",
    "SELECT id FROM parent WHERE id = # FOR UPDATE",
    "UPDATE parent SET n = 2 WHERE id = #",
    "INSERT INTO parent VALUES (#) ON CONFLICT (id) DO UPDATE SET n = 2",
    "DELETE FROM parent WHERE id = #",
];

/// A lock is lost, a rival commits, and the holder goes on. It has to fail.
pub(super) async fn each_lock_meets_each_rival(script: Script) -> Verdict {
    let (mut slow, mut other) = set_up(&script).await;
    let rows = "ALTER TABLE parent ADD n int;
        INSERT INTO parent SELECT id, 0 FROM generate_series(100, 300) id";
    other.run(rows).await.expect("rows");

    let rivals = (0..LOCKS.len()).flat_map(|lock| RIVALS.map(|rival| (lock, rival)));
    let cases = rivals.flat_map(|case| SEQUELS.map(|sequel| (case, sequel)));
    let cases: Vec<_> = cases.collect();
    for (id, ((lock, rival), sequel)) in (100..).zip(cases) {
        let fill = |sql: &str| sql.replace('#', &format!("{id}"));
        let first = fill(&format!("SELECT id FROM parent WHERE id = # FOR {}", LOCKS[lock]));
        for sql in ["BEGIN", &first] {
            slow.run(sql).await.expect(sql);
        }
        lose_locks(&script).await;
        let second = fill(&format!("BEGIN; {rival}; INSERT INTO child VALUES (-#); COMMIT"));
        other.run(&second).await.expect(&second);
        for sql in [fill(sequel), fill("INSERT INTO child VALUES (#)")] {
            slow.run(&sql).await.expect(&sql);
        }
        let outcome = slow.run("COMMIT").await.map_err(|error| format!("{error:?}"));
        require(is_conflict(&outcome), format!("{first}, {rival}, {sequel}: {outcome:?}"))?;
    }
    Ok(())
}

/// Nothing is lost, so the holders of compatible locks fail no commit.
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
