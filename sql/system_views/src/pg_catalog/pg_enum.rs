//! `pg_enum`: the labels of enums.

use crate::cell::{id, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Oid, Type, TypeBody};
use sql::resolve::statement_context::StatementContext;
use types::Datum;

/// A label with its place.
pub(crate) struct Entry {
    type_oid: Oid,
    oid: Oid,
    order: f32,
    label: String,
}

source! {
    "pg_enum", Items::Now(labels), |entry: Entry, view| {
        oid => id(entry.oid),
        enumtypid => id(entry.type_oid),
        enumsortorder => Datum::Float4(entry.order),
        enumlabel => text(&entry.label),
    }
}

fn labels(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Entry> {
    let oids = wanted.oids_of_either("enumtypid", "oid");
    own::types(view, oids.as_deref()).iter().flat_map(|ty| labels_of(ty)).collect()
}

fn labels_of(ty: &Type) -> Vec<Entry> {
    let TypeBody::Enum(body) = &ty.body else { return Vec::new() };
    let entry = |(place, label): (usize, &catalog::Label)| Entry {
        type_oid: ty.oid,
        oid: label.oid,
        order: label.sort_order(place),
        label: label.name.clone(),
    };
    let labels = body.labels.iter().filter(|label| !label.is_pending);
    labels.enumerate().map(entry).collect()
}
