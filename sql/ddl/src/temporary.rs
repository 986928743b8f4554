//! Temporary tables live in a schema of the session's own, which goes with the session.

use super::Ddl;
use super::related::{parents_of, tables_needing};
use super::table_facts::refers_to;
use catalog::acl::right;
use catalog::{
    CatalogSnapshot, Descriptor, Header, Oid, OnCommit, POSTGRES_ROLE, Relation, Schema, Table,
};
use sql::access::refused;
use sql::depend::{Address, RELATION};
use sql::state::session_state::SessionState;
use sql::transaction::Transaction;
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// The session's schema for temporary tables, made when there is none yet.
    pub(super) async fn temporary_schema(&mut self) -> SqlResult<Arc<Schema>> {
        let name = self.shared.temp_schema_name();
        if let Some(schema) = self.view().schema_named(&name) {
            return Ok(schema.clone());
        }
        let allowed = self.view().need_of(self.shared.database, right::TEMPORARY);
        allowed.map_err(|_| no_temporary_tables(&self.shared.database_name))?;

        // As in PostgreSQL the role does not own it, or it could not be dropped until the session ends.
        let header =
            Header::new(self.tx.temporary_oid(self.shared).await?, 0, name).owned_by(POSTGRES_ROLE);
        let schema =
            Arc::new(Schema { header, database: self.shared.database, ..Schema::default() });
        self.create_owned(Descriptor::Schema(schema.clone())).await?;
        Ok(schema)
    }

    /// An OID for an object in a schema, or for its part or storage. Temporary ones may get a used one.
    pub(crate) async fn new_oid_in(&mut self, schema: Oid) -> SqlResult<Oid> {
        let view = self.view();
        match view
            .schema_named(&self.shared.temp_schema_name())
            .is_some_and(|own| own.oid == schema)
        {
            true => self.tx.temporary_oid(self.shared).await,
            false => self.new_oid().await,
        }
    }

    /// The same above another OID, for objects whose order counts.
    pub(crate) async fn new_oid_in_after(
        &mut self,
        schema: Oid,
        newest: Option<Oid>,
    ) -> SqlResult<Oid> {
        let oid = self.new_oid_in(schema).await?;
        match newest {
            Some(newest) if newest > oid => self.new_oid_after(newest).await,
            _ => Ok(oid),
        }
    }
}

fn no_temporary_tables(database: &str) -> SqlError {
    refused(format!("permission denied to create temporary tables in database \"{database}\""))
}

/// Does what ON COMMIT says of temporary tables, as the last part of a transaction.
pub(crate) async fn end_temporary(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
) -> SqlResult<()> {
    tx.txn.begin_statement(false);
    let mut ddl = Ddl::new(shared, tx, "");
    let view = ddl.view();

    // An ON COMMIT DROP table ends with the transaction that has made it, so it is among the new ones.
    let created = ddl.tx.changes.created().filter_map(|oid| view.catalog.table(oid));
    let dropped = created.filter(|table| table.on_commit == OnCommit::Drop);
    let dropped: Vec<Address> = dropped.map(|table| Address::new(RELATION, table.oid)).collect();
    if !dropped.is_empty() {
        ddl.drop_with_dependents(&dropped, true).await?;
    }

    // What is left of those that may have new rows.
    let view = ddl.view();
    let Some(schema) = view.schema_named(&shared.temp_schema_name()) else { return Ok(()) };

    let tables = view.catalog.relations(schema.oid).filter_map(|relation| match relation {
        Relation::Table(table) => Some(table),
        _ => None,
    });
    let emptied: Vec<Arc<Table>> = tables
        .filter(|table| table.on_commit == OnCommit::DeleteRows)
        .filter(|table| ddl.is_own(table.oid) || is_written(ddl.tx, &view.catalog, table))
        .cloned()
        .collect();

    emptied.iter().try_for_each(|table| check_emptied_together(&view.catalog, table))?;
    for table in emptied {
        ddl.truncate_table(table.oid, false).await?;
    }
    Ok(())
}

/// Rows come by the table's own name, or by that of a table above it.
fn is_written(tx: &Transaction, catalog: &CatalogSnapshot, table: &Table) -> bool {
    tx.written.contains(&table.oid)
        || parents_of(catalog, table).any(|parent| is_written(tx, catalog, parent))
}

/// Rows must not stay without those that they refer to.
fn check_emptied_together(catalog: &CatalogSnapshot, table: &Table) -> SqlResult<()> {
    for child in tables_needing(catalog, table.oid) {
        if refers_to(child, table.oid) && child.on_commit != OnCommit::DeleteRows {
            let message = "unsupported ON COMMIT and foreign key combination";
            return Err(SqlError::not_supported(message).with_detail(format!(
                "Table \"{}\" references \"{}\", but they do not have the same ON COMMIT setting.",
                child.name, table.name
            )));
        }
    }
    Ok(())
}
