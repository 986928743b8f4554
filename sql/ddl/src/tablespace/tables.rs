//! The tablespaces of tables and databases, and the placing of new storage.

use crate::Ddl;
use catalog::acl::right;
use catalog::{
    CatalogSnapshot, Oid, PG_DEFAULT, PG_GLOBAL, Table, TableKind, TableLock, Tablespace,
};
use grammar::ast::Ident;
use replication::publication::logged_in;
use sql::access::refused;
use sql::common::names::fold;
use sql::state::guc::split_names;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Gives a new table the tablespace that it names, or that of its partitioned table, or that of the session's settings.
    pub(crate) fn choose_tablespace(
        &mut self,
        table: &mut Table,
        named: Option<&Ident>,
        parent: Option<&Table>,
    ) -> SqlResult<()> {
        let found = match (named, parent.filter(|parent| parent.tablespace != 0)) {
            (Some(name), _) => Some(self.existing_tablespace(&fold(name))?),
            (None, Some(parent)) => self.view().catalog.tablespace(parent.tablespace),
            (None, None) => self.tablespace_by_setting(table.kind == TableKind::Temporary),
        };
        table.tablespace = found.map_or(Ok(0), |found| self.usable_by_table(&found))?;
        Ok(())
    }

    /// ALTER TABLE … SET TABLESPACE. Placement then moves the replicas.
    pub(crate) async fn set_tablespace(&mut self, oid: Oid, name: &Ident) -> SqlResult<()> {
        let found = self.existing_tablespace(&fold(name))?;
        let tablespace = self.usable_by_table(&found)?;
        let old = self.lock_table(oid).await?;
        if old.tablespace == tablespace {
            return Ok(());
        }

        // Placement hears of it only after the commit, which is too late for the first rows of a new table.
        let is_placed_now = self.shared.engine.client().has_regions()
            && !old.is_partitioned()
            && self.tx.new_storages.contains(&old.storage_id)
            && !self.tx.txn.has_touched(&base::layout::table_span(old.storage_id));
        let mut new = Table { tablespace, ..Table::clone(&old) };
        if !is_placed_now {
            return self.replace_table(&old, new).await.map(drop);
        }
        self.move_storage(&mut new).await?;
        let new = self.replace_table(&old, new).await?;
        self.rewrite(&old, &new, &mut crate::rewrite::NoChange).await
    }

    /// Waits for the writers of the published tables that become confined: they would go on logging rows in `pg_default`.
    pub(crate) async fn fence_newly_confined(&mut self, before: &CatalogSnapshot) -> SqlResult<()> {
        let after = self.view().catalog.clone();
        let is_meant = |table: &&Arc<Table>| {
            after.is_confined(table)
                && logged_in(before, table).is_some_and(|place| place.storage.is_none())
        };
        for oid in Vec::from_iter(after.tables().filter(is_meant).map(|table| table.oid)) {
            self.fence_as(oid, TableLock::Share).await?;
        }
        Ok(())
    }

    /// An index lies with its table, so it can only name a tablespace that places rows alike.
    pub(crate) fn check_index_tablespace(
        &mut self,
        table: &Table,
        named: Option<&Ident>,
    ) -> SqlResult<()> {
        let Some(name) = named else { return Ok(()) };
        let found = self.existing_tablespace(&fold(name))?;
        self.usable_by_table(&found)?;

        let catalog = self.view().catalog.clone();
        let regions = |oid| catalog.separate_tablespace(oid).map(|own| &own.regions);
        if regions(found.oid) == regions(catalog.tablespace_of(table)) {
            return Ok(());
        }
        let message =
            format!("an index cannot lie in other regions than its table \"{}\"", table.name);
        Err(SqlError::not_supported(message)
            .with_hint("Move the table with ALTER TABLE ... SET TABLESPACE."))
    }

    /// As in PostgreSQL, one that is gone, or that temporary tables may not use, does not count.
    fn tablespace_by_setting(&mut self, is_temporary: bool) -> Option<Arc<Tablespace>> {
        let name = if is_temporary { "temp_tablespaces" } else { "default_tablespace" };
        let value = self.shared.guc.lock().get(name).filter(|own| !own.is_empty())?.to_owned();
        let catalog = self.view().catalog.clone();
        if !is_temporary {
            return catalog.tablespace_named(&value);
        }
        let mut named =
            split_names(&value)?.into_iter().filter_map(|name| catalog.tablespace_named(&name));
        named.find(|found| self.check_may_create(found).is_ok())
    }

    /// What a table notes for this tablespace.
    fn usable_by_table(&mut self, found: &Tablespace) -> SqlResult<Oid> {
        if found.oid == PG_GLOBAL {
            let message = "only shared relations can be placed in pg_global tablespace";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        if found.oid == self.view().catalog.tablespace_of_database(self.shared.database) {
            return Ok(0);
        }
        self.check_may_create(found).map(|()| found.oid)
    }

    /// The same for a database that is in the tablespace `present`, or copies one that is.
    pub(crate) fn usable_by_database(&mut self, name: &str, present: Oid) -> SqlResult<Oid> {
        let found = self.existing_tablespace(name)?;
        if found.oid == PG_GLOBAL {
            let message = "pg_global cannot be used as default tablespace";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let oid = if found.oid == PG_DEFAULT { 0 } else { found.oid };
        if oid != present {
            self.check_may_create(&found)?;
        }
        Ok(oid)
    }

    fn check_may_create(&mut self, found: &Tablespace) -> SqlResult<()> {
        let view = self.view();
        match view.catalog.object(found.oid) {
            Some(_) => view.need_of(found.oid, right::CREATE),
            None if view.is_superuser => Ok(()),
            None => Err(refused(format!("permission denied for tablespace {}", found.name))),
        }
    }

    /// Precedes GRANT and REVOKE. They need a descriptor, which `pg_default` gets at its first change.
    pub(crate) async fn prepare_grant(&mut self, name: &str) -> SqlResult<()> {
        let oid = self.existing_tablespace(name)?.oid;
        self.store_default_tablespace(oid).await
    }

    /// Brings the new storage of a table into the regions of its tablespace, before it has a row.
    pub(crate) async fn place_storage(&mut self, table: &Table) -> SqlResult<()> {
        let database = self.view().catalog.schema(table.schema).map(|schema| schema.database);
        self.place_storage_in(table, database.unwrap_or(self.shared.database)).await
    }

    pub(crate) async fn place_storage_in(&mut self, table: &Table, database: Oid) -> SqlResult<()> {
        let own = self.view().catalog.clone();
        let oid = if table.tablespace == 0 {
            own.tablespace_of_database(database)
        } else {
            table.tablespace
        };

        // Meta must not hear of a change that may be rolled back.
        let committed = self.shared.engine.catalog().current();
        let regions = |catalog: &CatalogSnapshot| {
            catalog
                .separate_tablespace(oid)
                .map(|own| (own.regions.clone(), own.read_regions.clone()))
        };
        if self.tx.changes.has_changed(oid) && regions(&own) != regions(&committed) {
            let message = format!(
                "cannot place \"{}\" in a tablespace whose regions this transaction has changed",
                table.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("Commit ALTER TABLESPACE first."));
        }
        let catalog = if committed.object(oid).is_some() { &committed } else { &own };
        let has_rows = matches!(table.kind, TableKind::Ordinary | TableKind::Temporary)
            && !table.is_partitioned();
        let Some(tablespace) = catalog.separate_tablespace(oid).filter(|_| has_rows) else {
            return Ok(());
        };

        // Meta remembers its tablespace.
        self.shared.retire_storage(table.storage_id);
        let placed =
            self.shared.engine.client().place_storage(table.storage_id, tablespace.rule()).await;
        let placed = placed.map_err(|error| self.kv(error))?.map_err(|reason| {
            let message = format!(
                "cannot place \"{}\" in tablespace \"{}\": {reason}",
                table.name, tablespace.name
            );
            SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
                "Start the nodes of its regions, or give it others with ALTER TABLESPACE.",
            )
        })?;
        self.tx.placed_storages.push(placed);
        Ok(())
    }
}
