//! The catalog that a backup has at a moment.

use crate::Archive;
use crate::chain::Chain;
use crate::manifest::DataFile;
use crate::prepared::{self, PreparedEntry};
use crate::reader::{FileReader, in_order};
use crate::rows::RowReader;
use base::codec::{Direction, KeyReader};
use base::layout::{FIRST_USER_OID, PRIMARY_INDEX, index_span, split_key};
use catalog::large_objects::LargeObject;
use catalog::layout::{DESCRIPTOR_TABLE, LARGE_OBJECT_TABLE, STATISTICS_TABLE, counter_id};
use catalog::record::get_field;
use catalog::{CatalogSnapshot, Descriptor, Malformed, Oid, Schema, Statistics};
use jobs::JobResult;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The temporary schemas of a node that does not exist are dropped.
const NO_NODE: u64 = 0;

/// All but rows and counters.
pub(super) struct Contents {
    pub catalog: CatalogSnapshot,
    /// By table.
    pub statistics: BTreeMap<Oid, Statistics>,
    /// By database.
    pub large_objects: BTreeMap<Oid, LargeObjects>,
    /// The transactions that were prepared, by their keys.
    pub prepared: BTreeMap<Vec<u8>, PreparedEntry>,
}

/// What the large objects of a database need of a cluster.
#[derive(Default)]
pub(super) struct LargeObjects {
    pub roles: BTreeSet<Oid>,
    /// The highest OID among them that a cluster may have drawn.
    pub highest: Oid,
}

impl Contents {
    pub(super) async fn read(
        archive: &Archive,
        chain: &Chain,
        files: &[Vec<DataFile>],
    ) -> JobResult<Contents> {
        let spans = [DESCRIPTOR_TABLE, STATISTICS_TABLE, LARGE_OBJECT_TABLE]
            .map(|table| index_span(table, PRIMARY_INDEX));
        let lists = prepared::spans();
        let spans = [&spans[..], &lists].concat();
        let (mut descriptors, mut statistics) = (BTreeMap::new(), BTreeMap::new());
        let mut large_objects: BTreeMap<Oid, LargeObjects> = BTreeMap::new();
        let mut prepared = BTreeMap::new();

        let mut files = in_order(files);
        files.retain(|(_, file)| spans.iter().any(|span| span.overlaps(&file.span)));
        let mut reader = FileReader::new(archive, &files);
        while let Some(((place, file), body)) = reader.next().await? {
            let mut rows = RowReader::new(archive.unseal(&file.name, body)?);
            while let Some((key, life, value)) = rows.next()? {
                if !life.counts(chain.floor(place), chain.at)
                    || !spans.iter().any(|span| span.contains(key))
                {
                    continue;
                }
                if lists.iter().any(|list| list.contains(key)) {
                    match value {
                        Some(value) => prepared.insert(key.to_vec(), get_field(&value)?),
                        None => prepared.remove(key),
                    };
                    continue;
                }

                let ((table, ..), (id, rest)) =
                    split_key(key).zip(counter_id(key)).ok_or(Malformed("key"))?;
                match (table, value) {
                    (DESCRIPTOR_TABLE, Some(value)) => {
                        drop(descriptors.insert(id, Descriptor::decode(&value)?))
                    }
                    (DESCRIPTOR_TABLE, None) => drop(descriptors.remove(&id)),
                    (STATISTICS_TABLE, Some(value)) => {
                        drop(statistics.insert(id, get_field(&value)?))
                    }
                    (STATISTICS_TABLE, None) => drop(statistics.remove(&id)),
                    (_, Some(value)) => {
                        large_objects.entry(id).or_default().add(rest, &get_field(&value)?)?
                    }
                    (_, None) => {}
                }
            }
        }

        descriptors.retain(|oid, _| !OF_STANDBY.contains(oid));
        let catalog = abandon_needed_schemas(&CatalogSnapshot::new(descriptors.into_values()));
        Ok(Contents { catalog, statistics, large_objects, prepared })
    }

    /// What belongs to some databases, but for the temporary objects that no other needs.
    pub(super) fn objects_in<'a>(
        &'a self,
        databases: &'a [Oid],
    ) -> impl Iterator<Item = &'a Descriptor> {
        copied_objects(&self.catalog, databases)
    }
}

/// What a copy of some databases gets.
pub fn copied_objects<'a>(
    catalog: &'a CatalogSnapshot,
    databases: &'a [Oid],
) -> impl Iterator<Item = &'a Descriptor> {
    catalog.objects().filter(move |object| {
        catalog.database_of(object).is_some_and(|database| databases.contains(&database))
            && is_copied(catalog, object)
    })
}

/// False for what no restore, standby or TEMPLATE takes over: the objects of a session, and those whose schema is gone. The
/// standbys of earlier releases have left temporary schemas out, so their own backups have such objects.
pub(crate) fn is_copied(catalog: &CatalogSnapshot, object: &Descriptor) -> bool {
    let schema = catalog.schema(object.oid()).or(catalog.schema(object.header().schema));
    let has_session = |schema: &Arc<Schema>| {
        CatalogSnapshot::temporary_schema_session(&schema.name)
            .is_none_or(|(node, _)| node != NO_NODE)
    };
    let is_lost = schema.is_none() && object.header().schema >= FIRST_USER_OID;
    !(is_lost || catalog.is_temporary(object) && schema.is_some_and(has_session))
}

/// The descriptors that make a cluster a standby. Its backup restores to a cluster that takes writes.
pub(crate) const OF_STANDBY: [Oid; 2] =
    [catalog::standby::MARKER, catalog::DbRoleSetting::OF_STANDBY];

/// A trigger, default, column or cast may need a temporary object, and goes with it. So that object is copied too, in a
/// schema without a session.
pub fn abandon_needed_schemas(catalog: &CatalogSnapshot) -> CatalogSnapshot {
    let lasting = catalog.objects().filter(|object| !catalog.is_temporary(object));
    let needed = lasting
        .flat_map(|object| &object.header().dependencies)
        .filter_map(|needed| catalog.object_with(needed.object))
        .filter(|object| catalog.is_temporary(object));

    let mut renamed = BTreeMap::new();
    for schema in needed.filter_map(|object| catalog.schema(object.header().schema)) {
        let mut schema = Schema::clone(schema);
        abandon(&mut schema);
        renamed.insert(schema.oid, Some(Descriptor::Schema(schema.into())));
    }
    catalog.with_changes(&renamed)
}

/// Gives a temporary schema a name that no session has, so that a cluster that takes writes drops it.
pub(crate) fn abandon(schema: &mut Schema) {
    schema.name = CatalogSnapshot::temporary_schema_name(NO_NODE, schema.oid.into());
}

impl LargeObjects {
    fn add(&mut self, encoded_oid: &[u8], object: &LargeObject) -> JobResult<()> {
        self.highest = self.highest.max(drawn_oid(encoded_oid)?);
        let granted = object.acl.iter().flatten().flat_map(|item| [item.grantee, item.grantor]);
        self.roles.extend(granted.chain([object.owner]));
        Ok(())
    }
}

/// The OID in the key of a large object, or 0. Users may choose any number, and a very high one must not use up the OIDs
/// of the cluster.
pub(crate) fn drawn_oid(encoded: &[u8]) -> JobResult<Oid> {
    let mut reader = KeyReader::new(encoded);
    reader.present(Direction::Asc)?;
    Ok(i32::try_from(reader.i64()?).unwrap_or(0) as Oid)
}
