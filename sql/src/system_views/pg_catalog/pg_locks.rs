//! `pg_locks`: the locks of this node's sessions: tables that they use, advisory locks, and the
//! transactions for which they wait.
//!
//! A session that waits for a row waits for the end of the transaction that has locked it: as in
//! PostgreSQL, both have a row with that transaction's number.

use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::listed_session::SessionInfo;
use crate::system_views::cell::{id, int2, int4, opt_text, text, yes};
use crate::system_views::source::{Items, ScanRequest, source};
use crate::transaction::info::AwaitedLock;
use base::{BoxFuture, TxnId};
use catalog::advisory::AdvisoryKey;
use catalog::{Fence, Oid};
use types::{Datum, SqlResult};

/// What is locked.
enum Target {
    Table(Oid),
    /// The end of a transaction.
    Transaction(TxnId),
    /// A transaction that may not have written anything: PostgreSQL numbers those apart.
    Virtual,
    Advisory(AdvisoryKey),
}

pub(in crate::system_views) struct Lock {
    target: Target,
    mode: &'static str,
    is_granted: bool,
    session: u64,
    database: Oid,
    pid: i32,
}

source! {
    "pg_locks",
    Items::Later(locks),
    |lock: Lock, view| {
        locktype => text(match lock.target {
            Target::Table(_) => "relation",
            Target::Transaction(_) => "transactionid",
            Target::Virtual => "virtualxid",
            Target::Advisory(_) => "advisory",
        }),
        database => match lock.target {
            Target::Table(_) | Target::Advisory(_) => id(lock.database),
            _ => Datum::Null,
        },
        relation => match lock.target {
            Target::Table(table) => id(table),
            _ => Datum::Null,
        },
        page => Datum::Null,
        tuple => Datum::Null,
        virtualxid => opt_text(matches!(lock.target, Target::Virtual).then(|| lock.virtual_id())),
        transactionid => match lock.target {
            Target::Transaction(txn) => id(txn.unique() as u32),
            _ => Datum::Null,
        },
        classid => lock.advisory(|key| id((key.number >> 32) as u32)),
        objid => lock.advisory(|key| id(key.number as u32)),
        objsubid => lock.advisory(|key| int2(if key.is_pair { 2 } else { 1 })),
        virtualtransaction => text(lock.virtual_id()),
        pid => int4(lock.pid),
        mode => text(lock.mode),
        granted => yes(lock.is_granted),
        fastpath => yes(lock.is_granted && matches!(lock.target, Target::Table(_) | Target::Virtual)),
    }
}

impl Lock {
    fn virtual_id(&self) -> String {
        format!("{}/1", self.session)
    }

    fn advisory(&self, part: impl Fn(&AdvisoryKey) -> Datum) -> Datum {
        match &self.target {
            Target::Advisory(key) => part(key),
            _ => Datum::Null,
        }
    }
}

fn locks<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Lock>>> {
    Box::pin(async move {
        let mut out = Vec::new();
        for session in view.shared.engine.sessions() {
            add(view, &session, &mut out).await?;
        }
        Ok(out)
    })
}

/// Adds the locks of one session.
async fn add(view: &StatementContext, session: &SessionInfo, out: &mut Vec<Lock>) -> SqlResult<()> {
    let mut lock = |target, mode, is_granted| {
        let (session, database, pid) = (session.id, session.database, session.process_id);
        out.push(Lock { target, mode, is_granted, session, database, pid });
    };
    let transaction = &session.transaction;
    let engine = &view.shared.engine;

    // In PostgreSQL each session that runs something holds a lock on its virtual transaction.
    if session.activity.lock().state != "idle" {
        lock(Target::Virtual, "ExclusiveLock", true);
    }

    // These are the locks that statements take by themselves.
    for (table, held) in transaction.tables() {
        lock(Target::Table(table), held.name(), true);
    }

    // Fences are the locks that all nodes have to know of, as those of LOCK TABLE.
    for (table, fences) in view.catalog.fences() {
        let is_own =
            |fence: &&Fence| fence.owner.session == session.id && fence.owner.node == engine.node();
        for fence in fences.iter().filter(is_own) {
            lock(Target::Table(*table), fence.lock.name(), true);
        }
    }
    for (key, is_shared) in transaction.advisory.lock().held() {
        lock(Target::Advisory(key), advisory_mode(is_shared), true);
    }

    // A transaction locks its own number, and the ones that wait for its rows wait for that lock.
    if let Some(txn) = transaction.rows.txn() {
        lock(Target::Transaction(txn), "ExclusiveLock", true);
    }

    // What the session waits for is listed as not granted.
    match transaction.awaited() {
        Some(AwaitedLock::Table(table, wanted)) => lock(Target::Table(table), wanted.name(), false),
        Some(AwaitedLock::Advisory { key, is_shared }) => {
            lock(Target::Advisory(key), advisory_mode(is_shared), false);
        }
        None => {}
    }

    // A session that waits for a row waits for the transaction that has locked it.
    let blockers = engine.client().blockers(&transaction.rows).await;
    for txn in blockers.map_err(|error| errors::from_kv(error, &view.catalog))? {
        lock(Target::Transaction(txn), "ShareLock", false);
    }
    Ok(())
}

fn advisory_mode(is_shared: bool) -> &'static str {
    if is_shared { "ShareLock" } else { "ExclusiveLock" }
}
