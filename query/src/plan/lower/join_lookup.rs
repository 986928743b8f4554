//! Joins whose right rows are found by a key, for each left row.

use super::access::{Access, best};
use super::join_sides::output_columns;
use super::keys::match_index;
use super::restrictions::restrictions;
use super::scan::wanted_columns;
use super::{Lower, Needed};
use crate::optimize::estimate;
use crate::plan::expr::{ColId, Expr};
use crate::plan::parts::{conjuncts_of, read_by};
use crate::plan::physical::*;
use crate::plan::rel::{Get, JoinKind, Rel};
use types::SqlResult;

/// Rows that are read and hashed in the time that it takes to fetch one by its key.
pub(super) const POINT_ROWS: f64 = 25.0;
/// The same for a scan of those with equal leading columns of a key.
const SPAN_ROWS: f64 = 250.0;
/// The same for an inner table of unknown size, which may take very long to read.
const UNKNOWN_ROWS: f64 = 4.0;

impl Lower<'_> {
    #[allow(clippy::too_many_arguments)]
    pub(super) fn lookup(
        &mut self,
        kind: JoinKind,
        left: Rel,
        get: Get,
        (filters, on): (Vec<Expr>, Vec<Expr>),
        access: Access,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        let own = get.own_columns();
        // Keys were matched over filters and join conditions together: split them again.
        let count = filters.len();
        let used_on: Vec<usize> =
            access.found.used.iter().filter(|&&i| i >= count).map(|i| i - count).collect();
        let used = read_by(&on);

        let left = self.rel_side(left, needed, &used)?;
        let mut scan_parts = filters;
        let mut residual = Vec::new();

        // Conditions that the keys express belong to the scan.
        for (i, part) in on.into_iter().enumerate() {
            if used_on.contains(&i) { scan_parts.push(part) } else { residual.push(part) }
        }
        // Positions of the used conditions within `scan_parts`.
        let mut found = access.found;
        found.used.retain(|&i| i < count);
        found.used.extend(count..scan_parts.len());
        let access = Access { found, ..access };

        let right_needed = needed_of_scan(&own, get.row_key, &residual, needed, &used);

        let (right, right_columns, _) =
            self.build_scan(get, scan_parts, access, &right_needed, &left.columns)?;
        let mut both = left.columns.clone();
        both.extend(right_columns.iter().copied());
        let residual = self.residual(residual, &both)?;

        let columns = output_columns(kind, &left, both);
        let right_types = right_columns.iter().map(|c| self.ty(*c)).collect();

        // The right side is no node of its own, but EXPLAIN counts its rows apart.
        let right_id = self.new_node_id();
        let join = LookupJoin { kind, left, right, right_types, residual, right_id };
        Ok(self.node(Op::LookupJoin(Box::new(join)), columns, rows))
    }

    /// The right side's own conditions and the way to its rows by columns of the left side, when that
    /// is worth it.
    pub(super) fn lookup_access(
        &self,
        left: &Rel,
        right: &Rel,
        on: &[Expr],
        needed: &Needed,
    ) -> Option<(Get, Vec<Expr>, Access)> {
        let (get, filters) = filtered_table(right)?;

        // A lookup neither locks rows nor waits for the session.
        if get.lock.is_some() || filters.iter().any(Expr::waits) {
            return None;
        }

        let mut get = get.clone();
        let own = get.own_columns();
        let mut parts = filters.clone();
        parts.extend(on.iter().cloned());
        self.keep_usable(&mut get, &parts);
        let found = restrictions(&parts, &own, &|id| get.position(id), &get.table);

        let uses_on = |used: &[usize]| used.iter().any(|&i| i >= filters.len());

        // An index is enough for the lookup if it has all of these columns.
        let ids = wanted_columns(&get, &parts, needed);
        let access = best(&get, &found, &ids, &|columns, unique| {
            let mut m = match_index(&get.table, get.rows(), columns, unique, &found);
            // Ranges per left row would read too much.
            if m.spec.range.take().is_some() {
                let equal = m.spec.equal.len();
                m.used.truncate(equal);
            }
            m
        });
        if access.found.spec.equal.is_empty() || !uses_on(&access.found.used) {
            return None;
        }

        // With several keys for each left row, a lookup costs more than is counted here.
        let is_array = access.found.spec.equal.iter().any(|c| c.is_array || c.values.len() > 1);
        let is_worth_it = is_cheap(estimate(left), &access, get.rows());
        (is_worth_it && !is_array).then_some((get, filters, access))
    }
}

fn needed_of_scan(
    own: &Needed,
    row_key: Option<ColId>,
    residual: &[Expr],
    needed: &Needed,
    used: &Needed,
) -> Needed {
    // The scan gives what is needed above, and what the other conditions read.
    let mut right_needed: Needed = own.iter().copied().filter(|c| needed.contains(c)).collect();
    right_needed.extend(read_by(residual).intersection(own));
    right_needed.extend(row_key.filter(|k| needed.contains(k) || used.contains(k)));
    right_needed
}

/// Whether so many lookups take less time than to read the whole table.
fn is_cheap(lookups: f64, access: &Access, table: Option<u64>) -> bool {
    let rows_a_lookup = match access.found.spec.unique {
        _ if table.is_none() => UNKNOWN_ROWS,
        true => POINT_ROWS,
        false => SPAN_ROWS,
    };
    lookups * rows_a_lookup <= crate::optimize::table_rows(table)
}

/// A stored table and the conditions on it; `None` for anything else.
fn filtered_table(rel: &Rel) -> Option<(&Get, Vec<Expr>)> {
    let (Rel::Get(get), filter) = rel.below_filter() else { return None };

    // As in a filter: what is cheap comes first.
    let mut parts = conjuncts_of(filter);
    parts.sort_by_cached_key(Expr::price);
    Some((get, parts))
}
