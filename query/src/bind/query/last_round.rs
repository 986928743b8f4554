//! What the step of a recursive query reads of the last round for SEARCH and CYCLE.

use super::carried::{Carried, What};
use super::search::Growing;
use crate::bind::Binder;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{JoinKind, Rel};
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// What the step needs of the last round for these columns.
    pub(super) fn last_round(
        &mut self,
        growing: &Growing<'_>,
        carried: &[Carried],
    ) -> SqlResult<LastRound> {
        // The step sees the values of the last round's rows, behind the columns that these have.
        let mut columns = Vec::with_capacity(carried.len());
        for column in carried {
            let ty = column.first.ty;
            columns.push((self.new_column(&column.name, ty), ty));
        }

        // A row that has closed a cycle leads no further.
        let mut goes_on = None;
        for (column, (id, ty)) in carried.iter().zip(&columns) {
            if let What::Mark { cycle, .. } = &column.what {
                goes_on = Some(self.operator("<>", Expr::column(*id, *ty), cycle.clone())?);
            }
        }

        Ok(LastRound { cte: growing.cte, at: growing.columns.len(), columns, goes_on })
    }
}

/// What a step needs of the last round's rows beside their own columns.
pub(super) struct LastRound {
    /// The number of the WITH query.
    pub(super) cte: usize,
    /// Where the columns begin in its rows.
    pub(super) at: usize,
    pub(super) columns: Vec<(ColId, SqlType)>,
    /// Rows without it lead no further.
    pub(super) goes_on: Option<Expr>,
}

impl LastRound {
    /// Brings the columns from the reference to the WITH query up to the top of the step. Answers
    /// whether there is a reference from which they get there.
    pub(super) fn pass_up(&self, rel: &mut Rel) -> bool {
        match rel {
            Rel::CteRef { cte, columns, .. } if *cte == self.cte => {
                columns.extend(self.columns.iter().zip(self.at..).map(|((id, _), at)| (*id, at)));

                // A row that has closed a cycle leads to no further rows.
                if let Some(predicate) = self.goes_on.clone() {
                    let input = Box::new(std::mem::replace(rel, Rel::Unit));
                    *rel = Rel::Filter { input, predicate };
                }
                true
            }
            // A projection hands on only the columns that it lists.
            Rel::Project { input, exprs } => {
                let found = self.pass_up(input);
                if found {
                    exprs.extend(self.columns.iter().map(|(id, ty)| (*id, Expr::column(*id, *ty))));
                }
                found
            }
            Rel::Filter { input, .. }
            | Rel::Extend { input, .. }
            | Rel::Window { input, .. }
            | Rel::ProjectSet { input, .. }
            | Rel::Sort { input, .. }
            | Rel::Limit { input, .. }
            | Rel::Lock { input, .. } => self.pass_up(input),
            // Semi-joins and anti-joins return columns of their left side only.
            Rel::Join { kind: JoinKind::Semi | JoinKind::Anti, left, .. } => self.pass_up(left),
            Rel::Join { left, right, .. } => self.pass_up(left) || self.pass_up(right),
            Rel::With { body, .. } => self.pass_up(body),
            _ => false,
        }
    }
}
