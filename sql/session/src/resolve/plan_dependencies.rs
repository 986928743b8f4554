//! What a plan rests on: the relations that it found by name or by id, in the versions that they had.
//!
//! After a change of the catalog a plan goes on to be used if it would find the same again. Changes of
//! anything else than relations (schemas, types, functions) count against every plan:
//! [`CatalogSnapshot::surroundings`].

use crate::access::{PolicyReader, RequiredPrivileges};
use catalog::{CatalogSnapshot, Oid};
use parking_lot::Mutex;
use rustc_hash::FxHashSet;
use std::sync::Arc;

/// An object in one of its versions.
type Version = (Oid, u64);

/// A question to the catalog, with its answer.
#[derive(Debug, PartialEq, Eq, Hash)]
enum Dependency {
    /// The first relation with a name in these schemas.
    Name { schemas: Vec<Oid>, name: String, found: Option<Version> },
    /// An object by its id.
    Object { oid: Oid, version: Option<u64> },
    /// A partitioned table with all its partitions.
    Partitions { table: Oid, generation: Option<u64> },
    /// The tables with a foreign key to a table.
    Referencing { oid: Oid, found: Vec<Version> },
    /// What is known of a table's rows, by a number that changes with it.
    Statistics { table: Oid, mark: Option<u64> },
}

/// All questions that planning a statement has asked.
#[derive(Debug, Default)]
pub(crate) struct PlanDependencies {
    surroundings: u64,
    /// For whom it chose among policies.
    pub(crate) seen_by: Option<PolicyReader>,
    /// The privileges that have decided how calls were bound, and whether its role had them.
    pub(crate) rights: Vec<(RequiredPrivileges, bool)>,
    /// Whether `session_replication_role` was `replica` when rules were chosen.
    pub(crate) is_replica: Option<bool>,
    /// It holds the time of its making, as `'now'::timestamp` does, so it serves only who has made it.
    pub(crate) has_time_constant: bool,
    has_partitions: bool,
    list: FxHashSet<Dependency>,
    /// The objects of its template, if it is an instance of one.
    pub(crate) inherited: Vec<Oid>,
}

impl PlanDependencies {
    /// Would a plan find the same in this catalog? `mark` gives the one of a table's statistics.
    pub(crate) fn hold(
        &self,
        catalog: &CatalogSnapshot,
        mark: &dyn Fn(Oid) -> Option<u64>,
    ) -> bool {
        let holds = |found: &Dependency| match found {
            Dependency::Name { schemas, name, found } => by_name(catalog, schemas, name) == *found,
            Dependency::Object { oid, version } => version_of(catalog, *oid) == *version,
            Dependency::Referencing { oid, found } => referencing(catalog, *oid) == *found,
            Dependency::Partitions { table, generation } => {
                catalog.partition_generation(*table) == *generation
            }
            Dependency::Statistics { table, mark: known } => mark(*table) == *known,
        };
        self.surroundings == catalog.surroundings() && self.list.iter().all(holds)
    }

    /// The objects that it has found by name or by id. Some come twice.
    pub(crate) fn objects(&self) -> impl Iterator<Item = Oid> {
        let found = self.list.iter().filter_map(|found| match found {
            Dependency::Name { found: Some((oid, _)), .. }
            | Dependency::Object { oid, version: Some(_) } => Some(*oid),
            _ => None,
        });
        found.chain(self.inherited.iter().copied())
    }

    pub(crate) fn has_partitions(&self) -> bool {
        self.has_partitions
    }

    /// The statistics of a table that the plan was made with.
    pub(crate) fn statistics_mark(&self, of: Oid) -> Option<u64> {
        self.list.iter().find_map(|found| match found {
            Dependency::Statistics { table, mark } if *table == of => *mark,
            _ => None,
        })
    }
}

/// Notes the questions that go through a view of the catalog while a statement is planned.
#[derive(Clone, Default)]
pub(crate) struct Notes(Arc<Mutex<PlanDependencies>>);

impl Notes {
    /// For statements that are planned with this catalog.
    pub(crate) fn new(catalog: &CatalogSnapshot) -> Notes {
        let uses = PlanDependencies {
            surroundings: catalog.surroundings(),
            ..PlanDependencies::default()
        };
        Notes(Arc::new(Mutex::new(uses)))
    }

    /// What was noted.
    pub(crate) fn take(&self) -> PlanDependencies {
        std::mem::take(&mut *self.0.lock())
    }

    /// Policies were chosen for a role.
    pub(crate) fn policies(&self, reader: PolicyReader) {
        self.0.lock().seen_by = Some(reader);
    }

    /// The binder has asked for privileges.
    pub(crate) fn rights(&self, needs: RequiredPrivileges, is_permitted: bool) {
        let (mut uses, asked) = (self.0.lock(), (needs, is_permitted));
        if !uses.rights.contains(&asked) {
            uses.rights.push(asked);
        }
    }

    /// Rules were chosen.
    pub(crate) fn rules(&self, is_replica: bool) {
        self.0.lock().is_replica = Some(is_replica);
    }

    pub(crate) fn time_constant(&self) {
        self.0.lock().has_time_constant = true;
    }

    pub(crate) fn name(&self, catalog: &CatalogSnapshot, schemas: &[Oid], name: &str) {
        let found = by_name(catalog, schemas, name);
        self.add(Dependency::Name { schemas: schemas.to_vec(), name: name.to_owned(), found });
    }

    pub(crate) fn object(&self, catalog: &CatalogSnapshot, oid: Oid) {
        self.add(Dependency::Object { oid, version: version_of(catalog, oid) });
    }

    pub(crate) fn referencing(&self, catalog: &CatalogSnapshot, oid: Oid) {
        self.add(Dependency::Referencing { oid, found: referencing(catalog, oid) });
    }

    pub(crate) fn partitions(&self, table: Oid, generation: Option<u64>) {
        self.0.lock().has_partitions = true;
        self.add(Dependency::Partitions { table, generation });
    }

    pub(crate) fn has_partitions(&self) -> bool {
        self.0.lock().has_partitions
    }

    pub(crate) fn statistics(&self, table: Oid, mark: Option<u64>) {
        self.add(Dependency::Statistics { table, mark });
    }

    fn add(&self, found: Dependency) {
        self.0.lock().list.insert(found);
    }
}

fn by_name(catalog: &CatalogSnapshot, schemas: &[Oid], name: &str) -> Option<Version> {
    let found = catalog.find_relation(schemas, name)?.oid();
    Some((found, version_of(catalog, found)?))
}

/// The version of an object, or of the one that it is a part of.
fn version_of(catalog: &CatalogSnapshot, oid: Oid) -> Option<u64> {
    catalog.object_with(oid).map(|object| object.header().version)
}

fn referencing(catalog: &CatalogSnapshot, oid: Oid) -> Vec<Version> {
    catalog.referencing_tables(oid).map(|other| (other.oid, other.version)).collect()
}
