//! A runtime filter on the first column of an index bounds the keys that a scan reads.
//!
//! `DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY id LIMIT 1000)` is a hash join while `t` has no statistics.
//! It reads the thousand rows, and not the whole table.

use super::sample;
use crate::pushdown::KeyFilter;
use base::Span;
use base::layout::{PRIMARY_INDEX, index_prefix};
use plan::physical::Scan;
use std::collections::VecDeque;
use types::{Datum, oid};

/// Cuts the spans of a scan to the least and the greatest key that a join wants in a slot.
pub(super) fn narrow(scan: &Scan, slot: usize, keys: &KeyFilter, spans: &mut VecDeque<Span>) {
    if let Some(wanted) = wanted_span(scan, slot, keys) {
        spans.iter_mut().for_each(|span| *span = span.intersect(&wanted));
        spans.retain(|span| !span.is_empty());
    }
}

fn wanted_span(scan: &Scan, slot: usize, keys: &KeyFilter) -> Option<Span> {
    // These need their spans as they were planned, or have a bucket before the first column.
    if scan.search.is_some()
        || scan.has_groups()
        || sample::wanted_size(scan).is_some()
        || scan.table.buckets(scan.index) > 0
    {
        return None;
    }

    let first = match scan.index {
        PRIMARY_INDEX => scan.table.key.first()?,
        other => scan.table.index(other)?.columns.first()?,
    };
    let column = scan.columns.get(slot).filter(|column| column.id == first.column)?;
    let keys_with = |number: i64| {
        let value = match column.ty.oid {
            oid::INT8 => Datum::Int8(number),
            oid::INT4 => Datum::Int4(number.clamp(i32::MIN.into(), i32::MAX.into()) as i32),
            _ => return None,
        };
        let mut prefix = index_prefix(scan.table.storage_id, scan.index);
        types::key::put(&value, column.ty, first.direction, &mut prefix);
        Some(Span::prefix(prefix.into()))
    };

    // Either may come first, since the column may be descending.
    let (least, most) = keys.bounds()?;
    let (a, b) = (keys_with(least)?, keys_with(most)?);
    Some(Span::new(a.start.min(b.start), a.end.max(b.end)))
}
