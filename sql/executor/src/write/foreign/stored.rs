//! Events that wait in a temporary file. A block of them keeps its place in the queue, and is read when its turn comes.
//!
//! The file has their keys and rows. What they say about the plan stays in memory, as one *template* for all events of a
//! block that have the same constraint or trigger.

use super::parents::RemovedKey;
use super::{Event, trigger_at};
use crate::owner::TxnOwner;
use crate::spill::ResourceLimits;
use crate::spill::shared_file::{
    BLOCK_BYTES, SharedBlock, SharedFile, put_row, row_memory, take_row,
};
use base::{BoxFuture, Key};
use std::collections::VecDeque;
use std::mem::discriminant;
use std::sync::Arc;
use types::tuple::{put_sized, put_varint, take_sized, take_varint};
use types::{Oid, Record, SqlResult};

/// Fewer bytes are not worth a file, however early the transaction spills.
const SPILLED_BYTES_MIN: usize = 4 << 10;

pub(super) fn is_large(bytes: usize, txn: &dyn TxnOwner) -> bool {
    bytes >= SPILLED_BYTES_MIN && txn.wants_spill(bytes)
}

/// The file of a queue.
#[derive(Clone, Default)]
pub(super) struct Spool {
    file: SharedFile,
    /// The memory of the events that have come since the last spill.
    pub(super) bytes: usize,
}

#[derive(Clone)]
pub(in crate::write) struct StoredEvents {
    block: SharedBlock,
    /// Only so many of the block's events count.
    count: usize,
    /// Each with the place of its first event. The events of one that was removed do not count.
    templates: Templates,
}

impl Spool {
    /// The same events, in blocks. Triggers for whole statements stay, since later writes may replace them.
    #[inline(never)]
    pub(super) fn spill<'a>(
        &'a mut self,
        events: Vec<&'a Event>,
        limits: &'a ResourceLimits,
    ) -> BoxFuture<'a, SqlResult<VecDeque<Event>>> {
        Box::pin(async move {
            let (mut rest, mut queue) = (&events[..], VecDeque::new());
            while let Some(&first) = rest.first() {
                let mut bytes = Vec::new();
                let (count, templates) = encode_block(rest, &mut bytes)?;
                rest = &rest[count.max(1)..];

                let mut event = match count {
                    0 => first.clone(),
                    _ => Event::Stored(StoredEvents {
                        block: self.file.append(bytes, limits).await?,
                        count,
                        templates,
                    }),
                };
                if let Event::Fired { tables, .. } = &mut event {
                    tables.spill(limits).await?;
                }
                queue.push_back(event);
            }
            self.bytes = 0;
            Ok(queue)
        })
    }
}

type Templates = Vec<Option<(usize, Event)>>;

/// Encodes the first events. Answers how many.
fn encode_block(events: &[&Event], out: &mut Vec<u8>) -> SqlResult<(usize, Templates)> {
    let (mut kinds, mut payload, mut count) = (Vec::<(usize, &Event)>::new(), Vec::new(), 0);
    for &event in events {
        if out.len() >= BLOCK_BYTES
            || matches!(event, Event::Stored(_))
            || event.whole_trigger().is_some()
        {
            break;
        }

        // The last one of a kind is the template: its plan has the newest catalog.
        let kind = kinds.iter().rposition(|(_, known)| known.is_like(event)).unwrap_or(kinds.len());
        match kinds.get_mut(kind) {
            Some((_, known)) => *known = event,
            None => kinds.push((count, event)),
        }
        payload.clear();
        event.encode(&mut payload);
        put_varint(out, kind as u64);
        put_sized(out, &payload);
        count += 1;
    }

    let templates = kinds.into_iter().map(|(first, event)| Ok(Some((first, event.to_template()?))));
    Ok((count, templates.collect::<SqlResult<_>>()?))
}

impl StoredEvents {
    pub(super) async fn read(&self) -> SqlResult<Vec<Event>> {
        let bytes = self.block.read().await?;
        let (rest, mut events) = (&mut &bytes[..], Vec::with_capacity(self.count));
        for _ in 0..self.count {
            let (kind, payload) = (take_varint(rest)? as usize, take_sized(rest)?);
            if let Some(Some((_, template))) = self.templates.get(kind) {
                events.push(template.decode(payload)?);
            }
        }
        Ok(events)
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &Event> {
        self.templates.iter().flatten().map(|(_, template)| template)
    }

    pub(super) fn templates_mut(&mut self) -> impl Iterator<Item = &mut Event> {
        self.templates.iter_mut().flatten().map(|(_, template)| template)
    }

    /// Those of the first `count` events that are meant.
    pub(super) fn part(&self, count: usize, is_meant: impl Fn(&Event) -> bool) -> StoredEvents {
        let kept = |own: &Option<(usize, Event)>| {
            own.clone().filter(|(first, own)| *first < count && is_meant(own))
        };
        StoredEvents {
            block: self.block.clone(),
            count,
            templates: self.templates.iter().map(kept).collect(),
        }
    }
}

impl Event {
    /// For how many events it stands.
    pub(super) fn count(&self) -> usize {
        if let Event::Stored(stored) = self { stored.count } else { 1 }
    }

    /// About what a spill would free.
    pub(super) fn memory(&self) -> usize {
        let payload: usize = match self {
            Event::Stored(_) => return 0,
            Event::Wanted { wanted, .. } => wanted.memory(),
            Event::Written { written: keys, .. } | Event::Apart { rows: keys, .. } => {
                keys.iter().map(|key| size_of::<Key>() + key.len()).sum()
            }
            Event::Left { left, .. } => left.iter().map(|key| 2 * row_memory(&key.values)).sum(),
            Event::Single { keys, .. } => keys.values().map(|values| 2 * row_memory(values)).sum(),
            Event::Fired { old: None, new: None, tables, .. } => tables.memory(),
            Event::Fired { old, new, .. } => {
                old.iter().chain(new).map(|row| row_memory(&row.values)).sum()
            }
        };
        size_of::<Event>() + payload
    }

    /// Its foreign key, trigger or index.
    fn subject(&self) -> Option<Oid> {
        match self {
            Event::Wanted { .. } | Event::Stored(_) => None,
            Event::Written { target, number, .. } => Some(target.parents[*number].key.oid),
            Event::Left { target, number, .. } => Some(target.children[*number].key.oid),
            Event::Fired { target, number, .. } => {
                trigger_at(target, *number).map(|trigger| trigger.oid)
            }
            Event::Single { index, .. } | Event::Apart { index, .. } => Some(Oid::from(*index)),
        }
    }

    /// True if one template serves both, even if they come from different plans.
    fn is_like(&self, other: &Event) -> bool {
        let kind = |event: &Event| {
            let table = event.target().map(|target| Arc::as_ptr(&target.table));
            (discriminant(event), table, event.subject())
        };
        let action = |key: &RemovedKey| (key.action, key.moved_in.as_ref().map(|root| root.oid));

        kind(self) == kind(other)
            && match (self, other) {
                (Event::Wanted { wanted, .. }, Event::Wanted { wanted: other, .. }) => {
                    wanted.has_sources_of(other)
                }
                (
                    Event::Left { left, number, .. },
                    Event::Left { left: other, number: same, .. },
                ) => number == same && left.first().map(action) == other.first().map(action),
                (
                    Event::Fired { role, event, tables, .. },
                    Event::Fired { role: same_role, event: same, tables: other, .. },
                ) => {
                    (role, event) == (same_role, same)
                        && Arc::ptr_eq(&tables.old, &other.old)
                        && Arc::ptr_eq(&tables.new, &other.new)
                }
                _ => true,
            }
    }

    /// Without its keys and rows. But one removed key stays, for its action.
    fn to_template(&self) -> SqlResult<Event> {
        let mut template = self.decode(&[])?;
        if let (Event::Left { left, .. }, Event::Left { left: kept, .. }) = (self, &mut template) {
            kept.extend(left.first().cloned());
        }
        Ok(template)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Event::Stored(_) => {}
            Event::Wanted { wanted, .. } => wanted.encode(out),
            Event::Written { written: keys, .. } | Event::Apart { rows: keys, .. } => {
                keys.iter().for_each(|key| put_sized(out, key))
            }

            Event::Left { left, .. } => left.iter().for_each(|key| {
                put_row(out, Some(&key.values));
                put_row(out, key.now.as_deref());
            }),
            Event::Single { keys, .. } => keys.iter().for_each(|(prefix, values)| {
                put_sized(out, prefix);
                put_row(out, Some(values));
            }),
            Event::Fired { old, new, system, .. } => {
                [old, new]
                    .iter()
                    .for_each(|row| put_row(out, row.as_ref().map(|row| &row.values[..])));
                system.iter().for_each(|system| put_row(out, Some(&system.to_row())));
            }
        }
    }

    /// An event like this one, with the encoded keys or rows.
    fn decode(&self, mut payload: &[u8]) -> SqlResult<Event> {
        let values = |rest: &mut &[u8]| take_row(rest).map(Option::unwrap_or_default);
        let mut event = self.clone();
        match &mut event {
            Event::Stored(_) => {}
            Event::Wanted { wanted, .. } => **wanted = wanted.decode(&mut payload)?,
            Event::Written { written: keys, .. } | Event::Apart { rows: keys, .. } => {
                *keys = take_all(payload, |rest| Ok(Key::copy_from(take_sized(rest)?)))?
            }

            Event::Left { left, .. } => {
                *left = take_all(payload, |rest| {
                    Ok(RemovedKey {
                        values: values(rest)?,
                        now: take_row(rest)?,
                        ..left[0].clone()
                    })
                })?
            }
            Event::Single { keys, .. } => {
                *keys = take_all(payload, |rest| Ok((take_sized(rest)?.to_vec(), values(rest)?)))?
            }

            Event::Fired { target, old, new, system, .. } => {
                let mut rows = take_all::<_, Vec<_>>(payload, take_row)?.into_iter();
                let mut next = || {
                    let row_type = target.triggers.as_ref()?.row_type.clone();
                    Some(Arc::new(Record { row_type, values: rows.next()?? }))
                };
                (*old, *new) = (next(), next());
                *system = rows
                    .next()
                    .flatten()
                    .and_then(crate::write::system_columns::SystemColumns::from_row);
            }
        }
        Ok(event)
    }
}

fn take_all<T, C: FromIterator<T>>(
    mut rest: &[u8],
    take: impl Fn(&mut &[u8]) -> SqlResult<T>,
) -> SqlResult<C> {
    std::iter::from_fn(|| (!rest.is_empty()).then(|| take(&mut rest))).collect()
}
