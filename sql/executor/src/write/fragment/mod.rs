//! Writing fragments: a large UPDATE or DELETE runs at its rows (`docs/design/queries.md#writing-fragments`).
//!
//! The statement's scan starts them before it locks a row. Its operator then gets only the rows that the shards have left.

mod eligible;
mod program;

pub(crate) use eligible::program;
pub(crate) use program::RowProgram;

use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::state::Cx;
use ::spill::{SortedRecords, Sorter};
use base::api::{Write, WriteCondition, WriteOp};
use base::{Key, Span, Timestamp};
use plan::physical::Scan;
use txn::{Txn, WriteProgress, WriteScan};
use types::tuple::take_sized;
use types::{SqlError, SqlResult};

/// What a found row counts towards `sharddb.transaction_spill_bytes`, and how many reach its default.
pub(crate) const ROW_BYTES: usize = 1 << 10;
pub(crate) const USUAL_ROWS_MIN: f64 = 16_384.0;

/// The fragment is given up when the keys that it has left take so much memory, or are many and the majority.
const LEFT_BYTES_MAX: usize = 32 << 20;
const LEFT_ROWS_MANY: u64 = 4_096;

/// Bytes of a sorted run of index entries, and of those that are spilled together.
const RUN_BYTES: usize = 32 << 20;
const SPILL_BYTES: usize = 1 << 20;

/// True for an error that says nothing about the values: resources, limits of the stack, interruptions, conflicts.
pub(crate) fn is_transient(error: &SqlError) -> bool {
    ["08", "40", "53", "54001", "55", "57"].iter().any(|class| error.code.0.starts_with(class))
}

/// Runs an encoded fragment over the spans of the scan with this number. Answers the sorted keys of the rows that are left;
/// `None` if nothing is written.
pub(crate) async fn run(
    (node, scan): (usize, &Scan),
    spans: Vec<Span>,
    (fragment, is_update): (Vec<u8>, bool),
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<Key>>> {
    let Some(lock) = scan.lock else { return Ok(None) };
    let txn: &mut Txn = cx.txn;
    let Some(mut pages) = WriteScan::begin(txn, spans, fragment.into(), lock.strength).await?
    else {
        return Ok(None);
    };

    let (clock, mut entries) = (pages.clock(), Sorter::default());
    let (mut written, mut left, mut left_bytes) = (0, Vec::<Key>::new(), 0);
    loop {
        let is_useful =
            left_bytes <= LEFT_BYTES_MAX && left.len() as u64 <= LEFT_ROWS_MANY.max(written);
        let page = match pages.next_page(txn).await? {
            WriteProgress::Done => break,
            WriteProgress::Page(page) if is_useful => *page,
            WriteProgress::Page(_) | WriteProgress::Blocked => {
                pages.undo(txn).await?;
                return Ok(None);
            }
        };

        cx.state.count_read(node, scan, page.rows_read);
        written += page.rows_written;
        left_bytes += page.left.iter().map(|key| size_of::<Key>() + key.len()).sum::<usize>();
        left.extend(page.left);

        add_entries(&mut entries, &page.entries)?;
        if entries.bytes() >= RUN_BYTES || cx.state.should_spill(entries.bytes()) {
            entries.end_run(&*clock, cx.state.limits()).await?;
        }
        cx.state.pause().await?;
    }

    let mut sorted = entries.finish(&*clock).await?;
    while spill_next(txn, &mut sorted).await? {
        cx.state.pause().await?;
    }
    txn.settle_spilled().await?;

    count(node, scan, written, is_update, cx);
    left.sort_unstable();
    Ok(Some(left))
}

fn add_entries(sorter: &mut Sorter, mut entries: &[u8]) -> SqlResult<()> {
    while !entries.is_empty() {
        let (key, value) = (take_sized(&mut entries)?, take_sized(&mut entries)?);
        sorter.push(key, &[value]);
    }
    Ok(())
}

/// Begins to write the next entries, which the intents of their rows guard. False after the last ones.
async fn spill_next(txn: &mut Txn, sorted: &mut SortedRecords) -> ExecResult<bool> {
    let (mut writes, mut bytes) = (Vec::new(), 0);
    let condition = WriteCondition::NotNewerThan(Timestamp::MAX);
    let has_more = sorted
        .feed(|record| {
            let (key, value) = record.shared();
            bytes += super::ENTRY_BYTES + key.len() + value.len();
            let op = if value.is_empty() {
                WriteOp::Delete
            } else {
                WriteOp::Put(value.slice(1..).into())
            };
            writes.push(Write { key: Key(key), op, condition });
            bytes < SPILL_BYTES
        })
        .await?;
    txn.spill(writes).await?;
    Ok(has_more)
}

fn count(node: usize, scan: &Scan, rows: u64, is_update: bool, cx: &mut Cx<'_>) {
    if rows == 0 {
        return;
    }
    let (table, (updated, deleted)) =
        (scan.table.oid, if is_update { (rows, 0) } else { (0, rows) });
    cx.state.affected += rows;
    cx.state.host.count(TableUse::Written { table, inserted: 0, updated, deleted });
    cx.txn.note_unlogged(table, rows);
    if let Some(stats) = cx.state.stats_of(node) {
        stats.rows += rows;
        stats.rows_written += rows;
    }
}
