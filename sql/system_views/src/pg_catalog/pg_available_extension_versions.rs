//! `pg_available_extension_versions`.

use super::pg_extension::extensions;
use crate::cell::{text, yes};
use crate::source::{Items, source};
use sql::extensions::{AVAILABLE, PG_CRON, PLPGSQL};

/// Name, release, comment, and whether it is in the session's database.
type VersionRow = (&'static str, &'static str, &'static str, bool);

source! {
    "pg_available_extension_versions",
    Items::Now(|view, wanted| {
        let made = extensions(view, wanted);
        let mut rows = Vec::new();
        for found in AVAILABLE.iter().chain([&PLPGSQL]) {
            for release in found.releases(view.version) {
                let is_made = made.iter().any(|made| made.name == found.name && made.release == release);
                rows.push((found.name, release, found.comment, is_made));
            }
        }
        rows
    }),
    |found: VersionRow, view| {
        name => text(found.0),
        version => text(found.1),
        installed => yes(found.3),
        superuser => yes(true),
        trusted => yes(found.0 != PG_CRON),
        relocatable => yes(![PLPGSQL.name, PG_CRON].contains(&found.0)),
        schema => match [PLPGSQL.name, PG_CRON].contains(&found.0) {
            true => text("pg_catalog"),
            false => types::Datum::Null,
        },
        comment => text(found.2),
    }
}
