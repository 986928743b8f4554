//! Descriptors are written, replaced and removed.

use super::Ddl;
use super::constraints::check_periods;
use super::generated::check_virtual_columns;
use catalog::{Descriptor, Oid, Table, store};
use sql::common::expiry::Expiry;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Writes a new object of the session's role.
    pub(crate) async fn create(&mut self, mut descriptor: Descriptor) -> SqlResult<()> {
        self.own(&mut descriptor);
        self.create_owned(descriptor).await
    }

    /// Gives a new object to the role that makes it; a sequence to the owner of its table.
    pub(super) fn own(&mut self, descriptor: &mut Descriptor) {
        let view = self.view();
        let table = match descriptor {
            Descriptor::Sequence(sequence) => sequence.owned_by.map(|owned| owned.table),
            _ => None,
        };
        let table = table.and_then(|table| view.catalog.table(table));
        descriptor.header_mut().owner = table.map_or(view.role, |table| table.owner);
        descriptor.header_mut().acl = self.first_acl(descriptor);
    }

    /// Writes a new object that has its owner already.
    pub(crate) async fn create_owned(&mut self, mut descriptor: Descriptor) -> SqlResult<()> {
        let view = self.view();
        self.shared.check_new_object(&view.catalog, &descriptor)?;
        if let Descriptor::Table(table) = &descriptor {
            self.check_table(table)?;
        }

        self.number_parts(&mut descriptor).await?;
        if self.shared.is_lent(descriptor.oid()) {
            descriptor.header_mut().version += self.shared.engine.first_temporary_version();
        }
        self.add_to_extension(&mut descriptor);
        self.note_needs(&mut descriptor);
        self.pin_dependencies(None, &descriptor).await?;
        if let Descriptor::Table(table) = &descriptor {
            self.note_storage(table.storage_id);
            self.place_storage(table).await?;
        } else {
            self.before_naming(None, &descriptor).await?;
        }
        let made_type = match &descriptor {
            Descriptor::Type(ty) => Some((self.view().catalog.definition(ty), ty.clone())),
            _ => None,
        };
        let created = store::create(&mut self.tx.txn, &mut self.tx.changes, descriptor).await;
        self.tx.changed();
        created.map_err(|error| self.catalog_error(error))?;

        // No other session finds the name of the type. Later changes of it are drafts, as those of any type.
        if let Some((definition, ty)) = made_type {
            types::define_for(definition, &ty);
        }
        Ok(())
    }

    /// Gives an OID to each part that has none yet: defaults, row types.
    async fn number_parts(&mut self, descriptor: &mut Descriptor) -> SqlResult<()> {
        // Only an object with a lent OID has a version above those of its parts' predecessors.
        let is_lent = self.shared.is_lent(descriptor.oid());
        for place in descriptor.unnumbered() {
            *place = match is_lent {
                true => self.tx.temporary_oid(self.shared).await?,
                false => self.new_oid().await?,
            };
        }
        Ok(())
    }

    /// Keeps with an object what it needs of others, so that a DROP of those finds it.
    fn note_needs(&mut self, descriptor: &mut Descriptor) {
        let needed = sql::depend::needs(&self.view().catalog, descriptor);
        let header = descriptor.header();
        if header.dependencies != needed || !header.notes_needs {
            let header = descriptor.header_mut();
            (header.dependencies, header.notes_needs) = (needed, true);
        }
    }

    /// Replaces a locked object.
    pub(crate) async fn replace(&mut self, old: &Descriptor, new: Descriptor) -> SqlResult<()> {
        self.put(old, new).await.map(|_| ())
    }

    /// Replaces a locked object; the new one as it was written.
    pub(super) async fn put(&mut self, old: &Descriptor, new: Descriptor) -> SqlResult<Descriptor> {
        self.check_no_type_cycle(old, &new).await?;
        match new {
            Descriptor::Table(_) => self.write_over(old, new).await,
            _ => self.redefine(old, new).await,
        }
    }

    /// The same, whatever unstored expressions rest on the object.
    pub(super) async fn write_over(
        &mut self,
        old: &Descriptor,
        mut new: Descriptor,
    ) -> SqlResult<Descriptor> {
        self.number_parts(&mut new).await?;
        self.note_needs(&mut new);
        self.fence_redefined(old, &new).await?;
        self.pin_dependencies(Some(old), &new).await?;
        let replaced = store::replace(&mut self.tx.txn, &mut self.tx.changes, old, new).await;
        self.tx.changed();
        let new = replaced.map_err(|error| self.catalog_error(error))?;
        self.follow_fields(old, &new).await?;
        self.after_redefinition(old, &new).await?;
        Ok(new)
    }

    /// Replaces a locked table.
    pub(crate) async fn replace_table(
        &mut self,
        old: &Arc<Table>,
        mut new: Table,
    ) -> SqlResult<Arc<Table>> {
        // A constraint that takes over an index relies on what that has checked.
        if let Some(index) =
            new.indexes.iter().find(|index| index.is_constraint && !index.is_valid())
        {
            let name = &old.index_by_oid(index.oid).unwrap_or(index).name;
            let message = format!("index \"{name}\" is not valid");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        self.fence_abandoned(old, &new).await?;

        // The hidden column of an expression goes with the last index that needs it.
        new.drop_unused_computed();
        self.narrow_columns(old, &mut new);
        self.keep_not_null_names(old, &mut new)?;
        Expiry::follow_rename(old, &mut new);
        self.name_key_indexes(old, &mut new);
        self.check_table(&new)?;
        match self.put(&Descriptor::Table(old.clone()), new.into()).await? {
            Descriptor::Table(table) => Ok(table),
            other => Err(SqlError::internal(format!("\"{}\" is not a table", other.name()))),
        }
    }

    /// Keys of earlier releases name no index. They come to name theirs when the table's keys change anyway, since only then
    /// are its writers kept out.
    fn name_key_indexes(&mut self, old: &Table, new: &mut Table) {
        if old.foreign_keys == new.foreign_keys {
            return;
        }

        // The copy for a new partition may be made before that has its part of the index.
        let view = self.view();
        for key in new.foreign_keys.iter_mut().filter(|key| key.index == 0 && key.parent == 0) {
            let index = view.catalog.table(key.references).and_then(|own| own.index_for(key));
            key.index = index.filter(|own| own.is_finished()).map_or(0, |own| own.oid);
        }
    }

    /// Rules that many kinds of statements could break.
    fn check_table(&self, table: &Table) -> SqlResult<()> {
        super::foreign::check_foreign(&self.view, table)?;
        check_virtual_columns(table)?;
        check_periods(table)?;
        Expiry::of(table)?;
        if table.is_partitioned() && table.columns.iter().any(|own| own.not_null.no_inherit) {
            return Err(SqlError::not_supported(
                "not-null constraints on partitioned tables cannot be NO INHERIT",
            ));
        }
        Ok(())
    }

    /// Drops a locked object.
    pub(crate) fn remove(&mut self, old: &Descriptor) {
        store::remove(&mut self.tx.txn, &mut self.tx.changes, old);
        self.tx.changed();
    }

    /// True when the transaction itself has made the object: no other session can be using it.
    pub(crate) fn is_own(&self, oid: Oid) -> bool {
        self.tx.changes.has_created(oid)
    }
}
