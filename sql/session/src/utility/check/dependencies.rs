//! Reports the [rules of the catalog](catalog::validate) that its objects break. Earlier releases did not validate their
//! commits, so concurrent DDL could leave an object without its table, key, type, function, schema or role.

use super::Check;
use super::report::Problem;
use crate::access::word;
use crate::depend::{Address, Edge, Graph, describe, needs};
use catalog::validate::{Invariant, Violation, violations};
use catalog::{CatalogSnapshot, Descriptor, ForeignKey, Oid};
use std::collections::BTreeSet;

impl Check {
    /// Checks the objects of the database but for its tables, and those that have lost their schema.
    pub(super) fn other_objects(&mut self) {
        let view = self.view.clone();
        let (catalog, database) = (&view.catalog, view.shared.database);
        for object in catalog.objects() {
            let is_temporary = catalog
                .schema(object.header().schema)
                .is_some_and(|schema| schema.name.starts_with("pg_temp_"));
            let is_checked = match catalog.lacks_schema_of(object) {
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

    /// Reports what is wrong with an object or one of its parts.
    pub(super) fn dependencies(&mut self, object: &Descriptor) {
        let (catalog, graph) = (&self.view.catalog, Graph::new(&self.view.catalog));

        // An old object has not noted its needs, and none notes those of its own columns.
        let (edges, mut noted) = (graph.edges(object), object.clone());
        noted.header_mut().dependencies = match object {
            Descriptor::Function(_) => needs(catalog, object),
            _ => edges.iter().map(|edge| edge.noted_by(object)).collect(),
        };

        let name = |violation: &Violation| {
            let is_meant = |edge: &&Edge| {
                let needed = edge.noted_by(object);
                (needed.part, needed.part_column) == (violation.part, violation.column)
            };
            let part = edges.iter().find(is_meant).map(|edge| declared(object, edge.dependent));
            let part = part.filter(|part| graph.owner(*part).is_some() || part.part != 0);
            let described = part.and_then(|part| describe(&self.view, &graph, part));
            described.unwrap_or_else(|| format!("{} {}", word(object), object.name()))
        };
        let finding = |violation: Violation| {
            let problem = problem(violation.rule);
            let index =
                catalog.index(violation.part).filter(|_| problem != Problem::DanglingDependency);
            let name = index.map_or_else(|| name(&violation), |(_, index)| index.name.clone());
            (problem, name, violation.detail)
        };

        let found: BTreeSet<_> = violations(catalog, &noted).into_iter().map(finding).collect();
        for (problem, object, detail) in found {
            self.report.add(problem, Some(&object), || detail);
        }
    }
}

fn problem(rule: Invariant) -> Problem {
    match rule {
        Invariant::DependencyExists
        | Invariant::ForeignKeyHasIndex
        | Invariant::ForeignKeyCoversPartitions => Problem::DanglingDependency,
        Invariant::IndexIsInherited => Problem::MismatchedIndex,
        _ => Problem::InvalidDefinition,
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

/// Only its schema says which database an object is in. For a lost one, what its objects are tied to may tell.
pub(super) fn database_by_ties(catalog: &CatalogSnapshot, schema: Oid) -> Option<Oid> {
    let members = catalog.referencing(schema).filter(|object| object.header().schema == schema);
    let mut tied = members.flat_map(|member| {
        let needed = member.references().into_iter().filter_map(|oid| catalog.object_with(oid));
        needed.chain(catalog.referencing(member.oid()))
    });
    tied.find_map(|object| catalog.database_of(object))
}
