//! Scans of stored tables: which index, which keys, what the shards evaluate, and in which order
//! rows come.

use super::access::{Access, choose};
use super::alternatives::is_plain;
use super::needed::with_read;
use super::pushable::is_pushable;
use super::{Lower, Needed, place, search};
use crate::optimize::{fold_expr, follows, is_silent, share_of_rows, table_rows, whole_rows};
use crate::plan::expr::{ColId, Expr};
use crate::plan::parts::read_by;
use crate::plan::physical::*;
use crate::plan::rel::Get;
use base::layout::PRIMARY_INDEX;
use catalog::descriptor::Column;
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::{Datum, SqlResult};

impl Lower<'_> {
    /// Lowers a scan with the conditions on it.
    pub(super) fn scan(
        &mut self,
        mut get: Get,
        parts: Vec<Expr>,
        needed: &Needed,
    ) -> SqlResult<Node> {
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
            follows(predicate, parts)
        });
    }

    /// Builds a scan through a chosen access path. Keys are over `outer_layout`.
    pub(super) fn build_scan(
        &mut self,
        get: Get,
        parts: Vec<Expr>,
        access: Access,
        needed: &Needed,
        outer_layout: &[ColId],
    ) -> SqlResult<(Scan, Vec<ColId>, f64)> {
        let rows = whole_rows(table_rows(get.rows()) * share_of_rows(&get, &parts));
        let (condition, rest) = split_by_access(&get, parts, &access);
        let Access { index, found, covering } = access;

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
        needed: &Needed,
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
        let silent: Vec<bool> = parts.iter().map(is_silent).collect();
        let lowered = self.exprs(parts, layout)?;

        // A condition that is checked here may keep rows from those behind it: of them, only what cannot fail may
        // go ahead.
        let (mut pushed, mut local) = (Vec::new(), Vec::new());
        for (part, is_silent) in lowered.into_iter().zip(silent) {
            let goes = is_pushable(&part) && (is_silent || local.is_empty());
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
fn split_by_access(get: &Get, parts: Vec<Expr>, access: &Access) -> (Vec<Expr>, Vec<Expr>) {
    // What is true of all rows in a partial index need not be looked at, unless the row may change.
    let partial = get.predicate(access.index).filter(|_| get.lock.is_none());
    let is_known = |part: &Expr| partial.is_some_and(|holds| follows(part, from_ref(holds)));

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
pub(super) fn wanted_columns(get: &Get, parts: &[Expr], needed: &Needed) -> BTreeSet<u32> {
    let used = with_read(needed, parts);
    let own = get.columns.iter().filter(|(c, _)| used.contains(c));
    own.map(|(_, p)| get.table.columns[*p].id).collect()
}
