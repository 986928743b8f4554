//! ALTER and DROP TRIGGER, and the triggers of TRUNCATE.

use super::Ddl;
use super::attached::{attached_named, taken};
use super::messages::no_part_of_table;
use catalog::{
    Column, Descriptor, Oid, PartComment, Relation, Table, Trigger, TriggerFiring, TriggerTiming,
};
use executor::{TransitionTables, TriggerEvent};
use grammar::ast::{Firing, Ident, ObjectName, TriggerChoice};
use sql::access::ServerQuery;
use sql::common::names::fold;
use sql::deparse::partition_text::ancestors;
use sql::depend::{Address, TRIGGER};
use sql::execute::internal;
use sql::resolve::statement_context::StatementContext;
use sql::routine::language;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Datum, Field, RowType, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The trigger of this name that a partition has from a table above it, and that table.
    pub(super) fn inherited(
        &mut self,
        table: &Arc<Table>,
        name: &str,
    ) -> Option<(Oid, Arc<Table>)> {
        let view = self.view();
        let mut below = table.clone();
        while below.is_partition() {
            let above = view.catalog.table(*below.parents.first()?)?.clone();
            if let Some(found) = above.triggers.iter().find(|t| t.is_for_rows && t.name == name) {
                return Some((found.oid, above));
            }
            below = above;
        }
        None
    }

    /// The partitions at any depth that have a trigger of this name, each with that trigger. A row trigger of the table
    /// would clash with them, also when a dump is restored.
    pub(super) fn triggers_below(&mut self, table: Oid, name: &str) -> Vec<(Relation, Oid)> {
        let (view, mut open, mut found) = (self.view(), vec![table], Vec::new());
        while let Some(oid) = open.pop() {
            let Some(own) = view.catalog.table(oid) else { continue };
            open.extend(
                view.catalog.children(own).filter(|_| own.is_partitioned()).map(|own| own.oid),
            );
            let same = own.triggers.iter().find(|trigger| oid != table && trigger.name == name);
            found.extend(same.map(|trigger| (Relation::Table(own.clone()), trigger.oid)));
        }
        found
    }

    /// A trigger by its name.
    fn find_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        verb: &str,
    ) -> SqlResult<(Relation, Oid)> {
        let (relation, name) = (self.find(table)?, fold(name));
        let found = attached_named::<Trigger>(&relation, &name);

        // PostgreSQL has a copy of the trigger with each partition and does not drop or rename it.
        // Here only the table above has the trigger.
        if let (None, Relation::Table(table)) = (&found, &relation)
            && let Some((_, above)) = self.inherited(table, &name)
        {
            return Err(of_table_above(&name, (&table.name, &above.name), verb));
        }

        let oid = found.ok_or_else(|| no_part_of_table("trigger", &name, relation.name()))?.oid;

        // PostgreSQL reports a missing trigger before it asks for the owner.
        self.view().need_owner(relation.oid())?;
        Ok((relation, oid))
    }

    pub(super) async fn drop_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let found = self.find_trigger(name, table, "drop");
        let found = found.map(|(_, trigger)| Address::new(TRIGGER, trigger));
        if let Some(trigger) = self.unless_missing::<Trigger>(found, name, table, if_exists)? {
            self.drop_with_dependents(&[trigger], cascade).await?;
        }
        Ok(())
    }

    pub(super) async fn rename_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        to: &Ident,
    ) -> SqlResult<()> {
        let (relation, oid) = self.find_trigger(name, table, "rename")?;
        let to = fold(to);
        if attached_named::<Trigger>(&relation, &to).is_some() {
            return Err(taken::<Trigger>(&to, &relation));
        }

        if let Relation::Table(table) = &relation {
            if self.inherited(table, &to).is_some() {
                return Err(taken::<Trigger>(&to, &relation));
            }
            if table.triggers.iter().any(|own| own.oid == oid && own.is_for_rows)
                && let Some((partition, _)) = self.triggers_below(table.oid, &to).first()
            {
                return Err(taken::<Trigger>(&to, partition));
            }
        }
        self.fence_attached(relation.oid(), catalog::TableLock::AccessExclusive).await?;
        self.change_attached(relation.oid(), |triggers: &mut Vec<Trigger>| {
            triggers.iter_mut().filter(|t| t.oid == oid).for_each(|t| t.name.clone_from(&to));
        })
        .await
    }

    pub(super) async fn comment_on_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        // An empty comment is none.
        let text = text.filter(|text| !text.is_empty());

        // The catalog shows a partition's copy of a trigger as an object of its own, with a comment of its own.
        if let Relation::Table(partition) = self.find(table)?
            && !partition.triggers.iter().any(|trigger| trigger.name == fold(name))
            && let Some((trigger, _)) = self.inherited(&partition, &fold(name))
        {
            self.view().need_owner(partition.oid)?;
            let old = self.lock_table(partition.oid).await?;
            let mut new = (*old).clone();
            let copy = Trigger::copied_oid(trigger, partition.oid);
            PartComment::set(&mut new.trigger_comments, copy, text);
            return self.replace_table(&old, new).await.map(|_| ());
        }

        let (relation, oid) = self.find_trigger(name, table, "comment on")?;
        self.change_attached(relation.oid(), |triggers: &mut Vec<Trigger>| {
            triggers.iter_mut().filter(|t| t.oid == oid).for_each(|t| t.comment.clone_from(&text));
        })
        .await
    }

    /// Removes a trigger that nothing needs any more.
    pub(super) async fn remove_trigger(&mut self, relation: Oid, trigger: Oid) -> SqlResult<()> {
        self.change_attached(relation, |triggers: &mut Vec<Trigger>| {
            // A constraint trigger is also known by the OID of its constraint.
            triggers.retain(|known| known.oid != trigger && known.constraint != trigger);
        })
        .await
    }
}

/// The error for a trigger that a partition has from a table above it.
fn of_table_above(name: &str, (table, above): (&str, &str), verb: &str) -> SqlError {
    if verb == "drop" {
        return required_by_trigger_above(name, table, above);
    }
    SqlError::internal(format!("cannot {verb} trigger \"{name}\" on table \"{table}\""))
        .with_hint(format!("Rename the trigger on the partitioned table \"{above}\" instead."))
}

fn required_by_trigger_above(name: &str, table: &str, above: &str) -> SqlError {
    let whole = format!("trigger {name} on table {above}");
    let message =
        format!("cannot drop trigger {name} on table {table} because {whole} requires it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_hint(format!("You can drop {whole} instead."))
}

// ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER.

/// Only a superuser switches foreign keys off and on: those that refer to the table may be another role's.
fn check_system_triggers(view: &StatementContext, table: &Table) -> SqlResult<()> {
    let others = view.catalog.referencing_tables(table.oid).flat_map(|other| &other.foreign_keys);
    let referring = others.filter(|key| key.references == table.oid).map(|key| ('a', key));
    let keys = referring.chain(table.foreign_keys.iter().map(|key| ('c', key)));
    let of_keys = keys.map(|(side, key)| format!("RI_ConstraintTrigger_{side}_{}", key.oid));

    // In PostgreSQL a trigger checks a deferrable key, too.
    let deferrable = table.indexes.iter().filter(|index| index.is_deferrable);
    let of_indexes = deferrable.map(|index| format!("Unique_ConstraintTrigger_{}", index.oid));
    match of_keys.chain(of_indexes).next() {
        Some(name) if !view.is_superuser => {
            Err(sql::access::refused(format!("permission denied: \"{name}\" is a system trigger")))
        }
        _ => Ok(()),
    }
}

impl Ddl<'_> {
    /// ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER.
    pub(super) async fn fire_chosen(
        &mut self,
        table: Oid,
        firing: Firing,
        choice: &TriggerChoice,
        is_only: bool,
    ) -> SqlResult<()> {
        let lock = catalog::TableLock::ShareRowExclusive;
        if let Some(table) = self.view().catalog.table(table).cloned() {
            self.keep_writers_out_below(&table, lock).await?;
        }
        if !matches!(choice, TriggerChoice::Named(_)) && self.lacks_triggers(table) {
            return Ok(());
        }

        let table = self.lock_table(table).await?;
        let name = match choice {
            TriggerChoice::Named(name) => Some(fold(name)),
            TriggerChoice::All | TriggerChoice::User => None,
        };

        let firing = firing_of(firing);
        let changed =
            if is_only { BTreeSet::from([table.oid]) } else { self.partition_tree(table.oid) };
        let view = self.view();
        let spared = view.catalog.children(&table).filter(|_| is_only && table.is_partitioned());
        let spared: Vec<Oid> = spared.map(|own| own.oid).collect();

        // A partition's copies of row triggers are kept with the tables above it.
        let (mut path, mut is_found) = (Vec::new(), false);
        for holder in ancestors(&view.catalog, &table) {
            if holder.oid == table.oid && table.triggers.is_empty() {
                path.push(holder.oid);
                continue;
            }
            self.change_firings(holder.oid, |trigger| {
                let is_named = name.as_ref().is_none_or(|name| *name == trigger.name);
                if is_named && (trigger.is_for_rows || path.is_empty()) {
                    set_firing(trigger, firing, &path, &changed, &spared);
                    is_found = true;
                }
            })
            .await?;
            path.push(holder.oid);
        }
        if let Some(name) = name.filter(|_| !is_found) {
            return Err(no_part_of_table("trigger", &name, &table.name));
        }

        // Foreign keys are triggers in PostgreSQL. ALL means them too, USER does not.
        if *choice == TriggerChoice::All {
            for table in changed {
                let holders = view.catalog.table(table).map(|own| ancestors(&view.catalog, own));
                holders.iter().flatten().try_for_each(|own| check_system_triggers(&view, own))?;
                self.check_foreign_keys(table, firing != TriggerFiring::Disabled).await?;
            }
        }
        Ok(())
    }

    /// True if a fenced table has nothing to enable or disable. Test suites ask for that with every table.
    fn lacks_triggers(&mut self, table: Oid) -> bool {
        let view = self.view();
        view.catalog.referencing_tables(table).next().is_none()
            && view.catalog.table(table).is_some_and(|own| {
                own.triggers.is_empty()
                    && own.foreign_keys.is_empty()
                    && !own.skips_foreign_keys
                    && !own.indexes.iter().any(|index| index.is_deferrable)
                    && !own.is_partition()
                    && !own.is_partitioned()
            })
    }

    /// A partition that is detached loses its copies of triggers, and with them their states.
    pub(super) async fn forget_firings(&mut self, partition: &Arc<Table>) -> SqlResult<()> {
        let (gone, view) = (self.partition_tree(partition.oid), self.view());
        for holder in ancestors(&view.catalog, partition).into_iter().skip(1) {
            self.change_firings(holder.oid, |trigger| {
                trigger.partition_firings.retain(|(table, _)| !gone.contains(table));
            })
            .await?;
        }
        Ok(())
    }

    /// A table with its partitions at any depth.
    fn partition_tree(&mut self, table: Oid) -> BTreeSet<Oid> {
        let (view, mut open, mut found) = (self.view(), vec![table], BTreeSet::new());
        while let Some(oid) = open.pop() {
            let Some(own) = view.catalog.table(oid) else { continue };
            open.extend(
                view.catalog.children(own).filter(|_| own.is_partitioned()).map(|own| own.oid),
            );
            found.insert(oid);
        }
        found
    }

    /// Changes each trigger of a fenced table.
    async fn change_firings(
        &mut self,
        table: Oid,
        mut change: impl FnMut(&mut Trigger),
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let (mut new, view) = ((*old).clone(), self.view());
        for trigger in &mut new.triggers {
            trigger.partition_firings.retain(|(table, _)| view.catalog.table(*table).is_some());
            change(trigger);
        }
        if new.triggers == old.triggers {
            return Ok(());
        }

        self.replace(&Descriptor::Table(old), new.into()).await
    }

    /// Foreign keys are triggers of their tables, too, as far as ALL means them.
    async fn check_foreign_keys(&mut self, table: Oid, is_on: bool) -> SqlResult<()> {
        let old = self.lock(table).await?;
        let mut new = old.clone();
        if let Descriptor::Table(table) = &mut new {
            Arc::make_mut(table).skips_foreign_keys = !is_on;
        }
        self.replace(&old, new).await
    }
}

/// Sets when a trigger fires on a table. `path` leads from there up to the trigger's own table, which is not part of it.
/// `changed`: the table and the partitions that follow it. `spared`: its partitions that stay as they are.
fn set_firing(
    trigger: &mut Trigger,
    firing: TriggerFiring,
    path: &[Oid],
    changed: &BTreeSet<Oid>,
    spared: &[Oid],
) {
    let before = trigger.firing_on(path);
    let mut own: BTreeMap<Oid, TriggerFiring> = trigger.partition_firings.iter().copied().collect();
    own.retain(|table, _| !changed.contains(table));
    for partition in spared.iter().filter(|_| trigger.is_for_rows) {
        if *own.entry(*partition).or_insert(before) == firing {
            own.remove(partition);
        }
    }

    match path.split_first() {
        None => trigger.firing = firing,
        Some((table, above)) => {
            own.extend((trigger.firing_on(above) != firing).then_some((*table, firing)))
        }
    }
    trigger.partition_firings = own.into_iter().collect();
}

/// When a trigger runs, as the catalog keeps it.
pub(super) fn firing_of(firing: Firing) -> TriggerFiring {
    match firing {
        Firing::Enable => TriggerFiring::Origin,
        Firing::Disable => TriggerFiring::Disabled,
        Firing::Replica => TriggerFiring::Replica,
        Firing::Always => TriggerFiring::Always,
    }
}

// The triggers of TRUNCATE.

impl Ddl<'_> {
    /// Runs the triggers of TRUNCATE.
    pub(super) async fn fire_truncate(
        &mut self,
        tables: &[Arc<Table>],
        timing: TriggerTiming,
    ) -> SqlResult<()> {
        for table in tables {
            // The code of a trigger may name the columns of the table, though TRUNCATE gives it no row.
            let row_type = row_type_of(table);
            let runs = |trigger: &&Trigger| trigger.on_truncate && trigger.timing == timing;
            for trigger in table.triggers.iter().filter(runs) {
                self.fire_one(table, trigger, row_type.clone()).await?;
            }
        }

        Ok(())
    }

    /// Runs one trigger, if its condition holds.
    async fn fire_one(
        &mut self,
        table: &Arc<Table>,
        trigger: &Trigger,
        row_type: Arc<RowType>,
    ) -> SqlResult<()> {
        // An earlier trigger may have changed the catalog, so each one takes a new view.
        let (view, schema) = (self.view(), self.schema_name(table));

        // No row belongs to the condition, so a query without a table can compute it.
        if let Some(condition) = &trigger.condition {
            view.check_trigger_condition(trigger, None)?;
            let query = format!("SELECT {}", grammar::expression_reference(condition));
            let rows =
                internal::query(self.shared, self.tx, &view, ServerQuery::new(&query, &[])).await?;
            if !matches!(rows.first().and_then(|row| row.first()), Some(Datum::Bool(true))) {
                return Ok(());
            }
        }

        // TRUNCATE does not read the rows, so there are none for the function.
        let firing = executor::Firing {
            relation: table.oid,
            name: &table.name,
            schema: &schema,
            trigger,
            event: TriggerEvent::Truncate,
            old: None,
            new: None,
            system: None,
            tables: TransitionTables::default(),
            row_type: Some(row_type),
        };
        let fired = language::fire(&view, &firing, self.tx).await;
        fired.map_err(|error| self.failed(error)).map(|_| ())
    }
}

fn row_type_of(table: &Table) -> Arc<RowType> {
    let field = |column: &Column| Field { name: column.name.as_str().into(), ty: column.ty };
    Arc::new(RowType { fields: table.visible_columns().map(field).collect() })
}
