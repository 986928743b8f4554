//! Heartbeats of a transaction while it commits.

use super::cleanup::{Record, end_txn};
use crate::backoff::within;
use crate::client::Core;
use base::KvError;
use base::api::TxnStatus;
use base::api::end_txn::EndTxnAction;
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, pending, select};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// How long a heartbeat waits for its answer. It may stand behind the transaction's own writes, but the next one
/// has to be sent before the transaction counts as silent.
const HEARTBEAT_WAIT: Duration = Duration::from_secs(1);

/// Sends heartbeats. Returns if the transaction has ended all the same: another one has aborted it, or its
/// record is missing, and then it may have been committed and cleaned up.
pub(super) async fn heartbeats(core: &Arc<Core>, record: &Record) -> (KvError, bool) {
    loop {
        core.env.clock.sleep(core.env.config.heartbeat).await;

        // One missed heartbeat does no harm, so wait for the next one.
        let Ok(now) = core.oracle.now().await else { continue };
        let sending = Box::pin(end_txn(core, record, EndTxnAction::Heartbeat { now }));
        match within(&*core.env.clock, HEARTBEAT_WAIT, sending).await {
            Some(Ok(TxnStatus::Aborted)) => {
                return (KvError::TxnAborted { txn: record.anchor.txn }, false);
            }
            Some(Err(error @ KvError::TxnForgotten { .. })) => return (error, true),
            _ => {}
        }
    }
}

/// What the heartbeats of a task have found out. The task ends when this is dropped.
pub(super) type HeartbeatFailure = oneshot::Receiver<(KvError, bool)>;

/// Sends heartbeats in a task of its own.
pub(super) fn spawn_heartbeats(core: &Arc<Core>, record: &Record) -> HeartbeatFailure {
    let (mut ended, end) = oneshot::channel();
    let (own_core, record) = (core.clone(), record.clone());
    core.env.clock.spawn(Box::pin(async move {
        let found = {
            let sending = pin!(heartbeats(&own_core, &record));

            // The cancellation comes when the prewrites are done.
            match select(sending, ended.cancellation()).await {
                Either::Left((found, _)) => Some(found),
                Either::Right(_) => None,
            }
        };
        if let Some(found) = found {
            let _ = ended.send(found);
        }
    }));
    end
}

/// [`heartbeats`] from a task of its own, which ends when the future is dropped.
pub(super) fn spawned_heartbeats(
    core: &Arc<Core>,
    record: &Record,
) -> BoxFuture<'static, (KvError, bool)> {
    let end = spawn_heartbeats(core, record);
    Box::pin(async move {
        match end.await {
            Ok(found) => found,
            // The process ends.
            Err(_) => pending().await,
        }
    })
}
