//! Who may see the changes of a table, and take them back.
//!
//! **Changes show a table's past, so they take the rights of [`super::history`], and SELECT on all of its rows.** The role of the
//! session needs these, and so does the owner of a function that runs. The privileges of a partitioned table count for its partitions.

use super::history::{self, HistoryAccess};
use super::{EffectiveRole, denied, refused};
use crate::resolve::statement_context::StatementContext;
use catalog::acl::right;
use catalog::{Oid, PG_READ_ALL_DATA, Table};
use std::collections::BTreeSet;
use types::SqlResult;

/// The rights of a call, by the present catalog.
pub(crate) struct ChangeAccess<'a> {
    view: &'a StatementContext,
    /// Without superusers.
    roles: Vec<(HistoryAccess, EffectiveRole)>,
}

impl<'a> ChangeAccess<'a> {
    /// `caller`: the role for which the statement runs. Fails for a role that may read the past of no table.
    pub(crate) fn new(view: &'a StatementContext, caller: Oid) -> SqlResult<ChangeAccess<'a>> {
        let session = view.shared.guc.lock().outer_role();
        let mut roles = Vec::new();
        for role in BTreeSet::from([session, view.role, view.lent.unwrap_or(caller), caller]) {
            let acting = view.acting(role);
            if !acting.is_superuser {
                let past = HistoryAccess::new(view.catalog.clone(), view.shared.database, role);
                past.check_any()?;
                roles.push((past, acting));
            }
        }
        Ok(ChangeAccess { view, roles })
    }

    /// For a table as it was at the time of its changes.
    pub(crate) fn check_read(&self, then: &Table) -> SqlResult<()> {
        let now = self.view.catalog.table(then.oid);
        for (past, acting) in &self.roles {
            let may_read_past = past.allows(now.map(|now| now.owner))
                && (now.is_some() || acting.has(then.owner) || acting.has(PG_READ_ALL_DATA));
            if !may_read_past {
                return Err(history::denied(&format!("table {}", then.name)));
            }
            if now.is_none() {
                self.check_unfiltered(then, acting)?;
            }
        }
        self.check(then, right::SELECT)
    }

    /// Fails unless the roles have a privilege for all rows of a table, if that is still there.
    pub(crate) fn check(&self, then: &Table, privilege: u32) -> SqlResult<()> {
        let catalog = &self.view.catalog;
        let Some(now) = catalog.table(then.oid) else { return Ok(()) };

        // A partition's past from before it was attached is none of its table's.
        let above = || catalog.partition_ancestors(now).filter(|_| now.parents == then.parents);
        for (_, acting) in &self.roles {
            if above().all(|table| self.check_named(table, acting, privilege).is_err()) {
                self.check_named(now, acting, privilege)?;
            }
        }
        Ok(())
    }

    /// The same for a statement that names the table.
    fn check_named(&self, table: &Table, acting: &EffectiveRole, privilege: u32) -> SqlResult<()> {
        let view = self.view;
        for (oid, wanted) in [(table.schema, right::USAGE), (table.oid, privilege)] {
            if let Some(object) = view.catalog.object(oid)
                && view.held(acting, object, wanted) == 0
            {
                return Err(denied(super::word(object), object.name()));
            }
        }
        self.check_unfiltered(table, acting)
    }

    fn check_unfiltered(&self, table: &Table, acting: &EffectiveRole) -> SqlResult<()> {
        if !self.view.is_filtered(table, acting) {
            return Ok(());
        }
        let message = format!("permission denied to read the past of table {}", table.name);
        Err(refused(message).with_detail("Row-level security applies to it."))
    }
}
