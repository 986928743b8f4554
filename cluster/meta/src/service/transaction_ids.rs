//! The counter of [transaction ids](base::transaction_id). The leader reserves blocks through Raft, and gives ids out of
//! its memory.
//!
//! **An id that is drawn after another one is greater**, also over a change of the leader. The leader remembers how far the
//! oracle was at its last draws, so it can tell a snapshot which ids are younger.

use super::MetaService;
use crate::command::Command;
use crate::state::MetaState;
use base::meta_api::MetaResponse;
use base::{KvError, KvResult, Timestamp, Version, transaction_id};
use std::collections::VecDeque;

/// Ids in one reservation.
const BLOCK: u64 = 1 << 14;

/// So many draws are remembered.
const DRAWS_MAX: usize = 1 << 16;

/// PostgreSQL gives no transaction an id whose low 32 bits are below this.
const FIRST_NORMAL: u32 = 3;

/// What a leader has reserved in its term. All is 0 before its first reservation.
#[derive(Default)]
pub(super) struct IdCounter {
    next: u64,
    end: u64,
    /// The oracle's next timestamp and `next`, as each of the last draws has found them.
    draws: VecDeque<(Timestamp, u64)>,
}

impl IdCounter {
    /// A draw may skip a few numbers.
    fn has_room(&self) -> bool {
        self.next + 2 * u64::from(FIRST_NORMAL) < self.end
    }

    fn draw(&mut self, is_asked: bool, oracle: Timestamp) -> u64 {
        if self.draws.len() == DRAWS_MAX {
            self.draws.pop_front();
        }
        self.draws.push_back((oracle, self.next));

        let mut id = self.next;
        while transaction_id::is_asked(id) != is_asked || (id as u32) < FIRST_NORMAL {
            id += 1;
        }
        self.next = id + 1;
        id
    }

    fn first_after(&self, at: Timestamp) -> u64 {
        let earlier = self.draws.partition_point(|(oracle, _)| *oracle <= at);
        self.draws.get(earlier).map_or(self.next, |(_, id)| *id)
    }
}

impl MetaService {
    pub(super) async fn draw_id(&self, term: u64, is_asked: bool) -> KvResult<MetaResponse> {
        self.answer_from_ids(term, |ids| ids.draw(is_asked, self.oracle.drawn())).await
    }

    pub(super) async fn id_after(&self, term: u64, at: Timestamp) -> KvResult<MetaResponse> {
        self.answer_from_ids(term, |ids| ids.first_after(at)).await
    }

    /// Makes all later ids exceed those that any cluster has given out until a time.
    pub(super) async fn skip_ids(&self, term: u64, past: Timestamp) -> KvResult<()> {
        let active = self.view.read(|state| crate::roster::active_version(&state.settings));
        if active < Version::COUNTED_IDS {
            return Ok(());
        }
        self.reserve_ids(term, Some(past)).await
    }

    async fn answer_from_ids(
        &self,
        term: u64,
        answer: impl Fn(&mut IdCounter) -> u64,
    ) -> KvResult<MetaResponse> {
        loop {
            let found =
                self.in_term(term, |own| own.ids.has_room().then(|| answer(&mut own.ids)))?;
            let Some(first) = found else {
                self.reserve_ids(term, None).await?;
                continue;
            };

            // If this node still leads, no other one has given out higher ids before.
            return match self.lead().await? == term {
                true => Ok(MetaResponse::Ids { first }),
                false => Err(KvError::MetaNotLeader { leader: self.group.leader() }),
            };
        }
    }

    async fn reserve_ids(&self, term: u64, past: Option<Timestamp>) -> KvResult<()> {
        let _turn = self.reserving_ids.lock().await;
        let (next, has_room) = self.in_term(term, |own| (own.ids.next, own.ids.has_room()))?;
        if has_room && past.is_none() {
            return Ok(());
        }

        // A new leader begins behind all that earlier ones have reserved.
        let from = match (next, self.view.read(MetaState::transaction_id_end)) {
            (0, Some(reserved)) => reserved,
            (0, None) => transaction_id::first(self.oracle.present()),
            _ => next,
        };
        let jump = past.map_or(0, |past| transaction_id::beyond(from, past) - from);
        let end = from + jump + BLOCK;
        let (name, value) = MetaState::transaction_id_setting(end);
        self.propose(Command::SetSetting { name, value }).await?;

        self.in_term(term, |own| (own.ids.next, own.ids.end) = (own.ids.next.max(from) + jump, end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_learns_the_first_id_behind_it() {
        let mut ids = IdCounter { next: (1 << 32) - 2, end: 1 << 33, ..IdCounter::default() };
        let drawn = [(true, 10), (true, 20), (false, 20)]
            .map(|(is_asked, oracle)| ids.draw(is_asked, Timestamp(oracle)));
        assert_eq!(drawn.map(|id| id as u32), [u32::MAX - 1, 4, 5]);

        let firsts = [9, 10, 19, 20].map(|at| ids.first_after(Timestamp(at)));
        assert_eq!(firsts, [drawn[0], drawn[0] + 1, drawn[0] + 1, drawn[2] + 1]);
    }
}
