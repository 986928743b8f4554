//! Reads the values under some keys. Touches the keys, as a read.

use super::overlay::Overlay;
use super::read::{self, ReadView};
use crate::call::Call;
use crate::conflict::Outcome;
use crate::sequencer::latches::LatchSpans;
use base::api::ReadAt;
use base::api::get::{GetRequest, GetResponse};
use base::codec::Blob;
use base::zoo::Bug;
use base::{Key, KvResult, Timestamp};
use bytes::Bytes;
use std::ops::ControlFlow;
use storage::mvcc::{self, KeyUse};

pub(super) async fn run(call: &Call, request: GetRequest) -> KvResult<GetResponse> {
    let GetRequest { keys, at } = request;
    let look = |read_view: &ReadView<'_>| {
        let mut values = vec![None; keys.len()];
        Ok(match evaluate(read_view, &keys, &mut values)? {
            Outcome::Done(()) => Outcome::Done(values),
            Outcome::Blocked(intents) => Outcome::Blocked(intents),
        })
    };
    let (values, read_ts) = read::read(call, at, LatchSpans::keys(&keys), look).await?;
    Ok(GetResponse { values: values.into_iter().map(|value| value.map(Blob)).collect(), read_ts })
}

/// [`run`] as a local call.
pub(super) fn try_run(
    call: &Call,
    keys: &[Key],
    at: ReadAt,
    values: &mut [Option<Bytes>],
) -> Option<Timestamp> {
    let look = |read_view: &ReadView<'_>| evaluate(read_view, keys, values);
    Some(read::try_read(call, at, LatchSpans::keys(keys), look)?.1)
}

/// Fills in the values of the keys. Own intents and committed ones count like versions.
fn evaluate(
    read_view: &ReadView<'_>,
    keys: &[Key],
    values: &mut [Option<Bytes>],
) -> KvResult<Outcome<()>> {
    read_view.view.check_keys(keys)?;

    // All intents come first: one may become a version meanwhile. All blocking ones are settled together.
    let (mut written, mut blocked) = (Vec::new(), Vec::new());
    if !read_view.view.is_free_of_intents {
        let mut places = 0..;
        mvcc::visit_intents_of(&read_view.view.snapshot, keys, &mut |key, intent| {
            if let (Some(place), Some(intent)) = (places.next(), intent) {
                let mut overlay = Overlay::of_intent(read_view, key, intent);
                blocked.append(&mut overlay.blocked);
                if !overlay.written.is_empty() {
                    written.push((place, overlay.written.value(0).map(Bytes::copy_from_slice)));
                }
            }
            ControlFlow::Continue(())
        })?;
    }

    let wants_newest = read_view.is_optimistic && !Bug::NewerVersionPassed.is_planted();
    let at = if wants_newest { Timestamp::MAX } else { read_view.at };
    let mut written = written.into_iter().peekable();
    mvcc::visit_versions_of(
        &read_view.view.snapshot,
        keys,
        at,
        KeyUse::Query,
        |place, version| {
            // What a visible intent writes replaces the stored version.
            values[place] = match written.next_if(|(own, _)| *own == place) {
                Some((_, written)) => written,
                None => version.and_then(|version| {
                    read_view.note_commit(version.ts);
                    version.value
                }),
            };
        },
    )?;
    Ok(if blocked.is_empty() { Outcome::Done(()) } else { Outcome::Blocked(blocked) })
}
