//! The rows that written rows refer to. Each is locked once against removal, and has to exist.

use super::children::{missing_parent, mixed_nulls};
use super::keys::{absent_key, equal_referenced, referenced_index, referenced_key};
use crate::errors::ExecResult;
use crate::host::{NewerHost, Surroundings};
use crate::kv::lock_order;
use crate::op::RowKeys;
use crate::owner::TxnOwner;
use crate::portions::{Portion, Portions};
use crate::reuse;
use crate::spill::Sorter;
use crate::spill::shared_file::{put_row, row_memory, take_row};
use crate::state::{Cx, State};
use base::api::lock::{LockStrength, LockWait};
use base::layout::{PRIMARY_INDEX, split_key, table_of};
use base::{Key, KvError};
use bytes::Bytes;
use plan::batch::{BATCH_ROWS, BatchBuilder};
use plan::physical::{SortSlot, WriteTarget};
use plan::references::ParentKey;
use rustc_hash::FxHashSet;
use schema::{ForeignKey, Index, RowEncoder, Table};
use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::Arc;
use txn::{LockMark, LockMethod, RowLockRequest, TxnLocked};
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, oid, tuple};

/// Keys beyond which they are sorted externally, and what each counts for where a transaction spills sooner.
const KEYS_MAX: usize = 128 << 10;
const KEY_BYTES: usize = 32;

/// A sorted key, the number of its source, and its values.
const SORTED_TYPES: [SqlType; 3] =
    [SqlType::new(oid::BYTEA), SqlType::INT8, SqlType::new(oid::BYTEA)];

/// Keys that must exist.
#[derive(Clone, Default)]
pub(in crate::write) struct WantedKeys {
    /// Written tables, each with the number of one of its foreign keys.
    sources: Vec<(Arc<WriteTarget>, usize)>,
    keys: Vec<WantedKey>,
    /// What the keys stand for, in the order of the rows.
    values: Vec<Datum>,
}

#[derive(Clone)]
struct WantedKey {
    key: Key,
    source: usize,
    /// The place of its first value.
    start: usize,
}

/// Gathers such keys and checks them, in memory that is kept between runs.
#[derive(Default)]
pub(crate) struct ParentChecks {
    pub(super) wanted: WantedKeys,
    seen: FxHashSet<Bytes>,
    /// Earlier keys, if there are many.
    sorter: Option<Box<Sorter>>,
    encoder: RowEncoder,
    /// The values at hand: with the types of the referenced columns, and in the order of their index.
    converted: Vec<Datum>,
    ordered: Vec<Datum>,
    /// The keys of one request.
    asked: Vec<Key>,
    /// The rows that the last check has locked behind index entries.
    rows: Vec<Key>,
}

impl ParentChecks {
    pub(super) fn is_empty(&self) -> bool {
        self.wanted.keys.is_empty() && self.sorter.is_none()
    }

    /// Adds what a row refers to by a foreign key. `now` gives another table if it has changed since the plan.
    pub(super) fn add(
        &mut self,
        (target, number): (&Arc<WriteTarget>, usize),
        row: &[Datum],
        settings: &Settings,
        now: impl Fn(&Arc<Table>) -> Option<Arc<Table>>,
    ) -> SqlResult<()> {
        let (own, parent) = (&target.table, &target.parents[number]);
        let values = parent.key.columns.iter().filter_map(|id| row.get(own.position(*id)?));
        if !refers(target, number, row)? {
            return Ok(());
        }

        let named = now(&parent.table);
        let named = named.as_ref().unwrap_or(&parent.table);
        let key =
            if convert((own, named), &parent.key, values.clone(), settings, &mut self.converted)? {
                // The check itself looks for changes of partitions.
                let (holder, referenced) = parent.holder(&self.converted)?;
                let holder = if parent.partitions.is_some() { holder } else { named };
                let index =
                    referenced_index(holder, referenced, &self.converted, &mut self.ordered)?;
                let is_new = |key: &[u8]| !self.seen.contains(key);
                self.encoder.lookup_key(holder, index, &self.ordered, is_new)?
            } else {
                // The row fails in its turn, like one whose parent is missing.
                Some(absent_key(named)?)
            };

        if let Some(key) = key {
            self.seen.insert(key.0.clone());
            let source = self.wanted.source(target, number);
            self.wanted.keys.push(WantedKey { key, source, start: self.wanted.values.len() });
            self.wanted.values.extend(values.cloned());
        }
        Ok(())
    }

    /// Adds keys that were gathered elsewhere.
    pub(super) fn append(&mut self, mut more: WantedKeys) {
        let all = &mut self.wanted;
        for WantedKey { key, source, start } in more.keys {
            let (target, number) = &more.sources[source];
            let source = all.source(target, *number);
            all.keys.push(WantedKey { key, source, start: start + all.values.len() });
        }
        all.values.append(&mut more.values);
    }

    pub(super) fn is_large(&self, txn: &dyn TxnOwner) -> bool {
        let keys = self.wanted.keys.len();
        keys > 1 && (keys >= KEYS_MAX || txn.wants_spill(keys * KEY_BYTES))
    }

    /// Moves the keys so far to the external sort.
    pub(super) async fn spill(&mut self, state: &mut State) -> ExecResult<()> {
        let by_key = SortSlot { slot: 0, desc: false, nulls_first: false, ty: SORTED_TYPES[0] };
        let new = || Box::new(Sorter::new(SORTED_TYPES.to_vec(), vec![by_key], None));
        let sorter = self.sorter.get_or_insert_with(new);

        let mut builder = BatchBuilder::new(&SORTED_TYPES);
        for chunk in self.wanted.keys.chunks(BATCH_ROWS) {
            for wanted in chunk {
                let mut values = Vec::new();
                for value in self.wanted.values_of(wanted) {
                    tuple::put_value(&mut values, value);
                }
                let (key, source) = (wanted.key.0.clone(), wanted.source as i64);
                builder.push([Datum::Bytea(key), Datum::Int8(source), Datum::Bytea(values.into())]);
            }
            sorter.push(builder.finish(), state).await?;
        }
        self.forget_keys();
        Ok(())
    }

    /// Checks all keys.
    pub(super) async fn check_all(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        match self.sorter.is_some() {
            true => Box::pin(self.check_sorted(cx)).await,
            false => self.check(cx.txn, &*cx.state.host, &cx.state.settings).await,
        }
    }

    /// The locks on so many rows become intents, which take no memory.
    async fn check_sorted(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.spill(cx.state).await?;
        let Some(sorter) = self.sorter.take() else { return Ok(()) };
        let mut sorted = sorter.finish(None, cx.state).await?;
        let (mut last, mut count) = (Bytes::new(), 0);

        while let Some(batch) = sorted.next(&SORTED_TYPES, cx.state).await? {
            for row in 0..batch.rows {
                let [Datum::Bytea(key), Datum::Int8(source), Datum::Bytea(values)] =
                    [0, 1, 2].map(|column| batch.get(column, row))
                else {
                    return Err(SqlError::internal("a sorted key is damaged").into());
                };
                if std::mem::replace(&mut last, key.clone()) != key {
                    self.wanted.push_encoded(Key(key), source as usize, &values)?;
                }
            }

            let newer = self.pin_partitions(cx.txn, &*cx.state.host, &cx.state.settings).await?;
            let host = newer.unwrap_or_else(|| cx.state.host.clone());
            let mut keys: Vec<Key> = self.wanted.keys.iter().map(|own| own.key.clone()).collect();
            let mark = LockMark::of(cx.txn);
            self.lock(cx.txn, &*host, &cx.state.settings).await?;
            keys.append(&mut self.rows);
            count += keys.len();
            if cx.txn.wants_spill(count * KEY_BYTES) {
                Box::pin(mark.spill(cx.txn, keys)).await?;
            }
            cx.state.pause().await?;
        }
        Ok(Box::pin(cx.txn.settle_spilled()).await?)
    }

    /// Checks the keys that are in memory.
    pub(super) async fn check(
        &mut self,
        txn: &mut dyn TxnOwner,
        host: &dyn Surroundings,
        settings: &Settings,
    ) -> ExecResult<()> {
        let mut newer = None;
        if self.wanted.sources.iter().any(|(target, at)| target.parents[*at].partitions.is_some()) {
            newer = Box::pin(self.pin_partitions(txn, host, settings)).await?;
        }
        self.lock(txn, newer.as_deref().unwrap_or(host), settings).await
    }

    /// Pins the partitions in which the keys lie. A COPY or a commit cannot run again, so the keys follow DDL.
    async fn pin_partitions(
        &mut self,
        txn: &mut dyn TxnOwner,
        host: &dyn Surroundings,
        settings: &Settings,
    ) -> SqlResult<NewerHost> {
        let mut newer = host.after_own_ddl(txn);
        loop {
            let host = newer.as_deref().unwrap_or(host);
            let tables = self.locate(host, settings)?;
            let Some(next) = host.pin_partitions(tables, txn).await? else { return Ok(newer) };
            newer = Some(next);
        }
    }

    /// The partitions of the keys under a host's catalog. Keys are made again if their plan has known other partitions.
    fn locate(&mut self, host: &dyn Surroundings, settings: &Settings) -> SqlResult<Vec<Oid>> {
        let WantedKeys { sources, keys, values } = &mut self.wanted;
        let (mut tables, mut parents) = (BTreeMap::new(), BTreeMap::new());
        for wanted in keys {
            let (target, number) = &sources[wanted.source];
            let ParentKey { key, partitions: Some(planned), .. } = &target.parents[*number] else {
                continue;
            };
            let changed = match parents.entry(wanted.source) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let tree = host.changed_partitions(&planned.tree)?;
                    new.insert(tree.map(|tree| ParentKey::partitioned(key, tree)).transpose()?)
                }
            };

            let own = values[wanted.start..].iter();
            if let Some(parent) = changed
                && convert((&target.table, &parent.table), key, own, settings, &mut self.converted)?
            {
                let (holder, referenced) = parent.holder(&self.converted)?;
                wanted.key = referenced_key(holder, referenced, &self.converted)?;
            }
            tables.entry(table_of(&wanted.key)).or_insert_with(|| host.table_of_key(&wanted.key));
        }
        Ok(tables.into_values().flatten().map(|table| table.oid).collect())
    }

    /// Locks the keys that are in memory, and fails for a missing one.
    ///
    /// As in PostgreSQL, it waits for a key only once those of all earlier rows are found ([`Portions`]).
    async fn lock(
        &mut self,
        txn: &mut dyn TxnOwner,
        host: &dyn Surroundings,
        settings: &Settings,
    ) -> ExecResult<()> {
        self.rows.clear();
        let WantedKeys { sources, keys, .. } = &mut self.wanted;
        keys.retain(|wanted| !txn.holds_row(&wanted.key));
        keys.sort_unstable_by(|a, b| {
            (sources[a.source].1, &a.key).cmp(&(sources[b.source].1, &b.key))
        });

        let mut portions = Portions::new(keys.len(), false).at_most(BATCH_ROWS);
        let mut is_in_row_order = false;
        while let Some(portion) = portions.next(txn) {
            let chunk = &self.wanted.keys[portion.rows.clone()];
            self.asked.clear();
            self.asked.extend(chunk.iter().map(|wanted| wanted.key.clone()));
            let Portion { mark, wait, .. } = portion;
            let method = if txn.insert_observer().is_some() {
                LockMethod::Newest
            } else {
                LockMethod::Parents
            };
            let request = RowLockRequest::new(&self.asked, LockStrength::KeyShared, wait);
            let result = txn.lock_rows(request.by(method)).await;

            if wait == LockWait::Error && matches!(result, Err(KvError::LockNotAvailable { .. })) {
                Box::pin(unlock(lock_order(self.asked.iter()), mark, txn)).await;
            } else {
                let locked = result?;
                self.wanted.refuse_missing(chunk, &locked, settings)?;

                let rows = rows_behind(&self.asked, &locked, host)?;
                if rows.is_empty()
                    || Box::pin(lock_behind(&self.asked, &rows, &portion, txn)).await?
                {
                    self.rows.extend(rows);
                    portions.advance(&portion);
                    continue;
                }
            }

            // A single key has waited for its row, and comes again as it is.
            if wait == LockWait::Error {
                portions.halve(&portion);
                if !std::mem::replace(&mut is_in_row_order, true) {
                    self.wanted.keys[portion.rows.start..]
                        .sort_unstable_by_key(|wanted| wanted.start);
                }
            }
        }
        self.forget_keys();
        Ok(())
    }

    fn forget_keys(&mut self) {
        self.wanted.keys.clear();
        self.wanted.values.clear();
        self.seen.clear();
    }

    /// Between two runs.
    pub(super) fn reset(&mut self) {
        reuse::clear(&mut self.wanted.sources);
        reuse::clear(&mut self.wanted.keys);
        reuse::clear(&mut self.wanted.values);
        reuse::clear(&mut self.asked);
        reuse::clear(&mut self.rows);

        self.seen.clear();
        self.seen.shrink_to(16);
        self.converted.clear();
        self.ordered.clear();
        self.sorter = None;
        self.encoder.reset();
    }
}

/// Gives the values of a foreign key the types of the referenced columns. False if those have no equal.
fn convert<'v>(
    (child, parent): (&Table, &Table),
    key: &ForeignKey,
    values: impl Iterator<Item = &'v Datum>,
    settings: &Settings,
    out: &mut Vec<Datum>,
) -> SqlResult<bool> {
    let columns = ((parent, &key.referenced_columns[..]), (child, &key.columns[..]));
    equal_referenced(columns, values, settings, out)
}

/// The rows to which the locked entries of unique indexes lead.
fn rows_behind(
    keys: &[Key],
    locked: &[TxnLocked],
    host: &dyn Surroundings,
) -> ExecResult<Vec<Key>> {
    let (mut rows, mut finder) = (Vec::new(), None::<(Arc<Table>, RowKeys)>);
    for (key, found) in keys.iter().zip(locked) {
        let Some((storage, ..)) = split_key(key).filter(|(_, index, _)| *index != PRIMARY_INDEX)
        else {
            continue;
        };
        if finder.as_ref().is_none_or(|(table, _)| table.storage_id != storage) {
            finder = host.table_of_key(key).map(|table| (table.clone(), RowKeys::new(&table)));
        }

        if let (Some((table, finder)), TxnLocked::Held { value: Some(entry), .. }) =
            (&mut finder, found)
        {
            rows.push(finder.row_key(table, entry)?);
        }
    }
    Ok(rows)
}

/// Locks those rows too, as FOR UPDATE and DELETE begin with the row. Its holder may need the entry next, so the entries
/// are given up during a wait. False if they have to be locked again.
async fn lock_behind(
    entries: &[Key],
    rows: &[Key],
    portion: &Portion,
    txn: &mut dyn TxnOwner,
) -> ExecResult<bool> {
    let wanted = lock_order(rows.iter().filter(|row| !txn.holds_row(row)));
    let request = RowLockRequest::new(&wanted, LockStrength::KeyShared, LockWait::Skip);
    let found = txn.lock_rows(request).await?;
    if !found.contains(&TxnLocked::Skipped) {
        return Ok(true);
    }

    unlock(lock_order(entries.iter().chain(&wanted)), portion.mark, txn).await;
    if portion.wait == LockWait::Block {
        txn.lock_rows(RowLockRequest { wait: LockWait::Block, ..request }).await?;
    }
    Ok(false)
}

/// Gives up what was locked on some sorted keys since a mark.
async fn unlock(keys: Vec<Key>, mark: LockMark, txn: &mut dyn TxnOwner) {
    mark.unlock(txn, &|key| keys.binary_search(key).is_ok()).await;
}

impl WantedKeys {
    /// The first of the written tables.
    pub(super) fn target(&self) -> Option<&Arc<WriteTarget>> {
        self.sources.first().map(|(target, _)| target)
    }

    pub(super) fn memory(&self) -> usize {
        self.keys.len() * (size_of::<WantedKey>() + KEY_BYTES) + row_memory(&self.values)
    }

    pub(super) fn has_sources_of(&self, other: &WantedKeys) -> bool {
        let identity =
            |(target, number): &(Arc<WriteTarget>, usize)| (Arc::as_ptr(target), *number);
        self.sources.iter().map(identity).eq(other.sources.iter().map(identity))
    }

    /// Appends all but the sources.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        for wanted in &self.keys {
            tuple::put_sized(out, &wanted.key);
            tuple::put_varint(out, wanted.source as u64);
            put_row(out, Some(self.values_of(wanted)));
        }
    }

    /// Encoded keys of the same sources.
    pub(super) fn decode(&self, rest: &mut &[u8]) -> SqlResult<WantedKeys> {
        let mut all = WantedKeys { sources: self.sources.clone(), ..WantedKeys::default() };
        while !rest.is_empty() {
            let key = Key::copy_from(tuple::take_sized(rest)?);
            let source = tuple::take_varint(rest)? as usize;
            all.keys.push(WantedKey { key, source, start: all.values.len() });
            all.values.extend(take_row(rest)?.unwrap_or_default());
        }
        Ok(all)
    }

    fn source(&mut self, target: &Arc<WriteTarget>, number: usize) -> usize {
        let is_same =
            |own: &(Arc<WriteTarget>, usize)| Arc::ptr_eq(&own.0, target) && own.1 == number;
        self.sources.iter().rposition(is_same).unwrap_or_else(|| {
            self.sources.push((target.clone(), number));
            self.sources.len() - 1
        })
    }

    fn values_of(&self, wanted: &WantedKey) -> &[Datum] {
        let (target, number) = &self.sources[wanted.source];
        &self.values[wanted.start..][..target.parents[*number].key.columns.len()]
    }

    fn push_encoded(&mut self, key: Key, source: usize, mut values: &[u8]) -> SqlResult<()> {
        self.keys.push(WantedKey { key, source, start: self.values.len() });
        while !values.is_empty() {
            self.values.push(tuple::take_value(&mut values)?);
        }
        Ok(())
    }

    /// Fails for the earliest row whose parent was not found.
    fn refuse_missing(
        &self,
        keys: &[WantedKey],
        found: &[TxnLocked],
        settings: &Settings,
    ) -> SqlResult<()> {
        let parent_of = |wanted: &WantedKey| {
            let (target, number) = &self.sources[wanted.source];
            (target, &target.parents[*number])
        };
        let missing = keys.iter().zip(found).filter(|(wanted, found)| match found {
            TxnLocked::Held { value, .. } => value.is_none(),
            // REPEATABLE READ has one snapshot. As in PostgreSQL a row that it does not show is not
            // there, unless partitions hold it: those are looked up in the newest state. In an index that
            // was rebuilt since, all entries are younger.
            TxnLocked::Younger => {
                let parent = parent_of(wanted).1;
                let index = split_key(&wanted.key).and_then(|(_, id, _)| parent.table.index(id));
                parent.partitions.is_none() && index.is_none_or(Index::is_readable)
            }
            TxnLocked::Skipped => true,
        });

        let Some((wanted, _)) = missing.min_by_key(|(wanted, _)| wanted.start) else {
            return Ok(());
        };
        let (target, parent) = parent_of(wanted);
        Err(missing_parent(target, parent, self.values_of(wanted), settings))
    }
}

/// A key with a NULL references nothing. With MATCH FULL, all its columns must be NULL then.
pub(super) fn refers(target: &WriteTarget, number: usize, row: &[Datum]) -> SqlResult<bool> {
    let key = &target.parents[number].key;
    let values = key.columns.iter().map(|id| row.get(target.table.position(*id)?));
    let nulls = values.filter(|value| matches!(value, None | Some(Datum::Null))).count();
    if key.match_full && nulls > 0 && nulls < key.columns.len() {
        return Err(mixed_nulls(target, key));
    }
    Ok(nulls == 0)
}
