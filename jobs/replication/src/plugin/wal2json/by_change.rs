//! Format 2 of `wal2json`: a document for each step, such as `{"action":"T","schema":"public","table":"t"}`.

use super::options::{Options, action_word};
use super::{default_of, origin, string, type_string};
use crate::plugin::{
    Action, Change, ColumnInfo, Emitted, Field, Step, TableInfo, TextPlugin, Truncation, as_text,
};
use std::fmt::{Display, Write};
use types::SqlResult;

pub(super) struct ByChange(pub Options);

/// A JSON object that is still open.
struct Object(String);

impl Object {
    fn new(name: &str, value: &str) -> Object {
        Object(format!("{{\"{name}\":{}", string(value)))
    }

    /// Adds a member whose value is JSON already.
    fn add(&mut self, name: &str, value: impl Display) {
        _ = write!(self.0, ",\"{name}\":{value}");
    }

    fn add_list(&mut self, name: &str, objects: impl Iterator<Item = Object>) {
        let objects = Vec::from_iter(objects.map(Object::end));
        self.add(name, format_args!("[{}]", objects.join(",")));
    }

    fn end(self) -> String {
        self.0 + "}"
    }
}

impl ByChange {
    /// The members that tell of the transaction. They are null outside of one.
    fn head(&self, letter: &str, step: &Step<'_>, is_transactional: bool) -> Object {
        let (mut object, own) = (Object::new("action", letter), step.transaction);
        let mut add = |name, value: String| {
            object.add(name, if is_transactional { value.as_str() } else { "null" })
        };

        if self.0.has_xids {
            add("xid", own.xid.to_string());
        }
        if self.0.has_timestamps {
            add("timestamp", string(&own.time));
        }
        if self.0.has_origins {
            add("origin", origin(own.is_replicated).to_string());
        }
        object
    }

    fn send_border(&self, letter: &str, step: &mut Step<'_>) {
        if !self.0.has_transactions {
            return;
        }
        let mut object = self.head(letter, step, true);
        if self.0.has_positions {
            object.add("lsn", string(&step.transaction.commit.to_string()));
            object.add("nextlsn", string(&step.transaction.end.to_string()));
        }
        step.send(object.end());
    }

    fn positioned(&self, letter: &str, step: &Step<'_>, is_transactional: bool) -> Object {
        let mut object = self.head(letter, step, is_transactional);
        if self.0.has_positions {
            object.add("lsn", string(&step.at.to_string()));
        }
        object
    }

    fn of_table(&self, letter: &str, step: &Step<'_>, table: &TableInfo) -> Object {
        let mut object = self.positioned(letter, step, true);
        if self.0.has_schemas {
            object.add("schema", string(&table.schema));
        }
        object.add("table", string(&table.name));
        object
    }

    fn column(&self, column: &ColumnInfo) -> Object {
        let mut object = Object::new("name", &column.name);
        if self.0.has_types {
            object.add("type", type_string(&self.0.shown_type(column).full));
        }
        if self.0.has_type_oids {
            object.add("typeoid", column.ty.oid);
        }
        object
    }

    fn field(&self, (column, value): &Field<'_>) -> Object {
        let mut object = self.column(column);
        object.add("value", self.0.value(&column.ty, value.as_deref()));
        object
    }

    fn new_field(&self, field: &Field<'_>) -> Object {
        let (mut object, column) = (self.field(field), field.0);
        if self.0.has_optionals {
            object.add("optional", !column.is_not_null);
        }
        if self.0.has_column_numbers {
            object.add("position", column.number);
        }
        if self.0.has_defaults {
            object.add("default", default_of(column));
        }
        object
    }
}

impl TextPlugin for ByChange {
    fn skips_replicated(&self) -> bool {
        self.0.skips_replicated
    }

    fn wants(&self, table: &TableInfo) -> bool {
        self.0.has_table(table)
    }

    fn begin(&mut self, step: &mut Step<'_>) {
        self.send_border("B", step);
    }

    fn change(&mut self, step: &mut Step<'_>, change: &Change<'_>) -> SqlResult<()> {
        let (table, word) = (change.table, action_word(change.action));
        if !self.0.has_action(word) {
            return Ok(());
        }
        let verb = word.to_ascii_uppercase();
        if change.action != Action::Insert && !table.has_identity() {
            let TableInfo { schema, name, .. } = table;
            let warning =
                format!("no tuple identifier for {verb} in table \"{schema}\".\"{name}\"");
            step.warnings.push(warning);
            return Ok(());
        }

        let mut object = self.of_table(&verb[..1], step, table);
        if let Some(new) = change.new {
            object.add_list("columns", change.fields(new).map(|field| self.new_field(&field)));
        }
        if let Some(row) = change.old.or(change.new).filter(|_| change.action != Action::Insert) {
            let identity = change.fields(row).filter(|(column, _)| column.is_identity);
            object.add_list("identity", identity.map(|field| self.field(&field)));
        }
        if self.0.has_primary_keys {
            let key = table.columns.iter().filter(|column| column.is_primary);
            object.add_list("pk", key.map(|column| self.column(column)));
        }
        step.send(object.end());
        Ok(())
    }

    fn truncate(&mut self, step: &mut Step<'_>, truncation: &Truncation<'_>) {
        for table in truncation.tables.iter().filter(|_| self.0.has_action("truncate")) {
            step.send(self.of_table("T", step, table).end());
        }
    }

    fn message(&mut self, step: &mut Step<'_>, message: &Emitted<'_>) -> SqlResult<()> {
        if self.0.has_prefix(message.prefix) {
            let mut object = self.positioned("M", step, message.is_transactional);
            object.add("transactional", message.is_transactional);
            object.add("prefix", string(message.prefix));
            object.add("content", string(&as_text(message.content)));
            step.send(object.end());
        }
        Ok(())
    }

    fn commit(&mut self, step: &mut Step<'_>) {
        self.send_border("C", step);
    }
}
