//! TLS for SQL clients and HTTP.

mod cert_create;
pub(crate) mod support;

use crate::common::{Cluster, eventually, fails, http, one_line, rows, succeeds, value};
use rustls::version::{TLS12, TLS13};
use std::io::{Read, Write};
use std::net::Shutdown;
use support::{
    SSL_REQUEST, Secured, config, create, encrypt, receive, refusal, send, send_startup, socket,
    text,
};
use tokio_postgres_rustls::MakeRustlsConnect;

const OWN_SSL: &str =
    "SELECT ssl, version, cipher, bits, client_dn, client_serial > 0, left(issuer_dn, 21)
                       FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
const SLEEPERS: &str = "SELECT count(*) FROM pg_stat_activity
                        WHERE state = 'active' AND query LIKE 'SELECT pg_sleep%'";
const PASSWORD: [(&str, &str); 1] = [("SHARDDB_FIRST_PASSWORD", "open sesame")];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_are_encrypted_and_say_so() {
    let node = Secured::start("", &[]).await;
    let own = async |client| rows(&client, OWN_SSL).await[0].join(" ");

    let client = node.connect("").await.expect("connects");
    assert_eq!(value(&client, "SHOW ssl").await, "on");
    client.batch_execute("CREATE ROLE ann LOGIN").await.expect("a role");
    let ann = node.connect_with(node.config(Some("ann")), "user=ann").await.expect("connects");
    let others =
        "SELECT count(*), count(ssl), count(cipher) FROM pg_stat_ssl WHERE pid <> pg_backend_pid()";
    assert_eq!(rows(&ann, others).await, [["1", "0", "0"]]);
    assert_eq!(rows(&client, others).await, [["1", "1", "1"]]);

    assert_eq!(own(client).await, "t TLSv1.3 TLS_AES_256_GCM_SHA384 256 NULL NULL NULL");
    assert_eq!(
        own(ann).await,
        "t TLSv1.3 TLS_AES_256_GCM_SHA384 256 /CN=ann t /CN=ShardDB authority"
    );
    let old = node.connect_with(config(node.dir.path(), None, &[&TLS12]), "").await;
    let expected = "t TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384 256 NULL NULL NULL";
    assert_eq!(own(old.expect("connects")).await, expected);
    let clear = node.connect("sslmode=disable").await.expect("connects");
    assert_eq!(own(clear).await, "f NULL NULL NULL NULL NULL NULL");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_messages_and_many_rows_arrive_whole() {
    let node = Secured::start("", &[]).await;
    let client = node.connect("").await.expect("connects");
    for length in [0, 16_360, 16_384, 70_000, 9_000_001] {
        let sent: Vec<u8> = (0..length).map(|n: u32| (n % 251) as u8).collect();
        let row = client.query_one("SELECT $1::bytea", &[&sent]).await.expect("an echo");
        assert!(row.get::<_, &[u8]>(0) == sent, "{length}");
    }

    let rows = client.query("SELECT generate_series(1, 200000)", &[]).await.expect("rows");
    assert!(rows.iter().map(|row| row.get::<_, i32>(0)).eq(1..=200_000));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_ends_at_a_cancel_request_and_when_its_client_leaves() {
    let node = Secured::start("", &[]).await;
    let (client, watcher) = (node.connect("").await.unwrap(), node.connect("").await.unwrap());
    let sleepers = async |count: &str| {
        eventually("the sleepers are counted", async || value(&watcher, SLEEPERS).await == count)
            .await;
    };

    let cancel = async {
        sleepers("1").await;
        let tls = MakeRustlsConnect::new(node.config(None));
        client.cancel_token().cancel_query(tls).await.expect("a request");
    };
    let (slept, ()) = tokio::join!(client.batch_execute("SELECT pg_sleep(1000)"), cancel);
    assert_eq!(slept.expect_err("cancelled").code().map(|code| code.code()), Some("57014"));

    // The alert that ends TLS lies unread in front of the end of the stream.
    for version in [&TLS13, &TLS12] {
        let mut stream = encrypt(node.request_tls(), config(node.dir.path(), None, &[version]));
        send_startup(&mut stream);
        while receive(&mut stream).expect("the greeting").0 != 'Z' {}
        send(&mut stream, "Q", b"SELECT pg_sleep(1000)\0");
        sleepers("1").await;
        stream.conn.send_close_notify();
        stream.flush().expect("writes");
        stream.sock.shutdown(Shutdown::Write).expect("closes");
        sleepers("0").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_negotiation_needs_the_name_of_the_protocol() {
    let node = Secured::start("", &[]).await;
    let mut named = node.config(None);
    named.alpn_protocols = vec![b"postgresql".to_vec()];
    let client = node.connect_with(named, "sslnegotiation=direct").await.expect("connects");
    assert_eq!(rows(&client, OWN_SSL).await[0][0], "t");

    for protocols in [vec![], vec![b"http/1.1".to_vec()]] {
        let mut other = node.config(None);
        other.alpn_protocols = protocols;
        node.connect_with(other, "sslnegotiation=direct").await.expect_err("a refusal");
    }
    assert_eq!(node.failed_logins("tls"), Some(2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bytes_in_clear_never_become_part_of_an_encrypted_session() {
    let node = Secured::start("", &[]).await;
    let mut packets = SSL_REQUEST.to_vec();
    send_startup(&mut packets);
    let mut early = socket(node.cluster.nodes[0].sql);
    early.write_all(&packets).expect("writes");
    let (tag, body) = receive(&mut early).expect("an error");
    assert!(tag == 'E' && body.contains("received unencrypted data after SSL request"), "{body}");

    // Behind the server's consent they are a broken handshake, which gets an alert.
    let (mut late, mut answer) = (node.request_tls(), Vec::new());
    send_startup(&mut late);
    late.read_to_end(&mut answer).expect("the end");
    assert_eq!(answer.first(), Some(&21));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scram_is_bound_to_the_certificate() {
    let node = Secured::start("host all all all scram-sha-256", &PASSWORD).await;
    for binding in ["require", "disable"] {
        let options = |password| format!("channel_binding={binding} password='{password}'");
        node.connect(&options("open sesame")).await.expect("connects");
        assert!(refusal(node.connect(&options("other")).await).starts_with("28P01"));
    }

    // `y` says that the offer of binding has not reached the client.
    let mut stream = encrypt(node.request_tls(), node.config(None));
    send_startup(&mut stream);
    assert!(receive(&mut stream).unwrap().1.ends_with("SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0"));
    send(&mut stream, "p", b"SCRAM-SHA-256\0\0\0\0\x09y,,n=,r=a");
    let (_, error) = receive(&mut stream).expect("an error");
    assert!(
        error.contains("28000") && error.contains("channel binding negotiation error"),
        "{error}"
    );

    let mut clear = socket(node.cluster.nodes[0].sql);
    send_startup(&mut clear);
    assert!(!receive(&mut clear).expect("the methods").1.contains("PLUS"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn http_becomes_https() {
    let node = Secured::start("", &[]).await;
    let port = node.cluster.nodes[0].http;
    let _silent = socket(port);
    assert!(node.https("/health").starts_with("HTTP/1.0 200"));
    let answer = http(port, "GET /metrics", "").expect("an answer");
    assert_eq!(answer, (400, "this port speaks HTTPS\n".to_owned()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hangup_takes_new_certificates_unless_they_are_bad() {
    let node = Secured::start("", &[]).await;
    let client = node.connect("").await.expect("connects");
    let end = || node.metric("sharddb_tls_certificate_expiry_seconds", "").expect("a metric");
    let shown = || {
        let mut stream = encrypt(node.request_tls(), node.config(None));
        send_startup(&mut stream);
        stream.conn.peer_certificates().expect("a certificate")[0].clone()
    };
    let (first, first_end) = (shown(), end());

    std::fs::write(node.path("node.key"), "half a key").expect("writes");
    node.reload().await;
    let log = node.cluster.nodes[0].log();
    assert!(
        log.contains("the old certificates stay in force") && log.contains("node.key"),
        "{log}"
    );
    assert_eq!(shown(), first);

    create(node.dir.path(), &["--renew", "--days", "10"]);
    node.reload().await;
    assert!(shown() != first && end() < first_end);
    assert!(node.cluster.nodes[0].log().contains("or its authority ends in"));
    assert_eq!(value(&client, "SELECT 1").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bench_verifies_the_server_and_shows_the_certificate_of_its_user() {
    let node = Secured::start("hostssl all all all cert", &[]).await;
    let url = node.cluster.url(0);
    let bench = ["bench", "--url", &url, "--duration", "1", "--concurrency", "1", "--tls-dir"];
    let (own, other) = (text(node.dir.path()), node.path("other"));

    one_line(&fails(&[&bench[..], &[own]].concat()).1, "requires a valid client certificate");
    create(&other, &[]);
    one_line(&fails(&[&bench[..], &[text(&other)]].concat()).1, "UnknownIssuer");
    create(node.dir.path(), &["--user", "postgres"]);
    assert!(succeeds(&[&bench[..], &[own]].concat()).contains(" 0 errors"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_certificates_tls_is_refused() {
    let cluster = Cluster::start(1).await;
    assert_eq!(value(&cluster.client(0).await, "SHOW ssl").await, "off");
    let (mut stream, mut answer) = (socket(cluster.nodes[0].sql), [0]);
    stream.write_all(&SSL_REQUEST).expect("writes");
    stream.read_exact(&mut answer).expect("an answer");
    assert_eq!(&answer, b"N");
}

#[test]
fn bad_certificates_stop_a_command_before_it_touches_anything() {
    let dir = tempfile::tempdir().expect("a directory");
    let (certs, data) = (dir.path().join("certs"), dir.path().join("data"));
    let start = ["start", "--data-dir", text(&data), "--tls-dir", text(&certs)];
    one_line(&fails(&start).1, "ca.crt: No such file");
    one_line(&fails(&["demo", "--tls-dir", text(&certs)]).1, "ca.crt: No such file");

    create(&certs, &["--host", "db1"]);
    let joining = ["--advertise-rpc", "127.0.0.2:1", "--join", "127.0.0.2:1"];
    one_line(
        &fails(&[&start[..], &joining].concat()).1,
        "at 127.0.0.2, but the certificate is for db1",
    );
    assert!(!data.exists());
}
