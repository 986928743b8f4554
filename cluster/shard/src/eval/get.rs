//! Reads the values under some keys. Touches the keys, as a read.

use super::overlay::Overlay;
use super::read::{self, ReadView, check_safe_point, timestamp};
use crate::call::Call;
use crate::conflict::{Conflicts, Outcome};
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::api::get::{GetRequest, GetResponse};
use base::codec::Blob;
use base::zoo::Bug;
use base::{KvResult, Timestamp};
use std::sync::atomic::Ordering;
use storage::mvcc;

type Values = Vec<Option<Blob>>;

pub(super) async fn run(call: &Call, request: GetRequest) -> KvResult<GetResponse> {
    let GetRequest { keys, at } = request;
    let look = |read_view: &ReadView<'_>| evaluate(read_view, &keys);
    let (values, read_ts) = read::read(call, at, LatchSpans::keys(&keys), look).await?;
    Ok(GetResponse { values, read_ts })
}

/// Answers at once if no other request blocks the read and no other node must be asked. `None`
/// means that the request must be evaluated by [`run`].
pub(crate) fn try_now(call: &Call, request: &GetRequest) -> Option<KvResult<GetResponse>> {
    // A read on a follower has to ask the leader first.
    if matches!(request.at, ReadAt::Follower(_) | ReadAt::Before { .. }) {
        return None;
    }

    let term = call.replica.leadership.serving()?;

    let at = timestamp(call, request.at, term)?;

    // Record the read before the state is pinned. Then no write can go below it unseen.
    if !call.replica.sequencer.try_read(LatchSpans::keys(&request.keys), at, None) {
        return None;
    }

    let view = match call.try_pin(term)? {
        Ok(view) => view,
        Err(error) => return Some(Err(error)),
    };
    if let Err(error) = check_safe_point(call, at) {
        // The safe point was raised after the timestamp was picked. `run` picks a new one.
        return matches!(request.at, ReadAt::Snapshot(_)).then_some(Err(error));
    }

    let conflicts = Conflicts::default();
    let mut read_view = ReadView::new(call, &view, at, &conflicts);
    read_view.is_optimistic = matches!(request.at, ReadAt::Latest { .. });
    match evaluate(&read_view, &request.keys) {
        Ok(Outcome::Done(values)) if read_view.newer().is_none() => {
            call.replica.reads.fetch_add(1, Ordering::Relaxed);
            Some(Ok(GetResponse { values, read_ts: at }))
        }
        Ok(_) => None,
        Err(error) => Some(Err(error)),
    }
}

/// Reads the keys on one state of the data. Own intents and committed ones count like versions.
fn evaluate(read_view: &ReadView<'_>, keys: &[base::Key]) -> KvResult<Outcome<Values>> {
    read_view.view.check_keys(keys)?;
    let mut reader = mvcc::Reader::new(&read_view.view.snapshot);
    let mut values = Vec::with_capacity(keys.len());
    let mut blocked = Vec::new();
    let wants_newest = read_view.is_optimistic && !Bug::NewerVersionPassed.is_planted();
    let at = if wants_newest { Timestamp::MAX } else { read_view.at };

    for key in keys {
        let mut overlay = Overlay::of_key(read_view, key)?;

        // The search goes on, so that all blocking intents are settled together.
        blocked.append(&mut overlay.blocked);

        // What a visible intent writes replaces the stored version.
        let value = match overlay.written.is_empty() {
            false => overlay.written.value(0).map(|value| value.to_vec().into()),
            true => reader.get(key, at)?.and_then(|version| {
                read_view.note_commit(version.ts);
                version.value.map(Blob)
            }),
        };
        values.push(value);
    }
    Ok(if blocked.is_empty() { Outcome::Done(values) } else { Outcome::Blocked(blocked) })
}
