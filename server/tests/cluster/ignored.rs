//! What is accepted without effect says so.

use crate::common::Cluster;
use crate::past::{failure, run};
use futures::StreamExt;
use tokio_postgres::{AsyncMessage, NoTls};

/// Statements, each with a part of its warning if it has one.
const STATEMENTS: &[(&str, Option<&str>)] = &[
    ("SELECT 'the warning of the login'", Some("array_nulls")),
    (
        "SET array_nulls = on; SET lc_time = 'de_DE.utf8'; SET lc_messages = 'en_US.UTF-8'; SET app.x = 1",
        None,
    ),
    ("SET sharddb.follower_reads = on; SET sharddb.transaction_bytes_max = '1GB'; RESET ALL", None),
    ("SET standard_conforming_strings = off; RESET ALL", Some("inside functions")),
    ("SET sharddb.leader_zone = 'a'", Some("sharddb.leader_zone")),
    ("ALTER DATABASE postgres SET sharddb.leader_zone = 'a'", None),
    ("SELECT set_config('sharddb.readat', '-1s', false)", Some("sharddb.readat")),
    ("SET sharddb.follower_reads = 'maybe'", Some("maybe")),
    ("SELECT set_config('lc_numeric', 'xx_YY', false)", Some("xx_YY")),
    ("ALTER DATABASE postgres SET transform_null_equals = on", Some("transform_null_equals")),
    ("ALTER ROLE postgres SET timezone_abbreviations = 'India'", Some("India")),
    ("CREATE TABLE t (a text UNIQUE NOT ENFORCED)", Some("NOT ENFORCED")),
    ("ALTER TABLE t ADD b text REFERENCES t (a) NOT ENFORCED", None),
    ("INSERT INTO t VALUES ('a') ON CONFLICT (a text_ops) DO NOTHING", None),
    (
        "INSERT INTO t VALUES ('a') ON CONFLICT (a text_pattern_ops) DO NOTHING",
        Some("text_pattern_ops"),
    ),
    ("CREATE TYPE pair AS (a text COLLATE \"C\", b text COLLATE \"de-x-icu\")", Some("de-x-icu")),
    ("ALTER TYPE pair ADD ATTRIBUTE c text COLLATE \"C\"", None),
    ("ALTER TABLE t ADD FOREIGN KEY (b) REFERENCES t (a) MATCH PARTIAL", Some("MATCH PARTIAL")),
    (
        "CREATE TYPE r AS RANGE (subtype = text, subtype_opclass = text_pattern_ops)",
        Some("subtype_opclass"),
    ),
    ("SELECT CAST('01/02/2024' AS date FORMAT 'DD/MM/YYYY')", Some("FORMAT")),
    (
        "CREATE TABLE u (a int UNIQUE USING INDEX TABLESPACE pg_default, LIKE pg_am) USING heap TABLESPACE pg_default",
        None,
    ),
    (
        "CREATE OR REPLACE TEMP VIEW v AS SELECT 1; CREATE TABLE typed OF pair; SET default_tablespace = ''",
        None,
    ),
    (
        "CREATE TABLE parted (a int) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF parted DEFAULT",
        None,
    ),
    ("ALTER TABLE u ADD id int AUTO_INCREMENT", Some("AUTO_INCREMENT")),
    ("ALTER TABLE u ADD f float(5, 2)", Some("scale")),
    ("ALTER TABLE u ADD c text CHARACTER SET latin1", Some("latin1")),
    ("ALTER TABLE u SET ACCESS METHOD columnar", Some("columnar")),
    ("CREATE INDEX ON u (a) TABLESPACE fast", Some("fast")),
    ("DO 'BEGIN ALTER TABLE u SET TABLESPACE slow; END'", Some("slow")),
    ("SET default_tablespace = fast", Some("fast")),
    ("CREATE TABLE cloned CLONE u", Some("CLONE")),
    ("CREATE TABLE alike LIKE u", Some("LIKE")),
    ("CREATE SCHEMA s CLONE public", Some("CLONE")),
    ("CREATE SECURE VIEW w AS SELECT 1", Some("SECURE")),
    ("CREATE TEMP SCHEMA brief", Some("TEMP")),
    ("DROP TABLE alike PURGE", Some("PURGE")),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_and_clauses_without_effect_warn() {
    let cluster = Cluster::start(1).await;
    let mut config: tokio_postgres::Config = cluster.url(0).parse().expect("a URL");
    let (client, mut connection) =
        config.options("-c array_nulls=off").connect(NoTls).await.expect("connects");
    let (sender, notices) = std::sync::mpsc::channel();
    tokio::spawn(async move {
        let mut messages = futures::stream::poll_fn(move |cx| connection.poll_message(cx));
        while let Some(Ok(AsyncMessage::Notice(notice))) = messages.next().await {
            sender.send(notice.message().to_owned()).expect("is heard");
        }
    });

    for (sql, wanted) in STATEMENTS {
        run(&client, sql).await;
        let found: Vec<String> = notices.try_iter().collect();
        assert_eq!(found.is_empty(), wanted.is_none(), "{sql}: {found:?}");
        assert!(wanted.is_none_or(|part| found[0].contains(part)), "{sql}: {found:?}");
    }
    assert_eq!(failure(&client, "TRUNCATE t PARTITION (a = 'b')").await, "42601");
}

#[tokio::test]
async fn statements_that_a_release_ran_still_run() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for sql in include_str!("../../../testdata/released_statements.sql").lines().skip(1) {
        client.batch_execute(sql).await.expect(sql);
    }

    let labels = crate::common::rows(&client, "SELECT enum_range(NULL::e)::text").await;
    assert_eq!(labels.concat(), ["{a,f,B,c}"]);
}
