//! `log_lock_waits`, in the words by which pgBadger knows a wait.

use crate::monitor::log::session_line;
use crate::monitor::sessions::{self, Wait};
use crate::monitor::statements::redaction::redacted;
use crate::state::session_state::SessionState;
use base::{BoxFuture, MonoTime};
use catalog::TableLock;
use futures::future::{Either, select};
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;
use types::SqlResult;

/// The session is looked at so many times in `deadlock_timeout`.
const LOOKS: u32 = 4;

struct Watch {
    shared: Arc<SessionState>,
    after: Duration,
    /// When the present wait was first seen.
    since: Option<MonoTime>,
    /// The lock that it is for, once the wait is logged.
    logged: Option<String>,
}

/// Runs a statement. Each wait that is seen to last is logged once, and so is its end.
#[inline(never)]
pub(super) fn watch<'a>(
    shared: Arc<SessionState>,
    after: Duration,
    work: Pin<&'a mut (dyn Future<Output = SqlResult<()>> + Send + 'a)>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let mut watch = Watch { shared, after, since: None, logged: None };
        let result = {
            let looks = pin!(watch.run());
            match select(work, looks).await {
                Either::Left((result, _)) => result,
            }
        };

        // A statement that has failed may never have got the lock.
        if result.is_ok() {
            watch.end_wait();
        }
        result
    })
}

impl Watch {
    async fn run(&mut self) -> Infallible {
        let engine = self.shared.engine.clone();
        loop {
            engine.clock().sleep(self.after / LOOKS).await;
            let Some(wait) = sessions::wait_of(&engine, &self.shared.info) else {
                self.end_wait();
                continue;
            };

            let now = engine.clock().now();
            let waited = now.since(*self.since.get_or_insert(now));
            if self.logged.is_none() && waited + self.after / LOOKS >= self.after {
                self.log_wait(wait).await;
            }
        }
    }

    async fn log_wait(&mut self, wait: Wait) {
        let shared = &self.shared;
        let all = sessions::of_cluster(shared, true).await;
        let (own, database) = (all.with_pid(shared.process_id.into()), shared.database);
        let lock = match wait {
            Wait::Request => return,
            Wait::Row => {
                let holder = own.and_then(|own| own.locks.behind_txns.first());
                format!("ShareLock on transaction {}", holder.map_or(0, |txn| txn.unique() as u32))
            }
            Wait::Table(table, lock) => {
                let mode = TableLock::of_number(lock).map_or("", TableLock::name);
                format!("{mode} on relation {table} of database {database}")
            }
            Wait::Advisory(key, is_shared) => {
                let mode = if is_shared { "ShareLock" } else { "ExclusiveLock" };
                let (high, low) = ((key.number >> 32) as u32, key.number as u32);
                let parts = if key.is_pair { 2 } else { 1 };
                format!("{mode} on advisory lock [{database},{high},{low},{parts}]")
            }
        };

        let catalog = shared.engine.catalog().current();
        let blockers = own.map(|own| all.blockers(own, &catalog)).unwrap_or_default();
        let blockers = blockers.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
        self.log("still waiting for", &lock, Some(&blockers));
        self.logged = Some(lock);
    }

    fn end_wait(&mut self) {
        if let Some(lock) = self.logged.take() {
            self.log("acquired", &lock, None);
        }
        self.since = None;
    }

    fn log(&self, what: &str, lock: &str, blockers: Option<&str>) {
        let (shared, now) = (&self.shared, self.shared.engine.clock().now());
        let millis = self.after.max(now.since(self.since.unwrap_or(now))).as_secs_f64() * 1000.0;
        let message = format!("process {} {what} {lock} after {millis:.3} ms", shared.process_id);
        let statement = redacted(shared.info.activity.lock().shown_query());
        session_line!(shared, blockers, statement, "{}", message);
    }
}
