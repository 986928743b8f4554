//! What the nodes, the leaders and the log know, and what only the checker knows.

pub(super) type Timestamp = u8;

/// When the other range of a merge has passed both nodes over. That was before the transactions began.
pub(super) const OLD_FORFEIT: Timestamp = 1;

/// The oracle's latest draw at the start of each step ([`State::renumber`]).
pub(super) const NOW: Timestamp = 24;

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) enum Violation {
    /// A transaction has committed although another one could have had its lock meanwhile.
    Gap,
    LostUpdate,
    /// A commit has failed although no node that it depends on was silent or gave up.
    NeedlessRefusal,
}

/// A lock as its coordinator knows it.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) struct Lock {
    pub(super) since: Timestamp,
    /// The version that was read is the other transaction's.
    pub(super) follows_other: bool,
    /// That version was only proposed, and is not confirmed yet.
    pub(super) is_blind: bool,
    /// Only the checker knows this.
    pub(super) has_gap: bool,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) enum Phase {
    #[default]
    NotBegun,
    Running,
    /// It has sent a commit with a write.
    Writing,
    /// It has stopped waiting for that commit and releases its lock, but a copy of the commit may still arrive.
    GivenUp,
    /// It commits without a write, by releasing its lock.
    Releasing,
    Ended,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) struct Txn {
    pub(super) phase: Phase,
    pub(super) lock: Option<Lock>,
    /// The answer to a request for the lock, on its way.
    pub(super) grant: Option<Lock>,
    /// That answer comes from a range that no longer has the key. Only a planted bug needs this.
    pub(super) is_grant_of_other_range: bool,
    /// How often it has released the lock and gone on.
    pub(super) releases: u8,
    /// Its node has been passed over or evicted since it began. Only the checker knows this.
    pub(super) was_silent: bool,
}

/// A lock in a table.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub(super) struct Hold {
    pub(super) since: Timestamp,
    /// The since of the latest grant.
    pub(super) renewed: Timestamp,
    /// How many releases the transaction had sent before it requested the lock.
    pub(super) releases: u8,
}

/// The hold of each transaction.
pub(super) type Table = [Option<Hold>; 2];

/// A leader that has begun to serve, and whose lease lasts.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) struct Leader {
    pub(super) table: Table,
    pub(super) has_ended: [bool; 2],
    pub(super) is_frozen: bool,
}

/// The winner of an election, until it serves.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) struct Successor {
    /// The answer of each node that has answered.
    pub(super) reports: [Option<Option<Hold>>; 2],
    /// The reported lock came with a proposed version.
    pub(super) is_blind: [bool; 2],
    /// The table with which it is going to serve.
    pub(super) reclaimed: Option<Table>,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(super) struct State {
    pub(super) oracle: Timestamp,
    pub(super) txns: [Txn; 2],
    pub(super) leader: Option<Leader>,
    pub(super) successor: Option<Successor>,

    // The entries in the log of the key's range that may yet be applied, in either order.
    pub(super) proposed_commit: Option<(usize, Lock)>,
    /// The nodes that forfeit. Nothing is drawn while it is open, so its timestamp is the oracle's latest.
    pub(super) proposed_forfeit: Option<[bool; 2]>,

    // What that range has applied.
    pub(super) is_written: [bool; 2],
    pub(super) forfeits: [Timestamp; 2],
    /// The copy of a frozen table.
    pub(super) bequest: Option<Table>,

    pub(super) disturbances_left: Option<u8>,
    pub(super) violation: Option<Violation>,
}

impl Txn {
    /// Its lock is open to others now.
    pub(super) fn note_gap(&mut self) {
        // Without writes, the lock has done its work when COMMIT begins.
        if self.phase != Phase::Releasing {
            self.lock.iter_mut().chain(&mut self.grant).for_each(|lock| lock.has_gap = true);
        }
    }

    pub(super) fn note_silence(&mut self) {
        self.was_silent |= !matches!(self.phase, Phase::NotBegun | Phase::Ended);
    }

    pub(super) fn take_grant(&mut self) -> Option<Lock> {
        self.is_grant_of_other_range = false;
        self.grant.take()
    }

    pub(super) fn end(&mut self) {
        *self = Txn { phase: Phase::Ended, ..Txn::default() };
    }
}

impl State {
    pub(super) fn new() -> State {
        State { oracle: NOW, leader: Some(Leader::default()), ..State::default() }
    }

    pub(super) fn draw(&mut self) -> Timestamp {
        self.oracle += 1;
        self.oracle
    }

    /// The leader, unless it is frozen.
    pub(super) fn serving(&mut self) -> Option<&mut Leader> {
        self.leader.as_mut().filter(|leader| !leader.is_frozen)
    }

    /// A lock has a gap as soon as a leader serves without it, whether or not a rival comes. A commit's latch keeps all out.
    pub(super) fn note_gaps(&mut self) {
        let Some(&mut Leader { table, .. }) = self.serving() else { return };
        for (txn, hold) in self.txns.iter_mut().zip(table) {
            if hold.is_none() && self.proposed_commit.is_none() {
                txn.note_gap();
            }
        }
    }

    pub(super) fn violate_if(&mut self, is_violated: bool, violation: Violation) {
        if is_violated {
            self.violation.get_or_insert(violation);
        }
    }

    /// Ends a transaction whose lock is not accepted.
    pub(super) fn refuse(&mut self, txn: usize) {
        let Txn { phase, was_silent, .. } = self.txns[txn];
        self.violate_if(!was_silent && phase != Phase::GivenUp, Violation::NeedlessRefusal);
        self.txns[txn].end();
    }

    /// Ends a blind waiter whose version is missing. That is needless if the version's commit is still going to succeed.
    pub(super) fn refuse_blind(&mut self, txn: usize) {
        let committer = self.txns[1 - txn];
        match committer.phase == Phase::Writing && !committer.was_silent {
            true => self.refuse(txn),
            false => self.txns[txn].end(),
        }
    }
}
