//! A new label of an enum becomes known to all nodes before any session can write it: a node that
//! reads a value has to have its label.
//!
//! ```text
//! own transaction    the label is there and pending: no input gives it       then all nodes load it
//! the statement's    it is pending no more                                   with the commit
//! ```

use super::super::Ddl;
use super::labels;
use catalog::{CatalogChanges, Descriptor, Type, TypeBody, changes, store};
use grammar::ast::NewLabel;
use sql::state::errors;
use txn::Isolation;
use types::SqlResult;

impl Ddl<'_> {
    /// Announces a label. A transaction that has changed the type before holds its lock, and one with a
    /// snapshot could not change it afterwards: there the label is announced with the commit.
    pub(super) async fn announce_label(&mut self, ty: &Type, add: &NewLabel) -> SqlResult<()> {
        let has_snapshot = self.tx.txn.isolation() != Isolation::ReadCommitted;
        if has_snapshot || self.tx.changes.has_changed(ty.oid) {
            return Ok(());
        }
        let engine = self.shared.engine.clone();
        let catalog = engine.catalog().current();
        let from_kv = |error| errors::from_kv(error, &catalog);
        let from_catalog = |error| errors::from_catalog(error, &catalog);

        // Other nodes have to load the label before the statement's own transaction commits.
        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let old = store::lock(&mut txn, ty.oid).await.map_err(from_catalog)?;

        // What is wrong with the statement is said when it runs.
        let mut new = old.clone();
        let is_added = match &mut new {
            Some(Descriptor::Type(ty)) => match &mut std::sync::Arc::make_mut(ty).body {
                TypeBody::Enum(body) => labels::add_pending(body, add),
                _ => false,
            },
            _ => false,
        };
        let (Some(old), Some(mut new), true) = (old, new, is_added) else {
            txn.rollback().await;
            return Ok(());
        };

        // New parts of the descriptor need OIDs before it is written.
        for place in new.unnumbered() {
            *place = engine.new_oid(&catalog).await?;
        }
        let mut changed = CatalogChanges::default();
        store::replace(&mut txn, &mut changed, &old, new).await.map_err(from_catalog)?;
        let draw = engine.client().now().await.map_err(from_kv)?;
        changes::note(&mut txn, &changed, &[], draw);

        // This waits until all nodes have loaded the label. A later statement would take that for granted.
        let _guard = sql::Irreversible::begin(self.shared)?;
        if let Some(at) = txn.commit().await.map_err(from_kv)? {
            engine.catalog().publish(draw, at).await.map_err(from_catalog)?;
        }

        // The statement itself has to see the type as it is now.
        self.tx.txn.begin_statement(false);

        // Under its fence, the statement would take its own announcement for a reason to run again.
        if self.tx.fences.has(ty.oid) {
            self.renew_catalog();
        }
        Ok(())
    }
}
