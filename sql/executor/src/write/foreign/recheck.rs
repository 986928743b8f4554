//! The checks of a transaction that hold only while it keeps its locks. COMMIT repeats them if a failover has taken
//! the locks away (`docs/design/transactions.md#lost-locks`).

use super::stored::is_large;
use super::{Deferred, Event, PLAN_BYTES};
use crate::state::Cx;
use schema::descriptor::ForeignKeyAction;
use std::sync::Arc;

/// **Whoever calls [`txn::Txn::hold`] or takes a predicate lock has noted its event here.** Those of statements that
/// were undone stay: they only read, and find nothing.
#[derive(Default)]
pub struct Rechecks {
    checks: Deferred,
    is_incomplete: bool,
}

impl Rechecks {
    /// False if there are none, or not all of them were kept.
    pub fn can_repeat(&self) -> bool {
        !self.is_incomplete && !self.checks.is_empty()
    }

    pub fn all(&self) -> Deferred {
        self.checks.clone()
    }

    /// A lost lock will fail the commit.
    pub fn abandon(&mut self) {
        *self = Rechecks { checks: Deferred::default(), is_incomplete: true };
    }
}

/// Keeps a check for the commit, unless the transaction is too large: then it spills, and its locks become intents.
pub(super) fn note(event: impl FnOnce() -> Event, cx: &mut Cx<'_>) {
    let Some(rechecks) = cx.txn.rechecks().filter(|own| !own.is_incomplete) else { return };
    let mut event = event();

    // Its action will have run, so no row may refer to a key that is gone.
    if let Event::Left { left, .. } = &mut event {
        left.iter_mut().for_each(|key| key.action = ForeignKeyAction::NoAction);
    }
    rechecks.checks.push(Arc::new(event));
    rechecks.checks.spool.bytes += PLAN_BYTES;

    let bytes = rechecks.checks.spool.bytes;
    if is_large(bytes, &*cx.txn) {
        cx.txn.rechecks().into_iter().for_each(Rechecks::abandon);
    }
}
