//! The conditions of INSTEAD rules: the statement leaves out the rows for which one is true.

use super::rule_rows::seen_as;
use super::through::spell_out;
use super::written::Written;
use crate::bind::Binder;
use crate::bind::query::with_columns;
use crate::bind::scope::Item;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::Rel;
use catalog::{Condition, Oid};
use types::{SqlResult, SqlType};

/// The condition of an INSTEAD rule.
#[derive(Clone, Debug)]
pub(in crate::bind) struct Exception {
    pub(super) condition: Condition,
    /// Ids of the relation's columns, in order.
    pub(super) numbers: Vec<u32>,
    pub(super) acts_for: Option<Oid>,
}

impl Binder<'_> {
    /// The condition of a rule over these rows.
    pub(super) fn rule_condition(&mut self, rule: &Exception, items: &[Item]) -> SqlResult<Expr> {
        let condition = (&rule.condition, "WHERE");
        self.kept_condition(condition, rule.acts_for, |inner, _| {
            // Where there is one row, its columns need no name in front.
            let known =
                |item| Item { qualified_only: false, ..inner.known_row(item, &rule.numbers) };
            Ok(items.iter().map(known).collect())
        })
    }

    /// INSERT without the rows that INSTEAD rules take over.
    pub(super) fn without_excepted(
        &mut self,
        written: &Written,
        input: Rel,
        values: Vec<Expr>,
    ) -> SqlResult<(Rel, Vec<Expr>)> {
        let excepted = std::mem::take(&mut self.excepted);
        if excepted.is_empty() {
            return Ok((input, values));
        }

        // The conditions read `new`, so its values have to be columns first.
        let (item, ids) = self.new_row(written)?;
        let mut rel = with_columns(input, ids.iter().copied().zip(values).collect());
        for rule in &excepted {
            let condition = self.rule_condition(rule, std::slice::from_ref(&item))?;
            rel = rel.filter(is_not_true(condition));
        }
        Ok((rel, ids.into_iter().map(|id| self.column_expr(id)).collect()))
    }

    /// The same for UPDATE and DELETE; `item` is the row as it was.
    pub(super) fn without_excepted_rows(
        &mut self,
        written: &Written,
        mut rel: Rel,
        item: &Item,
        assigned: &[(usize, Expr)],
    ) -> SqlResult<Rel> {
        // Through views the row has other names. A table that inherits has its columns in an order of its
        // own, but the rule was written for those of the table above.
        let found = self.found_item.clone().filter(|_| written.is_view());
        let found = found.map(|item| written.as_seen(item));
        let item = found.as_ref().unwrap_or(item);
        for rule in self.excepted.clone() {
            let (new, computed) = self.changed_row(written, item, assigned);
            let mut condition = self.rule_condition(&rule, &[seen_as("old", item), new])?;
            spell_out(&mut condition, &computed)?;
            rel = rel.filter(is_not_true(condition));
        }
        Ok(rel)
    }
}

fn is_not_true(condition: Expr) -> Expr {
    let kind = ExprKind::IsBool { arg: Box::new(condition), value: true, negated: true };
    Expr::new(kind, SqlType::BOOL)
}
