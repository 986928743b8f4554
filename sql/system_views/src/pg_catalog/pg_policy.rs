//! `pg_policy`: policies of tables.

use crate::cell::{array, id, letter, opt_text, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Policy, Table};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::policy_text;
use std::sync::Arc;
use types::{Datum, oid};

/// A policy with its table.
pub(super) type PolicyRow = (Arc<Table>, Policy);

source! {
    "pg_policy", Items::Now(policies), |found: PolicyRow, view| {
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

pub(super) fn policies(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<PolicyRow> {
    let named = || own::relations_in(view, wanted, &["tablename"]);
    let tables = own::tables(view, wanted.oids("polrelid").or_else(named).as_deref());
    tables.iter().flat_map(of_table).collect()
}

fn of_table(table: &Arc<Table>) -> impl Iterator<Item = PolicyRow> {
    table.policies.iter().map(|policy| (table.clone(), policy.clone()))
}
