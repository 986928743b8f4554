//! Tells meta what it needs to keep in one range what commits together: samples of commits, and the keys of the tables.

use crate::Reporter;
use base::api::span_transfer::{TransferRequest, TransferResponse};
use base::api::{RangeOp, RangeResponse};
use base::codec::Since;
use base::colocation::ColocationReport;
use base::meta_api::{MetaRequest, MetaResponse};
use base::regions::TablespaceReport;
use base::{KvResult, Span};
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// Reports until the process ends.
pub(crate) async fn run(engine: Arc<Engine>, every: Duration, reporter: Reporter) {
    loop {
        reporter.report(report(&engine).await);
        engine.clock().sleep(every).await;
    }
}

async fn report(engine: &Engine) -> KvResult<()> {
    let client = engine.client();
    let (catalog_version, snapshot) = engine.catalog().versioned();
    let send = |tables, tablespaces, commits| {
        client.meta(MetaRequest::ReportColocation(ColocationReport {
            catalog_version,
            tables,
            commits,
            new_indexes: Since(client.new_indexes()),
            tablespaces: Since(tablespaces),
            new_storages: Since(client.new_storages()),
        }))
    };

    if let MetaResponse::TablesWanted =
        send(None, TablespaceReport::default(), client.take_commit_samples()).await?
    {
        send(
            Some(catalog::colocation::table_keys(&snapshot)),
            snapshot.tablespace_report(),
            Vec::new(),
        )
        .await?;
    }
    Ok(())
}

/// True if one range owns the span, and answers that it stores nothing there.
pub(crate) async fn is_empty(client: TxnClient, span: Span) -> bool {
    let check = Box::new(TransferRequest::Check(span.clone().into()));
    let answer = client.admin_at(&span.start, RangeOp::TransferSpans(check)).await;
    let Ok(RangeResponse::TransferSpans(answer)) = answer else { return false };
    matches!(*answer, TransferResponse::Donor(_))
}
