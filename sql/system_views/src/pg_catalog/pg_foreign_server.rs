//! `pg_foreign_server`.

use crate::cell::{id, opt_text, text, texts};
use crate::source::{Items, source};
use catalog::ForeignServer;
use sql::access::acl_value;
use std::sync::Arc;

source! {
    "pg_foreign_server",
    Items::Now(|view, _| {
        let all = view.catalog.all::<ForeignServer>();
        all.filter(|own| own.database == view.shared.database).cloned().collect()
    }),
    |server: Arc<ForeignServer>, view| {
        oid => id(server.oid),
        srvname => text(&server.name),
        srvowner => id(server.owner),
        srvfdw => id(server.wrapper),
        srvtype => opt_text(server.kind.as_ref()),
        srvversion => opt_text(server.release.as_ref()),
        srvacl => acl_value(view, server.acl.as_ref()),
        srvoptions => texts(&server.options.shown()),
    }
}
