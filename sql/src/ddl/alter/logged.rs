//! SET LOGGED and SET UNLOGGED.

use crate::ddl::Ddl;
use crate::session::view::SessionView;
use catalog::{Descriptor, Table, TableKind};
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
    let oid = old.oid;
    let unlogged_at = |oid| view.catalog.table(oid).is_some_and(|t: &Arc<Table>| t.is_unlogged);
    let mut parents = old.foreign_keys.iter().map(|key| key.references);

    // A key of the table to itself is no obstacle: both ends change at once.
    let parent = parents.find(|parent| *parent != oid && unlogged_at(*parent));
    let refers = |other: &&catalog::Descriptor| match other {
        Descriptor::Table(other) => {
            let mut keys = other.foreign_keys.iter();
            other.oid != oid && !other.is_unlogged && keys.any(|key| key.references == oid)
        }
        _ => false,
    };
    let child = view.catalog.referencing(oid).find(refers);

    // SET LOGGED asks what this table refers to, SET UNLOGGED what refers to it.
    match unlogged {
        true => child.map(|child| child.name().to_owned()),
        false => {
            let parent = parent.and_then(|parent| view.catalog.table(parent));
            parent.map(|parent| parent.name.clone())
        }
    }
}
