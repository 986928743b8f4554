//! The scripts and their dumps as production runs them: by the owner of a database, who is no superuser, and in each
//! [`Variant`]. The recorded answers no longer count; ShardDB has to answer as PostgreSQL does beside it.
//!
//! `VARIANTS` names some of the variants, as `FILES` does for the scripts.

mod forms;
mod rewrite;
mod run;
mod variant;

use super::accepted::Accepted;
use super::pair::{Answer, Pair};
use super::schema::Databases;
use super::script::{Step, starts_with, steps};
use super::{Report, read, start_postgres, testdata};
use crate::common::Cluster;
use crate::postgres::Postgres;
use crate::slt::{all_files, choose, files, is_in, stem};
use run::{Diverged, Run};
use std::collections::BTreeMap;
use std::path::PathBuf;
use variant::Variant;

const OWNER: &str = "probe_owner";

/// What a script may have left in a server, as statements that remove it.
const LEFTOVERS: &str = "
    SELECT format('DROP DATABASE %I (FORCE)', datname) FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')
        AND datdba <> 10
    UNION ALL SELECT format('DROP OWNED BY %1$I; DROP ROLE %1$I', rolname) FROM pg_roles WHERE oid >= 16384";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample() {
    let mut runs = Vec::new();
    for line in read(&testdata("owner_sample.txt")).lines() {
        let (name, scripts) = line.split_once(' ').expect("a variant and scripts");
        let scripts = choose(all_files(), Some(scripts)).expect("scripts");
        runs.extend(scripts.into_iter().map(|script| (script, variant(name))));
    }

    let counts = run_all(runs).await;
    let checks = ["result", "respelled", "empty path", "policy", "dump", "load"];
    for check in checks.into_iter().chain(forms::CHECKS) {
        assert!(counts.contains_key(check), "the sample never reaches the check {check}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: make as-owner"]
async fn all_scripts() {
    let variants = match std::env::var("VARIANTS") {
        Ok(names) => names.split(',').map(variant).collect(),
        Err(_) => Variant::ALL.to_vec(),
    };
    let runs = |file: PathBuf| variants.iter().map(move |variant| (file.clone(), *variant));
    run_all(files().into_iter().flat_map(runs).collect()).await;
}

fn variant(name: &str) -> Variant {
    let found = Variant::ALL.into_iter().find(|variant| variant.name() == name);
    found.unwrap_or_else(|| panic!("no variant is called {name}"))
}

/// Prints each difference, and fails at the end. Answers the comparisons by check.
async fn run_all(runs: Vec<(PathBuf, Variant)>) -> BTreeMap<String, usize> {
    let (mut general, mut accepted) =
        (Accepted::read("accepted.txt"), Accepted::read("owner_accepted.txt"));
    let (mut idle, mut counts, mut failed) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    let mut names = Vec::new();
    for (file, variant) in runs {
        let is_18 = is_in("newer", &file) || is_in("v18", &file);
        let name = format!("{}:{}", stem(&file), variant.name());
        names.push(name.clone());
        let servers = match idle.remove(&is_18) {
            Some(servers) => servers,
            None => Servers::start(is_18).await,
        };

        // A panic has printed its reason, and ends only this script.
        let Ok((report, servers)) = tokio::spawn(servers.run(file, variant)).await else {
            println!("FAILED {name}");
            failed.push(name);
            continue;
        };
        idle.extend(servers.map(|servers| (is_18, servers)));
        for (check, count) in report.counts {
            *counts.entry(check).or_default() += count;
        }

        // The patterns know nothing of quoted names.
        let mut is_accepted = |line: &String| {
            let line = line.replace('"', "");
            accepted.accepts(&line) || general.accepts(&line)
        };
        let differences = report.differences.iter().map(|line| format!("{name}:{line}"));
        let differences: Vec<String> = differences.filter(|line| !is_accepted(line)).collect();
        if differences.is_empty() {
            println!("ok {name}");
        } else {
            println!("{}", differences.join("\n"));
            failed.push(name);
        }
    }

    println!("comparisons: {counts:?}");
    assert!(failed.is_empty(), "{} runs differ: {}", failed.len(), failed.join(" "));

    let mut unused = accepted.unused();
    unused.retain(|pattern| names.iter().any(|name| pattern.starts_with(name)));
    assert!(unused.is_empty(), "these no longer differ: {unused:#?}");
    counts
}

struct Servers {
    postgres: Postgres,
    programs: PathBuf,
    cluster: Cluster,
    is_18: bool,
}

impl Servers {
    async fn start(is_18: bool) -> Servers {
        let (postgres, programs) = tokio::task::block_in_place(|| start_postgres(is_18));
        Servers { postgres, programs, cluster: Cluster::start(1).await, is_18 }
    }

    /// Gives the servers back if they are as new again. Roles and much else belong to no database.
    async fn run(self, file: PathBuf, variant: Variant) -> (Report, Option<Servers>) {
        let mut admin = Pair::open([self.postgres.url(), self.cluster.url(0)]).await;
        admin.execute(&format!("CREATE ROLE {OWNER} LOGIN")).await;
        for setting in variant.settings() {
            admin.execute(&format!("ALTER ROLE {OWNER} SET {setting}")).await;
        }

        let mut report = Report::default();
        let outcome = self.script_and_dump(&file, variant, &mut admin, &mut report).await;
        let mut is_clean = outcome.is_ok();
        for session in [&mut admin.postgres, &mut admin.sharddb] {
            for sql in session.rows(LEFTOVERS).await {
                is_clean = is_clean && !matches!(session.run(&sql).await, Answer::Error(_));
            }
        }
        (report, is_clean.then_some(self))
    }

    async fn script_and_dump(
        &self,
        file: &std::path::Path,
        variant: Variant,
        admin: &mut Pair,
        report: &mut Report,
    ) -> Result<(), Diverged> {
        let (name, steps): (_, Vec<Step>) = (format!("slt_{}", stem(file)), steps(file));
        let databases = self.databases(&name, is_in("v18", file), admin).await;
        let run = Run::new((variant, "result"), &databases, admin, report).await;
        let Some(dump) = run.script(&steps).await? else { return Ok(()) };

        let databases = self.databases("from_dump", self.is_18, admin).await;
        Run::new((variant, "load"), &databases, admin, report).await.dump(&dump).await
    }

    /// New ones, with the owner's URLs.
    async fn databases(&self, name: &str, reports_18: bool, admin: &mut Pair) -> Databases {
        admin.execute(&format!("CREATE DATABASE {name} OWNER {OWNER}")).await;
        if reports_18 {
            let setting = format!("ALTER DATABASE {name} SET sharddb.postgres_version = 18");
            admin.sharddb.rows(&setting).await;
        }

        let urls = [self.postgres.url(), self.cluster.url(0)].map(|url| {
            let address = url.split_once('@').and_then(|(_, rest)| rest.split_once('/'));
            format!("postgresql://{OWNER}@{}/{name}", address.expect("a user and a database").0)
        });
        Databases { urls, pg_dump: self.programs.join("pg_dump"), is_18: self.is_18 }
    }
}
