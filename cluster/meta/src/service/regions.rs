//! Regions on the leader of meta: it records those of nodes, and the tablespaces of storages.

use super::MetaService;
use crate::command::Command;
use crate::placement::{Layout, storage_step};
use crate::tablespaces::{self, AS_OF, Change, RECOVERED, Tablespaces};
use base::codec::Blob;
use base::layout::table_span;
use base::meta_api::{MetaResponse, NodeHeartbeat, NodeStatus};
use base::regions::{NewStorage, StorageStep};
use base::{BoxFuture, KvResult, MonoTime, NodeId, RangeId, Span};
use futures::future::try_join_all;
use std::collections::BTreeMap;
use std::time::Duration;

/// For so long after a session's request, placement leaves the range of its new storage to it.
const PLACING_TIME: Duration = Duration::from_secs(20);

/// A storage that nobody has named for so long is forgotten if it is empty. A silent node's transactions have ended by then.
const UNNAMED_TIME: Duration = Duration::from_secs(600);

/// Most probes that one round begins.
const PROBES_MAX: usize = 1024;

/// What one leader knows of the recorded storages.
#[derive(Debug, Default)]
pub(super) struct Storages {
    /// When a session has last asked for a step.
    placing: BTreeMap<u32, MonoTime>,
    /// When each was last named, or probed.
    named: BTreeMap<u32, MonoTime>,
    probed: MonoTime,
}

impl Storages {
    pub(super) fn note_named(&mut self, storages: impl Iterator<Item = u32>, now: MonoTime) {
        self.named.extend(storages.map(|storage| (storage, now)));
    }

    /// Those of the recorded ones that are due for a probe. They come in batches, since each release costs a split and a move.
    fn unnamed(&mut self, recorded: &BTreeMap<u32, u32>, now: MonoTime) -> Vec<u32> {
        if now.since(self.probed) < UNNAMED_TIME / 2 {
            return Vec::new();
        }
        self.named
            .retain(|storage, at| recorded.contains_key(storage) || now.since(*at) < UNNAMED_TIME);
        let mut is_due =
            |storage: &u32| now.since(*self.named.entry(*storage).or_insert(now)) >= UNNAMED_TIME;
        let due: Vec<u32> = recorded.keys().copied().filter(&mut is_due).take(PROBES_MAX).collect();
        self.note_named(due.iter().copied(), now);
        if due.len() < PROBES_MAX {
            self.probed = now;
        }
        due
    }
}

impl MetaService {
    fn tablespaces(&self) -> Tablespaces {
        self.view.read(|state| Tablespaces::stored(&state.settings))
    }

    async fn store(&self, changes: impl IntoIterator<Item = Change>) -> KvResult<()> {
        let set = |(name, value)| self.propose(Command::SetSetting { name, value });
        try_join_all(changes.into_iter().map(set)).await.map(drop)
    }

    /// A node that tells none keeps its region.
    pub(super) async fn note_region(&self, heartbeat: &NodeHeartbeat) -> KvResult<()> {
        let told = heartbeat.condition.0.as_ref().map_or("", |own| &own.region.0);
        if told.is_empty() {
            return Ok(());
        }

        // A node may gain the role shard after it has told its region.
        let is_shard =
            self.view.read(|state| state.nodes.get(&heartbeat.node).is_none_or(|own| own.is_shard));
        let seen = is_shard.then(|| tablespaces::seen_setting(told));
        for name in seen.into_iter().chain([tablespaces::region_setting(heartbeat.node)]) {
            if self.setting(&name).is_none_or(|known| known[..] != *told.as_bytes()) {
                self.store([(name, Some(Blob::from(told.as_bytes().to_vec())))]).await?;
            }
        }
        Ok(())
    }

    /// Adds what is recorded, which is known of dead nodes too.
    pub(super) fn add_regions(&self, nodes: &mut [NodeStatus]) {
        self.view.read(|state| {
            if !tablespaces::has_regions(&state.settings) {
                return;
            }
            let read: Vec<String> =
                tablespaces::rules(&state.settings).flat_map(|rule| rule.read_regions).collect();
            for node in nodes {
                let (id, condition) = (node.descriptor.node, &mut node.condition.0);
                condition.region.0 = tablespaces::region_of(&state.settings, id);
                condition.is_read_region.0 = read.contains(&condition.region.0);
                condition.has_meta_role.0 = state.nodes.get(&id).is_some_and(|own| own.is_meta);
            }
        });
    }

    pub(super) fn add_homes(&self, term: u64, layout: &mut Layout) {
        if layout.nodes.iter().all(|node| node.region.is_empty()) {
            return;
        }
        let (now, mut own) = (self.clock.now(), self.colocation_of(term));
        own.storages.placing.retain(|_, asked| now.since(*asked) < PLACING_TIME);
        let placing: Vec<u32> = own.storages.placing.keys().copied().collect();
        drop(own);
        self.tablespaces().annotate(layout, placing.into_iter());
    }

    /// True while rules may exist of which meta has not heard, as after a recovery that has made it anew.
    pub(super) fn awaits_rules(&self) -> bool {
        self.view.read(|state| {
            // After a recovery the nodes tell their regions only when the version is raised again.
            let has_regions = tablespaces::has_regions(&state.settings);
            let may_have_rules = match state.settings.contains_key(RECOVERED) {
                true => has_regions || self.config.has_region,
                false => has_regions && state.catalog_version() > 0,
            };
            may_have_rules && !state.settings.contains_key(AS_OF)
        })
    }

    /// Records what the latest catalog says, and forgets storages of which nothing is left.
    pub(super) async fn follow_tablespaces(
        &self,
        is_empty: &impl Fn(Span) -> BoxFuture<'static, bool>,
    ) -> KvResult<()> {
        let (now, has_regions) =
            (self.clock.now(), self.view.read(|state| tablespaces::has_regions(&state.settings)));
        let Some(term) = self.group.lead(now).ok().filter(|_| has_regions) else { return Ok(()) };
        let stored = self.tablespaces();
        let (changes, unnamed) = {
            let own = &mut *self.colocation_of(term);
            let Some((version, tables, report)) = own.colocator.catalog() else { return Ok(()) };
            let storages = tablespaces::storages_in(tables, report).map(|(storage, _)| storage);
            own.storages
                .note_named(storages.filter(|storage| stored.storages.contains_key(storage)), now);
            (stored.follow(version, tables, report), own.storages.unnamed(&stored.storages, now))
        };

        for storage in unnamed {
            let (this, is_empty) = (self.this.clone(), is_empty(table_span(storage)));
            self.clock.spawn(Box::pin(async move {
                if is_empty.await
                    && let Some(this) = this.upgrade()
                    && this.colocation_of(term).storages.named.get(&storage) == Some(&now)
                {
                    // The next probe tries again.
                    let _ = this.store([tablespaces::release(storage)]).await;
                }
            }));
        }

        let mut changes = changes.into_iter();
        self.store(changes.next()).await?;
        self.store(changes).await
    }

    pub(super) async fn place_storage(&self, term: u64, new: NewStorage) -> KvResult<MetaResponse> {
        let answer = |step| Ok(MetaResponse::StorageStep(step));
        let is_in_force =
            self.view.read(|state| tablespaces::is_in_force(&state.settings, &new.rule));
        if !is_in_force && !self.awaits_rules() {
            return answer(StorageStep::Done);
        }

        let nodes = self.nodes(self.clock.now());
        let is_inside =
            |node: &NodeStatus| node.descriptor.is_shard && new.rule.rank(node.region()).is_some();
        if !nodes.iter().any(is_inside) {
            return answer(StorageStep::Refused("no node is in its regions".into()));
        }

        {
            let (now, storages) = (self.clock.now(), &mut self.colocation_of(term).storages);
            storages.placing.insert(new.storage, now);
            storages.note_named([new.storage].into_iter(), now);
        }
        let stored = self.tablespaces();
        let storage = stored.note_storage(new.storage, new.rule.tablespace);
        self.store(stored.note_rule(&new.rule).into_iter().chain(storage)).await?;

        let step = storage_step(&self.layout()?, &self.goal(), &new);
        if step == StorageStep::Done {
            self.colocation_of(term).storages.placing.remove(&new.storage);
        }
        answer(step)
    }

    pub(super) fn may_vote(&self, range: RangeId, node: NodeId) -> KvResult<MetaResponse> {
        let layout = self.layout()?;
        let range = layout.ranges.iter().find(|own| own.range == range);
        let pair = range.zip(layout.nodes.iter().find(|own| own.id == node));
        Ok(MetaResponse::MayVote(pair.is_none_or(|(range, node)| range.rank(node).is_some())))
    }
}
