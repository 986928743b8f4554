//! `pg_ident_file_mappings`: the user name maps in this node's file.

use super::pg_hba_file_rules::entries;
use crate::cell::{int4, opt_text, text};
use crate::source::{Items, source};
use sql::common::api::IdentMapping;
use types::Datum;

source! {
    "pg_ident_file_mappings",
    Items::Now(|view, _| view.shared.engine.ident_mappings.get().map_or_else(Vec::new, |list| entries(list()))),
    |entry: Result<IdentMapping, String>, view| {
        map_number => entry.as_ref().map_or(Datum::Null, |mapping| int4(mapping.number)),
        file_name => entry.as_ref().map_or(Datum::Null, |mapping| text(&mapping.file)),
        line_number => entry.as_ref().map_or(Datum::Null, |mapping| int4(mapping.line)),
        map_name => entry.as_ref().map_or(Datum::Null, |mapping| text(&mapping.map)),
        sys_name => entry.as_ref().map_or(Datum::Null, |mapping| text(&mapping.identity)),
        pg_username => entry.as_ref().map_or(Datum::Null, |mapping| text(&mapping.role)),
        error => opt_text(entry.as_ref().err()),
    }
}
