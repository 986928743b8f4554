//! `pg_foreign_data_wrapper`.

use crate::cell::{id, text, texts};
use crate::source::{Items, source};
use catalog::ForeignWrapper;
use sql::access::acl_value;
use std::sync::Arc;

source! {
    "pg_foreign_data_wrapper",
    Items::Now(|view, _| {
        let all = view.catalog.all::<ForeignWrapper>();
        all.filter(|own| own.database == view.shared.database).cloned().collect()
    }),
    |wrapper: Arc<ForeignWrapper>, view| {
        oid => id(wrapper.oid),
        fdwname => text(&wrapper.name),
        fdwowner => id(wrapper.owner),
        fdwhandler => id(wrapper.handler),
        fdwvalidator => id(wrapper.validator),
        fdwacl => acl_value(view, wrapper.acl.as_ref()),
        fdwoptions => texts(&wrapper.options.shown()),
    }
}
