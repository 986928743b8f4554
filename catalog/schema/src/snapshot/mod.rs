//! The catalog in memory: one immutable value, shared by all sessions of a process until a newer
//! one takes its place. A transaction that has changed the catalog sees a private one. The next
//! value is made from the last one by its changes, and shares the rest with it ([`Map`]).

mod foreign;
mod partitions;
mod tablespaces;
mod versions;

pub use versions::{SystemObjects, split_stored_path, stored_path};

use crate::descriptor::{
    Cast, Database, DbRoleSetting, Descriptor, EventTrigger, Extension, Function, Index, Object,
    Oid, Operator, Publication, Role, SYSTEM, Schema, Sequence, Table, TableKind, TypeBody, View,
};
use crate::fence::{Fence, FenceOwner, is_in_the_way};
use crate::map::Map;
use crate::names::{Name, NameKind};
use crate::stored_hint::StoredHint;
use crate::table_lock::TableLock;
use std::cmp::Ordering as Order;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The schema of built-in types and functions, part of every search path.
pub const PG_CATALOG: Oid = 11;
/// The schema in which PostgreSQL keeps long values; here it is empty.
pub const PG_TOAST: Oid = 99;
/// `information_schema`.
pub const INFORMATION_SCHEMA: Oid = 13_000;
/// The schema of the cluster's own views.
pub const SHARDDB: Oid = 13_001;
/// Schema `public` of the database `postgres`.
pub const PUBLIC: Oid = 2200;
/// The database that exists from the start.
pub const POSTGRES_DATABASE: Oid = 5;
/// The superuser that exists from the start.
pub const POSTGRES_ROLE: Oid = 10;

/// The whole catalog as of one version.
#[derive(Clone, Debug, Default)]
pub struct CatalogSnapshot {
    id: u64,
    base_id: u64,
    surroundings: u64,
    objects: Map<Oid, Descriptor>,
    fences: Map<Oid, Vec<Fence>>,
    /// Tables, views, sequences and indexes by schema and name.
    relations: Map<(Oid, Arc<str>), Relation>,
    /// Every other name, with the object that has it.
    names: Map<Name, Oid>,
    /// `(part, the object that it is a part of)`: indexes, constraints, defaults, row types.
    parts: Map<Oid, Oid>,
    /// The tables of storage ids.
    storage: Map<u32, Oid>,
    /// `(object, another one that refers to it)`.
    references: Map<(Oid, Oid), ()>,
    /// `(table, one with a foreign key to it)`.
    foreign_keys: Map<(Oid, Oid), ()>,
    /// See [`CatalogSnapshot::partition_generation`].
    generations: Map<Oid, u64>,
    /// The objects again, by [`Object::CLASS`] and OID.
    classes: Map<(Oid, Oid), Descriptor>,
    /// `(name of a constraint, its table or domain)`.
    constraints: Map<(Arc<str>, Oid), ()>,
    /// `(type that is not built in, table with a column of it)`.
    column_types: Map<(Oid, Oid), ()>,
    /// See [`CatalogSnapshot::unnoted`].
    unnoted: Map<Oid, ()>,
    versions: versions::Versions,
    pub(crate) role_cache: crate::membership::SharedRoleCache,
}

static NEXT_ID: AtomicU64 = AtomicU64::new(1);

impl CatalogSnapshot {
    /// Indexes these objects.
    pub fn new(objects: impl IntoIterator<Item = Descriptor>) -> CatalogSnapshot {
        let mut snapshot = CatalogSnapshot::default();
        objects.into_iter().for_each(|object| snapshot.add(object));
        snapshot.renew();

        // A committed catalog stands on itself, not on another one.
        snapshot.base_id = snapshot.id;
        snapshot.surroundings = snapshot.id;
        snapshot
    }

    /// Unlike any other snapshot's of this process: plans made under one id are right as long as
    /// a session's snapshot has the same.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The id of the committed snapshot that this one stands on: its own, or the one to which a
    /// transaction's changes were added.
    pub fn base_id(&self) -> u64 {
        self.base_id
    }

    /// True for what a single transaction or session sees, and no other.
    pub fn is_private(&self) -> bool {
        self.id != self.base_id
    }

    /// Changes with everything that any statement may rest on without naming it as a relation:
    /// types, functions, the names of schemas.
    pub fn surroundings(&self) -> u64 {
        self.surroundings
    }

    /// Another session that keeps this lock on the table out.
    pub fn in_the_way(&self, table: Oid, wanted: Fence) -> Option<FenceOwner> {
        self.in_the_way_of(table, wanted, &[])
    }

    /// The same for a transaction that uses the table already, under these locks. It goes before those
    /// that wait for it.
    pub fn in_the_way_of(
        &self,
        table: Oid,
        wanted: Fence,
        held: &[TableLock],
    ) -> Option<FenceOwner> {
        // The owners of such fences wait for this transaction. To wait for them too would be a deadlock.
        let waits = |fence: &&Fence| held.iter().any(|held| held.conflicts(fence.lock));
        let mut fences = self.fences.get(&table)?.iter().filter(|fence| !waits(fence));
        fences.find(|fence| is_in_the_way(fence, wanted)).map(|fence| fence.owner)
    }

    /// All fences.
    pub fn fences(&self) -> &Map<Oid, Vec<Fence>> {
        &self.fences
    }

    /// Every object, by OID.
    pub fn objects(&self) -> impl Iterator<Item = &Descriptor> {
        self.objects.iter().map(|(_, object)| object)
    }

    /// Any object.
    pub fn object(&self, oid: Oid) -> Option<&Descriptor> {
        self.objects.get(&oid)
    }

    /// The object with this OID, or with a part that has it: an index, a constraint, a default.
    pub fn object_with(&self, oid: Oid) -> Option<&Descriptor> {
        let own = self.object(oid).or_else(|| self.object(*self.parts.get(&oid)?));
        own.or_else(|| self.versions.relation_with_type(oid))
    }

    /// An object of one kind.
    pub fn get<T: Object>(&self, oid: Oid) -> Option<&Arc<T>> {
        T::of(self.objects.get(&oid)?)
    }

    /// All objects of one kind, by OID.
    pub fn all<T: Object + 'static>(&self) -> impl Iterator<Item = &Arc<T>> {
        let entries = self.classes.from(|(class, _)| class.cmp(&T::CLASS));
        let entries = entries.take_while(|((class, _), _)| *class == T::CLASS);
        entries.filter_map(|(_, object)| T::of(object))
    }

    /// The database that an object is, or belongs to. `None` for roles and other objects of the whole cluster.
    pub fn database_of(&self, object: &Descriptor) -> Option<Oid> {
        let database = match object {
            Descriptor::Database(database) => database.oid,
            Descriptor::Schema(schema) => schema.database,
            Descriptor::DbRoleSetting(setting) => setting.database,
            Descriptor::Extension(extension) => extension.database,
            Descriptor::Cast(cast) => cast.database,
            Descriptor::EventTrigger(trigger) => trigger.database,
            Descriptor::Publication(publication) => publication.database,
            Descriptor::Subscription(subscription) => subscription.database,
            Descriptor::ForeignWrapper(wrapper) => wrapper.database,
            Descriptor::ForeignServer(server) => server.database,
            Descriptor::UserMapping(mapping) => mapping.database,
            Descriptor::PublishedTable(own) => self.get::<Publication>(own.publication)?.database,
            Descriptor::PublishedSchema(own) => self.get::<Publication>(own.publication)?.database,
            // All others are in a schema, or in no database.
            other => self.schema(other.header().schema)?.database,
        };
        (database != 0).then_some(database)
    }

    /// Objects of users whose headers do not tell what they need: an older version has made them.
    pub fn unnoted(&self) -> impl Iterator<Item = &Descriptor> {
        self.unnoted.iter().filter_map(|(oid, ())| self.object(*oid))
    }

    /// Objects that an earlier snapshot has not, or has in another version, by OID.
    pub fn changed_since<'a>(
        &'a self,
        earlier: &'a CatalogSnapshot,
    ) -> impl Iterator<Item = &'a Descriptor> {
        let is_same =
            |a: &Descriptor, b: &Descriptor| std::ptr::eq(a.header(), b.header()) || a == b;
        let unshared = self.objects.unshared(&earlier.objects);
        unshared.filter_map(move |(_, now, before)| {
            now.filter(|now| !before.is_some_and(|before| is_same(now, before)))
        })
    }

    /// Tables and domains with a constraint of this name, in whatever schema, by OID.
    pub fn with_constraint<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Descriptor> {
        let entries = self.constraints.from(|(other, _)| (**other).cmp(name));
        let entries = entries.take_while(move |((other, _), ())| **other == *name);
        entries.filter_map(|((_, owner), ())| self.object(*owner))
    }

    /// Tables with a column whose type is not built in and passes a test, by OID.
    pub fn tables_with_column(&self, is_meant: impl Fn(Oid) -> bool) -> Vec<&Arc<Table>> {
        let mut tables = Vec::new();

        // Each type is tested once, however many tables have it.
        let behind = |last: Oid| self.column_types.from(|(ty, _)| ty.cmp(&last).then(Order::Less));
        let mut last = 0;
        while let Some(&((ty, _), ())) = behind(last).next() {
            if is_meant(ty) {
                let entries = behind(last).take_while(|((other, _), ())| *other == ty);
                tables.extend(entries.filter_map(|((_, table), ())| self.table(*table)));
            }
            last = ty;
        }

        tables.sort_unstable_by_key(|table| table.oid);
        tables.dedup_by_key(|table| table.oid);
        tables
    }

    /// Objects that refer to an object, by OID: views over a table, tables with a foreign key to
    /// it, the sequences of its columns.
    pub fn referencing(&self, oid: Oid) -> impl Iterator<Item = &Descriptor> {
        let entries = self.references.from(move |(to, _)| to.cmp(&oid));
        let entries = entries.take_while(move |((to, _), ())| *to == oid);
        entries.filter_map(|((_, from), ())| self.object(*from))
    }

    /// Tables with a foreign key to a table, by OID.
    pub fn referencing_tables(&self, oid: Oid) -> impl Iterator<Item = &Arc<Table>> {
        let entries = self.foreign_keys.from(move |(to, _)| to.cmp(&oid));
        let entries = entries.take_while(move |((to, _), ())| *to == oid);
        entries.filter_map(|((_, from), ())| self.table(*from))
    }

    /// A table (virtual ones included).
    pub fn table(&self, oid: Oid) -> Option<&Arc<Table>> {
        self.get(oid)
    }

    /// The table whose data lies under this storage id: whose is a key?
    pub fn table_by_storage(&self, storage_id: u32) -> Option<&Arc<Table>> {
        self.table(*self.storage.get(&storage_id)?)
    }

    /// The table with this storage, or else with the next higher one.
    pub fn table_from_storage(&self, first: u32) -> Option<&Arc<Table>> {
        self.table(self.storage.from(|id| id.cmp(&first)).next()?.1)
    }

    /// All tables, virtual ones included.
    pub fn tables(&self) -> impl Iterator<Item = &Arc<Table>> {
        self.all()
    }

    /// An index and its table.
    pub fn index(&self, oid: Oid) -> Option<(&Arc<Table>, &Index)> {
        // Constraints and defaults are parts too. The next step finds no index for them.
        let table = self.table(*self.parts.get(&oid)?)?;
        table.index_by_oid(oid).map(|index| (table, index))
    }

    /// A view.
    pub fn view(&self, oid: Oid) -> Option<&Arc<View>> {
        self.get(oid)
    }

    /// A sequence.
    pub fn sequence(&self, oid: Oid) -> Option<&Arc<Sequence>> {
        self.get(oid)
    }

    /// A schema.
    pub fn schema(&self, oid: Oid) -> Option<&Arc<Schema>> {
        self.get(oid)
    }

    /// True for a temporary schema, and for what is in one.
    pub fn is_temporary(&self, object: &Descriptor) -> bool {
        let schema = self.schema(object.oid()).or(self.schema(object.header().schema));
        schema.is_some_and(|schema| schema.name.starts_with("pg_temp_"))
    }

    /// The name of a session's temporary schema.
    pub fn temporary_schema_name(node: u64, process_id: i64) -> String {
        format!("pg_temp_{node}_{process_id}")
    }

    /// The node and the process id in such a name.
    pub fn temporary_schema_session(name: &str) -> Option<(u64, i64)> {
        let (node, process_id) = name.strip_prefix("pg_temp_")?.split_once('_')?;
        node.parse().ok().zip(process_id.parse().ok())
    }

    /// A database.
    pub fn database(&self, oid: Oid) -> Option<&Arc<Database>> {
        self.get(oid)
    }

    /// All databases.
    pub fn databases(&self) -> impl Iterator<Item = &Arc<Database>> {
        self.names_of(NameKind::Database).filter_map(|(_, oid)| self.database(*oid))
    }

    /// A role.
    pub fn role(&self, oid: Oid) -> Option<&Arc<Role>> {
        self.get(oid)
    }

    /// All roles.
    pub fn roles(&self) -> impl Iterator<Item = &Arc<Role>> {
        self.names_of(NameKind::Role).filter_map(|(_, oid)| self.role(*oid))
    }
}

// Tables, views, sequences and indexes share their names.

/// A name of the namespace that tables, views, sequences and indexes share.
#[derive(Clone, Debug, PartialEq)]
pub enum Relation {
    Table(Arc<Table>),
    View(Arc<View>),
    Sequence(Arc<Sequence>),
    /// An index, with its table.
    Index(Arc<Table>, Oid),
}

impl Relation {
    /// A table, view or sequence as a relation.
    pub fn of(object: &Descriptor) -> Option<Relation> {
        match object {
            Descriptor::Table(table) => Some(Relation::Table(table.clone())),
            Descriptor::View(view) => Some(Relation::View(view.clone())),
            Descriptor::Sequence(sequence) => Some(Relation::Sequence(sequence.clone())),
            _ => None,
        }
    }

    /// Its OID.
    pub fn oid(&self) -> Oid {
        match self {
            Relation::Table(t) => t.oid,
            Relation::View(v) => v.oid,
            Relation::Sequence(s) => s.oid,
            Relation::Index(_, oid) => *oid,
        }
    }

    /// The schema it is in.
    pub fn schema(&self) -> Oid {
        match self {
            Relation::Table(t) | Relation::Index(t, _) => t.schema,
            Relation::View(v) => v.schema,
            Relation::Sequence(s) => s.schema,
        }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        match self {
            Relation::Table(t) => &t.name,
            Relation::View(v) => &v.name,
            Relation::Sequence(s) => &s.name,
            Relation::Index(t, oid) => t.index_by_oid(*oid).map_or("", |i| &i.name),
        }
    }
}

// Finds objects by their names.

impl CatalogSnapshot {
    /// The object that has a name: of a database, schema, role or type. A table or view has the
    /// name of its row type.
    pub fn named(&self, kind: NameKind, parent: Oid, name: &str) -> Option<Oid> {
        let wanted = (kind, parent, name);
        self.names.find(|other| (other.kind, other.parent, &*other.name).cmp(&wanted)).copied()
    }

    /// A function or procedure.
    pub fn function(&self, oid: Oid) -> Option<&Arc<Function>> {
        self.get(oid)
    }

    /// Functions and procedures of one name.
    pub fn functions_named(&self, schema: Oid, name: &str) -> impl Iterator<Item = &Arc<Function>> {
        // Functions of one name differ in the types of their arguments, and lie side by side.
        let order = move |other: &Name| -> Order {
            (other.kind, other.parent, &*other.name).cmp(&(NameKind::Function, schema, name))
        };
        let entries = self.names.from(order).take_while(move |(other, _)| order(other).is_eq());
        entries.filter_map(|(_, oid)| self.function(*oid))
    }

    /// Operators of users with this symbol.
    pub fn operators_named(
        &self,
        schema: Oid,
        symbol: &str,
    ) -> impl Iterator<Item = &Arc<Operator>> {
        let order = move |other: &Name| -> Order {
            (other.kind, other.parent, &*other.name).cmp(&(NameKind::Operator, schema, symbol))
        };
        let entries = self.names.from(order).take_while(move |(other, _)| order(other).is_eq());
        entries.filter_map(|(_, oid)| self.get(*oid))
    }

    /// A cast that a user has made.
    pub fn cast(&self, database: Oid, source: Oid, target: Oid) -> Option<&Arc<Cast>> {
        let wanted = (NameKind::Cast, database, [source, target]);
        let order = |other: &Name| {
            (other.kind, other.parent, &*other.arguments).cmp(&(wanted.0, wanted.1, &wanted.2))
        };
        self.get(*self.names.find(order)?)
    }

    /// The files of an extension in plain SQL.
    pub fn stored_extension(&self, name: &str) -> Option<&Arc<crate::StoredExtension>> {
        self.get(self.named(NameKind::StoredExtension, 0, name)?)
    }

    /// The objects that belong to an extension.
    pub fn extension_members(&self, extension: Oid) -> impl Iterator<Item = &Descriptor> {
        self.referencing(extension).filter(move |own| own.header().extension() == Some(extension))
    }

    /// An extension of a database.
    pub fn extension(&self, database: Oid, name: &str) -> Option<&Arc<Extension>> {
        self.get(self.named(NameKind::Extension, database, name)?)
    }

    /// The event triggers of a database, by name.
    pub fn event_triggers(&self, database: Oid) -> impl Iterator<Item = &Arc<EventTrigger>> {
        // The names are sorted, and PostgreSQL runs event triggers in that order.
        let order = move |other: &Name| -> Order {
            (other.kind, other.parent).cmp(&(NameKind::EventTrigger, database))
        };
        let entries = self.names.from(order).take_while(move |(other, _)| order(other).is_eq());
        entries.filter_map(|(_, oid)| self.get(*oid))
    }

    /// A schema of a database by name; the built-in ones are found in every database.
    pub fn schema_named(&self, database: Oid, name: &str) -> Option<&Arc<Schema>> {
        // `pg_catalog` and the other built-in schemas belong to database 0.
        let own = self.named(NameKind::Schema, database, name);
        self.schema(own.or_else(|| self.named(NameKind::Schema, 0, name))?)
    }

    /// The schemas of a database, the built-in ones included.
    pub fn schemas(&self, database: Oid) -> impl Iterator<Item = &Arc<Schema>> {
        self.names_of(NameKind::Schema)
            .filter(move |(name, _)| name.parent == database || name.parent == 0)
            .filter_map(|(_, oid)| self.schema(*oid))
    }

    /// A database by name.
    pub fn database_named(&self, name: &str) -> Option<&Arc<Database>> {
        self.database(self.named(NameKind::Database, 0, name)?)
    }

    /// A role by name.
    pub fn role_named(&self, name: &str) -> Option<&Arc<Role>> {
        self.role(self.named(NameKind::Role, 0, name)?)
    }

    /// A relation of one schema by name.
    pub fn relation(&self, schema: Oid, name: &str) -> Option<&Relation> {
        self.relations.find(|(other, known)| (*other, &**known).cmp(&(schema, name)))
    }

    /// The first relation with this name on a search path.
    pub fn find_relation(&self, search_path: &[Oid], name: &str) -> Option<&Relation> {
        search_path.iter().find_map(|schema| self.relation(*schema, name))
    }

    /// All relations of a schema, by name.
    pub fn relations(&self, schema: Oid) -> impl Iterator<Item = &Relation> {
        let entries = self.relations.from(move |(other, _)| other.cmp(&schema));
        let entries = entries.take_while(move |((other, _), _)| *other == schema);
        entries.map(|(_, relation)| relation)
    }

    /// How many relations there are, indexes included.
    pub fn relation_count(&self) -> usize {
        self.relations.len()
    }

    /// Any relation by OID.
    pub fn relation_by_oid(&self, oid: Oid) -> Option<Relation> {
        match self.objects.get(&oid) {
            Some(object) => Relation::of(object),
            None => self.index(oid).map(|(table, _)| Relation::Index(table.clone(), oid)),
        }
    }

    /// The settings with which sessions of all roles begin in a database, those that count most
    /// last. What is said of a role is in its descriptor.
    pub fn db_role_settings(&self, database: Oid) -> impl Iterator<Item = &Arc<DbRoleSetting>> {
        // ALTER SYSTEM, then ALTER ROLE ALL, then a standby's own, then ALTER DATABASE.
        let places = [(0, SYSTEM), (0, 0), (0, DbRoleSetting::OF_STANDBY), (database, 0)];
        places.into_iter().filter_map(|(database, role)| self.db_role_setting(database, role))
    }

    /// Settings for sessions of one database and one role; 0 stands for all.
    pub fn db_role_setting(&self, database: Oid, role: Oid) -> Option<&Arc<DbRoleSetting>> {
        self.get(self.named(NameKind::DbRoleSetting, database, &role.to_string())?)
    }

    fn names_of(&self, kind: NameKind) -> impl Iterator<Item = &(Name, Oid)> {
        let entries = self.names.from(move |name| name.kind.cmp(&kind));
        entries.take_while(move |(name, _)| name.kind == kind)
    }
}

// The next snapshot, made out of the last one and the objects that have changed.

impl CatalogSnapshot {
    /// The committed snapshot that follows this one: some objects replaced (`Some`) or gone
    /// (`None`).
    pub fn next<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a Oid, &'a Option<Descriptor>)>,
    ) -> CatalogSnapshot {
        let mut next = self.with_changes(changes);
        next.base_id = next.id;
        next.aligned()
    }

    /// What a transaction sees that has changed some objects (`Some`) and dropped others (`None`).
    pub fn with_changes<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a Oid, &'a Option<Descriptor>)>,
    ) -> CatalogSnapshot {
        let mut next = self.clone();

        let changes: Vec<_> = changes.into_iter().collect();
        let is_around = |(oid, new): &(&Oid, &Option<Descriptor>)| {
            concerns_all(self.object(**oid), Option::as_ref(new))
        };

        // Plans that use none of the changed relations stay valid otherwise.
        if changes.iter().any(is_around) {
            next.surroundings = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        }

        next.apply(&changes);
        if let Some(twin) = next.versions.twin_mut() {
            twin.apply(&changes);
        }
        next.renew();
        next.aligned()
    }

    fn apply(&mut self, changes: &[(&Oid, &Option<Descriptor>)]) {
        let mut rest = changes.to_vec();
        rest.retain(|(_, new)| !Option::as_ref(new).is_some_and(|new| self.replace_in_place(new)));

        // Two passes: a name may move from one object to another.
        rest.iter().for_each(|(oid, _)| self.remove(**oid));
        rest.iter().filter_map(|(_, object)| (*object).clone()).for_each(|o| self.add(o));
    }

    /// Replaces a table if that changes no key of the maps, most of which then stay shared.
    fn replace_in_place(&mut self, object: &Descriptor) -> bool {
        let (Descriptor::Table(new), Some(known @ Descriptor::Table(old))) =
            (object, self.object(object.oid()))
        else {
            return false;
        };
        let facts = |own: &Table| (own.storage_id, own.kind, own.header.notes_needs);
        let is_alike = [old, new].iter().all(|own| !own.is_partition() && !own.is_partitioned())
            && facts(old) == facts(new)
            && old.foreign_keys == new.foreign_keys
            && column_types(old).eq(column_types(new))
            && constraint_names(known) == constraint_names(object)
            && known.parts() == object.parts()
            && known.references() == object.references()
            && known.names() == object.names();
        if !is_alike {
            return false;
        }

        self.name(Relation::Table(new.clone()));
        new.all_indexes().for_each(|index| self.name(Relation::Index(new.clone(), index.oid)));
        self.classes.insert((object.class(), new.oid), object.clone());
        self.objects.insert(new.oid, object.clone());
        true
    }

    /// True when two snapshots are known to differ in their fences at most.
    pub fn shares_objects(&self, other: &CatalogSnapshot) -> bool {
        self.objects.is_copy_of(&other.objects)
    }

    /// A transaction's snapshot on top of another committed one, which [shares the
    /// objects](CatalogSnapshot::shares_objects) of the one that it stands on.
    pub fn rebased(&self, committed: &CatalogSnapshot) -> CatalogSnapshot {
        let fences = committed.fences.clone();
        let mut next = CatalogSnapshot { base_id: committed.base_id, fences, ..self.clone() };
        next.renew();
        next.aligned()
    }

    /// With the fences that stand.
    pub fn with_fences(mut self, fences: Map<Oid, Vec<Fence>>) -> CatalogSnapshot {
        self.fences = fences;
        self.aligned()
    }

    fn renew(&mut self) {
        self.id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
    }

    fn invalidate_roles(&mut self, changed: &Descriptor) {
        if matches!(changed, Descriptor::Role(_)) {
            self.role_cache = Arc::default();
        }
    }

    fn add(&mut self, object: Descriptor) {
        self.invalidate_roles(&object);
        let oid = object.oid();
        for name in object.names() {
            // Relations are kept by name, with the relation itself.
            if name.kind != NameKind::Relation {
                self.names.insert(name, oid);
            }
        }

        // DROP asks for the objects that need this one, and must not read the whole catalog for it.
        for other in object.references() {
            self.references.insert((other, oid), ());
        }
        for part in object.parts() {
            self.parts.insert(part, oid);
        }
        for name in constraint_names(&object) {
            self.constraints.insert((name.as_str().into(), oid), ());
        }

        // PostgreSQL's own relations need nothing that users make, and nothing of what they need is
        // ever dropped.
        if !object.header().notes_needs && oid > types::BUILT_IN_MAX {
            self.unnoted.insert(oid, ());
        }

        if let Some(relation) = Relation::of(&object) {
            self.name(relation);
        }
        if let Descriptor::Table(table) = &object {
            // No keys belong to a virtual table.
            if table.kind != TableKind::Virtual {
                self.storage.insert(table.storage_id, oid);
            }
            for index in table.all_indexes() {
                self.name(Relation::Index(table.clone(), index.oid));
            }
            column_types(table).for_each(|ty| self.column_types.insert((ty, oid), ()));
            for key in &table.foreign_keys {
                self.foreign_keys.insert((key.references, oid), ());
            }
            self.renew_generations(table);
        }
        self.classes.insert((object.class(), oid), object.clone());
        self.objects.insert(oid, object);
    }

    fn remove(&mut self, oid: Oid) {
        let Some(object) = self.objects.remove(&oid) else { return };
        self.invalidate_roles(&object);

        // All that `add` has entered must go, or the names would stay taken.
        for name in object.names() {
            match name.kind {
                NameKind::Relation => drop(self.relations.remove(&(name.parent, name.name))),
                _ => drop(self.names.remove(&name)),
            }
        }
        for other in object.references() {
            self.references.remove(&(other, oid));
        }
        for part in object.parts() {
            self.parts.remove(&part);
        }
        for name in constraint_names(&object) {
            self.constraints.remove(&(name.as_str().into(), oid));
        }
        self.unnoted.remove(&oid);
        self.classes.remove(&(object.class(), oid));

        if let Descriptor::Table(table) = &object {
            self.renew_generations(table);
            self.generations.remove(&oid);
            for key in &table.foreign_keys {
                self.foreign_keys.remove(&(key.references, oid));
            }
            self.storage.remove(&table.storage_id);
            for ty in column_types(table) {
                self.column_types.remove(&(ty, oid));
            }
        }
    }

    fn name(&mut self, relation: Relation) {
        self.relations.insert((relation.schema(), relation.name().into()), relation);
    }
}

fn constraint_names(object: &Descriptor) -> Vec<&String> {
    match object {
        Descriptor::Table(table) => {
            let indexes = table.all_indexes().filter(|index| index.is_constraint);
            let triggers = table.triggers.iter().filter(|trigger| trigger.constraint != 0);

            let names = indexes.map(|index| &index.name).chain(triggers.map(|t| &t.name));
            let names = names.chain(table.checks.iter().map(|check| &check.name));
            let names = names.chain(
                table.columns.iter().map(|own| &own.not_null.name).filter(|name| !name.is_empty()),
            );
            names.chain(table.foreign_keys.iter().map(|key| &key.name)).collect()
        }
        Descriptor::Type(ty) if let TypeBody::Domain(body) = &ty.body => {
            let not_null = Some(&body.not_null.name).filter(|name| !name.is_empty());
            body.checks.iter().map(|check| &check.name).chain(not_null).collect()
        }
        _ => Vec::new(),
    }
}

/// The types of a table's columns that are not built in.
fn column_types(table: &Table) -> impl Iterator<Item = Oid> {
    table.stored_columns().map(|column| column.ty.oid).filter(|ty| *ty > types::BUILT_IN_MAX)
}

/// True for a change that may matter to any statement. A new schema, role or database does not: no
/// statement has used it yet. What is in a dropped one is dropped itself.
fn concerns_all(old: Option<&Descriptor>, new: Option<&Descriptor>) -> bool {
    // Plans note the relations that they use. Of settings, only hints matter to them.
    match old.or(new) {
        Some(Descriptor::DbRoleSetting(_)) => StoredHint::all_in(old) != StoredHint::all_in(new),
        Some(
            Descriptor::Table(_)
            | Descriptor::View(_)
            | Descriptor::Sequence(_)
            | Descriptor::EventTrigger(_)
            | Descriptor::Subscription(_)
            | Descriptor::StoredExtension(_)
            | Descriptor::Extension(_),
        )
        | None => false,
        Some(Descriptor::Schema(_) | Descriptor::Role(_) | Descriptor::Database(_)) => {
            old.is_some() && new.is_some()
        }
        Some(_) => true,
    }
}

#[cfg(test)]
mod tests;
