//! `pg_ts_config_map`: the mappings in configurations of users.

use crate::cell::{id, int4};
use crate::source::{Items, ScanRequest, source};
use catalog::{Mapping, Oid};
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_ts_config_map", Items::Now(written), |row: (Oid, usize, Mapping), view| {
        mapcfg => id(row.0),
        maptokentype => int4(row.2.token),
        mapseqno => int4(row.1),
        mapdict => id(row.2.dictionary),
    }
}

fn written(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<(Oid, usize, Mapping)> {
    let mut rows = Vec::new();
    for configuration in super::pg_ts_config::written(view, wanted) {
        for of_token in configuration.mappings.chunk_by(|a, b| a.token == b.token) {
            rows.extend(
                (1..).zip(of_token).map(|(number, mapping)| (configuration.oid, number, *mapping)),
            );
        }
    }
    rows
}
