//! `pg_available_extension_versions`.

use super::pg_available_extensions::installed_version;
use crate::cell::{array_or_null, opt_text, text, yes};
use crate::source::{Items, source};
use sql::extensions::{Control, Package};
use sql::resolve::statement_context::StatementContext;
use types::oid::NAME;

/// A version that can be installed.
pub(crate) struct Installable {
    name: String,
    version: String,
    control: Control,
}

source! {
    "pg_available_extension_versions",
    Items::Now(|view, _| Package::all(&view.catalog).flat_map(|own| installable(view, &own)).collect()),
    |found: Installable, view| {
        name => text(&found.name),
        version => text(&found.version),
        installed => yes(installed_version(view, &found.name) == Some(&found.version)),
        superuser => yes(found.control.needs_superuser),
        trusted => yes(found.control.is_trusted),
        relocatable => yes(found.control.is_relocatable),
        schema => opt_text(found.control.schema.as_deref()),
        requires => array_or_null(NAME, found.control.requires.iter().map(text).collect()),
        comment => opt_text(found.control.comment.as_deref()),
    }
}

fn installable(view: &StatementContext, package: &Package) -> Vec<Installable> {
    let versions = package.versions();
    let row = |(version, first): (&str, &str)| {
        // Updates change neither the schema nor the comment.
        let Control { schema, comment, .. } = package.control_of(first, view.version).ok()?;
        let control =
            Control { schema, comment, ..package.control_of(version, view.version).ok()? };
        Some(Installable { name: package.name().to_owned(), version: version.to_owned(), control })
    };
    versions
        .beginnings()
        .into_iter()
        .filter(|(own, _)| package.lists(own, view.version))
        .filter_map(row)
        .collect()
}
