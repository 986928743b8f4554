//! Format 1 of `wal2json`: a document for each transaction, such as `{"change":[{"kind":"insert",…},…]}`.
//!
//! It is held in memory until the commit, unless `write-in-chunks` sends it in pieces. It has no TRUNCATE.

use super::options::{Options, action_word};
use super::{default_of, origin, string, type_string};
use crate::plugin::{
    Action, Change, ColumnInfo, Emitted, Field, Step, TableInfo, TextPlugin, Truncation, as_text,
};
use std::fmt::Display;
use types::{SqlError, SqlResult, sqlstate};

/// No message of the protocol is longer.
const DOCUMENT_BYTES_MAX: usize = (1 << 30) - 1;

/// How deep the members of a change lie in the document.
const CHANGE_DEPTH: usize = 3;

pub(super) struct ByTransaction {
    options: Options,
    /// The white space of `pretty-print`.
    tab: &'static str,
    newline: &'static str,
    space: &'static str,
    /// What is not sent yet.
    document: String,
    has_changes: bool,
}

impl ByTransaction {
    pub(super) fn new(options: Options) -> ByTransaction {
        let (tab, newline, space) =
            if options.is_pretty { ("\t", "\n", " ") } else { ("", "", "") };
        ByTransaction { options, tab, newline, space, document: String::new(), has_changes: false }
    }

    /// A member of an object, whose value is JSON already.
    fn member(&self, depth: usize, name: &str, value: impl Display) -> String {
        format!("{}\"{name}\":{}{value}", self.tab.repeat(depth), self.space)
    }

    fn list(&self, depth: usize, name: &str, values: impl Iterator<Item = String>) -> String {
        let values = Vec::from_iter(values).join(&format!(",{}", self.space));
        self.member(depth, name, format_args!("[{values}]"))
    }

    /// An opening brace and the members.
    fn open(&self, members: &[String]) -> String {
        format!("{{{}{}", self.newline, members.join(&format!(",{}", self.newline)))
    }

    /// An object whose members lie at this depth.
    fn object(&self, depth: usize, members: &[String]) -> String {
        format!("{}{}{}}}", self.open(members), self.newline, self.tab.repeat(depth - 1))
    }

    /// What closes the list of changes, and the document.
    fn ending(&self) -> String {
        format!("{}]{}}}", self.tab, self.newline)
    }

    fn type_name(&self, column: &ColumnInfo) -> String {
        let ty = self.options.shown_type(column);
        type_string(if self.options.has_type_modifiers { &ty.full } else { &ty.internal })
    }

    /// The lists of names and types of some columns, under names that begin with `kind`.
    fn headings(&self, depth: usize, kind: &str, fields: &[Field<'_>]) -> Vec<String> {
        let list = |name: &str, of: &dyn Fn(&ColumnInfo) -> String| {
            self.list(depth, &format!("{kind}{name}"), fields.iter().map(|(column, _)| of(column)))
        };

        let mut members = vec![list("names", &|column| string(&column.name))];
        if self.options.has_types {
            members.push(list("types", &|column| self.type_name(column)));
        }
        if self.options.has_type_oids {
            members
                .push(list("typeoids", &|column| self.options.shown_type(column).oid.to_string()));
        }
        members
    }

    fn values(&self, depth: usize, name: &str, fields: &[Field<'_>]) -> String {
        let values = fields.iter().map(|(column, value)| {
            self.options.value(self.options.shown_type(column), value.as_deref())
        });
        self.list(depth, name, values)
    }

    fn new_row(&self, fields: &[Field<'_>]) -> Vec<String> {
        let mut members = self.headings(CHANGE_DEPTH, "column", fields);
        let columns = || fields.iter().map(|(column, _)| *column);
        if self.options.has_column_numbers {
            let numbers = columns().map(|column| column.number.to_string());
            members.push(self.list(CHANGE_DEPTH, "columnpositions", numbers));
        }

        // Without types the list is there, but empty.
        if self.options.has_optionals {
            let typed = columns().filter(|_| self.options.has_types);
            let optionals = typed.map(|column| (!column.is_not_null).to_string());
            members.push(self.list(CHANGE_DEPTH, "columnoptionals", optionals));
        }
        if self.options.has_defaults {
            members.push(self.list(CHANGE_DEPTH, "columndefaults", columns().map(default_of)));
        }
        members.push(self.values(CHANGE_DEPTH, "columnvalues", fields));
        members
    }

    /// Unlike format 2, this one names it only under REPLICA IDENTITY DEFAULT.
    fn primary_key(&self, table: &TableInfo) -> Option<String> {
        let key = || table.columns.iter().filter(|column| column.is_primary);
        key().next().filter(|_| self.options.has_primary_keys && table.has_default_identity)?;

        let (depth, typed) = (CHANGE_DEPTH + 1, key().filter(|_| self.options.has_types));
        let members = [
            self.list(depth, "pknames", key().map(|column| string(&column.name))),
            self.list(depth, "pktypes", typed.map(|column| self.type_name(column))),
        ];
        Some(self.member(CHANGE_DEPTH, "pk", self.object(depth, &members)))
    }

    fn old_keys(&self, fields: &[Field<'_>]) -> String {
        let depth = CHANGE_DEPTH + 1;
        let mut members = self.headings(depth, "key", fields);
        members.push(self.values(depth, "keyvalues", fields));
        self.member(CHANGE_DEPTH, "oldkeys", self.object(depth, &members))
    }

    /// Adds an object to the list of changes.
    fn add(&mut self, step: &mut Step<'_>, members: &[String]) -> SqlResult<()> {
        let comma = if std::mem::replace(&mut self.has_changes, true) { "," } else { "" };
        let piece = format!("{}{comma}{}", self.tab.repeat(2), self.object(CHANGE_DEPTH, members));
        if self.options.is_in_chunks {
            step.send(piece);
            return Ok(());
        }

        let bytes = self.document.len() + self.newline.len() + piece.len();
        let hint = "Use format-version 2, or write-in-chunks.";
        if bytes > DOCUMENT_BYTES_MAX {
            let message = "the transaction is too large for one document";
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message).with_hint(hint));
        }
        if bytes > self.document.capacity() {
            types::memory::need(2 * bytes)
                .map_err(|error| SqlError::from(error).with_hint(hint))?;
        }
        self.document.extend([self.newline, &piece]);
        Ok(())
    }
}

impl TextPlugin for ByTransaction {
    fn skips_replicated(&self) -> bool {
        self.options.skips_replicated
    }

    fn wants(&self, table: &TableInfo) -> bool {
        self.options.has_table(table)
    }

    fn begin(&mut self, step: &mut Step<'_>) {
        let (options, own) = (&self.options, step.transaction);
        let members = [
            options.has_xids.then(|| self.member(1, "xid", own.xid)),
            options.has_positions.then(|| self.member(1, "nextlsn", string(&own.end.to_string()))),
            options.has_timestamps.then(|| self.member(1, "timestamp", string(&own.time))),
            options.has_origins.then(|| self.member(1, "origin", origin(own.is_replicated))),
            Some(self.member(1, "change", "[")),
        ];

        self.document = self.open(&Vec::from_iter(members.into_iter().flatten()));
        self.has_changes = false;
        if self.options.is_in_chunks {
            step.send(std::mem::take(&mut self.document));
        }
    }

    fn change(&mut self, step: &mut Step<'_>, change: &Change<'_>) -> SqlResult<()> {
        let (table, word) = (change.table, action_word(change.action));
        if !self.options.has_action(word) {
            return Ok(());
        }
        if change.action != Action::Insert && !table.has_identity() {
            let name = &table.name;
            let warning =
                format!("table \"{name}\" without primary key or replica identity is nothing");
            step.warnings.push(warning);
            return Ok(());
        }

        let mut members = vec![self.member(CHANGE_DEPTH, "kind", string(word))];
        if self.options.has_schemas {
            members.push(self.member(CHANGE_DEPTH, "schema", string(&table.schema)));
        }
        members.push(self.member(CHANGE_DEPTH, "table", string(&table.name)));
        if let Some(new) = change.new {
            members.extend(self.new_row(&Vec::from_iter(change.fields(new))));
        }
        members.extend(self.primary_key(table));

        if let Some(row) = change.old.or(change.new).filter(|_| change.action != Action::Insert) {
            let keys =
                change.fields(row).filter(|(column, value)| column.is_identity && value.is_some());
            members.push(self.old_keys(&Vec::from_iter(keys)));
        }
        self.add(step, &members)
    }

    fn truncate(&mut self, _: &mut Step<'_>, _: &Truncation<'_>) {}

    fn message(&mut self, step: &mut Step<'_>, message: &Emitted<'_>) -> SqlResult<()> {
        if !self.options.has_prefix(message.prefix) {
            return Ok(());
        }
        let members = [
            self.member(CHANGE_DEPTH, "kind", string("message")),
            self.member(CHANGE_DEPTH, "transactional", message.is_transactional),
            self.member(CHANGE_DEPTH, "prefix", string(message.prefix)),
            self.member(CHANGE_DEPTH, "content", string(&as_text(message.content))),
        ];
        if message.is_transactional {
            return self.add(step, &members);
        }

        // It is a document of its own.
        let (head, object) =
            (self.open(&[self.member(1, "change", "[")]), self.object(CHANGE_DEPTH, &members));
        let (newline, indent) = (self.newline, self.tab.repeat(2));
        step.send(format!("{head}{newline}{indent}{object}{newline}{}", self.ending()));
        Ok(())
    }

    fn commit(&mut self, step: &mut Step<'_>) {
        let newline = if self.options.is_in_chunks { "" } else { self.newline };
        step.send(std::mem::take(&mut self.document) + newline + &self.ending());
    }
}
