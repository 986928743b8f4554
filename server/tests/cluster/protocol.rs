//! The scenarios of `testdata/wire` against a real node: malformed messages, and every message in
//! every state, answered as PostgreSQL answered them.

#[path = "../../../wire/tests/suite/support/scenario.rs"]
mod scenario;

use crate::common::{Cluster, PATIENCE, eventually};
use scenario::Scenario;
use std::fmt::Write as _;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

/// Everything the node sends to these bytes and the end of the stream behind them.
fn answer(port: u16, bytes: &[u8]) -> Vec<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("connects");
    stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
    // The node may close while it is still being sent to; what it said before counts.
    let _ = stream.write_all(bytes).and_then(|()| stream.shutdown(Shutdown::Write));
    let mut sent = Vec::new();
    let _ = stream.read_to_end(&mut sent);
    scenario::words(&sent)
}

/// The node sees the end of the stream where PostgreSQL was left waiting, and it sends what stands
/// behind an answer that is due together with it, so two things may come on top of PostgreSQL's
/// answer: replies that it still held back, and the failure of an open COPY.
fn is_right(scenario: &Scenario, mut words: Vec<String>) -> bool {
    if let Some(lost) = words.iter().position(|word| word.ends_with(":08006")) {
        words.truncate(lost);
    }
    let expected = scenario.differs.as_ref().unwrap_or(&scenario.reference);
    let ending = if expected.ends_with("closed") { "closed" } else { "open" };
    loop {
        let ours = words.iter().map(String::as_str).chain([ending]).collect::<Vec<_>>().join(" ");
        if ours == scenario.reference || scenario.allows(&ours) {
            return true;
        }
        if words.pop_if(|word| scenario::is_held_back(word)).is_none() {
            return false;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_answers_as_postgresql_does() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.batch_execute("CREATE TABLE sink (line text)").await.expect("creates");
    let port = cluster.nodes[0].sql;
    let mut wrong = String::new();
    for scenario in
        ["malformed.txt", "matrix.txt", "mutations.txt"].into_iter().flat_map(scenario::read)
    {
        let words = answer(port, &scenario.bytes);
        let ours = words.join(" ");
        if !is_right(&scenario, words) {
            let (name, reference) = (&scenario.name, &scenario.reference);
            let _ = writeln!(wrong, "{name}\n  {reference}\n  {ours}");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
    client.simple_query("SELECT 1").await.expect("other sessions go on");
}

const STARTUP: &[u8] = b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0";

/// As PostgreSQL answers with `client_connection_check_interval` set. No handler catches the error, and
/// the next query does not run.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_client_ends_its_session() {
    let cluster = Cluster::start(1).await;
    let query = |sql: &str| {
        [&b"Q"[..], &(sql.len() as u32 + 5).to_be_bytes(), sql.as_bytes(), b"\0"].concat()
    };
    for sql in [
        "SELECT pg_sleep(3600)",
        "DO $$ BEGIN LOOP END LOOP; END $$",
        "DO $$ BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN END $$",
    ] {
        let bytes = [STARTUP, &query(sql), &query("SELECT 1")].concat();
        let words = answer(cluster.nodes[0].sql, &bytes);
        assert_eq!(words.last().expect("an answer"), "E:FATAL:08006", "{sql}: {words:?}");
    }
}

/// Reads until the node is ready for the next statement.
fn until_ready(stream: &mut TcpStream) -> Vec<u8> {
    let (mut sent, mut piece) = (Vec::new(), vec![0; 1 << 20]);
    while !sent.ends_with(b"Z\0\0\0\x05I") {
        let read = stream.read(&mut piece).expect("more messages");
        assert!(read > 0, "the connection ends");
        sent.extend_from_slice(&piece[..read]);
    }
    sent
}

/// The client does not read, so the node has sent a part of a message when the statement is cancelled.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancelled_statement_leaves_whole_messages() {
    let cluster = Cluster::start(1).await;
    let connect = || {
        let stream = TcpStream::connect(("127.0.0.1", cluster.nodes[0].sql)).expect("connects");
        stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
        stream
    };
    let mut stream = connect();
    stream.write_all(STARTUP).expect("sends");
    let greeting = until_ready(&mut stream);
    let key = greeting.windows(5).position(|head| head == b"K\0\0\0\x0c").expect("a key") + 5;

    let sql = b"SELECT repeat('z', 1000) FROM generate_series(1, 1000000)\0";
    let length = (sql.len() as u32 + 4).to_be_bytes();
    stream.write_all(&[&b"Q"[..], &length, sql].concat()).expect("sends");
    // Long enough to fill all buffers on the way.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    let cancel = [&b"\0\0\0\x10\x04\xd2\x16\x2e"[..], &greeting[key..key + 8]].concat();
    connect().write_all(&cancel).expect("sends");

    let mut words = scenario::words(&until_ready(&mut stream));
    assert_eq!(words.split_off(words.len() - 2), ["E:ERROR:57014", "Z:I"]);
    assert!(words.iter().all(|word| word == "T" || word == "D"), "{words:?}");
}

/// The client is still in the middle of its message when it is refused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_that_is_too_long_is_told_so() {
    let cluster = Cluster::start(1).await;
    let mut bytes = STARTUP.to_vec();
    let length: u32 = 257 << 20;
    bytes.push(b'Q');
    bytes.extend_from_slice(&length.to_be_bytes());
    bytes.resize(bytes.len() + length as usize - 4, b' ');
    let words = answer(cluster.nodes[0].sql, &bytes);
    assert!(words.iter().any(|word| word.ends_with(":54000")), "{words:?}");
}

/// PostgreSQL sends the whole version 3.0, and sends it before a password is asked for.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newer_protocol_is_negotiated_down_first() {
    let plain = &b"\0\0\0\x17\0\x03\0\x02user\0postgres\0\0"[..];
    let with_option = b"\0\0\0\x20\0\x03\0\0user\0postgres\0_pq_.a\0b\0\0";
    let cases = [
        (plain, &b"v\0\0\0\x0c\0\x03\0\0\0\0\0\0"[..]),
        (with_option, b"v\0\0\0\x13\0\x03\0\0\0\0\0\x01_pq_.a\0"),
    ];
    for (trust, auth, next) in
        [("loopback", "trust", b'R'), ("none", "scram", b'R'), ("none", "trust", b'E')]
    {
        let mut cluster = Cluster::plan(&[None]);
        cluster.restart_with(0, &[("SHARDDB_SQL_TRUST", trust), ("SHARDDB_SQL_AUTH", auth)]);
        let node = &cluster.nodes[0];
        eventually("it serves", async || node.log().contains("ready:")).await;

        for (startup, expected) in cases {
            let mut stream = TcpStream::connect(("127.0.0.1", node.sql)).expect("connects");
            stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
            stream.write_all(startup).expect("sends");
            let mut answer = vec![0; expected.len() + 1];
            stream.read_exact(&mut answer).expect("an answer");
            assert_eq!(answer, [expected, &[next]].concat(), "{trust}, {auth}");
        }
    }
}
