//! `pg_operator`: the operators of users. PostgreSQL's own are in `recorded`.

use crate::cell::{id, letter, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::Operator;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_operator", Items::Now(written), |operator: Arc<Operator>, view| {
        oid => id(operator.oid),
        oprname => text(&operator.name),
        oprnamespace => id(operator.schema),
        oprowner => id(operator.owner),
        oprkind => letter(if operator.left == 0 { 'l' } else { 'b' }),
        oprcanmerge => yes(operator.can_merge),
        oprcanhash => yes(operator.can_hash),
        oprleft => id(operator.left),
        oprright => id(operator.right),
        oprresult => id(operator.returns),
        oprcom => id(operator.commutator),
        oprnegate => id(operator.negator),
        oprcode => id(operator.function),
        oprrest => id(operator.restrict),
        oprjoin => id(operator.join),
    }
}

fn written(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<Operator>> {
    let operators = view.catalog.all::<Operator>();
    operators.filter(|operator| own::schema(view, operator.schema).is_some()).cloned().collect()
}
