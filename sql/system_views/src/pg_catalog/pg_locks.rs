//! `pg_locks`: the locks of all sessions: tables that they use, advisory locks, and the
//! transactions for which they wait.
//!
//! A session that waits for a row waits for the end of the transaction that has locked it: as in
//! PostgreSQL, both have a row with that transaction's number.

use super::pg_stat_activity::{transaction_start, xid};
use crate::cell::{id, int2, int4, opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, TxnId};
use catalog::advisory::AdvisoryKey;
use catalog::{Oid, Relation, TableLock};
use sql::monitor::sessions::{self, SessionReport, Sessions, Wait};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

/// What is locked.
enum Target {
    Table(Oid),
    /// Something that is no relation, by its catalog and OID.
    Object(Oid, Oid),
    /// The end of a transaction, with its start if a session runs it.
    Transaction(TxnId, Option<i64>),
    /// A transaction that may not have written anything: PostgreSQL numbers those apart.
    Virtual,
    Advisory(AdvisoryKey),
}

pub(crate) struct Lock {
    target: Target,
    mode: &'static str,
    is_granted: bool,
    database: Oid,
    pid: i32,
}

source! {
    "pg_locks",
    Items::Later(locks),
    |lock: Lock, view| {
        locktype => text(match lock.target {
            Target::Table(_) => "relation",
            Target::Object(..) => "object",
            Target::Transaction(..) => "transactionid",
            Target::Virtual => "virtualxid",
            Target::Advisory(_) => "advisory",
        }),
        database => match lock.target {
            Target::Table(_) | Target::Object(..) | Target::Advisory(_) => id(lock.database),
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
            Target::Transaction(txn, Some(started)) => xid(view, txn, started),
            Target::Transaction(txn, None) => id(txn.unique() as u32),
            _ => Datum::Null,
        },
        classid => lock.address().map_or(Datum::Null, |(class, _, _)| id(class)),
        objid => lock.address().map_or(Datum::Null, |(_, oid, _)| id(oid)),
        objsubid => lock.address().map_or(Datum::Null, |(_, _, part)| int2(part)),
        virtualtransaction => text(lock.virtual_id()),
        pid => int4(lock.pid),
        mode => text(lock.mode),
        granted => yes(lock.is_granted),
        fastpath => yes(lock.is_granted && matches!(lock.target, Target::Table(_) | Target::Virtual)),
    }
}

impl Lock {
    fn virtual_id(&self) -> String {
        format!("{}/1", self.pid)
    }

    /// `classid`, `objid` and `objsubid`.
    fn address(&self) -> Option<(Oid, Oid, i16)> {
        match self.target {
            Target::Object(class, oid) => Some((class, oid, 0)),
            Target::Advisory(key) => Some((
                (key.number >> 32) as u32,
                key.number as u32,
                if key.is_pair { 2 } else { 1 },
            )),
            _ => None,
        }
    }
}

fn locks<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Lock>>> {
    // Relations of the catalog need no locks. But in PostgreSQL a reader of this view finds at least its own, and monitors
    // take a result without any for a mistake.
    let own = Lock {
        target: Target::Table(wanted.table.oid),
        mode: TableLock::AccessShare.name(),
        is_granted: true,
        database: view.shared.database,
        pid: view.shared.process_id,
    };
    Box::pin(async move {
        let (sessions, mut out) = (sessions::for_view(&view.shared, true).await, vec![own]);
        sessions.all.iter().for_each(|session| add(view, &sessions, session, &mut out));
        Ok(out)
    })
}

/// Adds the locks of one session.
fn add(view: &StatementContext, all: &Sessions, session: &SessionReport, out: &mut Vec<Lock>) {
    let mut lock = |target, mode, is_granted| {
        out.push(Lock { target, mode, is_granted, database: session.database, pid: session.pid })
    };
    let target = |oid| match view.catalog.object(oid) {
        Some(object) if Relation::of(object).is_none() => Target::Object(object.class(), oid),
        _ => Target::Table(oid),
    };
    let mode = |number| TableLock::of_number(number).map_or("", TableLock::name);

    // In PostgreSQL each session that runs something holds a lock on its virtual transaction.
    if session.state != "idle" {
        lock(Target::Virtual, "ExclusiveLock", true);
    }

    // These are the locks that statements take by themselves.
    for (table, held) in &session.locks.tables {
        lock(target(*table), mode(*held), true);
    }

    // Fences are the locks that all nodes have to know of, as those of LOCK TABLE.
    for (table, fences) in view.catalog.fences() {
        for fence in
            fences.iter().filter(|fence| (fence.owner.node, fence.owner.session) == session.id)
        {
            lock(target(*table), fence.lock.name(), true);
        }
    }
    for (key, is_shared) in &session.locks.advisory {
        lock(Target::Advisory(*key), advisory_mode(*is_shared), true);
    }

    // A transaction locks its own number, and the ones that wait for its rows wait for that lock.
    let end_of =
        |txn| Target::Transaction(txn, all.with_txn(txn).map(|own| transaction_start(own)));
    if let Some(txn) = session.txn {
        lock(end_of(txn), "ExclusiveLock", true);
    }
    for txn in &session.locks.behind_txns {
        lock(end_of(*txn), "ShareLock", false);
    }
    match session.wait {
        Some(Wait::Table(table, wanted)) => lock(target(table), mode(wanted), false),
        Some(Wait::Advisory(key, is_shared)) => {
            lock(Target::Advisory(key), advisory_mode(is_shared), false)
        }
        _ => {}
    }
}

fn advisory_mode(is_shared: bool) -> &'static str {
    if is_shared { "ShareLock" } else { "ExclusiveLock" }
}
