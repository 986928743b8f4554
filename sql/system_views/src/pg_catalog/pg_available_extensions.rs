//! `pg_available_extensions`.

use super::pg_extension::extensions;
use crate::cell::{opt_text, text};
use crate::source::{Items, source};
use catalog::Extension;
use sql::extensions::{AVAILABLE, PLPGSQL};
use std::sync::Arc;

/// An extension, and its release in the session's database.
type ExtensionRow = (&'static str, &'static str, &'static str, Option<String>);

source! {
    "pg_available_extensions",
    Items::Now(|view, wanted| {
        let made: Vec<Arc<Extension>> = extensions(view, wanted);
        let release = |name: &str| {
            made.iter().find(|made| made.name == name).map(|made| made.release.clone())
        };
        let all = AVAILABLE.iter().chain([&PLPGSQL]);
        all.map(|found| {
            (found.name, found.default_release(view.version), found.comment, release(found.name))
        })
        .collect()
    }),
    |found: ExtensionRow, view| {
        name => text(found.0),
        default_version => text(found.1),
        comment => text(found.2),
        installed_version => opt_text(found.3.as_deref()),
    }
}
