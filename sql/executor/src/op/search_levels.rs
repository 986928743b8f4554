//! Which levels of a GiST index have entries ([`types::gin::Class::has_levels`]). Mostly they are a few of 17 or 33, so a
//! statement that searches for each row of a join finds them once, and leaves out the spans of the others.

use crate::errors::ExecResult;
use crate::state::Cx;
use plan::physical::{NEAREST, SearchFor};
use schema::descriptor::{Index, Table};
use schema::search_keys::{class, range_span, search_key};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use txn::{Shortcut, TxnScan};
use types::SqlError;
use types::gin::Search;

/// To find the levels costs about as much as so many searches.
const SEARCHES_MIN: u32 = 4;

/// By the number of a scan: its searches in this run, and what was found after the first ones.
#[derive(Default)]
pub(crate) struct SearchLevels(BTreeMap<usize, (u32, Option<Arc<OccupiedLevels>>)>);

/// By index, and place of the column.
#[derive(Default)]
pub(super) struct OccupiedLevels(BTreeMap<(u16, usize), Vec<u8>>);

impl OccupiedLevels {
    /// Counts a search. `None` for the first ones.
    pub(super) async fn of_scan(
        id: usize,
        table: &Table,
        wanted: &[SearchFor],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Arc<OccupiedLevels>>> {
        let (searches, known) = cx.state.search_levels.0.entry(id).or_default();
        *searches = searches.saturating_add(1);
        if known.is_some() || *searches <= SEARCHES_MIN || !cx.txn.allows(Shortcut::Prefetch) {
            return Ok(known.clone());
        }

        let (mut found, mut open) = (OccupiedLevels::default(), Vec::from_iter(wanted));
        while let Some(part) = open.pop() {
            match part {
                SearchFor::All(parts) | SearchFor::Any(parts) => open.extend(parts),
                SearchFor::Test(test) if test.operator != NEAREST => {
                    if let Some(index) = table.index(test.index)
                        && !found.0.contains_key(&(index.id, test.place))
                        && class(table, index, test.place)?.0.has_levels()
                    {
                        let levels = read(table, index, test.place, cx).await?;
                        found.0.insert((index.id, test.place), levels);
                    }
                }
                _ => {}
            }
        }

        let found = Some(Arc::new(found));
        cx.state.search_levels.0.entry(id).or_default().1.clone_from(&found);
        Ok(found)
    }

    /// True if a part of a search lies in levels without entries.
    pub(super) fn exclude(&self, index: u16, place: usize, search: &Search) -> bool {
        let Search::Range(from, to) = search else { return false };
        let last = to.as_ref().and_then(|to| to.first()).unwrap_or(&u8::MAX);
        !self.may_have(index, place, *from.first().unwrap_or(&0)..=*last)
    }

    /// False if these levels are known to have no entries.
    pub(super) fn may_have(&self, index: u16, place: usize, levels: RangeInclusive<u8>) -> bool {
        let occupied = self.0.get(&(index, place));
        occupied.is_none_or(|own| own.iter().any(|level| levels.contains(level)))
    }
}

/// A skip scan: it reads one entry of each level.
async fn read(table: &Table, index: &Index, place: usize, cx: &mut Cx<'_>) -> ExecResult<Vec<u8>> {
    let from = |level: u8| range_span(table, index, place, &[level], None);
    let (mut levels, mut rest) = (Vec::new(), Some(from(0)));
    while let Some(span) = rest {
        let page = cx.txn.scan(TxnScan { limit_rows: 1, ..TxnScan::forward(span) }).await?;
        rest = page.resume;
        if let Some((entry, _)) = page.rows.first() {
            let level = search_key(entry).and_then(|key| key.first().copied());
            let level =
                level.ok_or_else(|| SqlError::internal("malformed entry of a GiST index"))?;
            levels.push(level);
            rest = level.checked_add(1).map(from);
        }
    }
    Ok(levels)
}
