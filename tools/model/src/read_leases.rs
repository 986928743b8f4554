//! An exhaustive model of read leases (`docs/design/replication.md#read-leases`).
//!
//! One range has two keys and one holder. A split gives key 1 to another range. One transaction commits key 1 in one
//! phase, another both keys through intents. Any step may pause for ever, and the leader changes once. Raft's log is taken
//! as given, and so is the order of expiry: at the holder first. The simulator tests those.
//!
//! A read that equals the final snapshot at its timestamp takes part in no long fork, so one read is enough.

use crate::require;
use stateright::{Checker, Model, Property};

/// The transaction and the key of each write.
const WRITES: [(usize, usize); 3] = [(0, 1), (1, 0), (1, 1)];

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    CommitPassesHolder,
    UnappliedIgnored,
    GrantLacksEntries,
    SuccessorCommitsEarly,
    TransferKeepsLease,
    SplitIgnored,
    IntentIgnored,
    ClosedAboveWrite,
    WriteBelowClosed,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
enum Entry {
    Write(usize),
    Resolve,
    Split,
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct Holder {
    log: Vec<Entry>,
    applied: usize,
    /// The entries that it must apply before it serves.
    lease: Option<usize>,
    closed: u8,
    follows_old_leader: bool,
    /// A grant on its way, with a closed timestamp.
    message: Option<(usize, u8)>,
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct State {
    oracle: u8,
    drawn: [u8; 2],
    /// The timestamp of each write, once it is proposed.
    written: [u8; 3],
    log: Vec<Entry>,
    commit: usize,
    applied: usize,
    /// No new write goes at or below this.
    floor: u8,
    grant: Option<usize>,
    has_new_leader: bool,
    is_settling: bool,
    is_preparing: bool,
    holder: Holder,
    /// Key, timestamp and version.
    read: Option<(usize, u8, u8)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Draw(usize),
    Propose(Entry),
    Commit,
    Apply,
    Grant,
    ExpireAtLeader,
    /// The new leader has this many entries.
    Elect(usize),
    Transfer,
    Serve,
    ReceiveEntry,
    ReceiveGrant,
    HolderApply,
    ExpireAtHolder,
    HearNewLeader,
    Read(usize),
}

impl State {
    fn draw(&mut self) -> u8 {
        self.oracle += 1;
        self.oracle
    }

    fn commit_ts(&self, txn: usize) -> Option<u8> {
        let mut own = (0..WRITES.len()).filter(|write| WRITES[*write].0 == txn);
        own.try_fold(0, |ts, write| {
            let is_running = self.log[self.applied..].contains(&Entry::Write(write));
            (self.written[write] > 0 && !is_running).then_some(ts.max(self.written[write]))
        })
    }

    /// The version of a key that leaders show at a timestamp.
    fn version(&self, key: usize, at: u8) -> u8 {
        let commits = WRITES
            .iter()
            .filter(|write| write.1 == key)
            .filter_map(|write| self.commit_ts(write.0));
        commits.filter(|ts| *ts <= at).max().unwrap_or(0)
    }
}

struct Protocol(Option<Bug>);

impl Protocol {
    fn has(&self, bug: Bug) -> bool {
        self.0 == Some(bug)
    }

    /// The version that the holder returns, if it serves the key.
    fn answer(&self, s: &State, key: usize) -> Option<u8> {
        let (applied, unapplied) = s.holder.log.split_at(s.holder.applied);
        let writes =
            |entry: &&Entry| matches!(entry, Entry::Write(write) if WRITES[*write].1 == key);
        require(
            s.holder.lease? <= applied.len() && !(key == 1 && applied.contains(&Entry::Split)),
        )?;
        require(!unapplied.contains(&Entry::Split) || self.has(Bug::SplitIgnored))?;
        require(!unapplied.iter().any(|entry| writes(&entry)) || self.has(Bug::UnappliedIgnored))?;

        let mut version = 0;
        for entry in applied.iter().filter(writes) {
            match entry {
                Entry::Write(0) => version = s.written[0],
                _ if applied.contains(&Entry::Resolve) => version = s.commit_ts(1)?,
                _ => require(self.has(Bug::IntentIgnored))?,
            }
        }
        (version <= s.holder.closed).then_some(version)
    }

    fn propose(&self, s: &mut State, entry: Entry) -> Option<()> {
        require(!s.log.contains(&entry) && !s.log[s.applied..].contains(&Entry::Split))?;
        match entry {
            Entry::Split => require(s.applied == s.log.len())?,
            Entry::Resolve => _ = s.commit_ts(1)?,
            Entry::Write(write) => {
                let (txn, key) = WRITES[write];
                let is_locked =
                    key == 1 && s.written[2 - write] > 0 && s.commit_ts(1 - txn).is_none();
                require(s.drawn[txn] > 0 && s.written[write] == 0 && !is_locked)?;

                // The other range has no holder, and its leader has begun with a draw.
                if key == 1 && s.log.contains(&Entry::Split) {
                    s.written[write] = s.draw();
                    return Some(());
                }
                let is_late = s.drawn[txn] <= s.floor.max(s.version(key, u8::MAX));
                s.written[write] = if is_late { s.draw() } else { s.drawn[txn] };
            }
        }
        s.log.push(entry);
        require(!s.is_preparing)
    }

    fn grant(&self, s: &mut State) -> Option<()> {
        require(!s.is_preparing && !s.holder.follows_old_leader && s.read.is_none())?;
        let from =
            *s.grant.get_or_insert(if self.has(Bug::GrantLacksEntries) { 0 } else { s.commit });
        if !self.has(Bug::WriteBelowClosed) {
            s.floor = s.oracle;
        }

        let running = s.log[s.applied..].iter().filter_map(|entry| match entry {
            Entry::Write(write) if !self.has(Bug::ClosedAboveWrite) => Some(s.written[*write] - 1),
            _ => None,
        });
        s.holder.message = Some((from, running.fold(s.oracle, u8::min)));
        Some(())
    }

    fn elect(s: &mut State, kept: usize, is_settling: bool) -> Option<()> {
        require(!s.has_new_leader)?;
        for lost in s.log.drain(kept..) {
            if let Entry::Write(write) = lost {
                s.written[write] = 0;
            }
        }
        (s.has_new_leader, s.is_preparing, s.holder.follows_old_leader) = (true, true, true);
        (s.is_settling, s.grant, s.floor) = (is_settling, None, 0);
        Some(())
    }
}

impl Model for Protocol {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, s: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Draw(0), Draw(1), Propose(Entry::Resolve), Propose(Entry::Split)]);
        actions.extend((0..WRITES.len()).map(|write| Propose(Entry::Write(write))));
        actions.extend([Commit, Apply, Grant, ExpireAtLeader, Transfer, Serve]);
        actions.extend((s.commit..=s.log.len()).map(Elect));
        if s.read.is_none() {
            actions.extend([
                ReceiveEntry,
                ReceiveGrant,
                HolderApply,
                ExpireAtHolder,
                HearNewLeader,
            ]);
            actions.extend([Read(0), Read(1)]);
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let (mut s, holder) = (last.clone(), &last.holder);
        match action {
            Action::Draw(txn) if s.drawn[txn] == 0 => s.drawn[txn] = s.draw(),
            Action::Propose(entry) => self.propose(&mut s, entry)?,
            Action::Commit if s.commit < s.log.len() => {
                require(!s.is_settling || self.has(Bug::SuccessorCommitsEarly))?;
                require(
                    s.grant.is_none()
                        || holder.log.len() > s.commit
                        || self.has(Bug::CommitPassesHolder),
                )?;
                s.commit += 1;
            }
            Action::Apply if s.applied < s.commit => s.applied += 1,
            Action::Grant => self.grant(&mut s)?,
            Action::ExpireAtLeader if holder.lease.is_none() && holder.message.is_none() => {
                (s.grant, s.is_settling) = (None, false)
            }

            Action::Elect(kept) => Protocol::elect(&mut s, kept, true)?,
            Action::Transfer if s.grant.is_none() || self.has(Bug::TransferKeepsLease) => {
                Protocol::elect(&mut s, last.log.len(), false)?
            }
            Action::Serve if s.is_preparing && !s.is_settling && s.applied == s.log.len() => {
                (s.is_preparing, s.floor) = (false, s.oracle)
            }

            Action::ReceiveEntry if !holder.follows_old_leader => {
                s.holder.log.push(*s.log.get(holder.log.len())?)
            }
            Action::HolderApply if holder.applied < s.commit => {
                require(holder.log.get(holder.applied) == s.log.get(holder.applied))?;
                s.holder.applied += 1;
            }
            Action::ReceiveGrant => {
                let (from, closed) = s.holder.message.take()?;
                (s.holder.lease, s.holder.closed) = (Some(from), holder.closed.max(closed));
            }
            Action::ExpireAtHolder => (s.holder.lease, s.holder.message) = (None, None),
            Action::HearNewLeader if holder.follows_old_leader => {
                let log = holder.log[..holder.applied].to_vec();
                s.holder = Holder { log, applied: holder.applied, ..Holder::default() };
            }
            Action::Read(key) => {
                s.read = Some((key, holder.closed, self.answer(last, key)?));
                (s.holder, s.grant) = (Holder::default(), None);
            }
            _ => return None,
        }
        Some(s)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut all =
            vec![Property::<Self>::always("reads are the latest, and final", |model, s| {
                (0..2).all(|key| {
                    model.answer(s, key).is_none_or(|found| found == s.version(key, u8::MAX))
                }) && s.read.is_none_or(|(key, at, found)| found == s.version(key, at))
            })];
        if self.0.is_none() {
            all.push(Property::<Self>::sometimes(
                "a commit is read after all faults",
                |model, s| {
                    s.has_new_leader
                        && s.holder.log.contains(&Entry::Split)
                        && model.answer(s, 0) > Some(0)
                },
            ));
        }
        all
    }
}

#[test]
fn no_read_under_a_lease_is_stale_or_contradicted() {
    let checker = Protocol(None).checker().spawn_dfs().join();
    checker.assert_properties();
    println!("{} states", checker.unique_state_count());
}

#[test]
fn each_rule_of_read_leases_is_needed() {
    for bug in [
        Bug::CommitPassesHolder,
        Bug::UnappliedIgnored,
        Bug::GrantLacksEntries,
        Bug::SuccessorCommitsEarly,
        Bug::TransferKeepsLease,
        Bug::SplitIgnored,
        Bug::IntentIgnored,
        Bug::ClosedAboveWrite,
        Bug::WriteBelowClosed,
    ] {
        assert!(
            !Protocol(Some(bug)).checker().spawn_bfs().join().discoveries().is_empty(),
            "{bug:?}"
        );
    }
}
