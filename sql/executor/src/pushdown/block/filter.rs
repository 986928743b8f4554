//! Conditions over the columns of a block. Where it can, a condition is asked about the least and the greatest value,
//! or about each different text, and not about the rows.

use super::column::{Column, NumberKind};
use super::packed::{self, Packed};
use functions::vector::Vector;
use plan::Batch;
use plan::batch::{null_column, slots_of};
use plan::eval::{Env, filter_batch};
use plan::expr::{Callee, Expr, ExprKind};
use std::ops::RangeInclusive;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// Leaves those of some rows that satisfy a condition. Each of its parts sees only what the earlier ones have left.
pub(in crate::pushdown) fn keep_passing(
    condition: &Expr,
    columns: &[&Column],
    rows: &mut Vec<u32>,
    env: &Env<'_>,
) -> SqlResult<()> {
    for part in condition.and_parts() {
        if rows.is_empty() {
            break;
        }
        let slots = slots_of(part);
        let only = slots.first().filter(|_| slots.len() == 1);
        let test = only.map(|slot| Test { part, slot: *slot, width: columns.len(), env });
        if test.is_some_and(|test| test.keep(columns[test.slot], rows).is_some()) {
            continue;
        }

        let mut vectors = vec![null_column(rows.len()); columns.len()];
        slots.iter().for_each(|slot| vectors[*slot] = Arc::new(columns[*slot].gather(rows)));
        if let Some(kept) = filter_batch(part, &Batch::new(vectors, rows.len()), env)? {
            *rows = kept.into_iter().map(|at| rows[at as usize]).collect();
        }
    }
    Ok(())
}

/// A condition on one slot.
#[derive(Clone, Copy)]
struct Test<'a> {
    part: &'a Expr,
    slot: usize,
    width: usize,
    env: &'a Env<'a>,
}

impl Test<'_> {
    /// `None`, and nothing done, if it has to be asked about the rows.
    fn keep(&self, column: &Column, rows: &mut Vec<u32>) -> Option<()> {
        match column {
            Column::Numbers { kind, packed, nulls } => {
                let bounds = self.bounds(*kind, packed)?;
                if bounds.is_empty() {
                    rows.clear();
                } else if bounds != (packed.min..=packed.max) {
                    packed.keep_within(&bounds, rows);
                }
                nulls.iter().for_each(|nulls| packed::keep(nulls, rows, |is_null| is_null == 0));
            }
            // Each distinct value is tested once.
            Column::Dictionary { values, codes } if values.len() < rows.len() => {
                let mut passes = [false; 256];
                self.passing(values.clone())?
                    .into_iter()
                    .for_each(|code| passes[code as usize] = true);
                packed::keep(codes, rows, |code| passes[code as usize]);
            }
            _ => return None,
        }
        Some(())
    }

    /// The places of the values that pass. `None` after an error: no row may get to that value.
    fn passing(&self, values: Vector) -> Option<Vec<u32>> {
        let count = values.len();
        let mut vectors = vec![null_column(count); self.width];
        vectors[self.slot] = Arc::new(values);
        let kept = filter_batch(self.part, &Batch::new(vectors, count), self.env).ok()?;
        Some(kept.unwrap_or_else(|| (0..count as u32).collect()))
    }

    /// The numbers of a column that pass, if the condition compares it with a constant.
    fn bounds(&self, kind: NumberKind, packed: &Packed) -> Option<RangeInclusive<i64>> {
        let ExprKind::Call(Callee::Operator(operator), args) = &self.part.kind else { return None };
        let constant = match (&args.first()?.kind, &args.get(1)?.kind) {
            (ExprKind::Slot(_), ExprKind::Const(value))
            | (ExprKind::Const(value), ExprKind::Slot(_)) => value,
            _ => return None,
        };

        match (operator.symbol, kind, constant) {
            ("<" | "<=" | ">" | ">=", ..) => self.one_side(kind, packed),
            ("=", NumberKind::Int4 | NumberKind::Int8, Datum::Int4(value))
            | ("=", NumberKind::Date, Datum::Date(value)) => {
                Some(packed.min.max((*value).into())..=packed.max.min((*value).into()))
            }
            ("=", NumberKind::Int4 | NumberKind::Int8, Datum::Int8(value)) => {
                Some(packed.min.max(*value)..=packed.max.min(*value))
            }
            _ => None,
        }
    }

    /// The answer of a comparison changes once at most between the least and the greatest number, whatever the type of
    /// the constant. A binary search finds the place.
    fn one_side(&self, kind: NumberKind, packed: &Packed) -> Option<RangeInclusive<i64>> {
        let passes = |number: i64| self.passing(kind.single(number)).map(|kept| !kept.is_empty());
        let (mut low, mut high) = (packed.min, packed.max);
        let low_passes = passes(low)?;
        if low_passes == passes(high)? {
            return Some(if low_passes { low..=high } else { RangeInclusive::new(1, 0) });
        }

        while high.abs_diff(low) > 1 {
            let middle = low.midpoint(high);
            *(if passes(middle)? == low_passes { &mut low } else { &mut high }) = middle;
        }
        Some(if low_passes { packed.min..=low } else { high..=packed.max })
    }
}
