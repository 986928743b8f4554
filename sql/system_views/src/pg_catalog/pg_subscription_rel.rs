//! `pg_subscription_rel`: the tables of subscriptions, and whether they are copied.

use super::pg_stat_subscription::subscriptions;
use crate::cell::{id, letter};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::Oid;
use replication::Lsn;
use sql::logical::functions::lsn;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

source! {
    "pg_subscription_rel", Items::Later(tables), |found: TableRow, view| {
        srsubid => id(found.0),
        srrelid => id(found.1),
        srsubstate => letter(if found.2.is_some() { 'r' } else { 'i' }),
        srsublsn => found.2.filter(|from| *from > 0).map_or(Datum::Null, |from| lsn(Lsn(from))),
    }
}

/// Subscription, table, and the position of its copy.
type TableRow = (Oid, Oid, Option<u64>);

fn tables<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<TableRow>>> {
    let all = subscriptions(view, wanted);
    Box::pin(async move {
        let own = all.await?.into_iter().filter(|(own, ..)| own.database == view.shared.database);
        let rows = own.flat_map(|(own, _, progress)| {
            progress.tables.into_iter().map(move |(table, from)| (own.oid, table, from))
        });
        Ok(rows.filter(|(_, table, _)| view.catalog.table(*table).is_some()).collect())
    })
}
