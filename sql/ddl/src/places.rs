//! Operations of ALTER TABLE about how rows lie on disk. They are kept, so that dumps and descriptions show
//! them, and change nothing here.

use super::alter::missing_column;
use super::data_type::storage_letter;
use super::messages::{no_part_of_table, not_of_kind};
use super::{Ddl, storage_options};
use catalog::{Column, Oid, Relation, Table, TableLock};
use grammar::ast::{Ident, ObjectName, ReplicaIdentity, StorageChange};
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

/// Largest target of SET STATISTICS.
const TARGET_MAX: i64 = 10_000;

impl Ddl<'_> {
    pub(super) async fn change_storage(
        &mut self,
        oid: Oid,
        change: &StorageChange,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();

        match change {
            StorageChange::Cluster(index) => self.mark_clustered(&mut new, index.as_ref())?,
            StorageChange::Statistics(column, target) => {
                let column = column_named(&mut new, column)?;
                let target = self.target(*target)?;
                if column.is_virtual {
                    return Err(SqlError::not_supported(format!(
                        "cannot alter statistics on virtual generated column \"{}\"",
                        column.name
                    )));
                }

                // -1 stands for the default target.
                column.statistics_target = Some(target).filter(|target| *target >= 0);
            }
            StorageChange::Storage(column, value) => {
                let column = column_named(&mut new, column)?;
                column.storage = storage(column, value)?;
            }
            StorageChange::Compression(column, value) => {
                let column = column_named(&mut new, column)?;
                column.compression = compression(column, value)?;
            }
            StorageChange::Options(column, changes) => {
                let column = column_named(&mut new, column)?;
                storage_options::set_of_column(&mut column.options, changes)?;
            }
            StorageChange::ResetOptions(column, changes) => {
                let column = column_named(&mut new, column)?;
                storage_options::reset(&mut column.options, &storage_options::names(changes));
            }
        }

        self.replace_table(&old, new).await.map(|_| ())
    }

    /// CLUSTER ON, and SET WITHOUT CLUSTER.
    fn mark_clustered(&mut self, table: &mut Table, index: Option<&Ident>) -> SqlResult<()> {
        let found = index.map(|index| self.index_of(table, index)).transpose()?;
        if table.is_partitioned() {
            let message = "cannot mark index clustered in partitioned table";
            return Err(SqlError::not_supported(message));
        }

        if let Some(index) =
            found.and_then(|oid| table.index_by_oid(oid)).filter(|own| !own.is_valid())
        {
            let message = format!("cannot cluster on invalid index \"{}\"", index.name);
            return Err(SqlError::not_supported(message));
        }

        // A table has at most one clustered index.
        table.indexes.iter_mut().for_each(|i| i.is_clustered = found == Some(i.oid));
        Ok(())
    }

    /// CLUSTER: rows lie in the order of the primary key, so the index is only marked.
    pub(super) async fn cluster(
        &mut self,
        table: &ObjectName,
        index: Option<&Ident>,
    ) -> SqlResult<()> {
        let table = self.find_stored(table)?;
        self.view().need_maintain(table.oid)?;

        // PostgreSQL moves the rows under a lock, after others that have locked the table.
        self.fence_shared(table.oid, TableLock::AccessExclusive).await?;
        match index {
            // Partitions have indexes of their own.
            Some(index) if table.is_partitioned() => self.index_of(&table, index).map(|_| ()),
            Some(_) => {
                self.change_storage(table.oid, &StorageChange::Cluster(index.cloned())).await
            }
            // Without a name, CLUSTER takes the index of the last time.
            None if table.indexes.iter().any(|index| index.is_clustered) => Ok(()),
            None => {
                let message =
                    format!("there is no previously clustered index for table \"{}\"", table.name);
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
            }
        }
    }

    /// REPLICA IDENTITY.
    pub(super) async fn set_replica_identity(
        &mut self,
        oid: Oid,
        identity: &ReplicaIdentity,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();

        let mut chosen = None;
        new.replica_identity = match identity {
            ReplicaIdentity::Default => 0,
            ReplicaIdentity::Full => b'f',
            ReplicaIdentity::Nothing => b'n',
            ReplicaIdentity::Index(index) => {
                chosen = Some(self.identifying_index(&new, index)?);
                b'i'
            }
        };

        // Only USING INDEX chooses an index. After the other forms no index is the identity.
        new.indexes.iter_mut().for_each(|i| i.is_replica_identity = chosen == Some(i.oid));
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// The index of a table with this name.
    fn index_of(&mut self, table: &Table, name: &Ident) -> SqlResult<Oid> {
        let name = fold(name);
        match self.view().catalog.relation(table.schema, &name) {
            Some(Relation::Index(owner, index)) if owner.oid == table.oid => Ok(*index),
            Some(Relation::Index(..)) => {
                Err(not_of_kind(&name, &format!("an index for table \"{}\"", table.name)))
            }
            Some(_) => Err(not_of_kind(&name, "an index")),
            None => Err(no_part_of_table("index", &name, &table.name)),
        }
    }

    /// An index that can tell the rows of a table from each other.
    fn identifying_index(&mut self, table: &Table, name: &Ident) -> SqlResult<Oid> {
        let folded = fold(name);
        let wrong = |message: String| SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message);
        let oid = self.index_of(table, name)?;
        let Some(index) = table.index_by_oid(oid) else { return Ok(oid) };

        // A subscriber finds the row of an UPDATE or DELETE by this key. So each row needs one, and
        // no two rows may share it.
        if !index.is_key() {
            let message = format!("cannot use non-unique index \"{folded}\" as replica identity");
            return Err(wrong(message));
        }
        let columns: Vec<_> =
            index.columns.iter().filter_map(|key| table.column(key.column)).collect();
        let unfit = [
            (index.is_deferrable, "non-immediate"),
            (columns.iter().any(|column| column.is_hidden), "expression"),
            (index.predicate.is_some(), "partial"),
        ];
        if let Some((_, kind)) = unfit.iter().find(|(applies, _)| *applies) {
            let message = format!("cannot use {kind} index \"{folded}\" as replica identity");
            return Err(SqlError::not_supported(message));
        }

        match columns.iter().find(|column| !column.is_not_null) {
            Some(column) => Err(wrong(format!(
                "index \"{folded}\" cannot be used as replica identity because column \"{}\" is \
                 nullable",
                column.name
            ))),
            None => Ok(oid),
        }
    }

    /// A target of SET STATISTICS; -1 is the usual one.
    pub(super) fn target(&mut self, target: i64) -> SqlResult<i32> {
        if target < -1 {
            let message = format!("statistics target {target} is too low");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }

        // PostgreSQL lowers a target that is too high, and only warns.
        if target > TARGET_MAX {
            let message = format!("lowering statistics target to {TARGET_MAX}");
            self.warn(sqlstate::INVALID_PARAMETER_VALUE, message);
        }
        Ok(target.min(TARGET_MAX) as i32)
    }
}

fn column_named<'a>(table: &'a mut Table, name: &Ident) -> SqlResult<&'a mut Column> {
    let name = fold(name);
    let error = missing_column(&name, &table.name);
    let found = table.columns.iter_mut().find(|c| c.is_visible() && c.name == name);
    found.ok_or(error)
}

/// True for types whose values may be long.
fn may_be_long(column: &Column) -> bool {
    types::type_by_oid(column.ty.oid).is_none_or(|info| info.storage != 'p')
}

/// The error for a setting that is for long values, on a column that has none.
fn too_short(column: &Column, problem: &str) -> SqlError {
    let ty = types::format_type(column.ty.oid, -1);
    SqlError::not_supported(format!("column data type {ty} {problem}"))
}

/// The letter of SET STORAGE.
pub(super) fn storage(column: &Column, value: &Ident) -> SqlResult<u8> {
    if fold(value) == "default" {
        return Ok(0);
    }
    let Some(letter) = storage_letter(&fold(value).to_ascii_lowercase()) else {
        let message = format!("invalid storage type \"{}\"", value.value);
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    };

    // The other forms say where PostgreSQL puts long values. Short ones are always in the row.
    if letter != b'p' && !may_be_long(column) {
        return Err(too_short(column, "can only have storage PLAIN"));
    }
    Ok(letter)
}

/// The letter of SET COMPRESSION.
pub(super) fn compression(column: &Column, value: &Ident) -> SqlResult<u8> {
    if !may_be_long(column) {
        return Err(too_short(column, "does not support compression"));
    }
    match fold(value).as_str() {
        "default" => Ok(0),
        "pglz" => Ok(b'p'),
        "lz4" => Ok(b'l'),
        other => {
            let message = format!("invalid compression method \"{other}\"");
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
    }
}
