//! `pg_policy`: policies of tables.

use super::super::cell::{array, id, letter, opt_text, text, yes};
use super::super::own;
use super::super::source::{Items, Wanted, source};
use crate::session::stored::policy_text;
use crate::session::view::SessionView;
use catalog::{Policy, Table};
use std::sync::Arc;
use types::{Datum, oid};

/// A policy with its table.
pub(super) type Found = (Arc<Table>, Policy);

source! {
    "pg_policy", Items::Now(policies), |found: Found, view| {
        oid => id(found.1.oid),
        polname => text(&found.1.name),
        polrelid => id(found.0.oid),
        polcmd => letter(found.1.command.letter()),
        polpermissive => yes(!found.1.is_restrictive),
        polroles => array(oid::OID, found.1.roles.iter().map(|role| Datum::Oid(*role)).collect()),
        polqual => opt_text(found.1.using.as_ref().map(|condition| policy_text(view, condition))),
        polwithcheck => {
            opt_text(found.1.check.as_ref().map(|condition| policy_text(view, condition)))
        },
    }
}

pub(super) fn policies(view: &SessionView, wanted: &Wanted<'_>) -> Vec<Found> {
    let tables = own::tables(view, wanted.oids("polrelid").as_deref());
    tables.iter().flat_map(of_table).collect()
}

fn of_table(table: &Arc<Table>) -> impl Iterator<Item = Found> {
    table.policies.iter().map(|policy| (table.clone(), policy.clone()))
}
