//! Who may run VACUUM, ANALYZE, REINDEX, CLUSTER and REFRESH, and how the code of a table's owner is guarded there.

use super::{denied, word};
use crate::resolve::statement_context::StatementContext;
use crate::state::guc::GucMark;
use catalog::acl::right;
use catalog::{Oid, Relation};
use types::SqlResult;

impl StatementContext {
    /// The session's role has to own a table, or the table of an index, or to have MAINTAIN on it.
    pub fn need_maintain(&self, relation: Oid) -> SqlResult<()> {
        let Err(not_owner) = self.need_owner(relation) else { return Ok(()) };
        let Some(table) = self.catalog.object_with(relation) else { return Err(not_owner) };
        match self.catalog.relation_by_oid(relation) {
            _ if self.need(table, right::MAINTAIN).is_ok() => Ok(()),
            _ if !self.version.is_18() => Err(not_owner),
            Some(index @ Relation::Index(..)) => Err(denied("index", index.name())),
            _ => Err(denied(word(table), table.name())),
        }
    }

    /// True when the session's role has the privileges of the database's owner.
    pub fn owns_database(&self) -> bool {
        self.catalog
            .database(self.shared.database)
            .is_some_and(|database| self.current().has(database.owner))
    }

    /// Functions act for a table's owner until the parameters go back to the mark. As since PostgreSQL 17, they get a fixed
    /// search path under version 18. So they do for a role that only has MAINTAIN, which could else choose what they call.
    pub fn begin_maintenance(&self, owner: Oid) -> GucMark {
        let keeps_path =
            !self.version.is_18() && (self.current().has(owner) || self.owns_database());
        let mut guc = self.shared.guc.lock();
        let before = guc.mark();
        guc.lend_to(owner);
        if !keeps_path {
            guc.restrict_search_path();
        }
        before
    }
}
