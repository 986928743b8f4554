//! A snapshot on each side with exactly the same transactions, while the source's writers run.
//!
//! PostgreSQL gives a snapshot with a known position only for a new slot, and only of the present. So on the way in, the
//! subscription is held before that position is chosen, and then goes exactly so far. The cluster can be read at any
//! recent position, so on the way back it follows wherever the old server stands.

use super::subscription::position;
use super::{Import, connect};
use crate::exit::Failure;
use crate::remote::{Address, Connection, literal};
use std::pin::pin;
use std::time::Duration;
use types::SqlResult;

/// A position that every subscription has passed.
const AT_ONCE: &str = "'0/1'";

/// A hold lapses after a minute, so it is set again this often.
const RENEWAL: Duration = Duration::from_secs(20);

/// A transaction that only keeps a snapshot for others. It has no locks, so no DDL waits for it.
pub(super) struct Snapshot {
    keeper: Connection,
    id: String,
}

impl Snapshot {
    /// Takes over the snapshot with this identifier, or takes a new one.
    async fn keep(address: &Address, id: Option<&str>) -> SqlResult<Snapshot> {
        let mut keeper = connect(address).await?;
        keeper.query(&begin(id)).await?;
        Ok(Snapshot { id: keeper.value("SELECT pg_export_snapshot()").await?, keeper })
    }

    /// The statements that begin a transaction in it.
    pub(super) fn begin(&self) -> String {
        begin(Some(&self.id))
    }

    pub(super) async fn close(self) {
        self.keeper.close().await;
    }
}

fn begin(id: Option<&str>) -> String {
    let import = id.map(|id| format!("; SET TRANSACTION SNAPSHOT {}", literal(id)));
    let import = import.unwrap_or_default();
    format!("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY{import}")
}

impl Import {
    /// Of the source and of the target. On the way back they agree only on this table.
    pub(super) async fn snapshots(&mut self, table: &str) -> Result<[Snapshot; 2], Failure> {
        if self.is_back {
            return Ok(self.snapshots_under_lock(table).await?);
        }
        self.state.is_holding = true;
        self.save().await?;
        let snapshots = self.snapshots_under_hold().await;
        let released = self.release().await;
        snapshots.and_then(|snapshots| Ok(released.map(|()| snapshots)?))
    }

    async fn hold(&mut self, position: &str) -> SqlResult<()> {
        self.alter_subscription(&format!("SET (hold_lsn = {position})")).await
    }

    pub(super) async fn release(&mut self) -> SqlResult<()> {
        self.hold("NONE").await?;
        self.state.is_holding = false;
        self.save().await
    }

    async fn snapshots_under_hold(&mut self) -> Result<[Snapshot; 2], Failure> {
        let mut sender =
            self.from.connect(&[("replication", "database")], "sharddb import").await?;
        sender.lift_timeouts().await?;
        let create = format!(
            "CREATE_REPLICATION_SLOT {}_{} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
            self.name,
            std::process::id()
        );

        // The slot waits for the source's open transactions.
        let [_, end, id] = {
            let mut created = pin!(sender.rows(&create));
            loop {
                self.hold(AT_ONCE).await?;
                match tokio::time::timeout(RENEWAL, &mut created).await {
                    Ok(rows) => break rows?.pop().unwrap_or_default(),
                    Err(_) => self.show("note: the comparison waits for open transactions"),
                }
            }
        };
        let (there, end) = (Snapshot::keep(&self.from, Some(&id)).await?, position(&end)?);
        sender.close().await;

        self.hold(&format!("'{end}'")).await?;
        if let Some(complaint) = self.wait_for(end).await? {
            return Err(Failure::new(complaint));
        }
        let here = Snapshot::keep(&self.to, None).await?;

        // The position only rises. So this is the proof, whatever has become of the hold.
        match self.standing().await?.applied == end {
            true => Ok([there, here]),
            false => Err(Failure::new("the subscription has not stood still; run this again")),
        }
    }

    /// The lock waits for the transaction that is changing the table, and keeps the next one out.
    async fn snapshots_under_lock(&mut self, table: &str) -> SqlResult<[Snapshot; 2]> {
        let mut fence = connect(&self.to).await?;
        let lock = format!("BEGIN ISOLATION LEVEL READ COMMITTED; LOCK ONLY {table} IN SHARE MODE");
        fence.query(&lock).await?;
        let applied = format!(
            "SELECT greatest(remote_lsn, latest_end_lsn) FROM pg_stat_subscription \
             LEFT JOIN pg_replication_origin_status ON external_id = 'pg_' || subid \
             WHERE subid = {} AND relid IS NULL AND latest_end_lsn IS NOT NULL",
            self.subscription_oid()
        );
        let at = position(&fence.value(&applied).await?)?.timestamp().0;

        // The identifier of a snapshot of the cluster is its timestamp.
        let id = format!("{:08X}-{:08X}-1", at >> 32, at as u32);
        let there = Snapshot::keep(&self.from, Some(&id)).await?;
        let here = Snapshot::keep(&self.to, None).await?;
        fence.close().await;
        Ok([there, here])
    }
}
