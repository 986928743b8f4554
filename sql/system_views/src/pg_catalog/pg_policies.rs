//! `pg_policies`: policies of tables, for people.

use super::pg_policy::{PolicyRow, policies};
use crate::cell::{array, opt_text, text};
use crate::source::{Items, source};
use catalog::acl::EVERYBODY;
use sql::deparse::sql_names::schema_name;
use sql::resolve::stored::policy_text;
use types::oid;

source! {
    "pg_policies", Items::Now(policies), |found: PolicyRow, view| {
        schemaname => text(schema_name(view, found.0.schema)),
        tablename => text(&found.0.name),
        policyname => text(&found.1.name),
        permissive => text(if found.1.is_restrictive { "RESTRICTIVE" } else { "PERMISSIVE" }),
        roles => {
            let name = |role: &catalog::Oid| match *role {
                EVERYBODY => text("public"),
                role => text(view.role_name(role)),
            };
            array(oid::NAME, found.1.roles.iter().map(name).collect())
        },
        cmd => text(found.1.command.name()),
        qual => opt_text(found.1.using.as_ref().map(|condition| policy_text(view, condition))),
        with_check => {
            opt_text(found.1.check.as_ref().map(|condition| policy_text(view, condition)))
        },
    }
}
