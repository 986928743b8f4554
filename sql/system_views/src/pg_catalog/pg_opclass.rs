//! `pg_opclass`: user-defined operator classes. They belong to no family.

use crate::cell::{id, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::OperatorClass;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_opclass", Items::Now(written), |class: Arc<OperatorClass>, view| {
        oid => id(class.oid),
        opcmethod => id(class.method.oid()),
        opcname => text(&class.name),
        opcnamespace => id(class.schema),
        opcowner => id(class.owner),
        opcfamily => id(0),
        opcintype => id(class.input),
        opcdefault => yes(class.is_default),
        opckeytype => id(0),
    }
}

pub(super) fn written(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<OperatorClass>> {
    view.catalog
        .all::<OperatorClass>()
        .filter(|class| own::schema(view, class.schema).is_some())
        .cloned()
        .collect()
}
