//! `pg_aggregate`: the aggregates of users. PostgreSQL's own are in `recorded`.

use super::pg_proc::own_functions;
use crate::cell::{id, letter, opt_text};
use crate::source::{Items, ScanRequest, source};
use catalog::{Aggregate, Oid};
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_aggregate", Items::Now(written), |pair: (Oid, Aggregate), view| {
        aggfnoid => id(pair.0),
        aggkind => letter('n'),
        aggtransfn => id(pair.1.step),
        aggfinalfn => id(pair.1.last),
        aggcombinefn => id(pair.1.combine),
        aggserialfn => id(pair.1.serialize),
        aggdeserialfn => id(pair.1.deserialize),
        aggfinalmodify => letter(pair.1.modify.chars().next().unwrap_or('r')),
        aggmtransfn => id(pair.1.moving.as_ref().map_or(0, |own| own.step)),
        aggminvtransfn => id(pair.1.moving.as_ref().map_or(0, |own| own.inverse)),
        aggmfinalfn => id(pair.1.moving.as_ref().map_or(0, |own| own.last)),
        aggmfinalmodify => letter(pair.1.moving.as_ref().and_then(|own| own.modify.chars().next()).unwrap_or('r')),
        aggmtranstype => id(pair.1.moving.as_ref().map_or(0, |own| own.state)),
        aggminitval => opt_text(pair.1.moving.as_ref().and_then(|own| own.initial.as_deref())),
        aggsortop => id(pair.1.sort_operator),
        aggtranstype => id(pair.1.state),
        agginitval => opt_text(pair.1.initial.as_deref()),
    }
}

fn written(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<(Oid, Aggregate)> {
    own_functions(view).filter_map(|f| Some((f.oid, f.aggregate.clone()?))).collect()
}
