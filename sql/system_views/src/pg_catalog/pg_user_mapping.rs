//! `pg_user_mapping`. It has the passwords, so others than superusers read the view `pg_user_mappings`.

use crate::cell::{id, texts};
use crate::source::{Items, source};
use catalog::UserMapping;
use std::sync::Arc;

source! {
    "pg_user_mapping",
    Items::Now(|view, _| {
        let all = view.catalog.all::<UserMapping>();
        all.filter(|own| own.database == view.shared.database).cloned().collect()
    }),
    |mapping: Arc<UserMapping>, _view| {
        oid => id(mapping.oid),
        umuser => id(mapping.owner),
        umserver => id(mapping.server),
        umoptions => texts(&mapping.options.shown()),
    }
}
