//! `pg_config`: how the server was built. Only its version was written down.

use crate::cell::text;
use crate::source::{Items, ScanRequest, source};
use sql::resolve::statement_context::StatementContext;

/// The names that PostgreSQL has, in its order.
const NAMES: [&str; 23] = [
    "BINDIR",
    "DOCDIR",
    "HTMLDIR",
    "INCLUDEDIR",
    "PKGINCLUDEDIR",
    "INCLUDEDIR-SERVER",
    "LIBDIR",
    "PKGLIBDIR",
    "LOCALEDIR",
    "MANDIR",
    "SHAREDIR",
    "SYSCONFDIR",
    "PGXS",
    "CONFIGURE",
    "CC",
    "CPPFLAGS",
    "CFLAGS",
    "CFLAGS_SL",
    "LDFLAGS",
    "LDFLAGS_EX",
    "LDFLAGS_SL",
    "LIBS",
    "VERSION",
];

source! {
    "pg_config", Items::Now(names), |name: &'static str, view| {
        name => text(name),
        setting => match *name {
            "VERSION" => text(format!("PostgreSQL {}", view.version.text())),
            _ => text("not recorded"),
        },
    }
}

fn names(_: &StatementContext, _: &ScanRequest<'_>) -> Vec<&'static str> {
    NAMES.to_vec()
}
