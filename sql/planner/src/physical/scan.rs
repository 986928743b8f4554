//! Scans of stored tables: which index, which keys, and what the shards evaluate.

use super::access_path::{AccessPath, cheapest};
use super::hinted::{allowed_access, allows_access, allows_path, note_scan};
use super::keys::Conditions;
use super::restrictions::by_tid_range;
use super::search::SearchConditions;
use super::skip_scan::scan_paths;
use super::unstored::{UnstoredColumns, prefer_text_search, text_search};
use super::{NeededColumns, PhysicalPlanner, bitmap, place, search, with_read};
use crate::optimize::{may_go_first, selectivity, table_rows, whole_rows};
use base::layout::PRIMARY_INDEX;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::hints::Methods;
use plan::logical::Get;
use plan::physical::*;
use plan::pushable::is_pushable;
use plan::simplify::{fold_expr, is_implied_by};
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::SqlResult;

/// A span with no more entries than this is a short one.
const SHORT_SPAN: f64 = 200.0;

/// The way to all rows that satisfy some conditions. A search takes the place of the path, which is over the whole
/// table then.
pub(super) fn best_access(
    get: &Get,
    parts: &[Expr],
    read: &NeededColumns,
) -> (AccessPath, Option<SearchConditions>) {
    let access = cheapest(get, scan_paths(get, parts, read));
    let search = search::find(get, parts, &get.own_columns(), &access);
    let search = search.or_else(|| bitmap::find(get, parts, &access));
    let best = match search.or_else(|| text_search(get, parts).filter(|_| access.is_whole)) {
        None => (access, None),
        search => (AccessPath::whole_table(get), search),
    };
    if allows_access(get, &best) { best } else { allowed_access(get, parts, read).unwrap_or(best) }
}

impl PhysicalPlanner<'_> {
    /// Lowers a scan with the conditions on it.
    pub(super) fn scan(
        &mut self,
        mut get: Get,
        parts: Vec<Expr>,
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        self.keep_usable(&mut get, &parts);
        let read = with_read(needed, &parts);
        let aimed = get.goal.and_then(|goal| {
            scan_paths(&get, &parts, &read).into_iter().find(|path| path.index == goal.index)
        });
        let (mut access, search) =
            aimed.map_or_else(|| best_access(&get, &parts, &read), |path| (path, None));
        if access.index == PRIMARY_INDEX
            && access.found.spec.is_full()
            && access.skip.is_none()
            && search.is_none()
            && let Some(found) = by_tid_range(&get, &parts)
        {
            access.found = found;
        }

        let is_allowed = match search {
            Some(_) => {
                get.allows(Methods::BITMAP_SCAN) || parts.iter().any(super::nearest::is_search)
            }
            None => {
                allows_path(&get, &access, false) || allows_path(&get, &access, get.goal.is_some())
            }
        };
        if is_allowed {
            note_scan(&get);
        }

        let mut search = search.map(|found| self.index_search(&get, &parts, found)).transpose()?;
        search.iter_mut().for_each(|search| prefer_text_search(&get, search));
        let partition = self.partition_tests(&get, &parts)?;
        let facts = Conditions::new(&get, &parts).facts();
        let unstored = UnstoredColumns::of(&get, access.index, access.covering);
        let (scan, columns, rows) = self.build_scan(get, parts, access, needed, &[])?;

        // A reader may resume behind the last `ctid` that it has got.
        let ordered = scan.keys.is_tid_range
            && scan.emit.contains(&scan.columns.len())
            && scan.table.buckets(PRIMARY_INDEX) == 0;
        let scan = Scan { search: search.map(Box::new), partition, facts, ordered, ..scan };
        let node = self.node(Op::Scan(Box::new(scan)), columns, rows);
        self.compute_unstored(node, &unstored)
    }

    /// Leaves the predicates of those partial indexes that have all rows for which these conditions hold.
    pub(super) fn keep_usable(&self, get: &mut Get, parts: &[Expr]) {
        let settings = self.planner.settings;
        for (index, mut predicate) in std::mem::take(&mut get.predicates) {
            fold_expr(&mut predicate, settings);
            match get.proven.contains(&index) || is_implied_by(&predicate, parts) {
                true => get.predicates.push((index, predicate)),
                false => get.unproven.push((index, predicate)),
            }
        }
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
        let AccessPath { index, found, covering, entries, mut skip, .. } = access;
        let has_short_spans = match get.rows() {
            Some(_) => skip.is_none() && entries <= SHORT_SPAN * found.points as f64,
            // Lists that multiply name too many spans to ask for each.
            None => found.spec.limit.is_some(),
        };

        // All columns of a unique key have one value each.
        let rows = if found.spec.is_point() { 1.0 } else { rows };

        // If the scan waits for a lock, the row may have changed, and its entry may lead to another
        // one now.
        let keep_condition = get.lock.is_some() && index != PRIMARY_INDEX;
        let kept = if keep_condition { &condition[..] } else { &[] };
        let unstored = UnstoredColumns::of(&get, index, covering);
        let decode = unstored.with_sources(&read_by(rest.iter().chain(kept)));
        let needed = &unstored.with_sources(needed);

        let columns = self.scan_columns(&get, needed, &decode)?;
        let mut layout: Vec<ColId> = columns.iter().map(|c| c.column).collect();
        let row_key = get.row_key.filter(|k| needed.contains(k) || decode.contains(k));
        layout.extend(row_key);

        self.input_rows = entries;
        let (pushed, local) = self.split_filter(rest, &layout, &get, &unstored)?;
        let keys = self.lower_keys(found.spec, outer_layout)?;
        if let Some(skip) = &mut skip {
            skip.keys = self.lower_keys(std::mem::take(&mut skip.keys), outer_layout)?;
        }
        let condition = match keep_condition {
            true => self.exprs(unstored.expand_all(condition), &layout)?,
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
            has_short_spans,
            skip: skip.map(Box::new),
            ..bare_scan(get, index, covering, keys)
        };
        Ok((scan, emitted, rows.max(1.0)))
    }

    pub(super) fn scan_columns(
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
                missing: column.missing_value()?,
                column: *id,
                is_deferred: false,
            });
        }

        let statistics = self.planner.catalog.statistics(&get.table);
        let mut columns = statistics.iter().flat_map(|all| &all.columns);
        self.reads_large_values |=
            columns.any(|own| own.large > 0 && out.iter().any(|read| read.id == own.column));

        Ok(out)
    }

    /// Conditions that shards can evaluate, and those that need the session.
    fn split_filter(
        &mut self,
        parts: Vec<Expr>,
        layout: &[ColId],
        get: &Get,
        unstored: &UnstoredColumns,
    ) -> SqlResult<(Option<Expr>, Option<Expr>)> {
        let silent: Vec<bool> = parts.iter().map(|part| may_go_first(part, get)).collect();
        let lowered = self.exprs(unstored.expand_all(parts), layout)?;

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

/// A scan that gives no columns yet.
fn bare_scan(get: Get, index: u16, covering: bool, keys: KeySpec) -> Scan {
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
        first_rows: get.goal.map(|goal| goal.rows.ceil() as u64),
        has_short_spans: false,
        facts: ColumnFacts::default(),
        partition: Vec::new(),
        skip: None,
        moved_nulls: Vec::new(),
        wrapped: None,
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
            if !access.found.exact.contains(&i) {
                rest.push(part.clone());
            }
            condition.push(part);
        } else if !is_known(&part) {
            rest.push(part);
        }
    }
    (condition, rest)
}
