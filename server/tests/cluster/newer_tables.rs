//! The columns and constraints of PostgreSQL 18 beside backups, `sharddb check` and logical replication.

use crate::backup::{dump, in_database};
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::{failure, run};
use crate::replication::{are_copied, become_equal};
use std::process::Command;

const NEWER: &[&str] = &[
    "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (n * 2)",
    "ALTER TABLE t ADD CONSTRAINT has_n NOT NULL n NOT VALID",
    "ALTER TABLE t ADD CHECK (n < 0) NOT ENFORCED",
    "ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES r NOT ENFORCED",
    "ALTER TABLE t ADD PRIMARY KEY (k, p WITHOUT OVERLAPS)",
    "CREATE TABLE alone (a int NOT NULL NO INHERIT)",
    "CREATE TABLE parted (a int, EXCLUDE (a WITH =)) PARTITION BY LIST (a)",
];

const OLDER: &str = "
    CREATE TABLE r (n int PRIMARY KEY);
    CREATE TABLE t (k int4range, p int4range, n int);
    INSERT INTO t VALUES ('[1,2)', '[1,5)', 4), ('[1,2)', '[5,9)', NULL)";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dump_of_version_15_keeps_them_or_warns() {
    let cluster = Cluster::start(1).await;
    let (client, url) = (cluster.client(0).await, cluster.url(0));
    let rest = [
        "CREATE TABLE c (k int4range, p int4range, FOREIGN KEY (k, PERIOD p) REFERENCES t)",
        "CREATE DATABASE copy",
    ];
    for sql in [OLDER].iter().chain(NEWER).chain(&rest) {
        client.batch_execute(sql).await.expect(sql);
    }

    let output =
        Command::new("pg_dump").args(["--inserts", "--verbose", &url]).output().expect("runs");
    let warnings = String::from_utf8_lossy(&output.stderr);
    for change in ["as a stored generated column", "with a check in place", "without NO INHERIT"] {
        assert!(warnings.contains(change), "{warnings}");
    }

    let script = String::from_utf8(output.stdout).expect("text");
    let script: Vec<&str> = script.lines().filter(|line| !line.starts_with('\\')).collect();
    let copy_url = in_database(&url, "copy");
    let copy = connect_to(&copy_url).await.expect("connects");
    copy.batch_execute(&script.join("\n")).await.expect("restores");
    assert_eq!(dump(&copy_url), dump(&url));

    let all = "SELECT t::text FROM public.t ORDER BY p";
    assert_eq!(rows(&copy, all).await, rows(&client, all).await);
    let newer = "SELECT count(*) FROM pg_constraint WHERE pg_get_constraintdef(oid) ~ 'ENFORCED|OVERLAPS|PERIOD|VALID'";
    assert_eq!(value(&copy, newer).await, "5");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dump_of_version_15_fails_where_it_would_change_rows_or_rights() {
    let cluster = Cluster::start(1).await;
    let (client, url) = (cluster.client(0).await, cluster.url(0));
    let refusal = |program: &str, options: &[&str]| {
        // The programs are recognised under any name.
        let mut command = Command::new(program);
        let output = command.env("PGAPPNAME", "nightly").args(options).args(["-d", &url]).output();
        let output = output.expect("runs");
        (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
    };
    run(
        &client,
        "CREATE ROLE payroll; CREATE ROLE ann; GRANT payroll TO ann WITH INHERIT TRUE, SET TRUE;
        CREATE TABLE other (); CREATE TABLE t (n int, g int GENERATED ALWAYS AS (5) STORED)",
    )
    .await;

    for (program, change, undo, lost) in [
        (
            "pg_dumpall",
            "GRANT payroll TO ann WITH INHERIT FALSE",
            "REVOKE payroll FROM ann",
            "INHERIT FALSE",
        ),
        (
            "pg_dumpall",
            "GRANT payroll TO ann WITH SET FALSE",
            "REVOKE payroll FROM ann",
            "SET FALSE",
        ),
        (
            "pg_dump",
            "GRANT MAINTAIN ON t TO ann",
            "REVOKE MAINTAIN ON t FROM ann",
            "the privilege MAINTAIN",
        ),
        (
            "pg_dump",
            "CREATE TABLE c (g int GENERATED ALWAYS AS (10) STORED) INHERITS (t)",
            "DROP TABLE c",
            "the generation expression",
        ),
        (
            "pg_dump",
            "ALTER TABLE t ADD NOT NULL n NO INHERIT; CREATE TABLE c () INHERITS (t)",
            "DROP TABLE c",
            "the NOT NULL NO INHERIT",
        ),
    ] {
        run(&client, change).await;
        let said = refusal(program, &[]).expect(change);
        assert!(said.contains(&format!("version 15 cannot keep {lost}")), "{said}");
        assert_eq!(refusal("pg_dump", &["--table=other"]), None);
        run(&client, undo).await;
    }
    assert_eq!(refusal("pg_dumpall", &[]), None);
}

const HOTEL: &str = "
    CREATE EXTENSION btree_gist;
    CREATE TABLE guest (id int PRIMARY KEY);
    CREATE TABLE rate (room int, gross int GENERATED ALWAYS AS (net * 2) NOT NULL, valid int4range, net int,
        PRIMARY KEY (room, valid WITHOUT OVERLAPS));
    CREATE TABLE booking (id int PRIMARY KEY, room int, stay int4range, guest int REFERENCES guest NOT ENFORCED,
        CHECK (guest < 0) NOT ENFORCED, CONSTRAINT covered FOREIGN KEY (room, PERIOD stay) REFERENCES rate)";

const STAYS: &str = "
    INSERT INTO rate (room, valid, net) VALUES (1, '[0,10)', 5), (1, '[10,20)', 50), (2, '[0,10)', 60);
    INSERT INTO booking VALUES (1, 1, '[5,15)', 7), (2, 1, '[5,6)', NULL)";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn they_hold_after_a_restore_and_are_checked() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a directory"));
    let (client, place) = (cluster.client(0).await, format!("file://{}", dir.path().display()));
    for sql in [
        HOTEL,
        STAYS,
        "ALTER TABLE booking ADD CONSTRAINT has_guest NOT NULL guest NOT VALID",
        &format!("SELECT sharddb.backup('{place}')"),
        &format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')"),
    ] {
        run(&client, sql).await;
    }

    let copy = connect_to(&in_database(&cluster.url(0), "copy")).await.expect("connects");
    let all = "TABLE rate ORDER BY net; TABLE booking ORDER BY id";
    assert_eq!(rows(&copy, all).await, rows(&client, all).await);
    for (sql, code) in [
        ("INSERT INTO rate (room, valid, net) VALUES (1, '[19,21)', 1)", "23P01"),
        ("UPDATE rate SET net = NULL", "23502"),
        ("DELETE FROM rate WHERE gross = 100", "23503"),
        ("INSERT INTO booking VALUES (3, 2, '[5,15)', 7)", "23503"),
        ("INSERT INTO booking VALUES (3, 2, '[5,6)', NULL)", "23502"),
        ("ALTER TABLE booking VALIDATE CONSTRAINT has_guest", "23502"),
    ] {
        assert_eq!(failure(&copy, sql).await, code, "{sql}");
    }

    // What is not enforced or not valid is no damage. A period that is only partly covered is.
    let problems = "SELECT object_name, detail FROM sharddb.check('rate') UNION ALL SELECT object_name, detail FROM sharddb.check('booking')";
    assert_eq!(rows(&copy, problems).await.len(), 0);
    run(&copy, "SET session_replication_role = replica; DELETE FROM rate WHERE gross = 100").await;
    assert_eq!(rows(&copy, problems).await, [["covered", "key (room, stay)=(1, [5,15))"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn their_changes_are_replicated() {
    let cluster = Cluster::start(3).await;
    let source = cluster.client(0).await;
    run(&source, "CREATE DATABASE copy").await;
    let copy = connect_to(&in_database(&cluster.url(1), "copy")).await.expect("connects");
    for end in [&source, &copy] {
        run(end, HOTEL).await;
        run(end, "CREATE TABLE dear (LIKE rate INCLUDING GENERATED)").await;
    }
    let fill = "INSERT INTO dear (room, valid, net) SELECT room, valid, net FROM rate";
    for sql in
        [STAYS, fill, "CREATE PUBLICATION p FOR TABLE rate, booking, dear WHERE (gross > 99)"]
    {
        run(&source, sql).await;
    }
    run(&copy, &format!("CREATE SUBSCRIPTION s CONNECTION '{}' PUBLICATION p", cluster.url(2)))
        .await;
    are_copied(&copy).await;

    // The temporal key finds the rows, also where one moves into the period of the next.
    for sql in [
        fill,
        "SELECT sharddb.split_table('booking', 2)",
        "UPDATE rate SET net = gross WHERE valid @> 10",
        "UPDATE rate SET valid = int4range(lower(valid) + 2, upper(valid) + 2)",
        "UPDATE booking SET stay = '[2,22)'; DELETE FROM rate WHERE room = 2",
    ] {
        run(&source, sql).await;
    }
    become_equal(&source, &copy, &["rate", "booking"]).await;
    assert_eq!(
        rows(&copy, "SELECT gross FROM dear ORDER BY 1").await.concat(),
        ["100", "100", "120", "120"]
    );
}
