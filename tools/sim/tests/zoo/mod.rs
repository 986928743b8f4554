//! Each planted bug has to be caught, by a run that passes without it. `BUG` and `SCHEDULE` pick some by name.

use crate::{caught, on_all_cores, run};
use base::zoo::{self, Bug};
use sim::Scenario::{self, Locks, Mixed, References, Schema, Serializable};
use sim::{SCHEDULES, Schedule, Theme};
use std::path::Path;

/// The bugs that random faults find: in which theme and scenarios, and within how many of their seeds. Each of the
/// others stands beside its schedule in [`SCHEDULES`].
const ZOO: &[(Bug, Theme, &[Scenario], usize)] = &[
    (Bug::LateCheckIntent, Theme::Plain, &[References], 200),
    (Bug::RefreshShortCut, Theme::Plain, &[Serializable], 30),
    (Bug::AdvisoryLockNotChecked, Theme::Plain, &[Locks], 120),
    (Bug::NoDrain, Theme::Plain, &[Schema], 100),
    (Bug::ReadsNotRecorded, Theme::Plain, &[Serializable], 30),
    (Bug::NoRefresh, Theme::Plain, &[Serializable], 30),
    (Bug::PushNotRecorded, Theme::Plain, &[Serializable], 30),
    (Bug::RecoveryAlwaysAborts, Theme::Plain, &[Mixed], 100),
    (Bug::RecoveryAlwaysCommits, Theme::Plain, &[Mixed], 30),
    (Bug::RetryNotRecognised, Theme::Plain, &[Mixed], 30),
    (Bug::GapOfLockIgnored, Theme::Plain, &[References], 100),
    (Bug::FollowerReadsEarly, Theme::Plain, &[Mixed], 30),
    (Bug::SavepointKeepsWrites, Theme::Plain, &[References], 30),
    (Bug::SpillNotAwaited, Theme::Plain, &[Mixed], 30),
    (Bug::DeadSpanNotCut, Theme::Plain, &[Mixed], 30),
    (Bug::LogNotSynced, Theme::Plain, &[Mixed], 30),
    (Bug::DependencyNotPinned, Theme::Ddl, &[Schema], 100),
    (Bug::MovedRowSkipped, Theme::Ddl, &[Schema], 100),
    (Bug::LiveStorageSwept, Theme::Ddl, &[Locks], 100),
    (Bug::NewFormTooEarly, Theme::Upgrade, &Scenario::ALL, 50),
    (Bug::ActiveBeforeAllAgree, Theme::Upgrade, &Scenario::ALL, 50),
    (Bug::ReplicaRemovedFirst, Theme::Placement, &Scenario::ALL, 50),
    (Bug::MetaRemovalClearsRows, Theme::Placement, &Scenario::ALL, 50),
    (Bug::NewStorageNotPlaced, Theme::Regions, &[Schema], 20),
    (Bug::VoterPlacedAbroad, Theme::Regions, &[Schema], 20),
    (Bug::FeedSkipsIntents, Theme::Jobs, &[Mixed, Serializable], 50),
    (Bug::JournalOutlivesTerm, Theme::Jobs, &[Mixed, Serializable], 50),
    (Bug::JobEpochIgnored, Theme::Jobs, &[Mixed, Serializable], 50),
    (Bug::ProtectionIgnored, Theme::Jobs, &[Mixed, Serializable], 50),
    (Bug::PatchAppliedLate, Theme::Damage, &[Mixed], 50),
    (Bug::LateSpillReplaces, Theme::Spills, &[Mixed], 50),
    (Bug::PreparedExpires, Theme::Prepared, &[Mixed], 50),
    (Bug::PreparedLosesFences, Theme::Prepared, &[Locks], 50),
    (Bug::PreparedReadsIgnored, Theme::Prepared, &[References], 50),
    (Bug::BlockOutlivesWrite, Theme::HotRows, &[Locks], 50),
    (Bug::BlockTooYoung, Theme::HotRows, &[Locks], 50),
    (Bug::ProposedVersionShown, Theme::HotRows, &[Locks], 50),
];

const LIST: &str = "testdata/planted_bugs.txt";
const LIST_HEAD: &str = "\
# Each planted bug, what it does, and the schedule or the seeds of a theme that catch it.
# `UPDATE=1 cargo t --test seeds -- planted_bug_is_listed` writes this file from cluster/base/src/zoo.rs and the tests.
";

#[derive(Clone, Copy)]
enum Detector {
    Seeds(Theme, &'static [Scenario], usize),
    Schedule(&'static Schedule),
}

impl Detector {
    fn name(self) -> String {
        match self {
            Detector::Seeds(theme, _, bound) => format!("{theme:?}, {bound} seeds"),
            Detector::Schedule(schedule) => format!("`{}`", schedule.name),
        }
    }

    /// Plants the bug, and returns the seeds that catch it.
    fn seeds(self, bug: Option<Bug>) -> Result<Vec<u64>, String> {
        match self {
            Detector::Seeds(theme, scenarios, bound) => {
                let seeds = (1..).filter(|seed| scenarios.contains(&Scenario::of(*seed)));
                let fails = |seed: &u64| !run(*seed, theme.into(), bug).violations.is_empty();
                Ok(vec![seeds.take(bound).find(fails).ok_or("no seed catches it")?])
            }
            Detector::Schedule(schedule) => {
                for seed in testkit::seeds(1..3).filter(|_| bug.is_some()) {
                    // A panic is no catch: the schedule has not reached its check.
                    zoo::plant(bug);
                    if caught(|| schedule.run(seed))?.is_ok() {
                        return Err(format!("seed {seed} misses it"));
                    }
                }
                Ok(testkit::seeds(1..3).collect())
            }
        }
    }

    fn check(self, bug: Option<Bug>) -> Result<(), String> {
        for seed in self.seeds(bug)? {
            zoo::plant(None);
            let violation = match self {
                Detector::Seeds(theme, ..) => {
                    eprintln!("{bug:?}: seed {seed}");
                    run(seed, theme.into(), None).violations.into_iter().next()
                }
                Detector::Schedule(schedule) => caught(|| schedule.run(seed)).flatten().err(),
            };
            if let Some(violation) = violation {
                return Err(format!("seed {seed} fails without a bug: {violation}"));
            }
        }
        Ok(())
    }
}

/// A schedule without a bug only has to hold.
fn detectors() -> impl Iterator<Item = (Option<Bug>, Detector)> + Send {
    let random = ZOO.iter().map(|&(bug, theme, scenarios, bound)| {
        (Some(bug), Detector::Seeds(theme, scenarios, bound))
    });
    let scripted = SCHEDULES.iter().map(|schedule| (schedule.bug, Detector::Schedule(schedule)));
    random.chain(scripted)
}

fn bug_of(name: &str) -> Bug {
    let bug = detectors().filter_map(|(bug, _)| bug).find(|bug| format!("{bug:?}") == name);
    bug.unwrap_or_else(|| panic!("nothing catches a bug {name}"))
}

pub(crate) fn named_bug() -> Option<Bug> {
    std::env::var("BUG").ok().map(|name| bug_of(&name))
}

#[test]
fn schedules_hold_and_every_planted_bug_is_caught() {
    let (named, part) = (named_bug(), std::env::var("SCHEDULE").unwrap_or_default());
    let chosen = detectors().filter(|(bug, detector)| {
        (named.is_none() || named == *bug) && detector.name().contains(&part)
    });
    let results = on_all_cores(chosen, |(bug, detector)| {
        detector.check(bug).map_err(|error| format!("{bug:?} by {}: {error}", detector.name()))
    });
    assert!(!results.is_empty(), "BUG and SCHEDULE select nothing");

    let errors: Vec<String> = results.into_iter().filter_map(Result::err).collect();
    assert!(errors.is_empty(), "{errors:#?}");
}

/// The list is made from the variants of [`Bug`] and their comments, so it also fails for a bug that nothing catches.
#[test]
fn every_planted_bug_is_listed() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let source = std::fs::read_to_string(root.join("cluster/base/src/zoo.rs")).expect("the zoo");
    let variants = source.lines().skip_while(|line| *line != "pub enum Bug {").skip(1);

    let (mut list, mut comment) = (LIST_HEAD.to_owned(), String::new());
    for line in variants.take_while(|line| *line != "}").map(str::trim) {
        if let Some(text) = line.strip_prefix("///") {
            comment += text;
        } else if let Some(bug) = line.strip_suffix(',').map(bug_of) {
            let (_, first) = detectors().find(|(own, _)| *own == Some(bug)).expect("a detector");
            let effect = std::mem::take(&mut comment);
            list += &format!("\n{bug:?}:{effect}\n  caught by {}\n", first.name().replace('`', ""));
        }
    }

    if testkit::is_update() {
        std::fs::write(root.join(LIST), &list).expect("a writable list");
    }
    let listed = std::fs::read_to_string(root.join(LIST)).expect("the list");
    assert!(listed == list, "{LIST} is outdated: UPDATE=1 rewrites it");
}
