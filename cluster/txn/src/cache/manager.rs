//! Chooses the tables that this node caches, takes their leases and gives them back. Each node decides by its own use.

use super::LeaseRequest;
use super::holding::Holding;
use super::registry::{self, LEASES, RECALLS};
use super::usage::Uses;
use crate::client::TxnClient;
use crate::span_copy::{ROW_OVERHEAD, SpanCopy};
use base::placement::LOAD_WINDOW_MS;
use base::zoo::Bug;
use base::{BoxFuture, KvResult, MonoTime, NodeId};
use futures::future::join_all;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The most that the copy of one table may take, unless its option asks for it.
const TABLE_BYTES_MAX: usize = 32 << 20;

/// Bounds the list in meta.
const TABLES_MAX: usize = 256;

/// A copy must save so many uses in a window, and one a second.
const SAVED_MIN: u64 = 16;

/// A table with more local uses for each saved one is where it belongs.
const LOCAL_FACTOR_MAX: u64 = 8;

/// Stands in for a longer window if the table's option asks for a copy.
const FORCED_WINDOW: Duration = Duration::from_secs(1);

/// The longest back-off, in windows. A lease that has lasted so long resets it.
const BACKOFF_MAX: u32 = 64;
const FORCED_BACKOFF_MAX: u32 = 4;

/// A copy that was not used for so long is given back.
const IDLE_MAX: Duration = Duration::from_secs(300);

/// A silent node may have writers. Only after so long does it lose its lease, and them with it.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Shortest time between two reads of the window, and of the recalls.
const META_EVERY: Duration = Duration::from_secs(1);

/// What the catalog says of a table that may be cached.
#[derive(Clone, Copy, Debug, Default)]
pub struct CacheProfile {
    /// Its option asks for a copy.
    pub is_forced: bool,
    /// Its rows lie with those of other tables, so a query is better sent there.
    pub is_colocated: bool,
    /// An estimate; 0 without statistics.
    pub rows: u64,
}

/// What the manager needs of SQL.
pub trait CacheCatalog: Send + Sync {
    /// The tables whose option asks for a copy.
    fn forced(&mut self) -> Vec<u32>;

    /// `None` if the table is gone or must not be cached.
    fn profile(&self, table: u32) -> Option<CacheProfile>;

    /// True if a prepared transaction may have written or locked rows of the table.
    fn has_prepared_writer(&self, table: u32) -> BoxFuture<'_, KvResult<bool>>;
}

/// The state of the background loop.
pub struct CacheManager {
    client: TxnClient,
    catalog: Box<dyn CacheCatalog>,
    window: Duration,
    window_begun: MonoTime,
    meta_read: Option<MonoTime>,
    tables: BTreeMap<u32, History>,
    silent_since: BTreeMap<NodeId, MonoTime>,
}

/// How a table has fared here.
#[derive(Default)]
struct History {
    held_since: Option<MonoTime>,
    /// The hits of its copy, and when they last grew.
    used: (u64, MonoTime),
    /// The last back-off, in windows.
    backoff: u32,
    not_before: MonoTime,
    is_forced: bool,
}

/// The end of an attempt to take a lease.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Taken,
    Refused,
    TooLarge,
}

impl History {
    fn window(&self, window: Duration) -> Duration {
        if self.is_forced { window.min(FORCED_WINDOW) } else { window }
    }

    /// Backs off if the table had a lease until now.
    fn note_end(&mut self, now: MonoTime, window: Duration) {
        let Some(since) = self.held_since.take() else { return };
        let window = self.window(window);
        let most = if self.is_forced { FORCED_BACKOFF_MAX } else { BACKOFF_MAX };
        let has_paid = now.since(since) >= window * most;
        self.backoff = if has_paid { 1 } else { (self.backoff * 2).clamp(1, most) };
        self.not_before = now + window * self.backoff;
    }
}

fn is_worth_a_copy(uses: Uses, profile: CacheProfile, window: Duration) -> bool {
    let (saved, local) = match profile.is_colocated {
        true => (uses.remote, uses.local + uses.forwarded),
        false => (uses.remote + uses.forwarded, uses.local),
    };
    profile.is_forced
        || (saved >= SAVED_MIN.max(window.as_secs()) && local <= saved * LOCAL_FACTOR_MAX)
}

impl CacheManager {
    /// A process has one.
    pub fn new(client: TxnClient, catalog: Box<dyn CacheCatalog>) -> CacheManager {
        CacheManager {
            window: Duration::from_millis(LOAD_WINDOW_MS.default),
            window_begun: client.clock().now(),
            meta_read: None,
            tables: BTreeMap::new(),
            silent_since: BTreeMap::new(),
            client,
            catalog,
        }
    }

    /// One round. It sends nothing while no table is held or wanted.
    #[inline(never)]
    pub fn round(&mut self) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            let wanted = self.wanted();
            self.review().await?;
            self.read_meta(!wanted.is_empty()).await?;

            for (table, uses) in wanted {
                self.consider(table, uses).await?;
                self.read_meta(false).await?;
            }
            Ok(())
        })
    }

    /// The tables without a lease that are forced or used enough for a closer look.
    fn wanted(&mut self) -> BTreeMap<u32, Uses> {
        let (cache, now) = (&self.client.core.cache, self.client.clock().now());
        let mut wanted = cache.usage.retain(|table| cache.holding(table).is_none());
        wanted.retain(|_, uses| uses.remote + uses.forwarded >= SAVED_MIN);
        for table in self.catalog.forced() {
            wanted.entry(table).or_default();
        }
        wanted.retain(|table, _| cache.holding(*table).is_none());

        if now.since(self.window_begun) >= self.window {
            self.window_begun = now;
            cache.usage.retain(|_| false);
            cache.writers.prune(now, self.window);
            self.tables.retain(|table, _| self.catalog.profile(*table).is_some());
        }
        wanted
    }

    /// Gives back the leases that are of no more use, and notes those that have ended.
    async fn review(&mut self) -> KvResult<()> {
        let (client, now) = (&self.client, self.client.clock().now());
        let cache = &client.core.cache;
        for holding in cache.all() {
            let (table, hits) = (holding.lease.table, holding.hits.load(Ordering::Relaxed));
            let history = self.tables.entry(table).or_default();
            if history.used.0 != hits {
                history.used = (hits, now);
            }

            let is_used = now.since(history.used.1) < IDLE_MAX;
            let is_wanted =
                self.catalog.profile(table).is_some_and(|profile| profile.is_forced || is_used);
            let is_valid =
                holding.copy().is_some() && client.core.lease.epoch() == Some(holding.epoch);
            if !is_wanted || !is_valid {
                client.give_back(&holding).await?;
            }
        }

        for (table, history) in &mut self.tables {
            if cache.holding(*table).is_none() {
                history.note_end(now, self.window);
            }
        }
        Ok(())
    }

    /// Follows the setting of the window, and ends the leases that writers have recalled.
    async fn read_meta(&mut self, wants_more: bool) -> KvResult<()> {
        let (client, now) = (&self.client, self.client.clock().now());
        if self.meta_read.is_some_and(|last| now.since(last) < META_EVERY) {
            return Ok(());
        }

        if wants_more {
            self.meta_read = Some(now);
            let found = registry::settings(client, LOAD_WINDOW_MS.name.into()).await?;
            let millis = found.first().and_then(|(_, value)| LOAD_WINDOW_MS.parse(&value.0));
            self.window = Duration::from_millis(millis.unwrap_or(LOAD_WINDOW_MS.default));
        }

        // A lease that has ended here may still be listed: the writer has missed the answer, or the removal has failed.
        if client.core.cache.may_be_listed.load(Ordering::Acquire) {
            self.meta_read = Some(now);
            let is_idle = client.core.cache.all().is_empty();
            let list = if is_idle { LEASES } else { RECALLS };
            for lease in registry::read(client, list, None).await? {
                if lease.node == client.node() {
                    client.yield_lease(lease.table, lease.id).await?;
                    registry::remove(client, LEASES, lease).await?;
                    registry::remove(client, RECALLS, lease).await?;
                }
            }
            client.core.cache.may_be_listed.store(!is_idle, Ordering::Release);
        }
        Ok(())
    }

    /// Takes a lease on a table, if its use, its size and its history allow that.
    async fn consider(&mut self, table: u32, uses: Uses) -> KvResult<()> {
        let Some(profile) = self.catalog.profile(table) else { return Ok(()) };
        let (core, now) = (self.client.core.clone(), self.client.clock().now());
        let history = self.tables.entry(table).or_default();
        if history.is_forced != profile.is_forced {
            *history = History { is_forced: profile.is_forced, ..History::default() };
        }

        // Only uses that a copy could have served count.
        let window = history.window(self.window);
        if now < history.not_before || !core.cache.writers.is_quiet(table, now, window) {
            core.cache.usage.retain(|other| other != table);
            return Ok(());
        }

        let held = self.client.cache_counts();
        let room = core.env.config.table_cache_bytes.saturating_sub(held.bytes as usize);
        let bytes_max = if profile.is_forced { room } else { room.min(TABLE_BYTES_MAX) };
        let may_fit =
            (held.tables as usize) < TABLES_MAX && profile.rows < (bytes_max / ROW_OVERHEAD) as u64;
        if !may_fit || !is_worth_a_copy(uses, profile, window) {
            return Ok(());
        }

        history.not_before = now + window / 4;
        let outcome = self.take(table, window, bytes_max).await?;
        let history = self.tables.entry(table).or_default();
        match outcome {
            Outcome::Taken => (history.held_since, history.used) = (Some(now), (0, now)),
            Outcome::TooLarge => history.not_before = now + self.window * BACKOFF_MAX,
            Outcome::Refused => {}
        }
        Ok(())
    }

    async fn take(&mut self, table: u32, quiet: Duration, bytes_max: usize) -> KvResult<Outcome> {
        // A table that others write costs no entry in meta's log.
        if !self.has_no_writer(table, quiet, false).await? {
            return Ok(Outcome::Refused);
        }
        let id = self.client.now().await?;
        let Some(holding) = self.client.begin_holding(table, id) else {
            return Ok(Outcome::Refused);
        };

        // After an error the next round gives it back.
        let outcome = self.establish(&holding, quiet, bytes_max).await?;
        if outcome != Outcome::Taken {
            self.client.give_back(&holding).await?;
        }
        Ok(outcome)
    }

    /// The entry comes first: a node that starts either finds it or is asked.
    async fn establish(
        &mut self,
        holding: &Holding,
        quiet: Duration,
        bytes_max: usize,
    ) -> KvResult<Outcome> {
        let table = holding.lease.table;
        registry::add(&self.client, LEASES, holding.lease).await?;
        if !self.has_no_writer(table, quiet, true).await? {
            return Ok(Outcome::Refused);
        }

        let core = &self.client.core;
        let Some(copy) =
            SpanCopy::read(core.clone(), holding.span.clone(), bytes_max, true).await?
        else {
            return Ok(Outcome::TooLarge);
        };
        core.observe(copy.ts);
        Ok(if holding.install(copy) { Outcome::Taken } else { Outcome::Refused })
    }

    /// The list comes last: a writer that prepares is still open on its node, or listed by then.
    async fn has_no_writer(
        &mut self,
        table: u32,
        quiet: Duration,
        is_binding: bool,
    ) -> KvResult<bool> {
        Ok(self.all_agree(LeaseRequest::Agree { table, quiet, is_binding }).await?
            && (Bug::ReadLeaseBesidePrepared.is_planted()
                || !self.catalog.has_prepared_writer(table).await?))
    }

    /// True if every node that serves SQL agrees, or has lost its lease.
    async fn all_agree(&mut self, request: LeaseRequest) -> KvResult<bool> {
        let client = &self.client;
        let (nodes, now) = (client.nodes().await?, client.clock().now());
        let (mut answers, mut silent) = (Vec::new(), BTreeMap::new());
        for status in nodes {
            let node = status.descriptor.node;
            if status.is_live || node == client.node() {
                answers.extend(status.descriptor.is_proxy.then(|| client.ask_node(node, request)));
            } else if status.descriptor.is_proxy {
                silent.insert(node, self.silent_since.get(&node).copied().unwrap_or(now));
            }
        }

        self.silent_since = silent;
        for (node, since) in &self.silent_since {
            if now.since(*since) < SILENCE_MAX || !client.revoke_lease(*node).await? {
                return Ok(false);
            }
        }
        Ok(!join_all(answers).await.contains(&false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_secs(30);

    #[test]
    fn the_backoff_doubles_until_a_lease_lasts() {
        let (mut history, start) = (History::default(), MonoTime::default());
        let mut pause_after = |windows: u32| {
            let end = start + WINDOW * windows;
            history.held_since = Some(start);
            history.note_end(end, WINDOW);
            history.not_before.since(end).as_secs() / WINDOW.as_secs()
        };
        assert_eq!([1; 8].map(&mut pause_after), [1, 2, 4, 8, 16, 32, 64, 64]);
        assert_eq!(pause_after(BACKOFF_MAX), 1);
    }

    #[test]
    fn only_frequent_remote_use_is_worth_a_copy() {
        let is_worth = |remote, forwarded, local, is_colocated| {
            let profile = CacheProfile { is_colocated, ..CacheProfile::default() };
            is_worth_a_copy(Uses { remote, forwarded, local }, profile, WINDOW)
        };
        assert!(is_worth(30, 0, 100, true) && is_worth(0, 30, 0, false));
        assert!(!is_worth(29, 0, 0, false) && !is_worth(100, 0, 10_000, false));
        assert!(!is_worth(100, 10_000, 0, true));
    }
}
