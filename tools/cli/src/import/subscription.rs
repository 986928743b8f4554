//! The target's subscription: how far it has got, and waiting for it.

use super::Import;
use crate::remote::{Address, identifier, literal};
use indicatif::HumanBytes;
use replication::Lsn;
use std::time::Duration;
use tokio::time::Instant;
use types::{SqlError, SqlResult, sqlstate};

/// For so long a wait prints nothing, and looks often: the writers may be stopped.
const BRIEF: Duration = Duration::from_secs(3);
const QUICK_LOOK: Duration = Duration::from_millis(25);
const LOOK: Duration = Duration::from_millis(500);

/// A subscription that fails for so long needs help. Both servers try again after five seconds.
const PATIENCE: Duration = Duration::from_secs(8);

/// The same for one without a worker, which a busy server may only be slow to start.
const WORKER_PATIENCE: Duration = Duration::from_secs(30);

/// How far the subscription has got.
pub(super) struct Standing {
    copied: usize,
    tables: usize,
    /// All transactions before it are committed. It is 0 while no worker runs.
    pub(super) applied: Lsn,
    error: String,
    /// How often it has failed, if that tells whether it still does.
    failures: Option<u64>,
}

impl Import {
    pub(super) fn create_subscription(&self, source: &Address, options: &str) -> String {
        format!(
            "CREATE SUBSCRIPTION {} CONNECTION {} PUBLICATION {} WITH (create_slot = false, {options})",
            self.name,
            literal(&source.to_string()),
            self.publications().join(", ")
        )
    }

    /// The statements that drop the subscription inside of a transaction. They leave its slot.
    pub(super) fn unsubscribe(&self) -> String {
        let own = format!("SUBSCRIPTION {}", identifier(&self.name));
        format!("ALTER {own} DISABLE; ALTER {own} SET (slot_name = NONE); DROP {own}")
    }

    pub(super) async fn drop_subscription(&mut self) -> SqlResult<()> {
        if self.is_enabled().await?.is_some() {
            self.target.query(&format!("BEGIN; {}; COMMIT", self.unsubscribe())).await?;
        }
        Ok(())
    }

    pub(super) async fn alter_subscription(&mut self, change: &str) -> SqlResult<()> {
        let statement = format!("ALTER SUBSCRIPTION {} {change}", identifier(&self.name));
        self.target.query(&statement).await.map(drop)
    }

    /// The query for the subscription's OID.
    pub(super) fn subscription_oid(&self) -> String {
        format!(
            "(SELECT s.oid FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() AND subname = {})",
            literal(&self.name)
        )
    }

    /// `None` if there is no subscription.
    pub(super) async fn is_enabled(&mut self) -> SqlResult<Option<bool>> {
        let own = self.subscription_oid();
        let query = format!("SELECT subenabled FROM pg_subscription WHERE oid = {own}");
        Ok(self.target.column(&query).await?.pop().map(|is_enabled| is_enabled == "t"))
    }

    /// A value that changes whenever the subscription commits a change of a row, and only then.
    pub(super) async fn last_change(&mut self) -> SqlResult<String> {
        let query = match self.is_back {
            true => format!(
                "SELECT remote_lsn FROM pg_replication_origin_status WHERE external_id = 'pg_' || {}",
                self.subscription_oid()
            ),
            false => self.of_job("bytes_done"),
        };
        self.target.value(&query).await
    }

    fn of_job(&self, column: &str) -> String {
        format!(
            "SELECT {column} FROM sharddb.jobs WHERE finished IS NULL AND starts_with(description, {})",
            literal(&self.name)
        )
    }

    /// Waits for all that the source has committed. Answers why the subscription does not get there.
    pub(super) async fn catch_up(&mut self) -> SqlResult<Option<String>> {
        // A synchronous commit flushes all before it. This one fires no trigger, and no consumer sees it.
        if !self.is_back {
            self.source.query("SELECT lo_unlink(lo_create(0))").await?;
        }
        let end = self.source.value("SELECT pg_current_wal_lsn()").await?;
        self.wait_for(position(&end)?).await
    }

    /// The same for a position of the source.
    pub(super) async fn wait_for(&mut self, end: Lsn) -> SqlResult<Option<String>> {
        let (began, mut now) = (Instant::now(), self.standing().await?);
        let (mut since, mut best, mut failures) = (began, (now.copied, now.applied), now.failures);
        while now.copied < now.tables || now.applied < end {
            if (now.copied, now.applied) > best {
                (since, best) = (Instant::now(), (now.copied, now.applied));
                failures = now.failures;
            }

            // An error is shown until the next commit, also while a long copy is making up for it.
            failures = failures.or(now.failures);
            let is_stuck = match now.failures.zip(failures) {
                Some((count, earlier)) => count > earlier + 1 && since.elapsed() > PATIENCE,
                None => !now.error.is_empty() && since.elapsed() > WORKER_PATIENCE,
            };
            if is_stuck {
                return Ok(Some(self.complaint(&now)));
            }

            let is_brief = began.elapsed() < BRIEF;
            if !is_brief {
                self.show(&self.progress(&now, end));
            }
            tokio::time::sleep(if is_brief { QUICK_LOOK } else { LOOK }).await;
            now = self.standing().await?;
        }
        Ok(None)
    }

    fn complaint(&self, now: &Standing) -> String {
        let error = match now.error.as_str() {
            "" if self.is_back => "the subscription fails; the old server's log says why",
            "" => "the subscription fails again and again",
            error => error,
        };
        let keeper =
            if self.is_back { "the cluster keeps its history" } else { "the source keeps its log" };
        format!("waiting: {error}; {keeper} until this is resolved, or until --abort")
    }

    fn progress(&self, now: &Standing, end: Lsn) -> String {
        match now {
            _ if !now.error.is_empty() => self.complaint(now),
            _ if now.copied < now.tables => {
                format!("copying: {} of {} tables are done", now.copied, now.tables)
            }
            // The cluster's positions are no sizes.
            _ if self.is_back || now.applied == Lsn(0) => "catching up".to_owned(),
            _ => format!("catching up: {} to go", HumanBytes(end.0.saturating_sub(now.applied.0))),
        }
    }

    pub(super) async fn standing(&mut self) -> SqlResult<Standing> {
        let own = self.subscription_oid();
        let failures = match self.target_version >= 15 {
            true => format!(
                "(SELECT apply_error_count + sync_error_count FROM pg_stat_subscription_stats WHERE subid = {own})"
            ),
            false => "NULL".to_owned(),
        };
        let error = if self.is_back { "SELECT ''".to_owned() } else { self.of_job("error") };
        let query = format!(
            "SELECT count(*) FILTER (WHERE srsubstate = 'r'), count(*), (SELECT subenabled FROM pg_subscription WHERE oid = {own}), \
               (SELECT latest_end_lsn FROM pg_stat_subscription WHERE subid = {own} AND relid IS NULL AND latest_end_lsn IS NOT NULL), \
               {failures}, ({error} LIMIT 1) FROM pg_subscription_rel WHERE srsubid = {own}"
        );
        let [copied, tables, is_enabled, applied, failures, error] =
            self.target.rows(&query).await?.pop().unwrap_or_default();

        let (error, failures) = match is_enabled.as_str() {
            "" => return Err(missing(&format!("there is no subscription {}", self.name))),
            "f" => (format!("subscription {} is disabled", self.name), None),
            _ if self.is_back && applied.is_empty() => {
                ("the subscription has no worker; the old server's log says why".to_owned(), None)
            }
            _ => (error, failures.parse().ok()),
        };
        Ok(Standing {
            copied: copied.parse().unwrap_or(0),
            tables: tables.parse().unwrap_or(0),
            applied: Lsn::parse(&applied).unwrap_or_default(),
            error,
            failures,
        })
    }
}

pub(super) fn position(text: &str) -> SqlResult<Lsn> {
    Lsn::parse(text).ok_or_else(|| missing("the server does not tell its position"))
}

fn missing(message: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
