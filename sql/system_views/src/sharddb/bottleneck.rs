//! `sharddb.bottleneck`: what limits the cluster now, in one row.

use crate::cell::{int8, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::meta_api::{MetaRequest, MetaResponse};
use base::placement::Bottleneck;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::{Datum, SqlResult};

source! {
    "bottleneck", Items::Later(bottleneck), |found: Bottleneck, view| {
        resource => text(found.resource.name()),
        node_id => found.node.map_or(Datum::Null, |node| int8(node.0)),
        range_id => found.range.map_or(Datum::Null, |range| int8(range.0)),
        detail => text(&found.detail),
        hint => opt_text(found.hint.as_ref()),
    }
}

fn bottleneck<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Bottleneck>>> {
    Box::pin(async move {
        let client = view.shared.engine.client();
        let answer = client.meta(MetaRequest::Bottleneck).await;
        match answer.map_err(|error| errors::from_kv(error, &view.catalog))? {
            MetaResponse::Bottleneck(found) => Ok(vec![*found]),
            _ => Ok(Vec::new()),
        }
    })
}
