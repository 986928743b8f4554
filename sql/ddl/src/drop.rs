//! DROP: objects and what depends on them.

use super::alter_column::FreshRowIds;
use super::messages::{not_of_kind, system_catalog, with_article};
use super::related::owned_sequences;
use super::schema::check_schema_exists;
use super::{Ddl, is_missing};
use base::layout::PRIMARY_INDEX;
use catalog::{ColumnId, Oid, Relation, Table, TableKind};
use grammar::ast::{DropObjects, ObjectName, ObjectType};
use sql::common::names::{parts, simple};
use sql::depend::{Address, RELATION};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn drop_statement(&mut self, drop: &DropObjects) -> SqlResult<()> {
        let DropObjects { kind, concurrently, if_exists, names, cascade } = drop;

        match kind {
            ObjectType::Schema => self.drop_schemas(names, *if_exists, *cascade).await?,
            ObjectType::Database => self.drop_database(names, *if_exists, false).await?,
            ObjectType::Table
            | ObjectType::View
            | ObjectType::MaterializedView
            | ObjectType::ForeignTable
            | ObjectType::Index
            | ObjectType::Sequence => {
                if *concurrently {
                    self.check_concurrent_drop(names, *cascade)?;
                }
                let found = self.find_all_to_drop(*kind, names, *if_exists)?;
                match &found[..] {
                    [Relation::Index(table, index)]
                        if *concurrently && self.can_work_concurrently(table) =>
                    {
                        Box::pin(self.drop_concurrently(table.oid, *index)).await?;
                    }
                    _ => self.drop_relations(&found, *cascade).await?,
                }
            }
            ObjectType::Type => self.drop_types(names, *if_exists, *cascade, false).await?,
            ObjectType::Extension => self.drop_extensions(drop).await?,
        }
        Ok(())
    }

    /// PostgreSQL waits for the users of one index at a time.
    fn check_concurrent_drop(&mut self, names: &[ObjectName], cascade: bool) -> SqlResult<()> {
        let refused = |what: &str| {
            let message = format!("DROP INDEX CONCURRENTLY does not support {what}");
            Err(SqlError::not_supported(message))
        };
        if names.len() > 1 {
            return refused("dropping multiple objects");
        }
        if cascade {
            return refused("CASCADE");
        }
        for name in names {
            // No other session uses a temporary table, so that there is nothing to wait for.
            if let Ok(Relation::Index(table, index)) = self.find(name)
                && table.is_partitioned()
                && table.kind != TableKind::Temporary
            {
                let name = table.index_by_oid(index).map_or("", |index| &index.name);
                let message = format!("cannot drop partitioned index \"{name}\" concurrently");
                return Err(SqlError::not_supported(message));
            }
        }
        Ok(())
    }

    fn find_all_to_drop(
        &mut self,
        kind: ObjectType,
        names: &[ObjectName],
        if_exists: bool,
    ) -> SqlResult<Vec<Relation>> {
        let mut found = Vec::new();
        for name in names {
            if let Some(relation) = self.find_to_drop(kind, name, if_exists)? {
                self.view().need_owner_to_drop(relation.oid())?;

                // The index of a partition may belong to one of the whole table, and goes only with that.
                if let Relation::Index(_, index) = &relation {
                    self.check_not_attached(*index)?;
                }
                found.push(relation);
            }
        }
        Ok(found)
    }

    async fn drop_relations(&mut self, found: &[Relation], cascade: bool) -> SqlResult<()> {
        // Rows that others write from now on belong into a table that may take the place of a dropped one.
        let named: Vec<Oid> = found.iter().map(Relation::oid).collect();
        self.keep_writers_out_together(&named, catalog::TableLock::AccessExclusive).await?;
        for relation in found {
            if let Relation::Table(table) = relation {
                self.check_unused("DROP TABLE", table)?;
                self.fence_ancestors(table).await?;
                self.keep_writers_out_below(table, catalog::TableLock::AccessExclusive).await?;
            }
        }

        // All go at once, since they may depend on each other.
        let named: Vec<Address> =
            found.iter().map(|relation| Address::new(RELATION, relation.oid())).collect();
        self.drop_with_dependents(&named, cascade).await
    }

    /// Sequences of SERIAL and IDENTITY go with their column or table.
    pub(super) async fn drop_owned_sequences(
        &mut self,
        table: Oid,
        column: Option<ColumnId>,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut owned = owned_sequences(&view.catalog, table);
        if let Some(column) = column {
            owned.retain(|sequence| sequence.owned_by.is_some_and(|owner| owner.column == column));
        }

        for sequence in owned {
            let old = self.lock(sequence.oid).await?;
            self.remove(&old);
        }
        Ok(())
    }

    /// Drops an index that nothing else needs.
    pub(super) async fn remove_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        // Sessions that still know the index would go on to write entries, which would stay behind.
        self.fence(table).await?;
        let old = self.lock_table(table).await?;
        let Some(index) = old.index_by_oid(index) else { return Ok(()) };
        let mut new = (*old).clone();
        new.indexes.retain(|other| other.oid != index.oid);

        // An index of such a method has no entries that could be left behind.
        if !index.is_stored() {
            return self.replace_table(&old, new).await.map(|_| ());
        }
        if index.id != PRIMARY_INDEX {
            self.abandon(&old, Some(index.id));
            return self.replace_table(&old, new).await.map(|_| ());
        }

        // Uniqueness is enforced no more, so new rows need a key that cannot clash.
        if self.can_retire_key(&old) {
            new.retire_key();
            self.replace_table(&old, new).await?;
        } else {
            new.add_row_id();
            self.move_storage(&mut new).await?;
            let new = self.replace_table(&old, new).await?;
            self.rewrite(&old, &new, &mut FreshRowIds(new.columns.len())).await?;
        }
        Ok(())
    }

    /// Lets the rows keep their keys, although `new` has dropped a column of them. False if they have to move.
    pub(super) fn keep_in_former_key(&self, old: &Table, new: &mut Table, id: ColumnId) -> bool {
        let Some(at) = new.position(id) else { return false };

        // Nothing keeps the type of a dropped column from being dropped.
        let ty = types::plain_type(new.columns[at].ty);
        let can_stay =
            ty.oid <= types::BUILT_IN_MAX && (old.has_former_key || self.can_retire_key(old));
        if can_stay {
            new.columns[at].ty = ty;
            if !old.has_former_key {
                new.retire_key();
            }
        }
        can_stay
    }

    /// False if the encoding of the rows' keys needs their index, or may change with a type.
    fn can_retire_key(&self, table: &Table) -> bool {
        let may_change =
            |ty: Oid| types::is_row_type(ty) || types::oid::is_citext(types::code_of(ty));
        let mut columns = table.key.iter().filter_map(|key| table.column(key.column));
        table.has_rows()
            && table.buckets(PRIMARY_INDEX) == 0
            && table.key.iter().all(|key| key.is_current())
            && !columns.any(|column| types::has_part(column.ty.oid, &may_change))
    }
}

/// The name in a DROP of something that has no schema.
pub(super) fn plain_name(name: &ObjectName) -> String {
    let mut names = parts(name);
    match names.len() {
        1 => names.remove(0),
        _ => simple(name),
    }
}

// The relations that DROP names.

impl Ddl<'_> {
    fn find_to_drop(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<Relation>> {
        let word = kind.word();
        let (schema, relation) = self.qualified(name)?;

        let found = match self.find(name) {
            Ok(found) => found,
            Err(error) if if_exists && is_missing(&error) => {
                self.skip_missing(word, schema.as_deref(), &relation);
                return Ok(None);
            }
            // PostgreSQL has a code of its own for missing tables, but none for missing indexes.
            Err(error) if error.code == sqlstate::UNDEFINED_TABLE => {
                let code = match kind {
                    ObjectType::Index | ObjectType::ForeignTable => sqlstate::UNDEFINED_OBJECT,
                    _ => sqlstate::UNDEFINED_TABLE,
                };
                let message = format!("{word} \"{relation}\" does not exist");
                return Err(SqlError::new(code, message));
            }
            Err(error) => return Err(error),
        };

        // DROP TABLE must not drop a view by mistake, so the kind of the relation has to be right.
        let actual = kind_of(&found)?;
        match actual == kind {
            true => Ok(Some(found)),
            false => Err(wrong_kind(&relation, kind, actual)),
        }
    }

    /// The notice of DROP … IF EXISTS for a relation that is missing.
    fn skip_missing(&mut self, word: &str, schema: Option<&str>, relation: &str) {
        // PostgreSQL names the schema in the notice if that is what is missing.
        match check_schema_exists(&self.view(), schema) {
            Err(missing) => self.skip(&missing.message),
            Ok(()) => self.skip(&format!("{word} \"{relation}\" does not exist")),
        }
    }
}

/// What a relation is for DROP. System catalogs are refused.
fn kind_of(found: &Relation) -> SqlResult<ObjectType> {
    Ok(match found {
        Relation::Table(table) if table.kind == TableKind::Virtual => {
            return Err(system_catalog(&table.name));
        }
        Relation::Table(table) if table.materialized.is_some() => ObjectType::MaterializedView,
        Relation::Table(table) if table.is_foreign() => ObjectType::ForeignTable,
        Relation::Table(_) => ObjectType::Table,
        Relation::View(_) => ObjectType::View,
        Relation::Sequence(_) => ObjectType::Sequence,
        Relation::Index(..) => ObjectType::Index,
    })
}

/// The error for a relation of another kind than the statement says.
fn wrong_kind(relation: &str, kind: ObjectType, actual: ObjectType) -> SqlError {
    let actual = actual.word();
    let hint = format!("Use DROP {} to remove {}.", actual.to_uppercase(), with_article(actual));
    not_of_kind(relation, &with_article(kind.word())).with_hint(hint)
}
