//! The advisory locks of this process in one database, and what it knows of the other processes.

use super::roster::{Listing, Roster, Scope};
use super::{AdvisoryKey, Answer, Obstacle, Question};
use crate::Catalog;
use crate::wait_queue::{WaitQueue, Wakeup};
use base::meta_api::LeaseEpoch;
use base::{KvResult, NodeId, Timestamp};
use parking_lot::Mutex;
use schema::descriptor::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// A process with more locks stays open: their list would be too long for the roster.
const LISTED_MAX: usize = 1_000;

/// A slow process keeps up to so many locks listed that it has released, and takes those again without a commit.
const RECENT_MAX: usize = 32;

/// Those of all databases.
#[derive(Default)]
pub(crate) struct Tables {
    all: Mutex<BTreeMap<Oid, Arc<Table>>>,
    pub(super) is_slow: AtomicBool,
}

impl Tables {
    pub(super) fn of(&self, database: Oid) -> Arc<Table> {
        let new = || Arc::new(Table { database, ..Table::default() });
        self.all.lock().entry(database).or_insert_with(new).clone()
    }
}

#[derive(Default)]
pub(super) struct Table {
    pub(super) database: Oid,
    state: Mutex<State>,
    /// Locked while the roster is updated.
    pub(super) listing: futures::lock::Mutex<Listing>,
}

#[derive(Default)]
struct State {
    locks: BTreeMap<AdvisoryKey, Lock>,
    next_entry: u64,
    /// The epoch in which the process has opened, and the locks that it may request; `None` while it is parked.
    open: Option<(LeaseEpoch, Scope)>,
    /// What the other processes may have.
    others: Roster,
    /// Those that have asked since the last update of the roster began, which may have missed them.
    askers: Roster,
    /// One of the others has parked since the roster was read.
    is_outdated: bool,
    /// A request was entered since [`Table::take_is_used`].
    is_used: bool,
    /// No commit can arrive any more under a lock of an earlier life of the process.
    is_settled: bool,
}

#[derive(Default)]
struct Lock {
    entries: Vec<Entry>,
    /// Whether each is shared, its timestamp, and its session.
    places: BTreeSet<(bool, Timestamp, u64)>,
    /// Dropped when a holder or a place goes.
    waiters: Option<WaitQueue>,
}

struct Entry {
    id: u64,
    session: u64,
    is_shared: bool,
    is_granted: bool,
}

impl Lock {
    /// A session never waits for itself, and shared locks go together. `own`: the session, if it is of this process.
    fn obstacle(&self, own: Option<u64>, question: Question) -> Option<Obstacle> {
        let Question { is_shared, behind, .. } = question;
        let conflicts =
            |entry: &&Entry| Some(entry.session) != own && !(is_shared && entry.is_shared);
        let entry = self.entries.iter().filter(conflicts).max_by_key(|entry| entry.is_granted);
        if let Some(holder) = entry.filter(|entry| entry.is_granted) {
            return Some(Obstacle::Holder(holder.session));
        }

        let first =
            |shared| self.places.range((shared, Timestamp::ZERO, 0)..(shared, behind.0, 0)).next();
        let waiter = first(false).or_else(|| first(true).filter(|_| !is_shared));
        let waiter = waiter.map(|(_, _, session)| Obstacle::Waiter(*session));
        waiter.or(entry.map(|_| Obstacle::Request))
    }

    fn is_unused(&self) -> bool {
        self.entries.is_empty() && self.places.is_empty()
    }
}

impl State {
    fn is_ready(&self, epoch: LeaseEpoch, question: Question) -> bool {
        let fits = |(opened, scope): &(LeaseEpoch, Scope)| {
            *opened == epoch
                && scope.includes(question.key)
                && question.is_listed.0 != (*scope == Scope::Any)
        };
        self.open.as_ref().is_some_and(fits) && !self.is_outdated
    }
}

/// Adds to what a process may have. True if its list is too long now.
fn widen(roster: &mut Roster, node: NodeId, more: Scope) -> bool {
    match (roster.entry(node).or_insert(Scope::Only(BTreeSet::new())), more) {
        (Scope::Only(keys), Scope::Only(more)) => {
            keys.extend(more);
            keys.len() > 2 * LISTED_MAX
        }
        (scope, _) => {
            *scope = Scope::Any;
            false
        }
    }
}

/// What the own table says to a request.
pub(super) enum Entered {
    /// It has an entry, and these processes have to be asked.
    Requested {
        ticket: Ticket,
        others: Vec<NodeId>,
    },
    Refused {
        session: u64,
        is_holder: bool,
        changed: Wakeup,
    },
    /// Another request for the lock is not decided yet.
    Contended,
    /// The process has to open first.
    Closed,
}

impl Table {
    /// Enters the request of a session of this process.
    pub(super) fn enter(
        self: &Arc<Self>,
        session: u64,
        question: Question,
        epoch: LeaseEpoch,
    ) -> Entered {
        let (Question { key, is_shared, .. }, mut state) = (question, self.state.lock());
        if let Some(lock) = state.locks.get_mut(&key)
            && let Some(obstacle) = lock.obstacle(Some(session), question)
        {
            let (session, is_holder) = match obstacle {
                Obstacle::Holder(session) => (session, true),
                Obstacle::Waiter(session) => (session, false),
                Obstacle::Request => return Entered::Contended,
            };
            let changed = lock.waiters.get_or_insert_default().wait();
            return Entered::Refused { session, is_holder, changed };
        }
        if !state.is_ready(epoch, question) {
            return Entered::Closed;
        }

        // The entry and the choice of whom to ask are one step: a process that is missing here will find the entry.
        let id = state.next_entry;
        (state.next_entry, state.is_used) = (id + 1, true);
        let entry = Entry { id, session, is_shared, is_granted: false };
        state.locks.entry(key).or_default().entries.push(entry);
        let others = state.others.iter().filter(|(_, scope)| scope.includes(key));
        let others = others.map(|(node, _)| *node).collect();
        Entered::Requested { ticket: Ticket { table: self.clone(), key, id }, others }
    }

    /// Others see the place from the next request on, for which the process opens.
    pub(super) fn queue(
        self: Arc<Self>,
        session: u64,
        key: AdvisoryKey,
        is_shared: bool,
        since: Timestamp,
    ) -> Place {
        let place = (is_shared, since, session);
        self.state.lock().locks.entry(key).or_default().places.insert(place);
        Place { table: self, key, place }
    }

    /// Ready when the answer may have changed; `None` if the asker does not know it yet.
    pub(super) fn watch(&self, question: Question) -> Option<Wakeup> {
        let (known, mut state) = (question.unless.0?, self.state.lock());
        let lock = state.locks.get_mut(&question.key)?;
        (lock.obstacle(None, question) == Some(known))
            .then(|| lock.waiters.get_or_insert_default().wait())
    }

    /// From now on this process asks the other one, too.
    pub(super) fn answer(&self, question: Question) -> Answer {
        let (Question { from, key, .. }, mut state) = (question, self.state.lock());
        let scope = if question.is_listed.0 { Scope::Only([key].into()) } else { Scope::Any };
        let is_long =
            widen(&mut state.askers, from, scope.clone()) | widen(&mut state.others, from, scope);
        if is_long {
            // An idle process reads no roster, which would shorten the lists.
            state.askers.insert(from, Scope::Any);
            state.others.insert(from, Scope::Any);
        }

        let obstacle = state.locks.get(&key).and_then(|lock| lock.obstacle(None, question));
        Answer { obstacle, is_open: matches!(state.open, Some((_, Scope::Any))) }
    }

    /// Which locks another process may have.
    pub(super) fn scope_of(&self, node: NodeId) -> Option<Scope> {
        self.state.lock().others.get(&node).cloned()
    }

    /// Another process says that it is parked.
    pub(super) fn note_parked(&self, node: NodeId) {
        let mut state = self.state.lock();
        state.is_outdated |= state.others.get(&node) == Some(&Scope::Any);
    }

    /// Waits for the commits of an earlier life of the process, whose locks are in no table any more.
    pub(super) async fn settle_earlier_life(&self, catalog: &Catalog) -> KvResult<()> {
        if !self.state.lock().is_settled {
            catalog.client().settle_commits().await?;
            self.state.lock().is_settled = true;
        }
        Ok(())
    }
}

// The table's side of an update of the roster.

impl Table {
    /// True if the request can be entered.
    pub(super) fn is_ready(&self, epoch: LeaseEpoch, question: Question) -> bool {
        self.state.lock().is_ready(epoch, question)
    }

    /// True if the roster can list all its locks.
    pub(super) fn is_short(&self) -> bool {
        self.state.lock().locks.len() < LISTED_MAX
    }

    /// True if a request was entered since the last call.
    pub(super) fn take_is_used(&self) -> bool {
        std::mem::take(&mut self.state.lock().is_used)
    }

    /// Enters no more requests. Answers what the roster is to say, which includes the undecided ones.
    pub(super) fn park(&self) -> Scope {
        let mut state = self.state.lock();
        if state.locks.len() > LISTED_MAX {
            return Scope::Any;
        }
        state.open = None;
        Scope::Only(state.locks.keys().copied().collect())
    }

    /// The same with one more lock, and those that were listed last: their sessions may not have entered yet.
    pub(super) fn park_with(&self, key: AdvisoryKey) -> Scope {
        let mut state = self.state.lock();
        let mut keys = match state.open.take() {
            Some((_, Scope::Only(keys))) if keys.len() < state.locks.len() + RECENT_MAX => keys,
            _ => BTreeSet::new(),
        };
        keys.extend(state.locks.keys().copied().chain([key]));
        Scope::Only(keys)
    }

    /// The roster is about to be read. It has all that have asked so far.
    pub(super) fn begin_update(&self) {
        self.state.lock().askers.clear();
    }

    /// The roster was written, and has these other processes. `open`: the epoch, and what this one may request.
    pub(super) fn end_update(&self, mut others: Roster, open: Option<(LeaseEpoch, Scope)>) {
        let mut state = self.state.lock();
        for (node, scope) in &state.askers {
            widen(&mut others, *node, scope.clone());
        }
        (state.others, state.open) = (others, open);
        (state.is_outdated, state.is_settled) = (false, true);
    }
}

/// An entry of the table. It goes when this is dropped.
pub(super) struct Ticket {
    table: Arc<Table>,
    key: AdvisoryKey,
    id: u64,
}

impl Ticket {
    /// No other process is in the way.
    pub(super) fn grant(&self) {
        let mut state = self.table.state.lock();
        let entries = state.locks.get_mut(&self.key).into_iter().flat_map(|lock| &mut lock.entries);
        entries.filter(|entry| entry.id == self.id).for_each(|entry| entry.is_granted = true);
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.table.state.lock();
        let Some(lock) = state.locks.get_mut(&self.key) else { return };
        let is_own = |entry: &mut Entry| entry.id == self.id;
        if lock.entries.extract_if(.., is_own).any(|entry| entry.is_granted) {
            lock.waiters = None;
        }
        if lock.is_unused() {
            state.locks.remove(&self.key);
        }
    }
}

/// A session's place among the waiters of all processes. It goes when this is dropped.
pub struct Place {
    table: Arc<Table>,
    key: AdvisoryKey,
    place: (bool, Timestamp, u64),
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.table.state.lock();
        let Some(lock) = state.locks.get_mut(&self.key) else { return };
        lock.places.remove(&self.place);
        lock.waiters = None;
        if lock.is_unused() {
            state.locks.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::codec::Since;

    const EPOCH: LeaseEpoch = LeaseEpoch(Timestamp::ZERO);
    const KEY: AdvisoryKey = AdvisoryKey { database: 5, is_pair: false, number: 7 };
    const OTHER: NodeId = NodeId(2);
    const QUESTION: Question = Question {
        from: OTHER,
        key: KEY,
        is_shared: false,
        behind: Since(Timestamp::MAX),
        unless: Since(None),
        is_listed: Since(false),
    };

    fn open(others: Roster) -> Arc<Table> {
        let table = Arc::new(Table::default());
        table.end_update(others, Some((EPOCH, Scope::Any)));
        table
    }

    fn request(table: &Arc<Table>, key: AdvisoryKey) -> (Ticket, Vec<NodeId>) {
        match table.enter(1, Question { key, ..QUESTION }, EPOCH) {
            Entered::Requested { ticket, others } => (ticket, others),
            _ => panic!("the request is not entered"),
        }
    }

    #[test]
    fn a_process_that_has_asked_is_asked_even_if_the_roster_has_missed_it() {
        let table = open(Roster::new());
        assert_eq!(request(&table, KEY).1, []);

        table.begin_update();
        assert_eq!(table.answer(QUESTION).obstacle, None);
        table.end_update(Roster::new(), Some((EPOCH, Scope::Any)));
        assert_eq!(request(&table, KEY).1, [OTHER]);
    }

    #[test]
    fn a_parked_process_is_asked_only_for_what_it_has_listed() {
        let table = open(Roster::from([(OTHER, Scope::Only([KEY].into()))]));
        assert_eq!(request(&table, KEY).1, [OTHER]);
        assert_eq!(request(&table, AdvisoryKey { number: 8, ..KEY }).1, []);
    }

    #[test]
    fn a_slow_process_enters_and_is_asked_only_what_it_has_listed() {
        let (listed, other_key) =
            (Question { is_listed: Since(true), ..QUESTION }, AdvisoryKey { number: 8, ..KEY });
        let (slow, healthy) = (open(Roster::new()), open(Roster::new()));
        assert!(!slow.is_ready(EPOCH, listed));
        slow.end_update(Roster::new(), Some((EPOCH, slow.park_with(KEY))));
        let questions = [listed, Question { key: other_key, ..listed }, QUESTION];
        assert_eq!(questions.map(|own| slow.is_ready(EPOCH, own)), [true, false, false]);
        assert!(!slow.answer(QUESTION).is_open);

        healthy.begin_update();
        healthy.answer(listed);
        healthy.end_update(Roster::new(), Some((EPOCH, Scope::Any)));
        assert_eq!(request(&healthy, KEY).1, [OTHER]);
        assert_eq!(request(&healthy, other_key).1, []);
    }

    #[test]
    fn an_undecided_request_is_seen_and_listed() {
        let table = open(Roster::new());
        let (ticket, _) = request(&table, KEY);
        assert_eq!(table.answer(QUESTION).obstacle, Some(Obstacle::Request));
        assert_eq!(table.park(), Scope::Only([KEY].into()));

        ticket.grant();
        assert_eq!(table.answer(QUESTION).obstacle, Some(Obstacle::Holder(1)));
        drop(ticket);
        assert!(matches!(table.enter(1, QUESTION, EPOCH), Entered::Closed));
    }

    #[test]
    fn a_place_refuses_later_requests_in_conflict_and_is_listed() {
        let table = open(Roster::new());
        let obstacle = |is_shared, behind| {
            table
                .answer(Question { is_shared, behind: Since(Timestamp(behind)), ..QUESTION })
                .obstacle
        };
        let places = [(1, true, 10), (2, false, 20)].map(|(session, is_shared, since)| {
            table.clone().queue(session, KEY, is_shared, Timestamp(since))
        });

        assert_eq!([obstacle(false, 10), obstacle(true, 20)], [None, None]);
        assert_eq!(obstacle(false, 11), Some(Obstacle::Waiter(1)));
        assert_eq!(obstacle(true, 21), Some(Obstacle::Waiter(2)));
        assert_eq!(table.park(), Scope::Only([KEY].into()));

        drop(places);
        assert_eq!(table.park(), Scope::Only([].into()));
    }
}
