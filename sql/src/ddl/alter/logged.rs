//! SET LOGGED and SET UNLOGGED.

use crate::ddl::Ddl;
use crate::ddl::related::tables_needing;
use crate::ddl::table_facts::refers_to;
use crate::session::view::SessionView;
use catalog::{Table, TableKind};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// SET LOGGED and SET UNLOGGED. A table that is logged refers to such tables alone.
    pub(super) async fn set_unlogged(
        &mut self,
        oid: catalog::Oid,
        unlogged: bool,
    ) -> SqlResult<()> {
        let invalid = |message| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        let old = self.lock_table(oid).await?;

        // PostgreSQL writes no WAL for temporary tables, so neither form says anything about them.
        if old.kind == TableKind::Temporary {
            return invalid(format!(
                "cannot change logged status of table \"{}\" because it is temporary",
                old.name
            ));
        }

        let found = in_the_way(&self.view(), &old, unlogged);
        if let Some(found) = found {
            let (to, kind) = if unlogged { ("unlogged", "logged") } else { ("logged", "unlogged") };
            return invalid(format!(
                "could not change table \"{}\" to {to} because it references {kind} table \"{found}\"",
                old.name
            ));
        }

        let mut new = (*old).clone();
        new.is_unlogged = unlogged;
        self.replace_table(&old, new).await.map(|_| ())
    }
}

/// A table of the other kind that a foreign key ties to this one.
fn in_the_way(view: &SessionView, old: &Table, unlogged: bool) -> Option<String> {
    // PostgreSQL empties unlogged tables after a crash: logged rows would lose their parents.
    // SET LOGGED asks what this table refers to, SET UNLOGGED what refers to it.
    let found = if unlogged { logged_child(view, old) } else { unlogged_parent(view, old) };
    found.map(|table| table.name.clone())
}

/// Another table that is logged and refers to this one.
fn logged_child<'v>(view: &'v SessionView, table: &Table) -> Option<&'v Table> {
    let mut others = tables_needing(&view.catalog, table.oid);
    others.find(|other| other.oid != table.oid && !other.is_unlogged && refers_to(other, table.oid))
}

/// Another table that is unlogged and that this one refers to.
fn unlogged_parent<'v>(view: &'v SessionView, table: &Table) -> Option<&'v Table> {
    let parents = table.foreign_keys.iter().filter_map(|key| view.catalog.table(key.references));

    // A key of the table to itself is no obstacle: both ends change at once.
    parents.map(Arc::as_ref).find(|parent| parent.oid != table.oid && parent.is_unlogged)
}
