//! A session that acts for the owner of a table while a foreign key changes rows there: triggers, defaults and checks
//! of the table are the owner's, and must not run with the rights of the role that has deleted a referenced row.

use super::guc::{ActingAs, GucMark};
use super::session_state::SessionState;
use crate::resolve::statement_context::StatementContext;
use catalog::Oid;
use executor::Acting;
use std::sync::Arc;

/// The role that counted before.
struct RoleGuard {
    shared: Arc<SessionState>,
    acting: ActingAs,
    /// The parameters, if the owner's code must leave none behind.
    confined: Option<GucMark>,
}

impl Drop for RoleGuard {
    fn drop(&mut self) {
        let mut guc = self.shared.guc.lock();
        self.confined.iter().for_each(|before| guc.rollback_to(before));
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
    let confined = shared.distrusts(role).then(|| shared.guc.lock().mark());
    shared.guc.lock().act_for(role);

    let host = Arc::new(view.for_owner(role));
    let names = types::Names(host.clone());
    Some(Acting { host, names, before: Box::new(RoleGuard { shared, acting, confined }) })
}
