//! `pg_prepared_statements`: those of the session that have a name.

use crate::cell::{array, id, text, yes};
use crate::source::{Items, source};
use sql::prepare::prepared::Statement;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, oid};

source! {
    "pg_prepared_statements", Items::Now(|view, _| statements(view)),
    |found: (String, Arc<Statement>), view| {
        name => text(&found.0),
        statement => text(&found.1.text),
        prepare_time => Datum::Timestamptz(found.1.prepared),
        parameter_types => {
            let types = found.1.param_types();
            array(oid::REGTYPE, types.iter().map(|ty| id(*ty)).collect())
        },
        result_types => match found.1.result_types() {
            Some(types) => array(oid::REGTYPE, types.into_iter().map(id).collect()),
            None => Datum::Null,
        },
        from_sql => yes(found.1.is_from_sql),
    }
}

fn statements(view: &StatementContext) -> Vec<(String, Arc<Statement>)> {
    let known = view.shared.statements.lock();
    let named = known.iter().filter(|(name, _)| !name.is_empty());
    named.map(|(name, statement)| (name.clone(), statement.clone())).collect()
}
