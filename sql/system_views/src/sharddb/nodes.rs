//! `sharddb.nodes`: the processes of the cluster as meta knows them.

use crate::cell::{int8, text, yes};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::meta_api::{MetaRequest, MetaResponse, NodeStatus};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::SqlResult;

source! {
    "nodes", Items::Later(nodes), |found: NodeStatus, view| {
        node_id => int8(found.descriptor.node.0),
        rpc_address => text(&found.descriptor.rpc_addr),
        sql_address => text(&found.descriptor.sql_addr),
        http_address => text(&found.descriptor.http_addr),
        roles => text(found.descriptor.roles().join(",")),
        is_live => yes(found.is_live),
        replicas => int8(found.replicas),
        leaders => int8(found.leaders),
        bytes => int8(found.bytes),
        leads_meta => yes(found.leads_meta),
        zone => text(&found.condition.0.zone),
        is_draining => yes(found.is_draining.0),
        is_damaged => yes(found.condition.0.is_damaged),
        disk_state => text(found.condition.0.disk.0.name()),
    }
}

fn nodes<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<NodeStatus>>> {
    Box::pin(async move {
        let answer = view.shared.engine.client().meta(MetaRequest::Nodes).await;
        match answer.map_err(|error| errors::from_kv(error, &view.catalog))? {
            MetaResponse::Nodes(nodes) => Ok(nodes),
            _ => Ok(Vec::new()),
        }
    })
}
