//! `pg_tablespace`.

use crate::cell::{id, text, texts};
use crate::source::{Items, source};
use catalog::Tablespace;
use sql::access::acl_value;
use std::sync::Arc;

source! {
    "pg_tablespace", Items::Now(|view, _| view.catalog.tablespaces().collect()),
    |found: Arc<Tablespace>, view| {
        oid => id(found.oid),
        spcname => text(&found.name),
        spcowner => id(found.owner),
        spcacl => acl_value(view, found.acl.as_ref()),
        spcoptions => texts(&found.shown_options()),
    }
}
