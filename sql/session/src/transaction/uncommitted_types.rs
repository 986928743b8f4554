//! Types as a transaction has changed them. Its session sees them as [`Drafts`] until it ends.
//!
//! ```text
//! BEGIN; ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
//! SELECT 'blue'::mood;       -- this session: by the draft
//! SELECT 'sad'::mood;        -- all others, until the commit
//! ```

use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use catalog::{CatalogChanges, CatalogSnapshot, Descriptor, Oid};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use types::{Definition, DefinitionKind, Drafts, EnumLabel};

/// Keeps the drafts of a session in step with the changes of its transaction.
pub(crate) struct UncommittedTypes {
    shared: Arc<SessionState>,
    /// A session has other transactions beside its own at times. Those must leave its drafts alone.
    has_drafts: AtomicBool,
}

impl UncommittedTypes {
    pub(crate) fn new(shared: Arc<SessionState>) -> UncommittedTypes {
        UncommittedTypes { shared, has_drafts: AtomicBool::new(false) }
    }

    /// These are the transaction's changes from now on.
    pub(super) fn follow(&self, changes: &CatalogChanges) {
        if changes.is_empty() {
            return self.clear();
        }

        let (changes, committed) = (changes.clone(), self.shared.engine.catalog().current());
        self.drafts().set(move |oid| draft(&changes, &committed, oid));
        self.has_drafts.store(true, Relaxed);
    }

    /// The transaction has no changes any more.
    pub(super) fn clear(&self) {
        if self.has_drafts.load(Relaxed) {
            self.has_drafts.store(false, Relaxed);
            self.drafts().clear();
        }
    }

    fn drafts(&self) -> &Drafts {
        &self.shared.drafts
    }
}

impl Drop for UncommittedTypes {
    fn drop(&mut self) {
        self.clear();
    }
}

/// The definition of a type, if it is among the changes.
fn draft(changes: &CatalogChanges, base: &Arc<CatalogSnapshot>, oid: Oid) -> Option<Definition> {
    let catalog = changes.over(base);
    let object = catalog.object_with(oid).filter(|object| changes.has_changed(object.oid()))?;
    let Descriptor::Type(ty) = object else { return catalog.rows_of(object) };

    // As in PostgreSQL, no value can have a new label before the commit, unless the type is new too.
    let mut definition = catalog.definition(ty);
    if let DefinitionKind::Enum(labels) = &mut definition.kind
        && !changes.has_created(ty.oid)
        && let Some(committed) = types::labels_of(ty.oid)
    {
        labels.iter_mut().for_each(|label| label.is_pending |= !is_usable(label, &committed));
    }
    Some(definition)
}

fn is_usable(label: &EnumLabel, committed: &[EnumLabel]) -> bool {
    committed.iter().any(|known| !known.is_pending && known.key == label.key)
}

impl StatementContext {
    /// Makes the type of a relation's rows known to the process. Other sessions use it too, so it gets the committed
    /// columns if there are any.
    pub(crate) fn define_rows(&self, type_oid: Oid) {
        // The types of the past are drafts of the session.
        if type_oid >= base::layout::FIRST_USER_OID && self.shared.is_in_past() {
            return;
        }

        let committed = self.shared.engine.catalog().current();
        let is_committed = committed.object_with(type_oid).is_some();
        let catalog = if is_committed { &committed } else { &self.catalog };
        catalog.define_rows(type_oid);
    }
}
