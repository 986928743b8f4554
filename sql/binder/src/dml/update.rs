//! UPDATE.

use super::result_relation::{CommandType, ResultRelation};
use super::returning::RowImage;
use super::statement::DmlStatement;
use super::write_target::Write;
use crate::Binder;
use crate::columns::with_places;
use crate::make::oid_constant;
use crate::query::{BoundQuery, Clause};
use crate::scope::{Item, Scope, fold};
use crate::stamps::Stamp;
use grammar::ast;
use plan::expr::{ColId, Expr};
use plan::logical::{LogicalPlan, Target, Update};
use plan::routes::Routes;
use schema::PolicyCommand;
use std::sync::Arc;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    pub fn update(&mut self, update: &ast::Update, outer: &Scope<'_>) -> SqlResult<BoundQuery> {
        self.check_where("UPDATE", update.selection.as_ref())?;
        match self.by_rules(DmlStatement::Update(update), outer)? {
            Some(bound) => Ok(bound),
            None => self.update_itself(update, outer),
        }
    }

    /// The same without the rules of the target.
    pub(super) fn update_itself(
        &mut self,
        update: &ast::Update,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let given = self.given.take();
        let ast::TableRef { name, only, alias } = &update.table;
        let written = self.written(name, CommandType::Update)?;

        // Each table that holds rows has a plan of its own: columns and indexes differ.
        let mut routes = None;
        let targets = self.targets(&written, *only)?;
        let all = self.write_each(&targets, |binder, written| {
            // The binding of each table takes the rows of a rule, if there are any.
            binder.given.clone_from(&given);
            binder.update_table(update, alias.as_ref(), written, &mut routes, outer)
        })?;
        if !targets.iter().any(|written| written.is_part) {
            return Ok(all);
        }

        // The parts run only triggers for rows. Those for the statement run once, around all
        // parts.
        let assigned = self.assigned_positions(&update.assignments, &written)?;
        self.with_statement_triggers(&written, Some(assigned), all)
    }

    /// UPDATE of the rows that one table holds. `routes`: where rows may go that leave it, once known.
    fn update_table(
        &mut self,
        update: &ast::Update,
        alias: Option<&ast::TableAlias>,
        written: &ResultRelation,
        routes: &mut Option<Arc<Routes>>,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let shown = alias.map_or_else(|| written.name.clone(), |a| fold(&a.name));
        let (rows, item, row_key, old) = self.found_rows(written, &shown)?;

        // Policies and rules look at the stored row, whatever a view shows of it.
        let found = with_places(&old);
        self.found_item = Some(item.clone());
        let (rows, item) = self.through(written, rows, item, true)?;

        let target = (written, row_key);
        let parts = |binder: &mut Self| binder.update_parts(update, rows, item, target, outer);
        let (input, assignments, mut items) = self.in_level(Clause::From, parts)?;
        self.target = written.access;
        let returning = update.returning.as_ref();

        // A new value in the partition key may take the row to another partition, whose name is
        // then the answer to `RETURNING tableoid`.
        let moves = self.moves(written, &assignments, routes)?;
        let assigned: Vec<usize> = assignments.iter().map(|(position, _)| *position).collect();
        let write = if moves.is_some() { Write::Any } else { Write::Update(&assigned) };
        let (target, new_item) = self.update_target((written, write), &shown, &found)?;
        let is_read = self.reads_target(written);
        let is_filtered = moves.is_some() && returning.is_some();

        // RETURNING has the columns in the order of the parent, which a partition need not share.
        let first = is_filtered.then(|| written.as_seen(new_item.clone()).first_id()).flatten();
        let placed = first.map(|first| self.placed_column(first));

        // A row that moves is inserted there.
        let table = written.table.oid;
        let told = placed.map_or_else(|| oid_constant(table), |placed| self.column_expr(placed));
        self.note_stamp(&new_item, Stamp::written(told, table));

        let update_rows = Update { target, input, row_key, old, assignments, moves, placed };
        let rel = LogicalPlan::Update(Box::new(update_rows));
        let (rel, new_item) = self.through(written, rel, new_item, false)?;

        // RETURNING sees the new row first, then the tables of FROM.
        let old_item = std::mem::replace(&mut items[0], new_item);
        let mut bound = self.returning(rel, returning, items, |_, items| {
            Ok([RowImage::present(&old_item), RowImage::present(&items[0])])
        })?;
        if !is_read {
            self.guard_returned(written, &mut bound.rel, &found)?;
        }
        Ok(bound)
    }

    /// What a write to the target has to do for changed rows. `found`: the columns of a row as it
    /// is stored.
    fn update_target(
        &mut self,
        (written, write): (&ResultRelation, Write<'_>),
        alias: &str,
        found: &[(ColId, usize)],
    ) -> SqlResult<(Target, Item)> {
        let (mut target, new_item) = self.target_of(write, &written.table, alias)?;
        written.fit(&mut target);
        self.use_named_expressions(written, &target.new)?;

        // WITH CHECK OPTION: the new row has to stay visible in the view.
        self.add_view_checks(written, &mut target, &new_item, matches!(write, Write::Any))?;
        let command = PolicyCommand::Update;
        target.policy_checks = self.write_policies(written, command, found, &target.new)?;
        Ok((target, new_item))
    }

    /// The column for the table that a row goes to. `first`: the first column of the row.
    pub(super) fn placed_column(&mut self, first: ColId) -> ColId {
        let column = self.new_column("tableoid", SqlType::OID);
        self.facts.placed.push((first, column));
        column
    }

    #[allow(clippy::type_complexity)]
    fn update_parts(
        &mut self,
        update: &ast::Update,
        found: LogicalPlan,
        item: Item,
        (written, row_key): (&ResultRelation, ColId),
        outer: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<(usize, Expr)>, Vec<Item>)> {
        let mut scope = self.level_scope(outer);
        let mut rel = self.beside_tables((found, item), &update.from, &mut scope)?;
        self.enter(Clause::Set);
        let assignments = self.assignments(&update.assignments, written, &scope)?;
        if let Some(selection) = &update.selection {
            self.enter(Clause::Where);
            let predicate = self.rows_to_change(selection, written, row_key, &scope)?;
            rel = rel.filter(predicate);
        }

        // Rows for which a conditional INSTEAD rule acts are left to that rule.
        if let Some(item) = scope.items.first() {
            rel = self.without_excepted_rows(written, rel, item, &assignments)?;
        }
        Ok((rel, assignments, scope.items))
    }

    /// Ids of the old row's columns by position; dropped ones get a column that nothing produces.
    pub(super) fn old_columns(
        &mut self,
        columns: &[(ColId, usize)],
        count: usize,
        table: &schema::descriptor::Table,
    ) -> Vec<ColId> {
        (0..count)
            .map(|position| match columns.iter().find(|(_, p)| *p == position) {
                Some((id, _)) => *id,
                None => self.new_column("?dropped?", table.columns[position].ty),
            })
            .collect()
    }
}
