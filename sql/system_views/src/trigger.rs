//! Triggers as `pg_trigger`, the information schema and `pg_get_triggerdef` show them.

use super::own;
use binder::BindContext;
use catalog::{Descriptor, Function, Oid, Table, Trigger, TriggerTiming};
use functions::postgres::proc_by_oid;
use sql::deparse::sql_names::with_schema;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::with_style;
use std::sync::Arc;

/// A trigger with what it belongs to.
#[derive(Clone)]
pub(super) struct TriggerRow {
    /// The table; for a view one that has its columns.
    pub table: Arc<Table>,
    pub trigger: Trigger,
    /// The same trigger of the table above a partition, or 0.
    pub parent: Oid,
}

/// The triggers of the database: those of these tables or with these OIDs, or all.
pub(super) fn triggers(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<TriggerRow> {
    let mut out = Vec::new();

    // A partition has its triggers from the tables above, so one of those is found only by looking
    // at all tables.
    let oids = oids.filter(|oids| oids.iter().all(|oid| *oid < Trigger::OF_PARTITION));
    for object in own::objects(view, oids) {
        if let Descriptor::Table(table) = &object {
            out.extend(of_partition(view, table));
        }
        let (table, triggers) = match &object {
            Descriptor::Table(table) if !table.triggers.is_empty() => {
                (table.clone(), &table.triggers)
            }
            Descriptor::View(found) if !found.triggers.is_empty() => {
                // A table with the view's columns stands for the view, so that all triggers look
                // alike.
                (binder::rows_of(found), &found.triggers)
            }
            _ => continue,
        };
        let found = |trigger: &Trigger| TriggerRow {
            table: table.clone(),
            trigger: trigger.clone(),
            parent: 0,
        };
        out.extend(triggers.iter().map(found));
    }
    out
}

/// The triggers for rows of the partitioned tables above a partition. PostgreSQL keeps a copy of them with
/// the partition.
fn of_partition(view: &StatementContext, table: &Arc<Table>) -> Vec<TriggerRow> {
    let mut out = Vec::new();
    let (mut below, mut path) = (table.clone(), Vec::new());

    // A partition has copies from all partitioned tables above it, not only from the next one.
    while let Some(above) = below.parents.first().filter(|_| below.is_partition())
        && let Some(above) = view.catalog.table(*above).cloned()
    {
        path.push(below.oid);
        let direct = table.parents.first().copied().unwrap_or_default();
        for trigger in above.triggers.iter().filter(|trigger| trigger.is_for_rows) {
            let copy = binder::trigger_below(trigger, &above, table, &path);

            // The table directly above has the trigger itself or a copy of it, too.
            let parent = match above.oid == direct {
                true => trigger.oid,
                false => Trigger::copied_oid(trigger.oid, direct),
            };

            let trigger = Trigger { oid: Trigger::copied_oid(trigger.oid, table.oid), ..copy };
            out.push(TriggerRow { table: table.clone(), trigger, parent });
        }
        below = above;
    }
    out
}

// A trigger as the statement that makes it.

impl TriggerRow {
    /// The statement that makes it.
    pub(super) fn definition(&self, view: &StatementContext, is_pretty: bool) -> String {
        let trigger = &self.trigger;
        let constraint = if trigger.constraint == 0 { "" } else { "CONSTRAINT " };
        let timing = self.timing_words();
        let name = view.quoted(&trigger.name);
        let mut out = format!("CREATE {constraint}TRIGGER {name} {timing} {}", self.events(view));

        // With the schema the statement means the same under every search path.
        let table = |oid: Oid| match is_pretty {
            true => view.display_name(oid),
            false => qualified(view, oid),
        };

        out.push_str(&format!(" ON {} ", table(self.table.oid)));

        // Only a constraint trigger can be deferred.
        if trigger.constraint != 0 {
            if trigger.references != 0 {
                out.push_str(&format!("FROM {} ", table(trigger.references)));
            }
            out.push_str(&deferral(trigger));
        }

        push_tables(view, &mut out, trigger);

        out.push_str(if trigger.is_for_rows { "FOR EACH ROW " } else { "FOR EACH STATEMENT " });
        if let Some(condition) = self.condition(view, is_pretty) {
            out.push_str(&format!("WHEN ({condition}) "));
        }
        out.push_str(&self.action(view, false));
        out
    }

    /// `INSERT OR UPDATE OF a, b`
    fn events(&self, view: &StatementContext) -> String {
        let trigger = &self.trigger;
        let columns = trigger.columns.iter().filter_map(|id| self.table.column(*id));
        let columns: Vec<String> = columns.map(|c| view.quoted(&c.name)).collect();
        let update = match columns.as_slice() {
            [] => "UPDATE".to_owned(),
            columns => format!("UPDATE OF {}", columns.join(", ")),
        };

        // PostgreSQL prints the events in this order, whatever the order of the statement.
        let events = [
            (trigger.on_insert, "INSERT"),
            (trigger.on_delete, "DELETE"),
            (trigger.on_update, &update),
            (trigger.on_truncate, "TRUNCATE"),
        ];

        let events = events.iter().filter(|(applies, _)| *applies).map(|(_, event)| *event);
        events.collect::<Vec<_>>().join(" OR ")
    }
}

/// `NOT DEFERRABLE INITIALLY IMMEDIATE `: a constraint trigger always says both.
fn deferral(trigger: &Trigger) -> String {
    let deferrable = if trigger.is_deferrable { "" } else { "NOT " };
    let initially = if trigger.initially_deferred { "DEFERRED" } else { "IMMEDIATE" };
    format!("{deferrable}DEFERRABLE INITIALLY {initially} ")
}

/// REFERENCING: these tables hold all rows that the statement has changed.
fn push_tables(view: &StatementContext, out: &mut String, trigger: &Trigger) {
    if trigger.old_table.is_some() || trigger.new_table.is_some() {
        out.push_str("REFERENCING ");
    }

    for (word, name) in [("OLD", &trigger.old_table), ("NEW", &trigger.new_table)] {
        if let Some(name) = name {
            out.push_str(&format!("{word} TABLE AS {} ", view.quoted(name)));
        }
    }
}

/// A relation's name with its schema.
fn qualified(view: &StatementContext, oid: Oid) -> String {
    let Some(relation) = view.catalog.relation_by_oid(oid) else { return oid.to_string() };
    with_schema(view, relation.schema(), relation.name())
}

// Parts of a trigger that have a column of their own in the views.

impl TriggerRow {
    /// The numbers of the columns of UPDATE OF.
    pub(super) fn numbers(&self) -> Vec<i16> {
        let columns = self.trigger.columns.iter().filter_map(|id| self.table.column(*id));
        columns.map(|column| column.attnum).collect()
    }

    /// `tgtype`: a bit for each part of the definition.
    pub(super) fn bits(&self) -> i16 {
        let trigger = &self.trigger;
        let parts = [
            trigger.is_for_rows,
            trigger.timing == TriggerTiming::Before,
            trigger.on_insert,
            trigger.on_delete,
            trigger.on_update,
            trigger.on_truncate,
            trigger.timing == TriggerTiming::InsteadOf,
        ];
        parts.iter().enumerate().map(|(at, part)| i16::from(*part) << at).sum()
    }

    /// When it runs, as SQL says it.
    pub(super) fn timing_words(&self) -> &'static str {
        match self.trigger.timing {
            TriggerTiming::Before => "BEFORE",
            TriggerTiming::After => "AFTER",
            TriggerTiming::InsteadOf => "INSTEAD OF",
        }
    }

    /// WHEN, as PostgreSQL prints it.
    pub(super) fn condition(&self, view: &StatementContext, is_pretty: bool) -> Option<String> {
        let stored = self.trigger.condition.as_ref()?;
        let settings = types::Settings::default();
        let context = BindContext::new(stored, view, &settings);
        let shown = with_style(view, is_pretty, 0, |style| {
            binder::print_trigger_condition(&self.table, &context, style)
        });

        // A condition that cannot be read any more is shown as it is stored.
        Some(shown.unwrap_or_else(|_| stored.clone()))
    }

    /// `EXECUTE FUNCTION f('a')`
    pub(super) fn action(&self, view: &StatementContext, has_schema: bool) -> String {
        let name = match view.catalog.function(self.trigger.function) {
            Some(function) => function_name(view, function, has_schema),
            // The trigger functions of PostgreSQL itself are not in the catalog.
            None => proc_by_oid(self.trigger.function).map_or("", |proc| proc.name).to_owned(),
        };

        // The arguments are texts, whatever the function makes of them.
        let arguments = self.trigger.arguments.iter();
        let settings = view.shared.settings();
        let arguments: Vec<String> =
            arguments.map(|argument| binder::string_literal(argument, &settings)).collect();
        format!("EXECUTE FUNCTION {name}({})", arguments.join(", "))
    }
}

/// The name of a function, with its schema where that is asked for or the search path leaves it out.
fn function_name(view: &StatementContext, function: &Function, has_schema: bool) -> String {
    let name = view.quoted(&function.name);
    let is_hidden = has_schema || !view.path.contains(&function.schema);
    match view.catalog.schema(function.schema).filter(|_| is_hidden) {
        Some(schema) => format!("{}.{name}", view.quoted(&schema.name)),
        None => name,
    }
}
