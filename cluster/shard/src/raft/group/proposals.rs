//! Proposals that are in the log and whose outcome is not known yet.

use crate::raft::group::waiter::ProposalWaiter;
use base::KvError;
use consensus::Entry;
use std::collections::VecDeque;

/// One group's open proposals, in log order.
#[derive(Default)]
pub(crate) struct Proposals {
    open: VecDeque<(u64, u64, ProposalWaiter)>,
}

impl Proposals {
    /// Adds a proposal that was appended at this index in this term.
    pub(crate) fn push(&mut self, index: u64, term: u64, waiter: ProposalWaiter) {
        let is_next = self.open.back().is_none_or(|(last, _, _)| *last < index);
        assert!(is_next, "a proposal at index {index} comes after later ones");
        self.open.push_back((index, term, waiter));
    }

    /// Returns the request that waits for a committed entry. A request that waits for another entry
    /// at the same index gets the error `lost`: its entry can never be committed.
    pub(crate) fn take(
        &mut self,
        entry: &Entry,
        lost: impl Fn() -> KvError,
    ) -> Option<ProposalWaiter> {
        while let Some((index, term, _)) = self.open.front() {
            if *index > entry.index {
                return None;
            }

            // An entry of another term at this index comes from another leader and has replaced
            // the proposal.
            let is_it = *index == entry.index && *term == entry.term;
            let (_, _, waiter) = self.open.pop_front()?;
            if is_it {
                return Some(waiter);
            }

            waiter.finish(Err(lost()));
        }
        None
    }

    /// Ends all waits with an unknown outcome.
    pub(crate) fn give_up(&mut self, why: &str) {
        for (_, _, waiter) in self.open.drain(..) {
            waiter.finish(Err(KvError::Ambiguous(why.to_string())));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Ends the waits for entries from this index on, because other entries replace them. Their
    /// outcome is unknown, as other replicas may still have them.
    pub(crate) fn replaced_from(&mut self, index: u64) {
        while self.open.back().is_some_and(|(last, _, _)| *last >= index) {
            if let Some((_, _, waiter)) = self.open.pop_back() {
                waiter.finish(Err(KvError::Ambiguous("another leader took over".to_string())));
            }
        }
    }
}
