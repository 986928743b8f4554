//! Joins whose right side is read only where the left rows point: parameterized paths, in PostgreSQL's words.
//!
//! ```text
//! lookup      a table, through an index: the keys of a batch of left rows go into one request
//! batched     any plan: it runs for each batch of left rows under `key = ANY (their keys)`, and is joined by hash
//! each row    any plan, run for each left row: for a search index, a skip scan or bounds, or where the first row is enough
//! ```

use super::access_path::{AccessPath, access_paths, cheapest};
use super::cost::{PAIR_COST, columns_read};
use super::equality::keyed;
use super::hinted::{allows_path, note_scan};
use super::join::{Sides, output_columns};
use super::nearest::has_open_search;
use super::search::searched_for_each;
use super::skip_scan::scan_paths;
use super::{NeededColumns, PhysicalPlanner, with_read};
use crate::optimize::{estimate, partners, restrict, table_rows};
use plan::expr::parts::{conjuncts_of, read_by};
use plan::expr::{ColId, Expr, ExprKind, turned};
use plan::hints::Methods;
use plan::logical::{Get, JoinKind, LogicalPlan};
use plan::physical::{HashJoin, KeySpec, LookupJoin, Op, PhysicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use types::{Datum, SqlResult, SqlType};

/// Rows that are read and hashed in the time that it takes to fetch one by its key.
pub(super) const POINT_ROWS: f64 = 25.0;
/// The same for a scan of those with equal leading columns of a key.
pub(super) const SPAN_ROWS: f64 = 250.0;
/// The same for an inner table of unknown size, which may take very long to read.
const UNKNOWN_ROWS: f64 = 4.0;

/// For so many left rows a hash join pays to tell the right side its keys, if they are integers. The shards then leave
/// out the other rows by a column of their blocks, which takes this part of the time to read and hash them.
const FILTERING_ROWS: std::ops::RangeInclusive<f64> = 1_000.0..=400_000.0;
const FILTERED_COST: f64 = 0.2;

/// As many elements are expected in an array that is not known.
const ARRAY_KEYS: f64 = 10.0;

/// A semi join does not fetch more partners than this for a row: it asks for the first one.
const PARTNERS_MAX: f64 = 50.0;

/// No more left rows than this scan the right side from a bound on.
const FEW_ROWS: f64 = 2.0;

/// A batched join must be so many times cheaper than the right side as a whole, as the left one may be underestimated.
const BATCHED_GAIN: f64 = 4.0;

/// A right side with more joins is not tried in batches: its cost would take long to find.
const JOINS_MAX: usize = 5;

/// An equality that leaves more partners for each row does little to narrow a search.
const CROWDED_ROWS: f64 = 1000.0;

/// The left side of a join.
#[derive(Clone, Copy)]
pub(super) struct Outer<'a> {
    pub(super) rel: &'a LogicalPlan,
    /// How many of its rows are joined.
    pub(super) rows: f64,
    pub(super) kind: JoinKind,
}

/// How the right rows are found.
pub(super) enum Probe {
    Lookup(Box<Lookup>),
    Batched,
    /// The right side with the join's conditions on it.
    EachRow(Box<LogicalPlan>),
}

/// A table with its own conditions, and the way to its rows by these and, behind them, those of the join.
pub(super) struct Lookup {
    get: Get,
    filters: Vec<Expr>,
    access: AccessPath,
}

impl PhysicalPlanner<'_> {
    /// The way to the right rows and its cost, if there is a better one than to read them all.
    pub(super) fn probe(
        &self,
        outer: Outer<'_>,
        right: &LogicalPlan,
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(Probe, f64)> {
        if !outer.kind.starts_from_left_rows()
            || !self.join_options(outer.rel, right).allows(Methods::NESTED_LOOP)
        {
            return None;
        }

        // A lookup neither locks rows nor waits for the session.
        match right.below_filter() {
            (LogicalPlan::Get(get), _) if get.lock.is_some() => None,
            (LogicalPlan::Get(get), filter) if !filter.is_some_and(Expr::waits) => {
                let by_key = self
                    .probe_table(outer, (right, get), conjuncts_of(filter), on, needed)
                    .or_else(|| self.probe_skipping(outer, (right, get), on, needed));
                let by_search = self.probe_search(outer, (right, get), on, needed);
                by_key.into_iter().chain(by_search).min_by(|a, b| a.1.total_cmp(&b.1))
            }
            _ if has_equality(outer.rel, right, on) => {
                self.batched_cost(outer, right, on, needed).map(|cost| (Probe::Batched, cost))
            }
            _ => {
                let (right, cost) = self.restricted_for_each(outer, right, on, needed)?;
                Some((Probe::EachRow(Box::new(right)), cost))
            }
        }
    }

    /// A skip scan for each left row, where the join's conditions give only a later column of an index. Or a bitmap
    /// scan, where index scans are disabled.
    fn probe_skipping(
        &self,
        outer: Outer<'_>,
        (right, get): (&LogicalPlan, &Get),
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(Probe, f64)> {
        let has_later = get.table.indexes.iter().any(|index| index.columns.len() > 1);
        let skips = has_later && scan_paths(get, on, needed).iter().any(|path| path.skip.is_some());
        if !skips && get.allows(Methods::INDEX_SCAN) {
            return None;
        }
        let (right, cost) = self.restricted_for_each(outer, right, on, needed)?;
        Some((Probe::EachRow(Box::new(right)), cost))
    }

    /// A GiST or GIN search for each left row, if it beats a hash join. That tests all pairs that its equalities leave.
    fn probe_search(
        &self,
        outer: Outer<'_>,
        (right, get): (&LogicalPlan, &Get),
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(Probe, f64)> {
        if !get.table.indexes.iter().any(|index| index.has_search_keys)
            || !has_equality(outer.rel, right, on)
            || on.iter().any(Expr::has_volatile)
        {
            return None;
        }

        let pairs = partners(outer.rel, right, on);
        let (later, searched) = match pairs > CROWDED_ROWS {
            true => Sides::new(outer.rel, right).split_equalities(on.to_vec()),
            false => (Vec::new(), on.to_vec()),
        };
        let found = searched_for_each(self, right, &searched)?.filter(Expr::and(later));

        let read = columns_read(&found, needed);
        let cost = outer.rows * (SPAN_ROWS + self.cost(&found, &read));
        (cost < self.cost(right, &read) + outer.rows * pairs)
            .then(|| (Probe::EachRow(Box::new(found)), cost))
    }

    /// The right side with the join's conditions moved down to its tables, and what it costs to run that for each left
    /// row. `None` unless their indexes make it pay.
    pub(super) fn restricted_for_each(
        &self,
        outer: Outer<'_>,
        right: &LogicalPlan,
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(LogicalPlan, f64)> {
        let sides = Sides::new(outer.rel, right);
        let (keys, rest): (Vec<Expr>, Vec<Expr>) =
            on.iter().cloned().partition(|part| may_be_key(&sides, part));
        if keys.is_empty()
            || has_open_search(right)
            || on.iter().any(Expr::has_volatile)
            || repeatable_rows(right)? < SPAN_ROWS
        {
            return None;
        }

        let restricted = restrict(right.clone(), keys).filter(Expr::and(rest));
        let read = columns_read(right, &with_read(needed, on));
        let (once, whole) = (self.cost(&restricted, &read), self.cost(right, &read));
        let pairs =
            if has_equality(outer.rel, right, on) { 0.0 } else { outer.rows * estimate(right) };
        let cost = outer.rows * (SPAN_ROWS + once);
        (once * BATCHED_GAIN < whole && cost < whole + pairs * PAIR_COST)
            .then_some((restricted, cost))
    }

    fn probe_table(
        &self,
        outer: Outer<'_>,
        (right, get): (&LogicalPlan, &Get),
        mut filters: Vec<Expr>,
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(Probe, f64)> {
        // As in a filter: what is cheap comes first.
        if !get.is_guarded {
            filters.sort_by_cached_key(Expr::price);
        }
        let parts: Vec<Expr> = filters.iter().chain(on).cloned().collect();
        let mut get = get.clone();
        self.keep_usable(&mut get, &parts);

        // How many rows lie between bounds is a guess, so an equality goes first, unless it leaves many rows.
        let sides = Sides::new(outer.rel, right);
        let has_equality = on.iter().any(|part| sides.is_equality(part));
        let uses_on = |path: &AccessPath| path.found.used.iter().any(|at| *at >= filters.len());
        let mut paths = access_paths(&get, &parts, &with_read(needed, &parts));
        paths.retain(|path| allows_path(&get, path, false));
        let is_guess = |path: &AccessPath| {
            uses_on(path)
                && is_by_bounds(&path.found.spec)
                && !path.found.used.iter().any(|at| sides.is_equality(&parts[*at]))
        };
        let crowd = (has_equality && paths.iter().any(is_guess))
            .then(|| partners(outer.rel, right, on))
            .filter(|rows| *rows > CROWDED_ROWS);
        paths.retain(|path| {
            !has_equality || !is_guess(path) || crowd.is_some() && !is_open(&path.found.spec)
        });
        let access = Some(cheapest(&get, paths)).filter(uses_on)?;

        let (table, keys) = (table_rows(get.rows()), keys_of(&access));
        let start = keys
            * match access.found.spec.unique {
                _ if get.rows().is_none() => UNKNOWN_ROWS,
                true => POINT_ROWS,
                false => SPAN_ROWS,
            };
        // Without an equality, the alternative is to compare all pairs.
        let crowd = crowd.filter(|_| is_guess(&access));
        let pairs = if has_equality { crowd.unwrap_or(0.0) } else { table };
        let is_forced = self.must_probe(outer.rel, right);
        let alternative =
            if is_forced { f64::INFINITY } else { table + outer.rows * pairs * PAIR_COST };
        let is_filtered = FILTERING_ROWS.contains(&outer.rows)
            && crowd.is_none()
            && get.rows().is_some()
            && matches!(outer.kind, JoinKind::Inner | JoinKind::Semi)
            && on.iter().any(|part| sides.is_equality(part) && compares_integers(part));
        if outer.rows * start > alternative * if is_filtered { FILTERED_COST } else { 1.0 } {
            return None;
        }

        let each_row = || LogicalPlan::Get(get.clone()).filter(Expr::and(parts.clone()));
        let is_open = is_open(&access.found.spec);
        let fetched = access.entries * access.cost_of_entry();
        if matches!(outer.kind, JoinKind::Semi | JoinKind::Anti)
            && (is_open || access.entries > PARTNERS_MAX)
        {
            let (input, limit) =
                (Box::new(each_row()), Some(Expr::constant(Datum::Int8(1), SqlType::INT8)));
            let first = LogicalPlan::Limit { input, limit, offset: None, ties: 0 };
            let cost = outer.rows * SPAN_ROWS;
            return (cost <= alternative).then(|| (Probe::EachRow(Box::new(first)), cost));
        }

        let cost = outer.rows * (start + fetched);
        if is_open {
            return (is_forced || outer.rows <= FEW_ROWS)
                .then(|| (Probe::EachRow(Box::new(each_row())), cost));
        }
        let reads_much = get.rows().is_some() && outer.rows * fetched > 2.0 * alternative;
        (!reads_much).then(|| (Probe::Lookup(Box::new(Lookup { get, filters, access })), cost))
    }

    pub(super) fn lookup(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        Lookup { get, filters, mut access }: Lookup,
        on: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        note_scan(&get);
        let left = self.rel_side(left, needed, &read_by(&on))?;

        // Conditions of the join that the keys are made of belong to the scan. It does not see the left row, so
        // the join checks what the keys leave open.
        let (count, mut scan_parts, mut residual) = (filters.len(), filters, Vec::new());
        for (at, part) in (count..).zip(on) {
            if !access.found.exact.contains(&at) {
                residual.push(part.clone());
            }
            if access.found.used.contains(&at) {
                scan_parts.push(part);
            }
        }
        for list in [&mut access.found.used, &mut access.found.exact] {
            list.retain(|at| *at < count);
            list.extend(count..scan_parts.len());
        }

        // The scan gives what is needed above, and what the other conditions read.
        let unstored = super::unstored::UnstoredColumns::of(&get, access.index, access.covering);
        let residual = unstored.expand_all(residual);
        let right_needed = with_read(needed, &residual);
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
        let node = self.node(Op::LookupJoin(Box::new(join)), columns, rows);

        // Above an outer join, only the columns of strict expressions are read.
        self.compute_unstored(node, &unstored)
    }
}

/// Whether a condition only compares values of one side with those of the other.
fn may_be_key(sides: &Sides, part: &Expr) -> bool {
    let compares = |symbol: &str| turned(symbol).is_some() || matches!(symbol, "&&" | "@>" | "<@");
    match &part.kind {
        ExprKind::Or(parts) | ExprKind::And(parts) => {
            parts.iter().all(|part| deep(|| may_be_key(sides, part)))
        }
        ExprKind::InList { eq: op, .. } | ExprKind::AnyAll { op, .. } => {
            op.symbol == "=" && !sides.searched_operands(part).is_empty()
        }
        _ => sides.comparison(part).is_some_and(compares),
    }
}

fn has_equality(left: &LogicalPlan, right: &LogicalPlan, on: &[Expr]) -> bool {
    let sides = Sides::new(left, right);
    on.iter().any(|part| sides.is_equality(part))
}

/// The rows of all tables of a plan, if it may run again and again.
fn repeatable_rows(rel: &LogicalPlan) -> Option<f64> {
    let (mut joins, mut stored, mut locks) = (0, 0.0, false);
    rel.visit(&mut |rel| match rel {
        LogicalPlan::Join { .. } => joins += 1,
        LogicalPlan::Get(get) => {
            stored += table_rows(get.rows());
            locks |= get.lock.is_some();
        }
        _ => {}
    });
    (joins <= JOINS_MAX && !locks && is_pure(rel)).then_some(stored)
}

/// How many keys or spans a left row has.
fn keys_of(access: &AccessPath) -> f64 {
    let spec = &access.found.spec;
    let has_array = spec.equal.iter().chain(&spec.row).any(|column| column.is_array);
    access.found.points as f64 * if has_array { ARRAY_KEYS } else { 1.0 }
}

/// Whether some of the keys are given by bounds alone.
fn is_by_bounds(spec: &KeySpec) -> bool {
    (spec.equal.is_empty() && spec.range.is_some()) || spec.union.iter().any(is_by_bounds)
}

/// Whether some of the keys reach to an end of the index.
fn is_open(spec: &KeySpec) -> bool {
    let is_half = spec.range.as_ref().is_some_and(|range| range.bounded_ends() < 2);
    (spec.equal.is_empty() && is_half) || spec.union.iter().any(is_open)
}

// Batched joins.

impl PhysicalPlanner<'_> {
    /// What the right side costs in batches, if that pays.
    fn batched_cost(
        &self,
        outer: Outer<'_>,
        right: &LogicalPlan,
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<f64> {
        let is_forced = self.must_probe(outer.rel, right);
        if outer.rows * POINT_ROWS * BATCHED_GAIN > repeatable_rows(right)? && !is_forced {
            return None;
        }

        // For an estimate, the arrays need no columns of the statement.
        let sides = Sides::new(outer.rel, right);
        let (keys, _) = sides.split_equalities(on.to_vec());
        let tests = keys.iter().filter_map(|key| among_keys(key, &sides, &mut |_| ColId(u32::MAX)));
        let restricted = restrict(right.clone(), tests.map(|(test, _)| test).collect());

        let read = columns_read(right, &with_read(needed, on));
        let cost = outer.rows * POINT_ROWS
            + self.cost(&restricted, &read) * (outer.rows / ARRAY_KEYS).max(1.0);
        (is_forced || cost * BATCHED_GAIN < self.cost(right, &read)).then_some(cost)
    }

    pub(super) fn batched(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let (sides, used) = (Sides::new(&left, &right), read_by(&on));
        let (keys, residual) = sides.split_equalities(on);
        let batches = estimate(&left) / plan::batch::BATCH_ROWS as f64;
        let left = self.rel_side(left, needed, &used)?;

        // The right side reads the arrays as outer values.
        let (saved, mut tests, mut batch_keys) = (self.outer.clone(), Vec::new(), Vec::new());
        for (at, key) in keys.iter().enumerate() {
            let Some((test, array)) =
                among_keys(key, &sides, &mut |ty| self.new_column("keys", ty))
            else {
                continue;
            };
            let outer = self.new_outer();
            self.outer.insert(array, outer);
            batch_keys.push((outer, at));
            tests.push(test);
        }
        let right =
            self.for_each(batches, |lower| lower.rel_side(restrict(right, tests), needed, &used))?;
        self.outer = saved;

        let (join, columns) =
            self.hash_of(kind, (left, right), &sides, (keys, residual), needed)?;
        Ok(self.node(Op::HashJoin(Box::new(HashJoin { batch_keys, ..join })), columns, rows))
    }
}

/// `right = ANY (array)` for an equality of a join, and the column that stands for the array of the left values.
fn among_keys(
    equality: &Expr,
    sides: &Sides,
    new_column: &mut dyn FnMut(SqlType) -> ColId,
) -> Option<(Expr, ColId)> {
    let (op, a, b) = equality.as_binary().filter(|_| !equality.has_volatile())?;
    let (left, right) = if sides.is_left(a) { (a, b) } else { (b, a) };
    let (left, op) = keyed(op, left, sides.is_left(a))?;

    let element = types::base_oid(left.ty.oid);
    let ty =
        SqlType::new(types::array_of(element).filter(|_| types::element_of(element).is_none())?);
    let column = new_column(ty);
    let (arg, array) = (Box::new(right.clone()), Box::new(Expr::column(column, ty)));
    Some((Expr::new(ExprKind::AnyAll { op, arg, array, all: false }, SqlType::BOOL), column))
}

fn compares_integers(equality: &Expr) -> bool {
    let mut all = true;
    equality
        .children(&mut |side| all &= matches!(side.ty.oid, types::oid::INT4 | types::oid::INT8));
    all
}
