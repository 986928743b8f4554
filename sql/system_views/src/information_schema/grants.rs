//! Privileges one by one, as several relations show them.

use crate::cell::{text, yes_no};
use crate::own;
use crate::source::ScanRequest;
use catalog::acl::{AclKind, EVERYBODY};
use catalog::{Descriptor, Oid};
use sql::access::{Granted, exploded};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use types::Datum;

/// A privilege of one role for one object or column.
pub(super) struct Grant {
    pub(super) object: Descriptor,
    /// The name of the column that it is for.
    pub(super) column: String,
    granted: Granted,
}

impl Grant {
    pub(super) fn grantor(&self, view: &StatementContext) -> Datum {
        text(view.role_name(self.granted.grantor))
    }

    pub(super) fn grantee(&self, view: &StatementContext) -> Datum {
        match self.granted.grantee {
            EVERYBODY => text("PUBLIC"),
            role => text(view.role_name(role)),
        }
    }

    pub(super) fn privilege(&self) -> &'static str {
        self.granted.name()
    }

    /// Owners may grant everything.
    pub(super) fn is_grantable(&self, view: &StatementContext) -> Datum {
        let grantee = self.granted.grantee;
        let is_owner = || view.acting(grantee).has(self.object.header().owner);
        yes_no(self.granted.is_grantable || (grantee != EVERYBODY && is_owner()))
    }

    pub(super) fn schema<'v>(&self, view: &'v StatementContext) -> &'v str {
        schema_name(view, self.object.header().schema)
    }

    /// May the session's role know of it? With `of_roles` only if it is itself concerned.
    fn is_shown(&self, view: &StatementContext, of_roles: bool) -> bool {
        let has = |role: Oid| role != EVERYBODY && view.current().has(role);
        let is_public = !of_roles && self.granted.grantee == EVERYBODY;
        is_public || has(self.granted.grantor) || has(self.granted.grantee)
    }
}

/// The tables and views that a query asks about.
fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Descriptor> {
    let mut found = own::objects(view, own::relations_in(view, wanted, &["table_name"]).as_deref());
    found.retain(is_table);
    found
}

fn is_table(object: &Descriptor) -> bool {
    match object {
        Descriptor::Table(table) => table.materialized.is_none(),
        other => matches!(other, Descriptor::View(_)),
    }
}

/// Privileges for whole tables and views.
pub(super) fn of_tables(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
    of_roles: bool,
) -> Vec<Grant> {
    let mut out = Vec::new();
    for object in &tables(view, wanted) {
        let grants = exploded(&view.acl_of(object)).into_iter();
        let grants =
            grants.map(|granted| Grant { object: object.clone(), column: String::new(), granted });
        out.extend(grants.filter(|grant| grant.is_shown(view, of_roles)));
    }
    out
}

/// What may be done with each column: by its own list, and by that of its table.
pub(super) fn of_columns(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
    of_roles: bool,
) -> Vec<Grant> {
    let mut out = Vec::new();
    for object in &tables(view, wanted) {
        let names = column_names(object);

        // A privilege for the table holds for each of its columns.
        let whole = exploded(&view.acl_of(object));
        let whole = whole.into_iter().filter(|g| g.privilege & AclKind::Column.all() != 0);
        let whole: Vec<Granted> = whole.collect();

        for (at, name) in names.into_iter().enumerate() {
            let Some(name) = name else { continue };
            let own = view.column_acl(object, at).map(|acl| exploded(acl)).unwrap_or_default();
            let all = merged(&whole, own);

            let grants = all.into_iter().map(|granted| Grant {
                object: object.clone(),
                column: name.clone(),
                granted,
            });
            out.extend(grants.filter(|grant| grant.is_shown(view, of_roles)));
        }
    }

    out
}

/// Dropped and hidden columns keep their place in the list, without a name.
fn column_names(object: &Descriptor) -> Vec<Option<&String>> {
    match object {
        Descriptor::Table(table) => {
            table.columns.iter().map(|c| c.is_visible().then_some(&c.name)).collect()
        }
        Descriptor::View(view) => view.columns.iter().map(|c| Some(&c.name)).collect(),
        _ => Vec::new(),
    }
}

/// The role may have the privilege for the table as well. Then one row tells of both.
fn merged(whole: &[Granted], own: Vec<Granted>) -> Vec<Granted> {
    let mut all = whole.to_vec();
    for granted in own {
        match all.iter_mut().find(|known| known.is_same_grant(&granted)) {
            Some(known) => known.is_grantable |= granted.is_grantable,
            None => all.push(granted),
        }
    }
    all
}
