//! Tells meta what it needs to keep in one range what commits together: samples of commits, and the keys of the tables.

use crate::Reporter;
use base::codec::{Needs, Since};
use base::colocation::ColocationReport;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{KvResult, Version};
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;

/// Reports until the process ends.
pub(crate) async fn run(engine: Arc<Engine>, every: Duration, reporter: Reporter) {
    loop {
        reporter.report(report(&engine).await);
        engine.clock().sleep(every).await;
    }
}

async fn report(engine: &Engine) -> KvResult<()> {
    let client = engine.client();
    if client.active_version() < Version::INTEGRITY {
        return Ok(());
    }

    let (catalog_version, snapshot) = engine.catalog().versioned();
    let send = |tables, commits| {
        client.meta(MetaRequest::ReportColocation(ColocationReport {
            catalog_version,
            tables,
            commits,
            needs: Needs,
            new_indexes: Since(client.new_indexes()),
        }))
    };
    if let MetaResponse::TablesWanted(_) = send(None, client.take_commit_samples()).await? {
        send(Some(catalog::colocation::table_keys(&snapshot)), Vec::new()).await?;
    }
    Ok(())
}
