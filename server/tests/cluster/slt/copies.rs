//! Copies a database by a dump, by a backup and as a TEMPLATE. Each copy has new OIDs, and must hold and answer the same
//! once the original is dropped and swept.

use super::{SqlFailure, keys, open};
use crate::backup::in_database;
use crate::common::{Cluster, eventually, rows, value};
use crate::postgres::programs;
use sqllogictest::{AsyncDB, DBOutput};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

/// Most lines of a difference that are shown.
const SHOWN_MAX: usize = 12;

/// The kind and name of each relation of a user that has rows. Its columns are sorted: a dump may reorder inherited ones.
/// The views of PostGIS have one with the name of the database.
const RELATIONS: &str = "
    SELECT relkind, c.oid::regclass, (SELECT coalesce(string_agg(quote_ident(attname), ', ' ORDER BY attname), '')
        FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attname <> 'f_table_catalog')
    FROM pg_class c WHERE c.oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm') AND relpersistence <> 't' AND NOT relispartition
        AND relnamespace::regnamespace::text NOT IN ('sharddb', 'pg_catalog', 'information_schema')
        AND relname NOT LIKE 'pg\\_stat\\_statements%'";

/// Answers what went wrong. `is_newer`: the database may have definitions that pg_dump 15 cannot write.
pub(super) async fn compare(cluster: &Cluster, original: &str, is_newer: bool) -> Vec<String> {
    let (admin, dir) = (cluster.client(0).await, tempfile::tempdir().expect("a folder"));
    let url = |database: &str| in_database(&cluster.url(0), database);
    rows(&admin, &format!("ALTER DATABASE {original} RESET sharddb.postgres_version")).await;
    let (script, mut failures) = (dump(&url(original), is_newer), Vec::new());
    let (queries, materialized) = queries(&url(original)).await;
    let expected = answers(&url(original), &queries).await;
    let stored = [answers(&url(original), &materialized).await, lines(&script)].concat();

    let sessions = format!("SELECT count(*) FROM pg_stat_activity WHERE datname = '{original}'");
    eventually("the sessions end", async || value(&admin, &sessions).await == "0").await;
    let place = format!("file://{}/backup", dir.path().display());
    value(&admin, &format!("SELECT sharddb.backup('{place}')")).await;

    let mut copies = Vec::new();
    for (copy, sql) in [
        ("from_dump", "CREATE DATABASE from_dump".to_owned()),
        (
            "from_backup",
            format!(
                "SELECT sharddb.restore('{place}', database => '{original}', new_name => 'from_backup')"
            ),
        ),
        ("from_template", format!("CREATE DATABASE from_template TEMPLATE {original}")),
    ] {
        match admin.batch_execute(&sql).await {
            Ok(()) => copies.push(copy),
            Err(error) => failures.push(format!("{copy}: {}", SqlFailure::from(error))),
        }
    }
    match is_newer {
        true => copies.retain(|copy| *copy != "from_dump"),
        false => failures.extend(load(&url("from_dump"), &script, dir.path())),
    }
    rows(&admin, &format!("DROP DATABASE {original}")).await;
    keys::sweep(cluster, &admin).await;

    for copy in copies {
        let url = url(copy);
        let mut found = check(&url).await;
        found.extend(difference(&expected, &answers(&url, &queries).await));

        // As in PostgreSQL, loading a dump refreshes materialized views, and may reword definitions.
        if copy != "from_dump" {
            let own = [answers(&url, &materialized).await, lines(&dump(&url, is_newer))].concat();
            found.extend(difference(&stored, &own));
        }
        failures.extend(found.iter().map(|line| format!("{copy}: {line}")));
    }
    failures
}

/// What `sharddb.check()` finds in a database.
pub(super) async fn check(url: &str) -> Vec<String> {
    answers(url, &[("check".into(), "SELECT * FROM sharddb.check()".into())]).await
}

/// The name of a relation, and a statement that reads it.
type Query = (String, String);

/// Those for tables and views, and those for materialized views.
async fn queries(url: &str) -> (Vec<Query>, Vec<Query>) {
    let client = open(url.to_owned()).await.expect("connects").0;
    let (mut plain, mut materialized) = (Vec::new(), Vec::new());
    for row in rows(&client, RELATIONS).await {
        let list = if row[0] == "m" { &mut materialized } else { &mut plain };
        list.push((row[1].clone(), format!("SELECT {} FROM {}", row[2], row[1])));
    }
    (plain, materialized)
}

/// A line for each row or error.
async fn answers(url: &str, queries: &[Query]) -> Vec<String> {
    let mut connection = open(url.to_owned()).await.expect("connects");
    // A view may call a function that writes.
    rows(&connection.0, "SET default_transaction_read_only = on").await;

    let mut lines = Vec::new();
    for (name, sql) in queries {
        match connection.run(sql).await {
            Ok(DBOutput::Rows { rows, .. }) => {
                lines.extend(rows.iter().map(|row| format!("{name} {row:?}")))
            }
            Ok(_) => panic!("{sql} is no query"),
            Err(error) => {
                assert!(!error.0.starts_with("XX"), "{url}: {sql}: {error}");
                lines.push(format!("{name} {error}"));
            }
        }
    }
    lines
}

fn program(name: &str) -> Command {
    Command::new(programs().expect("PostgreSQL 15 is installed (see .ci/install)").join(name))
}

/// With `is_newer`, a refusal stands in for the dump: the copies must be refused for the same reason.
fn dump(url: &str, is_newer: bool) -> String {
    let output = program("pg_dump").args(["--no-subscriptions", url]).output().expect("runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    let refusal = errors.lines().find(|line| line.contains("a dump of version 15 cannot keep"));
    if let Some(refusal) = refusal.filter(|_| is_newer) {
        return refusal.to_owned();
    }
    assert!(output.status.success(), "{url}: {errors}");
    String::from_utf8(output.stdout).expect("text")
}

/// The lines of a dump, without its random key and the positions of sequences, which skip their cached values.
fn lines(dump: &str) -> Vec<String> {
    let varying = ["\\restrict ", "\\unrestrict ", "SELECT pg_catalog.setval("];
    let kept = dump.lines().filter(|line| !varying.iter().any(|start| line.starts_with(start)));
    kept.map(str::to_owned).collect()
}

/// Runs a dump, and answers its errors.
fn load(url: &str, dump: &str, dir: &Path) -> Option<String> {
    let file = dir.join("dump.sql");
    std::fs::write(&file, dump).expect("writes");
    let output = program("psql").args(["-Xqb", "-d", url, "-f"]).arg(&file).output().expect("runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    (!output.status.success() || errors.contains("ERROR:")).then(|| format!("from_dump: {errors}"))
}

/// The lines that are missing (negative count) or surplus, whatever their order.
fn difference(expected: &[String], found: &[String]) -> Vec<String> {
    let mut counts = BTreeMap::<&str, i64>::new();
    expected.iter().for_each(|line| *counts.entry(line).or_default() -= 1);
    found.iter().for_each(|line| *counts.entry(line).or_default() += 1);
    counts.retain(|_, count| *count != 0);
    counts.iter().take(SHOWN_MAX).map(|(line, count)| format!("{count:+} {line:.300}")).collect()
}
