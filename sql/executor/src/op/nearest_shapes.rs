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
        let (mut queue, mut found) = (BinaryHeap::from([Reverse((0u64, Item::Root))]), Vec::new());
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
                    range_span(table, index, self.place, &first, Some(&last[..]))
                }
            };
            let items = open(span, most, cx).await?;
            let Some(items) = items.filter(|_| queue.len() <= CANDIDATES_MAX) else { break };
            for (cell, item) in items {
                queue.push(Reverse((self.origin.least_distance(cell).to_bits(), item)));
            }
            cx.state.pause().await?;
        }
        Ok(None)
    }
}

/// The entries of a cell, or smaller cells; `None` if more than `most` entries have the same key.
async fn open(span: Span, most: usize, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<(Cell, Item)>>> {
    let mut entries = first_keys(&span, false, CELL_ENTRIES + 1, cx).await?;
    if entries.len() > CELL_ENTRIES {
        let last = first_keys(&span, true, 1, cx).await?.pop().ok_or_else(damaged)?;
        let (first, last) = (cell_of(&entries[0])?, cell_of(&last)?);
        if first != last {
            let cells = Cell::between(first, last).into_iter();
            return Ok(Some(cells.map(|cell| (cell, Item::Cell(cell))).collect()));
        }
        entries = first_keys(&span, false, most + 1, cx).await?;
    }

    if entries.len() > most {
        return Ok(None);
    }
    let items = entries.into_iter().map(|entry| Ok((cell_of(&entry)?, Item::Entry(entry))));
    Ok(Some(items.collect::<SqlResult<_>>()?))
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

fn cell_of(entry: &Key) -> SqlResult<Cell> {
    search_key(entry).and_then(|key| Cell::of_key(&key)).ok_or_else(damaged)
}

fn damaged() -> SqlError {
    SqlError::internal("malformed entry of a GiST index")
}
