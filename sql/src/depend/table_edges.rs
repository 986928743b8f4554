//! What a table needs, with its columns and conditions.

use super::Kind::{Auto, Internal, Normal};
use super::edges::Edges;
use super::{Address, CONSTRAINT, DEFAULT, FUNCTION, Kind, POLICY, RULE, STATISTICS, TYPE};
use catalog::{Check, Column, Oid, PartitionKeyPart, Policy, Table};
use grammar::References;

impl Edges<'_> {
    pub(super) fn table(&mut self, table: &Table) {
        self.in_schema(Address::relation(table.oid), table.schema);
        self.rows(table.oid, table.row_type, table.array_type);

        // This is a table that was made with CREATE TABLE … OF.
        if table.of_type != 0 {
            self.add(Address::relation(table.oid), Normal, Address::new(TYPE, table.of_type));
        }
        for parent in &table.parents {
            // A partition goes with its table. A table that inherits from another one needs
            // CASCADE.
            let kind = if table.is_partition() { Auto } else { Normal };
            self.add(Address::relation(table.oid), kind, Address::relation(*parent));
        }

        // Hidden columns hold the values of indexes, which have edges of their own.
        for column in table.columns.iter().filter(|column| column.is_visible()) {
            self.column_type(Address::column(table.oid, column.attnum), column.ty);
            self.default(table, column);
        }
        for index in table.all_indexes() {
            self.index(table, index);
        }

        for check in &table.checks {
            self.check(table, check);
        }

        for part in table.partition_key.iter().flat_map(|key| &key.parts) {
            self.key_part(table, part);
        }

        for key in &table.foreign_keys {
            self.foreign_key(table, key);
        }
        self.triggers(table.oid, &table.triggers, Some(table));
        self.rules(table.oid, &table.rules);

        for policy in &table.policies {
            self.policy(table.oid, policy);
        }

        // All other statistics objects go with the table or its schema.
        for object in table.statistics.iter().filter(|object| object.schema != table.schema) {
            let own = Address::new(STATISTICS, object.oid);
            self.add(own, Auto, Address::relation(table.oid));
            self.in_schema(own, object.schema);
        }

        // REFRESH runs the query again, so it needs its tables for good.
        if let Some(materialized) = &table.materialized {
            let relation = Address::relation(table.oid);
            let own = match materialized.rule_oid {
                // Earlier programs kept the query without a rule.
                0 => relation,
                rule => Address::new(RULE, rule),
            };
            if own != relation {
                self.add(own, Internal, relation);
            }
            self.query(own, &materialized.sources, &materialized.query);
        }
    }

    fn check(&mut self, table: &Table, check: &Check) {
        let dependent = Address::new(CONSTRAINT, check.oid);
        let found = References::of(&check.expr);
        // It goes with its columns, and its expression needs them.
        for attnum in &found.columns {
            self.add(dependent, Auto, Address::column(table.oid, *attnum));
            self.add(dependent, Normal, Address::column(table.oid, *attnum));
        }
        if found.columns.is_empty() {
            self.add(dependent, Auto, Address::relation(table.oid));
        }
        self.named_in(dependent, &found);
    }

    fn key_part(&mut self, table: &Table, part: &PartitionKeyPart) {
        if part.hash != 0 {
            let own = Address::relation(table.oid);
            self.add(own, Normal, Address::new(FUNCTION, part.hash));
        }
        if let Some(expression) = &part.expression {
            self.named_in(Address::relation(table.oid), &References::of(expression));
        }

        // The columns of a partition key cannot go without the table.
        let numbers = match &part.expression {
            Some(expression) => References::of(expression).columns,
            None => table.column(part.column).map(|column| column.attnum).into_iter().collect(),
        };
        for attnum in numbers {
            let own = Address::column(table.oid, attnum);
            self.add(own, Internal, Address::relation(table.oid));
        }
    }

    fn policy(&mut self, table: Oid, policy: &Policy) {
        let own = Address::new(POLICY, policy.oid);
        self.add(own, Auto, Address::relation(table));
        for condition in policy.using.iter().chain(&policy.check) {
            self.query(own, &condition.sources, &condition.query);
        }
    }

    /// A default is a part of its column. What a generated column is computed from keeps it.
    pub(super) fn default(&mut self, table: &Table, column: &Column) {
        let dependent = Address::new(DEFAULT, column.default_oid);
        let own = Address::column(table.oid, column.attnum);
        if let Some(default) = &column.default {
            self.add(dependent, Auto, own);

            // `nextval('s')` needs the sequence.
            self.named_in(dependent, &References::of(default));
        }
        if let Some(generated) = &column.generated {
            self.add(dependent, Internal, own);
            self.expression(dependent, Normal, table, generated);
        }
    }

    /// What a stored expression over the columns of a table needs. `kind` is for these columns.
    pub(super) fn expression(&mut self, dependent: Address, kind: Kind, table: &Table, text: &str) {
        let found = References::of(text);
        for attnum in &found.columns {
            self.add(dependent, kind, Address::column(table.oid, *attnum));
        }
        self.named_in(dependent, &found);
    }
}
