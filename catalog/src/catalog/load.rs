//! Reads the catalog, or what has changed in it since the last time.

use super::Catalog;
use super::excerpt::{self, Excerpt};
use super::unlogged::KnownFences;
use crate::changes::{self, News};
use crate::{CatalogError, bootstrap, fence, statistics, store};
use base::layout::FIRST_USER_OID;
use base::{BoxFuture, Key, Timestamp};
use schema::descriptor::{Descriptor, Oid};
use schema::layout::{FENCE_TABLE, STATISTICS_TABLE, counter_key};
use schema::map::Map;
use schema::record::get_field;
use schema::{CatalogSnapshot, Fence, Statistics, builtin_roles};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use txn::{Isolation, Txn};

#[derive(Clone)]
pub(super) struct LoadedCatalog {
    pub(super) snapshot: Arc<CatalogSnapshot>,
    pub(super) at: Timestamp,
    /// By table.
    pub(super) statistics: Map<Oid, Arc<Statistics>>,
    pub(super) fences: KnownFences,
}

/// What a load reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// The changes up to the highest timestamp that a caller waits for, which saves a draw.
    Exact,
    /// The changes up to now.
    Latest,
    /// Everything, whatever the log says.
    Whole,
}

impl Catalog {
    /// Loads the catalog as it is now, and answers that time.
    pub async fn catch_up(&self) -> Result<Timestamp, CatalogError> {
        // A load draws its own snapshot. Callers that queue up draw first, so that one load serves them all.
        let is_loading = self.log.is_locked();
        self.load(if is_loading { self.client.now().await? } else { Timestamp::MAX }).await?;
        Ok(self.current.read().at)
    }

    /// Loads the catalog as of a timestamp that was drawn a moment ago, or later.
    pub async fn load_recent(&self, at: Timestamp) -> Result<(), CatalogError> {
        self.load_exactly(at, None).await
    }

    /// The same for a version that another process has announced.
    pub async fn load_announced(
        &self,
        at: Timestamp,
        excerpt: Option<&Excerpt>,
    ) -> Result<(), CatalogError> {
        self.announced.fetch_max(at.0, Ordering::AcqRel);
        self.load_exactly(at, excerpt).await
    }

    async fn load_exactly(
        &self,
        at: Timestamp,
        excerpt: Option<&Excerpt>,
    ) -> Result<(), CatalogError> {
        if self.current.read().at >= at {
            return Ok(());
        }
        self.wanted.fetch_max(at.0, Ordering::AcqRel);
        self.load_as_of(at, Extent::Exact, excerpt).await
    }

    pub(super) fn load(&self, at_least: Timestamp) -> BoxFuture<'_, Result<(), CatalogError>> {
        self.load_as_of(at_least, Extent::Latest, None)
    }

    /// Also finds a late commit whose process has ended before it could mark the log.
    pub async fn reload(&self) -> Result<(), CatalogError> {
        self.load_as_of(Timestamp::MAX, Extent::Whole, None).await
    }

    #[inline(never)]
    fn load_as_of<'a>(
        &'a self,
        at_least: Timestamp,
        extent: Extent,
        excerpt: Option<&'a Excerpt>,
    ) -> BoxFuture<'a, Result<(), CatalogError>> {
        Box::pin(async move {
            // One load at a time. After waiting here, the process may know the change already.
            let mut log = self.log.lock().await;
            let known = self.current.read().clone();
            if known.at >= at_least {
                return Ok(());
            }

            // All reads are at one snapshot.
            let mut txn = self.client.begin(Isolation::RepeatableRead, true);
            if extent == Extent::Exact {
                txn.set_snapshot(Timestamp(self.wanted.load(Ordering::Acquire)));
            }
            let at = txn.snapshot().await?;
            let excerpt = excerpt.filter(|own| own.at == at);
            let page = log.read(&mut txn, known.at, excerpt.map(|own| &own.log)).await?;
            let fences = known.fences.clone();
            let next = match page.news().filter(|_| extent != Extent::Whole) {
                Some(news) => changed(known, news, (&mut txn, excerpt), at).await?,
                None => None,
            };
            let next = match next {
                Some(next) => next,
                // Also the first load, and one so late that rows of the log are deleted already.
                None => self.whole(&mut txn, at, &fences).await?,
            };
            txn.rollback().await;

            let has_counts = page.news().is_none_or(|news| !news.analysed.is_empty());
            // Not earlier: after a load that has failed, the same rows have to be read again.
            log.has_seen(page);

            {
                let mut current = self.current.write();
                let mut history = self.history.lock();
                history.note(&current.snapshot, &next.snapshot, at);
                history.trim(self.client.oldest_snapshot().min(self.oldest_pin()).min(at));
                self.last_change.store(history.last_change().0, Ordering::Release);

                if current.snapshot.id() != next.snapshot.id() {
                    self.changed_at.store(at.0, Ordering::Release);
                }
                let marker = next.snapshot.object(crate::standby::MARKER);
                self.is_standby.store(marker.is_some(), Ordering::Release);
                let imports = next.snapshot.all::<crate::Subscription>().any(|own| own.is_import());
                self.has_imports.store(imports, Ordering::Release);
                self.current_id.store(next.snapshot.id(), Ordering::Release);
                self.wake_fence_waiters(&current.snapshot, &next.snapshot);
                *current = next;
                self.counts_id.fetch_add(u64::from(has_counts), Ordering::AcqRel);
            }

            // The caller needs the new version alone, so old rows of the log are deleted in the
            // background.
            if let Some(old) = log.take_old(at) {
                let client = self.client.clone();
                self.clock.spawn(Box::pin(async move { changes::trim(&client, old).await }));
            }
            Ok(())
        })
    }

    /// Reads everything.
    async fn whole(
        &self,
        txn: &mut Txn,
        at: Timestamp,
        known: &KnownFences,
    ) -> Result<LoadedCatalog, CatalogError> {
        let objects = store::load(txn).await?;
        let fences = known.with_logged(fence::load(txn).await?.into_iter().collect());
        let snapshot =
            Arc::new(with_builtin(objects, &self.builtin).with_fences(fences.queues.clone()));

        // A column may have the row type of another table, so all objects have to be known first.
        snapshot.objects().for_each(|object| snapshot.define(object));

        let mut statistics = Map::default();
        for (table, found) in statistics::load(txn).await? {
            statistics.insert(table, Arc::new(found));
        }
        Ok(LoadedCatalog { snapshot, at, statistics, fences })
    }
}

/// The rows that the log names.
#[derive(Default)]
struct ChangedRows {
    /// Also those of tables whose fences have changed.
    objects: BTreeMap<Oid, Option<Descriptor>>,
    fences: Vec<(Oid, Vec<Fence>)>,
    statistics: Vec<(Oid, Option<Statistics>)>,
}

impl ChangedRows {
    /// Reads all of them at once.
    async fn read(
        txn: &mut Txn,
        excerpt: Option<&Excerpt>,
        news: &News,
        known: &KnownFences,
    ) -> Result<ChangedRows, CatalogError> {
        let anchored = known.anchored_at(&news.fenced);
        let fenced = news.fenced.range(FIRST_USER_OID..).chain(&anchored);
        let objects: BTreeSet<Oid> = news.objects.iter().chain(fenced).copied().collect();
        let mut keys: Vec<Key> = objects.iter().copied().map(store::descriptor_key).collect();
        keys.extend(news.fenced.iter().map(|table| counter_key(FENCE_TABLE, *table)));
        keys.extend(news.analysed.iter().map(|table| counter_key(STATISTICS_TABLE, *table)));

        let (mut values, mut rows) =
            (excerpt::get(txn, excerpt, &keys).await?.into_iter(), ChangedRows::default());
        for (oid, value) in objects.into_iter().zip(&mut values) {
            rows.objects.insert(oid, value.map(|value| Descriptor::decode(&value)).transpose()?);
        }
        for (table, value) in news.fenced.iter().zip(&mut values) {
            rows.fences.push((*table, fence::of_row(value.as_deref())?));
        }
        for (table, value) in news.analysed.iter().zip(values) {
            rows.statistics.push((*table, value.map(|value| get_field(&value)).transpose()?));
        }
        Ok(rows)
    }

    /// False if a table whose fences have changed has a definition that the log does not tell of: its process
    /// has committed late, and ended before it could say so. With its fence gone, writers would go on without it.
    fn is_complete(&self, known: &CatalogSnapshot, news: &News) -> bool {
        let version = |object: &Descriptor| object.header().version;
        self.objects.iter().all(|(oid, found)| {
            news.objects.contains(oid)
                || found.as_ref().map(version) == known.object(*oid).map(version)
        })
    }
}

/// Reads what has changed since an earlier load; `None` if the log does not tell all of it.
async fn changed(
    known: LoadedCatalog,
    news: &News,
    (txn, excerpt): (&mut Txn, Option<&Excerpt>),
    at: Timestamp,
) -> Result<Option<LoadedCatalog>, CatalogError> {
    let rows = ChangedRows::read(txn, excerpt, news, &known.fences).await?;
    if !rows.is_complete(&known.snapshot, news) {
        return Ok(None);
    }

    let mut objects = rows.objects;
    objects.retain(|oid, _| news.objects.contains(oid));
    let logged = match news.has_unnamed_fences {
        true => fence::load(txn).await?.into_iter().collect(),
        false => changed_fences(&known.fences.logged, rows.fences),
    };
    let fences = known.fences.with_logged(logged);

    // Without a change of objects or fences the snapshot stays, and with it all plans.
    let snapshot = match objects.is_empty() && known.snapshot.fences() == &fences.queues {
        true => known.snapshot,
        false => Arc::new(known.snapshot.next(&objects).with_fences(fences.queues.clone())),
    };
    objects.values().flatten().for_each(|object| snapshot.define(object));

    let mut statistics = known.statistics;
    for (table, found) in rows.statistics {
        match found {
            Some(found) => statistics.insert(table, Arc::new(found)),
            None => drop(statistics.remove(&table)),
        }
    }

    // The log names tables with new statistics. Those of dropped tables go with the table.
    for (dropped, _) in objects.iter().filter(|(_, object)| object.is_none()) {
        statistics.remove(dropped);
    }
    Ok(Some(LoadedCatalog { snapshot, at, statistics, fences }))
}

/// The fences that stand now. Those of thousands of tables leave deleted rows behind, so only the rows that have
/// changed are read.
fn changed_fences(
    known: &Map<Oid, Vec<Fence>>,
    changed: Vec<(Oid, Vec<Fence>)>,
) -> Map<Oid, Vec<Fence>> {
    let mut fences = known.clone();
    for (table, found) in changed {
        match found.is_empty() {
            true => drop(fences.remove(&table)),
            false => fences.insert(table, found),
        }
    }
    fences
}

pub(super) fn with_builtin(
    objects: Vec<Descriptor>,
    builtin: &Arc<schema::SystemObjects>,
) -> CatalogSnapshot {
    let schemas = bootstrap::builtin_schemas().map(|s| Descriptor::Schema(Arc::new(s)));
    let roles = builtin_roles::builtin_roles().map(Descriptor::from);
    CatalogSnapshot::with_system(objects.into_iter().chain(schemas).chain(roles), builtin)
}
