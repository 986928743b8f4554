//! A session that a job opens in the name of a role, which has asked for none of its statements and watches none.
//!
//! In PostgreSQL a trigger gets the rights of whoever writes to its table, and whoever may add a trigger has to wait for
//! that. A job would lend them on schedule. So **here code gets a role's rights only if its author has them anyway**, and
//! other code leaves nothing in the session that could steer the rest.

use super::session_state::SessionState;
use crate::access::refused;
use crate::resolve::statement_context::StatementContext;
use catalog::acl::right;
use catalog::{CatalogSnapshot, Descriptor, Oid, Through, Trigger};
use grammar::References;
use plan::expr::{Expr, ExprKind};
use std::sync::atomic::Ordering;
use types::{SqlError, SqlResult};

impl SessionState {
    pub(crate) fn is_unattended(&self) -> bool {
        self.is_unattended.load(Ordering::Relaxed)
    }

    /// True if it is unattended, and a role lacks the rights of the one that it was opened for.
    pub(crate) fn distrusts(&self, role: Oid) -> bool {
        self.is_unattended() && !self.has_rights(&self.engine.catalog().current(), role, self.login)
    }

    /// True if a role can do all that another one can.
    fn has_rights(&self, catalog: &CatalogSnapshot, role: Oid, of: Oid) -> bool {
        let is_superuser = |oid| catalog.role(oid).is_some_and(|own| own.is_superuser);
        role == of
            || is_superuser(role)
            || catalog.roles_of(role, self.database, Through::SetRole).contains(&of)
    }
}

impl StatementContext {
    /// The role that has written an object, unless that is the current role's equal.
    fn foreign_author(&self, object: &Descriptor) -> Option<Oid> {
        let (header, current) = (object.header(), self.shared.identity().current);
        let is_trusted = header.oid <= types::BUILT_IN_MAX
            || self.shared.has_rights(&self.catalog, header.owner, current);
        (!is_trusted).then_some(header.owner)
    }

    /// The role for which a trigger's function runs instead of the current one, if that is not to lend its rights.
    pub(crate) fn trigger_author(&self, trigger: &Trigger) -> SqlResult<Option<Oid>> {
        let function =
            self.catalog.object(trigger.function).filter(|_| self.shared.is_unattended());
        let Some(author) = function.and_then(|own| self.foreign_author(own)) else {
            return Ok(None);
        };

        // Nor must the author lend any: the current role may have chosen the function.
        match self.shared.has_rights(&self.catalog, self.shared.identity().current, author) {
            true => Ok(Some(author)),
            false => Err(self.refusal(trigger, "its function belongs to another role")),
        }
    }

    /// Fails if the WHEN of a trigger could do something for a role that lacks the current one's rights. One that is not
    /// bound yet may do anything.
    pub fn check_trigger_condition(
        &self,
        trigger: &Trigger,
        bound: Option<&Expr>,
    ) -> SqlResult<()> {
        if !self.shared.is_unattended() {
            return Ok(());
        }
        let found = References::of(trigger.condition.as_deref().unwrap_or_default());
        let used = found.functions.iter().chain(&found.operators).chain(&found.types);
        let mut used = used.filter_map(|oid| self.catalog.object_with(*oid));
        if used.any(|object| self.foreign_author(object).is_some()) {
            return Err(self.refusal(trigger, "its condition uses an object of another role"));
        }

        // Whoever may create a trigger chooses the arguments of the functions in it.
        let current = self.shared.identity().current;
        let is_foreign = |role| !self.shared.has_rights(&self.catalog, role, current);
        let is_open =
            self.catalog.object_with(trigger.oid).map(Descriptor::header).is_none_or(|table| {
                let grants =
                    table.acl.iter().flatten().filter(|own| own.privileges & right::TRIGGER != 0);
                grants.map(|own| own.grantee).chain([table.owner]).any(is_foreign)
            });
        let acts = |expr: &Expr| {
            plan::volatility::is_volatile(expr)
                || matches!(expr.kind, ExprKind::Awaited { .. } | ExprKind::Host(..))
        };
        match is_open && bound.is_none_or(|bound| bound.any(&acts)) {
            true => Err(self
                .refusal(trigger, "another role may have written its condition, which runs code")),
            false => Ok(()),
        }
    }

    fn refusal(&self, trigger: &Trigger, reason: &str) -> SqlError {
        let table = self.catalog.object_with(trigger.oid).map_or("", Descriptor::name);
        let role = self.role_name(self.shared.identity().current);
        refused(format!(
            "a job cannot run trigger \"{}\" on \"{table}\" as role \"{role}\": {reason}",
            trigger.name
        ))
    }
}
