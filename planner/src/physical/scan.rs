//! Scans of stored tables: which index, which keys, what the shards evaluate, and in which order
//! rows come.

use super::access_path::{AccessPath, choose, covers, usable};
use super::keys::is_plain;
use super::{NeededColumns, PhysicalPlanner, place, search, with_read};
use crate::optimize::{is_leakproof, selectivity, table_rows, whole_rows};
use base::codec::Direction;
use base::layout::PRIMARY_INDEX;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Get, SortKey};
use plan::physical::*;
use plan::pushable::is_pushable;
use plan::simplify::{fold_expr, is_implied_by};
use schema::descriptor::{Column, IndexColumn, Table};
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::{Datum, SqlResult};

impl PhysicalPlanner<'_> {
    /// Lowers a scan with the conditions on it.
    pub(super) fn scan(
        &mut self,
        mut get: Get,
        parts: Vec<Expr>,
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        self.keep_usable(&mut get, &parts);
        let own = get.own_columns();
        let wanted = wanted_columns(&get, &parts, needed);
        let mut access = choose(&get, &parts, &own, &wanted);
        let mut search = None;

        // A search in GIN indexes takes the place of any other way to the rows.
        if let Some(found) = search::find(&get, &parts, &own, &access) {
            search = Some(Box::new(self.index_search(&get, &parts, found)?));
            access = search::whole_table();
        }
        let (mut scan, columns, rows) = self.build_scan(get, parts, access, needed, &[])?;
        scan.search = search;
        Ok(self.node(Op::Scan(Box::new(scan)), columns, rows))
    }

    /// Leaves the predicates of those partial indexes that have all rows for which these conditions hold.
    pub(super) fn keep_usable(&self, get: &mut Get, parts: &[Expr]) {
        let settings = self.planner.settings;
        get.predicates.retain_mut(|(_, predicate)| {
            fold_expr(predicate, settings);
            is_implied_by(predicate, parts)
        });
    }

    /// Builds a scan through a chosen access path. Keys are over `outer_layout`.
    pub(super) fn build_scan(
        &mut self,
        get: Get,
        parts: Vec<Expr>,
        access: AccessPath,
        needed: &NeededColumns,
        outer_layout: &[ColId],
    ) -> SqlResult<(Scan, Vec<ColId>, f64)> {
        let rows = whole_rows(table_rows(get.rows()) * selectivity(&get, &parts));
        let (condition, rest) = split_by_access(&get, parts, &access);
        let AccessPath { index, found, covering } = access;

        // All columns of a unique key have one value each.
        let rows = if found.spec.is_point() { 1.0 } else { rows };

        // If the scan waits for a lock, the row may have changed, and its entry may lead to another
        // one now.
        let keep_condition = get.lock.is_some() && index != PRIMARY_INDEX;
        let kept = if keep_condition { &condition[..] } else { &[] };
        let decode = read_by(rest.iter().chain(kept));

        let columns = self.scan_columns(&get, needed, &decode)?;
        let mut layout: Vec<ColId> = columns.iter().map(|c| c.column).collect();
        let row_key = get.row_key.filter(|k| needed.contains(k) || decode.contains(k));
        layout.extend(row_key);

        let (pushed, local) = self.split_filter(rest, &layout, table_rows(get.rows()))?;
        let keys = self.lower_keys(found.spec, outer_layout)?;
        let condition = match keep_condition {
            true => self.exprs(condition, &layout)?,
            // Only shown: columns that are not decoded keep their names.
            false => condition,
        };

        // Columns that only the conditions read do not come out.
        let emitted: Vec<ColId> = layout.iter().copied().filter(|c| needed.contains(c)).collect();
        let emit = emitted.iter().filter_map(|c| place(&layout, *c)).collect();
        self.is_read_only &= get.lock.is_none();

        let scan = Scan {
            columns,
            row_key: row_key.is_some(),
            condition,
            filter: pushed,
            local_filter: local,
            emit,
            ..bare_scan(get, index, covering, keys)
        };
        Ok((scan, emitted, rows.max(1.0)))
    }

    fn scan_columns(
        &mut self,
        get: &Get,
        needed: &NeededColumns,
        more: &BTreeSet<ColId>,
    ) -> SqlResult<Vec<ScanColumn>> {
        let mut out = Vec::new();
        for (id, position) in &get.columns {
            if !needed.contains(id) && !more.contains(id) {
                continue;
            }
            let column = &get.table.columns[*position];

            out.push(ScanColumn {
                position: *position,
                id: column.id,
                ty: column.ty,
                missing: missing_value(column)?,
                column: *id,
            });
        }

        Ok(out)
    }

    /// Conditions that shards can evaluate, and those that need the session.
    fn split_filter(
        &mut self,
        parts: Vec<Expr>,
        layout: &[ColId],
        rows: f64,
    ) -> SqlResult<(Option<Expr>, Option<Expr>)> {
        self.input_rows = rows;
        let silent: Vec<bool> = parts.iter().map(is_leakproof).collect();
        let lowered = self.exprs(parts, layout)?;

        // A condition that is checked here may keep rows from those behind it: of them, only what cannot fail may
        // go ahead.
        let (mut pushed, mut local) = (Vec::new(), Vec::new());
        for (part, is_leakproof) in lowered.into_iter().zip(silent) {
            let goes = is_pushable(&part) && (is_leakproof || local.is_empty());
            if goes { pushed.push(part) } else { local.push(part) }
        }
        let join = |parts: Vec<Expr>| (!parts.is_empty()).then(|| Expr::and(parts));
        Ok((join(pushed), join(local)))
    }
}

/// The value of a column in stored rows that do not have it.
fn missing_value(column: &Column) -> SqlResult<Datum> {
    // Rows that are older than the column do not have it.
    match &column.missing {
        None => Ok(Datum::Null),
        Some(text) => types::text::parse(column.ty, text, &types::Settings::default()),
    }
}

/// A scan that gives no columns yet.
fn bare_scan(get: Get, index: u16, covering: bool, keys: KeySpec) -> Scan {
    let partial_indexes = get.partial_indexes();
    Scan {
        table: get.table,
        alias: get.alias,
        index,
        covering,
        columns: Vec::new(),
        row_key: false,
        keys,
        condition: Vec::new(),
        filter: None,
        local_filter: None,
        emit: Vec::new(),

        // Operators above the scan may add these.
        partial: None,
        reverse: false,
        ordered: false,
        joined: false,
        limit: None,
        top: None,
        lock: get.lock,
        search: None,
        partial_indexes,
    }
}

/// The conditions that the keys of a scan stand for, and those that are left to check.
fn split_by_access(get: &Get, parts: Vec<Expr>, access: &AccessPath) -> (Vec<Expr>, Vec<Expr>) {
    // What is true of all rows in a partial index need not be looked at, unless the row may change.
    let partial = get.predicate(access.index).filter(|_| get.lock.is_none());
    let is_known = |part: &Expr| partial.is_some_and(|holds| is_implied_by(part, from_ref(holds)));

    let (mut condition, mut rest) = (Vec::new(), Vec::new());
    for (i, part) in parts.into_iter().enumerate() {
        if access.found.used.contains(&i) {
            if !is_plain(&part) {
                rest.push(part.clone());
            }
            condition.push(part);
        } else if !is_known(&part) {
            rest.push(part);
        }
    }
    (condition, rest)
}

/// Columns that the scan has to give or to look at.
pub(super) fn wanted_columns(get: &Get, parts: &[Expr], needed: &NeededColumns) -> BTreeSet<u32> {
    let used = with_read(needed, parts);
    let own = get.columns.iter().filter(|(c, _)| used.contains(c));
    own.map(|(_, p)| get.table.columns[*p].id).collect()
}

// Scans that give their rows in a wanted order, which saves a sort.

/// Makes a scan (under projections and filters) give its rows in this order, if an index can.
pub(super) fn use_order(node: &mut PhysicalPlan, keys: &[SortKey], limited: bool) -> bool {
    let mut wanted = Vec::with_capacity(keys.len());
    for key in keys {
        // An index is in the order of its columns, and not of any other expression.
        let ExprKind::Column(id, _) = key.expr.kind else { return false };
        let Some(slot) = place(&node.columns, id) else { return false };
        wanted.push((slot, key.desc, key.nulls_first));
    }
    order_node(node, wanted, limited)
}

fn order_node(node: &mut PhysicalPlan, wanted: Vec<(usize, bool, bool)>, limited: bool) -> bool {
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
