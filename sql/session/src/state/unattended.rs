//! A session that a job opens in the name of a role, which has asked for none of its statements and watches none.
//!
//! In PostgreSQL a trigger gets the rights of whoever writes to its table, and whoever may add a trigger has to wait for
//! that. A job would lend them on schedule. So **here code gets a role's rights only if its author has them anyway**, and
//! other code leaves nothing in the session that could steer the rest.

use super::session_state::SessionState;
use crate::access::refused;
use crate::resolve::statement_context::StatementContext;
use crate::transaction::exclusion;
use catalog::acl::right;
use catalog::{CatalogSnapshot, Descriptor, Function, Header, Index, Oid, Table, Through, Trigger};
use grammar::References;
use plan::expr::{Expr, ExprKind};
use std::sync::atomic::Ordering;
use types::{SqlError, SqlResult};

/// True if a role can do all that another one can.
pub(crate) fn has_rights(catalog: &CatalogSnapshot, database: Oid, role: Oid, of: Oid) -> bool {
    role == of
        || catalog.role(role).is_some_and(|own| own.is_superuser)
        || catalog.roles_of(role, database, Through::SetRole).contains(&of)
}

/// While it lives, any session is unattended for a role: the server writes in its name at the request of another one.
pub(crate) struct Borrowed<'a> {
    shared: &'a SessionState,
    before: Oid,
}

impl<'a> Borrowed<'a> {
    pub(crate) fn new(shared: &'a SessionState, role: Oid) -> Self {
        Borrowed { shared, before: shared.borrowed.swap(role, Ordering::Relaxed) }
    }
}

impl Drop for Borrowed<'_> {
    fn drop(&mut self) {
        self.shared.borrowed.store(self.before, Ordering::Relaxed);
    }
}

impl SessionState {
    fn borrowed_role(&self) -> Option<Oid> {
        Some(self.borrowed.load(Ordering::Relaxed)).filter(|role| *role != 0)
    }

    pub(crate) fn is_unattended(&self) -> bool {
        self.is_unattended.load(Ordering::Relaxed) || self.borrowed_role().is_some()
    }

    /// True if it is unattended, and a role lacks the rights of the one in whose name it works.
    pub(crate) fn distrusts(&self, role: Oid) -> bool {
        let lender = || self.borrowed_role().unwrap_or(self.login);
        self.is_unattended() && !self.has_rights(&self.engine.catalog().current(), role, lender())
    }

    /// True if a role has borrowed rights now, which nothing may take along to the commit.
    pub(crate) fn has_borrowed(&self, role: Oid) -> bool {
        self.borrowed_role().is_some() && !self.distrusts(role)
    }

    /// The cursors that were opened since a mark go: whoever fetches from one runs its query.
    pub(crate) fn close_cursors_since(&self, last: u64) {
        self.portals.retain(|portal| portal.number <= last);
    }

    /// True if a cursor is open whose query reads the table.
    pub fn has_cursor_on(&self, table: Oid) -> bool {
        self.portals.any(|own| !own.is_held && !own.has_failed && own.tables.contains(&table))
    }

    fn has_rights(&self, catalog: &CatalogSnapshot, role: Oid, of: Oid) -> bool {
        has_rights(catalog, self.database, role, of)
    }
}

impl StatementContext {
    /// The role that has written an object, unless that is the current role's equal.
    fn foreign_author(&self, object: &Descriptor) -> Option<Oid> {
        let header = object.header();
        self.is_foreign(header, self.shared.identity().current).then_some(header.owner)
    }

    fn is_foreign(&self, object: &Header, role: Oid) -> bool {
        object.oid > types::BUILT_IN_MAX
            && !self.shared.has_rights(&self.catalog, object.owner, role)
    }

    /// The role for which a called function runs instead of the view's, which has that one's rights and more.
    pub(crate) fn function_author(&self, function: &Function) -> Option<Oid> {
        let is_lesser = self.shared.is_unattended()
            && self.is_foreign(&function.header, self.role)
            && self.shared.has_rights(&self.catalog, self.role, function.owner);
        is_lesser.then_some(function.owner)
    }

    /// Fails if checking an EXCLUDE constraint would run code of another role for the view's.
    pub(crate) fn check_exclusion(&self, table: &Table, index: &Index) -> SqlResult<()> {
        if !self.shared.is_unattended() || !self.is_foreign(&table.header, self.role) {
            return Ok(());
        }
        let mut used = exclusion::code_of(self, table, index).into_iter();
        let is_foreign = |object: &Descriptor| self.is_foreign(object.header(), self.role);
        if !used.any(|oid| self.catalog.object_with(oid).is_some_and(is_foreign)) {
            return Ok(());
        }

        Err(refused(format!(
            "a job cannot check constraint \"{}\" on \"{}\" as role \"{}\": it uses an object of another role",
            index.name,
            table.name,
            self.role_name(self.role)
        )))
    }

    /// The same before an action changes rows of a table. What it writes is checked after it, for the role that has caused it.
    pub(crate) fn check_exclusions_below(&self, table: &Table) -> SqlResult<()> {
        if !self.shared.is_unattended() {
            return Ok(());
        }
        for index in table.indexes.iter().filter(|index| index.is_exclusion()) {
            self.check_exclusion(table, index)?;
        }
        let mut partitions = self.catalog.children(table).filter(|_| table.is_partitioned());
        partitions.try_for_each(|partition| self.check_exclusions_below(partition))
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
