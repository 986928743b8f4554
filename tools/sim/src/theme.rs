//! What a run is about, and which themes go together.

use crate::scenario::Scenario;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// What happens to the cluster besides faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Theme {
    /// Nothing: it keeps its programs, and only the nemeses move replicas.
    Plain,
    /// A rolling upgrade from the previous release.
    Upgrade,
    /// It places its replicas by itself, and nodes are drained or lost.
    Placement,
    /// The same in three distant regions, which are cut off now and then. Some tables are pinned to two of them.
    Regions,
    /// Jobs read the feed: a mirror of some keys, or backups and restores.
    Jobs,
    /// Transfers and sessions turn their writes into intents as early as they can.
    Spills,
    /// Transactions are prepared, and ended much later through any node.
    Prepared,
    /// Sessions queue for one row, whose lock passes at proposal, and sum a table by its column blocks.
    HotRows,
    /// DDL strikes all the time, while snapshots, row locks and foreign key checks stay open.
    Ddl,
    /// A replication slot reads the change logs of the sessions.
    Slots,
    /// Nodes read a table from their copies, and writers revoke those now and then.
    CachedTables,
    /// Most sessions work on a temporary table.
    TemporaryTables,
    /// Placement regroups the tables of tenants, beside DDL, backups and a slot.
    Colocation,
    /// Sessions send whole transactions, which other nodes run.
    Delegation,
    /// Joins run as tasks on all nodes, beside writers and splits.
    Joins,
    /// Non-voting replicas come, go and are promoted.
    NonVoters,
    /// Disks fill and stall.
    SickDisks,
    /// Nodes probe each other, relay requests, and refuse the leases of those that nobody reaches.
    Detours,
    /// Stores lose spans of entries, and are repaired.
    Damage,
    /// Nodes are lost beside splits, merges and moves, and the cluster is recovered.
    Recovery,
    /// Sessions insert a child and update its parent, or a parent that others refer to.
    ForeignKeys,
    /// Values of a few bytes are stored out of line.
    LargeValues,
    /// The same with old snapshots, while garbage is collected early, and as in large ranges.
    Garbage,
    /// Ranges split, merge and move, but nothing fails and no client cancels. So each error needs another cause.
    Faultless,
    /// The same, except that one node at a time crashes. That is no cause of an error on the others.
    LoneCrashes,
    /// One node stays sick. The last one is a reader, and the loops that deal with such faults run as in the server.
    LastingFault,
}

impl Theme {
    /// Those that bring their own workload in SQL. The first that a run has counts.
    pub(crate) const WITH_WORKLOAD: [Theme; 11] = [
        Theme::Garbage,
        Theme::LargeValues,
        Theme::ForeignKeys,
        Theme::CachedTables,
        Theme::Delegation,
        Theme::Colocation,
        Theme::Joins,
        Theme::Slots,
        Theme::HotRows,
        Theme::Ddl,
        Theme::Prepared,
    ];
}

/// A mix has one theme of each list: the workload, what the cluster goes through, how transactions write and commit,
/// and what else there is. [`Theme::LastingFault`] and [`Theme::LoneCrashes`] are missing: they bear no other trouble beside them.
const DIMENSIONS: [&[Theme]; 5] = [
    &[
        Theme::Plain,
        Theme::ForeignKeys,
        Theme::ForeignKeys,
        Theme::CachedTables,
        Theme::Delegation,
        Theme::Joins,
        Theme::Slots,
        Theme::HotRows,
        Theme::Ddl,
        Theme::Jobs,
        Theme::LargeValues,
        Theme::Garbage,
        Theme::Colocation,
    ],
    &[
        Theme::Plain,
        Theme::Faultless,
        Theme::Faultless,
        Theme::Placement,
        Theme::SickDisks,
        Theme::Recovery,
        Theme::Upgrade,
        Theme::Damage,
    ],
    &[Theme::Plain, Theme::Spills],
    &[Theme::Plain, Theme::Prepared],
    &[Theme::Plain, Theme::Plain, Theme::NonVoters, Theme::TemporaryTables, Theme::Detours],
];

/// The themes of one run. Unused places hold [`Theme::Plain`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Themes([Theme; DIMENSIONS.len()]);

impl From<Theme> for Themes {
    fn from(theme: Theme) -> Themes {
        Themes::of(&[theme])
    }
}

impl Themes {
    /// Up to five.
    pub fn of(themes: &[Theme]) -> Themes {
        let mut all = [Theme::Plain; DIMENSIONS.len()];
        all[..themes.len()].copy_from_slice(themes);
        Themes(all)
    }

    /// Two or more, drawn from the seed.
    pub fn mix(seed: u64) -> Themes {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        loop {
            let mix = Themes(DIMENSIONS.map(|all| all[rng.random_range(0..all.len())]));
            let count = mix.0.iter().filter(|theme| **theme != Theme::Plain).count();
            if count > 1 && mix.can_be_checked(Scenario::of(seed)) {
                return if seed.is_multiple_of(2) {
                    mix.across_regions(Scenario::of(seed))
                } else {
                    mix
                };
            }
        }
    }

    /// Rules need SQL, and a colocated cluster has nodes with other roles.
    fn across_regions(self, scenario: Scenario) -> Themes {
        let fits = scenario.has_sql() && !self.has(Theme::Colocation);
        Themes(self.0.map(|own| if fits && own == Theme::Placement { Theme::Regions } else { own }))
    }

    fn can_be_checked(self, scenario: Scenario) -> bool {
        // The checks of jobs, and the transaction manager of the workloads on keys, allow for no loss.
        let needs_all_commits = self.has_jobs() || self.has(Theme::Prepared) && !scenario.has_sql();
        // Restored copies are compared by the tables of the scenario's own workload.
        let lacks_tables =
            self.has(Theme::Jobs) && self.has(Theme::Prepared) && scenario == Scenario::References;
        // Tenants are tables.
        let lacks_sql = self.has(Theme::Colocation) && !scenario.has_sql();
        !(lacks_sql || lacks_tables || needs_all_commits && self.has(Theme::Recovery))
    }

    pub(crate) fn has(self, theme: Theme) -> bool {
        self.0.contains(&theme)
            || theme == Theme::Placement && self.0.contains(&Theme::Regions)
            || theme == Theme::Faultless && self.0.contains(&Theme::LoneCrashes)
    }

    /// [`Theme::Plain`] if it has none of them.
    pub(crate) fn first_of(self, themes: &[Theme]) -> Theme {
        themes.iter().copied().find(|theme| self.has(*theme)).unwrap_or(Theme::Plain)
    }

    /// True if the cluster splits, merges and moves its ranges by itself.
    pub(crate) fn places(self) -> bool {
        self.has(Theme::Placement) || self.has(Theme::Colocation)
    }

    /// True if jobs run.
    pub(crate) fn has_jobs(self) -> bool {
        self.has(Theme::Jobs) || self.has(Theme::Colocation)
    }

    /// True if sessions commit in two steps.
    pub(crate) fn prepares(self) -> bool {
        self.has(Theme::Prepared) || self.has(Theme::CachedTables)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_theme_is_in_some_mix() {
        let variants =
            include_str!("theme.rs").lines().skip_while(|line| *line != "pub enum Theme {");
        let names = variants
            .take_while(|line| *line != "}")
            .filter_map(|line| line.trim().strip_suffix(','));
        let mixed: Vec<String> = (0..500)
            .flat_map(|seed| Themes::mix(seed).0)
            .map(|theme| format!("{theme:?}"))
            .collect();
        let missing: Vec<&str> =
            names.filter(|name| !mixed.iter().any(|own| own == name)).collect();
        assert_eq!(missing, ["LoneCrashes", "LastingFault"]);
    }
}
