//! Types as a transaction has changed them. Its session sees them as [`Drafts`] until it ends.
//!
//! ```text
//! BEGIN; ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
//! SELECT 'blue'::mood;       -- this session: by the draft
//! SELECT 'sad'::mood;        -- all others, until the commit
//! ```
//!
//! So it does with the row types of relations that its snapshot keeps as they were.

use crate::resolve::definitions::has_same_meaning;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use catalog::{CatalogChanges, CatalogSnapshot, Descriptor, Oid};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use types::{Definition, DefinitionKind, Drafts, EnumLabel};

/// Keeps the drafts of a session in step with the changes of its transaction.
pub(crate) struct UncommittedTypes {
    shared: Arc<SessionState>,
    /// A session has other transactions beside its own at times. Those must leave its drafts alone.
    has_drafts: AtomicBool,
    /// The last catalog that was fitted to the transaction's snapshot.
    fitted: Mutex<Option<Arc<CatalogSnapshot>>>,
}

impl UncommittedTypes {
    pub(crate) fn new(shared: Arc<SessionState>) -> UncommittedTypes {
        UncommittedTypes { shared, has_drafts: AtomicBool::new(false), fitted: Mutex::new(None) }
    }

    /// These are the transaction's changes from now on.
    pub(super) fn follow(&self, changes: &CatalogChanges) {
        let fitted = self.fitted.lock().clone();
        if changes.is_empty() && fitted.is_none() {
            return self.clear();
        }

        let (changes, committed) = (changes.clone(), self.shared.engine.catalog().current());
        self.drafts().set(move |oid| {
            draft(&changes, &committed, oid)
                .or_else(|| earlier_rows(fitted.as_deref()?, &committed, oid))
        });
        self.has_drafts.store(true, Relaxed);
    }

    /// The transaction's statements see this catalog from now on.
    pub(crate) fn follow_snapshot(&self, changes: &CatalogChanges, fitted: &Arc<CatalogSnapshot>) {
        *self.fitted.lock() = Some(fitted.clone());
        self.follow(changes);
    }

    /// The transaction has ended.
    pub(super) fn reset(&mut self) {
        *self.fitted.get_mut() = None;
        self.clear();
    }

    fn clear(&self) {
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

/// The row type of a relation, if a snapshot keeps it with other columns than the committed ones.
fn earlier_rows(
    fitted: &CatalogSnapshot,
    committed: &CatalogSnapshot,
    oid: Oid,
) -> Option<Definition> {
    let object = fitted.object_with(oid)?;
    let is_current =
        committed.object(object.oid()).is_some_and(|own| has_same_meaning(object, own));
    fitted.rows_of(object).filter(|_| !is_current)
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
