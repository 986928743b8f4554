//! INSERT.

use super::assign::assigned_twice;
use super::doing::Doing;
use super::target;
use super::written::{Verb, Written};
use crate::bind::Binder;
use crate::bind::make_rel::with_ctes;
use crate::bind::query::BoundQuery;
use crate::bind::scope::{Item, Scope, fold};
use crate::plan::expr::ColId;
use crate::plan::rel::{Insert, Rel, Target};
use sqlparser::ast;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    pub fn insert(&mut self, insert: &ast::Insert, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        match self.by_rules(Doing::Insert(insert), scope)? {
            Some(bound) => Ok(bound),
            None => self.insert_itself(insert, scope),
        }
    }

    /// The same without the rules of the target.
    pub(super) fn insert_itself(
        &mut self,
        insert: &ast::Insert,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // The rows that a rule runs the statement for are for its source alone.
        let given = self.given.take();
        let ast::TableObject::TableName(name) = &insert.table else {
            return Err(SqlError::not_supported("INSERT into a function is not supported"));
        };
        let written = self.written(name, Verb::Insert)?;
        let table = written.table.clone();
        let alias = match &insert.table_alias {
            Some(alias) => fold(&alias.alias),
            None => written.name.clone(),
        };

        // A view may have a default for a column that is not the table's.
        written.check_defaults()?;
        self.given = given;
        let (ctes, input, values) = self.insert_input(insert, &written, scope)?;

        // Rows for which a conditional INSTEAD rule acts are left to that rule.
        let (input, values) = self.without_excepted(&written, input, values)?;

        let returns = insert.returning.is_some();
        let (target, item) = self.insert_target(&written, &alias, returns)?;
        let conflict = self.conflict(insert, &written, &alias, &target)?;

        // The rows of a partitioned table are stored in its partitions.
        let routes = match table.is_partitioned() {
            true => Some(self.routes(&table, (&item, &target.new), conflict.as_ref())?),
            false => None,
        };

        // RETURNING may ask what has become of a row.
        let updates = conflict.as_ref().is_some_and(|conflict| conflict.update.is_some());
        let first = item.first_id().filter(|_| returns);
        let (replaced, placed) = self.told_columns(first, updates, routes.is_some());

        let rows = Insert { target, input, values, conflict, routes, replaced, placed };
        let rel = Rel::Insert(Box::new(rows));

        // RETURNING sees the row as the named view shows it.
        let (rel, item) = self.through(&written, rel, item, false)?;
        let returned = self.write_scope(vec![item]);
        let mut bound = self.returning(rel, insert.returning.as_deref(), &returned)?;
        bound.rel = with_ctes(bound.rel, ctes);
        Ok(bound)
    }

    /// What a write to the target has to do for new rows. `returns`: they are read again.
    fn insert_target(
        &mut self,
        written: &Written,
        alias: &str,
        returns: bool,
    ) -> SqlResult<(Target, Item)> {
        let table = &written.table;
        // A write in the WITH clause has had a target of its own.
        self.target = written.access;
        let (mut target, item) = self.write_target(table, alias)?;

        // WITH CHECK OPTION: the new row has to be visible in the view.
        let (view_checks, waiting) = self.view_checks(written, &item)?;
        target.view_checks = view_checks;

        // Through a view, policies count for the role that the view acts as.
        target.policy_checks =
            self.as_target(written, |binder| binder.insert_policies(table, &target.new, returns))?;
        target.policy_checks.extend(waiting);
        Ok((target, item))
    }

    /// The columns that RETURNING reads as `xmax` and `tableoid`, if it does. `first`: the first
    /// one of the row.
    fn told_columns(
        &mut self,
        first: Option<ColId>,
        updates: bool,
        is_routed: bool,
    ) -> (Option<ColId>, Option<ColId>) {
        // `RETURNING xmax` tells whether ON CONFLICT has updated a row.
        let replaced = first.filter(|_| updates).map(|first| {
            let column = self.new_column("xmax", SqlType::new(types::oid::XID));
            self.facts.replaced.push((first, column));
            column
        });

        // `RETURNING tableoid` names the partition that a row went to.
        let placed = first.filter(|_| is_routed).map(|first| self.placed_column(first));
        (replaced, placed)
    }

    /// Positions of the columns that values are given for.
    pub(super) fn insert_columns(
        &self,
        columns: &[ast::ObjectName],
        written: &Written,
    ) -> SqlResult<Vec<usize>> {
        // `INSERT INTO t VALUES (…)`: the values go to the columns in their order.
        if columns.is_empty() {
            return Ok(written.positions());
        }

        let mut out = Vec::with_capacity(columns.len());
        for name in columns {
            let (ident, steps) = target(name)?;
            let position = self.assigned_column(written, ident)?;

            // Parts may name a column again: `INSERT INTO t (a[1], a[2])`.
            if out.contains(&position) && steps.is_empty() {
                // A view may show a column of its table under two names.
                if times_named(columns, ident) < 2 {
                    return Err(assigned_twice(&written.table.columns[position]));
                }
                return Err(self.error_at(
                    ident.span,
                    sqlstate::DUPLICATE_COLUMN,
                    format!("column \"{}\" specified more than once", fold(ident)),
                ));
            }
            out.push(position);
        }
        Ok(out)
    }
}

/// How often a column list has this name.
fn times_named(columns: &[ast::ObjectName], name: &ast::Ident) -> usize {
    let named = columns.iter().filter_map(|other| target(other).ok());
    named.filter(|(other, _)| fold(other) == fold(name)).count()
}
