//! Changes of the locks that the cluster knows.

use super::POLL_MIN;
use crate::session::engine::Engine;
use crate::session::errors;
use base::BoxFuture;
use catalog::{Catalog, CatalogError};
use std::sync::Arc;
use txn::{Isolation, Txn};
use types::SqlResult;

/// Runs a change of the locks in a transaction of its own, again after conflicts.
pub(super) async fn change<T>(
    engine: &Arc<Engine>,
    run: impl for<'t> Fn(&'t Catalog, &'t mut Txn) -> BoxFuture<'t, Result<T, CatalogError>>,
) -> SqlResult<T> {
    loop {
        // The change does not belong to the session's transaction: others see it at once.
        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let catalog = engine.catalog().current();
        let done = run(engine.catalog(), &mut txn)
            .await
            .map_err(|error| errors::from_catalog(error, &catalog));

        let done = match done {
            Ok(done) => txn.commit().await.map(|_| done),
            Err(error) => {
                txn.rollback().await;
                return Err(error);
            }
        };

        // If another session has changed the same lock, a new transaction sees that change.
        match done.map_err(|error| errors::from_kv(error, &catalog)) {
            Err(error) if errors::is_retryable(&error) => engine.clock().sleep(POLL_MIN).await,
            done => return done,
        }
    }
}
