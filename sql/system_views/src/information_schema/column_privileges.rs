//! `information_schema.column_privileges`: who may do what with columns.

use super::grants::{Grant, of_columns};
use crate::cell::text;
use crate::source::{Items, source};

source! {
    "column_privileges",
    Items::Now(|view, wanted| of_columns(view, wanted, false)),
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
