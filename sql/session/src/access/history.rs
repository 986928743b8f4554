//! Who may read the past.
//!
//! Old rows show what was erased or masked before a privilege was granted, so no privilege of now can answer for them.
//! **A table's past is read only by superusers, by its present owner and by members of `pg_read_history`.** The role that
//! the session acts as counts, never the owner of a view or of a function. The ordinary checks come on top.
//!
//! `sharddb.as_of` can feed a write. So there the owner of a function that runs needs that right too, or it could copy the past
//! under the rights of its caller.

use super::{EffectiveRole, refused};
use crate::resolve::statement_context::StatementContext;
use crate::state::past::Past;
use catalog::builtin_roles::PG_READ_HISTORY;
use catalog::{CatalogSnapshot, Descriptor, Oid, Table, TableKind};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// What a role may read of the past, by the present catalog.
#[derive(Clone)]
pub(crate) struct HistoryAccess {
    now: Arc<CatalogSnapshot>,
    reader: EffectiveRole,
    may_read_any: bool,
}

impl HistoryAccess {
    pub(crate) fn new(now: Arc<CatalogSnapshot>, database: Oid, role: Oid) -> HistoryAccess {
        let reader = EffectiveRole::of(&now, database, role);
        let is_own = |table: &Arc<Table>| {
            reader.has(table.owner)
                && table.kind != TableKind::Temporary
                && now.schema(table.schema).is_some_and(|schema| schema.database == database)
        };
        let may_read_any = reader.has(PG_READ_HISTORY) || now.tables().any(is_own);
        HistoryAccess { now, reader, may_read_any }
    }

    /// False once the present catalog or the session's role is another one.
    pub(crate) fn is_for(&self, catalog_id: u64, role: Oid) -> bool {
        self.now.id() == catalog_id && self.reader.role == role
    }

    /// Fails for a role that may read the past of no table. It gets no earlier catalog either.
    pub(crate) fn check_any(&self) -> SqlResult<()> {
        if self.may_read_any { Ok(()) } else { Err(denied("this database")) }
    }

    /// True if the role may read the past of an object with this present owner. A dropped one has none.
    pub(crate) fn allows(&self, owner: Option<Oid>) -> bool {
        self.reader.has(PG_READ_HISTORY) || owner.is_some_and(|owner| self.reader.has(owner))
    }
}

impl StatementContext {
    /// The view for the query of `sharddb.as_of`. Fails unless all roles that take part may read the table's past.
    pub(crate) fn in_past(&self, past: &Past, table: Oid) -> SqlResult<StatementContext> {
        let (shared, reader) = (&self.shared, self.lent.unwrap_or(self.role));
        let past = Arc::new(past.for_reader(shared, reader));
        let then = StatementContext::new(shared.clone(), past.catalog.clone(), Vec::new());
        let mut view = then.of_role(reader);

        let session = shared.guc.lock().outer_role();
        for role in std::collections::BTreeSet::from([session, self.role, reader]) {
            let access = HistoryAccess::new(past.access.now.clone(), shared.database, role);
            if let Some(table) = view.catalog.object(table).filter(|_| !access.reader.is_superuser)
            {
                access.check_any()?;
                view.check_present_owners(&access, table)?;
            }
        }

        view.as_of = Some(past);
        Ok(view)
    }

    /// In the past, fails unless the session may read a relation there. `acting` is the role whose privileges count.
    pub(super) fn check_history(
        &self,
        object: &Descriptor,
        acting: &EffectiveRole,
    ) -> SqlResult<()> {
        // The catalog of a past is private. Statements of the present take no lock here.
        let past = self
            .catalog
            .is_private()
            .then(|| self.as_of.clone().or_else(|| self.shared.past()))
            .flatten();
        let Some(past) = past.filter(|past| !past.access.reader.is_superuser) else {
            return Ok(());
        };
        let access = &past.access;
        access.check_any()?;

        // The name of then would lead around a schema that is closed to the role.
        if let Some(moved) = access.now.object(object.oid())
            && moved.header().schema != object.header().schema
            && let Some(schema) = access.now.object(moved.header().schema)
        {
            self.need(schema, catalog::acl::right::USAGE)?;
        }

        match object {
            // What a view reads is checked by itself.
            Descriptor::View(_) => Ok(()),
            Descriptor::Table(table) if table.kind == TableKind::Virtual => Ok(()),
            // The policies, and the rows that they look up, may have let more through then.
            Descriptor::Table(table) if self.is_filtered(table, acting) => {
                let message = format!("permission denied to read the past of table {}", table.name);
                Err(refused(message).with_detail("Row-level security applies to it."))
            }
            _ => self.check_present_owners(access, object),
        }
    }

    /// A scan also reads the partitions and children of then, which may be another role's tables by now.
    fn check_present_owners(&self, access: &HistoryAccess, object: &Descriptor) -> SqlResult<()> {
        let oid = object.oid();
        if !access.allows(access.now.object(oid).map(|now| now.header().owner)) {
            return Err(denied(&format!("{} {}", super::word(object), object.name())));
        }

        let children =
            self.catalog.table(oid).into_iter().flat_map(|own| self.catalog.children(own));
        let mut children = children.filter_map(|child| self.catalog.object(child.oid));
        children.try_for_each(|child| self.check_present_owners(access, child))
    }
}

pub(crate) fn denied(object: &str) -> SqlError {
    refused(format!("permission denied to read the past of {object}")).with_hint(
        "Superusers, members of pg_read_history and a table's present owner may read the past.",
    )
}
