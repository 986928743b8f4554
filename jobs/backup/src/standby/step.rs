//! One transaction that takes a standby from a moment of its primary to a later one.

use super::{Progress, leftovers};
use crate::lineage::Lineage;
use crate::prepared;
use crate::restore::{OF_STANDBY, abandon, commit_and_publish, detach, drawn_oid, is_copied};
use base::layout::{FIRST_USER_OID, FORWARDING_INDEX, PRIMARY_INDEX, split_key, table_span};
use base::{Key, Timestamp, yield_if_due};
use bytes::Bytes;
use catalog::layout::{
    DESCRIPTOR_TABLE, GARBAGE_TABLE, LARGE_OBJECT_TABLE, STATISTICS_TABLE, counter_id,
};
use catalog::record::get_field;
use catalog::standby::{MARKER, marker};
use catalog::wire::Wire;
use catalog::{
    Catalog, CatalogChanges, CatalogSnapshot, Descriptor, Garbage, Malformed, Oid, statistics,
    store,
};
use jobs::{Claim, Job, JobError, JobResult, rows};
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::{Isolation, Txn, TxnClient};
use types::sqlstate;

/// More buffered writes become intents.
const BUFFER_BYTES: usize = 8 << 20;

/// New descriptors by OID; `None` for a dropped object.
type Objects = BTreeMap<Oid, Option<Descriptor>>;

/// What a run knows of its cluster. Only that run changes it.
pub(super) struct Replica {
    catalog: Arc<Catalog>,
    claim: Claim,
    progress: Progress,
    /// The stored descriptors, without built-in objects.
    stored: CatalogSnapshot,
}

impl Replica {
    pub(super) async fn open(
        catalog: &Arc<Catalog>,
        claim: &Claim,
        progress: Progress,
    ) -> JobResult<Replica> {
        let mut txn = claim.client.begin(Isolation::RepeatableRead, true);
        let stored = CatalogSnapshot::new(store::load(&mut txn).await?);
        Ok(Replica { catalog: catalog.clone(), claim: claim.clone(), progress, stored })
    }

    pub(super) fn position(&self) -> Timestamp {
        self.progress.position
    }

    /// True if a layer does not lead through the moment that the cluster shows.
    pub(super) fn diverges_from(&self, layer: &Lineage) -> bool {
        self.progress.lineage.as_ref().is_some_and(|own| own.diverges_from(layer))
    }
}

pub(super) struct Step<'a> {
    replica: &'a mut Replica,
    txn: Txn,
    objects: Objects,
    statistics: BTreeMap<Oid, Bytes>,
    /// Notes of garbage that the primary has swept or taken back.
    withdrawn: Vec<Garbage>,
    highest: Oid,
    /// Of the files that were read.
    pub bytes: u64,
}

impl<'a> Step<'a> {
    pub(super) fn begin(replica: &'a mut Replica) -> Step<'a> {
        Step {
            txn: rows::begin(&replica.claim.client),
            objects: Objects::new(),
            statistics: BTreeMap::new(),
            withdrawn: Vec::new(),
            highest: replica.progress.highest,
            bytes: 0,
            replica,
        }
    }

    pub(super) fn client(&self) -> &TxnClient {
        &self.replica.claim.client
    }

    /// Gives a key of the primary its value. The last call for a key counts.
    pub(super) async fn write(&mut self, key: &[u8], value: Option<Bytes>) -> JobResult<()> {
        let (table, index, _) = split_key(key).ok_or(Malformed("key"))?;
        self.highest = self.highest.max(table);
        if prepared::TABLES.contains(&table) {
            self.buffer(prepared::replayed_key(key), value);
        } else if table < FIRST_USER_OID {
            self.write_system(key, (table, index), value)?;
        } else if index != FORWARDING_INDEX {
            self.buffer(Key::copy_from(key), value);
        }

        if self.txn.unspilled_bytes() >= BUFFER_BYTES {
            self.txn.spill_buffer(&table_span(LARGE_OBJECT_TABLE).start).await?;
        }
        let clock = self.replica.claim.client.clock();
        yield_if_due(|| clock.is_time_slice_over()).await;
        Ok(())
    }

    /// Before a full layer, which lists all prepared transactions anew.
    pub(super) async fn forget_prepared(&mut self) -> JobResult<()> {
        prepared::remove_all(&mut self.txn).await.map(drop)
    }

    /// The value is copied, or it would keep its whole file in memory.
    fn buffer(&mut self, key: Key, value: Option<Bytes>) {
        match value {
            Some(value) => self.txn.put_unconditional(key, Bytes::copy_from_slice(&value)),
            None => self.txn.delete_unconditional(key),
        }
    }

    fn write_system(
        &mut self,
        key: &[u8],
        (table, index): (u32, u16),
        value: Option<Bytes>,
    ) -> JobResult<()> {
        let (id, rest) = counter_id(key).ok_or(Malformed("key"))?;
        self.highest = self.highest.max(id);
        if (table, index) == (LARGE_OBJECT_TABLE, PRIMARY_INDEX) {
            self.highest = self.highest.max(drawn_oid(rest)?);
        }

        match (table, index, value) {
            (DESCRIPTOR_TABLE, PRIMARY_INDEX, value) => {
                self.objects.insert(id, value.map(|value| Descriptor::decode(&value)).transpose()?);
            }
            (STATISTICS_TABLE, PRIMARY_INDEX, value) => {
                self.statistics.extend(value.map(|value| (id, Bytes::copy_from_slice(&value))))
            }
            (GARBAGE_TABLE, _, value) => {
                if value.is_none() {
                    self.withdrawn.push(Garbage::of_key(key)?);
                }
                self.buffer(leftovers::held_key(key), value);
            }
            (.., value) => self.buffer(Key::copy_from(key), value),
        }
        Ok(())
    }

    /// The cluster shows the end of this lineage from now on.
    pub(super) async fn commit(self, lineage: Lineage, time: u64) -> JobResult<()> {
        let Step { replica, mut txn, mut objects, withdrawn, mut highest, bytes, .. } = self;
        for object in objects.values().flatten() {
            object.clone().renumber(&mut |oid| {
                highest = highest.max(oid);
                oid
            });
        }
        adapt(&mut objects, &replica.stored)?;
        let active = replica.claim.client.active_version();
        objects.values().flatten().try_for_each(|object| object.check_version(active))?;

        // A promotion locks the job first, too. Many rows go before that, so that it need not wait for them.
        txn.settle_spilled().await?;
        let (position, lineage) = (lineage.upto, Some(lineage.end()));
        let progress = Progress { position, highest, lineage, ..replica.progress.clone() };
        let advance = |job: &mut Job| {
            (job.checkpoint, job.as_of) = (progress.to_bytes(), time);
            job.done += bytes;
        };
        replica.claim.save_in(&mut txn, advance).await?;

        let (mut changes, next) = (CatalogChanges::default(), replica.stored.next(&objects));
        store::overwrite(&mut txn, &mut changes, &replica.stored, &objects);
        changes.is_copy = true;
        for violation in changes.violations(&replica.catalog.current()) {
            tracing::warn!(%violation, "the standby replays an invalid object");
        }
        for (table, value) in self.statistics {
            if next.object_with(table).is_some() {
                statistics::put(&mut txn, &mut changes, table, get_field(&value)?);
            }
        }
        withdrawn.iter().for_each(|garbage| leftovers::release(&mut txn, &next, garbage));

        if changes.is_empty() {
            txn.commit().await?;
        } else {
            commit_and_publish(&replica.catalog, txn, changes).await?;
        }
        if !withdrawn.is_empty() {
            replica.catalog.sweeper().wake();
        }
        (replica.progress, replica.stored) = (progress, next);
        Ok(())
    }
}

/// Turns the primary's descriptors into the changes that this cluster needs.
fn adapt(objects: &mut Objects, stored: &CatalogSnapshot) -> JobResult<()> {
    objects.retain(|oid, _| !OF_STANDBY.contains(oid));

    // A later step may make a lasting object need a temporary one. Both are dropped after the promotion.
    for object in objects.values_mut().flatten() {
        if let Descriptor::Schema(own) = object
            && own.name.starts_with("pg_temp")
        {
            abandon(Arc::make_mut(own));
        }
    }

    let next = stored.next(&*objects);
    objects.retain(|_, object| object.as_ref().is_none_or(|object| is_copied(&next, object)));

    for object in objects.values_mut().flatten() {
        match object {
            Descriptor::Subscription(own) => detach(Arc::make_mut(own)),
            Descriptor::Unknown(own) => {
                let message = format!("\"{}\" in the backup needs a later release", own.name);
                return Err(JobError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            _ => {}
        }
    }

    objects.retain(|oid, object| object.as_ref() != stored.object(*oid));
    if !objects.is_empty() {
        let version = stored.object(MARKER).ok_or(JobError::Lost)?.header().version;
        objects.insert(MARKER, Some(marker(version + 1)));
    }
    Ok(())
}
