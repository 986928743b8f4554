//! Learns from runs at the gateway which key tells where a transaction's rows are.

use super::arguments::{Argument, Call, Source};
use crate::state::guc::Guc;
use base::codec::Direction;
use base::layout::{PRIMARY_INDEX, index_prefix, split_key};
use base::{Key, NodeId, RangeId};
use catalog::CatalogSnapshot;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use txn::{Access, Footprint, Router};
use types::{Settings, SqlType};

/// Most indexes of a run whose keys are compared with its arguments.
const INDEXES_MAX: usize = 16;

/// The first key column of an index.
#[derive(Clone, Copy, Debug, PartialEq)]
struct LeadingColumn {
    index: (u32, u16),
    ty: SqlType,
    /// With its collation.
    key_type: SqlType,
    direction: Direction,
    /// Its hash buckets.
    buckets: u8,
}

impl LeadingColumn {
    fn of(catalog: &CatalogSnapshot, (storage, id): (u32, u16)) -> Option<LeadingColumn> {
        let table =
            catalog.table_by_storage(storage).filter(|table| table.scattered_over(id, 1) == 0)?;
        let first = if id == PRIMARY_INDEX {
            table.key.first()?
        } else {
            table.index(id)?.columns.first()?
        };
        let (ty, key_type) =
            (table.column(first.column)?.ty, catalog::layout::key_type(table, first).ok()?);
        Some(LeadingColumn {
            index: (storage, id),
            ty,
            key_type,
            direction: first.direction,
            buckets: table.buckets(id),
        })
    }

    fn key(&self, argument: &Argument, settings: &Settings) -> Option<Key> {
        let value = argument.to_datum(self.ty, settings)?;
        let mut key = index_prefix(self.index.0, self.index.1);
        types::key::put(&value, self.key_type, self.direction, &mut key);
        catalog::buckets::insert_bucket(self.buckets, &mut key);
        Some(key.into())
    }
}

/// An argument that was the first column of so many requests.
#[derive(Debug)]
struct Candidate {
    source: Source,
    column: LeadingColumn,
    requests: usize,
}

/// The keys that would have led all observed runs to their data, the best first.
#[derive(Debug)]
pub(crate) struct Route {
    candidates: Vec<Candidate>,
    /// A key of the last run, if all had their data in this place.
    fixed: Option<(Key, (RangeId, NodeId))>,
    pub writes: bool,
    /// Its commits cross ranges wherever they run.
    pub is_distributed: bool,
}

fn place_of(router: &Router, key: &Key) -> Option<(RangeId, NodeId)> {
    let route = router.cached(key)?;
    Some((route.descriptor.range, route.leader?))
}

/// The node that has got at least two of the requests, and half of all.
fn busiest(places: &[(RangeId, NodeId)]) -> Option<NodeId> {
    let mut counts = BTreeMap::<NodeId, usize>::new();
    places.iter().for_each(|(_, node)| *counts.entry(*node).or_default() += 1);
    let (node, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    (count >= 2 && count * 2 >= places.len()).then_some(node)
}

impl Route {
    /// That of one run; `None` if no node would have saved a request.
    pub(crate) fn of_run(
        footprint: &Footprint,
        arguments: &[(Source, Argument)],
        (router, catalog, settings): (&Router, &CatalogSnapshot, &Settings),
    ) -> Option<Route> {
        let requests = (!footprint.is_bulk).then_some(&footprint.requests)?;
        let places: Vec<_> = requests
            .iter()
            .map(|(_, keys)| place_of(router, keys.first()?))
            .collect::<Option<_>>()?;
        let node = busiest(&places)?;

        // The ticket has to lie in a range that is written anyway.
        let placed = || requests.iter().zip(&places);
        let is_write = |access: Access| matches!(access, Access::Commit | Access::Prewrite);
        let written: Vec<RangeId> =
            placed().filter(|(request, _)| is_write(request.0)).map(|(_, place)| place.0).collect();
        let suits = |(range, leader): (RangeId, NodeId)| {
            leader == node && (written.is_empty() || written.contains(&range))
        };

        let (mut indexes, mut fixed) = (BTreeMap::<(u32, u16), Vec<&Key>>::new(), None);
        for ((access, keys), place) in placed().filter(|(_, place)| suits(**place)) {
            if fixed.is_none() || is_write(*access) {
                fixed = Some((Key::copy_from(&keys[0]), *place));
            }
            for key in keys {
                let Some((storage, id, _)) = split_key(key) else { continue };
                indexes.entry((storage, id)).or_default().push(key);
            }
        }

        let mut candidates = Vec::new();
        for (index, keys) in indexes.iter().take(INDEXES_MAX) {
            let Some(column) = LeadingColumn::of(catalog, *index) else { continue };
            for (source, argument) in arguments {
                let Some(prefix) = column.key(argument, settings) else { continue };
                let requests = keys.iter().filter(|key| key.starts_with(&prefix)).count();
                if requests > 0 && place_of(router, &prefix).is_some_and(suits) {
                    candidates.push(Candidate { source: source.clone(), column, requests });
                }
            }
        }

        let is_distributed = requests.iter().any(|(access, _)| *access == Access::Prewrite);
        Some(Route { candidates, fixed: Some(fixed?), writes: !written.is_empty(), is_distributed })
    }

    /// What it has in common with that of earlier runs.
    pub(crate) fn intersect(mut self, earlier: &Route) -> Option<Route> {
        self.writes |= earlier.writes;
        self.is_distributed |= earlier.is_distributed;
        let needs_range = self.writes && !self.is_distributed;
        self.fixed = self.fixed.take().filter(|(_, own)| {
            earlier.fixed.as_ref().is_some_and(|(_, other)| {
                if needs_range { own.0 == other.0 } else { own.1 == other.1 }
            })
        });

        self.candidates.retain(|own| {
            earlier
                .candidates
                .iter()
                .any(|other| other.column == own.column && other.source == own.source)
        });

        // A tenant begins the keys of many indexes.
        let mut totals = BTreeMap::<Source, usize>::new();
        self.candidates
            .iter()
            .for_each(|own| *totals.entry(own.source.clone()).or_default() += own.requests);
        self.candidates.sort_by_cached_key(|own| {
            (Reverse(totals[&own.source]), own.source.clone(), Reverse(own.requests))
        });
        (self.fixed.is_some() || !self.candidates.is_empty()).then_some(self)
    }

    /// Forgets all candidates but the best.
    pub(crate) fn settle(&mut self) {
        self.candidates.truncate(1);
        self.candidates.shrink_to_fit();
    }

    /// The routing key of a run.
    pub(crate) fn key(&self, calls: &[Call<'_>], guc: &Guc) -> Option<Key> {
        match self.candidates.first() {
            Some(best) => best.column.key(&best.source.find(calls, guc)?, &guc.derived().types),
            None => self.fixed.as_ref().map(|(key, _)| key.clone()),
        }
    }
}
