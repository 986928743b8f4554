//! Scans that give their rows in a wanted order, which saves a sort.

use super::access::{covers, usable};
use super::place;
use crate::plan::expr::ExprKind;
use crate::plan::physical::*;
use crate::plan::rel::SortKey;
use base::codec::Direction;
use base::layout::PRIMARY_INDEX;
use catalog::descriptor::{IndexColumn, Table};
use std::collections::BTreeSet;

/// Makes a scan (under projections and filters) give its rows in this order, if an index can.
pub(super) fn use_order(node: &mut Node, keys: &[SortKey], limited: bool) -> bool {
    let mut wanted = Vec::with_capacity(keys.len());
    for key in keys {
        // An index is in the order of its columns, and not of any other expression.
        let ExprKind::Column(id, _) = key.expr.kind else { return false };
        let Some(slot) = place(&node.columns, id) else { return false };
        wanted.push((slot, key.desc, key.nulls_first));
    }
    order_node(node, wanted, limited)
}

fn order_node(node: &mut Node, wanted: Vec<(usize, bool, bool)>, limited: bool) -> bool {
    match &mut node.op {
        Op::Project { input, exprs } => {
            let mut below = Vec::with_capacity(wanted.len());
            for (slot, desc, nulls_first) in wanted {
                // The order of the scan is seen only in columns that the projection passes on.
                let ExprKind::Slot(at) = exprs[slot].kind else { return false };
                below.push((at, desc, nulls_first));
            }
            order_node(input, below, limited)
        }
        Op::Filter { input, .. } => order_node(input, wanted, limited),
        Op::Scan(scan) => order_scan(scan, &wanted, limited),
        _ => false,
    }
}

fn order_scan(scan: &mut Scan, wanted: &[(usize, bool, bool)], limited: bool) -> bool {
    // Groups from shards have no order.
    if scan.partial.is_some() {
        return false;
    }

    // Rows behind entries are locked, and come, in the order of their own keys.
    if scan.lock.is_some() && scan.index != PRIMARY_INDEX {
        return false;
    }

    let mut columns = Vec::with_capacity(wanted.len());
    for (slot, desc, nulls_first) in wanted {
        let Some(column) = scan.columns.get(scan.emit[*slot]) else { return false };
        columns.push((column.id, *desc, *nulls_first));
    }

    let table = scan.table.clone();

    // The rows may come in the wanted order already, perhaps from the other end.
    let current = match scan.index {
        PRIMARY_INDEX => Some(table.key.as_slice()),
        id => table.index(id).map(|i| i.columns.as_slice()),
    };
    if let Some(reverse) = current.and_then(|c| ordering(&table, c, &scan.keys, &columns)) {
        scan.reverse = reverse;
        scan.ordered = true;
        return true;
    }
    // Reading a few rows through another index beats sorting all of them.
    if !limited || !scan.keys.is_full() || scan.index != PRIMARY_INDEX || scan.lock.is_some() {
        return false;
    }
    if scan.search.is_some() {
        return false;
    }

    order_by_other_index(scan, &table, &columns)
}

/// Reads another index if its entries are in the wanted order.
fn order_by_other_index(scan: &mut Scan, table: &Table, columns: &[(u32, bool, bool)]) -> bool {
    let partial = std::mem::take(&mut scan.partial_indexes);
    for index in usable(table, &partial) {
        if let Some(reverse) = ordering(table, &index.columns, &scan.keys, columns) {
            let wanted: BTreeSet<u32> = scan.columns.iter().map(|c| c.id).collect();
            scan.index = index.id;
            scan.covering = !scan.row_key && covers(table, index, &wanted);
            scan.reverse = reverse;
            scan.ordered = true;
            return true;
        }
    }
    false
}

/// Does an index give this order under these keys, and in which direction?
fn ordering(
    table: &Table,
    columns: &[IndexColumn],
    keys: &KeySpec,
    wanted: &[(u32, bool, bool)],
) -> Option<bool> {
    let mut wanted = wanted.iter().peekable();
    let mut reverse: Option<bool> = None;
    for (i, column) in columns.iter().enumerate() {
        let Some((id, desc, nulls_first)) = wanted.peek() else { break };
        let single = keys.equal.get(i).is_some_and(KeyColumn::has_one_value);

        // A column with a single value does not change the order, so it may be missing in ORDER BY.
        if *id != column.column {
            if single {
                continue;
            }
            return None;
        }

        wanted.next();
        if single {
            continue;
        }

        let not_null = table.column(*id).is_some_and(|c| c.is_not_null);
        let descending = column.direction == Direction::Desc;
        let backward = *desc != descending;
        // Ascending keys have NULLs last, descending ones first.
        let nulls_first_here = descending != backward;
        if !not_null && nulls_first_here != *nulls_first {
            return None;
        }

        // A scan has one direction for all columns.
        if reverse.is_some_and(|r| r != backward) {
            return None;
        }
        reverse = Some(backward);
    }
    wanted.peek().is_none().then(|| reverse.unwrap_or(false))
}
