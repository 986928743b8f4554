//! All exists that an object rests on: its schema, its roles, and what it or a part of it needs.

use super::{Invariant, Validator, is_column};
use crate::descriptor::{
    Collation, Dependency, Descriptor, Extension, Function, Object, Oid, Operator, Publication,
    Schema, Table, Type,
};
use crate::snapshot::CatalogSnapshot;
use std::collections::BTreeSet;
use types::BUILT_IN_MAX;

/// OID of `pg_constraint`.
const CONSTRAINT: Oid = 2606;

impl Descriptor {
    /// The roles that cannot be dropped beside it: its owner, and those that its privileges, policies and memberships name.
    pub fn roles(&self) -> BTreeSet<Oid> {
        let (header, mut roles) = (self.header(), BTreeSet::new());
        let mut lists = vec![&header.acl, &header.row_type_acl];
        match self {
            Descriptor::Table(table) => {
                lists.extend(table.visible_columns().map(|column| &column.acl));
                roles.extend(table.policies.iter().flat_map(|policy| &policy.roles));
                roles.extend(table.statistics.iter().map(|own| own.owner));
            }
            Descriptor::View(view) => lists.extend(view.columns.iter().map(|column| &column.acl)),
            // A role outlives the one that has made it.
            Descriptor::Role(role) => return role.memberships.iter().map(|own| own.role).collect(),
            _ => {}
        }

        let items = lists.into_iter().flatten().flatten();
        roles.extend(items.flat_map(|item| [item.grantee, item.grantor]).chain(self.owning_role()));
        roles
    }

    /// Its owner. Some kinds have none, although their header names the role that has made them.
    pub fn owning_role(&self) -> Option<Oid> {
        match self {
            Descriptor::Cast(_)
            | Descriptor::DbRoleSetting(_)
            | Descriptor::PublishedTable(_)
            | Descriptor::PublishedSchema(_) => None,
            _ => Some(self.header().owner),
        }
    }
}

impl CatalogSnapshot {
    /// True for the OID of a user's role that is gone.
    pub fn lacks_role(&self, role: Oid) -> bool {
        role > BUILT_IN_MAX && self.role(role).is_none()
    }

    /// True if the schema of an object is gone.
    pub fn lacks_schema_of(&self, object: &Descriptor) -> bool {
        let schema = object.header().schema;
        schema != 0 && self.schema(schema).is_none()
    }
}

impl Validator<'_> {
    pub(super) fn references(&mut self) {
        let (catalog, object) = (self.catalog, self.object);
        for needed in needs(object) {
            if let Some(detail) = self.lack(&needed) {
                let place = (needed.part, needed.part_column);
                self.add_at(Invariant::DependencyExists, place, needed.object, detail);
            }
        }
        for role in object.roles().into_iter().filter(|role| catalog.lacks_role(*role)) {
            self.add(Invariant::DependencyExists, 0, role, format!("role {role} does not exist"));
        }
    }

    /// Says so if a needed object or column does not exist.
    fn lack(&self, needed: &Dependency) -> Option<String> {
        let Dependency { class, object: oid, column: number, .. } = *needed;
        let exists = match self.catalog.object_with(oid) {
            Some(Descriptor::Table(table)) if class == Table::CLASS && number > 0 => {
                let mut dropped =
                    table.columns.iter().filter(|own| own.is_dropped && !own.is_hidden);
                let column = dropped.find(|own| is_column(self.object, needed, own))?;
                return Some(format!(
                    "column {} of table {} does not exist",
                    column.attnum, table.name
                ));
            }
            Some(_) => true,
            // `public` has a low OID, and can be dropped.
            None if class == Schema::CLASS => oid == 0,
            None => oid <= BUILT_IN_MAX || Collation::built_in_by_oid(oid).is_some(),
        };
        (!exists).then(|| format!("{} {oid} does not exist", class_word(class)))
    }
}

/// What the header notes, and what only the fields tell.
fn needs(object: &Descriptor) -> Vec<Dependency> {
    let header = object.header();
    let mut needs = header.dependencies.clone();
    let mut named: BTreeSet<Oid> = needs.iter().map(|needed| needed.object).collect();

    // Foreign keys have rules of their own. The index that one has noted need not be the one that it rests on now.
    if let Descriptor::Table(table) = object {
        let keys: BTreeSet<Oid> = table.foreign_keys.iter().map(|key| key.oid).collect();
        needs.retain(|needed| !keys.contains(&needed.part));
        named.extend(table.foreign_keys.iter().map(|key| key.references));
    }

    let class = |oid: Oid| if oid == header.schema { Schema::CLASS } else { 0 };
    let rest = object.references().into_iter().filter(|oid| !named.contains(oid));
    needs.extend(rest.map(|oid| Dependency::on(class(oid), oid)));
    needs
}

fn class_word(class: Oid) -> &'static str {
    match class {
        Table::CLASS => "relation",
        Schema::CLASS => "schema",
        CONSTRAINT => "constraint",
        Collation::CLASS => "collation",
        Type::CLASS => "type",
        Function::CLASS => "function",
        Operator::CLASS => "operator",
        Extension::CLASS => "extension",
        Publication::CLASS => "publication",
        _ => "object",
    }
}
