//! Concurrent SQL with PostgreSQL as the judge of answers, waits, errors and final rows.
//!
//! Each history of `testdata/concurrent/spec.yaml` is played on PostgreSQL 15, on one range, and on split ranges of
//! three nodes. `HISTORY` is a regular expression for the names of those to play, `HISTORIES` limits their number for
//! each schedule, `SEED` draws another sample, and `RANGES=one` or `split` leaves out the other cluster.

mod history;
mod judge;
mod player;
mod report;
mod spec;
mod trace;

use crate::common::Cluster;
use crate::postgres::Postgres;
use crate::slt::keys::Splitter;
use history::{History, Step};
use judge::Verdict;
use player::{PlayOptions, Player, Server};
use report::Report;
use spec::{Pattern, Schedule, Spec};
use std::cell::RefCell;
use std::time::Duration;
use trace::{Outcome, Trace};

/// A lock that is being released may show as a wait for a moment. So a difference in waits counts only if it comes
/// again with waits that are seen for this long.
const CONFIRMED_WAIT: Duration = Duration::from_secs(1);

/// Plays the histories of one schema.
struct Worker<'a> {
    spec: &'a Spec,
    schema: &'a str,
    postgres: Player<'a>,
    report: &'a RefCell<Report>,
}

#[tokio::test]
async fn a_sample_of_histories_goes_as_in_postgresql() {
    let spec = Spec::load();
    let mut histories = choose(&spec, |schedule| schedule.sample);
    if std::env::var_os("HISTORY").is_none() {
        histories.extend(spec.regressions.iter().map(|name| History::named(&spec, name)));
    }
    run(&spec, &histories).await;
}

#[tokio::test]
#[ignore = "make concurrent"]
async fn all_histories_go_as_in_postgresql() {
    let spec = Spec::load();
    let all = choose(&spec, |schedule| schedule.limit.unwrap_or(usize::MAX));
    let (offset, stride) = testkit::part();
    run(&spec, &all.into_iter().skip(offset).step_by(stride).collect::<Vec<_>>()).await;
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

async fn run(spec: &Spec, histories: &[History<'_>]) {
    assert!(!histories.is_empty(), "no history is chosen");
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
        if *server == Server::SplitRanges {
            Splitter::default().split(cluster, &admin).await;
        }
        admin.batch_execute(&spec.cluster_setup).await.expect("the cluster is set up");
    }
    futures::future::join_all(workers).await;

    // The logs of the nodes would bury the report.
    drop(clusters);
    println!("\n{}", report.borrow());
    assert!(
        report.borrow().is_clean(),
        "ShardDB differs; `make concurrent HISTORY=…` replays a history"
    );
}

impl Worker<'_> {
    async fn run(mut self, mut players: Vec<Player<'_>>, histories: &[History<'_>]) {
        let schema = self.schema;
        for history in histories.iter().filter(|history| history.schema == schema) {
            let steps = history.steps(self.spec);
            let theirs = self.postgres.play(history.level, &steps, PlayOptions::default()).await;

            // Commits race only where neither has had to wait for the other.
            let is_race =
                theirs.find(Outcome::Waits.class()).is_none() && theirs.committed().len() > 1;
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
        let verdict = self.verdict(history, steps, theirs, &ours).await;
        if verdict == Verdict::Equal {
            return self.report.borrow_mut().count("equal");
        }

        let mut differences =
            judge::violations(&mut self.postgres, history.level, theirs, &ours).await;
        if ours.final_rows != theirs.final_rows {
            differences.extend(player.query(&self.spec.corruption).await);
        }
        match verdict {
            Verdict::Difference(difference) => differences.push(difference),
            Verdict::Choice(choice) => self.report.borrow_mut().count(choice),
            Verdict::Equal => {}
        }

        for difference in differences {
            let finding = format!("{} {:?} {difference}", history.name, player.server);
            let mut accepted = self.spec.accepted.iter();
            if let Some(known) =
                accepted.find(|own| own.findings.iter().any(|own| own.matches(&finding)))
            {
                self.report.borrow_mut().count(&format!("accepted: {}", known.manual));
                continue;
            }

            let is_doubtful =
                difference.ends_with("-> waits") && !self.report.borrow().has(&difference);
            if is_doubtful {
                let options = PlayOptions { wait_min: CONFIRMED_WAIT, ..options };
                let again = player.play(history.level, steps, options).await;
                if !matches!(
                    self.verdict(history, steps, theirs, &again).await,
                    Verdict::Difference(_)
                ) {
                    self.report.borrow_mut().count("a passing wait");
                    continue;
                }
            }
            self.report.borrow_mut().add(&difference, &finding, theirs, &ours);
        }
    }

    /// Simultaneous statements may take effect in either order.
    async fn verdict(
        &mut self,
        history: &History<'_>,
        steps: &[Step],
        theirs: &Trace,
        ours: &Trace,
    ) -> Verdict {
        let verdict = judge::compare(history.level, theirs, ours);
        let has_race = steps.iter().any(|step| matches!(step, Step::Send(all) if all.len() > 1));
        if !has_race || !matches!(verdict, Verdict::Difference(_)) {
            return verdict;
        }

        let options = PlayOptions { is_reversed: true, ..PlayOptions::default() };
        let reversed = self.postgres.play(history.level, steps, options).await;
        match judge::compare(history.level, &reversed, ours) {
            Verdict::Difference(_) => verdict,
            other => other,
        }
    }
}
