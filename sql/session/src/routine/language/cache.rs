//! What a session keeps of the functions that it has called. Its open transaction holds it.
//!
//! **Programs are kept for one view of the catalog**, which also stands for a role and a search path.

use super::plpgsql::{Resolved, SessionProgram};
use super::statement::Cached;
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::Timestamp;
use base::memory::{Reclaim, reclaimable, share};
use executor::Frame;
use parking_lot::{Mutex, MutexGuard};
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::Oid;

/// With more functions of a language, none of them outlives the transaction.
const FUNCTIONS_MAX: usize = 128;

/// Code and plans take at most the memory budget divided by this.
const BUDGET_SHARE: usize = 8;

const FRAMES_MAX: usize = 8;

#[derive(Default)]
pub struct Cache {
    /// `None` until the first call, so that other sessions take no lock.
    code: Option<Arc<SharedCode>>,
    view: Option<(ViewKey, Arc<StatementContext>)>,
    /// The same with the tables of a trigger. Its code and the functions that it calls take turns, so both views are kept.
    trigger_view: Option<Arc<StatementContext>>,
    /// The view has nothing that belongs to one transaction.
    is_view_plain: bool,
    /// It is from an earlier transaction, and this one has not asked for it yet.
    is_view_inherited: bool,
    /// There are bodies that [`Cache::take_lasting`] has not looked at.
    pub(super) has_new_bodies: bool,
    frames: Vec<Frame>,
    /// The plans that have read at their caller's optimistic snapshot.
    pub(crate) optimistic_plans: Vec<Arc<crate::prepare::planning::CachedPlan>>,
}

#[derive(Default)]
pub(super) struct Code {
    /// Of functions in SQL, by OID, collation, and a hash of whatever else their meaning depends on.
    pub(super) bodies: FxHashMap<(Oid, Oid, u64), Arc<Cached>>,
    /// By function, and the table of a trigger. A call takes its program out, so each has its own.
    pub(super) programs: FxHashMap<(Oid, Oid), Box<SessionProgram>>,
    /// By the same, for each list of types. These stay during a call.
    pub(super) resolved: FxHashMap<(Oid, Oid), Vec<Arc<Resolved>>>,
    /// Of all code and plans that were added since it was last emptied.
    bytes: usize,
}

/// The memory budget can empty it at any time.
#[derive(Default)]
pub(super) struct SharedCode(Mutex<Code>);

impl SharedCode {
    /// Nobody may ask the memory budget under this lock.
    pub(super) fn lock(&self) -> MutexGuard<'_, Code> {
        self.0.lock()
    }
}

impl Code {
    fn clear_programs(&mut self) {
        self.programs.clear();
        self.resolved.clear();
    }
}

impl Reclaim for SharedCode {
    fn reclaim(&self) {
        let _code = std::mem::take(&mut *self.0.lock());
    }
}

/// Catalog, own changes of it, search path, old snapshot.
type ViewKey = (u64, u64, u64, Option<Timestamp>);

impl Cache {
    /// The transaction ends. Returns what may serve the next one.
    pub(crate) fn take_lasting(&mut self) -> Cache {
        self.keep_lasting();
        std::mem::take(self)
    }

    /// The same in place.
    pub(crate) fn keep_lasting(&mut self) {
        if let Some(code) = &self.code {
            let mut code = code.0.lock();
            if std::mem::take(&mut self.has_new_bodies) {
                let are_few = code.bodies.len() <= FUNCTIONS_MAX;
                code.bodies.retain(|_, body| are_few && body.may_last());
            }
            if !self.is_view_plain || code.resolved.len() > FUNCTIONS_MAX {
                self.view = None;
                code.clear_programs();
            }
        }

        self.trigger_view = None;
        self.is_view_inherited = true;
    }

    pub(super) fn shared_code(&mut self) -> &Arc<SharedCode> {
        self.code.get_or_insert_with(|| reclaimable(Arc::default()))
    }

    pub(super) fn code(&mut self) -> MutexGuard<'_, Code> {
        self.shared_code().lock()
    }

    /// Code or a plan of this size is about to be added.
    pub(super) fn make_room(&mut self, bytes: usize) {
        let mut code = self.code();
        if code.bytes + bytes > share(BUDGET_SHARE) {
            *code = Code::default();
        }
        code.bytes += bytes;
    }

    pub(super) fn has_view(&self, view: &Arc<StatementContext>) -> bool {
        self.view.as_ref().is_some_and(|(_, own)| Arc::ptr_eq(own, view))
    }

    pub(super) fn take_frame(&mut self) -> Frame {
        self.frames.pop().unwrap_or_default()
    }

    pub(super) fn keep_frame(&mut self, frame: Frame) {
        if self.frames.len() < FRAMES_MAX {
            self.frames.push(frame);
        }
    }
}

/// The catalog as the next statement of a function sees it.
pub(crate) fn current_view(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> Arc<StatementContext> {
    borrow_view(shared, transaction).clone()
}

/// The same without the tables of a running trigger, as the functions that it calls see it.
pub(super) fn function_view<'t>(
    shared: &Arc<SessionState>,
    transaction: &'t mut Transaction,
) -> &'t Arc<StatementContext> {
    let key = (
        shared.engine.catalog().current_id(),
        transaction.changes_version,
        shared.guc.lock().path_version(),
        transaction.old_snapshot(shared),
    );
    let is_inherited = std::mem::take(&mut transaction.functions.is_view_inherited);
    let is_plain = |transaction: &Transaction| {
        matches!(key, (_, 0, _, None))
            && transaction.first_catalog.as_ref().is_none_or(|first| first.id() == key.0)
            && !shared.is_in_past()
    };

    // Most statements see the same catalog as the one before.
    let known = transaction.functions.view.take();
    let known = known.filter(|(own, _)| *own == key && (!is_inherited || is_plain(transaction)));
    let entry = known.unwrap_or_else(|| {
        let mut view = statement_view(shared, Some(&*transaction));
        view.transition = None;
        transaction.functions.trigger_view = None;
        transaction.functions.is_view_plain = is_plain(transaction);
        transaction.functions.code().clear_programs();
        (key, Arc::new(view))
    });
    &transaction.functions.view.insert(entry).1
}

pub(super) fn borrow_view<'t>(
    shared: &Arc<SessionState>,
    transaction: &'t mut Transaction,
) -> &'t Arc<StatementContext> {
    let Some(tables) = transaction.transition.clone() else {
        return function_view(shared, transaction);
    };
    let view = function_view(shared, transaction).clone();

    // Each run of a trigger has its own tables under the same names.
    let known = &mut transaction.functions.trigger_view;
    known.take_if(|own| !own.transition.as_ref().is_some_and(|own| Arc::ptr_eq(own, &tables)));
    known.get_or_insert_with(|| {
        let mut own = view.without_notes();
        own.transition = Some(tables);
        Arc::new(own)
    })
}
