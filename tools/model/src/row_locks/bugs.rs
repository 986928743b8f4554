//! The rules of the protocol. Each stands above the bug that leaves it out, with the harm that the model then has to find.

use super::state::Violation;

macro_rules! bugs {
    ($($(#[$rule:meta])+ $bug:ident => $harm:ident,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub(super) enum Bug {
            $($(#[$rule])+ $bug,)*
        }

        impl Bug {
            pub(super) const ALL: &[Bug] = &[$(Bug::$bug),*];

            pub(super) fn harm(self) -> Violation {
                match self {
                    $(Bug::$bug => Violation::$harm,)*
                }
            }
        }
    };
}

bugs! {
    // Commits.

    /// A commit that writes needs its lock in the leader's table.
    CommitIgnoresLock => Gap,
    /// That lock is no younger than the one that the transaction was first granted.
    CommitIgnoresSince => Gap,
    /// A commit without writes compares its since with the node's forfeit, which the release of the lock answers.
    LockOnlyCommitUnchecked => Gap,
    /// It does not ask the table, in which a repeated release finds nothing.
    LockOnlyCommitAsksTable => NeedlessRefusal,

    // Grants.

    /// A transaction that locks a key again keeps its first since.
    RelockRenewsSince => Gap,
    /// A since is at or above the node's forfeit.
    GrantBelowForfeit => Gap,
    /// A since is a recent draw, also in an idle range. A merge may bring forfeits from before the transaction.
    SinceOfIdleRange => NeedlessRefusal,
    /// A new leader grants above a draw of its own, since it does not know which transactions have ended.
    NewLeaderRepeatsSince => Gap,

    // Releases.

    /// A transaction numbers its releases, and a release spares a lock that was requested after it.
    LateReleaseObeyed => Gap,
    /// A reclaimed lock has that number too.
    ReportLacksReleases => Gap,
    /// A leader that takes the lock of an ended transaction away grants it no other.
    EndForgotten => Gap,

    // Evictions.

    /// A leader logs a forfeit for the lock that it takes from a silent node.
    EvictsWithoutForfeit => Gap,
    /// The lock stays until that entry is applied.
    EvictsBeforeForfeit => Gap,
    /// It stays for good if the transaction has meanwhile got a grant that the forfeit does not cover.
    EvictsRenewedLock => Gap,

    // Reports.

    /// A node reports the locks of a transaction until it knows the outcome of its commit.
    CommitterNotReported => NeedlessRefusal,
    /// It reports no lock whose release it has sent.
    ReleasedLockReported => Gap,
    /// It discards the answers to the requests for locks that were under way when it reported.
    LateGrantKept => Gap,
    /// It does so whichever range has answered. The terms of one range say nothing about a grant from before a split.
    LateGrantKnownByTerm => Gap,
    /// A report counts only if it was asked for after the old lease had ended. It is not enough that the node discards
    /// the old leader's grants: that one also releases locks.
    AsksDuringLease => Gap,

    // The reclaim.

    /// A new leader logs a forfeit for the nodes that have not reported.
    PassesOverWithoutForfeit => Gap,
    /// That includes the nodes of which it has never heard.
    UnknownNodeSpared => Gap,
    /// It excludes those that have reported.
    ReportingNodeForfeits => NeedlessRefusal,
    /// The forfeit is drawn after the old lease has ended.
    ForfeitDrawnDuringLease => Gap,
    /// The leader serves only once the forfeit is applied.
    ServesBeforeForfeit => Gap,
    /// It installs no lock from below the node's forfeit.
    ForfeitedLockReclaimed => Gap,
    /// It installs the others with their own since.
    ReclaimedAsNew => NeedlessRefusal,
    /// Of two reports of a row, the later grant counts.
    EarlierGrantWins => Gap,
    /// If that was made at a proposal, both count: the blind waiter is the committer's *heir*.
    HeirDisplacesCommitter => NeedlessRefusal,
    /// The copy of a table from a failed handover does not count beside the reports.
    StaleCopyOutranksReports => Gap,

    // Early release.

    /// A blind waiter joins the committer, which stays a holder until its command is applied.
    EarlyReleaseDropsCommitter => Gap,
    /// Any other request waits for the other holders, even if its own transaction is a holder too.
    RelockIgnoresHolders => Gap,
    /// The blind waiter commits only if the proposed version is there.
    ProposedVersionNotChecked => LostUpdate,
    /// It waits for that version as long as the committer is a holder.
    BlindWaiterOvertakes => NeedlessRefusal,

    // Handovers and changes of ranges.

    /// A table grants nothing once it is copied.
    FrozenTableGrants => Gap,
    /// The copy has the heirs too.
    HeirNotCopied => Gap,
    /// If the handover fails, the log voids the copy before the table grants again.
    ThawKeepsCopy => Gap,
    /// Only the next leader inherits the copy. Later ones reclaim.
    CopyInheritedTwice => Gap,
    /// A new range's first leader reclaims if it lacks the copy.
    MissingCopyMeansNoLocks => Gap,
    /// A merge brings the locks of the absorbed range.
    MergeDropsLocks => Gap,
    /// It takes the later of each node's two forfeits.
    MergeDropsForfeits => Gap,
    /// Both halves of a split have the forfeits.
    SplitDropsForfeits => Gap,
    /// A replica has them after a restart, and from a snapshot.
    ForfeitsNotStored => Gap,
}
