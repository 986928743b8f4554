//! The rows of a statement as the texts of rules know them: `old` and `new`.

use super::result_relation::ResultRelation;
use super::rule::RelationRules;
use super::simple_view::rows_of;
use super::statement::DmlStatement;
use super::through::columns_then;
use crate::Binder;
use crate::make::with_ctes;
use crate::query::{cross, with_columns};
use crate::scope::{Item, Scope};
use crate::virtual_columns::{Substitutes, substitute};
use grammar::ast;
use plan::catalog_view::Relation;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::volatility::has_volatile;
use schema::{Column, Table};
use std::sync::Arc;
use types::SqlResult;

/// What a statement of a rule is run for.
#[derive(Clone, Debug)]
pub(crate) struct RuleRows {
    pub(crate) rel: LogicalPlan,
    /// `old` and `new`, as far as there are such rows.
    pub(crate) items: Vec<Item>,
}

impl RuleRows {
    /// False when a statement runs once all the same: for the one row of INSERT … VALUES, or because it is
    /// only written down.
    pub(crate) fn is_needed(&self) -> bool {
        let mut rel = &self.rel;
        while let LogicalPlan::Extend { input, .. } | LogicalPlan::Project { input, .. } = rel {
            rel = input;
        }
        match rel {
            LogicalPlan::Unit => false,
            LogicalPlan::Values { rows, .. } => !rows.is_empty(),
            _ => true,
        }
    }

    /// Each of the rows with each of others.
    pub(crate) fn with(self, others: LogicalPlan) -> LogicalPlan {
        match (self.rel, others) {
            (rel, LogicalPlan::Unit) | (LogicalPlan::Unit, rel) => rel,
            (rel, others) => cross(rel, others),
        }
    }
}

/// `old` and `new`, if the statement is the action of a rule.
pub(crate) fn given_items(given: Option<&RuleRows>) -> Vec<Item> {
    given.map_or_else(Vec::new, |given| given.items.clone())
}

/// The rows that a rule runs a statement for; a single one for any other statement.
pub(super) fn given_rows(given: Option<RuleRows>) -> LogicalPlan {
    given.map_or(LogicalPlan::Unit, |given| given.rel)
}

/// These rows, once for each row that a rule runs the statement for.
pub(crate) fn for_each_given(given: Option<RuleRows>, rel: LogicalPlan) -> LogicalPlan {
    match given {
        Some(given) => given.with(rel),
        None => rel,
    }
}

impl Binder<'_> {
    /// The rows that a statement is about to write. `needs_target`: the action or a
    /// condition reads them.
    pub(super) fn rule_rows(
        &mut self,
        dml: DmlStatement<'_>,
        ruled: &RelationRules,
        needs_target: bool,
        outer: &Scope<'_>,
    ) -> SqlResult<RuleRows> {
        let written = self.written_for(dml, ruled)?;

        // PostgreSQL leaves out a target that is not read: then the action does not run for
        // each of its rows. The condition of a view reads it, too.
        let needs_target = needs_target || written.is_filtered();
        match dml {
            DmlStatement::Insert(insert) => self.inserted_rows(insert, &written, outer),
            DmlStatement::Update(update) => {
                let from = (needs_target.then_some(&update.table), update.from.as_slice());
                let parts = (update.selection.as_ref(), update.assignments.as_slice());
                self.changed_rows(from, parts, &written, outer)
            }
            DmlStatement::Delete(delete) => {
                let from = (needs_target.then_some(&delete.table), delete.using.as_slice());
                self.changed_rows(from, (delete.selection.as_ref(), &[]), &written, outer)
            }
        }
    }

    /// The target as far as the relation with the rules.
    pub(super) fn written_for(
        &mut self,
        dml: DmlStatement<'_>,
        ruled: &RelationRules,
    ) -> SqlResult<ResultRelation> {
        match ruled.is_below {
            true => self.written_to(dml.target(), dml.verb(), Some(ruled.oid)),
            false => Ok(self.ruled(&ruled.relation, ruled.name.clone(), dml.verb())),
        }
    }

    fn inserted_rows(
        &mut self,
        insert: &ast::Insert,
        written: &ResultRelation,
        outer: &Scope<'_>,
    ) -> SqlResult<RuleRows> {
        let (ctes, input, values) = self.insert_input(insert, written, outer)?;
        let (item, ids) = self.new_row(written)?;

        // The values become columns, which the action reads as `new`.
        let mut columns: Vec<_> = ids.into_iter().zip(values).collect();
        self.compute_where_read(&mut columns);
        let rel = with_columns(input, columns);
        Ok(RuleRows { rel: with_ctes(rel, ctes), items: vec![item] })
    }

    /// Makes volatile columns of `new` virtual: an action that does not read `new.id` draws no value for it.
    pub(super) fn compute_where_read(&mut self, columns: &mut [(ColId, Expr)]) {
        let is_subquery = |part: &Expr| matches!(part.kind, ExprKind::Subquery(_));
        let mut volatile = Substitutes::new();
        for (id, value) in columns {
            if has_volatile(value) && !value.any(&is_subquery) {
                let mut value = std::mem::replace(value, Expr::null(value.ty));
                substitute(&mut value, &self.virtual_columns);
                volatile.insert(*id, value);
            }
        }

        // Generated columns may read them.
        self.virtual_columns.values_mut().for_each(|value| substitute(value, &volatile));
        self.virtual_columns.extend(volatile);
    }

    /// Columns for the values of a new row, by position; reading them needs no privilege.
    pub(super) fn new_row(&mut self, written: &ResultRelation) -> SqlResult<(Item, Vec<ColId>)> {
        let target = self.target.take();
        let row = self.row_columns(&written.table, "new");
        self.target = target;
        let (item, ids) = row?;

        // A rule runs before the row is complete, so stored columns are computed for it too.
        let values = self.generated_values(
            &written.table,
            ids.iter().copied().zip(0..),
            Column::is_visible,
        )?;
        self.virtual_columns.extend(values);
        Ok((seen_as("new", &item), ids))
    }

    /// `old` or `new` with the names that the columns had when the rule was made.
    pub(crate) fn known_row(&self, item: &Item, numbers: &[u32]) -> Item {
        // Columns are known by id, since they may have other names by now.
        let columns = columns_then(self.source(None, &item.name), item, numbers);
        Item { columns, ..item.clone() }
    }
}

/// The rows of a relation that may have rules.
pub(crate) fn rule_table(relation: &Relation) -> Option<Arc<Table>> {
    match relation {
        Relation::Table(table) => Some(table.clone()),
        Relation::View(view) => Some(rows_of(view)),
        Relation::Sequence(_) => None,
    }
}

/// A row under the name that rules have for it.
pub(super) fn seen_as(name: &str, item: &Item) -> Item {
    let columns = item.own_columns().cloned().collect();
    Item { qualified_only: true, ..Item::new(name.to_owned(), columns) }
}
