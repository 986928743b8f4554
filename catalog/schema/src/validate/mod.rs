//! The rules that every catalog keeps (`docs/design/catalog.md#validation`).
//!
//! Many statements can break one rule. A unique key of a partitioned table comes from CREATE TABLE, LIKE, ALTER TABLE,
//! CREATE INDEX or ATTACH PARTITION, and lets duplicates in if one of them forgets the partition key. So the rules are
//! stated here, about descriptors, and hold whichever statement has written those.
//!
//! **A rule between two objects is judged at the one that refers to the other**: a partition answers for what it has from
//! its parent, a foreign key for its index. So a parent is valid without a look at its children, and a new partition
//! costs the same however many there are.

mod family;
mod foreign_keys;
mod references;
mod table;
#[cfg(test)]
mod tests;

pub use table::UncoveredPart;

use crate::descriptor::{Column, Dependency, Descriptor, Object, Oid, Table, Type};
use crate::snapshot::CatalogSnapshot;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// What must hold of a descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// The columns that keys and indexes name are there.
    ColumnExists,
    OnePrimaryKey,
    KeyCoversPartitionKey,
    /// The objects, columns and roles that it needs are there.
    DependencyExists,
    ForeignKeyHasIndex,
    /// A foreign key to a partitioned table has a copy for each partition, and for no other table.
    ForeignKeyCoversPartitions,
    ParentListsChild,
    ColumnIsInherited,
    NotNullIsInherited,
    CheckIsInherited,
    /// A partition has a finished part of each finished index above it, and each part is like its whole.
    IndexIsInherited,
    ForeignKeyIsInherited,
}

/// A broken rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub rule: Invariant,
    pub object: Oid,
    /// The index, constraint or other part that breaks it; 0 for the whole object.
    pub part: Oid,
    /// The number of the column that breaks it; 0 if it is no column.
    pub column: u32,
    /// What it is broken against: a missing object, a partition, an index above. With the rule and the object, this
    /// identifies a violation across renames.
    pub other: Oid,
    /// The name of the object, behind that of its index or constraint.
    pub subject: String,
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} breaks the rule {:?}: {}", self.subject, self.rule, self.detail)
    }
}

/// The rules that an object breaks, alone or against the objects of a catalog.
pub fn violations(catalog: &CatalogSnapshot, object: &Descriptor) -> Vec<Violation> {
    let mut validator = Validator { catalog, object, found: Vec::new() };
    validator.references();
    if let Descriptor::Table(table) = object {
        validator.table(table);
        validator.foreign_keys(table);
        validator.family(table);
    }
    validator.found
}

/// What changes of some objects have broken. Damage that was there before is left out, since it must not block its repair.
pub fn new_violations(
    before: &CatalogSnapshot,
    after: &CatalogSnapshot,
    changed: &[Oid],
) -> Vec<Violation> {
    let mut out = Vec::new();
    for object in concerned(before, after, changed).into_iter().filter_map(|oid| after.object(oid))
    {
        let mut found = violations(after, object);
        if let Some(old) = before.object(object.oid()).filter(|_| !found.is_empty()) {
            let known = violations(before, old);
            found.retain(|new| !is_known(new, &known, before, old));
        }
        out.append(&mut found);
    }
    out
}

impl Violation {
    /// True if it may be a constant such as `'123456'::regclass`, which PostgreSQL stores whether or not there is such an
    /// object. One that the earlier catalog has was dropped since.
    pub fn may_be_constant(&self, before: &CatalogSnapshot, after: &CatalogSnapshot) -> bool {
        let Some(object) = after.object(self.object) else { return false };
        let is_of_text =
            self.part != 0 || matches!(object, Descriptor::Function(_) | Descriptor::Type(_));

        // A text names a configuration of text search as it names a type.
        let is_named = |own: &Dependency| {
            (own.part, own.object, own.column) == (self.part, self.other, 0)
                && [Table::CLASS, Type::CLASS].contains(&own.class)
        };
        self.rule == Invariant::DependencyExists
            && is_of_text
            && before.object_with(self.other).is_none()
            && object.header().dependencies.iter().any(is_named)
    }
}

/// True if the earlier version of an object, with these violations, had this one already.
fn is_known(
    new: &Violation,
    known: &[Violation],
    before: &CatalogSnapshot,
    old: &Descriptor,
) -> bool {
    // An old object first notes its needs when it is written again, those that it has lost included.
    let is_dependency = new.rule == Invariant::DependencyExists;
    let is_first_noted = !old.header().notes_needs && before.object_with(new.other).is_none();
    is_dependency && is_first_noted
        || known.iter().any(|own| {
            (own.rule, own.other) == (new.rule, new.other)
                && (is_dependency || own.part == new.part)
        })
}

/// The changed objects, and those that rest on something of them which is gone or different.
fn concerned(before: &CatalogSnapshot, after: &CatalogSnapshot, changed: &[Oid]) -> BTreeSet<Oid> {
    let mut out: BTreeSet<Oid> = changed.iter().copied().collect();
    let mut lost_roles = BTreeSet::new();
    for old in changed.iter().filter_map(|oid| before.object(*oid)) {
        let (oid, new) = (old.oid(), after.object(old.oid()));
        let mut different = old.parts();
        different.retain(|part| after.object_with(*part).is_none());

        match (old, new) {
            (Descriptor::Role(_), None) => _ = lost_roles.insert(oid),
            (Descriptor::Table(old), Some(Descriptor::Table(new))) => {
                add_resting_on(after, old, new, &mut out);
            }
            (Descriptor::Table(_), _) | (_, None) => different.push(oid),
            _ => {}
        }
        out.extend(
            different.into_iter().flat_map(|oid| after.referencing(oid)).map(Descriptor::oid),
        );
    }

    // The catalog has no index of who names a role.
    if !lost_roles.is_empty() {
        let is_bereft =
            |own: &&Descriptor| own.roles().iter().any(|role| lost_roles.contains(role));
        out.extend(after.objects().filter(is_bereft).map(Descriptor::oid));
    }
    out
}

/// Adds the objects whose rules can tell two versions of a table apart. Thousands of partitions may refer to it, and hardly any
/// of its changes concerns them.
fn add_resting_on(after: &CatalogSnapshot, old: &Table, new: &Table, out: &mut BTreeSet<Oid>) {
    // A new child is added at the end.
    if !is_same_to_children(old, new) {
        out.extend(old.children.iter().chain(&new.children));
    } else if !new.children.starts_with(&old.children) {
        let listed: BTreeSet<&Oid> = new.children.iter().collect();
        out.extend(old.children.iter().filter(|child| !listed.contains(child)));
    }

    // The foreign key of a partition is judged at the table above it.
    if (&old.indexes, &old.children, &old.parents) != (&new.indexes, &new.children, &new.parents) {
        let is_judged = |table: &&Arc<Table>| {
            table.foreign_keys.iter().any(|key| key.references == new.oid && table.acts_by(key))
        };
        out.extend(after.referencing_tables(new.oid).filter(is_judged).map(|table| table.oid));
    }

    let is_lost = |column: &&Column| column.is_dropped && old.column(column.id) != Some(column);
    for column in new.columns.iter().filter(is_lost) {
        let needs_it = |object: &&Descriptor| {
            let mut needs = object.header().dependencies.iter();
            needs.any(|needed| needed.object == new.oid && is_column(object, needed, column))
        };
        out.extend(after.referencing(new.oid).filter(needs_it).map(Descriptor::oid));
    }
}

/// True if a dependency on a table means this column. A function notes the id of a column, all others its number.
fn is_column(object: &Descriptor, needed: &Dependency, column: &Column) -> bool {
    match object {
        Descriptor::Function(_) => column.id == needed.column,
        _ => i64::from(column.attnum) == i64::from(needed.column),
    }
}

/// True if two versions of a table demand the same of its children.
fn is_same_to_children(old: &Table, new: &Table) -> bool {
    // The copies of a key come and go with the partitions that it refers to, and no other table rests on them.
    let declared = |table: &Table| -> Vec<Oid> {
        let all: BTreeSet<Oid> = table.foreign_keys.iter().map(|key| key.oid).collect();
        table
            .foreign_keys
            .iter()
            .filter(|key| !all.contains(&key.parent))
            .map(|key| key.oid)
            .collect()
    };
    (&old.columns, &old.indexes, &old.checks) == (&new.columns, &new.indexes, &new.checks)
        && old.partition_key == new.partition_key
        && declared(old) == declared(new)
}

/// Collects the violations of one object.
struct Validator<'a> {
    catalog: &'a CatalogSnapshot,
    object: &'a Descriptor,
    found: Vec<Violation>,
}

impl Validator<'_> {
    /// Notes that the object or its part breaks a rule against something else.
    fn add(&mut self, rule: Invariant, part: Oid, other: Oid, detail: String) {
        self.add_at(rule, (part, 0), other, detail);
    }

    fn add_at(&mut self, rule: Invariant, (part, column): (Oid, u32), other: Oid, detail: String) {
        let (object, name) = (self.object.oid(), self.object.name());
        let subject = match part_name(self.object, part) {
            Some(part) => format!("\"{part}\" of \"{name}\""),
            None => format!("\"{name}\""),
        };
        self.found.push(Violation { rule, object, part, column, other, subject, detail });
    }
}

fn part_name(object: &Descriptor, part: Oid) -> Option<&String> {
    let Descriptor::Table(table) = object else { return None };
    let indexes = table.indexes.iter().map(|own| (&own.name, own.oid));
    let triggers = table.triggers.iter().map(|own| (&own.name, own.oid));
    let mut parts = table.constraints().chain(indexes).chain(triggers);
    parts.find(|(_, oid)| *oid == part && part != 0).map(|(name, _)| name)
}
