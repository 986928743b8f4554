//! Which keys of an index a condition allows.

use super::Lower;
use super::restrictions::{Restriction, Test};
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::physical::{KeyColumn, KeyRange, KeySpec};
use base::codec::Direction;
use catalog::descriptor::{IndexColumn, Table};
use types::{Datum, SqlResult, SqlType};

/// What the restrictions mean for one index.
#[derive(Default)]
pub(super) struct Match {
    /// The keys, expressions not lowered yet.
    pub(super) spec: KeySpec,
    /// Conjuncts that the keys express.
    pub(super) used: Vec<usize>,
    /// The positions in the table of the columns that were matched.
    pub(super) positions: Vec<usize>,
}

impl Match {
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
) -> Match {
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
    Match { spec, used, positions }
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

impl Lower<'_> {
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
