//! Everything that a write to a table has to do besides storing the row.

use crate::Binder;
use crate::scope::{Item, Scope};
use crate::trigger::trigger_below;
use grammar::column_reference;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Target, Triggers};
use schema::descriptor::{Table, Trigger};
use schema::{IndexState, TriggerTiming};
use std::sync::Arc;
use types::SqlResult;

impl Binder<'_> {
    /// Everything a write has to do besides storing the row; expressions are over fresh columns
    /// that stand for the new row. Returns the name scope of those columns too.
    pub(crate) fn write_target(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Target, Item)> {
        let (mut target, item) = self.free_target(table, alias)?;
        target.memberships = self.memberships(table, &item, None)?;
        Ok((target, item))
    }

    /// The same, whatever the partitioned tables above say of its rows.
    pub(super) fn free_target(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Target, Item)> {
        let (item, new) = self.row_columns(table, alias)?;
        let scope = Scope::of(vec![item.clone()]);
        let mut target = self.bare_target(table, new)?;

        // Besides GENERATED ALWAYS AS columns these are the hidden ones of indexed expressions.
        for (position, column) in table.columns.iter().enumerate() {
            let is_kept = !column.is_dropped && !table.is_given_up(column);
            if column.is_virtual {
                // Whatever a trigger has put there is not stored.
                target.generated.push((position, Expr::null(column.ty)));
            } else if let Some(sql) = column.generated.as_ref().filter(|_| is_kept) {
                let expr = self.table_expression(sql, &scope)?;
                let mut value = self.assign(expr, column.ty, &column.name)?;

                // The expression of a partial index may fail for other rows.
                if let Some(predicate) = table.predicate_of(column) {
                    let whens = vec![(self.table_condition(predicate, "WHERE", &scope)?, value)];
                    value = Expr::new(ExprKind::Case { whens, otherwise: None }, column.ty);
                }
                target.generated.push((position, value));
            }
        }

        for (name, text) in row_conditions(table) {
            target.checks.push((name, self.table_condition(&text, "CHECK", &scope)?));
        }

        // A partial index has entries only for rows that its WHERE accepts.
        for index in table.indexes.iter().filter(|index| index.state != IndexState::Failed) {
            if let Some(sql) = &index.predicate {
                target.predicates.push((index.id, self.table_condition(sql, "WHERE", &scope)?));
            }
        }

        // DISABLE TRIGGER ALL also turns off the checks of foreign keys.
        if table.skips_foreign_keys {
            return Ok((target, item));
        }

        target.parents = self.parent_keys(table)?;
        target.children = self.child_keys(table)?;
        Ok((target, item))
    }

    /// A table with its triggers alone.
    pub(super) fn bare_target(&mut self, table: &Arc<Table>, new: Vec<ColId>) -> SqlResult<Target> {
        Ok(Target {
            table: table.clone(),
            schema: self.schema_name(table.schema),
            new,
            // The caller adds what the row itself decides.
            generated: Vec::new(),
            checks: Vec::new(),
            memberships: Vec::new(),
            view_checks: Vec::new(),
            policy_checks: Vec::new(),
            predicates: Vec::new(),
            parents: Vec::new(),
            children: Vec::new(),
            triggers: self.triggers(table)?,
            seen_by: None,
        })
    }

    /// The triggers that act for a table. Those for rows of a partitioned table are its partitions', too.
    pub(crate) fn triggers_of(&self, table: &Arc<Table>) -> Vec<Trigger> {
        let is_own = |trigger: &&Trigger| !(table.is_partitioned() && trigger.is_for_rows);
        let mut out: Vec<Trigger> = table.triggers.iter().filter(is_own).cloned().collect();

        // Triggers for rows of a partitioned table run with its partitions, where its columns have
        // other numbers.
        let (mut lower, mut path) = (table.clone(), Vec::new());
        while lower.is_partition() {
            let Some(parent) = self.parent_of(&lower) else { break };
            path.push(lower.oid);
            for trigger in parent.triggers.iter().filter(|trigger| trigger.is_for_rows) {
                out.push(trigger_below(trigger, &parent, table, &path));
            }
            lower = parent;
        }

        // PostgreSQL runs triggers in the order of their names.
        out.sort_by(|a, b| a.name.cmp(&b.name));
        out
    }

    /// The triggers of a table. Their conditions name columns of `old` and `new`.
    fn triggers(&mut self, table: &Arc<Table>) -> SqlResult<Option<Box<Triggers>>> {
        let mut triggers = self.triggers_of(table);
        if triggers.is_empty() {
            return Ok(None);
        }
        watch_generated_columns(table, &mut triggers);

        // Conditions may compare the two rows: `WHEN (old.a <> new.a)`.
        let (old, mut columns) = self.row_columns(table, "old")?;
        let (new, more) = self.row_columns(table, "new")?;
        columns.extend(more);
        let scope = Scope::of(vec![old, new]);

        let mut list = Vec::with_capacity(triggers.len());
        for trigger in triggers {
            let condition = match &trigger.condition {
                Some(sql) => Some(self.table_condition(sql, "WHEN", &scope)?),
                None => None,
            };
            list.push((trigger, condition));
        }
        Ok(Some(Box::new(Triggers { columns, list })))
    }
}

/// What constraints ask of each row besides stored values, by their names and in the order of PostgreSQL's errors.
fn row_conditions(table: &Table) -> Vec<(String, String)> {
    let unstored = table
        .columns
        .iter()
        .filter(|own| own.is_visible() && own.refuses_nulls() && !own.is_always_stored());
    let not_nulls = unstored.map(|own| {
        (
            table.not_null_name(own.id),
            format!("pg_catalog.num_nulls({}) = 0", column_reference(own.attnum)),
        )
    });

    let checks = table
        .checks
        .iter()
        .filter(|own| !own.is_not_enforced)
        .map(|own| (own.name.clone(), own.expr.clone()));
    let periods = table.indexes.iter().filter(|own| own.has_period).filter_map(|own| {
        let period = table.column(own.columns.last()?.column)?;
        Some((
            own.name.clone(),
            format!("NOT pg_catalog.isempty({})", column_reference(period.attnum)),
        ))
    });
    not_nulls.chain(checks).chain(periods).collect()
}

/// UPDATE OF a generated column also means those that it reads, which a BEFORE trigger may change in any update.
fn watch_generated_columns(table: &Table, triggers: &mut [Trigger]) {
    let may_change_any = triggers
        .iter()
        .any(|own| own.is_for_rows && own.on_update && own.timing == TriggerTiming::Before);

    for trigger in triggers {
        for id in trigger.columns.clone() {
            let Some(text) = table.column(id).and_then(|own| own.generated.as_ref()) else {
                continue;
            };
            let read = grammar::referenced_columns(text);
            let sources =
                table.visible_columns().filter(|own| may_change_any || read.contains(&own.attnum));
            trigger.columns.extend(sources.map(|own| own.id));
        }
    }
}
