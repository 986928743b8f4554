//! Finds the rows whose shapes are nearest to one, by a best-first search over the cells of their keys.
//!
//! **No row that it leaves out is nearer than the first item left in its queue.** The sort above asks for a wider search until
//! it has enough rows within that distance, so the result is exact.

use super::nearest::CANDIDATES_MAX;
use crate::errors::ExecResult;
use crate::state::Cx;
use base::{Key, Span};
use schema::descriptor::Table;
use schema::search_keys::{range_span, row_key, search_key};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use txn::TxnScan;
use types::gin::shape::{Cell, Origin};
use types::{SqlError, SqlResult};

/// A cell with more entries is divided.
const CELL_ENTRIES: usize = 48;

/// How often a search divides a cell around its origin without reading it.
const UNREAD_MAX: u32 = 8;

pub(super) struct ShapeSearch {
    pub index: u16,
    pub place: usize,
    pub origin: Origin,
    /// LIMIT and OFFSET together.
    pub limit: usize,
    /// Candidates of the first round.
    pub rows: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    Entry(Key),
    Cell(Cell),
    Root,
}

impl Item {
    fn least_distance(&self, origin: &Origin) -> f64 {
        match self {
            Item::Entry(entry) => {
                search_key(entry).map_or(0.0, |key| origin.least_distance_of_key(&key))
            }
            Item::Cell(cell) => origin.least_distance(*cell),
            Item::Root => 0.0,
        }
    }
}

impl ShapeSearch {
    /// The keys of the candidates, sorted; `None` if these are more than `most`, or all.
    pub(super) async fn find(
        &self,
        table: &Table,
        most: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Key>>> {
        let index = table.index(self.index).ok_or_else(damaged)?;
        let wanted = self.rows.saturating_mul(cx.state.search_round.width());
        let most = most.min(CANDIDATES_MAX);
        if wanted > most {
            return Ok(None);
        }

        // The bits of numbers that are not negative are in their order.
        let queued = |item: Item| Reverse((item.least_distance(&self.origin).to_bits(), item));
        let (mut queue, mut found) = (BinaryHeap::from([Reverse((0u64, Item::Root))]), Vec::new());
        let (mut full, mut unread) = (u32::MAX, 0);
        while let Some(Reverse((distance, item))) = queue.pop() {
            if found.len() >= wanted {
                cx.state.search_round.cut_off(f64::from_bits(distance), self.limit);
                found.sort_unstable();
                return Ok(Some(found));
            }

            let span = match item {
                Item::Entry(entry) => {
                    found.push(row_key(table, &entry).ok_or_else(damaged)?);
                    continue;
                }
                Item::Root => range_span(table, index, self.place, &[], None),
                Item::Cell(cell) => {
                    let [first, last] = cell.keys();

                    // It is far larger than one that was full, so reading it would only tell to divide it.
                    if distance == 0
                        && unread < UNREAD_MAX
                        && bits_apart(&first, &last).saturating_sub(2) > full
                    {
                        let ends =
                            Cell::of_key(&first).zip(Cell::of_key(&last)).ok_or_else(damaged)?;
                        queue.extend(
                            Cell::between(ends.0, ends.1).into_iter().map(Item::Cell).map(queued),
                        );
                        unread += 1;
                        continue;
                    }
                    range_span(table, index, self.place, &first, Some(&last[..]))
                }
            };
            let items = open(span, most, &mut full, cx).await?;
            let Some(items) = items.filter(|_| queue.len() <= CANDIDATES_MAX) else { break };
            queue.extend(items.into_iter().map(queued));
            cx.state.pause().await?;
        }
        Ok(None)
    }
}

/// The entries of a cell, or smaller cells; `None` if more than `most` entries have the same corner.
/// `full` learns the size of a cell that has about [`CELL_ENTRIES`], by [`bits_apart`].
async fn open(
    span: Span,
    most: usize,
    full: &mut u32,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<Item>>> {
    let mut entries = first_keys(&span, false, CELL_ENTRIES + 1, cx).await?;
    if entries.len() > CELL_ENTRIES {
        let corner = |at: usize| cell_of(&entries[at * CELL_ENTRIES / 2]).map(Cell::keys);
        let ([low, _], [middle, _], [high, _]) = (corner(0)?, corner(1)?, corner(2)?);
        *full = bits_apart(&low, &middle).min(bits_apart(&middle, &high));

        let last = first_keys(&span, true, 1, cx).await?.pop().ok_or_else(damaged)?;
        let (first, last) = (cell_of(&entries[0])?, cell_of(&last)?);
        if first != last {
            return Ok(Some(Cell::between(first, last).into_iter().map(Item::Cell).collect()));
        }
        entries = first_keys(&span, false, most + 1, cx).await?;
    }

    Ok((entries.len() <= most).then(|| entries.into_iter().map(Item::Entry).collect()))
}

async fn first_keys(
    span: &Span,
    reverse: bool,
    count: usize,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Key>> {
    let (mut keys, mut rest) = (Vec::new(), Some(span.clone()));
    while let Some(span) = rest.filter(|_| keys.len() < count) {
        let limit_rows = (count - keys.len()) as u64;
        let page = cx.txn.scan(TxnScan { reverse, limit_rows, ..TxnScan::forward(span) }).await?;
        keys.extend(page.rows.into_iter().map(|(key, _)| key));
        rest = page.resume;
    }
    keys.truncate(count);
    Ok(keys)
}

/// How many bits of two keys follow their common beginning.
fn bits_apart(a: &[u8], b: &[u8]) -> u32 {
    let differing = a.iter().zip(b).enumerate().find(|(_, (a, b))| a != b);
    differing
        .map_or(0, |(at, (own, other))| (a.len() - at) as u32 * 8 - (own ^ other).leading_zeros())
}

fn cell_of(entry: &Key) -> SqlResult<Cell> {
    search_key(entry).and_then(|key| Cell::of_key(&key)).ok_or_else(damaged)
}

fn damaged() -> SqlError {
    SqlError::internal("malformed entry of a GiST index")
}
