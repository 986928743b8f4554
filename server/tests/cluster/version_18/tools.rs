//! psql, pg_dump, pg_restore and pg_dumpall give under version 18 what they give with PostgreSQL 18 (`testdata/psql18`).
//!
//! `make postgres-18` runs those programs against both servers. `make test` has only psql 15, and answers that
//! `UPDATE=1 make postgres-18` has recorded.

use super::in_version;
use crate::backup::in_database;
use crate::common::Cluster;
use crate::postgres::{Postgres, programs};
use std::path::{Path, PathBuf};
use std::process::Command;

const CREATE: &str = "CREATE DATABASE shop TEMPLATE template0 LOCALE 'C'";

fn path(file: &str) -> String {
    format!("{}/../testdata/psql18/{file}", env!("CARGO_MANIFEST_DIR"))
}

pub(crate) fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).expect("a file of the test")
}

/// The folder with the client programs of one version.
pub(crate) struct Tools(PathBuf);

impl Tools {
    pub(crate) fn of_15() -> Tools {
        Tools(programs().expect("PostgreSQL 15 is installed (see .ci/install)"))
    }

    pub(crate) fn of_18() -> Tools {
        Tools(std::env::var_os("PG18_BIN").expect("PG18_BIN").into())
    }

    /// What a program prints, which must succeed.
    pub(crate) fn run(&self, program: &str, url: &str, args: &[&str]) -> String {
        let mut command = Command::new(self.0.join(program));
        command.envs([("LC_ALL", "C"), ("PGTZ", "UTC"), ("PGCLIENTENCODING", "UTF8")]);
        let output = command.args(["-d", url]).args(args).output().expect("runs");
        assert!(
            output.status.success(),
            "{program} {args:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).expect("UTF-8")
    }

    fn load(&self, url: &str, file: &str) -> String {
        self.run("psql", url, &["-XAqa", "-vON_ERROR_STOP=1", "-f", file])
    }

    /// A dump without its comments and random key.
    pub(crate) fn dump(&self, program: &str, url: &str, args: &[&str]) -> String {
        let is_kept = |line: &&str| {
            !line.is_empty()
                && !["--", "\\restrict", "\\unrestrict"].iter().any(|start| line.starts_with(start))
        };
        self.run(program, url, args).lines().filter(is_kept).flat_map(|line| [line, "\n"]).collect()
    }

    /// Makes the roles and the database, and returns its URL.
    fn create(&self, server: &str, files: &[&str]) -> String {
        self.run(
            "psql",
            server,
            &["-Xq", "-vON_ERROR_STOP=1", "-f", &path("roles.sql"), "-c", CREATE],
        );
        let url = in_database(server, "shop");
        for file in files {
            self.load(&url, &path(file));
        }
        url
    }

    /// Copies a database into a new one by an archive, and returns the URL of that.
    fn copy(&self, from: &str, server: &str, dir: &Path) -> String {
        let (archive, to) =
            (dir.join("archive").display().to_string(), in_database(server, "copy"));
        self.run("pg_dump", from, &["-Fc", "--statistics", "-f", &archive]);
        self.run("psql", server, &["-Xc", &CREATE.replace("shop", "copy")]);
        self.run("pg_restore", &to, &["--exit-on-error", "--jobs=2", &archive]);
        to
    }
}

/// Fails with the first lines that differ.
#[track_caller]
pub(crate) fn assert_same(ours: &str, theirs: &str) {
    let at = ours.lines().zip(theirs.lines()).take_while(|(a, b)| a == b).count();
    let around = |text: &str| {
        text.lines().skip(at.saturating_sub(3)).take(10).collect::<Vec<_>>().join("\n")
    };
    assert!(
        ours == theirs,
        "line {}:\n--- expected\n{}\n--- shown\n{}",
        at + 1,
        around(theirs),
        around(ours)
    );
}

async fn start_as_18(nodes: usize) -> Cluster {
    let cluster = Cluster::start(nodes).await;
    crate::past::run(&cluster.client(0).await, "ALTER SYSTEM SET sharddb.postgres_version = 18")
        .await;
    cluster
}

/// psql 15 goes on after the few commands that it cannot run with version 18.
fn described_by_15(url: &str) -> String {
    comparable(&Tools::of_15().run("psql", url, &["-XAqa", "-f", &path("describe.sql")]))
}

/// A description without the OID in the constraint of a hash partition, and with the type that ShardDB stores for
/// an integer in a GiST index.
fn comparable(description: &str) -> String {
    let parts = description.split_inclusive("satisfies_hash_partition('");
    let text: String =
        parts.map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit())).collect();
    text.replace("ext.gbtreekey8", "integer")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recorded_dump_of_18_loads_under_both_versions() {
    let (cluster, tools) = (start_as_18(1).await, Tools::of_15());
    let url = tools.create(&cluster.url(0), &[]);
    for version in [18, 15] {
        tools.load(&in_version(&url, version), &path("dump.sql"));
        let (ours, mut theirs) = (described_by_15(&url), read("describe.out"));

        // Version 15 installs older releases of extensions, and its GRANT ALL lacks MAINTAIN.
        if version == 15 {
            theirs = theirs
                .replace("btree_gist|1.8", "btree_gist|1.7")
                .replace("citext|1.8", "citext|1.6")
                .replace("shop_clerk=arwdDxtm", "shop_clerk=arwdDxt");
        }
        assert_same(&ours, &theirs);
        tools.run("psql", &cluster.url(0), &["-Xc", "DROP DATABASE shop (FORCE)", "-c", CREATE]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make postgres-18"]
async fn descriptions_and_dumps_are_those_of_postgres_18() {
    let (cluster, tools) = (start_as_18(3).await, Tools::of_18());
    let (postgres, dir) = (Postgres::start_from(&tools.0), tempfile::tempdir().expect("a folder"));
    let urls = [cluster.url(1), postgres.url()]
        .map(|url| tools.create(&url, &["schema.sql", "unreplicated.sql"]));
    let compare = |urls: &[String; 2]| {
        let [ours, theirs] = urls.each_ref().map(|url| {
            comparable(&tools.load(url, &path("describe.sql")))
                + &tools.dump("pg_dump", url, &["--create", "--clean"])
        });
        assert_same(&ours, &theirs);
    };
    compare(&urls);

    for url in &urls {
        tools.run("psql", url, &["-Xc", "ANALYZE"]);
    }
    let [ours, theirs] = &urls;
    compare(&[tools.copy(theirs, ours, dir.path()), tools.copy(ours, theirs, dir.path())]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make postgres-18"]
async fn a_whole_cluster_comes_from_and_returns_to_postgres_18() {
    let (cluster, tools) = (start_as_18(1).await, Tools::of_18());
    let [first, last] = [(); 2].map(|()| Postgres::start_from(&tools.0));
    tools.create(&first.url(), &["schema.sql", "unreplicated.sql"]);
    let dump =
        |url: &str| tools.dump("pg_dumpall", url, &[]).replace("CREATE ROLE postgres;\n", "");

    let (expected, file) = (dump(&first.url()), tempfile::NamedTempFile::new().expect("a file"));
    for (from, to) in [(first.url(), cluster.url(0)), (cluster.url(0), last.url())] {
        std::fs::write(&file, dump(&from)).expect("writes");
        tools.load(&to, &file.path().to_string_lossy());
        assert_same(&dump(&to), &expected);
    }
}

#[test]
#[ignore = "make postgres-18"]
fn the_recorded_answers_are_those_of_postgres_18() {
    let tools = Tools::of_18();
    let [first, second] = [(); 2].map(|()| Postgres::start_from(&tools.0));
    let check = |file: &str, answer: String| match testkit::is_update() {
        true => std::fs::write(path(file), answer).expect("recorded"),
        false => assert_same(&read(file), &answer),
    };

    let url = tools.create(&first.url(), &["schema.sql", "unreplicated.sql"]);
    check("dump.sql", tools.dump("pg_dump", &url, &[]));
    check("describe.out", described_by_15(&tools.create(&second.url(), &["dump.sql"])));
}
