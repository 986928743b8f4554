//! The session in which a restore rebuilds tables and commits.

use crate::execute::ending;
use crate::state::engine::Engine;
use crate::transaction::Transaction;
use backup::{PendingRestore, Rebuilder, Stores};
use base::BoxFuture;
use futures::channel::oneshot;
use jobs::{JobError, JobResult};
use std::sync::{Arc, Weak};
use txn::Isolation;
use types::SqlError;

impl Engine {
    /// Lets the process make and restore backups. Only the first call counts.
    pub fn set_stores(self: &Arc<Engine>, stores: Arc<dyn Stores>) {
        let stores = self.stores.get_or_init(|| stores).clone();
        let rebuilder = Arc::new(SessionRebuilder(Arc::downgrade(self)));
        backup::register(self.jobs(), stores, self.catalog().clone(), rebuilder);
    }

    /// Turns the cluster read-only if its standby has been promoted. A process does this before it serves.
    #[inline(never)]
    pub fn look_for_promotion(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Ok(stores) = self.stores() {
                backup::standby::look_for_promotion(self.catalog(), &**stores).await;
            }
        })
    }
}

/// The engine owns its jobs, so they must not own it.
struct SessionRebuilder(Weak<Engine>);

impl Rebuilder for SessionRebuilder {
    fn commit(&self, restore: PendingRestore) -> BoxFuture<'static, JobResult<()>> {
        let engine = self.0.upgrade();
        Box::pin(async move { commit(engine.ok_or(JobError::Lost)?, restore).await })
    }
}

async fn commit(engine: Arc<Engine>, restore: PendingRestore) -> JobResult<()> {
    let PendingRestore { txn, changes, tables, claim, end } = restore;
    let catalog = changes.over(&engine.catalog().current());
    let database = tables
        .first()
        .and_then(|table| catalog.database(catalog.database_of(catalog.object(*table)?)?))
        .ok_or_else(|| SqlError::internal("a restored table has no database"))?;
    let session = engine.connect_with(catalog.clone(), &database.name)?;

    let (shared, now) = (session.shared.clone(), session.shared.now_micros());
    let mut tx = Box::new(Transaction::new(&shared, txn, Isolation::ReadCommitted, false, now));
    tx.changes = changes;
    tx.changed();

    let rebuilt = {
        let mut work = shared.engine.ddl.rebuild_restored(&shared, &mut tx, &tables);
        shared.drafts.scope(work.as_mut()).await
    };
    let saved = match rebuilt {
        Ok(()) => claim.save_in(&mut tx.txn, end).await,
        Err(error) => Err(error.into()),
    };
    if saved.is_err() {
        ending::roll_back(&shared, tx).await;
        return saved;
    }

    // All nodes have to hear of the objects, even if this future is dropped.
    let (sender, outcome) = oneshot::channel();
    engine.clock().spawn(Box::pin(async move {
        let committed = ending::commit(&mut executor::Frame::default(), &shared, tx).await;
        drop(session);
        drop(sender.send(committed));
    }));
    Ok(outcome.await.map_err(|_| JobError::Lost)??)
}
