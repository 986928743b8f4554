//! CREATE OR REPLACE VIEW for a view that is there.

use crate::ddl::Ddl;
use crate::depend::{Address, Graph, RELATION};
use catalog::{Descriptor, Oid, View};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// CREATE OR REPLACE VIEW for a view that is there.
    pub(super) async fn replace_view(&mut self, found: &View, mut view: View) -> SqlResult<()> {
        self.view().need_owner(found.oid)?;
        check_replacement(found, &view)?;
        self.check_no_circle(found, &view)?;
        let old = self.lock(found.oid).await?;

        // PostgreSQL replaces the query alone: the owner, rights and comments stay.
        view.header.oid = found.oid;
        view.header.owner = found.owner;
        view.header.comment.clone_from(&found.comment);
        view.header.acl.clone_from(&found.acl);
        view.column_comments.clone_from(&found.column_comments);

        // Other objects may use the type of the view's rows.
        (view.row_type, view.array_type) = (found.row_type, found.array_type);
        view.rule_oid = found.rule_oid;
        view.triggers.clone_from(&found.triggers);
        view.rules.clone_from(&found.rules);

        // The columns keep their defaults for INSERT and their privileges.
        for (column, known) in view.columns.iter_mut().zip(&found.columns) {
            column.default.clone_from(&known.default);
            column.default_oid = known.default_oid;
            column.acl.clone_from(&known.acl);
        }
        self.replace(&old, Descriptor::View(Arc::new(view))).await
    }

    /// A view must not read itself.
    fn check_no_circle(&mut self, old: &View, new: &View) -> SqlResult<()> {
        // What a DROP of the view would take along is what reads it.
        let graph = Graph::new(&self.view().catalog);
        let readers = graph.dropped_with(&[Address::new(RELATION, old.oid)]).unwrap_or_default();
        let reads = |oid: Oid| new.sources.iter().any(|source| source.oid == oid);
        let is_circle = readers
            .iter()
            .any(|reader| reader.address.class == RELATION && reads(reader.address.oid));
        if is_circle {
            return Err(SqlError::new(
                sqlstate::INVALID_OBJECT_DEFINITION,
                format!("infinite recursion detected in rules for relation \"{}\"", old.name),
            ));
        }
        Ok(())
    }
}

/// CREATE OR REPLACE VIEW may only add columns at the end.
fn check_replacement(old: &View, new: &View) -> SqlResult<()> {
    let wrong = |message: String| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
    if new.columns.len() < old.columns.len() {
        return wrong("cannot drop columns from view".to_owned());
    }

    // Views over this one rely on the place and the type of each column.
    for (old, new) in old.columns.iter().zip(&new.columns) {
        if old.name != new.name {
            return Err(column_renamed(&old.name, &new.name));
        }
        if old.ty != new.ty {
            return wrong(format!(
                "cannot change data type of view column \"{}\" from {} to {}",
                old.name, old.ty, new.ty
            ));
        }
    }
    Ok(())
}

fn column_renamed(old: &str, new: &str) -> SqlError {
    let message = format!("cannot change name of view column \"{old}\" to \"{new}\"");
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
        .with_hint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
}
