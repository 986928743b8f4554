//! Scans as EXPLAIN sees them, and what shards do with the rows.

use super::deparse::conjunction;
use super::node::{Maker, PlanNode, direction, strategy};
use crate::op::allowed_method;
use crate::{KeySet, key_set};
use base::Span;
use base::layout::PRIMARY_INDEX;
use plan::expr::{ColId, Expr, ExprKind};
use plan::physical::*;
use std::collections::BTreeSet;

impl Maker<'_> {
    /// A scan. What shards do with its rows are nodes of their own in PostgreSQL's picture.
    pub(super) fn gathered(&self, node: &PhysicalPlan, scan: &Scan) -> PlanNode {
        let mut out = self.scan(node, scan);
        let over = |name: String, input: PlanNode| {
            let mut out = self.plain(node, name);
            out.inputs.push(input);
            out
        };

        if let Some(partial) = &scan.partial {
            out = over(format!("Partial {}", strategy(&partial.groups)), out);
            out.details.extend(self.group_key(&partial.groups, &slots(scan)));
        } else if let Some(top) = &scan.top {
            let columns = slots(scan);
            let key = |(expr, desc, nulls_first): &(Expr, bool, bool)| {
                self.show(expr, &columns) + direction(*desc, *nulls_first)
            };

            // PostgreSQL shows the first rows of an order as a Limit over a Sort.
            out = over("Sort".to_owned(), out);
            let keys: Vec<String> = top.keys.iter().map(key).collect();
            out.details.push(("Sort Key", keys.join(", ")));
            out = over("Limit".to_owned(), out);
        } else {
            return out;
        }

        // What the shards send comes together here.
        over("Gather".to_owned(), out)
    }

    fn scan(&self, node: &PhysicalPlan, scan: &Scan) -> PlanNode {
        let mut out = self.plain(node, scan_name(scan));
        if let Some(search) = &scan.search {
            out.inputs.push(self.search(scan, search));
        }
        out.suffix = scan_suffix(scan);
        out.properties.push(("Relation Name", scan.table.name.clone()));
        out.properties.push(("Alias", scan.alias.clone()));
        self.scan_details(scan, &mut out);
        if let Some(method) = self.state.plan.scan_method(node.id) {
            add_method(scan, self.txn.map_or(method, |txn| allowed_method(method, txn)), &mut out);
        }

        out.spans = Some(match key_set(scan, &self.state.env()) {
            Ok(KeySet::Points(keys)) => keys.into_iter().map(Span::point).collect(),
            Ok(KeySet::Spans(spans)) => spans,
            // Parameters of a correlated subquery are not known here.
            Err(_) => whole_index(scan, scan.index),
        });
        out
    }

    fn scan_details(&self, scan: &Scan, out: &mut PlanNode) {
        let columns = slots(scan);
        let joined = |parts: &[Expr]| conjunction(&self.show_each(parts, &columns));

        // A GIN index may find too many rows, so the conditions are checked again.
        if let Some(search) = &scan.search {
            out.details.push(("Recheck Cond", joined(&search.condition)));
            if !search.filter.is_empty() {
                out.details.push(("Filter", joined(&search.filter)));
            }
            return;
        }

        if !scan.condition.is_empty() {
            let label = if scan.keys.row.is_some() || scan.keys.is_tid_range {
                "TID Cond"
            } else {
                "Index Cond"
            };
            out.details.push((label, joined(&scan.condition)));
        }

        if let Some(skip) = &scan.skip {
            let keys = &key_columns(&scan.table, scan.index)[scan.keys.equal.len()..skip.columns];
            let skipped = keys.iter().filter_map(|key| scan.table.column(key.column));
            let names: Vec<&str> = skipped.map(|column| column.name.as_str()).collect();
            out.details.push(("Skip Key", names.join(", ")));
        }

        let buckets = scan.table.buckets(scan.index);
        if buckets > 0 {
            out.details.push(("Buckets", buckets.to_string()));
        }

        let filters: Vec<Expr> = scan.filter.iter().chain(&scan.local_filter).cloned().collect();
        if !filters.is_empty() {
            out.details.push(("Filter", joined(&filters)));
        }
    }

    /// The search that finds the rows of a scan: a node for each index, under one that joins them.
    fn search(&self, scan: &Scan, search: &IndexSearch) -> PlanNode {
        let mut parts: Vec<(BTreeSet<u16>, Vec<&Expr>, &SearchFor)> = Vec::new();
        for (wanted, condition) in search.wanted.iter().zip(&search.condition) {
            let indexes = wanted.indexes();

            // Conditions that one index answers share a node.
            match parts.iter_mut().find(|(known, ..)| known.len() == 1 && *known == indexes) {
                Some((_, conditions, _)) => conditions.push(condition),
                None => parts.push((indexes, vec![condition], wanted)),
            }
        }
        let nodes =
            parts.iter().map(|(_, conditions, wanted)| self.search_part(scan, wanted, conditions));
        joined("BitmapAnd", nodes.collect())
    }

    fn search_part(&self, scan: &Scan, wanted: &SearchFor, conditions: &[&Expr]) -> PlanNode {
        let indexes = wanted.indexes();

        // `a @> x OR b @> y` with an index on each column is a BitmapOr of both.
        if let (SearchFor::Any(tests), [Expr { kind: ExprKind::Or(arms), .. }]) =
            (wanted, conditions)
            && indexes.len() > 1
        {
            let arms = tests.iter().zip(arms);
            return joined(
                "BitmapOr",
                arms.map(|(test, arm)| self.search_part(scan, test, &[arm])).collect(),
            );
        }

        let shown: Vec<String> = conditions.iter().map(|part| self.show(part, &[])).collect();
        let condition = conjunction(&shown);
        let node = |id: &u16| {
            let index = scan.table.index(*id).map_or("", |index| &index.name);
            let mut out = bare("Bitmap Index Scan");
            out.properties.push(("Index Name", index.to_owned()));
            out.suffix = format!(" on {index}");
            out.details.push(("Index Cond", condition.clone()));
            out.spans = Some(whole_index(scan, *id));
            out
        };
        joined("BitmapAnd", indexes.iter().map(node).collect())
    }

    pub(super) fn lookup_side(&self, join: &LookupJoin) -> PlanNode {
        let scan = &join.right;
        let mut out = PlanNode {
            suffix: scan_suffix(scan),
            width: join.right_types.len() * 8,
            stats: self.stats(join.right_id),
            // The keys come from the left rows, so any part of the index may be read.
            spans: Some(whole_index(scan, scan.index)),
            ..bare(scan_name(scan))
        };
        self.scan_details(scan, &mut out);
        out
    }
}

fn add_method(scan: &Scan, method: ScanMethod, out: &mut PlanNode) {
    let source = match method.source {
        KeySource::Buckets if scan.has_one_prefix() => KeySource::Spans,
        source => source,
    };
    let mut words = vec![match source {
        KeySource::Keys => "keys",
        KeySource::Spans => "spans",

        KeySource::Buckets => "merged buckets",
        KeySource::Groups => "groups",
        KeySource::Search => "index search",
    }];
    words.extend((!scan.has_all_columns()).then_some("row lookup"));

    // A merge and a search send their own requests.
    if matches!(source, KeySource::Spans | KeySource::Groups) {
        words.extend(method.is_local_first.then_some("local first"));
        words.extend((method.batching != Batching::None).then_some("batched"));
        words.extend((method.is_concurrent && scan.limit.is_none()).then_some("concurrent"));
    }
    out.details.push(("Read Method", words.join(", ")));

    let locking = match method.locking {
        Locking::None => return,
        Locking::Snapshot => "snapshot",
        Locking::Optimistic => "optimistic",
        Locking::Point => "point",
        Locking::Blind => "blind",
    };
    out.details.push(("Lock Method", locking.to_owned()));
}

/// One node, or several under one with this name.
fn joined(name: &str, mut nodes: Vec<PlanNode>) -> PlanNode {
    if nodes.len() == 1 {
        return nodes.remove(0);
    }
    let mut out = bare(name);
    out.inputs = nodes;
    out
}

/// A node that stands for no operator of its own.
pub(super) fn bare(name: impl Into<String>) -> PlanNode {
    PlanNode {
        name: name.into(),
        properties: Vec::new(),
        suffix: String::new(),
        details: Vec::new(),
        rows: 1.0,
        width: 0,
        stats: None,
        label: None,
        inputs: Vec::new(),
        spans: None,
        ranges: Vec::new(),
    }
}

/// The spans of a scan that may read any part of an index.
fn whole_index(scan: &Scan, index: u16) -> Vec<Span> {
    vec![base::layout::index_span(scan.table.storage_id, index)]
}

/// The columns that a scan's own expressions see.
pub(super) fn slots(scan: &Scan) -> Vec<ColId> {
    scan.columns.iter().map(|column| column.column).collect()
}

fn scan_name(scan: &Scan) -> &'static str {
    if scan.keys.row.is_some() {
        return "Tid Scan";
    }
    if scan.keys.is_tid_range {
        return "Tid Range Scan";
    }
    if scan.search.is_some() {
        return "Bitmap Heap Scan";
    }

    // To PostgreSQL, reading all rows in any order is a Seq Scan.
    let ordered = scan.ordered || !scan.keys.is_full() || scan.skip.is_some();
    match (scan.index, scan.covering) {
        (PRIMARY_INDEX, _) if !ordered => "Seq Scan",
        (PRIMARY_INDEX, _) | (_, false) if scan.reverse => "Index Scan Backward",
        (PRIMARY_INDEX, _) | (_, false) => "Index Scan",
        (_, true) if scan.reverse => "Index Only Scan Backward",
        (_, true) => "Index Only Scan",
    }
}

fn scan_suffix(scan: &Scan) -> String {
    let table = &scan.table;
    let named = if scan.alias == table.name {
        table.name.clone()
    } else {
        format!("{} {}", table.name, scan.alias)
    };
    if matches!(scan_name(scan), "Seq Scan" | "Tid Scan" | "Tid Range Scan" | "Bitmap Heap Scan") {
        return format!(" on {named}");
    }
    let index =
        table.index(scan.index).map_or_else(|| format!("{}_pkey", table.name), |i| i.name.clone());
    format!(" using {index} on {named}")
}
