//! `pg_amproc`: the support functions of user-defined operator classes. A class keeps one at most, whose row has its OID.

use super::pg_opclass;
use crate::cell::{id, int2};
use crate::source::{Items, ScanRequest, source};
use catalog::{Oid, OperatorClass};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

/// The OID of this relation.
pub(super) const CLASS: Oid = 2603;

source! {
    "pg_amproc", Items::Now(written), |class: Arc<OperatorClass>, view| {
        oid => id(class.oid),
        amprocfamily => id(0),
        amproclefttype => id(class.input),
        amprocrighttype => id(class.input),
        amprocnum => int2(if class.hash == 0 { 1 } else { 2 }),
        amproc => id(if class.hash == 0 { class.compare } else { class.hash }),
    }
}

fn written(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<OperatorClass>> {
    pg_opclass::written(view, wanted).into_iter().filter(|class| has_row(class)).collect()
}

pub(super) fn has_row(class: &OperatorClass) -> bool {
    class.hash != 0 || class.compare != 0
}
