//! One node stays sick, and the others keep four fifths of their rate. Seeds take turns at the faults and roles.

use crate::{caught, has_usual_seeds, on_all_cores};
use sim::LastingFault::{self, NoWayFromOne, NoWayOut, SlowNetwork};
use sim::Role;

const PERCENT_MIN: u64 = 80;

/// The cases of a run that names no seeds.
const SAMPLE: [(LastingFault, Role); 3] =
    [(NoWayOut, Role::Leader), (NoWayFromOne, Role::Leader), (SlowNetwork, Role::Follower)];

#[test]
fn seeds_with_a_lasting_fault() {
    let cases = if has_usual_seeds() { SAMPLE.to_vec() } else { LastingFault::cases() };
    let all = LastingFault::cases();
    let case_of = |seed: u64| all[seed as usize % all.len()];
    let seeds =
        testkit::seeds(1..1 + all.len() as u64).filter(|seed| cases.contains(&case_of(*seed)));

    let failures = on_all_cores(seeds, |seed| {
        let (fault, role) = case_of(seed);
        let shares = caught(|| sim::run_lasting_fault(seed, fault, role)).flatten();
        let found = format!("seed {seed}, {fault:?} as {role:?}: {shares:?}");
        eprintln!("{found}");
        (!shares.is_ok_and(|shares| shares.values().all(|share| *share >= PERCENT_MIN)))
            .then_some(found)
    });
    let failures: Vec<String> = failures.into_iter().flatten().collect();
    assert!(failures.is_empty(), "{failures:#?}");
}
