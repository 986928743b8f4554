//! Which search keys the rows have that a condition may hold for.

use std::collections::BTreeSet;

/// A set of rows, described by search keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Search {
    /// All rows, also those without any key.
    Everything,
    /// Those with this key.
    Key(Vec<u8>),
    /// Those with a key from one to another. Keys that begin with the last one are among them;
    /// without it there is no upper end.
    Range(Vec<u8>, Option<Vec<u8>>),
    /// Those that are in at least so many of these sets.
    Some(usize, Vec<Search>),
}

impl Search {
    /// No row.
    pub const NOTHING: Search = Search::Some(1, Vec::new());

    /// True when no row can match.
    pub fn is_nothing(&self) -> bool {
        matches!(self, Search::Some(least, parts) if *least > parts.len())
    }

    /// Rows that are in all of these sets.
    pub fn all(parts: impl IntoIterator<Item = Search>) -> Search {
        let mut kept: Vec<Search> = Vec::new();
        for part in parts {
            match part {
                // A part for which the index has no answer does not limit the others.
                Search::Everything => {}
                nothing if nothing.is_nothing() => return Search::NOTHING,
                Search::Some(least, inner) if least == inner.len() => kept.extend(inner),
                part => kept.push(part),
            }
        }
        Search::least(kept.len(), without_repeated(kept))
    }

    /// Rows that are in one of these sets.
    pub fn any(parts: impl IntoIterator<Item = Search>) -> Search {
        let mut kept: Vec<Search> = Vec::new();
        for part in parts {
            match part {
                // If one part may be true for any row, the index cannot help.
                Search::Everything => return Search::Everything,
                nothing if nothing.is_nothing() => {}
                Search::Some(1, inner) => kept.extend(inner),
                part => kept.push(part),
            }
        }
        Search::least(1, without_repeated(kept))
    }

    /// Rows with at least so many of these keys.
    pub fn keys(least: usize, keys: Vec<Vec<u8>>) -> Search {
        Search::least(least, without_repeated(keys.into_iter().map(Search::Key).collect()))
    }

    fn least(least: usize, mut parts: Vec<Search>) -> Search {
        match (least, parts.len()) {
            (0, _) => Search::Everything,
            (_, 0) => Search::NOTHING,
            (_, 1) => parts.remove(0),
            (least, count) => Search::Some(least.min(count), parts),
        }
    }
}

fn without_repeated(parts: Vec<Search>) -> Vec<Search> {
    if parts.len() < 2 {
        return parts;
    }
    let mut seen = BTreeSet::new();
    let are_first: Vec<bool> = parts.iter().map(|part| seen.insert(part)).collect();
    parts
        .into_iter()
        .zip(are_first)
        .filter_map(|(part, is_first)| is_first.then_some(part))
        .collect()
}
