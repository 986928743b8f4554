//! `pg_range`: the range types of users. PostgreSQL's own are in `recorded`.

use crate::cell::id;
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{IndexMethod, Oid, RangeBody, TypeBody};
use sql::resolve::operator_class::default_class;
use sql::resolve::statement_context::StatementContext;
use types::SqlType;

source! {
    "pg_range", Items::Now(written), |range: (Oid, RangeBody), view| {
        rngtypid => id(range.0),
        rngsubtype => id(range.1.subtype),
        rngmultitypid => id(range.1.multirange),
        rngcollation => id(own::collation(range.1.collation, range.1.subtype)),
        rngsubopc => id(default_class(IndexMethod::Btree, SqlType::new(range.1.subtype))),
        rngsubdiff => id(range.1.difference),
    }
}

fn written(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<(Oid, RangeBody)> {
    let types = own::types(view, wanted.oids("rngtypid").as_deref());
    let range = |ty: &std::sync::Arc<catalog::Type>| match &ty.body {
        TypeBody::Range(body) => Some((ty.oid, body.clone())),
        _ => None,
    };
    types.iter().filter_map(range).collect()
}
