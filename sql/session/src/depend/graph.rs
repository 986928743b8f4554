//! The graph of what needs what, and what a DROP takes along. Edges are made when something asks for
//! them, from the object in question and from those that refer to it: a DROP costs what it concerns.

use super::edges::Edges;
use super::search::{Path, Reasons, Search};
use super::{
    Address, CONSTRAINT, DEFAULT, EXTENSION, Edge, POLICY, RELATION, RULE, SCHEMA, STATISTICS,
    TRIGGER, TYPE,
};
use catalog::{CatalogSnapshot, Dependency, Descriptor, Oid};
use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::Arc;

/// The dependencies of one catalog.
pub struct Graph {
    catalog: Arc<CatalogSnapshot>,
    /// The edges of objects that were looked at, by OID.
    known: Mutex<FxHashMap<Oid, Arc<[Edge]>>>,
    /// The extension whose script runs. That may drop its members.
    pub(super) open_extension: Option<Address>,
}

/// Something that a DROP takes along.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    pub address: Address,
    /// Because of this.
    pub on: Option<Address>,
    /// PostgreSQL does not mention it.
    pub is_silent: bool,
}

/// An object that cannot go alone, and what it is a part of.
pub struct PartOf(pub Address);

/// The column that has this default.
pub(crate) fn column_with(default: Oid, relation: &Descriptor) -> Option<Address> {
    let number = match relation {
        Descriptor::Table(table) => {
            table.columns.iter().find(|column| column.default_oid == default)?.attnum
        }
        Descriptor::View(view) => {
            let place = view.columns.iter().position(|column| column.default_oid == default)?;
            i16::try_from(place).ok()? + 1
        }
        _ => return None,
    };
    Some(Address::column(relation.oid(), number))
}

/// The edges of one object and of its parts.
fn edges_of(catalog: &CatalogSnapshot, object: &Descriptor) -> Vec<Edge> {
    let mut edges = Edges { catalog, out: Vec::new() };
    edges.of(object);
    edges.out
}

/// What an object or a part of it needs of others, as its header keeps it: so the others know who refers
/// to them. A function's needs come from its body, which is read when the function is made.
pub fn needs(catalog: &CatalogSnapshot, object: &Descriptor) -> Vec<Dependency> {
    let known = &object.header().dependencies;
    if let Descriptor::Function(function) = object {
        let (mut out, mut edges) = (known.clone(), Edges { catalog, out: Vec::new() });
        edges.function_parts(function);
        for needed in edges.out.iter().map(|edge| Dependency::on(edge.on.class, edge.on.oid)) {
            if !out.contains(&needed) {
                out.push(needed);
            }
        }
        return out;
    }

    let of_extension = known.iter().filter(|needed| needed.kind.is_membership());
    let own: FxHashSet<Oid> = object.parts().into_iter().chain([object.oid()]).collect();

    // What an object needs of its own parts concerns no other one.
    let is_other = |edge: &Edge| match edge.on.class {
        EXTENSION => false,
        // A schema knows what is in it, but not the `regnamespace` constants that name it.
        SCHEMA => {
            edge.kind == super::Kind::Normal
                && edge.dependent.class != STATISTICS
                && edge.on.oid != object.header().schema
        }
        _ => !own.contains(&edge.on.oid),
    };
    let edges = edges_of(catalog, object).into_iter().filter(is_other);

    let mut out: Vec<Dependency> =
        edges.map(|edge| edge.noted_by(object)).chain(of_extension.copied()).collect();
    out.sort_unstable();
    out.dedup();
    out
}

impl Edge {
    /// As the header of the dependent object keeps it.
    pub(crate) fn noted_by(&self, object: &Descriptor) -> Dependency {
        Dependency {
            part: if self.dependent.oid == object.oid() { 0 } else { self.dependent.oid },
            part_column: u32::try_from(self.dependent.part).unwrap_or(0),
            column: u32::try_from(self.on.part).unwrap_or(0),
            ..Dependency::on(self.on.class, self.on.oid)
        }
    }
}

impl Graph {
    /// An object and what is a part of it, columns left out.
    pub(crate) fn parts_of(&self, object: &Descriptor) -> Vec<Address> {
        let mut out = vec![Address::new(object.class(), object.oid())];
        for Edge { dependent, .. } in edges_of(&self.catalog, object) {
            let owner = self.catalog.object_with(dependent.oid).map(Descriptor::oid);
            let is_own = dependent.part == 0 && owner == Some(object.oid());
            if is_own && !out.iter().any(|known| known.is_same_object(dependent)) {
                out.push(dependent);
            }
        }
        out
    }

    /// The graph over the objects of a catalog.
    pub fn new(catalog: &Arc<CatalogSnapshot>) -> Graph {
        Graph { catalog: catalog.clone(), known: Mutex::default(), open_extension: None }
    }

    /// The same for a DROP in the script of an extension, if one runs.
    pub fn within(self, extension: Option<Oid>) -> Graph {
        Graph { open_extension: extension.map(|oid| Address::new(EXTENSION, oid)), ..self }
    }

    /// All edges of a database.
    pub fn all(&self, database: Oid) -> Vec<Edge> {
        let objects = self.catalog.objects().filter(|object| self.is_in(database, object));
        objects.flat_map(|object| edges_of(&self.catalog, object)).collect()
    }

    fn is_in(&self, database: Oid, object: &Descriptor) -> bool {
        // These are in no schema.
        if object.is_foreign_object()
            || matches!(
                object,
                Descriptor::Cast(_)
                    | Descriptor::Schema(_)
                    | Descriptor::PublishedTable(_)
                    | Descriptor::PublishedSchema(_)
            )
        {
            return self.catalog.database_of(object) == Some(database);
        }
        let schema = self.catalog.schema(object.header().schema);
        schema.is_some_and(|schema| schema.database == database)
    }

    /// The edges of an object and of its parts.
    pub(crate) fn edges(&self, object: &Descriptor) -> Arc<[Edge]> {
        let mut known = self.known.lock();
        let found = known.entry(object.oid());
        found.or_insert_with(|| edges_of(&self.catalog, object).into()).clone()
    }

    /// What an object or a part of it needs, by the OID of either.
    pub fn needs_of(&self, oid: Oid) -> Vec<Edge> {
        let Some(object) = self.catalog.object_with(oid) else { return Vec::new() };
        let edges = self.edges(object);
        edges.iter().filter(|edge| edge.dependent.oid == oid).copied().collect()
    }

    /// What an object or column needs itself.
    pub fn needed_by(&self, address: Address) -> impl Iterator<Item = Edge> {
        self.needs_of(address.oid).into_iter().filter(move |edge| edge.dependent == address)
    }

    /// Who needs an object or a part of it, by the OID of either.
    pub fn dependents(&self, oid: Oid) -> Vec<Edge> {
        let Some(whole) = self.catalog.object_with(oid) else { return Vec::new() };

        // Others refer to the whole object or to a part of it.
        let others = self.catalog.referencing(whole.oid());
        let of_part = self.catalog.referencing(oid);
        let unnoted = self.catalog.unnoted();
        let mut objects: Vec<&Descriptor> =
            others.chain(of_part).chain(unnoted).chain([whole]).collect();

        // No header notes that an index has an operator class of an extension.
        if let Descriptor::Extension(_) = whole {
            let tables = self
                .catalog
                .tables()
                .filter(|table| table.indexes.iter().any(|index| !index.method.is_stored()));
            objects.extend(tables.filter_map(|table| self.catalog.object(table.oid)));
        }
        objects.sort_unstable_by_key(|object| object.oid());
        objects.dedup_by_key(|object| object.oid());

        let mut out = Vec::new();
        for object in objects {
            let edges = self.edges(object);
            out.extend(edges.iter().filter(|edge| edge.on.oid == oid));
        }
        out
    }

    /// The relation of a constraint, trigger, policy, statistics object or index, the column of a default, the view
    /// of a rule, the domain of a condition.
    pub fn owner(&self, part: Address) -> Option<Address> {
        match (self.catalog.object_with(part.oid)?, part.class) {
            (relation, DEFAULT) => column_with(part.oid, relation),
            (Descriptor::Table(table), CONSTRAINT | TRIGGER | POLICY | RULE | STATISTICS) => {
                Some(Address::relation(table.oid))
            }
            (Descriptor::Table(table), RELATION) if table.oid != part.oid => {
                Some(Address::relation(table.oid))
            }
            (Descriptor::View(view), RULE | TRIGGER) => Some(Address::relation(view.oid)),
            (Descriptor::Type(ty), CONSTRAINT) => Some(Address::new(TYPE, ty.oid)),
            _ => None,
        }
    }

    /// Everything that goes with these objects, dependent ones first; they themselves are among it.
    pub fn dropped_with(&self, named: &[Address]) -> Result<Vec<Target>, PartOf> {
        let (found, places) = (Vec::new(), FxHashMap::default());
        let mut search = Search { graph: self, named, found, places };
        for address in named {
            let reasons = Reasons { is_named: true, ..Reasons::default() };
            search.visit(*address, reasons, &mut Path::new())?;
        }
        let target = |(address, on, reasons): (Address, Option<Address>, Reasons)| Target {
            address,
            on,
            // `DROP … CASCADE` does not tell of these.
            is_silent: reasons.is_named || reasons.is_part || reasons.is_automatic,
        };
        Ok(search.found.into_iter().map(target).collect())
    }

    /// Orders objects by when they were made. Defaults are as old as their tables.
    pub(super) fn age(&self, address: Address) -> Oid {
        match address.class {
            DEFAULT | RULE => self.owner(address).map_or(address.oid, |column| column.oid),
            _ => address.oid,
        }
    }
}
