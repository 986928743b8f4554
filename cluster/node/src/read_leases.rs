//! Follows the cluster setting that turns read leases off.

use crate::{Node, Reporter};
use base::KvResult;
use base::meta_api::{MetaRequest, MetaResponse};
use base::placement::RANGE_READ_LEASES;
use std::sync::Arc;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(3);

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    loop {
        reporter.report(update(&node).await);
        node.clock.sleep(INTERVAL).await;
    }
}

async fn update(node: &Node) -> KvResult<()> {
    let request = MetaRequest::GetSettings { prefix: RANGE_READ_LEASES.name.into() };
    if let MetaResponse::Settings(found) = node.client.meta(request).await? {
        let set = found.first().and_then(|(_, text)| RANGE_READ_LEASES.parse(text));
        node.store.enable_read_leases(set.unwrap_or(RANGE_READ_LEASES.default));
    }
    Ok(())
}
