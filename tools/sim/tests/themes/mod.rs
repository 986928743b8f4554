//! The seeds of each theme. The long runs find these tests by the `seeds_with` in their names.

use crate::run_seeds;
use sim::Theme::*;
use sim::{Scenario, Themes};
use std::ops::Range;

const USUAL: Range<u64> = 1..7;

/// Skips the scenarios without SQL. It takes no later seeds instead, since the next unit of a long run has those.
fn sql_seeds(usual: Range<u64>) -> impl Iterator<Item = u64> + Send {
    testkit::seeds(usual).filter(|seed| Scenario::of(*seed).has_sql())
}

#[test]
fn seeds_with_mixed_themes() {
    run_seeds(Themes::mix, testkit::seeds(1..7), &[]);
}

#[test]
fn seeds_with_no_fault() {
    run_seeds(|_| Faultless.into(), testkit::seeds(2..5), &[]);
}

#[test]
fn seeds_with_lone_crashes() {
    const BESIDE: [sim::Theme; 4] = [Plain, HotRows, ForeignKeys, Delegation];
    let themes = |seed: u64| Themes::of(&[LoneCrashes, BESIDE[seed as usize / 5 % BESIDE.len()]]);
    run_seeds(themes, sql_seeds(2..10), &[]);
}

#[test]
fn seeds_with_foreign_keys_and_no_fault() {
    let expected = ["child and parent done", "crossed check done"];
    run_seeds(|_| Themes::of(&[ForeignKeys, Faultless]), sql_seeds(2..4), &expected);
}

#[test]
fn seeds_with_spilled_prepared_transactions_in_a_recovery() {
    run_seeds(|_| Themes::of(&[ForeignKeys, Spills, Prepared, Recovery]), sql_seeds(2..4), &[]);
}

#[test]
fn seeds_with_a_rolling_upgrade() {
    run_seeds(|_| Upgrade.into(), testkit::seeds(1..9), &["upgrade done"]);
}

#[test]
fn seeds_with_spilled_prepared_transactions_in_an_upgrade() {
    run_seeds(|_| Themes::of(&[Upgrade, Spills, Prepared]), testkit::seeds(1..6), &[]);
}

#[test]
fn seeds_with_placement() {
    run_seeds(|_| Placement.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_regions() {
    let expected = ["lost region done", "pinned row done", "pinned storage done", "register done"];
    run_seeds(|_| Regions.into(), sql_seeds(2..8), &expected);
}

#[test]
fn seeds_with_sick_disks() {
    let expected = ["full done", "stalled done"];
    run_seeds(|_| SickDisks.into(), testkit::seeds(1..9), &expected);
}

#[test]
fn seeds_with_detours() {
    run_seeds(|_| Detours.into(), testkit::seeds(1..4), &[]);
}

#[test]
fn seeds_with_damage() {
    run_seeds(|_| Damage.into(), testkit::seeds(1..4), &["damage done"]);
}

#[test]
fn seeds_with_a_recovery() {
    let expected =
        ["recovery without loss done", "recovery with loss done", "interrupted recovery done"];
    run_seeds(|_| Recovery.into(), testkit::seeds(1..11), &expected);
}

#[test]
fn seeds_with_jobs() {
    run_seeds(|_| Jobs.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_spills() {
    let expected = ["rollback of spills done", "row of a writing fragment done"];
    run_seeds(|_| Spills.into(), testkit::seeds(USUAL), &expected);
}

#[test]
fn seeds_with_prepared_transactions() {
    run_seeds(|_| Prepared.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_delegation() {
    let expected = ["payment done", "delegation done", "delegation unknown"];
    run_seeds(|_| Delegation.into(), sql_seeds(2..10), &expected);
}

#[test]
fn seeds_with_joins() {
    let expected = [
        "join done",
        "join of own writes done",
        "charge done",
        "rows sent by tasks done",
        "task retry done",
    ];
    run_seeds(|_| Joins.into(), sql_seeds(2..4), &expected);
}

#[test]
fn seeds_with_large_values() {
    let themes = |seed: u64| {
        let beside = [Plain, Spills, Faultless, Placement, Ddl];
        Themes::of(&[LargeValues, beside[seed as usize % beside.len()]])
    };
    run_seeds(themes, sql_seeds(2..9), &["document done"]);
}

#[test]
fn seeds_with_garbage_collection() {
    const BESIDE: [sim::Theme; 4] = [Plain, Spills, Faultless, Placement];
    let themes = |seed: u64| Themes::of(&[Garbage, BESIDE[seed as usize % BESIDE.len()]]);
    run_seeds(themes, testkit::seeds(2..6), &["old snapshot done", "vacuum done"]);
}

#[test]
fn seeds_with_temporary_tables() {
    run_seeds(|_| TemporaryTables.into(), sql_seeds(2..5), &["temporary row done"]);
}

#[test]
fn seeds_with_slots() {
    run_seeds(|_| Slots.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_hot_rows() {
    run_seeds(|_| HotRows.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_cached_tables() {
    let expected = [
        "beside a copy done",
        "beside a revocation done",
        "price change done",
        "product change done",
        "sale done",
    ];
    run_seeds(|_| CachedTables.into(), sql_seeds(2..10), &expected);
}

#[test]
fn seeds_with_colocation() {
    let expected = ["colocated by key done", "aligned done", "entry done", "restore done"];
    // With its many ranges and copies, a seed costs as much as four others.
    run_seeds(|_| Colocation.into(), sql_seeds(2..15).step_by(4), &expected);
}

#[test]
fn seeds_with_ddl() {
    run_seeds(|_| Ddl.into(), testkit::seeds(USUAL), &[]);
}

#[test]
fn seeds_with_non_voters() {
    const BESIDE: [sim::Theme; 5] = [Plain, Placement, Faultless, Recovery, HotRows];
    let themes = |seed: u64| Themes::of(&[NonVoters, BESIDE[seed as usize / 2 % BESIDE.len()]]);
    let expected = ["new non-voter done", "removed non-voter done", "promoted non-voter done"];
    run_seeds(themes, testkit::seeds(1..9), &expected);
}
