//! What commits have shown, as it is stored: a setting each, with the day on which it was last seen.

use base::codec::Blob;
use base::colocation::{ColumnRef, IndexRef};
use std::collections::BTreeMap;

const PREFIX: &str = ".colocation.";

/// A fact about a table, or about two columns or indexes, the lower one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Observation {
    /// A commit mostly has the same value in both.
    SameKey(ColumnRef, ColumnRef),
    /// They commit together without a common key.
    Affinity(IndexRef, IndexRef),
    /// The table has chunks. Most never do, and need no spans for them.
    LargeValues(u32),
}

/// Each with its day, counted from 1970.
pub type Observations = BTreeMap<Observation, u64>;

impl Observation {
    /// The name of its setting.
    pub(crate) fn name(self) -> String {
        match self {
            Observation::SameKey((a, b), (c, d)) => format!("{PREFIX}key.{a}.{b}.{c}.{d}"),
            Observation::Affinity((a, b), (c, d)) => format!("{PREFIX}affinity.{a}.{b}.{c}.{d}"),
            Observation::LargeValues(table) => format!("{PREFIX}chunks.{table}"),
        }
    }

    /// All that the settings hold.
    pub(crate) fn stored(settings: &BTreeMap<String, Blob>) -> Observations {
        let own = settings
            .range(PREFIX.to_owned()..)
            .map_while(|(name, day)| Some((name.strip_prefix(PREFIX)?, day)));
        own.filter_map(|(name, day)| {
            Some((Observation::parse(name)?, std::str::from_utf8(day).ok()?.parse().ok()?))
        })
        .collect()
    }

    pub(super) fn tables(self) -> [u32; 2] {
        match self {
            Observation::SameKey((one, _), (other, _))
            | Observation::Affinity((one, _), (other, _)) => [one, other],
            Observation::LargeValues(table) => [table; 2],
        }
    }

    fn parse(name: &str) -> Option<Observation> {
        let (kind, numbers) = name.split_once('.')?;
        let numbers: Vec<u32> =
            numbers.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        match (kind, &numbers[..]) {
            ("key", &[a, b, c, d]) => Some(Observation::SameKey((a, b), (c, d))),
            ("affinity", &[a, b, c, d]) => {
                Some(Observation::Affinity((a, b.try_into().ok()?), (c, d.try_into().ok()?)))
            }
            ("chunks", &[table]) => Some(Observation::LargeValues(table)),
            _ => None,
        }
    }
}
