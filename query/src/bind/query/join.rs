//! Joins.

use super::Clause;
use super::join_using::{Merged, common_names};
use crate::bind::Binder;
use crate::bind::errors::invalid_reference;
use crate::bind::make_rel::{all_pairs, extended};
use crate::bind::scope::{Item, Scope, fold};
use crate::bind::suggest::with_hidden;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{JoinKind, Rel};
use sqlparser::ast::{self, JoinConstraint, JoinOperator};
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    pub(super) fn join(
        &mut self,
        left: (Rel, Vec<Item>),
        right: (Rel, Vec<Item>),
        join: &ast::Join,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Item>)> {
        let (kind, constraint) = kind_and_constraint(&join.join_operator)?;
        let (left, left_items) = left;
        let (right, right_items) = right;
        let mut items = left_items;
        let split = items.len();
        items.extend(right_items);

        let condition = self.join_condition(kind, constraint, &mut items, split, scope);
        let (on, merged) = condition.map_err(|error| with_hidden(error, &scope.items))?;

        // Where an outer join finds no row, whole rows and system columns are NULL.
        if matches!(kind, JoinKind::Right | JoinKind::Full) {
            self.note_nullable(&items[..split]);
        }
        if matches!(kind, JoinKind::Left | JoinKind::Full) {
            self.note_nullable(&items[split..]);
        }
        self.record_joined(kind, constraint, &on, &items, merged.as_ref());

        // These joins keep right rows without a left one, but a lateral right side needs a left
        // row.
        let used = used_of_left(&left, &right);
        if let Some(column) = used.filter(|_| matches!(kind, JoinKind::Right | JoinKind::Full)) {
            return Err(lateral_in_outer_join(&self.meta(column).relation));
        }
        let lateral = used.is_some();

        let mut rel = Rel::Join { kind, left: Box::new(left), right: Box::new(right), on, lateral };

        if let Some(merged) = merged {
            rel = self.with_merged(rel, &mut items, merged, constraint)?;
        }
        Ok((rel, items))
    }

    /// Adds the columns that USING has merged, which are computed above the join.
    fn with_merged(
        &mut self,
        rel: Rel,
        items: &mut Vec<Item>,
        (item, computed): Merged,
        constraint: &JoinConstraint,
    ) -> SqlResult<Rel> {
        if let JoinConstraint::UsingAlias(_, alias) = constraint {
            let named = named_columns(&item, alias);
            self.check_aliases(items, std::slice::from_ref(&named))?;
            items.push(named);
        }

        // `SELECT *` shows merged columns first.
        items.insert(0, item);
        Ok(extended(rel, computed))
    }

    /// The condition of a join with `split` items on its left side.
    fn join_condition(
        &mut self,
        kind: JoinKind,
        constraint: &JoinConstraint,
        items: &mut [Item],
        split: usize,
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, Option<Merged>)> {
        Ok(match constraint {
            JoinConstraint::None => (Expr::bool(true), None),
            JoinConstraint::On(condition) => {
                // ON sees the two sides, but no other item of the FROM list.
                let inner = Scope { items: items.to_vec(), ..*scope };
                let on =
                    self.in_level(Clause::JoinOn, |b| b.condition(condition, "JOIN/ON", &inner))?;
                (on, None)
            }
            JoinConstraint::Using(names) | JoinConstraint::UsingAlias(names, _) => {
                let names: Vec<ast::Ident> =
                    names.iter().filter_map(|n| n.0.last()?.as_ident().cloned()).collect();
                let (on, merged) = self.using(&names, kind, items, split)?;
                (on, Some(merged))
            }
            // NATURAL joins by all names that both sides have.
            JoinConstraint::Natural => {
                let names = common_names(&items[..split], &items[split..]);
                let (on, merged) = self.using(&names, kind, items, split)?;
                (on, Some(merged))
            }
        })
    }
}

fn kind_and_constraint(operator: &JoinOperator) -> SqlResult<(JoinKind, &JoinConstraint)> {
    Ok(match operator {
        JoinOperator::Join(c) | JoinOperator::Inner(c) => (JoinKind::Inner, c),
        JoinOperator::CrossJoin(c) => (JoinKind::Inner, c),
        JoinOperator::Left(c) | JoinOperator::LeftOuter(c) => (JoinKind::Left, c),
        JoinOperator::Right(c) | JoinOperator::RightOuter(c) => (JoinKind::Right, c),
        JoinOperator::FullOuter(c) => (JoinKind::Full, c),
        _ => return Err(SqlError::not_supported("this kind of join is not supported")),
    })
}

/// The merged columns of `JOIN … USING (…) AS alias`, where the alias stands in front of them.
fn named_columns(merged: &Item, alias: &ast::Ident) -> Item {
    let mut named = Item { name: fold(alias), qualified_only: true, ..merged.clone() };
    named.columns.iter_mut().for_each(|column| column.merged = true);
    named
}

pub(in crate::bind) fn cross(left: Rel, right: Rel) -> Rel {
    // `FROM a, f(a.x)` runs the function for each row of a.
    let lateral = used_of_left(&left, &right).is_some();
    all_pairs(left, right, lateral)
}

/// A column of the left side that the right one reads.
fn used_of_left(left: &Rel, right: &Rel) -> Option<ColId> {
    let free = right.free_columns();
    if free.is_empty() {
        return None;
    }
    left.columns().into_iter().find(|column| free.contains(column))
}

fn lateral_in_outer_join(table: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, invalid_reference(table))
        .with_detail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.")
}
