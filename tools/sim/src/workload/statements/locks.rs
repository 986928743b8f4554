//! Counters that are read and then overwritten at READ COMMITTED, which only a lock makes right. Each counter has
//! a kind of lock. No two increments end at the same value, and none passes a reader that shares the lock.

use super::connection::{Connection, fate};
use super::two_phase;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS counter (id int PRIMARY KEY, n int NOT NULL);
    CREATE TABLE IF NOT EXISTS mutex (id int PRIMARY KEY, n int NOT NULL);
    CREATE TABLE IF NOT EXISTS guard ();
    CREATE TABLE IF NOT EXISTS witness (id bigint PRIMARY KEY);
    INSERT INTO counter SELECT id, 0 FROM generate_series(0, 3) id ON CONFLICT DO NOTHING;
    INSERT INTO mutex VALUES (1, 0) ON CONFLICT DO NOTHING";

/// The statements that lock a counter.
struct Lock {
    /// Any of these keeps all others out.
    exclusive: &'static [&'static str],
    shared: &'static [&'static str],
}

/// Those of each counter.
const LOCKS: [Lock; 4] = [
    Lock {
        exclusive: &["SELECT pg_advisory_xact_lock(0)"],
        // The last two wait for each other only if an exclusive waiter stands between them.
        shared: &[
            "SELECT pg_advisory_xact_lock_shared(0)",
            "SELECT pg_advisory_xact_lock_shared(0); SELECT pg_advisory_xact_lock(4)",
            "SELECT pg_advisory_xact_lock(4); SELECT pg_advisory_xact_lock_shared(0)",
        ],
    },
    Lock {
        exclusive: &["SELECT pg_advisory_lock(1)"],
        shared: &["SELECT pg_advisory_lock_shared(1)"],
    },
    Lock {
        // A holder of a weaker lock goes before those that wait for it.
        exclusive: &[
            "LOCK guard IN EXCLUSIVE MODE",
            "LOCK guard",
            "SELECT FROM guard; SELECT pg_sleep(0.1); LOCK guard IN EXCLUSIVE MODE",
        ],
        shared: &["LOCK guard IN SHARE MODE"],
    },
    Lock {
        exclusive: &[
            "SELECT FROM mutex WHERE id = 1 FOR UPDATE",
            "SELECT FROM mutex WHERE id = 1 FOR UPDATE",
            "UPDATE mutex SET n = n + 1 WHERE id = 1",
        ],
        shared: &["SELECT FROM mutex WHERE id = 1 FOR SHARE"],
    },
];

/// The counter whose lock belongs to the session.
const SESSION_LOCK: u32 = 1;

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    let counter = world.pick(&[0, 1, 2, 3, 3]);
    let done = match world.chance(0.75) {
        true => ("locked increment", increment(connection, counter).await),
        false => ("shared read", read_twice(connection, counter, id).await),
    };

    // If this fails too, the lock ends with the session.
    if counter == SESSION_LOCK {
        let _ = connection.run("ROLLBACK; SELECT pg_advisory_unlock_all()").await;
    }
    done
}

async fn read(connection: &mut Connection, counter: u32) -> SqlResult<i64> {
    let (acked, _) = connection.model().bounds(counter);
    let value = connection.row(&format!("SELECT n FROM counter WHERE id = {counter}")).await?[0];

    let (_, most) = connection.model().bounds(counter);
    connection.expect((acked..=most).contains(&value), || {
        format!("counter {counter} reads {value}: {acked} increments were acknowledged, at most {most} made")
    });
    Ok(value)
}

async fn increment(connection: &mut Connection, counter: u32) -> SqlResult<()> {
    let lock = connection.world().pick(LOCKS[counter as usize].exclusive);
    connection.run(&format!("BEGIN; {lock}")).await?;
    let value = read(connection, counter).await? + 1;
    connection.think().await;
    connection.run(&format!("UPDATE counter SET n = {value} WHERE id = {counter}")).await?;

    connection.model().begin_increment(counter);
    let result = match counter > SESSION_LOCK {
        true => two_phase::commit(connection).await,
        // A prepared transaction keeps no advisory lock.
        false => connection.run("COMMIT").await,
    };
    connection.model().end_increment(counter, fate(&result));
    result?;

    let is_first = connection.model().with(|known| known.increments.insert((counter, value)));
    connection.expect(is_first, || {
        format!("two holders of its lock have set counter {counter} to {value}")
    });
    Ok(())
}

/// The transaction writes a row: the commit of one that writes nothing does not check its row locks.
async fn read_twice(connection: &mut Connection, counter: u32, id: u64) -> SqlResult<()> {
    let lock = connection.world().pick(LOCKS[counter as usize].shared);
    connection.run(&format!("BEGIN; {lock}")).await?;
    let (first, second) = (read(connection, counter).await?, read(connection, counter).await?);
    connection.run(&format!("INSERT INTO witness VALUES ({id}); COMMIT")).await?;
    connection.expect(first == second, || {
        format!("counter {counter} went from {first} to {second} under a shared lock")
    });
    Ok(())
}

pub(super) async fn check_at_end(connection: &mut Connection) -> SqlResult<()> {
    for counter in 0..LOCKS.len() as u32 {
        increment(connection, counter).await?;
    }
    Ok(())
}
