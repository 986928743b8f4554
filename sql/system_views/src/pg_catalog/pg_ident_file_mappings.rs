//! `pg_ident_file_mappings`: the user name maps that are in force on this node.

use crate::cell::{int4, text};
use crate::source::{Items, source};
use sql::common::api::IdentMapping;

source! {
    "pg_ident_file_mappings",
    Items::Now(|view, _| view.shared.engine.ident_mappings.get().map_or_else(Vec::new, |list| list())),
    |mapping: IdentMapping, view| {
        map_number => int4(mapping.number),
        file_name => text(&mapping.file),
        line_number => int4(mapping.line),
        map_name => text(&mapping.map),
        sys_name => text(&mapping.identity),
        pg_username => text(&mapping.role),
    }
}
