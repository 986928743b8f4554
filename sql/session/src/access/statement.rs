//! The check that comes before each run of a plan: may the role that runs it do what it does?
//!
//! Several roles may share a plan. So it says what it needs ([`Access`]), and a session looks that up in the
//! catalog of the moment: a REVOKE counts for every run that begins after it.

use super::{EffectiveRole, built_in, denied, word};
use crate::resolve::statement_context::StatementContext;
use catalog::acl::right;
use catalog::{Descriptor, Oid};
use plan::Access;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

/// What a plan needs privileges for.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct RequiredPrivileges {
    accesses: Vec<Access>,
    pub(crate) functions: Vec<Oid>,
    /// Some of it is looked at as the owner of a view: superusers are checked, too.
    has_views: bool,
}

impl RequiredPrivileges {
    pub(crate) fn new(mut accesses: Vec<Access>, functions: Vec<Oid>) -> RequiredPrivileges {
        accesses.dedup();
        let has_views = accesses.iter().any(|access| access.acts_for.is_some());
        RequiredPrivileges { accesses, functions, has_views }
    }

    /// COPY FROM, which has no plan.
    pub(crate) fn inserting(table: Oid, columns: &[usize]) -> RequiredPrivileges {
        let access = Access {
            relation: table,
            privileges: right::INSERT,
            inserted: columns.iter().copied().collect(),
            ..Access::default()
        };
        RequiredPrivileges::new(vec![access], Vec::new())
    }

    pub(crate) fn accesses(&self) -> &[Access] {
        &self.accesses
    }

    /// True for roles whose runs need no look. In the past a superuser's function may run for another role.
    pub(crate) fn is_free_for(&self, view: &StatementContext) -> bool {
        view.is_superuser && !self.has_views && !view.catalog.is_private()
    }
}

impl StatementContext {
    /// Fails if the session's role may not do what a plan does.
    pub(crate) fn check_needs(&self, needs: &RequiredPrivileges) -> SqlResult<()> {
        if needs.is_free_for(self) {
            return Ok(());
        }
        for access in &needs.accesses {
            let other = access.acts_for.map(|role| self.acting(role));
            self.check_access(access, other.as_ref().unwrap_or(self.current()))?;
        }
        self.check_calls(&needs.functions)
    }

    /// Fails if the session's role may not call one of these functions.
    pub(crate) fn check_calls(&self, functions: &[Oid]) -> SqlResult<()> {
        functions.iter().try_for_each(|function| self.need_of(*function, right::EXECUTE))
    }

    /// Fails if a plan reads a materialized view WITH NO DATA.
    pub(crate) fn check_populated(&self, needs: &RequiredPrivileges) -> SqlResult<()> {
        let read = needs.accesses.iter().filter(|access| access.privileges & right::SELECT != 0);
        let mut tables = read.filter_map(|access| self.catalog.table(access.relation));
        let empty =
            tables.find(|table| table.materialized.as_ref().is_some_and(|own| !own.is_populated));
        let Some(table) = empty else { return Ok(()) };

        let message = format!("materialized view \"{}\" has not been populated", table.name);
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Use the REFRESH MATERIALIZED VIEW command."))
    }

    /// True if a plan with these needs would pass both checks.
    pub(crate) fn can_run(&self, needs: &RequiredPrivileges) -> bool {
        self.check_needs(needs).is_ok() && self.check_populated(needs).is_ok()
    }

    /// True if all roles may call a function. Changing that invalidates all plans.
    pub(crate) fn is_public_function(&self, function: Oid) -> bool {
        let everybody = EffectiveRole::everybody();
        match self.catalog.object(function) {
            Some(object) => self.held(&everybody, object, right::EXECUTE) != 0,
            None => self.may_use_built_in(&everybody, built_in::FUNCTIONS, function),
        }
    }

    fn check_access(&self, access: &Access, acting: &EffectiveRole) -> SqlResult<()> {
        let Some(object) = self.catalog.object(access.relation) else { return Ok(()) };
        self.check_history(object, acting)?;
        if acting.is_superuser {
            return Ok(());
        }

        let missing = access.privileges & !self.held(acting, object, access.privileges);
        let by_column = [
            (right::SELECT, &access.read),
            (right::INSERT, &access.inserted),
            (right::UPDATE, &access.updated),
        ];

        // What the role lacks for the table it may have for each of the columns.
        let is_allowed = by_column.iter().all(|(privilege, columns)| {
            missing & privilege == 0 || has_columns(self, acting, object, *privilege, columns)
        });

        // Others, such as DELETE, cannot be granted for columns.
        let of_columns = if access.reads_system_column { 0 } else { right::SELECT };
        let others = missing & !(of_columns | right::INSERT | right::UPDATE);
        if others == 0 && is_allowed {
            return Ok(());
        }
        Err(denied(word(object), object.name()))
    }
}

/// Has a role the privilege for each of these columns? Without any: for some column at all.
fn has_columns(
    view: &StatementContext,
    acting: &EffectiveRole,
    object: &Descriptor,
    privilege: u32,
    columns: &BTreeSet<usize>,
) -> bool {
    let may = |at: usize| view.has_for_column(acting, object, at, privilege);
    match columns.is_empty() {
        true => (0..super::columns::count(object)).any(|at| !is_hidden(object, at) && may(at)),
        // A hidden column stands for nothing that could be granted.
        false => columns.iter().all(|at| is_hidden(object, *at) || may(*at)),
    }
}

fn is_hidden(object: &Descriptor, at: usize) -> bool {
    match object {
        Descriptor::Table(table) => !table.columns[at].is_visible(),
        _ => false,
    }
}
