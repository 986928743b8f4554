//! `sharddb.leader_of(table, value…)`: tells a client to which node it should connect for a primary key.

use super::cluster::key_values;
use super::oid_arg;
use crate::access::denied;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors::from_kv;
use base::{Key, layout};
use catalog::acl::right;
use catalog::layout::put_key_prefix;
use plan::catalog_view::HostFunction;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

pub(super) const NAME: &str = "leader_of";

pub(super) fn declaration() -> HostFunction {
    let columns =
        [("range_id", SqlType::INT8), ("node_id", SqlType::INT8), ("sql_address", SqlType::TEXT)];
    HostFunction {
        variadic: true,
        columns: columns.map(|(name, ty)| (name.to_owned(), ty)).into(),
        ..HostFunction::new("sharddb", NAME, &[oid::REGCLASS, oid::ANY], SqlType::new(oid::RECORD))
    }
}

/// Its one row.
pub(super) async fn call(view: &StatementContext, args: &[Datum]) -> SqlResult<Vec<Datum>> {
    let oid = oid_arg(args, 0)?;
    let table = view
        .catalog
        .table(oid)
        .filter(|table| !table.is_partitioned() && !view.is_in_other_database(oid));
    let table = table.ok_or_else(|| {
        SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            "only tables and partitions that store rows have leaders",
        )
    })?;

    // Repeated calls find the bounds of ranges, which are values of rows.
    view.need_of(oid, right::SELECT)?;
    if !view.may_use(table.schema) || view.is_filtered(table, view.current()) {
        return Err(denied("table", &table.name));
    }

    let mut key = layout::index_prefix(table.storage_id, layout::PRIMARY_INDEX);
    put_key_prefix(table, &table.key, &key_values(view, table, &args[1..])?, &mut key)?;

    // This node's cache hears of a new leader only when it uses the range.
    let (client, key) = (view.shared.engine.client(), Key::from(key));
    let failed = |error| from_kv(error, &view.catalog);
    client.router().refresh(&key).await.map_err(failed)?;
    let route = client.router().lookup(&key).await.map_err(failed)?;
    let nodes = client.nodes().await.map_err(failed)?;

    let leader =
        nodes.iter().map(|node| &node.descriptor).find(|node| Some(node.node) == route.leader);
    let address = leader.map(|node| node.sql_addr.as_str()).filter(|address| !address.is_empty());
    Ok(vec![
        Datum::Int8(route.descriptor.range.0 as i64),
        route.leader.map_or(Datum::Null, |node| Datum::Int8(node.0 as i64)),
        address.map_or(Datum::Null, |address| Datum::Text(address.into())),
    ])
}
