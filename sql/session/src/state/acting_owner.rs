//! A session that acts for the owner of a table while a foreign key changes rows there: triggers, defaults and checks
//! of the table are the owner's, and must not run with the rights of the role that has deleted a referenced row.

use super::guc::{ActingAs, GucMark};
use super::session_state::SessionState;
use crate::resolve::statement_context::StatementContext;
use base::BoxFuture;
use catalog::Oid;
use executor::host::ConstraintStatement;
use executor::{Acting, ExecResult, TxnOwner};
use plan::Plan;
use std::sync::Arc;
use types::Datum;

/// The role that counted before.
struct RoleGuard {
    shared: Arc<SessionState>,
    acting: ActingAs,
    /// The parameters and the last cursor, if the owner's code must leave none behind.
    confined: Option<(GucMark, u64)>,
}

impl Drop for RoleGuard {
    fn drop(&mut self) {
        self.confined.iter().for_each(|(_, last)| self.shared.close_cursors_since(*last));
        let mut guc = self.shared.guc.lock();
        self.confined.iter().for_each(|(before, _)| guc.rollback_to(before));
        guc.act_again(std::mem::take(&mut self.acting));
    }
}

/// The session as it acts for a role from now on; `None` if it does so already.
pub(crate) fn acting_for(view: &StatementContext, role: Oid) -> Option<Acting> {
    if view.role == role && view.shared.identity().current == role {
        return None;
    }

    let shared = view.shared.clone();
    let acting = shared.guc.lock().acting_as();
    let confined =
        shared.distrusts(role).then(|| (shared.guc.lock().mark(), shared.portals.last()));
    shared.guc.lock().act_for(role);

    let host = Arc::new(view.for_owner(role));
    let names = types::Names(host.clone());
    Some(Acting { host, names, before: Box::new(RoleGuard { shared, acting, confined }) })
}

/// For a session that has the role already: only what ends [`without_forced_policies`].
pub(crate) fn acting_as_before(view: &StatementContext) -> Option<Acting> {
    view.has_forced_policies().then(|| {
        let (shared, host) = (view.shared.clone(), Arc::new(view.without_notes()));
        let acting = shared.guc.lock().acting_as();
        let names = types::Names(host.clone());
        Acting { host, names, before: Box::new(RoleGuard { shared, acting, confined: None }) }
    })
}

/// As in PostgreSQL, FORCE ROW LEVEL SECURITY does not count in the code that an action runs. That lasts from the opening of
/// its statement to the end of the [`Acting`] around it, and so leaves out AFTER triggers.
pub(crate) fn without_forced_policies(
    view: &StatementContext,
    statement: Arc<dyn ConstraintStatement>,
) -> Arc<dyn ConstraintStatement> {
    match view.has_forced_policies() {
        true => Arc::new(ReferentialAction { shared: view.shared.clone(), statement }),
        false => statement,
    }
}

struct ReferentialAction {
    shared: Arc<SessionState>,
    statement: Arc<dyn ConstraintStatement>,
}

impl ConstraintStatement for ReferentialAction {
    fn open<'a>(
        self: Arc<Self>,
        params: &'a [Datum],
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Arc<Plan>>> {
        self.shared.guc.lock().begin_referential_action();
        self.statement.clone().open(params, txn)
    }
}
