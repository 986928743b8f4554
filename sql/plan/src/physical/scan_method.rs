//! How a scan finds, fetches and locks its rows (`docs/design/queries.md#scan-methods`).
//!
//! **A shortcut lists the features that it supports.** So a new feature takes the general method until it is added there.

use super::{KeyColumn, Plan, Scan};
use crate::expr::Expr;
use base::layout::PRIMARY_INDEX;

/// What a scan does besides giving the rows of its keys.
#[derive(Clone, Copy)]
pub enum ScanFeature {
    Filter,
    LocalFilter,
    Aggregate,
    Reverse,
    Order,
    Limit,
    Top,
    Lock,
    Search,
    Pruning,
    Groups,
}

/// What the planner has chosen for a scan.
#[derive(Clone, Copy, Debug)]
pub struct ScanMethod {
    pub source: KeySource,
    pub batching: Batching,
    /// Pages of several spans and ranges are read at the same time.
    pub is_concurrent: bool,
    /// A page on this node is read by a plain call, before any fragment is made.
    pub is_local_first: bool,
    pub locking: Locking,
}

/// Where the keys come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeySource {
    /// They are listed one by one.
    Keys,
    Spans,
    /// Spans in several hash buckets, which are merged.
    Buckets,
    /// Spans that are divided by the values of leading columns.
    Groups,
    /// Other indexes find them. If these find too many, the spans are read.
    Search,
}

/// Whether many spans share a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Batching {
    None,
    /// They are expected to be short.
    Short,
    /// Until they turn out to be long. All their rows are locked, as by the action of a foreign key.
    Bounded,
}

/// How rows are locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Locking {
    None,
    /// They are found at the statement's snapshot, and rechecked if they have changed since.
    Snapshot,
    /// The same without a draw, for the only read of a statement.
    Optimistic,
    /// The lock reads the one row of an UPDATE or DELETE.
    Point,
    /// The same for a row that goes nowhere but into its next version, so it may be only proposed.
    Blind,
}

impl ScanMethod {
    /// The one without shortcuts.
    pub fn general(scan: &Scan) -> ScanMethod {
        // Entries that only lead to rows would take a round trip for each bucket without a merge.
        let merges =
            scan.table.buckets(scan.index) > 0 && (scan.ordered || !scan.has_all_columns());
        let source = if scan.keys.is_points() {
            KeySource::Keys
        } else if scan.has_groups() {
            KeySource::Groups
        } else if scan.search.is_some() {
            KeySource::Search
        } else if merges {
            KeySource::Buckets
        } else {
            KeySource::Spans
        };

        let locking = if scan.lock.is_some() { Locking::Snapshot } else { Locking::None };
        ScanMethod {
            source,
            batching: Batching::None,
            is_concurrent: false,
            is_local_first: false,
            locking,
        }
    }
}

impl Plan {
    /// The method of the scan with this number.
    #[inline]
    pub fn scan_method(&self, node: usize) -> Option<ScanMethod> {
        *self.scan_methods.get(node)?
    }
}

impl Scan {
    /// Whether its index has all columns that it reads. The entries of others only lead to the rows.
    #[inline]
    pub fn has_all_columns(&self) -> bool {
        self.index == PRIMARY_INDEX || self.covering
    }

    /// True if its conditions give at most one key or span.
    #[inline]
    pub fn has_one_prefix(&self) -> bool {
        let spec = &self.keys;
        spec.union.is_empty()
            && spec.row.is_none()
            && !spec.is_tid_range
            && spec.range.as_ref().is_none_or(|range| !types::key::is_wrapped(range.ty))
            && spec.equal.iter().all(KeyColumn::has_one_value)
            && self.table.scattered_over(self.index, spec.equal.len()) == 0
    }

    /// True if it has no other features than these.
    pub fn has_only(&self, supported: &[ScanFeature]) -> bool {
        // Without `..`, so that a new field has to be classified.
        let Scan {
            table: _,
            alias: _,
            index: _,
            covering: _,
            columns: _,
            row_key: _,
            keys: _,
            condition: _,
            emit: _,
            joined: _,
            first_rows: _,
            has_short_spans: _,
            facts: _,
            filter,
            local_filter,
            partial,
            reverse,
            ordered,
            limit,
            top,
            lock,
            search,
            partition,
            skip,
            moved_nulls,
            wrapped,
        } = self;

        let bit = |feature: ScanFeature, is_set: bool| u16::from(is_set) << feature as u16;
        let present = bit(ScanFeature::Filter, filter.is_some())
            | bit(ScanFeature::LocalFilter, local_filter.is_some())
            | bit(ScanFeature::Aggregate, partial.is_some())
            | bit(ScanFeature::Reverse, *reverse)
            | bit(ScanFeature::Order, *ordered)
            | bit(ScanFeature::Limit, limit.is_some())
            | bit(ScanFeature::Top, top.is_some())
            | bit(ScanFeature::Lock, lock.is_some())
            | bit(ScanFeature::Search, search.is_some())
            | bit(ScanFeature::Pruning, !partition.is_empty())
            | bit(
                ScanFeature::Groups,
                skip.is_some() || !moved_nulls.is_empty() || wrapped.is_some(),
            );
        supported.iter().fold(present, |rest, feature| rest & !bit(*feature, true)) == 0
    }

    /// What its fragment evaluates, apart from sort keys.
    pub fn pushed_exprs(&self) -> impl Iterator<Item = &Expr> {
        let aggregated = self.partial.iter().flat_map(|partial| {
            let calls = partial.calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
            partial.groups.iter().chain(calls)
        });
        self.filter.iter().chain(aggregated)
    }
}
