//! Sequences, those of identity columns among them.

use super::Script;
use super::names::{identifier, literal};
use crate::catalog::{Column, Counter, Oid, Sequence, Table};

impl<'a> Script<'a> {
    /// That of an identity column is made with its table.
    pub(super) fn create_sequence(&mut self, oid: Oid, sequence: &Sequence) {
        if !self.is_identity(oid, sequence) {
            let name = self.catalog.qualified(&sequence.name);
            let ty = &self.target.type_names[&sequence.ty];
            let sql = format!("CREATE SEQUENCE {name} AS {ty} {}", options(sequence));
            self.require(format!("sequence {name}"), sql);
        }
    }

    pub(super) fn add_identity(&mut self, table: &str, column: &Column) {
        let sequence = column.sequence.and_then(|oid| self.catalog.sequences.get(&oid));
        if let (Some(when), Some(sequence)) = (column.identity, sequence) {
            let (column, name) = (identifier(&column.name), self.catalog.qualified(&sequence.name));
            let sql = format!(
                "ALTER TABLE {table} ALTER COLUMN {column} ADD GENERATED {when} AS IDENTITY \
                 (SEQUENCE NAME {name} {})",
                options(sequence)
            );
            self.define(format!("the identity of column {table}.{column}"), sql);
        }
    }

    pub(super) fn finish_sequence(&mut self, oid: Oid, sequence: &Sequence) {
        let name = self.catalog.qualified(&sequence.name);
        if let Some((table, column)) = self.owner(sequence)
            && !self.is_identity(oid, sequence)
        {
            let (table, column) = (self.catalog.qualified(&table.name), identifier(&column.name));
            let sql = format!("ALTER SEQUENCE {name} OWNED BY {table}.{column}");
            self.define(format!("the column of sequence {name}"), sql);
        }

        if let Some(counter) = self.catalog.counters.get(&sequence.storage) {
            let Counter { value, is_called } = within_bounds(sequence, *counter);
            let sql =
                format!("SELECT pg_catalog.setval({}, '{value}', {is_called})", literal(&name));
            self.define(format!("the value of sequence {name}"), sql);
        }
        self.comment("SEQUENCE", &name, &sequence.comment);
    }

    fn owner(&self, sequence: &Sequence) -> Option<(&'a Table, &'a Column)> {
        let (table, column) = sequence.owned_by?;
        let table = self.catalog.tables.get(&table)?;
        Some((table, table.column(column).ok()?))
    }

    fn is_identity(&self, oid: Oid, sequence: &Sequence) -> bool {
        self.owner(sequence)
            .is_some_and(|(_, it)| it.identity.is_some() && it.sequence == Some(oid))
    }
}

fn options(sequence: &Sequence) -> String {
    let Sequence { start, increment, min, max, cache, .. } = sequence;
    let cycle = if sequence.cycle { "CYCLE" } else { "NO CYCLE" };
    format!(
        "INCREMENT BY {increment} MINVALUE {min} MAXVALUE {max} START WITH {start} CACHE {cache} {cycle}"
    )
}

/// ALTER SEQUENCE may have moved a bound past the counter, which `setval` refuses.
fn within_bounds(sequence: &Sequence, counter: Counter) -> Counter {
    let bounds = sequence.min..=sequence.max;
    if bounds.contains(&counter.value) {
        return counter;
    }
    let step = if counter.is_called { sequence.increment } else { 0 };
    let next = counter.value.saturating_add(step);
    let is_used_up = if sequence.increment > 0 { next > sequence.max } else { next < sequence.min };
    Counter { value: next.max(sequence.min).min(sequence.max), is_called: is_used_up }
}
