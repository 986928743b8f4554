//! The objects of the old catalog. Each is a row of system table 1.

mod decode;
mod objects;

pub use objects::Type;
pub(crate) use objects::*;

use crate::message::Span;
use crate::mvcc::Values;
use crate::{Cluster, Error, Result};
use decode::Descriptor;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) type Oid = u32;

const DESCRIPTOR_TABLE: u32 = 1;
const SEQUENCE_TABLE: u32 = 4;

/// All objects by OID, except the temporary ones: their sessions have ended.
#[derive(Default)]
pub struct Catalog {
    pub(crate) roles: BTreeMap<Oid, Role>,
    pub(crate) databases: BTreeMap<Oid, Database>,
    pub(crate) schemas: BTreeMap<Oid, Schema>,
    pub(crate) tables: BTreeMap<Oid, Table>,
    pub(crate) views: BTreeMap<Oid, View>,
    pub(crate) sequences: BTreeMap<Oid, Sequence>,
    /// By the storage ids of their sequences. One that was never used has none.
    pub(crate) counters: BTreeMap<u32, Counter>,
}

impl Catalog {
    /// Reads the committed objects.
    pub fn load(cluster: &Cluster) -> Result<Catalog> {
        let mut catalog = Catalog::default();
        let mut descriptors = Values::new(cluster, rows_of(DESCRIPTOR_TABLE))?;
        while let Some((_, bytes)) = descriptors.next()? {
            match decode::descriptor(&bytes)? {
                (oid, Descriptor::Role(role)) => drop(catalog.roles.insert(oid, role)),
                (oid, Descriptor::Database(it)) => drop(catalog.databases.insert(oid, it)),
                (oid, Descriptor::Schema(schema)) => drop(catalog.schemas.insert(oid, schema)),
                (oid, Descriptor::Table(table)) => drop(catalog.tables.insert(oid, table)),
                (oid, Descriptor::View(view)) => drop(catalog.views.insert(oid, view)),
                (oid, Descriptor::Sequence(it)) => drop(catalog.sequences.insert(oid, it)),
            }
        }
        catalog.check_parents()?;
        catalog.drop_temporary();

        let mut counters = Values::new(cluster, rows_of(SEQUENCE_TABLE))?;
        while let Some((key, value)) = counters.next()? {
            let (storage, counter) = decode::counter(&key, &value)?;
            catalog.counters.insert(storage, counter);
        }
        Ok(catalog)
    }

    /// The types of all columns and sequences.
    pub fn types(&self) -> BTreeSet<Type> {
        let columns = self.tables.values().flat_map(|table| &table.columns);
        columns.map(|column| column.ty).chain(self.sequences.values().map(|it| it.ty)).collect()
    }

    /// An object without its parent would be left out unnoticed.
    fn check_parents(&self) -> Result<()> {
        if self.databases.is_empty() {
            return Err(Error::Unusable("the cluster holds no database".into()));
        }

        let orphan = |name: &str| Err(Error::Damaged(format!("\"{name}\" is in no database")));
        if let Some(it) = self.schemas.values().find(|s| !self.databases.contains_key(&s.database))
        {
            return orphan(&it.name);
        }
        let tables = self.tables.values().map(|table| &table.name);
        let views = self.views.values().map(|view| &view.name);
        let mut names = tables.chain(views).chain(self.sequences.values().map(|it| &it.name));
        names
            .find(|it| !self.schemas.contains_key(&it.schema))
            .map_or(Ok(()), |it| orphan(&it.name))
    }

    fn drop_temporary(&mut self) {
        self.schemas.retain(|_, schema| !is_temporary(&schema.name));
        let stays = |name: &Name| self.schemas.contains_key(&name.schema);
        self.tables.retain(|_, table| stays(&table.name));
        self.views.retain(|_, view| stays(&view.name));
        self.sequences.retain(|_, sequence| stays(&sequence.name));
    }
}

/// A session's own schema is `pg_temp_NODE_PROCESS`.
fn is_temporary(schema: &str) -> bool {
    let numbers = schema.strip_prefix("pg_temp_").and_then(|rest| rest.split_once('_'));
    numbers.is_some_and(|(node, process)| [node, process].iter().all(|n| n.parse::<i64>().is_ok()))
}

/// The keys of a table's rows: `08 ++ storage id (u32 BE) ++ 0001 ++ key columns`.
pub(crate) fn rows_of(storage: u32) -> Span {
    let index = |id: u8| [&[8][..], &storage.to_be_bytes(), &[0, id]].concat();
    Span { start: index(1), end: index(2) }
}
