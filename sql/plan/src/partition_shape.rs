//! Shapes: byte strings that are equal for partitions to which rows are written in the same way.
//!
//! **Partitions of one shape have the same columns, triggers and kinds of constraints, and their expressions call the same
//! functions in the same order.** So a plan that knows one of them is ready for all.

use schema::{Oid, Table, Trigger, TriggerFiring};
use std::hash::{Hash, Hasher};

/// Collects all that is hashed into it, so shapes never collide.
#[derive(Default, PartialEq, Eq, Hash)]
pub(crate) struct Shape(Vec<u8>);

impl Hasher for Shape {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        self.0.len() as u64
    }
}

impl Shape {
    /// Of a partition key, with the schema that its errors name.
    pub(crate) fn of_key(table: &Table) -> Shape {
        let mut shape = Shape::default();
        table.schema.hash(&mut shape);
        for part in table.partition_key.iter().flat_map(|key| &key.parts) {
            let name = table.column(part.column).map(|column| &column.name);
            (name, &part.expression, part.ty.oid, part.hash, part.order).hash(&mut shape);
            for column in table.visible_columns().filter(|_| part.expression.is_some()) {
                (column.attnum, &column.name).hash(&mut shape);
            }
        }
        shape
    }

    /// Of a leaf. `ancestors`: the nearest first, each with the number of its key.
    pub(crate) fn of_leaf<'a>(
        table: &Table,
        ancestors: impl Iterator<Item = (&'a Table, usize)>,
    ) -> Shape {
        let mut shape = Shape(Vec::with_capacity(512));
        shape.add_columns(table);
        shape.add_constraints(table);
        table.triggers.iter().for_each(|trigger| shape.add_trigger(trigger, trigger.firing));

        let mut path: Vec<Oid> = vec![table.oid];
        for (ancestor, key) in ancestors {
            (key, ancestor.triggers.len()).hash(&mut shape);
            for trigger in &ancestor.triggers {
                shape.add_trigger(trigger, trigger.firing_on(&path));
            }
            path.push(ancestor.oid);
        }
        shape
    }

    fn add_columns(&mut self, table: &Table) {
        table.columns.len().hash(self);
        for own in &table.columns {
            (
                own.id,
                &own.name,
                own.ty.oid,
                own.is_dropped,
                own.is_hidden,
                own.is_virtual,
                own.is_partial,
            )
                .hash(self);
            (own.refuses_nulls() && own.is_virtual).hash(self);
            self.add_expression(own.generated.as_deref());
        }
    }

    fn add_constraints(&mut self, table: &Table) {
        [table.checks.len(), table.indexes.len(), table.foreign_keys.len(), table.triggers.len()]
            .hash(self);
        for check in &table.checks {
            self.add_expression((!check.is_not_enforced).then_some(&check.expr));
        }
        for index in &table.indexes {
            (index.state as u8, index.is_deferrable, index.is_exclusion(), index.has_period)
                .hash(self);
            index.columns.iter().for_each(|key| key.column.hash(self));
            index.membership.hash(self);
            self.add_expression(index.predicate.as_deref());
        }

        // SET CONSTRAINTS may name a key that only one partition has.
        table.skips_foreign_keys.hash(self);
        for key in table.enforced_keys() {
            let timing = key.timing();
            let named = (timing.is_deferrable && key.parent == 0).then_some(key.oid);
            (
                key.references,
                key.has_period,
                timing.is_deferrable,
                timing.initially_deferred,
                named,
            )
                .hash(self);
        }
    }

    fn add_trigger(&mut self, trigger: &Trigger, firing: TriggerFiring) {
        (
            trigger.timing as u8,
            firing as u8,
            trigger.is_for_rows,
            trigger.on_insert,
            trigger.on_update,
        )
            .hash(self);
        // Conditions are planned in the order of the names.
        trigger.condition.as_ref().map(|condition| (&trigger.name, condition)).hash(self);
    }

    /// Checks often repeat the bounds of their partitions, so literals are left out, unless user code may depend on them.
    fn add_expression(&mut self, text: Option<&str>) {
        let Some(text) =
            text.filter(|text| !["[f:", "[o:", "\"", "\\"].iter().any(|mark| text.contains(mark)))
        else {
            return text.hash(self);
        };

        for unquoted in text.split('\'').step_by(2) {
            let mut is_in_name = false;
            for byte in unquoted.bytes() {
                if !byte.is_ascii_digit() {
                    is_in_name = byte.is_ascii_alphabetic() || matches!(byte, b'_' | b':');
                }
                self.0.extend((is_in_name || !byte.is_ascii_digit()).then_some(byte));
            }
        }
        self.0.push(u8::MAX);
    }
}
