//! The aggregation of a grouped query, once its expressions are rewritten.

use super::grouping::{Grouping, grouping_error};
use crate::bind::make_rel::{extended, sorted};
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{AggregateCall, Aggregation, Rel};
use crate::plan::same::same_expr;
use types::{SqlError, SqlResult, SqlType};

impl<'b, 'a> Grouping<'b, 'a> {
    /// The aggregation over `input`.
    pub(super) fn finish(
        mut self,
        input: Rel,
        calls: Vec<(ColId, AggregateCall)>,
        groupings: Vec<(ColId, Vec<Expr>)>,
    ) -> SqlResult<Rel> {
        let mut marks = Vec::with_capacity(groupings.len());
        for (column, args) in groupings {
            marks.push((column, self.marks(&args)?));
        }
        // HAVING alone makes one group of all rows, whichever they are: none is read.
        let needs_none = self.groups.is_empty() && self.sets.is_none();
        let input = match needs_none && calls.is_empty() && marks.is_empty() {
            true => Box::new(Rel::Unit),
            false => Box::new(input),
        };

        // Rows are grouped by hashes or by sorting, and each type has to allow one of them.
        let sets = self.key_types();
        let sorts = calls.iter().any(|(_, call)| call.distinct || !call.order.is_empty());
        self.binder.check_grouping(&sets, sorts)?;

        // An ordered-set aggregate may become several, for different grouping sets.
        let direct = self.direct_arguments(calls, &mut marks)?;
        let keys = self.order_of_sets(&mut marks, sorts);
        let rel = Rel::Aggregate(Aggregation {
            input,
            groups: self.groups,
            calls: direct.calls,
            sets: self.sets,
            marks,
        });

        // Some aggregates are chosen from several by the grouping set of the row.
        Ok(sorted(extended(rel, direct.chosen), keys))
    }

    /// The types that rows are grouped by, for each grouping set.
    fn key_types(&self) -> Vec<Vec<SqlType>> {
        let types: Vec<SqlType> = self.groups.iter().map(|(_, group)| group.ty).collect();
        match &self.sets {
            None => vec![types],
            Some(sets) => {
                sets.iter().map(|set| set.iter().map(|at| types[*at]).collect()).collect()
            }
        }
    }

    /// The values of `grouping(…)` for each grouping set: a bit for each argument that is not in the
    /// set, the first one highest.
    fn marks(&self, args: &[Expr]) -> SqlResult<Vec<i32>> {
        let place = |arg: &Expr| {
            let place = self.groups.iter().position(|(_, group)| same_expr(group, arg));
            place.ok_or_else(|| not_a_group(arg))
        };

        let places = args.iter().map(place).collect::<Result<Vec<usize>, _>>()?;
        let mark = |set: &Vec<usize>| {
            places.iter().fold(0, |bits, place| (bits << 1) | i32::from(!set.contains(place)))
        };

        // Without grouping sets, no argument is left out.
        Ok(self.sets.as_ref().map_or_else(|| vec![0], |sets| sets.iter().map(mark).collect()))
    }
}

/// The error for an argument of `grouping(…)` that the rows are not grouped by.
fn not_a_group(arg: &Expr) -> SqlError {
    let message =
        "arguments to GROUPING must be grouping expressions of the associated query level";
    let position = if let ExprKind::Column(_, position) = arg.kind { position } else { 0 };
    grouping_error(message, position)
}
