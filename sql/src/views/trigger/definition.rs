//! A trigger as the statement that makes it.

use super::super::sql_names::with_schema;
use super::Found;
use crate::session::quote;
use crate::session::view::SessionView;
use catalog::{Oid, Trigger};

impl Found {
    /// The statement that makes it.
    pub(in crate::views) fn definition(&self, view: &SessionView, is_pretty: bool) -> String {
        let trigger = &self.trigger;
        let constraint = if trigger.constraint == 0 { "" } else { "CONSTRAINT " };
        let timing = self.timing_words();
        let name = quote::identifier(&trigger.name);
        let mut out = format!("CREATE {constraint}TRIGGER {name} {timing} {}", self.events());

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

        push_tables(&mut out, trigger);

        out.push_str(if trigger.is_for_rows { "FOR EACH ROW " } else { "FOR EACH STATEMENT " });
        if let Some(condition) = self.condition(view, is_pretty) {
            out.push_str(&format!("WHEN ({condition}) "));
        }
        out.push_str(&self.action(view, false));
        out
    }

    /// `INSERT OR UPDATE OF a, b`
    fn events(&self) -> String {
        let trigger = &self.trigger;
        let columns = trigger.columns.iter().filter_map(|id| self.table.column(*id));
        let columns: Vec<String> = columns.map(|c| quote::identifier(&c.name)).collect();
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
fn push_tables(out: &mut String, trigger: &Trigger) {
    if trigger.old_table.is_some() || trigger.new_table.is_some() {
        out.push_str("REFERENCING ");
    }

    for (word, name) in [("OLD", &trigger.old_table), ("NEW", &trigger.new_table)] {
        if let Some(name) = name {
            out.push_str(&format!("{word} TABLE AS {} ", quote::identifier(name)));
        }
    }
}

/// A relation's name with its schema.
fn qualified(view: &SessionView, oid: Oid) -> String {
    let Some(relation) = view.catalog.relation_by_oid(oid) else { return oid.to_string() };
    with_schema(view, relation.schema(), relation.name())
}
