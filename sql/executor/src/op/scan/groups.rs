//! Reads an index group by group, where a group is the entries that agree in their first columns. One entry tells what the
//! next group is. A skip scan then reads only parts of it, and NULLs can be read at the other end.
//!
//! **Each span is handed out once, and only keys that the filters would refuse are left out.**

use super::{ScanOp, Source};
use crate::errors::ExecResult;
use crate::keys::{KeySet, resolve};
use crate::op::mismatch;
use crate::rows::RowDecoder;
use crate::state::Cx;
use base::codec::{Direction, put_null, put_present};
use base::layout::index_prefix;
use base::{Key, Span};
use plan::eval::Env;
use plan::physical::{Scan, key_columns};
use std::collections::VecDeque;
use txn::TxnScan;
use types::{Datum, SqlError, SqlResult};

/// The spans of a scan that were not handed out yet.
pub(super) struct Groups {
    /// The prefix of the index.
    root: Vec<u8>,
    /// By their columns.
    levels: Vec<Level>,
    /// Spans in the order of the scan, with the level that divides them next. The last ones come first.
    stack: Vec<(usize, VecDeque<Span>)>,
}

/// How groups of one length are read.
struct Level {
    columns: usize,
    /// Read one after the other. Their spans ascend, and are written as if the index began behind those columns.
    parts: Vec<Vec<Span>>,
    groups_left: usize,
}

impl Groups {
    /// `spans`: in the order of the scan.
    pub(super) fn new(scan: &Scan, spans: VecDeque<Span>, env: &Env<'_>) -> SqlResult<Box<Groups>> {
        let (root, mut levels) = (index_prefix(scan.table.storage_id, scan.index), Vec::new());
        if let Some(skip) = &scan.skip
            && let KeySet::Spans(wanted) =
                resolve::<[Datum]>(&skip.keys, &scan.table, scan.index, &[], env)?
        {
            levels.push(Level {
                columns: skip.columns,
                parts: vec![wanted],
                groups_left: skip.groups_max,
            });
        }

        let wrapped = scan.wrapped.filter(|place| !scan.moved_nulls.contains(place));
        for &columns in scan.moved_nulls.iter().chain(&wrapped) {
            let direction = key_columns(&scan.table, scan.index)[columns].direction;
            let (mut nulls, mut values) = (root.clone(), root.clone());
            put_null(&mut nulls, direction);
            put_present(&mut values, direction, |_| {});
            let ascends = (direction == Direction::Asc) != scan.reverse;
            let mut parts = match scan.wrapped == Some(columns) {
                true => halves(&root, direction, ascends),
                false => vec![vec![Span::prefix(values.into())]],
            };
            let has_nulls_first = ascends == scan.moved_nulls.contains(&columns);
            let place = if has_nulls_first { 0 } else { parts.len() };
            parts.insert(place, vec![Span::prefix(nulls.into())]);
            levels.push(Level { columns, parts, groups_left: usize::MAX });
        }

        levels.sort_by_key(|level| level.columns);
        Ok(Box::new(Groups { root, levels, stack: vec![(0, spans)] }))
    }

    /// Replaces the first group of some spans by its parts.
    fn divide(&mut self, at: usize, mut spans: VecDeque<Span>, prefix: Key, reverse: bool) {
        let (whole, mut group) = (Span::prefix(prefix), Vec::new());
        while spans.front().is_some_and(|span| span.overlaps(&whole))
            && let Some(span) = spans.pop_front()
        {
            group.push(span.intersect(&whole));
            let rest = match reverse {
                true => Span::new(span.start, whole.start.clone()),
                false => Span::new(whole.end.clone(), span.end),
            };
            if !rest.is_empty() {
                spans.push_front(rest);
            }
        }
        self.stack.push((at, spans));

        let within = |bound: &Key| match bound.strip_prefix(&self.root[..]) {
            Some(columns) => Key::from([&whole.start[..], columns].concat()),
            None => whole.end.clone(),
        };
        for part in self.levels[at].parts.iter().rev() {
            let mut common = Vec::new();
            for wanted in part.iter().map(|span| Span::new(within(&span.start), within(&span.end)))
            {
                common.extend(
                    group
                        .iter()
                        .filter(|own| own.overlaps(&wanted))
                        .map(|own| own.intersect(&wanted)),
                );
            }
            common.sort_by(
                |a, b| if reverse { b.start.cmp(&a.start) } else { a.start.cmp(&b.start) },
            );
            self.stack.push((at + 1, common.into()));
        }
        self.levels[at].groups_left -= 1;
    }
}

/// The keys of unsigned numbers that are stored as signed ones, in the order of the numbers.
fn halves(root: &[u8], direction: Direction, ascends: bool) -> Vec<Vec<Span>> {
    let key = |number: i64| {
        let mut key = root.to_vec();
        put_present(&mut key, direction, |out| base::codec::put_i64(out, number));
        Span::prefix(key.into())
    };
    let half = |ends: [i64; 2]| {
        let [one, other] = ends.map(key);
        vec![Span::new(one.start.min(other.start), one.end.max(other.end))]
    };
    let [lower, upper] = [[0, i64::MAX], [i64::MIN, -1]].map(half);
    if ascends { vec![lower, upper] } else { vec![upper, lower] }
}

impl ScanOp {
    /// One step towards the next spans, with at most one request.
    pub(super) async fn next_group(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Source::Groups(groups) = &mut self.source else { return mismatch() };
        let Some((at, mut spans)) = groups.stack.pop() else {
            self.source = Source::Exhausted;
            return Ok(());
        };
        let Some(first) = spans.front().cloned() else { return Ok(()) };

        let mut prefix = groups.root.clone();
        match groups.levels.get(at).map(|level| (level.columns, level.groups_left)) {
            None => self.spans = spans,
            Some((_, 0)) => groups.stack.push((at + 1, spans)),
            Some((0, _)) => groups.divide(at, spans, prefix.into(), scan.reverse),
            Some((columns, _)) => {
                let request =
                    TxnScan { reverse: scan.reverse, limit_rows: 1, ..TxnScan::forward(first) };
                let page = cx.txn.scan(request).await?;
                cx.state.count_read(self.id, scan, page.rows_read);

                if let Some((key, value)) = page.rows.first() {
                    put_group(scan, columns, (key, value), &mut prefix)?;
                    groups.divide(at, spans, prefix.into(), scan.reverse);
                } else {
                    spans.pop_front();
                    if let Some(rest) = page.resume.filter(|rest| !rest.is_empty()) {
                        spans.push_front(rest);
                    }
                    groups.stack.push((at, spans));
                }
            }
        }
        cx.state.pause().await
    }
}

/// Appends the first columns of an entry. They are taken from its value, as not every key can be read back.
fn put_group(
    scan: &Scan,
    count: usize,
    (key, value): (&Key, &bytes::Bytes),
    out: &mut Vec<u8>,
) -> ExecResult<()> {
    // One at a time: an index may have a column twice.
    for column in key_columns(&scan.table, scan.index)[..count].chunks(1) {
        let mut decoder = RowDecoder::for_ids([(column[0].column, Datum::Null)], false);
        schema::layout::put_key_prefix(&scan.table, column, decoder.decode(&[], value)?, out)?;
    }
    match key.starts_with(out) {
        true => Ok(()),
        false => Err(SqlError::internal("an index entry lies under a wrong key").into()),
    }
}
