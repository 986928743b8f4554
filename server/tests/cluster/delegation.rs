//! A client cannot tell that its transaction has run on another node.

use crate::common::{Cluster, PATIENCE, eventually, http, value};
use std::io::{BufReader, Read, Write};
use std::net::TcpStream;

/// The node of the sessions under test.
const GATEWAY: usize = 1;

/// Three nodes, whose gateway knows the others.
pub(crate) async fn start() -> Cluster {
    let cluster = Cluster::start(3).await;
    let mut session = Wire::open(&cluster, "always");
    eventually("a transaction is delegated", async || {
        session.say("Q SELECT 1");
        delegated(&cluster) > 0
    })
    .await;
    cluster
}

/// The transactions that other nodes have run for the gateway.
pub(crate) fn delegated(cluster: &Cluster) -> u64 {
    let (_, metrics) = http(cluster.nodes[GATEWAY].http, "GET /metrics", "").expect("metrics");
    let line = metrics.lines().find(|line| line.starts_with("sharddb_sql_delegated_total"));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("the counter")
}

/// A session that is spoken to in messages.
pub(crate) struct Wire(BufReader<TcpStream>);

impl Wire {
    pub(crate) fn open(cluster: &Cluster, delegation: &str) -> Wire {
        let mut stream =
            TcpStream::connect(("127.0.0.1", cluster.nodes[GATEWAY].sql)).expect("connects");
        stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
        stream.write_all(b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0").expect("sends");
        let mut wire = Wire(BufReader::new(stream));
        wire.read_until(b'Z');
        wire.say(&format!("Q SET sharddb.delegation = {delegation}"));
        wire
    }

    /// Sends the messages of a line of `testdata/delegation/transparency` at once.
    fn send(&mut self, line: &str) {
        let mut bytes = Vec::new();
        for (tag, body) in line.split(" | ").flat_map(messages) {
            bytes.push(tag);
            bytes.extend((body.len() as u32 + 4).to_be_bytes());
            bytes.extend(body.bytes());
        }
        self.0.get_mut().write_all(&bytes).expect("sends");
    }

    /// The answers up to one of a type, or to the end of the stream.
    fn read_until(&mut self, last: u8) -> String {
        let (mut all, mut notices, mut head) = (String::new(), String::new(), [0; 5]);
        while head[0] != last && self.0.read_exact(&mut head).is_ok() {
            let mut body =
                vec![0; u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize - 4];
            self.0.read_exact(&mut body).expect("a whole message");

            // The place in the server's source differs.
            if matches!(head[0], b'E' | b'N') {
                let is_kept = |field: &&[u8]| {
                    !b"FLR".contains(&field[0]) || field.starts_with(b"RRevalidate")
                };
                body = body
                    .split_inclusive(|byte| *byte == 0)
                    .filter(is_kept)
                    .flatten()
                    .copied()
                    .collect();
            }

            // A slow statement sends its notices ahead of its other answers, and a fast one behind its rows.
            let message = format!("{} {}\n", head[0] as char, body.escape_ascii());
            match head[0] {
                b'N' => notices += &message,
                b'1' | b'2' | b't' | b'n' | b'T' | b'D' => all += &message,
                _ => all.extend([std::mem::take(&mut notices), message]),
            }
        }
        all + &notices
    }

    pub(crate) fn say(&mut self, line: &str) -> String {
        self.send(line);
        self.read_until(if line.ends_with("| H") { b'C' } else { b'Z' })
    }
}

fn messages(text: &str) -> Vec<(u8, String)> {
    let (command, rest) = text.split_once(' ').unwrap_or((text, ""));
    let (name, more) = rest.split_once(' ').unwrap_or((rest, ""));
    let (name, byte) = (name.trim_matches('-'), |number: usize| char::from(number as u8));

    let body = match command {
        "X" => {
            return [format!("P - {rest}"), "B -".into(), "D P".into(), "E 0".into()]
                .iter()
                .flat_map(|part| messages(part))
                .collect();
        }
        "Q" | "D" | "C" => format!("{rest}\0"),
        "P" => format!("{name}\0{more}\0\0\0"),
        "B" => {
            let values: Vec<_> = more
                .split_whitespace()
                .map(|own| format!("\0\0\0{}{own}", byte(own.len())))
                .collect();
            format!("\0{name}\0\0\0\0{}{}\0\x01\0\x01", byte(values.len()), values.concat())
        }
        "E" => format!("\0\0\0\0{}", byte(rest.parse().expect("a number of rows"))),
        _ => String::new(),
    };
    vec![(command.as_bytes()[0], body)]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_are_the_same_as_at_the_gateway() {
    let cluster = start().await;
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/delegation/transparency");
    let script = std::fs::read_to_string(path).expect("the script");
    let lines: Vec<_> = script.lines().filter_map(|line| line.split_once(' ')).collect();
    let admin = cluster.client(GATEWAY).await;
    for (_, sql) in lines.iter().filter(|(kind, _)| *kind == "setup") {
        admin.batch_execute(sql).await.expect(sql);
    }

    let steps: Vec<_> = lines.iter().filter(|(kind, _)| ["home", "away"].contains(kind)).collect();
    let mut session = Wire::open(&cluster, "off");
    let expected: Vec<_> = steps.iter().map(|(_, line)| session.say(line)).collect();

    let (mut session, mut wrong, mut count) =
        (Wire::open(&cluster, "always"), String::new(), delegated(&cluster));
    for ((place, line), expected) in steps.into_iter().zip(expected) {
        let answer = session.say(line);
        let before = std::mem::replace(&mut count, delegated(&cluster));
        if answer != expected || answer.contains("C42601") || (count > before) != (*place == "away")
        {
            wrong += &format!(
                "{place} {line}: delegated {}\n{expected:.900}--\n{answer:.900}\n",
                count - before
            );
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_transaction_is_seen_and_interrupted_as_its_session() {
    let cluster = start().await;
    let (holder, admin) = (cluster.client(0).await, cluster.client(2).await);
    admin
        .batch_execute(
            "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)",
        )
        .await
        .expect("a table");
    holder.batch_execute("BEGIN; UPDATE t SET n = 1 WHERE id = 2").await.expect("a lock");
    let blocker = value(&holder, "SELECT pg_backend_pid()").await;
    let updates = "X BEGIN | X UPDATE t SET n = 9 WHERE id = 1 | X UPDATE t SET n = 9 WHERE id = 2 | X COMMIT | S";

    let waiter = format!(
        "FROM pg_stat_activity a WHERE pg_blocking_pids(pid) = '{{{blocker}}}' AND application_name = 'waiter' \
         AND wait_event_type = 'Lock' AND query LIKE '%id = 2' \
         AND EXISTS (SELECT FROM pg_locks l WHERE l.pid = a.pid AND relation = 't'::regclass)"
    );
    let count = format!("SELECT count(*) {waiter}");
    let wait = async || {
        let mut session = Wire::open(&cluster, "always; SET application_name = waiter");
        session.send(updates);
        eventually("it waits", async || value(&admin, &count).await == "1").await;
        session
    };

    let before = delegated(&cluster);
    for (function, code) in [("pg_cancel_backend", "C57014"), ("pg_terminate_backend", "C57P01")] {
        let mut session = wait().await;
        assert_eq!(value(&admin, &format!("SELECT {function}(pid) {waiter}")).await, "t");
        let answer = session.read_until(b'Z');
        assert!(answer.contains(code), "{answer}");
    }
    drop(wait().await);
    assert_eq!(value(&admin, "SELECT n FROM t WHERE id = 1 FOR UPDATE").await, "0");

    for limit in ["statement", "lock"] {
        let answer =
            Wire::open(&cluster, &format!("always; SET {limit}_timeout = 100")).say(updates);
        assert!(answer.contains(&format!("due to {limit} timeout")), "{answer}");
    }
    assert!(delegated(&cluster) > before);

    // The cycle goes over a row and a table.
    let mut session = wait().await;
    let error = holder.batch_execute("LOCK t").await.expect_err("a deadlock");
    assert_eq!(error.code().map(|code| code.code()), Some("40P01"));
    assert!(session.read_until(b'Z').contains("COMMIT"));
}
