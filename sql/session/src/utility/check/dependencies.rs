//! Checks that all exists that the objects of the catalog rest on. Before DDL locked what it depends on, two concurrent
//! statements could leave an object without its table, key, type, function, schema or role.

use super::Check;
use super::report::Problem;
use crate::access::{owner_of, word};
use crate::depend::{
    self, Address, COLLATION, CONFIGURATION, CONSTRAINT, DICTIONARY, Graph, RELATION, SCHEMA,
    describe,
};
use catalog::{AclItem, CatalogSnapshot, Descriptor, ForeignKey, Oid, Table};
use std::collections::BTreeSet;
use types::BUILT_IN_MAX;

/// A problem, the name of its object, and the detail.
type Finding = (Problem, String, String);

impl Check {
    /// Checks the objects of the database but for its tables, and those that have lost their schema.
    pub(super) fn other_objects(&mut self) {
        let view = self.view.clone();
        let (catalog, database) = (&view.catalog, view.shared.database);
        for object in catalog.objects() {
            let is_temporary = catalog
                .schema(object.header().schema)
                .is_some_and(|schema| schema.name.starts_with("pg_temp_"));
            let is_checked = match has_lost_schema(catalog, object) {
                true => database_by_ties(catalog, object.header().schema)
                    .is_none_or(|own| own == database),
                false => {
                    catalog.database_of(object) == Some(database)
                        && !is_temporary
                        && !matches!(object, Descriptor::Table(_))
                }
            };

            if is_checked {
                self.report.begin(&view, object);
                self.dependencies(object);
            }
        }
    }

    /// Reports what an object or one of its parts lacks.
    pub(super) fn dependencies(&mut self, object: &Descriptor) {
        let (catalog, graph) = (&self.view.catalog, Graph::new(&self.view.catalog));
        let whole = format!("{} {}", word(object), object.name());
        let name = |part: Address| match graph.owner(part).is_some() || part.part != 0 {
            true => describe(&self.view, &graph, declared(object, part)).unwrap_or(whole.clone()),
            false => whole.clone(),
        };

        let mut found = BTreeSet::<Finding>::new();
        for edge in graph.edges(object).iter() {
            let lack = self.lack(&graph, edge.on);
            found
                .extend(lack.map(|lack| (Problem::DanglingDependency, name(edge.dependent), lack)));
        }
        for role in roles_of(object).filter(|role| is_lost_role(catalog, *role)) {
            let lack = format!("role {role} does not exist");
            found.insert((Problem::DanglingDependency, whole.clone(), lack));
        }

        if let Descriptor::Table(table) = object {
            for key in table.foreign_keys.iter().filter(|key| table.acts_by(key)) {
                let own = || name(Address::new(CONSTRAINT, key.oid));
                let lacks = key_lacks(catalog, table, key).into_iter();
                found.extend(lacks.map(|lack| (Problem::DanglingDependency, own(), lack)));
            }
            found.extend(mismatched_indexes(catalog, table));
        }
        for (problem, object, detail) in found {
            self.report.add(problem, Some(&object), || detail);
        }
    }

    /// Says so if an object or column does not exist.
    fn lack(&self, graph: &Graph, needed: Address) -> Option<String> {
        let Address { class, oid, part } = needed;
        let exists = match self.view.catalog.object_with(oid) {
            Some(Descriptor::Table(table)) if class == RELATION && part > 0 => {
                let is_there = table.visible_columns().any(|column| column.attnum == part);
                return (!is_there)
                    .then(|| format!("column {part} of table {} does not exist", table.name));
            }
            Some(_) => true,
            // `public` has a low OID, and can be dropped.
            None if class == SCHEMA => oid == 0,
            None if [COLLATION, CONFIGURATION, DICTIONARY].contains(&class) => {
                oid <= BUILT_IN_MAX || describe(&self.view, graph, needed).is_some()
            }
            None => oid <= BUILT_IN_MAX,
        };
        (!exists).then(|| format!("{} {oid} does not exist", class_word(class)))
    }
}

fn class_word(class: Oid) -> &'static str {
    match class {
        RELATION => "relation",
        SCHEMA => "schema",
        CONSTRAINT => "constraint",
        COLLATION => "collation",
        depend::TYPE => "type",
        depend::FUNCTION => "function",
        depend::OPERATOR => "operator",
        depend::EXTENSION => "extension",
        depend::PUBLICATION => "publication",
        _ => "object",
    }
}

/// The copy of a foreign key for a partition is dropped by the name of the key itself.
fn declared(object: &Descriptor, mut part: Address) -> Address {
    let Descriptor::Table(table) = object else { return part };
    let is_copy = |key: &&ForeignKey| table.is_copy_for_partition(key);
    while let Some(copy) = table.foreign_keys.iter().filter(is_copy).find(|key| key.oid == part.oid)
    {
        part.oid = copy.parent;
    }
    part
}

/// What a foreign key needs in order to act: its table, a unique key there, and a copy for each partition.
fn key_lacks(catalog: &CatalogSnapshot, table: &Table, key: &ForeignKey) -> Vec<String> {
    let Some(parent) = catalog.table(key.references) else {
        return vec![format!("relation {} does not exist", key.references)];
    };
    let mut lacks = Vec::new();
    if key.parent == 0 && !parent.indexes.iter().any(|index| index.serves(key)) {
        lacks.push(format!("table {} has no unique key on the referenced columns", parent.name));
    }

    let copies = || table.foreign_keys.iter().filter(|copy| copy.parent == key.oid);
    let partitions = parent.children.iter().filter(|_| parent.is_partitioned());
    for partition in partitions.filter_map(|oid| catalog.table(*oid)) {
        if partition.parents.contains(&parent.oid)
            && !copies().any(|copy| copy.references == partition.oid)
        {
            lacks.push(format!("partition {} is not covered", partition.name));
        }
    }
    for former in copies().filter_map(|copy| catalog.table(copy.references)) {
        if !former.parents.contains(&parent.oid) {
            lacks
                .push(format!("table {} is no longer a partition of {}", former.name, parent.name));
        }
    }
    lacks
}

/// The indexes of a partition that let in what the index above them forbids.
fn mismatched_indexes(catalog: &CatalogSnapshot, table: &Table) -> Vec<Finding> {
    let finding = |index: &catalog::Index| {
        let (_, above) = catalog.index(index.parent)?;
        (above.is_unique && above.nulls_not_distinct != index.nulls_not_distinct).then(|| {
            let detail = format!("index {} differs in NULLS NOT DISTINCT", above.name);
            (Problem::MismatchedIndex, index.name.clone(), detail)
        })
    };
    table.indexes.iter().filter_map(finding).collect()
}

pub(super) fn has_lost_schema(catalog: &CatalogSnapshot, object: &Descriptor) -> bool {
    let schema = object.header().schema;
    schema != 0 && catalog.schema(schema).is_none()
}

/// Only its schema says which database an object is in. For a lost one, what its objects are tied to may tell.
pub(super) fn database_by_ties(catalog: &CatalogSnapshot, schema: Oid) -> Option<Oid> {
    let members = catalog.referencing(schema).filter(|object| object.header().schema == schema);
    let mut tied = members.flat_map(|member| {
        let needed = member.references().into_iter().filter_map(|oid| catalog.object_with(oid));
        needed.chain(catalog.referencing(member.oid()))
    });
    tied.find_map(|object| catalog.database_of(object))
}

pub(super) fn is_lost_role(catalog: &CatalogSnapshot, role: Oid) -> bool {
    role > BUILT_IN_MAX && catalog.role(role).is_none()
}

/// The roles that own an object, or that its privileges and policies name.
pub(super) fn roles_of(object: &Descriptor) -> impl Iterator<Item = Oid> {
    let (header, mut targets) = (object.header(), Vec::new());
    let mut items: Vec<&AclItem> = header.acl.iter().flatten().collect();
    match object {
        Descriptor::Table(table) => {
            items.extend(table.visible_columns().flat_map(|own| own.acl.iter().flatten()));
            targets.extend(table.policies.iter().flat_map(|policy| &policy.roles));
            targets.extend(table.statistics.iter().map(|own| &own.owner));
        }
        Descriptor::View(view) => {
            items.extend(view.columns.iter().flat_map(|own| own.acl.iter().flatten()));
        }
        _ => {}
    }

    let named = items.into_iter().flat_map(|item| [item.grantee, item.grantor]);
    named.chain(targets).chain(owner_of(object))
}
