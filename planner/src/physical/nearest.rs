//! `ORDER BY column <-> value LIMIT n` by an index of vectors.
//!
//! The table gets a condition that is true for all rows, and for which the index finds the nearest ones. The sort above
//! orders these by their true distances. As in pgvector, the result is approximate.

use super::PhysicalPlanner;
use super::restrictions::{column_of, is_known};
use crate::optimize::selectivity;
use plan::expr::parts::conjuncts_of;
use plan::expr::{Callee, Expr, ExprKind};
use plan::logical::{Get, LogicalPlan};
use types::extension::quantizer::Quantizer;
use types::{Datum, SqlType};

/// Its arguments: the index, the value, LIMIT, OFFSET, the share of rows that pass other conditions, and the column.
pub(super) const NEAREST: &str = "vector.nearest";

/// Under conditions that fewer rows pass, all of these are compared.
const SHARE_MIN: f64 = 0.05;

impl PhysicalPlanner<'_> {
    /// True if an index serves this input of a limit.
    pub(super) fn find_nearest(
        &self,
        rel: &mut LogicalPlan,
        limit: Option<&Expr>,
        offset: Option<&Expr>,
    ) -> bool {
        match rel {
            LogicalPlan::Project { input, .. } => self.find_nearest(input, limit, offset),

            LogicalPlan::Sort { input, keys }
                if keys.first().is_some_and(|key| !key.desc && !key.nulls_first) =>
            {
                let bounds = limit.filter(|limit| {
                    !limit.has_volatile() && offset.is_none_or(|own| !own.has_volatile())
                });
                bounds.is_some_and(|limit| {
                    self.restrict_to_nearest(input, &keys[0].expr, limit, offset)
                })
            }
            _ => false,
        }
    }

    fn restrict_to_nearest(
        &self,
        rel: &mut LogicalPlan,
        key: &Expr,
        limit: &Expr,
        offset: Option<&Expr>,
    ) -> bool {
        if let LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } = rel {
            let mut key = key.clone();
            plan::expr::parts::replace(&mut key, &|column| {
                exprs.iter().find(|(id, _)| *id == column).map(|(_, expr)| expr)
            });
            return self.restrict_to_nearest(input, &key, limit, offset);
        }
        let (LogicalPlan::Get(get), filter) = rel.below_filter() else { return false };
        let (mut get, mut parts) = (get.clone(), conjuncts_of(filter));
        self.keep_usable(&mut get, &parts);

        let Some((index, column, value)) = index_for(&get, key) else { return false };
        let share = if get.predicate(index).is_some() { 1.0 } else { selectivity(&get, &parts) };
        let Some(function) = functions::lookup(NEAREST).first().filter(|_| share >= SHARE_MIN)
        else {
            return false;
        };

        let zero = Expr::constant(Datum::Int8(0), SqlType::INT8);
        let (index, share) = (
            Expr::constant(Datum::Int4(index.into()), SqlType::INT4),
            Expr::constant(Datum::Float8(share), SqlType::FLOAT8),
        );
        let args = vec![
            index,
            value.clone(),
            limit.clone(),
            offset.cloned().unwrap_or(zero),
            share,
            column.clone(),
        ];
        parts.push(Expr::new(ExprKind::Call(Callee::Function(function), args), SqlType::BOOL));
        *rel = LogicalPlan::Get(get).filter(Expr::and(parts));
        true
    }
}

/// The index that measures this distance, its column, and the other operand.
fn index_for<'e>(get: &Get, distance: &'e Expr) -> Option<(u16, &'e Expr, &'e Expr)> {
    let ExprKind::Call(callee, args) = &distance.kind else { return None };
    let [a, b] = args.as_slice() else { return None };
    let own = get.own_columns();
    let (column, value) = if is_known(b, &own) { (a, b) } else { (b, a) };
    let id = get.table_column(column_of(column)?).filter(|_| is_known(value, &own))?.id;

    let measures = |index: &&schema::Index| {
        let is_usable = index.is_readable()
            && index.has_column(id)
            && (index.predicate.is_none() || get.predicate(index.id).is_some());
        is_usable
            && Quantizer::of(&index.quantizer)
                .is_some_and(|quantizer| quantizer.metric().function() == callee.name())
    };
    get.table.indexes.iter().find(measures).map(|index| (index.id, column, value))
}
