//! Forms groups and affinity sets from the tables and the observations. Options go before foreign keys, and those before commits.

use super::classes::Classes;
use super::{Observation, Observations};
use base::colocation::{
    AffinitySet, ColumnRef, Group, IndexRef, LeadingColumn, Member, Membership, NewIndex,
    TableKeys, TableOption, system_span,
};
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX, index_span, table_span};
use base::{Span, SpanSet};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Each member is a span in every range of its group, so more of them form several groups.
const MEMBERS_MAX: usize = 1024;

const BY_OPTION: &str = "table option";

/// What belongs together.
#[derive(Debug, Default)]
pub(crate) struct Grouping {
    /// Those with more than one index.
    pub(super) sets: Arc<[AffinitySet]>,
    /// By storage and number.
    pub(super) indexes: BTreeMap<(u32, u16), IndexView>,
    /// Groups are numbered. Indexes that are to be left alone have none.
    pub(super) group_of: BTreeMap<IndexRef, usize>,
    /// The groups that an option names, each with the rows of such a table.
    pub(super) declared: BTreeMap<usize, IndexRef>,
    /// The groups that are in an affinity set, each with the first group of that.
    pub(super) set_of: BTreeMap<usize, usize>,
    pub(super) columns: Columns,
    /// The keys of all indexes and of the system tables.
    pub(super) known: SpanSet,
    /// The keys of the databases that prefer a zone.
    pub(super) zones: BTreeMap<String, SpanSet>,
    groups: Vec<Vec<(u32, u16)>>,
    /// The last group of each class of columns, family of types and tablespace.
    open: BTreeMap<(ColumnRef, u32, u32), usize>,
}

/// An index.
#[derive(Debug)]
pub(super) struct IndexView {
    pub(super) name: IndexRef,
    pub(super) key: Option<LeadingColumn>,
    /// Why it is left alone, if it is.
    exemption: Option<&'static str>,
    /// No group or set spans two.
    tablespace: u32,
}

impl Grouping {
    pub(crate) fn of(tables: &[TableKeys], observations: &Observations) -> Grouping {
        let mut grouping = Grouping {
            columns: Columns::of(tables, observations),
            zones: zones(tables),
            ..Grouping::default()
        };
        for table in tables {
            let tablespace = table.tablespace.0;
            for &(index, key) in &table.indexes {
                let exemption = (table.option == TableOption::Off).then_some(BY_OPTION);
                let exemption =
                    exemption.or(table.spread.contains(&index).then_some("hash buckets"));
                grouping.indexes.insert(
                    (table.storage, index),
                    IndexView { name: (table.oid, index), key, exemption, tablespace },
                );

                // The keys of chunks begin like those of their rows.
                if index == PRIMARY_INDEX
                    && observations.contains_key(&Observation::LargeValues(table.oid))
                {
                    let chunks =
                        IndexView { name: (table.oid, CHUNK_INDEX), key, exemption, tablespace };
                    grouping.indexes.insert((table.storage, CHUNK_INDEX), chunks);
                }
            }
        }

        let spans = grouping.indexes.keys().map(|(storage, index)| index_span(*storage, *index));
        grouping.known = spans.chain([system_span()]).collect();
        grouping.form_groups();
        grouping.find_affinities(tables, observations);
        grouping.add_own_indexes();
        grouping.form_sets();
        grouping
    }

    fn form_groups(&mut self) {
        let mut open: BTreeMap<(ColumnRef, u32, u32), usize> = BTreeMap::new();
        for (place, index) in self.indexes.iter().filter(|(_, index)| index.exemption.is_none()) {
            let class = index.key.map(|key| {
                (
                    self.columns.classes.root((index.name.0, key.column)),
                    key.family,
                    index.tablespace,
                )
            });
            let found = class.and_then(|class| open.get(&class).copied());
            let group = found
                .filter(|group| self.groups[*group].len() < MEMBERS_MAX)
                .unwrap_or(self.groups.len());
            if group == self.groups.len() {
                self.groups.push(Vec::new());
                open.extend(class.map(|class| (class, group)));
            }

            self.groups[group].push(*place);
            self.group_of.insert(index.name, group);
        }
        self.open = open;
    }

    /// The members of the group that an index will join.
    pub(super) fn group_for(&mut self, new: &NewIndex) -> Option<Vec<(u32, u16)>> {
        let rows = self.indexes.get(&(new.storage, PRIMARY_INDEX))?;
        let (column, is_off) = ((rows.name.0, new.key.column), rows.exemption == Some(BY_OPTION));
        let class = (self.columns.classes.root(column), new.key.family, rows.tablespace);

        // A class with too many members has several groups, by the order of their keys.
        let sibling =
            self.indexes.range((new.storage, 0)..(new.storage, new.index)).rfind(|(_, own)| {
                own.key
                    .is_some_and(|key| (key.column, key.family) == (new.key.column, new.key.family))
            });
        let group =
            sibling.and_then(|(_, own)| self.group_of.get(&own.name)).or(self.open.get(&class));
        group.filter(|_| !is_off).map(|group| self.groups[*group].clone())
    }

    fn find_affinities(&mut self, tables: &[TableKeys], observations: &Observations) {
        // Tables with one name and no common key can only be kept together as a whole.
        let (mut pairs, mut firsts) = (Vec::new(), BTreeMap::new());
        for table in tables {
            let rows = (table.oid, PRIMARY_INDEX);
            if let (TableOption::Group(name), Some(&group)) =
                (&table.option, self.group_of.get(&rows))
            {
                self.declared.entry(group).or_insert(rows);
                let first =
                    *firsts.entry((table.database, name, table.tablespace.0)).or_insert(group);
                pairs.extend((first != group).then_some((first, group)));
            }
        }

        let undeclared = |index: &IndexRef| {
            self.group_of.get(index).copied().filter(|group| !self.declared.contains_key(group))
        };
        for observation in observations.keys() {
            if let Observation::Affinity(one, other) = observation {
                pairs.extend(undeclared(one).zip(undeclared(other)));
            }
        }

        let tablespace = |group: &usize| self.indexes[&self.groups[*group][0]].tablespace;
        pairs.retain(|(one, other)| tablespace(one) == tablespace(other));

        let mut sets = Classes::default();
        for (one, other) in &pairs {
            sets.unite(*one, *other);
        }
        self.set_of = pairs
            .into_iter()
            .flat_map(|(one, other)| [one, other])
            .map(|group| (group, sets.root(group)))
            .collect();
    }

    /// Rows in a set bring the indexes that share a group with no other table. However seldom those are written, each lookup
    /// goes on to the rows.
    fn add_own_indexes(&mut self) {
        for (&(table, _), &group) in &self.group_of {
            let rows = self.group_of.get(&(table, PRIMARY_INDEX));
            let Some(&set) = rows.and_then(|rows| self.set_of.get(rows)) else { continue };
            let members = &self.groups[group];
            if members[0].0 == members[members.len() - 1].0 {
                self.set_of.entry(group).or_insert(set);
            }
        }
    }

    fn form_sets(&mut self) {
        let mut sets: BTreeMap<usize, AffinitySet> = BTreeMap::new();
        for (group, places) in self.groups.iter().enumerate() {
            let first = self.set_of.get(&group).copied();
            if first.is_none() && places.len() == 1 {
                continue;
            }

            let member = |&(storage, index): &(u32, u16)| {
                let next = self.indexes.range((storage, index)..).nth(1);
                let gap_end = next.map_or_else(
                    || table_span(storage).end,
                    |(next, _)| index_span(next.0, next.1).start,
                );
                Member {
                    storage,
                    index,
                    key: self.indexes[&(storage, index)].key.filter(|_| places.len() > 1),
                    gap_end,
                }
            };
            let set = sets
                .entry(first.unwrap_or(group))
                .or_insert(AffinitySet { groups: Vec::new(), is_kept_whole: first.is_some() });
            set.groups.push(Group { members: places.iter().map(member).collect() });
        }
        self.sets = sets.into_values().collect();
    }

    /// The rows of `sharddb.colocation`.
    pub(crate) fn memberships(&self) -> Vec<Membership> {
        // By OID, so that TRUNCATE renames nothing.
        let mut names = self.declared.clone();
        let mut set_names = BTreeMap::new();
        for (index, group) in &self.group_of {
            let name = *names.entry(*group).or_insert(*index);
            set_names.entry(self.set_of.get(group)).or_insert(name);
        }

        let membership = |index: &IndexView| {
            let own = self.group_of.get(&index.name);
            let group = own.filter(|own| {
                self.groups[**own].len() > 1
                    || (index.key.is_some() && self.declared.contains_key(*own))
            });
            let reason = match group.and(index.key) {
                Some(key) => self
                    .columns
                    .reasons
                    .get(&(index.name.0, key.column))
                    .copied()
                    .unwrap_or("same first column"),
                None => index.exemption.unwrap_or("no common key"),
            };

            Membership {
                index: index.name,
                group: group.map(|group| names[group]),
                reason: reason.to_owned(),
                affinity_set: own
                    .and_then(|own| self.set_of.get(own))
                    .map(|set| set_names[&Some(set)]),
            }
        };
        self.indexes.values().filter(|index| index.name.1 != CHUNK_INDEX).map(membership).collect()
    }
}

/// The columns that hold the same key.
#[derive(Debug, Default)]
pub(super) struct Columns {
    pub(super) classes: Classes<ColumnRef>,
    /// The roots of the classes that an option names. No two of them are united.
    named: BTreeSet<ColumnRef>,
    reasons: BTreeMap<ColumnRef, &'static str>,
}

impl Columns {
    fn of(tables: &[TableKeys], observations: &Observations) -> Columns {
        let (mut columns, mut firsts) = (Columns::default(), BTreeMap::new());
        for table in tables {
            if let (TableOption::Group(name), Some((PRIMARY_INDEX, Some(key)))) =
                (&table.option, table.indexes.first())
            {
                let own = (table.oid, key.column);
                columns.link(*firsts.entry((table.database, name)).or_insert(own), own, BY_OPTION);
            }
        }
        columns.named = firsts.into_values().map(|first| columns.classes.root(first)).collect();

        let references = tables.iter().flat_map(|table| {
            table
                .references
                .iter()
                .map(move |(own, parent)| ((table.oid, *own), *parent, "foreign key"))
        });
        let observed = observations.keys().filter_map(|observation| match observation {
            Observation::SameKey(one, other) => Some((*one, *other, "observed commits")),
            Observation::Affinity(..) | Observation::LargeValues(_) => None,
        });

        let included: BTreeSet<u32> = tables
            .iter()
            .filter(|table| table.option != TableOption::Off)
            .map(|table| table.oid)
            .collect();
        for (one, other, reason) in references.chain(observed) {
            if included.contains(&one.0) && included.contains(&other.0) {
                columns.link(one, other, reason);
            }
        }
        columns
    }

    fn link(&mut self, one: ColumnRef, other: ColumnRef, reason: &'static str) {
        let roots = [one, other].map(|column| self.classes.root(column));
        match roots.map(|root| self.named.contains(&root)) {
            [true, true] => return,
            [false, false] => {}
            _ => self.named.extend(roots),
        }

        self.classes.unite(one, other);
        for column in [one, other] {
            self.reasons.entry(column).or_insert(reason);
        }
    }
}

/// Neighbouring tables of one zone form one span.
fn zones(tables: &[TableKeys]) -> BTreeMap<String, SpanSet> {
    let mut sorted: Vec<&TableKeys> = tables.iter().collect();
    sorted.sort_by_key(|table| table.storage);

    let mut zones: BTreeMap<&String, Vec<Span>> = BTreeMap::new();
    for run in sorted.chunk_by(|one, other| one.leader_zone == other.leader_zone) {
        if let Some(zone) = &run[0].leader_zone {
            let (start, end) = (
                index_span(run[0].storage, PRIMARY_INDEX).start,
                table_span(run[run.len() - 1].storage).end,
            );
            zones.entry(zone).or_default().push(Span::new(start, end));
        }
    }
    zones.into_iter().map(|(zone, spans)| (zone.clone(), spans.into_iter().collect())).collect()
}
