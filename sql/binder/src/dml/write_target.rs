//! Everything that a write to a table has to do besides storing the row.

use super::index_upkeep::Upkeep;
use super::result_relation::CommandType;
use crate::Binder;
use crate::scope::{Item, Scope};
use crate::trigger::trigger_below;
use grammar::{column_reference, referenced_columns};
use plan::expr::{ColId, Expr};
use plan::logical::{Target, Triggers};
use schema::TriggerTiming;
use schema::descriptor::{Table, Trigger};
use std::sync::Arc;
use types::SqlResult;

/// What a statement does to the rows of its target.
#[derive(Clone, Copy)]
pub(super) enum Write<'a> {
    /// It makes new rows, or may do anything.
    Any,
    /// It assigns the columns at these positions, and no row leaves the table.
    Update(&'a [usize]),
    Delete,
}

impl Write<'_> {
    fn may_fire(self, trigger: &Trigger) -> bool {
        match self {
            Write::Any => true,
            Write::Update(_) => trigger.on_update,
            Write::Delete => trigger.on_delete,
        }
    }
}

impl Binder<'_> {
    /// Everything a write has to do besides storing the row; expressions are over fresh columns
    /// that stand for the new row. Returns the name scope of those columns too.
    pub(crate) fn write_target(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Target, Item)> {
        self.target_of(Write::Any, table, alias)
    }

    /// The same for one kind of write. It has only the expressions that this needs.
    pub(super) fn target_of(
        &mut self,
        write: Write<'_>,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Target, Item)> {
        let (mut target, item) = self.free_target(write, table, alias)?;
        if !matches!(write, Write::Delete) {
            target.memberships = self.memberships(table, &item, None)?;
        }
        Ok((target, item))
    }

    /// The same, whatever the partitioned tables above say of its rows.
    pub(super) fn free_target(
        &mut self,
        write: Write<'_>,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Target, Item)> {
        let (item, new) = self.row_columns(table, alias)?;
        let scope = Scope::of(vec![item.clone()]);
        let mut target = self.fired_target(write, table, new)?;

        // As in PostgreSQL, an update computes only the columns that read an assigned one, unless a trigger may change any.
        let is_triggered = self.may_change_rows(table, CommandType::Update);
        let mut changed = match write {
            Write::Update(assigned) => assigned.to_vec(),
            Write::Any | Write::Delete => Vec::new(),
        };
        for (position, column) in
            table.columns.iter().enumerate().filter(|(_, own)| own.is_visible())
        {
            let Some(sql) = &column.generated else { continue };
            let is_read = |at: &usize| referenced_columns(sql).contains(&table.columns[*at].attnum);
            match write {
                Write::Delete => {}
                // Whatever a trigger has put there is not stored.
                _ if column.is_virtual => target.generated.push((position, Expr::null(column.ty))),
                Write::Update(assigned)
                    if !is_triggered
                        && !assigned.contains(&position)
                        && !assigned.iter().any(is_read) => {}
                _ => {
                    let expr = self.table_expression(sql, &scope)?;
                    target.generated.push((position, self.assign_stored(sql, expr, column)?));
                    changed.push(position);
                }
            }
        }

        let upkeep = match write {
            Write::Delete => Upkeep::Removal,
            Write::Update(_) if !self.is_any_indexed(&target, &changed, &scope)? => {
                if is_triggered { Upkeep::Unlikely } else { Upkeep::None }
            }
            _ => Upkeep::Full,
        };
        self.add_index_expressions(&mut target, upkeep, &scope)?;
        if !matches!(write, Write::Delete) {
            for (name, text) in row_conditions(table) {
                target.checks.push((name, self.table_condition(&text, "CHECK", &scope)?));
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
        self.fired_target(Write::Any, table, new)
    }

    fn fired_target(
        &mut self,
        write: Write<'_>,
        table: &Arc<Table>,
        new: Vec<ColId>,
    ) -> SqlResult<Target> {
        Ok(Target {
            table: table.clone(),
            schema: self.schema_name(table.schema),
            new,
            // The caller adds what the row itself decides.
            generated: Vec::new(),
            checks: Vec::new(),
            memberships: Vec::new(),
            view_checks: Vec::new(),
            holder: None,
            policy_checks: Vec::new(),
            predicates: Vec::new(),
            parents: Vec::new(),
            children: Vec::new(),
            triggers: self.triggers(write, table)?,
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
    fn triggers(
        &mut self,
        write: Write<'_>,
        table: &Arc<Table>,
    ) -> SqlResult<Option<Box<Triggers>>> {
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
                Some(sql) if write.may_fire(&trigger) => {
                    Some(self.table_condition(sql, "WHEN", &scope)?)
                }
                Some(sql) => {
                    Some(self.uncalled(|binder| binder.table_condition(sql, "WHEN", &scope))?)
                }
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
            let read = referenced_columns(text);
            let sources =
                table.visible_columns().filter(|own| may_change_any || read.contains(&own.attnum));
            trigger.columns.extend(sources.map(|own| own.id));
        }
    }
}
