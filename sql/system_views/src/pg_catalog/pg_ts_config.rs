//! `pg_ts_config`: the configurations of users.

use crate::cell::{id, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::SearchConfiguration;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_ts_config", Items::Now(written), |configuration: Arc<SearchConfiguration>, view| {
        oid => id(configuration.oid),
        cfgname => text(&configuration.name),
        cfgnamespace => id(configuration.schema),
        cfgowner => id(configuration.owner),
        cfgparser => id(types::textsearch::config::DEFAULT_PARSER),
    }
}

pub(super) fn written(
    view: &StatementContext,
    _: &ScanRequest<'_>,
) -> Vec<Arc<SearchConfiguration>> {
    view.catalog
        .all::<SearchConfiguration>()
        .filter(|found| own::schema(view, found.schema).is_some())
        .cloned()
        .collect()
}
