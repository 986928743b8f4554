//! What is restored, and under which OIDs.
//!
//! Roles, tablespaces, and a database that exists and is empty, are found by their names. All other objects keep their OIDs if the
//! cluster has never used them, and get new ones in the same order if not.

use super::contents::Contents;
use super::{Restore, tablespaces};
use base::layout::{CHUNK_INDEX, FIRST_USER_OID, PRIMARY_INDEX, split_key, table_of};
use base::meta_api::IdKind;
use base::{Key, Span};
use bytes::Bytes;
use catalog::large_objects::LargeObject;
use catalog::layout::{
    INDEX_NUMBER_TABLE, LARGE_OBJECT_TABLE, ROW_ID_TABLE, SEQUENCE_TABLE, counter_id, counter_key,
};
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use catalog::{
    Catalog, CatalogSnapshot, Database, Descriptor, Oid, PG_DEFAULT, Tablespace, UnknownFields,
};
use jobs::{JobError, JobResult};
use std::collections::{BTreeMap, BTreeSet};
use txn::{Isolation, TxnClient, TxnScan};
use types::sqlstate;

/// All OIDs here are those of the backup, but for the second ones in `numbers`. The lists ascend.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Selection {
    pub databases: Vec<Oid>,
    pub roles: Vec<Oid>,
    pub numbers: Vec<(Oid, Oid)>,
    /// Those that were found by their names.
    pub existing: Vec<Oid>,
    pub storages: Vec<Storage>,
    /// The [`displaced_oids`], if tables are rebuilt. Since cluster version 7.
    displaced: Vec<(Oid, Oid)>,
    /// All keys of users' tables as they are, and no others. Since cluster version 8.
    is_verbatim: bool,
    /// Those that are created. Since cluster version 9.
    pub tablespaces: Vec<Oid>,
    unknown: UnknownFields,
}
record!(Selection {
    1: databases,
    2: roles,
    3: numbers,
    4: existing,
    5: storages,
    6: displaced,
    7: is_verbatim,
    8: tablespaces
});

/// The keys of a table.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Storage {
    pub id: u32,
    indexes: Vec<u16>,
    /// Its rows hold OIDs that change.
    is_rewritten: bool,
    /// The columns that name objects.
    references: Vec<u32>,
    unknown: UnknownFields,
}
record!(Storage { 1: id, 2: indexes, 3: is_rewritten, 4: references });

impl Selection {
    pub(super) fn verbatim() -> Selection {
        Selection { is_verbatim: true, ..Selection::default() }
    }

    /// Fails if the cluster has something in the way.
    pub(super) async fn choose(
        catalog: &Catalog,
        contents: &Contents,
        restore: &Restore,
    ) -> JobResult<Selection> {
        let client = catalog.client();
        catalog.adopt(client.now().await?, None).await?;
        let (source, target) = (&contents.catalog, catalog.current());
        let databases = databases(source, restore)?;
        let mut selection = Selection {
            databases: databases.iter().map(|own| own.oid).collect(),
            ..Selection::default()
        };

        let mut numbers = BTreeMap::new();
        for database in databases {
            let Some(there) =
                target.database_named(restore.new_name.as_ref().unwrap_or(&database.name))
            else {
                continue;
            };
            check_empty(client, &target, there).await?;
            tablespaces::check_same((source, database), (&target, there))?;
            numbers.insert(database.oid, there.oid);
            let public = source
                .schema_named(database.oid, "public")
                .zip(target.schema_named(there.oid, "public"));
            numbers.extend(public.map(|(old, new)| (old.oid, new.oid)));
        }

        let mut oids = selection.collect(contents, restore.database.is_none())?;
        let roles = selection.roles.iter().filter_map(|oid| source.role(*oid));
        numbers
            .extend(roles.filter_map(|role| Some((role.oid, target.role_named(&role.name)?.oid))));

        let wanted: Vec<&Tablespace> = source
            .all::<Tablespace>()
            .map(|own| &**own)
            .filter(|own| oids.contains(&own.oid))
            .collect();
        let present = wanted
            .iter()
            .filter_map(|own| Some((own.oid, target.tablespace_named(&own.name)?.oid)));
        numbers.extend(present.filter(|(old, _)| *old != PG_DEFAULT));
        oids.remove(&PG_DEFAULT);
        selection.tablespaces = tablespaces::to_create(client, wanted, &target).await?;

        selection.existing = numbers.keys().copied().collect();
        oids.retain(|oid| !numbers.contains_key(oid));

        let highest = selection
            .databases
            .iter()
            .filter_map(|oid| Some(contents.large_objects.get(oid)?.highest))
            .max();
        numbers.extend(allocate(client, &oids, highest.unwrap_or(0)).await?);
        selection.numbers = numbers.iter().map(|(old, new)| (*old, *new)).collect();
        selection.storages = selection.storages(contents);
        if !selection.rebuilt(contents).is_empty() {
            selection.displaced = displaced_oids(&numbers);
        }
        Ok(selection)
    }

    /// Chooses the roles, and answers all OIDs of users that are needed.
    fn collect(&mut self, contents: &Contents, is_whole: bool) -> JobResult<BTreeSet<Oid>> {
        let (source, mut oids) = (&contents.catalog, BTreeSet::new());
        if let Some(unknown) =
            source.objects().find(|object| matches!(object, Descriptor::Unknown(_)))
        {
            let message = format!("\"{}\" in the backup needs a later release", unknown.name());
            return Err(JobError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }

        let of_cluster = source.objects().filter(|object| is_whole && is_of_cluster(object));
        for object in contents.objects_in(&self.databases).chain(of_cluster) {
            add_oids(source, object, &mut oids);
        }

        // The rule of `pg_default` belongs to the whole cluster.
        oids.remove(&PG_DEFAULT);
        for tablespace in source.all::<Tablespace>() {
            if is_whole || oids.contains(&tablespace.oid) {
                add_oids(source, &Descriptor::Tablespace(tablespace.clone()), &mut oids);
            }
        }
        oids.extend(
            self.databases
                .iter()
                .filter_map(|oid| contents.large_objects.get(oid))
                .flat_map(|own| &own.roles),
        );
        let has_defaults = |role: &&std::sync::Arc<catalog::Role>| {
            role.default_acls.iter().any(|own| self.databases.contains(&own.database))
                || role.settings.iter().any(|own| self.databases.contains(&own.database))
        };
        oids.extend(source.roles().filter(has_defaults).map(|role| role.oid));

        // Roles need those that they are members of.
        let mut roles = BTreeSet::new();
        while let Some(role) =
            source.roles().find(|role| oids.contains(&role.oid) && !roles.contains(&role.oid))
        {
            roles.insert(role.oid);
            add_oids(source, &Descriptor::Role(role.clone()), &mut oids);
        }
        self.roles = roles.into_iter().collect();
        oids.retain(|oid| *oid >= FIRST_USER_OID || source.object(*oid).is_some());
        Ok(oids)
    }

    pub(super) fn is_renumbered(&self) -> bool {
        self.numbers.iter().any(|(old, new)| old != new && *old >= FIRST_USER_OID)
    }

    /// The tables whose rows are loaded under their old keys, and then handed to the [`Rebuilder`](crate::Rebuilder).
    pub(super) fn rebuilt(&self, contents: &Contents) -> BTreeSet<Oid> {
        let is_renumbered = self.is_renumbered();
        let is_rebuilt = |object: &&Descriptor| {
            is_renumbered
                && !contents.catalog.is_temporary(object)
                && matches!(object, Descriptor::Table(table) if contents.catalog.needs_rebuild(table))
        };
        contents.objects_in(&self.databases).filter(is_rebuilt).map(Descriptor::oid).collect()
    }

    fn storages(&self, contents: &Contents) -> Vec<Storage> {
        let (is_renumbered, rebuilt) = (self.is_renumbered(), self.rebuilt(contents));
        let mut storages = Vec::new();
        for object in contents.objects_in(&self.databases) {
            let Descriptor::Table(table) = object else { continue };
            let references = match is_renumbered {
                true => contents.catalog.columns_naming_objects(table),
                false => Vec::new(),
            };

            let needs_entries = !rebuilt.contains(&table.oid);
            let has_types = table.stored_columns().any(|column| column.ty.oid >= FIRST_USER_OID);
            storages.push(Storage {
                id: table.storage_id,
                indexes: table
                    .indexes
                    .iter()
                    .filter(|_| needs_entries)
                    .map(|index| index.id)
                    .chain([PRIMARY_INDEX, CHUNK_INDEX])
                    .collect(),
                is_rewritten: is_renumbered && has_types || !references.is_empty(),
                references,
                ..Storage::default()
            });
        }
        storages.sort_by_key(|storage| storage.id);
        storages
    }

    /// The OID in the cluster.
    pub(super) fn number(&self, old: Oid) -> Oid {
        self.find(old).or_else(|| paired(&self.displaced, old)).unwrap_or(old)
    }

    pub(super) fn find(&self, old: Oid) -> Option<Oid> {
        paired(&self.numbers, old)
    }

    /// False if a file with these keys has nothing that is restored.
    pub(super) fn needs(&self, span: &Span) -> bool {
        let (first, last) =
            (table_of(&span.start).unwrap_or(0), table_of(&span.end).unwrap_or(u32::MAX));
        let next = self.storages.get(self.storages.partition_point(|storage| storage.id < first));
        first < FIRST_USER_OID || next.is_some_and(|storage| storage.id <= last)
    }

    /// A key and its value as the cluster gets them; `None` if it does not.
    pub(super) fn translate(
        &self,
        key: &[u8],
        value: Option<Bytes>,
    ) -> JobResult<Option<(Key, Option<Bytes>)>> {
        let Some((table, index, _)) = split_key(key) else { return Ok(None) };
        if self.is_verbatim {
            return Ok((table >= FIRST_USER_OID).then(|| (Key::copy_from(key), value)));
        }

        let Ok(at) = self.storages.binary_search_by_key(&table, |storage| storage.id) else {
            return self.translate_system(key, (table, index), value);
        };
        let storage = &self.storages[at];
        if !storage.indexes.contains(&index) {
            return Ok(None);
        }

        let mut key = key.to_vec();
        key[1..5].copy_from_slice(&self.number(table).to_be_bytes());

        // The entries of GIN indexes have no value.
        let value = match value {
            Some(row) if storage.is_rewritten && index != CHUNK_INDEX && !row.is_empty() => Some(
                types::tuple::renumber(&row, &storage.references, &|oid| self.number(oid))?.into(),
            ),
            value => value,
        };
        Ok(Some((key.into(), value)))
    }

    fn translate_system(
        &self,
        key: &[u8],
        (table, index): (u32, u16),
        mut value: Option<Bytes>,
    ) -> JobResult<Option<(Key, Option<Bytes>)>> {
        let is_wanted = |(id, _): &(Oid, &[u8])| match table {
            SEQUENCE_TABLE | ROW_ID_TABLE | INDEX_NUMBER_TABLE => self.find(*id).is_some(),
            _ => table == LARGE_OBJECT_TABLE && self.databases.contains(id),
        };
        let Some((id, rest)) = counter_id(key).filter(is_wanted) else { return Ok(None) };

        if let (LARGE_OBJECT_TABLE, PRIMARY_INDEX, Some(value)) = (table, index, &mut value) {
            let mut object: LargeObject = get_field(value)?;
            let granted = object
                .acl
                .iter_mut()
                .flatten()
                .flat_map(|item| [&mut item.grantee, &mut item.grantor]);
            granted.chain([&mut object.owner]).for_each(|role| *role = self.number(*role));
            *value = object.to_bytes();
        }
        Ok(Some(([&system_key(table, index, self.number(id))[..], rest].concat().into(), value)))
    }
}

/// The key in an index of a system table that begins with this id.
pub(super) fn system_key(table: u32, index: u16, id: Oid) -> Key {
    let mut key = counter_key(table, id).to_vec();
    key[5..7].copy_from_slice(&index.to_be_bytes());
    key.into()
}

/// True for what is in no database.
pub(super) fn is_of_cluster(object: &Descriptor) -> bool {
    match object {
        Descriptor::DbRoleSetting(setting) => setting.database == 0,
        other => matches!(other, Descriptor::Role(_) | Descriptor::StoredExtension(_)),
    }
}

fn databases<'a>(source: &'a CatalogSnapshot, restore: &Restore) -> JobResult<Vec<&'a Database>> {
    let is_wanted =
        |database: &&Database| restore.database.as_ref().is_none_or(|name| *name == database.name);
    let found: Vec<&Database> =
        source.databases().map(|database| &**database).filter(is_wanted).collect();
    match &restore.database {
        Some(name) if found.is_empty() => Err(JobError::new(
            sqlstate::UNDEFINED_DATABASE,
            format!("database \"{name}\" is not in the backup at that time"),
        )),
        _ => Ok(found),
    }
}

/// Nothing is ever overwritten.
async fn check_empty(
    client: &TxnClient,
    target: &CatalogSnapshot,
    database: &Database,
) -> JobResult<()> {
    let is_content = |object: &Descriptor| match object {
        Descriptor::Database(_) | Descriptor::DbRoleSetting(_) => false,
        Descriptor::Schema(schema) => schema.name != "public",
        _ => true,
    };
    let has_objects = target
        .objects()
        .any(|object| is_content(object) && target.database_of(object) == Some(database.oid));

    let large_objects =
        TxnScan::forward(Span::prefix(counter_key(LARGE_OBJECT_TABLE, database.oid)));
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    if has_objects || !txn.scan(TxnScan { limit_rows: 1, ..large_objects }).await?.rows.is_empty() {
        let message = format!(
            "database \"{}\" exists and is not empty: drop it, or restore it under a new name",
            database.name
        );
        return Err(JobError::new(sqlstate::DUPLICATE_DATABASE, message));
    }
    Ok(())
}

/// Adds the OIDs in an object, but for those of other databases that a role has settings for.
fn add_oids(source: &CatalogSnapshot, object: &Descriptor, oids: &mut BTreeSet<Oid>) {
    let is_role = matches!(object, Descriptor::Role(_));
    object.clone().renumber(&mut |oid| {
        if !is_role || source.object(oid).is_none_or(is_of_cluster) {
            oids.insert(oid);
        }
        oid
    });
}

/// New OIDs for old ones. Afterwards the cluster draws none up to `highest`.
async fn allocate(
    client: &TxnClient,
    oids: &BTreeSet<Oid>,
    highest: Oid,
) -> JobResult<Vec<(Oid, Oid)>> {
    let (lowest, last) =
        (oids.first().copied().unwrap_or(Oid::MAX), oids.last().copied().unwrap_or(0));
    let next = client.next_ids(IdKind::Oid, 1).await?;
    let is_unused = next <= lowest.into();

    let end = u64::from(if is_unused { last.max(highest) } else { highest });
    let first = if end > next { client.next_ids(IdKind::Oid, end - next).await? } else { next + 1 };
    if is_unused && first == next + 1 {
        return Ok(oids.iter().map(|oid| (*oid, *oid)).collect());
    }

    let first = client.next_ids(IdKind::Oid, oids.len() as u64).await?;
    let numbers = oids.iter().zip(first..).map(|(old, new)| Some((*old, Oid::try_from(new).ok()?)));
    numbers.collect::<Option<_>>().ok_or_else(|| {
        JobError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "all object ids are used up")
    })
}

/// The pairs that make a permutation of `numbers`, ascending. A value whose object is gone may equal the new OID of
/// another object, and gets an OID that has become free.
pub fn displaced_oids(numbers: &BTreeMap<Oid, Oid>) -> Vec<(Oid, Oid)> {
    let former: BTreeMap<Oid, Oid> = numbers.iter().map(|(old, new)| (*new, *old)).collect();
    let mut pairs = Vec::new();
    for &taken in former.keys().filter(|new| !numbers.contains_key(*new)) {
        let mut free = taken;
        while let Some(old) = former.get(&free) {
            free = *old;
        }
        pairs.push((taken, free));
    }
    pairs
}

fn paired(pairs: &[(Oid, Oid)], old: Oid) -> Option<Oid> {
    pairs.binary_search_by_key(&old, |(old, _)| *old).ok().map(|at| pairs[at].1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        assert_kept_bytes(&Selection { is_verbatim: true, ..Selection::default() }, &[7, 1, 1, 0]);
    }
}
