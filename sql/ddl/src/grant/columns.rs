//! Privileges for single columns.

use super::super::Ddl;
use super::change::Change;
use super::wanted::PrivilegeSet;
use crate::alter::missing_column;
use crate::columns::SYSTEM_COLUMNS;
use catalog::acl::{self, AclKind};
use catalog::{AclItem, BuiltInAcl, Descriptor};
use sql::access::built_in::COLUMNS;
use sql::access::{column_acl, refused};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// Columns whose lists change: place, privileges, and whether the statement names the column. REVOKE from
/// a table takes the same from each column that has a list.
pub(super) fn concerned(
    object: &Descriptor,
    wanted: &PrivilegeSet,
    whole: u32,
    is_grant: bool,
) -> SqlResult<Vec<(usize, u32, bool)>> {
    let names = names(object);
    if !matches!(object, Descriptor::Table(_) | Descriptor::View(_)) {
        return Ok(Vec::new());
    }

    // REVOKE for the whole table takes the privilege from each column, too.
    let taken = if is_grant { 0 } else { whole & AclKind::Column.all() };
    let mut out: Vec<(usize, u32, bool)> = Vec::new();
    for at in 0..names.len() {
        if taken != 0 && column_acl(object, at).is_some() {
            out.push((at, taken, false));
        }
    }

    for (name, privileges) in &wanted.columns {
        if matches!(object, Descriptor::Table(_)) && SYSTEM_COLUMNS.contains(&name.as_str()) {
            if is_grant {
                let message = format!("privileges for system column \"{name}\" are not supported");
                return Err(
                    SqlError::not_supported(message).with_hint("Grant SELECT on the whole table.")
                );
            }
            // There is nothing to revoke.
            continue;
        }
        let at = names.iter().position(|known| *known == Some(name.as_str()));
        let at = at.ok_or_else(|| missing_column(name, object.name()))?;
        match out.iter_mut().find(|(known, _, _)| *known == at) {
            Some(known) => *known = (at, known.1 | privileges, true),
            None => out.push((at, *privileges, true)),
        }
    }
    out.sort_unstable_by_key(|(at, _, _)| *at);
    Ok(out)
}

impl Ddl<'_> {
    pub(super) fn grant_on_column(
        &mut self,
        object: &mut Descriptor,
        at: usize,
        wanted: u32,
        is_named: bool,
        change: &Change,
    ) -> SqlResult<()> {
        let owner = object.header().owner;
        let acl = column_acl(object, at).cloned().unwrap_or_default();

        // Who may grant a privilege for the table may grant it for a column.
        let view = self.view();
        let both: Vec<AclItem> = view.acl_of(object).iter().chain(&acl).copied().collect();
        let grantor = self.best_grantor(&both, owner, wanted);

        // REVOKE from the whole table gives no warnings about single columns.
        let allowed = match is_named {
            false => wanted & grantor.options,
            true => {
                let column = match &*object {
                    Descriptor::Table(table) => &table.columns[at].name,
                    Descriptor::View(view) => &view.columns[at].name,
                    _ => return Ok(()),
                };

                let has = |role| view.current().has(role);
                let holds_any = acl::held(&both, &has, AclKind::Column.all()) != 0;
                let name = format!("column \"{column}\" of relation \"{}\"", object.name());
                let allowed = self.allowed(change, false, wanted, &grantor, holds_any, &name);
                allowed.ok_or_else(|| refused(format!("permission denied for {name}")))?
            }
        };

        let acl = change.applied(&acl, owner, grantor.role, allowed)?;

        // PostgreSQL shows no list for a column without privileges of its own.
        set_acl(object, at, (!acl.is_empty()).then_some(acl));
        Ok(())
    }

    /// The lists for the columns of a system relation lie with the database, like that of the relation.
    pub(super) async fn grant_on_system_columns(
        &mut self,
        relation: &Descriptor,
        wanted: &PrivilegeSet,
        whole: u32,
        change: &Change,
    ) -> SqlResult<()> {
        let old = self.lock(self.shared.database).await?;
        let (view, mut current) = (self.view(), relation.clone());
        let names = names(relation);
        for at in 0..names.len() {
            set_acl(&mut current, at, view.column_acl(relation, at).cloned());
        }

        let mut new = old.clone();
        for (at, privileges, is_named) in concerned(&current, wanted, whole, change.is_grant)? {
            self.grant_on_column(&mut current, at, privileges, is_named, change)?;
            let acl = column_acl(&current, at);
            if let (Descriptor::Database(database), Some(column)) = (&mut new, names[at])
                && acl != view.column_acl(relation, at)
            {
                let (class, oid, column) = (COLUMNS, relation.oid(), column.to_owned());
                let list = &mut Arc::make_mut(database).built_in;
                list.retain(|own| (own.class, own.oid, &own.column) != (class, oid, &column));
                let acl = acl.cloned().unwrap_or_default();
                list.push(BuiltInAcl { class, oid, column, acl, ..BuiltInAcl::default() });
            }
        }

        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }
}

fn set_acl(object: &mut Descriptor, at: usize, acl: Option<Vec<AclItem>>) {
    match object {
        Descriptor::Table(table) => Arc::make_mut(table).columns[at].acl = acl,
        Descriptor::View(view) => Arc::make_mut(view).columns[at].acl = acl,
        _ => {}
    }
}

/// Dropped and hidden columns keep their place in the list, without a name.
fn names(object: &Descriptor) -> Vec<Option<&str>> {
    match object {
        Descriptor::Table(table) => {
            table.columns.iter().map(|c| c.is_visible().then_some(c.name.as_str())).collect()
        }
        Descriptor::View(view) => view.columns.iter().map(|c| Some(c.name.as_str())).collect(),
        _ => Vec::new(),
    }
}
