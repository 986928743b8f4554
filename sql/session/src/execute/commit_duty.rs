//! What a session may have left for the commit of its transaction. The quick commit of a read asks the same list.

use crate::state::session_state::SessionState;
use std::sync::atomic::Ordering;

/// In the order in which a commit does them.
#[derive(Clone, Copy)]
pub(super) enum CommitDuty {
    DomainChecks,
    HeldCursors,
    /// ON COMMIT of temporary tables.
    TemporaryTables,
    /// The transaction was delegated to this node.
    Gateway,
    Notifications,
    AdvisoryLocks,
}

impl CommitDuty {
    pub(super) const ALL: [CommitDuty; 6] = [
        CommitDuty::DomainChecks,
        CommitDuty::HeldCursors,
        CommitDuty::TemporaryTables,
        CommitDuty::Gateway,
        CommitDuty::Notifications,
        CommitDuty::AdvisoryLocks,
    ];

    #[inline]
    pub(super) fn is_due(self, shared: &SessionState) -> bool {
        match self {
            CommitDuty::DomainChecks => shared.domain_checks.has_any(),
            CommitDuty::HeldCursors => shared.portals.any(|own| own.wants_hold && !own.is_held),
            CommitDuty::TemporaryTables => shared.has_commit_actions.load(Ordering::Relaxed),
            CommitDuty::Gateway => shared.shadow.is_some(),
            CommitDuty::Notifications => !shared.pending.lock().is_empty(),
            CommitDuty::AdvisoryLocks => !shared.transaction.advisory.lock().is_empty(),
        }
    }
}
