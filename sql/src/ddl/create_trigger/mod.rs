//! CREATE TRIGGER.
//!
//! * `written`: what the statement says of the trigger itself.
//! * `check`: which triggers a relation may have, and what cannot stand together in one.

mod check;
mod written;

use super::Ddl;
use super::attached::{attached_named, taken};
use crate::session::language;
use crate::session::names::{fold, parts};
use binder::BindContext;
use catalog::acl::right;
use catalog::{Oid, Relation, Table, Trigger};
use check::{check_family, check_form, check_relation};
use functions::postgres::{Proc, procs};
use grammar::utility::function::{FunctionName, RoutineKind};
use grammar::utility::trigger::CreateTrigger;
use sqlparser::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};
use written::written_trigger;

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
