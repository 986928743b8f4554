//! Collects the writes of a command.

use crate::command::{ApplyReads, Effect, Resolution, Trigger};
use base::api::TxnAnchor;
use base::codec::Blob;
use base::{Key, Span, Timestamp, TxnId};
use bytes::BytesMut;
use storage::mvcc::{Entry, Intent, TxnRecord};
use storage::{BatchOp, Keyspace, WriteBatch};

/// Bytes of the pieces of memory that keys and values share.
const BLOCK_BYTES: usize = 64 << 10;
/// A small command takes a block of so many bytes for each write that it expects.
const WRITE_BYTES: usize = 160;
/// A resolution that reads more is long work for the applier.
const SHORT_READ_BYTES: usize = 4 << 10;

/// The writes of a command that is being built.
#[derive(Default)]
pub(crate) struct Effects {
    list: Vec<Effect>,
    /// Where the next keys and values go. A command may have many of them, and memory for each would
    /// cost more than the rest.
    block: BytesMut,
    entry: Entry,
    /// While `entry` is a spilled intent: one with the same head, and the length of that. Thousands in a row share it.
    head: Option<(Box<Intent>, usize)>,
    /// The versions that replicas make of their intents: key, timestamp and size.
    resolved: Vec<(Key, Timestamp, usize)>,
    /// Names those intents in place of their keys.
    span: Option<Resolution>,
}

impl Effects {
    pub(crate) fn with_capacity(writes: usize) -> Effects {
        let entry = Entry {
            key: Vec::with_capacity(WRITE_BYTES),
            value: Vec::with_capacity(4 * WRITE_BYTES),
        };
        Effects { list: Vec::with_capacity(writes), entry, ..Effects::default() }
    }

    pub(crate) fn into_list(self) -> Vec<Effect> {
        self.list
    }

    /// The key of each row that gets a version.
    pub(crate) fn version_keys(&self) -> impl Iterator<Item = &[u8]> {
        let versions = self.list.iter().filter(|effect| effect.keyspace == Keyspace::Data as u8);
        let written = versions.filter(|effect| effect.value.is_some());
        let resolved = self.resolved.iter().map(|(key, ..)| &key[..]);
        written.map(|effect| storage::mvcc::row_in(&effect.key.0)).chain(resolved)
    }

    pub(crate) fn len(&self) -> usize {
        self.list.len()
    }

    /// The size of the keys and values.
    pub(crate) fn bytes(&self) -> usize {
        self.list.iter().map(Effect::bytes).sum::<usize>() + self.resolved_bytes()
    }

    fn resolved_bytes(&self) -> usize {
        self.resolved.iter().map(|(.., bytes)| bytes).sum()
    }

    /// Writes the version of an intent whose value has this length, without logging the value.
    pub(crate) fn commit_intent(&mut self, key: Key, ts: Timestamp, len: usize) {
        let bytes = key.len() + len;
        self.resolved.push((key, ts, bytes));
    }

    /// Resolves all intents of a span. Those that leave versions are passed to [`Effects::commit_intent`] too.
    pub(crate) fn resolve_span(&mut self, span: Span, commit: Option<Timestamp>) {
        self.span = Some(Resolution::Span { span, commit });
    }

    /// Takes out what the replicas have to read.
    pub(super) fn take_resolution(&mut self) -> Option<Trigger> {
        let is_short = self.span.is_none() && self.resolved_bytes() <= SHORT_READ_BYTES;
        let intents = match self.span.take() {
            Some(span) => span,
            None if self.resolved.is_empty() => return None,
            None => {
                Resolution::Keys(self.resolved.drain(..).map(|(key, ts, _)| (key, ts)).collect())
            }
        };
        let reads = if is_short { ApplyReads::Little } else { ApplyReads::Much };
        Some(Trigger::Resolve { intents, reads })
    }

    /// Writes a version. Without a value it is a tombstone. `requested_ts` is the timestamp that
    /// the writer had asked for, if it got another one.
    pub(crate) fn put_version(
        &mut self,
        key: &Key,
        ts: Timestamp,
        value: Option<&[u8]>,
        requested_ts: Option<Timestamp>,
    ) {
        self.entry.set_version(key, ts, value, requested_ts);
        self.put_entry(Keyspace::Data);
    }

    pub(crate) fn put_intent(&mut self, key: &Key, intent: &Intent) {
        if !intent.has_strength() {
            self.entry.set_intent(key, intent);
            return self.put_entry(Keyspace::Locks);
        }

        let same = self.head.take().filter(|(last, _)| {
            last.ts == intent.ts && last.anchor == intent.anchor && last.lock == intent.lock
        });
        let len = self.entry.set_next_intent(key, intent, same.as_ref().map(|(_, len)| *len));
        self.put_entry(Keyspace::Locks);
        self.head = same.or_else(|| Some((Box::new(intent.clone()), len)));
    }

    pub(crate) fn remove_intent(&mut self, key: &Key) {
        self.entry.set_intent_key(key);
        self.remove_lock_entry();
    }

    pub(super) fn put_check_intent(&mut self, key: &Key, intent: &Intent) {
        self.entry.set_check_intent(key, intent);
        self.put_entry(Keyspace::Locks);
    }

    pub(super) fn remove_check_intent(&mut self, key: &Key, txn: TxnId) {
        self.entry.set_check_intent_key(key, txn);
        self.remove_lock_entry();
    }

    fn remove_lock_entry(&mut self) {
        let key = stored(&mut self.block, &self.entry.key, self.list.capacity());
        self.list.push(Effect { keyspace: Keyspace::Locks as u8, key, value: None });
    }

    pub(crate) fn put_record(&mut self, anchor: &TxnAnchor, record: &TxnRecord) {
        self.entry.set_record(anchor, record);
        self.put_entry(Keyspace::Locks);
    }

    pub(crate) fn remove_record(&mut self, anchor: &TxnAnchor) {
        let mut batch = WriteBatch::new();
        storage::mvcc::remove_record(&mut batch, anchor);
        self.append(&batch);
    }

    /// Adds the writes of a storage batch.
    pub(crate) fn append(&mut self, batch: &WriteBatch) {
        for (keyspace, op) in batch.iter() {
            let (key, value) = match op {
                BatchOp::Put(key, value) => (key, Some(value)),
                BatchOp::Delete(key) => (key, None),
                // Commands never delete spans of keys; only the removal of a replica does.
                BatchOp::DeleteRange(..) => continue,
            };
            let mut copy = |bytes| stored(&mut self.block, bytes, batch.len());
            self.list.push(Effect {
                keyspace: keyspace as u8,
                key: copy(key),
                value: value.map(copy),
            });
        }
    }

    fn put_entry(&mut self, keyspace: Keyspace) {
        self.head = None;
        let count = self.list.capacity();
        let key = stored(&mut self.block, &self.entry.key, count);
        let value = Some(stored(&mut self.block, &self.entry.value, count));
        self.list.push(Effect { keyspace: keyspace as u8, key, value });
    }
}

/// Copies bytes into the block, or into a new one. `count` is the number of writes that are expected.
fn stored(block: &mut BytesMut, bytes: &[u8], count: usize) -> Blob {
    // Many small writes share a block, which saves allocations.
    if bytes.len() > BLOCK_BYTES {
        return bytes.to_vec().into();
    }
    if block.capacity() < bytes.len() {
        *block =
            BytesMut::with_capacity((count.max(2) * WRITE_BYTES).clamp(bytes.len(), BLOCK_BYTES));
    }
    block.extend_from_slice(bytes);
    block.split().freeze().into()
}
