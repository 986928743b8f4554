//! `pg_settings`: parameters with their values in this session.

use crate::cell::{opt_text, text, texts};
use crate::source::{Items, source};
use sql::state::guc::{self, Parameter};
use types::Datum;

source! {
    "pg_settings", Items::Now(|view, _| guc::parameters().iter().filter(|found| found.is_listed(view.version)).collect()),
    |parameter: &'static Parameter, view| {
        name => text(parameter.name),
        setting => opt_text(value(parameter, view.shared.guc.lock().get(parameter.name))),
        unit => match parameter.facts().1 {
            "" => Datum::Null,
            unit => text(unit),
        },
        category => text(parameter.category),
        short_desc => text(parameter.description),
        context => text(parameter.context_name()),
        vartype => text(parameter.facts().0),
        source => text("default"),
        min_val => opt_text(parameter.facts().2),
        max_val => opt_text(parameter.facts().3),
        enumvals => texts(parameter.facts().4),
        boot_val => opt_text(value(parameter, Some(parameter.default))),
        reset_val => {
            opt_text(value(parameter, view.shared.guc.lock().reset_value(parameter.name)))
        },
    }
}

/// A number without its unit; anything else as SHOW prints it.
fn value(parameter: &Parameter, canonical: Option<&str>) -> Option<String> {
    let canonical = canonical?;
    Some(match parameter.facts().0 {
        "integer" => canonical.to_owned(),
        _ => parameter.shown(canonical),
    })
}
