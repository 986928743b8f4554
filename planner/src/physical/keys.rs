//! Which keys of an index a condition allows.

use super::PhysicalPlanner;
use super::restrictions::{Restriction, Test, restrictions};
use crate::optimize::cannot_fail;
use base::codec::Direction;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::Get;
use plan::physical::{KeyColumn, KeyRange, KeySpec};
use schema::descriptor::{IndexColumn, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;
use types::{Datum, SqlResult, SqlType};

/// What the restrictions mean for one index.
#[derive(Default)]
pub(super) struct IndexMatch {
    /// The keys, expressions not lowered yet.
    pub(super) spec: KeySpec,
    /// Conjuncts that the keys express.
    pub(super) used: Vec<usize>,
    /// The positions in the table of the columns that were matched.
    pub(super) positions: Vec<usize>,
}

impl IndexMatch {
    /// How good it is: unique keys first, then more equal columns, then a range.
    pub(super) fn score(&self) -> (bool, usize, usize) {
        let bounds = self.spec.range.as_ref().map_or(0, KeyRange::bounded_ends);
        (self.spec.unique, self.spec.equal.len(), bounds)
    }
}

/// IN lists multiply. No more keys than this are listed, unless the table is so large that reading
/// all of it takes longer still.
const POINTS_MAX: usize = 10_000;

/// The same for a table of unknown size, which may be very large.
const POINTS_OF_UNKNOWN: usize = 100_000;

/// Rows that are read in their order in the time of one that is looked up by its key.
pub(super) const ROWS_PER_POINT: u64 = 10;

/// Matches restrictions with the columns of an index. `rows`: how many the table has, if that is known.
pub(super) fn match_index(
    table: &Table,
    rows: Option<u64>,
    columns: &[IndexColumn],
    unique: bool,
    restrictions: &[Restriction],
) -> IndexMatch {
    let mut spec = KeySpec::default();
    let (mut used, mut positions) = (Vec::new(), Vec::new());
    let points_max = points_max(rows);

    let mut points = 1usize;

    // An index helps up to the first column that has no equality.
    for column in columns {
        let Some(position) = table.position(column.column) else { break };
        let ty = table.columns[position].ty;
        let here: Vec<&Restriction> =
            restrictions.iter().filter(|r| r.position == position).collect();
        positions.push(position);

        // Of several restrictions, the first one counts that does not list too many keys.
        let equal = equality(&here, points, points_max);

        let direction = column.direction;
        if let Some((part, values, is_array, more)) = equal {
            points = more;
            used.push(part);
            spec.equal.push(KeyColumn { ty, direction, values, is_array });
            continue;
        }

        // Behind a range, the next columns narrow the span no further.
        spec.range = range(&here, ty, direction, &mut used);
        break;
    }

    // Only a key with all its columns names a single row.
    spec.unique = unique && spec.equal.len() == columns.len();
    IndexMatch { spec, used, positions }
}

/// How many keys may be listed for a table with so many rows.
fn points_max(rows: Option<u64>) -> usize {
    match rows {
        None => POINTS_OF_UNKNOWN,
        Some(rows) => POINTS_MAX.max((rows / ROWS_PER_POINT) as usize),
    }
}

/// The condition that gives a column its values: its number, the values, whether they are one array,
/// and how many keys there are then.
fn equality(
    here: &[&Restriction],
    points: usize,
    points_max: usize,
) -> Option<(usize, Vec<Expr>, bool, usize)> {
    here.iter().filter(|r| r.combines || points == 1).find_map(|r| {
        let (values, is_array, count) = match &r.test {
            Test::Equal(values) => (values.clone(), false, values.len()),
            Test::EqualAny(array) => (vec![array.clone()], true, elements(array)),
            _ => return None,
        };
        let points = points.saturating_mul(count);
        (points <= points_max).then_some((r.part, values, is_array, points))
    })
}

/// How many elements an array has, as far as that is known.
fn elements(array: &Expr) -> usize {
    match &array.kind {
        ExprKind::Const(Datum::Array(array)) => array.values.len(),
        _ => 1,
    }
}

fn range(
    here: &[&Restriction],
    ty: SqlType,
    direction: Direction,
    used: &mut Vec<usize>,
) -> Option<KeyRange> {
    let mut out = KeyRange { ty, direction, low: Vec::new(), high: Vec::new() };
    for restriction in here {
        match &restriction.test {
            Test::Low(value, inclusive) => out.low.push((value.clone(), *inclusive)),
            Test::High(value, inclusive) => out.high.push((value.clone(), *inclusive)),
            _ => continue,
        }
        used.push(restriction.part);
    }
    (out.bounded_ends() > 0).then_some(out)
}

impl PhysicalPlanner<'_> {
    /// Lowers the expressions of keys over a layout (that of the left side of a lookup join, or
    /// nothing).
    pub(super) fn lower_keys(&mut self, mut spec: KeySpec, layout: &[ColId]) -> SqlResult<KeySpec> {
        for column in &mut spec.equal {
            let values = std::mem::take(&mut column.values);
            column.values = self.exprs(values, layout)?;
        }
        spec.row = self.optional_expr(spec.row, layout)?;

        if let Some(range) = &mut spec.range {
            for bounds in [&mut range.low, &mut range.high] {
                for (value, _) in bounds {
                    let old = std::mem::replace(value, Expr::bool(true));
                    *value = self.expr(old, layout)?;
                }
            }
        }
        Ok(spec)
    }
}

// The keys that an OR allows: a column that has a value in each arm has one of these values.
//
// ```text
// a = 1 OR a = 2                          keys: a IN (1, 2)
// (a, b) IN ((1, 2), (3, 4))              keys: a IN (1, 3) AND b IN (2, 4); the OR is checked
// (a = 1 AND c > 0) OR a = 2              keys: a IN (1, 2); the OR is checked
// ```
//
// This does not hold if an arm says nothing of the column, as in `a = 1 OR b = 2`.

/// Up to so many arms, all columns get keys. The lists of the columns multiply, so with more arms
/// only the first column of an index does.
const COMBINED_ARMS_MAX: usize = 32;

/// The values that columns may have, by the columns' positions.
type Values = BTreeMap<usize, Vec<Expr>>;

/// The restrictions that follow from the ORs among these conjuncts.
pub(super) fn of_ors(get: &Get, parts: &[Expr], own: &BTreeSet<ColId>) -> Vec<Restriction> {
    let mut out = Vec::new();
    for (part, expr) in parts.iter().enumerate() {
        let ExprKind::Or(arms) = &expr.kind else { continue };
        let combines = arms.len() <= COMBINED_ARMS_MAX || is_plain(expr);

        for (position, values) in of_all_arms(get, arms, own) {
            out.push(Restriction { part, position, test: Test::Equal(values), combines });
        }
    }
    out
}

/// Whether the keys that a conjunct gives are all that it says. If not, rows are checked against it.
pub(super) fn is_plain(part: &Expr) -> bool {
    let ExprKind::Or(arms) = &part.kind else { return true };
    arms.iter().all(|arm| conjuncts(arm).len() == 1)
}

fn of_all_arms(get: &Get, arms: &[Expr], own: &BTreeSet<ColId>) -> Values {
    let mut arms = arms.iter().map(|arm| of_arm(get, arm, own));
    let mut all = arms.next().unwrap_or_default();

    // A column stays as long as each further arm has values for it.
    while !all.is_empty()
        && let Some(mut arm) = arms.next()
    {
        all.retain(|position, _| arm.contains_key(position));
        for (position, values) in &mut all {
            values.extend(arm.remove(position).unwrap_or_default());
        }
    }
    all
}

fn of_arm(get: &Get, arm: &Expr, own: &BTreeSet<ColId>) -> Values {
    let mut out = Values::new();
    for found in restrictions(conjuncts(arm), own, &|id| get.position(id), &get.table) {
        // Keys are computed before any row is read, but the arm may guard its value against an
        // error: `t.n <> 0 AND id = 10 / t.n`.
        if let Some(values) = listed(found.test).filter(|values| values.iter().all(cannot_fail)) {
            out.entry(found.position).or_insert(values);
        }
    }
    out
}

/// The values that a test allows, if they can be listed before the statement runs.
fn listed(test: Test) -> Option<Vec<Expr>> {
    match test {
        Test::Equal(values) => Some(values),
        Test::EqualAny(Expr { kind: ExprKind::Const(Datum::Array(array)), .. })
            if !array.values.is_empty() =>
        {
            let ty = SqlType::new(array.element_oid);
            Some(array.values.iter().map(|value| Expr::constant(value.clone(), ty)).collect())
        }
        _ => None,
    }
}

fn conjuncts(arm: &Expr) -> &[Expr] {
    match &arm.kind {
        ExprKind::And(parts) => parts,
        _ => from_ref(arm),
    }
}
