//! Reads at another snapshot than the statement's, for the lifetime of a guard.
//!
//! **The previous snapshot is back when the guard is dropped**, also after an error or a cancel. Scopes nest.

use crate::look_back::CursorView;
use crate::nested::Caller;
use crate::txn::Txn;
use crate::view::View;
use base::{BoxFuture, KvResult, Timestamp};
use std::mem::replace;
use std::ops::{Deref, DerefMut};

/// The statement's own snapshot, while the latest state is read instead.
#[derive(Clone, Copy)]
pub(crate) struct SuspendedView {
    pub(crate) ts: Option<Timestamp>,
    /// See [`ViewScope::crosschecked`].
    pub(crate) is_crosschecked: bool,
}

/// What the end of a scope does.
enum Restoration {
    View(Option<View>, Option<SuspendedView>),
    Caller(Caller),
    /// The next read draws, unless one has.
    Optimistic,
}

/// Borrows a transaction, or something that holds one, and dereferences to it.
#[must_use]
pub struct ViewScope<'a, T: AsMut<Txn>> {
    holder: &'a mut T,
    end: Option<Restoration>,
}

impl<'a, T: AsMut<Txn>> ViewScope<'a, T> {
    /// Reads see all that is committed by now, and all own writes: for constraints, and DDL behind its fence. COMMIT does not
    /// check these reads, so the caller's locks must keep them true.
    pub async fn latest(holder: &'a mut T) -> KvResult<Self> {
        let txn: &mut Txn = holder.as_mut();
        let (view, suspended) = (txn.draw_latest().await?, txn.suspended);
        txn.suspended.get_or_insert(SuspendedView { ts: view.ts(), is_crosschecked: false });
        Ok(ViewScope { holder, end: Some(Restoration::View(Some(view), suspended)) })
    }

    /// Within [`ViewScope::latest`]: above READ COMMITTED, a lock fails on a version that the transaction's snapshot does not
    /// show. This is PostgreSQL's crosscheck snapshot for the actions of foreign keys.
    pub fn crosschecked(holder: &'a mut T) -> Self {
        let txn: &mut Txn = holder.as_mut();
        let suspended = txn.suspended;
        txn.suspended = suspended.map(|own| SuspendedView { is_crosschecked: true, ..own });
        ViewScope { holder, end: Some(Restoration::View(None, suspended)) }
    }

    /// See [`Txn::begin_optimistic`]; `None` if the statement may not read so.
    pub fn optimistic(holder: &'a mut T) -> Option<Self> {
        let has_begun = holder.as_mut().begin_optimistic();
        has_begun.then(|| ViewScope { holder, end: Some(Restoration::Optimistic) })
    }

    /// An optimistic snapshot to find rows that the statement goes on to lock; `None` if it may not have one. No storage that
    /// it reads is younger than `floor`. [`ViewScope::pin_search`] precedes the locks.
    pub fn search(holder: &'a mut T, floor: Timestamp) -> Option<Self> {
        let txn: &mut Txn = holder.as_mut();
        if !txn.begin_search(floor) {
            return None;
        }
        let end = Some(Restoration::View(Some(View::Open), txn.suspended));
        Some(ViewScope { holder, end })
    }

    /// The search is complete, and locks compare their rows with its snapshot. That may be stale for any other key.
    pub fn pin_search(&mut self) {
        self.holder.as_mut().pin_search();
    }

    /// A function runs statements. `fresh`: it sees what others have committed meanwhile, as far as the isolation level
    /// shows it.
    pub fn function(holder: &'a mut T, fresh: bool) -> Self {
        let caller = holder.as_mut().enter_function(fresh);
        ViewScope { holder, end: Some(Restoration::Caller(caller)) }
    }

    /// A paused query resumes. To a statement around it, it is like a function that may write.
    pub fn cursor(holder: &'a mut T, cursor: &CursorView) -> Self {
        let caller = holder.as_mut().look_back(cursor);
        ViewScope { holder, end: Some(Restoration::Caller(caller)) }
    }

    /// Its end restores nothing: a procedure has put another transaction in the place of this one.
    pub fn dismiss(&mut self) {
        self.end = None;
    }
}

impl<T: AsMut<Txn>> Drop for ViewScope<'_, T> {
    fn drop(&mut self) {
        if let Some(end) = self.end.take() {
            end.apply(self.holder.as_mut());
        }
    }
}

impl Restoration {
    fn apply(self, txn: &mut Txn) {
        match self {
            Restoration::View(view, suspended) => {
                txn.suspended = suspended;
                if let Some(view) = view {
                    txn.view = view;
                }
            }
            Restoration::Caller(caller) => txn.leave_function(caller),
            Restoration::Optimistic if txn.is_optimistic() => txn.view = View::Open,
            Restoration::Optimistic => {}
        }
    }
}

impl<T: AsMut<Txn>> Deref for ViewScope<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.holder
    }
}

impl<T: AsMut<Txn>> DerefMut for ViewScope<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.holder
    }
}

impl AsRef<Txn> for Txn {
    fn as_ref(&self) -> &Txn {
        self
    }
}

impl AsMut<Txn> for Txn {
    fn as_mut(&mut self) -> &mut Txn {
        self
    }
}

impl Txn {
    /// Within [`ViewScope::latest`], after a wait: reads see what has been committed meanwhile.
    pub async fn advance_latest(&mut self) -> KvResult<()> {
        assert!(self.reads_newest(), "a statement's snapshot cannot advance");
        self.draw_latest().await.map(drop)
    }

    /// Returns the view that it replaces.
    #[inline(never)]
    fn draw_latest(&mut self) -> BoxFuture<'_, KvResult<View>> {
        Box::pin(async move {
            let ts = self.core.oracle.now().await?;
            let newest = View::Drawn(self.pin(ts));
            Ok(replace(&mut self.view, newest))
        })
    }
}
