//! What meta stores of regions and tablespaces, as hidden settings (`docs/design/placement.md#regions`).
//!
//! **A storage has its tablespace here from before its first row until nothing is left of it.** So a new leader, which knows no
//! catalog yet, moves no row out of its regions, and neither does the DROP of a table.

use crate::placement::{Home, Layout, NodeView, RangeView};
use crate::state::decimal;
use base::codec::{Blob, from_message, to_message};
use base::colocation::TableKeys;
use base::layout::table_span;
use base::regions::{DEFAULT_TABLESPACE, PlacementRule, SEEN_REGIONS, TablespaceReport};
use base::{NodeId, RangeId, Span, SpanSet, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const REGION: &str = ".region.";
const RULE: &str = ".tablespace.rule.";
const STORAGE: &str = ".tablespace.storage.";

/// The version of the catalog that has changed them last. An older one must not change them back.
pub(crate) const AS_OF: &str = ".tablespace.as_of";

/// A recovery has made this meta, so rules may be missing until [`AS_OF`] is stored.
pub(crate) const RECOVERED: &str = ".tablespace.recovered";

type Settings = BTreeMap<String, Blob>;

/// A setting's name, and its new value.
pub(crate) type Change = (String, Option<Blob>);

fn numbered<'s>(settings: &'s Settings, prefix: &'s str) -> impl Iterator<Item = (u64, &'s Blob)> {
    let named = settings.range(prefix.to_owned()..);
    let named = named.map_while(move |(name, value)| Some((name.strip_prefix(prefix)?, value)));
    named.filter_map(|(number, value)| Some((number.parse().ok()?, value)))
}

fn digits(number: u64) -> Option<Blob> {
    Some(number.to_string().into_bytes().into())
}

pub(crate) fn region_setting(node: NodeId) -> String {
    format!("{REGION}{}", node.0)
}

pub(crate) fn seen_setting(region: &str) -> String {
    format!("{SEEN_REGIONS}{region}")
}

pub(crate) fn is_in_force(settings: &Settings, rule: &PlacementRule) -> bool {
    rule.is_in_force(|region| settings.contains_key(&seen_setting(region)))
}

/// Empty for none.
pub(crate) fn region_of(settings: &Settings, node: NodeId) -> String {
    let stored = settings.get(&region_setting(node));
    stored.map(|name| String::from_utf8_lossy(name).into_owned()).unwrap_or_default()
}

pub(crate) fn has_regions(settings: &Settings) -> bool {
    numbered(settings, REGION).next().is_some()
}

pub(crate) fn rules(settings: &Settings) -> impl Iterator<Item = PlacementRule> {
    numbered(settings, RULE).filter_map(|(_, value)| from_message(value).ok())
}

/// Ends the record of a storage.
pub(crate) fn release(storage: u32) -> Change {
    (format!("{STORAGE}{storage}"), None)
}

/// The stored rules and storages.
pub(crate) struct Tablespaces {
    rules: BTreeMap<u32, Arc<PlacementRule>>,
    /// A standby has the rules of its primary, and perhaps has never had any of those regions.
    in_force: BTreeSet<u32>,
    /// Those outside the default tablespace, each with its own.
    pub(crate) storages: BTreeMap<u32, u32>,
    as_of: Option<u64>,
}

impl Tablespaces {
    pub(crate) fn stored(settings: &Settings) -> Tablespaces {
        let storages = numbered(settings, STORAGE)
            .filter_map(|(storage, value)| Some((storage as u32, decimal(value)? as u32)));
        let in_force = rules(settings).filter(|rule| is_in_force(settings, rule));
        Tablespaces {
            in_force: in_force.map(|rule| rule.tablespace).collect(),
            rules: rules(settings).map(|rule| (rule.tablespace, Arc::new(rule))).collect(),
            storages: storages.collect(),
            as_of: settings.get(AS_OF).and_then(|value| decimal(value)),
        }
    }

    /// What records a rule, unless it is known or outdated.
    pub(crate) fn note_rule(&self, rule: &PlacementRule) -> Option<Change> {
        let known = self.rules.get(&rule.tablespace);
        let is_news = known.is_none_or(|known| known.version <= rule.version && **known != *rule);
        is_news.then(|| (format!("{RULE}{}", rule.tablespace), Some(to_message(rule).into())))
    }

    /// The same for the tablespace of a storage.
    pub(crate) fn note_storage(&self, storage: u32, tablespace: u32) -> Option<Change> {
        let value = digits(tablespace.into()).filter(|_| tablespace != DEFAULT_TABLESPACE);
        let known = self.storages.get(&storage).copied().unwrap_or(DEFAULT_TABLESPACE);
        (known != tablespace).then(|| (release(storage).0, value))
    }

    /// What makes them agree with a catalog. The first change has to be stored before the others.
    pub(crate) fn follow(
        &self,
        version: Timestamp,
        tables: &[TableKeys],
        report: &TablespaceReport,
    ) -> Vec<Change> {
        if self.as_of > Some(version.0) {
            return Vec::new();
        }
        let mut changes: Vec<Change> =
            report.rules.iter().filter_map(|rule| self.note_rule(rule)).collect();
        changes.extend(
            storages_in(tables, report)
                .filter_map(|(storage, own)| self.note_storage(storage, own)),
        );

        let used: BTreeSet<u32> = (self.storages.values().copied())
            .chain(report.rules.iter().map(|rule| rule.tablespace))
            .collect();
        let dropped = self.rules.keys().filter(|tablespace| !used.contains(tablespace));
        changes.extend(dropped.map(|tablespace| (format!("{RULE}{tablespace}"), None)));

        if !changes.is_empty() || self.as_of.is_none() {
            changes.insert(0, (AS_OF.to_owned(), digits(version.0)));
        }
        changes
    }

    /// Gives each range of a layout its home. `placing`: the storages that sessions are bringing to theirs.
    pub(crate) fn annotate(&self, layout: &mut Layout, placing: impl Iterator<Item = u32>) {
        let rules: BTreeMap<u32, &Arc<PlacementRule>> = self
            .rules
            .iter()
            .filter(|(id, _)| self.in_force.contains(id))
            .map(|(id, rule)| (*id, rule))
            .collect();
        if rules.is_empty() {
            return;
        }

        let mut spans: BTreeMap<u32, Vec<Span>> = BTreeMap::new();
        for (storage, tablespace) in self.storages.iter().filter(|(_, own)| rules.contains_key(own))
        {
            spans.entry(*tablespace).or_default().push(table_span(*storage));
        }
        let placed: SpanSet = spans.values().flatten().cloned().collect();
        let keys =
            spans.into_iter().map(|(tablespace, spans)| (tablespace, spans.into_iter().collect()));
        let keys: Vec<(u32, SpanSet)> = keys.collect();
        let placing: SpanSet = placing.map(table_span).collect();

        for range in &mut layout.ranges {
            let mut home = match range.range {
                RangeId::META => Home::default(),
                _ => home_of(range, (&keys, &placed), &rules, &layout.nodes),
            };
            home.rule = rules.get(&home.tablespace).map(|rule| Arc::clone(rule));
            home.is_being_placed =
                range.range != RangeId::META && !range.spans.is_disjoint(&placing);
            range.home = home;
        }
    }
}

/// The storages of a catalog that can have rows, each with its tablespace.
pub(crate) fn storages_in<'a>(
    tables: &'a [TableKeys],
    report: &'a TablespaceReport,
) -> impl Iterator<Item = (u32, u32)> + 'a {
    let stored = tables.iter().filter(|table| !table.indexes.is_empty());
    stored.map(|table| (table.storage, table.tablespace.0)).chain(report.temporary.iter().copied())
}

/// Until a range with keys of several tablespaces is split, it stays in one whose rule allows its voters.
fn home_of(
    range: &RangeView,
    (keys, placed): (&[(u32, SpanSet)], &SpanSet),
    rules: &BTreeMap<u32, &Arc<PlacementRule>>,
    nodes: &[NodeView],
) -> Home {
    let is_border =
        |span: &&Span| placed.contains(&span.end) || placed.span_before(&span.start).is_some();
    let borders = range.spans.iter().filter(is_border).count();
    if range.spans.is_disjoint(placed) {
        return Home { borders, ..Home::default() };
    }

    let own = keys.iter().map(|(tablespace, keys)| (*tablespace, range.spans.intersect(keys)));
    let mut parts = vec![(DEFAULT_TABLESPACE, range.spans.subtract(placed))];
    parts.extend(own);
    parts.retain(|(_, keys)| !keys.is_empty());

    // Without a rule any voters are allowed, so that says least.
    let fit = |tablespace: &u32| match rules.get(tablespace) {
        Some(rule) => {
            let mut voters = nodes.iter().filter(|node| range.voters.contains(&node.id));
            if voters.all(|node| rule.rank(&node.region).is_some()) {
                rule.regions.len()
            } else {
                usize::MAX
            }
        }
        None => usize::MAX - 1,
    };
    let at = (0..parts.len()).min_by_key(|at| fit(&parts[*at].0)).unwrap_or(0);
    let tablespace = parts.remove(at).0;
    let foreign = parts.pop().map(|(_, keys)| keys).unwrap_or_default();
    Home { tablespace, foreign, borders, ..Home::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RangeDescriptor;

    #[test]
    fn a_rule_is_in_force_once_the_cluster_has_had_one_of_its_regions() {
        let rule = PlacementRule {
            tablespace: 7,
            regions: vec!["west".into()],
            ..PlacementRule::default()
        };
        let none = Tablespaces::stored(&Settings::new());
        let changes = none.note_rule(&rule).into_iter().chain(none.note_storage(20_000, 7));
        let mut settings: Settings = changes.map(|(name, value)| (name, value.unwrap())).collect();
        let tablespace = |settings: &Settings| {
            let descriptor = RangeDescriptor {
                spans: table_span(20_000).into(),
                ..RangeDescriptor::first(&[NodeId(1)])
            };
            let mut layout =
                Layout { ranges: vec![RangeView::of(&descriptor, None, 0)], ..Layout::default() };
            Tablespaces::stored(settings).annotate(&mut layout, std::iter::empty());
            layout.ranges[0].home.tablespace
        };

        assert_eq!(tablespace(&settings), DEFAULT_TABLESPACE);
        settings.insert(seen_setting("west"), Blob::default());
        assert_eq!(tablespace(&settings), 7);
    }
}
