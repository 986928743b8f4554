//! `information_schema.table_privileges`: who may do what with tables and views.

use super::grants::{Grant, of_tables};
use crate::cell::{text, yes_no};
use crate::source::{Items, source};

source! {
    "table_privileges",
    Items::Now(|view, wanted| of_tables(view, wanted, false)),
    |grant: Grant, view| {
        grantor => grant.grantor(view),
        grantee => grant.grantee(view),
        table_catalog => text(&view.shared.database_name),
        table_schema => text(grant.schema(view)),
        table_name => text(grant.object.name()),
        privilege_type => text(grant.privilege()),
        is_grantable => grant.is_grantable(view),
        with_hierarchy => yes_no(grant.privilege() == "SELECT"),
    }
}
