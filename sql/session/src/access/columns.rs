//! Privileges for single columns.

use super::EffectiveRole;
use super::built_in::{COLUMNS, is_system_relation};
use crate::common::missing::missing_column;
use crate::resolve::statement_context::StatementContext;
use catalog::acl::right;
use catalog::{AclItem, ColumnId, Descriptor, Index, Oid, Table};
use types::{Datum, SqlResult};

impl StatementContext {
    /// Has the session's role some privilege for a column? It is given by its place in the descriptor.
    pub fn may_use_column(&self, object: &Descriptor, at: usize) -> bool {
        const ANY: u32 = right::SELECT | right::INSERT | right::UPDATE | right::REFERENCES;
        let acting = self.current();
        acting.has(object.header().owner)
            || self.held(acting, object, ANY) != 0
            || self.has_for_column(acting, object, at, ANY)
    }

    /// True when the list of a column itself gives a role one of these privileges.
    pub fn has_for_column(
        &self,
        acting: &EffectiveRole,
        object: &Descriptor,
        at: usize,
        any_of: u32,
    ) -> bool {
        // Only superusers write to the system's own tables.
        let writes = if is_system_relation(object) { right::INSERT | right::UPDATE } else { 0 };
        self.column_acl(object, at).is_some_and(|acl| acting.held_in(acl, any_of & !writes) != 0)
    }

    /// True if a role has a privilege for a table, or for each of these columns.
    pub fn has_for_columns(
        &self,
        acting: &EffectiveRole,
        table: &Table,
        columns: &[ColumnId],
        privilege: u32,
    ) -> bool {
        // A table that is being created is the role's own.
        let Some(object @ Descriptor::Table(stored)) = self.catalog.object(table.oid) else {
            return true;
        };
        let has = |id: &ColumnId| {
            let at = stored.columns.iter().position(|column| column.id == *id);
            at.is_some_and(|at| self.has_for_column(acting, object, at, privilege))
        };
        acting.is_superuser || self.held(acting, object, privilege) != 0 || columns.iter().all(has)
    }

    /// Whether an error may show a role what any row holds in these columns.
    pub fn shows_values(
        &self,
        acting: &EffectiveRole,
        table: &Table,
        columns: &[ColumnId],
    ) -> bool {
        !self.is_filtered(table, acting)
            && self.has_for_columns(acting, table, columns, right::SELECT)
    }

    /// Whether the error of an index build may show keys. As in PostgreSQL the table's owner counts, whoever builds it.
    pub fn shows_keys(&self, table: &Table, index: &Index) -> bool {
        let columns: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
        self.shows_values(&self.acting(table.owner), table, &columns)
    }

    /// The list of a column in this database.
    pub fn column_acl<'a>(&'a self, object: &'a Descriptor, at: usize) -> Option<&'a Vec<AclItem>> {
        self.changed_column_acl(object.oid(), column_name(object, at)?)
            .unwrap_or_else(|| column_acl(object, at))
    }

    /// What GRANT and REVOKE have left of the list of a system relation's column, if they have changed it.
    pub fn changed_column_acl(&self, relation: Oid, column: &str) -> Option<Option<&Vec<AclItem>>> {
        let mut changed = self.catalog.database(self.shared.database)?.built_in.iter();
        let found = changed
            .find(|own| (own.class, own.oid) == (COLUMNS, relation) && own.column == column)?;
        Some((!found.acl.is_empty()).then_some(&found.acl))
    }
}

/// The name of a column, by its place in the descriptor.
fn column_name(object: &Descriptor, at: usize) -> Option<&str> {
    match object {
        Descriptor::Table(table) => Some(&table.columns.get(at)?.name),
        Descriptor::View(view) => Some(&view.columns.get(at)?.name),
        _ => None,
    }
}

/// How many places for columns an object has.
pub(crate) fn count(object: &Descriptor) -> usize {
    match object {
        Descriptor::Table(table) => table.columns.len(),
        Descriptor::View(view) => view.columns.len(),
        _ => 0,
    }
}

/// The list that a descriptor has for the column at a place.
pub fn column_acl(object: &Descriptor, at: usize) -> Option<&Vec<AclItem>> {
    match object {
        Descriptor::Table(table) => table.columns.get(at)?.acl.as_ref(),
        Descriptor::View(view) => view.columns.get(at)?.acl.as_ref(),
        _ => None,
    }
}

/// Has a role a privilege for the column alone, or the right to grant it?
pub(super) fn has(
    view: &StatementContext,
    acting: &EffectiveRole,
    object: &Descriptor,
    at: usize,
    right: u32,
    is_option: bool,
) -> bool {
    match is_option {
        false => view.has_for_column(acting, object, at, right),
        true => view.column_acl(object, at).is_some_and(|acl| acting.may_grant(acl, object, right)),
    }
}

/// The place of a column that is given by name or number; `None` for a number that there is not.
pub(super) fn position(object: &Descriptor, column: &Datum) -> SqlResult<Option<usize>> {
    let by_number = |number: i16| match object {
        Descriptor::Table(table) => {
            table.columns.iter().position(|c| c.is_visible() && c.attnum == number)
        }
        // The columns of a view are numbered by their places.
        _ => usize::try_from(i32::from(number) - 1).ok().filter(|at| *at < count(object)),
    };
    let name = match column {
        Datum::Int2(number) => return Ok(by_number(*number)),
        Datum::Text(name) => name,
        _ => return Ok(None),
    };

    // PostgreSQL's names of dropped columns are no error: there is nothing to have a privilege for.
    if name.starts_with("........pg.dropped.") {
        return Ok(None);
    }

    let found = match object {
        Descriptor::Table(table) => {
            table.columns.iter().position(|c| c.is_visible() && *c.name == **name)
        }
        Descriptor::View(view) => view.columns.iter().position(|c| *c.name == **name),
        _ => None,
    };
    found.map(Some).ok_or_else(|| missing_column(name, object.name()))
}
