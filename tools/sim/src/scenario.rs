//! The workloads of a run. With a few of them at a time, their transactions meet often enough.

use crate::trap::{Aim, Moment, Step};
use crate::workload::{bank, bulk, counter, duty, ledger, lists, row_key, spill, tags};
use base::Key;
use base::layout::{PRIMARY_INDEX, index_prefix};
use catalog::layout::{CHANGE_TABLE, FENCE_TABLE};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

/// What the clients of a run do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// All workloads on keys and values.
    Mixed,
    /// Those at SERIALIZABLE alone.
    Serializable,
    /// SQL: foreign keys and savepoints.
    References,
    /// SQL: DDL beside writers.
    Schema,
    /// SQL: advisory locks, table locks and row locks as mutexes.
    Locks,
}

impl Scenario {
    /// All of them.
    pub const ALL: [Scenario; 5] = [
        Scenario::Mixed,
        Scenario::Serializable,
        Scenario::References,
        Scenario::Schema,
        Scenario::Locks,
    ];

    /// That of a seed: they take turns.
    pub fn of(seed: u64) -> Scenario {
        Scenario::ALL[seed as usize % Scenario::ALL.len()]
    }

    /// True if the nodes serve SQL.
    pub fn has_sql(self) -> bool {
        !matches!(self, Scenario::Mixed | Scenario::Serializable)
    }

    /// The moments at which the commits of these workloads are most exposed.
    pub(crate) fn aims(self) -> &'static [Aim] {
        use Moment::{Answered, Delayed, Sending, UnderWay};

        match self {
            Scenario::Mixed => {
                &[(Step::Prewrite, Delayed), (Step::Decision, Sending), (Step::Read, Delayed)]
            }
            Scenario::Serializable => {
                &[(Step::Staging, Delayed), (Step::Refresh, Answered), (Step::OnePhase, Delayed)]
            }
            Scenario::References => &[
                (Step::Prewrite, Delayed),
                (Step::Prewrite, Delayed),
                (Step::Resolve, Sending),
                (Step::MovedStaging, Answered),
            ],
            Scenario::Schema => &[
                (Step::OnePhase, Sending),
                (Step::OnePhase, UnderWay),
                (Step::Draw, Sending),
                (Step::Staging, Sending),
            ],
            Scenario::Locks => {
                &[(Step::OnePhase, UnderWay), (Step::Draw, Sending), (Step::Lock, Answered)]
            }
        }
    }

    /// Keys at which a split separates rows that transactions use together. `tables`: the storage of
    /// the SQL tables.
    pub(crate) fn split_keys(self, tables: &[u32], rng: &mut ChaCha8Rng) -> Vec<Key> {
        let lists = (0..lists::LISTS).map(|list| row_key(lists::TABLE, list));
        let duty = row_key(duty::TABLE, 2);
        match self {
            Scenario::Serializable => lists.chain([duty]).collect(),
            Scenario::Mixed => vec![
                // Not account 0: a split in front of it would separate no accounts.
                row_key(bank::TABLE, rng.random_range(1..bank::ACCOUNTS)),
                row_key(counter::TABLE, rng.random_range(0..counter::COUNTERS)),
                // The ledger uses row numbers of 31 bits.
                row_key(ledger::TABLE, rng.random::<u32>() >> 1),
                row_key(ledger::COPIES, rng.random::<u32>() >> 1),
                duty,
                row_key(bulk::TABLE, rng.random_range(0..bulk::ROWS)),
                row_key(tags::TABLE, rng.random_range(0..tags::ROWS)),
                tags::entry(i64::from(rng.random_range(0..tags::TAGS)), 0),
                row_key(lists::TABLE, rng.random_range(0..lists::LISTS)),
                row_key(spill::TABLE, rng.random_range(1..spill::ROWS)),
            ],
            Scenario::References | Scenario::Schema | Scenario::Locks => {
                let system = [FENCE_TABLE, CHANGE_TABLE][rng.random_range(0..2)];
                let starts = tables.iter().chain([&system]).map(|table| (*table, PRIMARY_INDEX));
                let indexes = tables.last().map(|table| (*table, PRIMARY_INDEX + 1));
                starts
                    .chain(indexes)
                    .map(|(table, index)| index_prefix(table, index).into())
                    .collect()
            }
        }
    }
}
