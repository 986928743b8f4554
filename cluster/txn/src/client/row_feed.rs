//! The changes of rows between two timestamps. Versions tell them key by key, so `SET id = 2` is a deletion under one key and an
//! insertion under another. This joins the two by their [forwarding entries](crate::forwarding).
//!
//! **Each version's old value is in exactly one change, and so is its new value.** A row is followed forwards from its old key, and
//! backwards from its new one, over the same entries.

use super::{Feed, TxnClient};
use crate::forwarding::{ARRIVAL, DEPARTURE, EXIT, entry_prefix};
use crate::txn::Isolation;
use base::api::changes::Change;
use base::layout::{FORWARDING_INDEX, PRIMARY_INDEX, index_span, table_of};
use base::{Key, KvResult, Span, Timestamp};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// A search for the first change in each span wants no more than that.
const PROBE_BYTES: u64 = 4 << 10;

/// The net effect of one commit on one row.
#[derive(Clone, Debug, Default)]
pub struct ChangedRow {
    pub ts: Timestamp,
    /// The key and the stored row before the commit, and after it. One at least is there.
    pub old: Option<(Key, Bytes)>,
    pub new: Option<(Key, Bytes)>,
    /// The commit has left no row under the old key.
    pub is_vacated: bool,
    /// The row has gone to another partition, where it counts as inserted.
    pub has_left: bool,
}

/// Reads the changed rows of some storages.
pub struct RowFeed {
    feed: Feed,
    client: TxnClient,
    /// The storages in which rows have moved.
    with_moves: BTreeSet<u32>,
}

/// Where the trail of a row ends within one commit.
#[derive(Clone, PartialEq, Eq)]
enum TrailEnd {
    At(Key),
    OtherPartition,
    /// It was deleted or inserted on the way.
    Nowhere,
}

impl TxnClient {
    /// Those of some storages that have a version in an index above one timestamp, and at or below another.
    pub async fn changed_storages(
        &self,
        (storages, index): (&BTreeSet<u32>, u16),
        after: Timestamp,
        upto: Timestamp,
    ) -> KvResult<BTreeSet<u32>> {
        let spans = storages.iter().map(|storage| index_span(*storage, index)).collect();
        let mut feed = self.feed(spans, after, upto).with_pages_of(PROBE_BYTES);
        let mut found = BTreeSet::new();
        while let Some(page) = feed.next().await? {
            found.extend(page.iter().filter_map(|change| table_of(&change.key)));
            if let Some(last) = found.last() {
                feed.pass(&index_span(*last, index));
            }
        }
        Ok(found)
    }

    /// `upto` must not lie above a draw of the oracle.
    pub async fn row_feed(
        &self,
        storages: &BTreeSet<u32>,
        after: Timestamp,
        upto: Timestamp,
    ) -> KvResult<RowFeed> {
        let with_moves = self.changed_storages((storages, FORWARDING_INDEX), after, upto).await?;
        let spans = storages.iter().map(|storage| index_span(*storage, PRIMARY_INDEX)).collect();
        let feed = self.feed(spans, after, upto).with_previous();
        Ok(RowFeed { feed, client: self.clone(), with_moves })
    }

    /// Follows the rows that some keys have before a commit to its end, or those that they have after it back to its beginning.
    async fn trail_ends(
        &self,
        mut keys: Vec<Key>,
        ts: Timestamp,
        is_forward: bool,
    ) -> KvResult<Vec<TrailEnd>> {
        let mut ends = vec![TrailEnd::Nowhere; keys.len()];
        // Each trail's place among the answers, and the step of its last move.
        let start = if is_forward { 0 } else { u64::MAX };
        let mut trails: Vec<(usize, u64)> = (0..keys.len()).map(|place| (place, start)).collect();

        while !trails.is_empty() {
            let entries = self.forwarding_entries(&keys, ts.prev(), ts).await?;
            let followed = std::mem::take(&mut trails).into_iter().zip(std::mem::take(&mut keys));
            for (((place, step), key), entries) in followed.zip(entries) {
                let next = match is_forward {
                    true => entries.into_iter().find(|entry| entry.time.1 > step),
                    false => entries.into_iter().rfind(|entry| entry.time.1 < step),
                };
                match next {
                    None => ends[place] = TrailEnd::At(key),
                    Some(entry) if entry.kind == if is_forward { DEPARTURE } else { ARRIVAL } => {
                        trails.push((place, entry.time.1));
                        keys.push(entry.other);
                    }
                    Some(entry) if entry.kind == EXIT => ends[place] = TrailEnd::OtherPartition,
                    Some(_) => {}
                }
            }
        }
        Ok(ends)
    }

    /// What the ends of trails hold at a timestamp, unless they are where they have begun.
    async fn moved_rows(
        &self,
        (keys, ends): (&[Key], &[TrailEnd]),
        at: Timestamp,
    ) -> KvResult<BTreeMap<Key, Bytes>> {
        let others = keys.iter().zip(ends).filter_map(|(key, end)| match end {
            TrailEnd::At(other) if other != key => Some(other.clone()),
            _ => None,
        });
        let others: Vec<Key> = others.collect();
        if others.is_empty() {
            return Ok(BTreeMap::new());
        }

        let mut txn = self.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        let rows = txn.get(&others).await?;
        Ok(others.into_iter().zip(rows).filter_map(|(key, row)| Some((key, row?))).collect())
    }

    /// Adds the changes for some versions of one commit. A row that has moved comes with its old key.
    async fn join_moves(
        &self,
        versions: Vec<Change>,
        ts: Timestamp,
        rows: &mut Vec<ChangedRow>,
    ) -> KvResult<()> {
        let keys: Vec<Key> = versions.iter().map(|version| version.key.clone()).collect();
        let destinations = self.trail_ends(keys.clone(), ts, true).await?;
        let origins = self.trail_ends(keys.clone(), ts, false).await?;
        let arrived = self.moved_rows((&keys, &destinations), ts).await?;
        let departed = self.moved_rows((&keys, &origins), ts.prev()).await?;

        for ((version, destination), origin) in versions.into_iter().zip(destinations).zip(origins)
        {
            let (here, mut row) = (TrailEnd::At(version.key.clone()), in_place(version));
            let has_come = match &origin {
                TrailEnd::At(_) if origin == here => row.old.is_some(),
                TrailEnd::At(key) => departed.contains_key(key),
                _ => false,
            };
            let inserted = row.new.take_if(|_| !has_come);
            if destination != here {
                row.has_left = destination == TrailEnd::OtherPartition;
                row.new = match destination {
                    TrailEnd::At(key) => arrived.get(&key).cloned().map(|value| (key, value)),
                    _ => None,
                };
            }

            rows.extend(row.old.is_some().then_some(row));
            if inserted.is_some() {
                rows.push(ChangedRow { ts, new: inserted, ..ChangedRow::default() });
            }
        }
        Ok(())
    }
}

impl RowFeed {
    /// The next rows, which may be none. They come storage by storage, and within a commit mostly in the order of their keys.
    pub async fn next(&mut self) -> KvResult<Option<Vec<ChangedRow>>> {
        let Some(versions) = self.feed.next().await? else { return Ok(None) };
        let mut rows = Vec::with_capacity(versions.len());
        let mut with_moves: BTreeMap<Timestamp, Vec<Change>> = BTreeMap::new();
        for version in versions {
            if table_of(&version.key).is_some_and(|storage| self.with_moves.contains(&storage)) {
                with_moves.entry(version.ts).or_default().push(version);
            } else if version.previous.is_some() || version.value.is_some() {
                rows.push(in_place(version));
            }
        }

        // One request tells which of many small commits have moved any of these rows.
        let moving = self.moving_commits(&with_moves).await?;
        for (ts, versions) in with_moves {
            if moving.contains(&ts) {
                self.client.join_moves(versions, ts, &mut rows).await?;
            } else {
                let changed = versions.into_iter().map(in_place);
                rows.extend(changed.filter(|row| row.old.is_some() || row.new.is_some()));
            }
        }
        Ok(Some(rows))
    }

    async fn moving_commits(
        &self,
        versions: &BTreeMap<Timestamp, Vec<Change>>,
    ) -> KvResult<BTreeSet<Timestamp>> {
        let mut commits = BTreeSet::new();
        let Some((first, last)) = versions.keys().next().zip(versions.keys().next_back()) else {
            return Ok(commits);
        };

        let keys = versions.values().flatten().map(|version| &version.key);
        let spans = keys.map(|key| Span::prefix(entry_prefix(key).into())).collect();
        let mut feed = self.client.feed(spans, first.prev(), *last);
        while let Some(entries) = feed.next().await? {
            commits.extend(entries.iter().map(|entry| entry.ts));
        }
        Ok(commits)
    }
}

fn in_place(Change { key, ts, value, previous }: Change) -> ChangedRow {
    ChangedRow {
        ts,
        is_vacated: value.is_none(),
        has_left: false,
        old: previous.map(|row| (key.clone(), row.0)),
        new: value.map(|row| (key, row.0)),
    }
}
