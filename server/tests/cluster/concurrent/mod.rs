//! Concurrent SQL with PostgreSQL as the judge of answers, waits, errors and final rows.
//!
//! Each history of `testdata/concurrent` is played on PostgreSQL 15, on one range, and on split ranges of
//! three nodes. `HISTORY` is a regular expression for the names of those to play, `HISTORIES` limits their number for
//! each schedule, `SEED` draws another sample, and `RANGES=one` or `split` leaves out the other cluster.

mod cause;
mod history;
mod judge;
mod planted;
mod player;
mod report;
mod spec;
mod trace;
mod witness;

use crate::common::Cluster;
use crate::postgres::Postgres;
use crate::slt::keys::Splitter;
use history::{History, Step};
use judge::{Case, Verdict};
use player::{PlayOptions, Player, Server};
use report::Report;
use spec::{Pattern, Schedule, Spec};
use std::cell::RefCell;
use std::time::Duration;
use trace::{Outcome, Trace, Transaction};

/// A lock that is being released may show as a wait for a moment. So a difference in waits counts only if it comes
/// again with waits that are seen for this long.
const CONFIRMED_WAIT: Duration = Duration::from_secs(1);

const DIFFERS: &str = "ShardDB differs; `make concurrent HISTORY=…` replays a history";

/// Plays the histories of one schema.
struct Worker<'a> {
    spec: &'a Spec,
    schema: &'a str,
    postgres: Player<'a>,
    report: &'a RefCell<Report>,
}

#[tokio::test]
async fn a_sample_of_histories_goes_as_in_postgresql() {
    run_sample(&Spec::load("rows")).await;
}

#[tokio::test]
async fn a_sample_of_histories_with_ddl_goes_as_in_postgresql() {
    run_sample(&Spec::load("ddl")).await;
}

#[tokio::test]
#[ignore = "make concurrent"]
async fn all_histories_go_as_in_postgresql() {
    let (specs, (offset, stride)) = (Spec::NAMES.map(Spec::load), testkit::part());
    let (mut played, mut is_clean) = (0, true);
    for spec in &specs {
        let all = choose(spec, |schedule| schedule.limit.unwrap_or(usize::MAX));
        let part: Vec<_> = all.into_iter().skip(offset).step_by(stride).collect();
        played += part.len();
        is_clean &= part.is_empty() || run(spec, &part).await;
    }
    assert!(played > 0, "no history is chosen");
    assert!(is_clean, "{DIFFERS}");
}

async fn run_sample(spec: &Spec) {
    let mut histories = choose(spec, |schedule| schedule.sample);
    if std::env::var_os("HISTORY").is_none() {
        histories.extend(spec.regressions.iter().map(|name| History::named(spec, name)));
    }
    assert!(!histories.is_empty(), "no history is chosen");
    assert!(run(spec, &histories).await, "{DIFFERS}");
}

/// The schedules take turns, so that the beginning of a long run covers all of them.
fn choose(spec: &Spec, usual_limit: fn(&Schedule) -> usize) -> Vec<History<'_>> {
    let filter =
        std::env::var("HISTORY").ok().map(|text| Pattern::try_from(text).expect("HISTORY"));
    let limit: Option<usize> =
        std::env::var("HISTORIES").ok().map(|text| text.parse().expect("HISTORIES"));

    let mut chosen = Vec::new();
    for (number, (name, schedule)) in (0u64..).zip(&spec.schedules) {
        let all = history::enumerate(spec, name, (testkit::seeds(1..2).start << 8) + number);
        let meant =
            all.filter(|own| filter.as_ref().is_none_or(|filter| filter.matches(&own.name)));
        chosen.extend(meant.take(limit.unwrap_or(usual_limit(schedule))).enumerate());
    }
    chosen.sort_by_key(|(place, _)| *place);
    chosen.into_iter().map(|(_, history)| history).collect()
}

/// True if nothing is found.
async fn run(spec: &Spec, histories: &[History<'_>]) -> bool {
    println!("{} histories", histories.len());
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let mut clusters = Vec::new();
    for (name, server, nodes) in [("one", Server::OneRange, 1), ("split", Server::SplitRanges, 3)] {
        if std::env::var("RANGES").ok().is_none_or(|only| only == name) {
            clusters.push((server, Cluster::start(nodes).await));
        }
    }
    assert!(!clusters.is_empty(), "RANGES is one or split");

    let (report, mut workers) = (RefCell::new(Report::default()), Vec::new());
    for schema in
        spec.schemas.keys().filter(|name| histories.iter().any(|own| own.schema == name.as_str()))
    {
        let mut players = Vec::new();
        for (server, cluster) in &clusters {
            let ports: Vec<u16> = cluster.nodes.iter().map(|node| node.sql).collect();
            players.push(Player::new(*server, &ports, spec, schema).await);
        }
        let postgres = Player::new(Server::Postgres, &[postgres.port], spec, schema).await;
        workers.push(Worker { spec, schema, postgres, report: &report }.run(players, histories));
    }

    for (server, cluster) in &clusters {
        let admin = cluster.client(0).await;
        if *server == Server::SplitRanges && !spec.has_ddl {
            Splitter::default().split(cluster, &admin).await;
        }
        admin.batch_execute(&spec.cluster_setup).await.expect("the cluster is set up");
    }
    futures::future::join_all(workers).await;

    // The logs of the nodes would bury the report.
    drop(clusters);
    println!("\n{}", report.borrow());
    report.into_inner().is_clean()
}

impl Worker<'_> {
    async fn run(mut self, mut players: Vec<Player<'_>>, histories: &[History<'_>]) {
        let schema = self.schema;
        for history in histories.iter().filter(|history| history.schema == schema) {
            let steps = history.steps(self.spec);
            let theirs = self.postgres.play(history.level, &steps, PlayOptions::default()).await;

            // Commits race only where neither has had to wait for the other.
            let commits = theirs.transactions().into_iter().filter(Transaction::has_committed);
            let is_race = theirs.find(Outcome::Waits.class()).is_none() && commits.count() > 1;
            for player in &mut players {
                let plays = match player.server {
                    Server::SplitRanges if history.schedule.undoes_splits => 0,
                    Server::SplitRanges if is_race => 1 + history.schedule.repeats,
                    _ => 1,
                };
                for _ in 0..plays {
                    self.check(player, history, &steps, &theirs).await;
                }
            }
        }
    }

    async fn check(
        &mut self,
        player: &mut Player<'_>,
        history: &History<'_>,
        steps: &[Step],
        theirs: &Trace,
    ) {
        let options = PlayOptions { expected: Some(theirs), ..PlayOptions::default() };
        let ours = player.play(history.level, steps, options).await;
        let case =
            Case { level: history.level, is_fifo: history.schedule.is_fifo, theirs, ours: &ours };
        let verdict = judge::verdict(&mut self.postgres, case).await;

        let mut violations = Vec::new();
        if verdict != Verdict::Equal {
            violations = judge::violations(&mut self.postgres, case).await;
        }
        if ours.final_rows != theirs.final_rows {
            violations.extend(player.query(&self.spec.corruption).await);
        }
        violations.extend(player.reset().await.err().map(|class| format!("the reset: {class}")));

        let mut differences: Vec<_> = violations.into_iter().map(|own| vec![own]).collect();
        match verdict {
            Verdict::Difference(descriptions) => differences.push(descriptions),
            Verdict::Choice(choice) => self.report.borrow_mut().count(choice),
            Verdict::Equal => self.report.borrow_mut().count("equal"),
        }

        let server = player.server;
        let finding = |difference: &String| format!("{} {server:?} {difference}", history.name);
        for descriptions in differences {
            if let Some(known) =
                descriptions.iter().find_map(|own| self.spec.accepts(&finding(own)))
            {
                self.report.borrow_mut().count(&format!("accepted: {known}"));
                continue;
            }

            let difference = &descriptions[0];
            if difference.ends_with("-> waits") && !self.report.borrow().has(difference) {
                let options = PlayOptions { wait_min: CONFIRMED_WAIT, ..options };
                let again = player.play(history.level, steps, options).await;
                let verdict =
                    judge::verdict(&mut self.postgres, Case { ours: &again, ..case }).await;
                if !matches!(verdict, Verdict::Difference(_)) {
                    self.report.borrow_mut().count("a passing wait");
                    continue;
                }
            }
            self.report.borrow_mut().add(difference, &finding(difference), theirs, &ours);
        }
    }
}
