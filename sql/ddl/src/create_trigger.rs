//! CREATE TRIGGER.

use super::Ddl;
use super::alter::missing_column;
use super::attached::{attached_named, taken};
use super::messages::{column_named_twice, system_catalog, unsupported_for};
use binder::BindContext;
use catalog::acl::right;
use catalog::{Oid, Relation, Table, Trigger, TriggerTiming};
use functions::postgres::{Proc, procs};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::function::{FunctionName, RoutineKind};
use grammar::utility::trigger::{CreateTrigger, Event, Timing, TransitionTable};
use sql::common::names::{fold, parts};
use sql::routine::language;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_trigger(&mut self, create: &CreateTrigger) -> SqlResult<()> {
        let relation = self.find(&create.table)?;
        check_relation(&relation, create)?;
        self.view().need_of(relation.oid(), right::TRIGGER)?;
        check_family(&relation, create)?;
        check_form(create)?;

        let table = match &relation {
            Relation::Table(table) => Some(table.clone()),
            Relation::View(view) => Some(binder::rows_of(view)),
            _ => None,
        };

        let mut trigger = written_trigger(create, table.as_deref())?;

        // The condition is checked last: what it may read depends on the timing and the events.
        trigger.function = self.trigger_function(&create.function)?;
        trigger.condition = self.trigger_condition(create, table.as_ref(), &trigger)?;

        // A constraint trigger may name a second table, as a foreign key does.
        if let Some(from) = &create.from {
            trigger.references = self.find_table(from)?.oid;
            self.view().need_of(trigger.references, right::TRIGGER)?;
        }

        trigger.oid = self.trigger_oid(create, &relation).await?;
        if trigger.is_for_rows {
            for (partition, own) in self.triggers_below(relation.oid(), &trigger.name) {
                if !create.or_replace {
                    return Err(taken::<Trigger>(&trigger.name, &partition));
                }
                self.view().need_of(partition.oid(), right::TRIGGER)?;
                self.remove_trigger(partition.oid(), own).await?;
            }
        }

        // PostgreSQL lists a constraint trigger as a constraint too.
        if create.is_constraint {
            trigger.constraint = self.new_oid().await?;
        }

        self.change_attached(relation.oid(), |triggers: &mut Vec<Trigger>| {
            // OR REPLACE leaves the comment.
            if let Some(at) = triggers.iter().position(|known| known.oid == trigger.oid) {
                trigger.comment = triggers.remove(at).comment;
            }
            triggers.push(trigger);
        })
        .await
    }

    /// The OID of the new trigger: that of the one it replaces, or a new one.
    async fn trigger_oid(&mut self, create: &CreateTrigger, relation: &Relation) -> SqlResult<Oid> {
        let name = fold(&create.name);
        let existing = attached_named::<Trigger>(relation, &name);

        // A partition has the triggers of the tables above it, under the same names.
        if let (None, Relation::Table(table)) = (existing, relation)
            && self.inherited(table, &name).is_some()
        {
            if !create.or_replace {
                return Err(taken::<Trigger>(&name, relation));
            }
            return Err(not_replaceable(&name, &table.name));
        }
        match existing {
            None => self.new_oid().await,
            // A constraint trigger cannot be replaced, as in PostgreSQL.
            Some(known) if create.or_replace && known.constraint == 0 && !create.is_constraint => {
                Ok(known.oid)
            }
            Some(_) => Err(taken::<Trigger>(&name, relation)),
        }
    }

    /// The function that a trigger runs.
    fn trigger_function(&mut self, name: &ObjectName) -> SqlResult<Oid> {
        // The function has no parameters: a trigger passes its arguments in TG_ARGV.
        let wanted = FunctionName { name: name.clone(), parameters: Some(Vec::new()) };
        let found = self.function_named(RoutineKind::Function, &wanted);

        // A function of the user comes first. Of PostgreSQL's own, only one is there to run.
        let path = parts(name);
        let (function, returns, runs) = match found {
            Ok(function) => (function.oid, function.returns, true),
            Err(error) => match built_in(&path) {
                Some(proc) => {
                    let runs = proc.oid == language::SUPPRESS_REDUNDANT_UPDATES
                        || language::built_in_trigger(proc.oid).is_some();
                    (proc.oid, proc.returns, runs)
                }
                None => return Err(error),
            },
        };

        if returns != oid::TRIGGER {
            let message = format!("function {} must return type trigger", path.join("."));
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        if !runs {
            let message = format!("trigger function {} is not supported", path.join("."));
            return Err(SqlError::not_supported(message));
        }
        self.view().need_of(function, right::EXECUTE)?;
        Ok(function)
    }

    /// Checks WHEN, and answers the text under which it is kept.
    fn trigger_condition(
        &mut self,
        create: &CreateTrigger,
        table: Option<&Arc<Table>>,
        trigger: &Trigger,
    ) -> SqlResult<Option<String>> {
        let (Some(condition), Some(table)) = (&create.condition, table) else {
            return Ok(None);
        };
        let (view, settings) = (self.view(), self.shared.settings());
        let context = BindContext::new(self.sql, &*view, &settings);
        binder::check_trigger_condition(condition, table, trigger, &context)?;
        self.stored_condition(condition, table).map(Some)
    }
}

/// A function of PostgreSQL's own without arguments.
fn built_in(path: &[String]) -> Option<&'static Proc> {
    let (name, schema) = path.split_last()?;
    if !matches!(schema, [] | [_]) || schema.first().is_some_and(|schema| schema != "pg_catalog") {
        return None;
    }
    procs().iter().find(|proc| proc.name == *name && proc.args.is_empty())
}

/// OR REPLACE cannot replace a trigger that a partition has from a table above it.
fn not_replaceable(name: &str, table: &str) -> SqlError {
    let message =
        format!("trigger \"{name}\" for relation \"{table}\" is an internal or a child trigger");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

// What PostgreSQL refuses in CREATE TRIGGER.

/// Which triggers a relation may have.
fn check_relation(relation: &Relation, create: &CreateTrigger) -> SqlResult<()> {
    let name = relation.name();
    let is_instead = create.timing == Timing::InsteadOf;
    let (message, detail) = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            return Err(triggers_refused(name, "materialized views"));
        }
        Relation::Table(table) if table.kind == catalog::TableKind::Virtual => {
            return Err(system_catalog(name));
        }
        Relation::Table(table)
            if table.is_foreign()
                && (is_instead
                    || create.is_constraint
                    || !create.tables.is_empty()
                    || create.events.contains(&Event::Truncate)) =>
        {
            (
                format!("\"{name}\" is a foreign table"),
                "Foreign tables cannot have INSTEAD OF, constraint or TRUNCATE triggers, nor transition tables.",
            )
        }
        Relation::Table(_) if is_instead => {
            (format!("\"{name}\" is a table"), "Tables cannot have INSTEAD OF triggers.")
        }
        // A view stores no rows, so its triggers for rows act INSTEAD OF the statement.
        Relation::View(_) if !is_instead && create.is_for_rows => (
            format!("\"{name}\" is a view"),
            "Views cannot have row-level BEFORE or AFTER triggers.",
        ),
        Relation::View(_) if !create.tables.is_empty() => {
            (format!("\"{name}\" is a view"), "Triggers on views cannot have transition tables.")
        }
        Relation::View(_) if create.events.contains(&Event::Truncate) => {
            (format!("\"{name}\" is a view"), "Views cannot have TRUNCATE triggers.")
        }
        Relation::Table(_) | Relation::View(_) => return Ok(()),
        Relation::Sequence(_) => return Err(triggers_refused(name, "sequences")),
        Relation::Index(..) => return Err(triggers_refused(name, "indexes")),
    };

    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_detail(detail))
}

fn triggers_refused(relation: &str, kinds: &str) -> SqlError {
    unsupported_for(kinds, format!("relation \"{relation}\" cannot have triggers"))
}

/// Transition tables hold the rows of one table, of which a trigger for rows of a family would not know it.
fn check_family(relation: &Relation, create: &CreateTrigger) -> SqlResult<()> {
    let Relation::Table(table) = relation else { return Ok(()) };
    if !create.is_for_rows || create.tables.is_empty() {
        return Ok(());
    }
    let what = "ROW triggers with transition tables are not supported on";
    if table.is_partitioned() {
        let message = format!("\"{}\" is a partitioned table", table.name);
        return Err(
            SqlError::not_supported(message).with_detail(format!("{what} partitioned tables."))
        );
    }
    match table.parents.is_empty() {
        true => Ok(()),
        false if table.is_partition() => Err(SqlError::not_supported(format!("{what} partitions"))),
        false => Err(SqlError::not_supported(format!("{what} inheritance children"))),
    }
}

/// What cannot stand together in one trigger.
fn check_form(create: &CreateTrigger) -> SqlResult<()> {
    let has_columns =
        create.events.iter().any(|event| matches!(event, Event::Update(c) if !c.is_empty()));
    let is_instead = create.timing == Timing::InsteadOf;
    let problems = [
        (
            create.is_for_rows && create.events.contains(&Event::Truncate),
            "TRUNCATE FOR EACH ROW triggers are not supported",
        ),
        (is_instead && !create.is_for_rows, "INSTEAD OF triggers must be FOR EACH ROW"),
        (
            is_instead && create.condition.is_some(),
            "INSTEAD OF triggers cannot have WHEN conditions",
        ),
        (is_instead && has_columns, "INSTEAD OF triggers cannot have column lists"),
    ];

    if let Some((_, problem)) = problems.iter().find(|(applies, _)| *applies) {
        return Err(SqlError::not_supported(*problem));
    }

    // A constraint is about a row as it was written.
    if create.is_constraint && (create.timing != Timing::After || !create.is_for_rows) {
        return Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            "constraint triggers must run AFTER each row",
        ));
    }
    check_transitions(create, has_columns)
}

/// REFERENCING.
fn check_transitions(create: &CreateTrigger, has_columns: bool) -> SqlResult<()> {
    if create.tables.is_empty() {
        return Ok(());
    }

    if create.tables.iter().any(|table| table.is_row) {
        let message = "ROW variable naming in the REFERENCING clause is not supported";
        return Err(SqlError::not_supported(message)
            .with_hint("Use OLD TABLE or NEW TABLE for naming transition tables."));
    }

    let invalid = sqlstate::INVALID_OBJECT_DEFINITION;

    // The tables are complete only after the statement.
    if create.timing != Timing::After {
        let message = "transition table name can only be specified for an AFTER trigger";
        return Err(SqlError::new(invalid, message));
    }

    // TRUNCATE gives no rows to its triggers.
    if create.events.contains(&Event::Truncate) {
        let message = "TRUNCATE triggers with transition tables are not supported";
        return Err(SqlError::not_supported(message));
    }

    // The events have different tables: an INSERT has no OLD TABLE.
    if create.events.len() > 1 {
        let message = "transition tables cannot be specified for triggers with more than one event";
        return Err(SqlError::not_supported(message));
    }

    if has_columns {
        let message = "transition tables cannot be specified for triggers with column lists";
        return Err(SqlError::not_supported(message));
    }

    check_table_kinds(create)
}

/// OLD TABLE and NEW TABLE stand once each, for events that have such rows.
fn check_table_kinds(create: &CreateTrigger) -> SqlResult<()> {
    let invalid = sqlstate::INVALID_OBJECT_DEFINITION;
    for is_new in [true, false] {
        // An INSERT has no old rows, and a DELETE has no new ones.
        let (name, wrong, event) = match is_new {
            true => ("NEW", Event::Delete, "an INSERT or UPDATE"),
            false => ("OLD", Event::Insert, "a DELETE or UPDATE"),
        };

        let count = create.tables.iter().filter(|table| table.is_new == is_new).count();
        if count > 0 && create.events.contains(&wrong) {
            let message = format!("{name} TABLE can only be specified for {event} trigger");
            return Err(SqlError::new(invalid, message));
        }
        if count > 1 {
            let message = format!("{name} TABLE cannot be specified multiple times");
            return Err(SqlError::new(invalid, message));
        }
    }
    Ok(())
}

// What CREATE TRIGGER says of the trigger itself.

/// What the statement says of the trigger itself: when it runs, and the names that it knows.
fn written_trigger(create: &CreateTrigger, table: Option<&Table>) -> SqlResult<Trigger> {
    let mut trigger = Trigger {
        name: fold(&create.name),
        timing: match create.timing {
            Timing::Before => TriggerTiming::Before,
            Timing::After => TriggerTiming::After,
            Timing::InsteadOf => TriggerTiming::InsteadOf,
        },
        is_for_rows: create.is_for_rows,
        arguments: create.arguments.clone(),
        is_deferrable: create.is_deferrable,
        initially_deferred: create.initially_deferred,
        ..Trigger::default()
    };

    set_events(&mut trigger, create, table)?;
    name_tables(&mut trigger, &create.tables)?;
    Ok(trigger)
}

/// The events of a trigger, and the columns of UPDATE OF.
fn set_events(
    trigger: &mut Trigger,
    create: &CreateTrigger,
    table: Option<&Table>,
) -> SqlResult<()> {
    // `BEFORE INSERT OR UPDATE`: each event may be named once.
    for event in &create.events {
        let place = match event {
            Event::Insert => &mut trigger.on_insert,
            Event::Update(_) => &mut trigger.on_update,
            Event::Delete => &mut trigger.on_delete,
            Event::Truncate => &mut trigger.on_truncate,
        };
        if std::mem::replace(place, true) {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "duplicate trigger events specified",
            ));
        }

        // `UPDATE OF a`: the trigger runs only for statements that assign this column.
        if let (Event::Update(columns), Some(table)) = (event, table) {
            trigger.columns = assigned_columns(table, columns)?;
        }
    }
    Ok(())
}

fn name_tables(trigger: &mut Trigger, tables: &[TransitionTable]) -> SqlResult<()> {
    for table in tables {
        let place = if table.is_new { &mut trigger.new_table } else { &mut trigger.old_table };
        *place = Some(fold(&table.name));
    }

    // The function finds both tables by their names.
    if trigger.old_table.is_some() && trigger.old_table == trigger.new_table {
        let message = "OLD TABLE name and NEW TABLE name cannot be the same";
        return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
    }
    Ok(())
}

/// UPDATE OF.
fn assigned_columns(table: &Table, names: &[Ident]) -> SqlResult<Vec<catalog::ColumnId>> {
    let mut columns = Vec::with_capacity(names.len());
    for ident in names {
        let name = fold(ident);
        let column = table.column_named(&name).ok_or_else(|| missing_column(&name, &table.name))?;
        if columns.contains(&column.id) {
            return Err(column_named_twice(&name));
        }
        columns.push(column.id);
    }
    Ok(columns)
}
