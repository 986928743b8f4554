//! An exhaustive model of exact row locks: **a transaction commits only if it has held its lock without a gap, whether or
//! not it writes** (`docs/design/transactions.md#lost-locks`).
//!
//! Locks live in a leader's memory, and a new leader reclaims them from the coordinators. But a coordinator does not know
//! whether it still has its lock:
//!
//! ```text
//!   leader 1   grants the row to A, and crashes
//!   leader 2   gets no answer from A's node, lets B lock the row, and crashes
//!   leader 3   hears from A's node that A holds the row
//! ```
//!
//! So each grant has a timestamp, its *since*. Before leader 2 goes on without A's node, it logs a *forfeit*: a draw below
//! which no lock of that node is reclaimed. [`Bug`] has all the rules.
//!
//! The model has one key and up to two transactions, on different nodes. Any step may pause for ever, which also stands for
//! the crash of a node, and a copy of any request may arrive at any later time. Raft's log is taken as given, and so are
//! leader leases. All locks are exclusive, and commits have one phase.
//!
//! The server differs in three rules. A commit without writes asks the table first, and the forfeit only when it is repeated.
//! A committer whose lock has passed on is no holder any more, and forfeits if its command is refused. And the since of an
//! idle range may be old, so a merge and a crash within one transaction may fail it needlessly.

mod bugs;
mod coordinator;
mod leader;
mod renumber;
mod state;
mod succession;

use bugs::Bug;
use state::{OLD_FORFEIT, State, Violation};
use stateright::{Checker, Model, Property};

/// A number is that of a transaction, and of its node.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    // The steps of coordinators.
    ReceiveGrant(usize),
    RollBackToSavepoint(usize),
    BeginCommit {
        txn: usize,
        writes: bool,
    },
    GiveUp(usize),
    Report(usize),

    // The steps of a leader that serves.
    Grant {
        txn: usize,
        lags: bool,
    },
    GrantLateCopy(usize),
    Release(usize),
    EvaluateCommit(usize),
    AnswerLastRelease(usize),
    Evict(usize),

    // What becomes of proposals.
    ApplyCommit,
    RefuseCommit,
    ApplyForfeit,
    LoseForfeit,

    // The way from one leader to the next.
    Freeze,
    Thaw,
    Transfer,
    Split,
    /// The other range may just have passed a node over.
    Merge(Option<usize>),
    Elect,
    EndLease,
    Inherit,
    Reclaim,
    Serve,
}

impl Action {
    /// These could repeat without end. A freeze stands for the transfer, split or merge that it begins.
    fn is_disturbance(self, s: &State) -> bool {
        use Action::*;
        matches!(self, RollBackToSavepoint(_) | GiveUp(_) | Evict(_) | Freeze | Elect)
            || self == RefuseCommit && s.leader.is_some()
    }
}

/// The histories that are tried. Two transactions without a limit have too many states.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Scope {
    /// One transaction, and any number of disturbances. A gap needs no rival to be found.
    Alone,
    /// Two transactions, and at most so many disturbances of any kinds.
    Rivals(u8),
}

struct Protocol {
    scope: Scope,
    bug: Option<Bug>,
}

impl Protocol {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn step(&self, s: &mut State, action: Action) -> Option<()> {
        match action {
            Action::ReceiveGrant(txn) => self.receive_grant(s, txn),
            Action::RollBackToSavepoint(txn) => self.roll_back_to_savepoint(s, txn),
            Action::BeginCommit { txn, writes } => self.begin_commit(s, txn, writes),
            Action::GiveUp(txn) => self.give_up(s, txn),
            Action::Report(txn) => self.report(s, txn),

            Action::Grant { txn, lags } => self.grant(s, txn, lags),
            Action::GrantLateCopy(txn) => self.grant_late_copy(s, txn),
            Action::Release(txn) => self.release(s, txn),
            Action::EvaluateCommit(txn) => self.evaluate_commit(s, txn),
            Action::AnswerLastRelease(txn) => self.answer_last_release(s, txn),
            Action::Evict(txn) => self.evict(s, txn),

            Action::ApplyCommit => self.apply_commit(s),
            Action::RefuseCommit => s.proposed_commit.take().map(drop),
            Action::ApplyForfeit => self.apply_forfeit(s),
            Action::LoseForfeit => self.lose_forfeit(s),

            Action::Freeze => self.freeze(s),
            Action::Thaw => self.thaw(s),
            Action::Transfer => self.transfer(s),
            Action::Split => self.split(s),
            Action::Merge(passed_over) => self.merge(s, passed_over),
            Action::Elect => self.elect(s),
            Action::EndLease => s.leader.take_if(|_| s.successor.is_some()).map(drop),
            Action::Inherit => self.inherit(s),
            Action::Reclaim => self.reclaim(s),
            Action::Serve => self.serve(s),
        }
    }
}

impl Model for Protocol {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let mut s = State::new();
        match self.scope {
            Scope::Alone => s.txns[1].end(),
            Scope::Rivals(limit) => s.disturbances_left = Some(limit),
        }
        vec![s]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        for txn in 0..2 {
            actions.extend([ReceiveGrant(txn), RollBackToSavepoint(txn), GiveUp(txn), Report(txn)]);
            actions.extend([false, true].map(|writes| BeginCommit { txn, writes }));
            actions.extend([false, true].map(|lags| Grant { txn, lags }));
            actions.extend([GrantLateCopy(txn), Release(txn), Evict(txn), Merge(Some(txn))]);
            actions.extend([EvaluateCommit(txn), AnswerLastRelease(txn)]);
        }
        actions.extend([ApplyCommit, RefuseCommit, ApplyForfeit, LoseForfeit]);
        actions.extend([Freeze, Thaw, Transfer, Split, Merge(None)]);
        actions.extend([Elect, EndLease, Inherit, Reclaim, Serve]);
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut s = *last;
        if let Some(left) = &mut s.disturbances_left {
            *left = left.checked_sub(action.is_disturbance(last).into())?;
        }
        self.step(&mut s, action)?;
        s.note_gaps();
        s.renumber();
        (s != *last).then_some(s)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        // A search ends once each property has its example, so a planted bug gets only the one that it has to break.
        if self.bug.is_some() {
            return vec![Property::<Self>::always("the bug does no harm", |model, s| {
                s.violation != model.bug.map(Bug::harm)
            })];
        }

        let mut all = vec![
            Property::<Self>::always("no commit has a gap in its lock", |_, s| {
                s.violation != Some(Violation::Gap)
            }),
            Property::<Self>::always("a write replaces the version that it has read", |_, s| {
                s.violation != Some(Violation::LostUpdate)
            }),
            Property::<Self>::always("only the silence of a node fails a commit", |_, s| {
                s.violation != Some(Violation::NeedlessRefusal)
            }),
            Property::<Self>::sometimes("a node writes after its forfeit", |_, s| {
                s.is_written[0] && s.forfeits[0] > OLD_FORFEIT && s.txns[0].was_silent
            }),
        ];
        if self.scope != Scope::Alone {
            all.push(Property::<Self>::sometimes("both write", |_, s| s.is_written == [true; 2]));
            all.push(Property::<Self>::sometimes("both report the row", |_, s| {
                s.successor.is_some_and(|next| next.reports.iter().flatten().flatten().count() == 2)
            }));
        }
        all
    }
}

#[test]
fn no_commit_has_a_gap_in_its_lock_or_is_refused_needlessly() {
    for scope in [Scope::Alone, Scope::Rivals(4)] {
        let checker = Protocol { scope, bug: None }.checker().spawn_bfs().join();
        checker.assert_properties();
        println!("{scope:?}: {} states", checker.unique_state_count());
    }
}

/// Prints the shortest history in which each bug does harm.
#[test]
fn each_rule_of_row_locks_is_needed() {
    for &bug in Bug::ALL {
        let checker = Protocol { scope: Scope::Rivals(3), bug: Some(bug) }.checker();
        let found = checker.spawn_bfs().join().discoveries().into_values().next();
        let history = found.unwrap_or_else(|| panic!("{bug:?} is not caught")).into_actions();
        println!("{bug:?}: {history:?}");
    }
}
