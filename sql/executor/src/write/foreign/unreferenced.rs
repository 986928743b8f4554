//! Finds the removed keys to which no row refers, for many keys and foreign keys with one request to each range.
//! Mostly that is nearly all of them, and they need neither a check of their own nor an action.

use super::action::Change;
use super::keys::equality_rules;
use super::parents::{RemovedKey, index_prefixes, referring_keys, row_keys};
use super::{Event, QueueRun};
use crate::errors::ExecResult;
use base::Span;
use plan::batch::BATCH_ROWS;
use plan::physical::WriteTarget;
use plan::references::Holder;
use std::collections::VecDeque;
use txn::{Txn, ViewScope};
use types::SqlResult;

/// A probe gives up after so many rows for each of its spans.
const SPAN_ROWS: usize = 4;

/// Most keys of the events that are looked at together. An event with more fills its own requests.
const KEYS_MAX: usize = 8 * BATCH_ROWS;

impl QueueRun<'_> {
    /// Takes the unreferenced keys out of the events at the front of the queue. Returns how many events that were.
    pub(super) async fn drop_unreferenced(
        &mut self,
        queue: &mut VecDeque<Event>,
    ) -> ExecResult<usize> {
        // None of these events may add a reference, or run a trigger although no row changes.
        let (mut events, mut total) = (Vec::new(), 0);
        for event in queue.iter_mut() {
            let Event::Left { target, number, left } = event else { break };
            let is_plain = match left.first().and_then(RemovedKey::change) {
                None => !target.children[*number].key.has_period,
                Some(Change::Delete | Change::SetNull) => {
                    self.may_batch(&target.children[*number].table)
                }
                Some(Change::Follow | Change::SetDefault) => false,
            };
            total += left.len();
            if !is_plain || total > KEYS_MAX {
                break;
            }
            events.push((&**target, *number, left));
        }
        let count = events.len();
        if count < 2 {
            return Ok(count);
        }

        let (mut keys, mut spans, mut kept) = (Vec::new(), Vec::new(), Vec::new());
        for (target, number, left) in &events {
            let found = self.reference_spans(target, *number, left, keys.len()).await?;
            keys.extend(row_keys(target, *number, left)?);
            kept.resize(keys.len(), found.is_none());
            spans.extend(found.into_iter().flatten());
        }
        if spans.is_empty() {
            return Ok(count);
        }

        // As in `settle_left`: no other transaction can add a reference from here on.
        self.txn.hold(keys).await?;
        let mut latest = ViewScope::latest(&mut *self).await?;
        for (at, _) in may_have_rows(spans, 1, latest.txn).await? {
            kept[at] = true;
        }

        let mut kept = kept.into_iter();
        for (_, _, left) in events {
            left.retain(|_| kept.next() == Some(true));
        }
        Ok(count)
    }

    /// Where indexes have the references to some keys, which are numbered from `first` on. `None` if there may be
    /// references elsewhere.
    async fn reference_spans(
        &mut self,
        target: &WriteTarget,
        number: usize,
        left: &[RemovedKey],
        first: usize,
    ) -> SqlResult<Option<Vec<(usize, Span)>>> {
        let child = self.child_now(&target.children[number])?;
        let referenced = (&*target.table, child.key.referenced_columns.as_slice());
        let (holders, _) = self.pin_holders(target, &child, left).await?;
        if holders.iter().map(|holder| holder.keys.len()).sum::<usize>() > KEYS_MAX {
            return Ok(None);
        }

        let mut spans = Vec::new();
        for Holder { table, columns, keys } in holders {
            let own = (&*table, columns);
            // A key that no row can hold is left to the action or the check.
            let wanted = referring_keys((referenced, own), left, &keys, &self.settings);
            let Some(wanted) = wanted.filter(|wanted| wanted.len() == keys.len()) else {
                return Ok(None);
            };
            let Some(found) =
                index_prefixes(&table, columns, &equality_rules(referenced), &wanted)?
            else {
                return Ok(None);
            };
            spans.extend(found.into_iter().map(|(at, span)| (first + at, span)));
        }
        Ok(Some(spans))
    }
}

/// Leaves out those of some numbered prefixes behind which a probe finds fewer than `least` rows.
pub(super) async fn may_have_rows(
    mut spans: Vec<(usize, Span)>,
    least: usize,
    txn: &mut Txn,
) -> ExecResult<Vec<(usize, Span)>> {
    spans.sort_unstable_by(|(_, a), (_, b)| a.start.cmp(&b.start));
    let mut kept = Vec::new();
    for part in spans.chunks(BATCH_ROWS) {
        // Two foreign keys may use one index, with more or fewer of its columns.
        let mut apart: Vec<Span> = part.iter().map(|(_, span)| span.clone()).collect();
        apart.dedup_by(|later, earlier| earlier.covers(later));

        let Some(rows) = Box::pin(txn.probe_within(apart, part.len() * SPAN_ROWS)).await? else {
            kept.extend_from_slice(part);
            continue;
        };
        for (at, span) in part {
            let first = rows.partition_point(|(key, _)| *key < span.start);
            if rows.get(first + least - 1).is_some_and(|(key, _)| span.contains(key)) {
                kept.push((*at, span.clone()));
            }
        }
    }
    Ok(kept)
}
