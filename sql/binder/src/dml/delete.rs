//! DELETE.

use super::result_relation::{CommandType, ResultRelation};
use super::returning::RowImage;
use super::statement::DmlStatement;
use super::write_target::Write;
use crate::Binder;
use crate::columns::with_places;
use crate::query::{BoundQuery, Clause};
use crate::scope::{Item, Scope, fold};
use grammar::ast;
use plan::expr::ColId;
use plan::logical::{Delete, LogicalPlan};
use schema::PolicyCommand;
use types::SqlResult;

impl Binder<'_> {
    pub fn delete(&mut self, delete: &ast::Delete, outer: &Scope<'_>) -> SqlResult<BoundQuery> {
        self.check_where("DELETE", delete.selection.as_ref())?;
        match self.by_rules(DmlStatement::Delete(delete), outer)? {
            Some(bound) => Ok(bound),
            None => self.delete_itself(delete, outer),
        }
    }

    /// The guard of the library `safeupdate`.
    pub(super) fn check_where(
        &self,
        command: &str,
        condition: Option<&ast::Expr>,
    ) -> SqlResult<()> {
        if condition.is_some() || !self.context.settings.requires_where || self.reads_definition() {
            return Ok(());
        }
        let message = format!("{command} requires a WHERE clause");
        Err(types::SqlError::new(types::sqlstate::CARDINALITY_VIOLATION, message))
    }

    /// The same without the rules of the target.
    pub(super) fn delete_itself(
        &mut self,
        delete: &ast::Delete,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let given = self.given.take();
        let ast::TableRef { name, only, alias } = &delete.table;
        let written = self.written(name, CommandType::Delete)?;

        // Each table that holds rows has a plan of its own: columns and indexes differ.
        let targets = self.targets(&written, *only)?;
        let all = self.write_each(&targets, |binder, written| {
            // The binding of each table takes the rows of a rule, if there are any.
            binder.given.clone_from(&given);
            binder.delete_from(delete, alias.as_ref(), written, outer)
        })?;

        // The parts run only triggers for rows. Those for the statement run once, around all
        // parts.
        match targets.iter().any(|written| written.is_part) {
            true => self.with_statement_triggers(&written, None, all),
            false => Ok(all),
        }
    }

    /// DELETE of rows that one table holds.
    fn delete_from(
        &mut self,
        delete: &ast::Delete,
        alias: Option<&ast::TableAlias>,
        written: &ResultRelation,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let table = written.table.clone();
        let shown = alias.map_or_else(|| written.name.clone(), |a| fold(&a.name));
        let (rows, item, row_key, old) = self.found_rows(written, &shown)?;

        // Policies and rules look at the stored row, whatever a view shows of it.
        let found = with_places(&old);
        self.found_item = Some(item.clone());
        let (rows, item) = self.through(written, rows, item, true)?;

        let target = (written, row_key);
        let (input, items) =
            self.in_level(Clause::From, |b| b.delete_parts(delete, rows, item, target, outer))?;

        // No new row is written: the policies only decide which rows are found.
        self.write_policies(written, PolicyCommand::Delete, &found, &[])?;
        let is_read = self.reads_target(written);
        self.target = written.access;
        let (mut target, _) = self.target_of(Write::Delete, &table, &shown)?;
        written.fit(&mut target);
        let rel = LogicalPlan::Delete(Box::new(Delete { target, input, row_key, old }));

        let mut bound = self.returning(rel, delete.returning.as_ref(), items, |_, items| {
            Ok([RowImage::present(&items[0]), RowImage::absent(&items[0])])
        })?;
        if !is_read {
            self.guard_returned(written, &mut bound.rel, &found)?;
        }
        Ok(bound)
    }

    fn delete_parts(
        &mut self,
        delete: &ast::Delete,
        found: LogicalPlan,
        item: Item,
        (written, row_key): (&ResultRelation, ColId),
        outer: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<Item>)> {
        let mut scope = self.level_scope(outer);
        let mut rel = self.beside_tables((found, item), &delete.using, &mut scope)?;
        if let Some(selection) = &delete.selection {
            self.enter(Clause::Where);
            let predicate = self.rows_to_change(selection, written, row_key, &scope)?;
            rel = rel.filter(predicate);
        }

        // Rows for which a conditional INSTEAD rule acts are left to that rule.
        if let Some(item) = scope.items.first() {
            rel = self.without_excepted_rows(written, rel, item, &[])?;
        }
        Ok((rel, scope.items))
    }
}
