//! Replication slots: rows that say how far a consumer has got. Each protects the history behind that.
//!
//! **One session at a time moves a slot.** Its holder renews the row every second under an epoch. Another one takes the
//! slot when that has stopped, and the earlier holder fails at its next renewal.
//!
//! **A database logs all its tables for as long as it has a slot that needs no publication.** The commit that makes such a slot
//! marks the database, and whoever takes the mark away looks for slots under the lock of that descriptor.

use crate::Lsn;
use crate::plugin::Plugin;
use base::codec::{Direction, put_bytes, put_present};
use base::meta_api::IdKind;
use base::{Key, MonoTime, NodeId, Timestamp, layout};
use catalog::layout::SLOT_TABLE;
use catalog::record::record;
use catalog::wire::Wire;
use catalog::{Catalog, CatalogChanges, Database, Descriptor, Oid, UnknownFields, store};
use jobs::protection::{confine, protect, release};
use jobs::{JobError, JobResult, rows};
use std::sync::Arc;
use std::time::Duration;
use txn::{PinnedSnapshot, Txn, TxnClient};
use types::{SqlError, SqlResult, sqlstate};

/// `max_replication_slots`.
const SLOTS_MAX: usize = 100;

/// Time between two renewals, and the silence after which a holder counts as gone.
const RENEWAL: Duration = Duration::from_secs(1);
const SILENCE: Duration = Duration::from_secs(5);

/// Pause between two looks at a slot that may become free.
const LOOK: Duration = Duration::from_millis(100);

/// A protection is moved when the slot is so far ahead of it.
const PROTECTION_STEP: Duration = Duration::from_secs(5);

/// A slot.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Slot {
    pub name: String,
    /// Another one for each slot that has had the name.
    pub id: u64,
    pub database: Oid,
    /// The consumer has confirmed all commits up to this.
    pub confirmed: Timestamp,
    /// A temporary slot goes with this session.
    pub owner: Option<SessionId>,
    pub holder: Option<Holder>,
    pub statistics: SlotStatistics,
    /// Shown, and of no other use: every slot outlives the loss of a node.
    pub has_failover: bool,
    /// The names that its last consumer has asked for, each with a time at which a publication had it; at first those of its
    /// database. They tell a dropped publication from one that is yet to be made. Since cluster version 9.
    pub publications: Vec<(String, Timestamp)>,
    /// Its output plugin, unless that is `pgoutput`. Since [`base::Version::OUTPUT_PLUGINS`].
    pub text_plugin: Option<String>,
    pub unknown: UnknownFields,
}
record!(Slot {
    1: name,
    2: id,
    3: database,
    4: confirmed,
    5: owner,
    6: holder,
    7: statistics,
    8: has_failover,
    9: publications,
    10: text_plugin
});

/// The counters of `pg_stat_replication_slots`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SlotStatistics {
    pub spill_txns: u64,
    pub spill_count: u64,
    pub spill_bytes: u64,
    pub total_txns: u64,
    pub total_bytes: u64,
    /// Milliseconds since 1970.
    pub reset: Option<u64>,
    pub unknown: UnknownFields,
}
record!(SlotStatistics {
    1: spill_txns,
    2: spill_count,
    3: spill_bytes,
    4: total_txns,
    5: total_bytes,
    6: reset,
} or default);

impl SlotStatistics {
    fn add(&mut self, other: &SlotStatistics) {
        self.spill_txns += other.spill_txns;
        self.spill_count += other.spill_count;
        self.spill_bytes += other.spill_bytes;
        self.total_txns += other.total_txns;
        self.total_bytes += other.total_bytes;
    }
}

/// A session of the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SessionId {
    pub node: NodeId,
    /// When its process has started, and its number there.
    pub process_started: u64,
    pub session: u64,
    pub pid: i32,
    pub unknown: UnknownFields,
}
record!(SessionId { 1: node, 2: process_started, 3: session, 4: pid });

/// Who reads a slot: a row of `pg_stat_replication`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Holder {
    pub session: SessionId,
    pub epoch: Timestamp,
    pub renewed: Timestamp,
    pub role: Oid,
    pub application: String,
    /// Address and port; empty for a function of SQL.
    pub client: String,
    /// Milliseconds since 1970.
    pub started: u64,
    pub replied: u64,
    /// Positions.
    pub sent: u64,
    pub written: u64,
    pub flushed: u64,
    pub applied: u64,
    pub unknown: UnknownFields,
}
record!(Holder {
    1: session,
    2: epoch,
    3: renewed,
    4: role,
    5: application,
    6: client,
    7: started,
    8: replied,
    9: sent,
    10: written,
    11: flushed,
    12: applied,
});

impl Slot {
    /// The name of its output plugin.
    pub fn plugin(&self) -> &str {
        self.text_plugin.as_deref().unwrap_or(Plugin::PgOutput.name())
    }

    /// Its holder, unless that is silent.
    pub fn active(&self, now: Timestamp) -> Option<&Holder> {
        self.holder.as_ref().filter(|holder| now < holder.renewed.plus(SILENCE))
    }
}

fn key(name: &str) -> Key {
    let mut out = layout::index_prefix(SLOT_TABLE, layout::PRIMARY_INDEX);
    put_present(&mut out, Direction::Asc, |out| put_bytes(out, name.as_bytes()));
    out.into()
}

/// Fails for a name that PostgreSQL would not take.
pub fn check_name(name: &str) -> Result<(), SqlError> {
    let wrong =
        |code, what: &str| SqlError::new(code, format!("replication slot name \"{name}\" {what}"));
    match name.len() {
        0 => Err(wrong(sqlstate::INVALID_NAME, "is too short")),
        64.. => Err(wrong(sqlstate::NAME_TOO_LONG, "is too long")),
        _ if name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')) => Ok(()),
        _ => Err(wrong(sqlstate::INVALID_NAME, "contains invalid character").with_hint(
            "Replication slot names may only contain lower case letters, numbers, and the underscore character.",
        )),
    }
}

/// All slots, by name.
pub async fn list(client: &TxnClient) -> JobResult<Vec<Slot>> {
    rows::scan(client, layout::table_span(SLOT_TABLE)).await
}

/// Makes a slot that has all commits after the snapshot.
pub async fn create(
    catalog: &Arc<Catalog>,
    mut slot: Slot,
    plugin: &str,
) -> JobResult<PinnedSnapshot> {
    let client = catalog.client();
    check_name(&slot.name)?;
    if Plugin::named(plugin)? != Plugin::PgOutput {
        slot.text_plugin = Some(plugin.to_owned());
    }
    check_failover(&slot)?;
    if list(client).await?.len() >= SLOTS_MAX {
        return Err(JobError::new(
            sqlstate::CONFIGURATION_LIMIT_EXCEEDED,
            "all replication slots are in use",
        ));
    }

    let mut txn = rows::begin(client);
    if rows::lock_key::<Slot>(&mut txn, key(&slot.name)).await?.is_some() {
        return Err(JobError::new(
            sqlstate::DUPLICATE_OBJECT,
            format!("replication slot \"{}\" already exists", slot.name),
        ));
    }
    let mut changes = CatalogChanges::default();
    if slot.text_plugin.is_some() {
        let locked = store::lock(&mut txn, slot.database).await?;
        set_logging(&mut txn, &mut changes, locked, true).await?;
    }

    let snapshot = client.pin_now_in(Some(slot.database)).await?;
    (slot.id, slot.confirmed) = (client.next_ids(IdKind::Txn, 1).await?, snapshot.ts());
    txn.put(key(&slot.name), slot.to_bytes());
    match changes.is_empty() {
        true => _ = txn.commit().await?,
        false => catalog.commit(txn, &changes).await?,
    }
    confine(client, slot.id, slot.database).await?;
    protect(client, slot.id, slot.confirmed).await?;
    Ok(snapshot)
}

/// Writes the locked descriptor of a database even if it stays the same, so that a rival who has lost its lock fails.
async fn set_logging(
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    locked: Option<Descriptor>,
    logs_all_tables: bool,
) -> JobResult<()> {
    if let Some(old @ Descriptor::Database(database)) = &locked {
        let new = Database { logs_all_tables, ..Database::clone(database) };
        store::replace(txn, changes, old, new.into()).await?;
    }
    Ok(())
}

/// Lets the databases log only their published tables again, if none of their slots needs more. `slots` is a recent list.
pub async fn end_needless_logging(catalog: &Arc<Catalog>, slots: &[Slot]) -> JobResult<()> {
    let is_needed = |database: Oid, slots: &[Slot]| {
        slots.iter().any(|slot| slot.database == database && slot.text_plugin.is_some())
    };
    let current = catalog.current();
    let marked = current.databases().filter(|own| own.logs_all_tables && !catalog.is_standby());

    for database in Vec::from_iter(marked.map(|own| own.oid)) {
        if is_needed(database, slots) {
            continue;
        }
        let (mut txn, mut changes) = (rows::begin(catalog.client()), CatalogChanges::default());
        let locked = store::lock(&mut txn, database).await?;
        if locked.is_none() || is_needed(database, &list(catalog.client()).await?) {
            txn.rollback().await;
            continue;
        }
        set_logging(&mut txn, &mut changes, locked, false).await?;
        catalog.commit(txn, &changes).await?;
    }
    Ok(())
}

/// Locks a slot that no other session has. With `waits` it does not fail if one has.
async fn lock_free(
    client: &TxnClient,
    name: &str,
    own: &SessionId,
    waits: bool,
) -> JobResult<(Txn, Slot)> {
    let (mut first, mut renewals) = (None, 0);
    loop {
        let mut txn = rows::begin(client);
        let missing = || {
            JobError::new(
                sqlstate::UNDEFINED_OBJECT,
                format!("replication slot \"{name}\" does not exist"),
            )
        };
        let slot: Slot = rows::lock_key(&mut txn, key(name)).await?.ok_or_else(missing)?;
        let holder = slot.active(client.now().await?).filter(|holder| holder.session != *own);
        let owner = slot.owner.as_ref().filter(|owner| *owner != own);
        let Some(other) = owner.or(holder.map(|holder| &holder.session)) else {
            return Ok((txn, slot));
        };

        // A holder that renews is alive. One that has just left or died is waited for.
        let renewed = holder.map(|holder| holder.renewed);
        renewals += u32::from(first.replace(renewed).is_some_and(|before| before != renewed));
        if !waits && (owner.is_some() || renewals > 1) {
            let message = format!("replication slot \"{name}\" is active for PID {}", other.pid);
            return Err(JobError::new(sqlstate::OBJECT_IN_USE, message));
        }
        txn.rollback().await;
        client.clock().sleep(LOOK).await;
    }
}

fn check_failover(slot: &Slot) -> JobResult<()> {
    if slot.has_failover && slot.owner.is_some() {
        return Err(SqlError::not_supported(
            "cannot enable failover for a temporary replication slot",
        )
        .into());
    }
    Ok(())
}

/// ALTER_REPLICATION_SLOT. It waits until the slot is free.
pub async fn alter(
    client: &TxnClient,
    name: &str,
    own: &SessionId,
    has_failover: Option<bool>,
) -> JobResult<()> {
    let (mut txn, mut slot) = lock_free(client, name, own, true).await?;
    slot.has_failover = has_failover.unwrap_or(slot.has_failover);
    check_failover(&slot)?;
    txn.put(key(name), slot.to_bytes());
    txn.commit().await?;
    Ok(())
}

/// Drops a slot.
pub async fn remove(client: &TxnClient, name: &str, own: &SessionId, waits: bool) -> JobResult<()> {
    let (mut txn, slot) = lock_free(client, name, own, waits).await?;
    txn.delete(key(name));
    txn.commit().await?;
    Ok(release(client, slot.id).await?)
}

/// Drops a slot whose session or database is gone, whoever holds it.
pub async fn remove_abandoned(client: &TxnClient, slot: &Slot) -> JobResult<()> {
    let mut txn = rows::begin(client);
    if rows::lock_key::<Slot>(&mut txn, key(&slot.name))
        .await?
        .is_some_and(|found| found.id == slot.id)
    {
        txn.delete(key(&slot.name));
    }
    txn.commit().await?;
    Ok(release(client, slot.id).await?)
}

/// Sets the counters of a slot to zero. False if it does not exist.
pub async fn reset_statistics(client: &TxnClient, name: &str) -> JobResult<bool> {
    let mut txn = rows::begin(client);
    let Some(mut slot) = rows::lock_key::<Slot>(&mut txn, key(name)).await? else {
        return Ok(false);
    };
    let reset = Some(client.clock().wall_millis());
    slot.statistics = SlotStatistics { reset, ..SlotStatistics::default() };
    txn.put(key(name), slot.to_bytes());
    txn.commit().await?;
    Ok(true)
}

/// A slot that this session has taken.
pub struct HeldSlot {
    client: TxnClient,
    slot: Slot,
    /// What the next renewal writes.
    pub holder: Holder,
    unsaved: SlotStatistics,
    protected: Timestamp,
    renewed: MonoTime,
}

impl HeldSlot {
    /// Fails if the history that the slot needs is gone.
    pub async fn take(
        client: &TxnClient,
        name: &str,
        database: Oid,
        mut holder: Holder,
    ) -> JobResult<HeldSlot> {
        let (mut txn, mut slot) = lock_free(client, name, &holder.session, false).await?;
        if slot.database != database {
            let message = format!("replication slot \"{name}\" was not created in this database");
            return Err(JobError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        if client.safe_points().await?.of(Some(database)) > slot.confirmed {
            return Err(lost(name).into());
        }

        holder.epoch = client.now().await?;
        holder.renewed = holder.epoch;
        slot.holder = Some(holder.clone());
        txn.put(key(name), slot.to_bytes());
        txn.commit().await?;
        Ok(HeldSlot {
            client: client.clone(),
            slot,
            holder,
            unsaved: SlotStatistics::default(),
            protected: Timestamp::ZERO,
            renewed: client.clock().now(),
        })
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.slot.name
    }

    /// Its output plugin.
    pub fn plugin(&self) -> SqlResult<Plugin> {
        Plugin::named(self.slot.plugin())
    }

    /// How far the consumer has got.
    pub fn confirmed(&self) -> Lsn {
        Lsn::behind(self.slot.confirmed)
    }

    /// The consumer has all that lies before a position. The next renewal stores it.
    pub fn confirm(&mut self, position: Lsn) {
        self.slot.confirmed = self.slot.confirmed.max(position.timestamp());
    }

    /// See [`Slot::publications`].
    pub fn publications(&self) -> &[(String, Timestamp)] {
        &self.slot.publications
    }

    /// Replaces them. The next renewal stores that.
    pub fn note_publications(&mut self, met: Vec<(String, Timestamp)>) {
        self.slot.publications = met;
    }

    /// Adds to its counters. The next renewal stores them.
    pub fn count(&mut self, decoded: &SlotStatistics) {
        self.unsaved.add(decoded);
    }

    /// Call this often.
    pub async fn renew_if_due(&mut self) -> JobResult<()> {
        if self.client.clock().now().since(self.renewed) < RENEWAL {
            return Ok(());
        }
        self.holder.renewed = self.client.now().await?;
        self.save(Some(self.holder.clone())).await
    }

    /// Stores what is confirmed, and lets others have the slot.
    pub async fn release(mut self) -> JobResult<()> {
        self.save(None).await
    }

    async fn save(&mut self, holder: Option<Holder>) -> JobResult<()> {
        let (mut txn, key) = (rows::begin(&self.client), key(&self.slot.name));
        let found: Slot = rows::lock_key(&mut txn, key.clone()).await?.unwrap_or_default();
        if found.holder.is_none_or(|holder| holder.epoch != self.holder.epoch) {
            let message =
                format!("replication slot \"{}\" was dropped or taken over", self.slot.name);
            return Err(JobError::new(sqlstate::OBJECT_IN_USE, message));
        }

        (self.slot.holder, self.slot.statistics) = (holder, found.statistics);
        self.slot.statistics.add(&std::mem::take(&mut self.unsaved));
        txn.put(key, self.slot.to_bytes());
        txn.commit().await?;
        self.renewed = self.client.clock().now();
        if self.slot.confirmed > self.protected.plus(PROTECTION_STEP) {
            protect(&self.client, self.slot.id, self.slot.confirmed).await?;
            self.protected = self.slot.confirmed;
        }
        Ok(())
    }
}

/// The error for a slot whose history is gone.
pub fn lost(name: &str) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("cannot read from logical replication slot \"{name}\""))
        .with_detail("This slot has been invalidated because it fell behind by more than gc.protection_ms, or a disk was nearly full.")
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let slot = Slot { publications: vec![("p".into(), Timestamp(7))], ..Slot::default() };
        assert_kept_bytes(&slot, &[9, 4, 1, 1, b'p', 7, 0]);
    }
}
