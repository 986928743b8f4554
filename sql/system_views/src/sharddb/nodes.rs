//! `sharddb.nodes`: the processes of the cluster as meta knows them.

use crate::cell::{int8, text, yes};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::meta_api::{NodeQuorum, NodeStatus};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::{Datum, SqlResult};

pub(crate) struct NodeRow {
    status: NodeStatus,
    quorum: Option<NodeQuorum>,
}

source! {
    "nodes", Items::Later(nodes), |found: NodeRow, view| {
        node_id => int8(found.status.descriptor.node.0),
        rpc_address => text(&found.status.descriptor.rpc_addr),
        sql_address => text(&found.status.descriptor.sql_addr),
        http_address => text(&found.status.descriptor.http_addr),
        roles => text(found.status.roles().join(",")),
        is_live => yes(found.status.is_live),
        replicas => int8(found.status.replicas),
        leaders => int8(found.status.leaders),
        bytes => int8(found.status.bytes),
        leads_meta => yes(found.status.leads_meta),
        zone => text(&found.status.condition.0.zone),
        is_draining => yes(found.status.is_draining.0),
        is_damaged => yes(found.status.condition.0.is_damaged),
        disk_state => text(found.status.condition.0.disk.0.name()),
        lagging_replicas => found.quorum.as_ref().map_or(Datum::Null, |own| int8(own.lagging.len())),
        may_stop => found.quorum.as_ref().map_or(Datum::Null, |own| yes(own.may_stop())),
        region => text(found.status.region()),
    }
}

fn nodes<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<NodeRow>>> {
    Box::pin(async move {
        let client = view.shared.engine.client();
        let failure = |error| errors::from_kv(error, &view.catalog);
        let nodes = client.nodes().await.map_err(failure)?;
        let quorums = client.quorums().await.map_err(failure)?;

        let row = |status: NodeStatus| NodeRow {
            quorum: quorums.iter().find(|own| own.node == status.descriptor.node).cloned(),
            status,
        };
        Ok(nodes.into_iter().map(row).collect())
    })
}
