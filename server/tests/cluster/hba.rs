//! Rules in the format of `pg_hba.conf`.

use crate::common::{Cluster, one_line, rows, sharddb, value};
use crate::tls::support::{Secured, config, create, refusal, text};

const ROLES: &str = "CREATE ROLE staff; CREATE ROLE team IN ROLE staff;
                     CREATE ROLE ann LOGIN NOINHERIT PASSWORD 'a' IN ROLE team;
                     CREATE ROLE bob LOGIN PASSWORD 'b';
                     CREATE ROLE boss LOGIN SUPERUSER;
                     SET password_encryption = md5;
                     CREATE ROLE old LOGIN PASSWORD 'o'; CREATE ROLE older LOGIN PASSWORD 'o'";

/// A node with these rules, behind one that trusts postgres.
async fn start(rules: &str) -> Secured {
    let node = Secured::start(&format!("host all postgres 127.0.0.1/32 trust\n{rules}"), &[]).await;
    node.connect("").await.expect("connects").batch_execute(ROLES).await.expect("roles");
    node
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_rule_that_matches_decides() {
    let node = start(
        "hostnossl all +staff all reject
         hostssl all +staff,older all scram-sha-256
         host postgres bob,old 127.0.0.0 255.0.0.0 md5",
    )
    .await;
    for admitted in ["ann password=a", "bob password=b sslmode=disable", "old password=o"] {
        node.connect(&format!("user={admitted}")).await.expect(admitted);
    }

    let entry = |verdict: &str, user: &str, database: &str, encryption: &str| {
        let client = format!("host \"127.0.0.1\", user \"{user}\", database \"{database}\"");
        format!("28000 {verdict} for {client}, {encryption} encryption")
    };
    let wrong = |user: &str| format!("28P01 password authentication failed for user \"{user}\"");
    for (options, expected) in [
        ("ann sslmode=disable", entry("pg_hba.conf rejects connection", "ann", "postgres", "no")),
        ("boss", entry("no pg_hba.conf entry", "boss", "postgres", "SSL")),
        ("bob dbname=shop", entry("no pg_hba.conf entry", "bob", "shop", "SSL")),
        ("ann password=b", wrong("ann")),
        ("old password=b", wrong("old")),
        // SCRAM never falls back to MD5.
        ("older password=o", wrong("older")),
    ] {
        assert_eq!(refusal(node.connect(&format!("user={options}")).await), expected);
    }
    assert_eq!((node.failed_logins("rule"), node.failed_logins("password")), (Some(3), Some(3)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_certificates_prove_a_name() {
    let node = start(
        "hostssl all ann all cert
         hostssl all bob all scram-sha-256 clientcert=verify-full
         hostssl all boss all trust clientcert=verify-ca",
    )
    .await;
    let connect = async |shown, options| node.connect_with(node.config(shown), options).await;
    let ann = connect(Some("ann"), "user=ann").await.expect("her own");
    assert_eq!(value(&ann, "SELECT current_user").await, "ann");
    connect(Some("bob"), "user=bob password=b").await.expect("both");
    connect(Some("ann"), "user=boss").await.expect("any");

    let missing = "28000 connection requires a valid client certificate";
    let wrong = "28P01 password authentication failed for user \"bob\"";
    for (shown, options, expected) in [
        (None, "user=ann", missing),
        (None, "user=boss", missing),
        (None, "user=bob password=b", missing),
        (Some("bob"), "user=ann", "28000 certificate authentication failed for user \"ann\""),
        (Some("ann"), "user=bob password=b", wrong),
        (Some("bob"), "user=bob password=a", wrong),
    ] {
        assert_eq!(refusal(connect(shown, options).await), expected, "{shown:?} {options}");
    }

    create(&node.path("other"), &["--user", "ann"]);
    let stranger = config(node.dir.path(), Some(node.path("other/ann")), rustls::ALL_VERSIONS);
    node.connect_with(stranger, "user=ann").await.expect_err("another authority");
    assert_eq!(node.failed_logins("tls"), Some(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hangup_takes_new_rules_unless_they_are_bad() {
    let node = start("hostssl sameuser,postgres +staff ::/0 cert").await;
    let client = node.connect("").await.expect("connects");
    let listed = async || -> Vec<String> {
        rows(&client, "TABLE pg_hba_file_rules").await.iter().map(|row| row.join(" ")).collect()
    };
    let first = [
        "1 host {all} {postgres} 127.0.0.1 255.255.255.255 trust NULL NULL",
        "2 hostssl {sameuser,postgres} {+staff} :: :: cert {clientcert=verify-full} NULL",
    ];
    assert_eq!(listed().await, first);

    std::fs::write(node.path("pg_hba.conf"), "host all all all reject\nhost all").expect("writes");
    node.reload().await;
    let log = node.cluster.nodes[0].log();
    assert!(
        log.contains("old rules stay in force") && log.contains("pg_hba.conf, line 2"),
        "{log}"
    );
    assert!(
        value(&client, "SELECT error FROM pg_hba_file_rules").await.contains("pg_hba.conf, line 2")
    );
    assert_eq!(value(&client, "SELECT pg_reload_conf()").await, "f");
    node.connect("").await.expect("the old rules admit it");

    std::fs::write(node.path("pg_hba.conf"), "host all bob all trust").expect("writes");
    node.reload().await;
    assert_eq!(listed().await, ["1 host {all} {bob} all NULL trust NULL NULL"]);
    assert!(refusal(node.connect("").await).starts_with("28000 no pg_hba.conf entry"));
    let bob = node.connect("user=bob").await.expect("connects");
    let error = bob.batch_execute("TABLE pg_hba_file_rules").await.expect_err("for superusers");
    assert_eq!(error.code().map(|code| code.code()), Some("42501"));

    // The view shows a file before it counts, and the function does what the signal does.
    std::fs::write(node.path("pg_hba.conf"), "host all bob all reject").expect("writes");
    assert_eq!(value(&client, "SELECT auth_method FROM pg_hba_file_rules").await, "reject");
    node.connect("user=bob").await.expect("connects");
    assert_eq!(value(&client, "SELECT pg_reload_conf()").await, "t");
    assert!(refusal(node.connect("user=bob").await).starts_with("28000 pg_hba.conf rejects"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_a_file_of_rules_the_debug_endpoints_trust_no_address() {
    let node = Secured::start("host all all all md5", &[]).await;
    assert!(node.https("/route?key=00").starts_with("HTTP/1.0 403"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_short_forms_are_rules() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_SQL_AUTH", "scram")]);
    let listed =
        rows(&cluster.client(0).await, "SELECT address, auth_method FROM pg_hba_file_rules").await;
    assert_eq!(listed, [["127.0.0.0", "trust"], ["::1", "trust"], ["all", "md5"]]);
}

#[test]
fn bad_rules_and_settings_stop_the_start() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, data) = (dir.path().join("file"), dir.path().join("data"));
    let (hba, password) = (("HBA_FILE", text(&file)), ("FIRST_PASSWORD_FILE", text(&file)));
    for (contents, settings, expected) in [
        ("\nhost all all all peer", &[hba][..], "file, line 2: peer authentication is only"),
        ("hostssl all all all md5", &[hba], "file, line 1: hostssl record cannot match"),
        ("# nothing", &[hba], "contains no entries"),
        ("", &[("HBA_FILE", text(&data))], "cannot read"),
        ("host all all all md5", &[hba, ("SQL_TRUST", "loopback")], "sql_trust cannot be set"),
        ("\nsecret", &[password], "the first line is empty"),
        ("secret", &[password, ("FIRST_PASSWORD", "secret")], "first_password cannot be set"),
        ("", &[("AUTHENTICATION_TIMEOUT_S", "0")], "from 1 to 600"),
        ("", &[("MAX_PENDING_LOGINS", "0")], "at least 1"),
    ] {
        std::fs::write(&file, contents).expect("writes");
        let variables = settings.iter().map(|(name, value)| (format!("SHARDDB_{name}"), value));

        // A start that got past these checks would fail at this directory, and not run for ever.
        let start = ["start", "--data-dir", text(&file)];
        let ports =
            ["--sql-listen=127.0.0.1:0", "--rpc-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0"];
        let output = sharddb().args(start).args(ports).envs(variables).output().expect("runs");
        one_line(&String::from_utf8_lossy(&output.stderr), expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn included_rules_match_patterns_and_name_the_system_user() {
    let dir = tempfile::tempdir().expect("a directory");
    for (name, rule) in [
        ("2.conf", "include ann"),
        ("1.conf", "host /^post /^b.b$ all scram-sha-256"),
        ("0.txt", "host all all all reject"),
        ("ann", "hostssl all ann all cert"),
    ] {
        std::fs::write(dir.path().join(name), rule).expect("writes");
    }
    let node = start(&format!("include_if_exists absent\ninclude_dir {}", text(dir.path()))).await;

    for (shown, options, expected) in [
        (None, "user=bob password=b", "scram-sha-256:bob"),
        (Some("ann"), "user=ann", "cert:CN=ann"),
    ] {
        let client = node.connect_with(node.config(shown), options).await.expect(options);
        client.batch_execute("DISCARD ALL").await.expect("resets");
        assert_eq!(value(&client, "SELECT SYSTEM_USER").await, expected);
    }
    assert!(refusal(node.connect("user=boss").await).contains("no pg_hba.conf entry"));
}
