//! `information_schema.role_column_grants`: who may do what with columns, as far as it concerns the session's role.

use super::grants::{Grant, of_columns};
use crate::cell::text;
use crate::source::{Items, source};

source! {
    "role_column_grants",
    Items::Now(|view, wanted| of_columns(view, wanted, true)),
    |grant: Grant, view| {
        grantor => grant.grantor(view),
        grantee => grant.grantee(view),
        table_catalog => text(&view.shared.database_name),
        table_schema => text(grant.schema(view)),
        table_name => text(grant.object.name()),
        column_name => text(&grant.column),
        privilege_type => text(grant.privilege()),
        is_grantable => grant.is_grantable(view),
    }
}
