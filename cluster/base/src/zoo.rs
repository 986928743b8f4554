//! Planted bugs. Each one switches a safeguard off, and the simulator has to notice: that shows that
//! its workloads, faults and checks reach the safeguard (`docs/reliability.md`).
//!
//! Only tests turn the feature `zoo` on. Without it [`Bug::is_planted`] is the constant `false`.

/// A safeguard that is switched off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// Recovery does not bar a missing intent that only checks its key.
    LateCheckIntent,
    /// A commit goes on beyond the deadline of its lease.
    DeadlineIgnored,
    /// DDL commits without a look at its fence.
    FenceNotChecked,
    /// A refresh takes the range's highest timestamp for proof while intents are resolved.
    RefreshShortCut,
    /// A session goes on after its advisory lock was given to another one.
    AdvisoryLockNotChecked,
    /// A transaction whose record is forgotten is reported as aborted.
    ForgottenMeansAborted,
    /// The deadlock detector keeps the waits that a former leader has reported.
    WaitsOutliveLeader,
    /// A copy of a commit arrives after another copy was refused, and commits.
    BarredCommitApplies,
    /// A new leader does not ask the SQL nodes for their row locks.
    LocksNotReclaimed,
    /// A restarted node reclaims row locks before it knows which nodes serve SQL.
    NodesUnknownAtReclaim,
    /// A node accepts a lock from a former leader after it has reported to the new one.
    LateGrantAccepted,
    /// A new leader installs a lock that its node has forfeited.
    ForfeitedLockReclaimed,
    /// A leader takes the locks of a silent node without a forfeit.
    EvictionLeavesNoForfeit,
    /// A new leader passes a node over without a forfeit.
    PassedOverWithoutForfeit,
    /// A restarted replica has no forfeits but the first.
    ForfeitsNotStored,
    /// The new range of a split has no forfeits but the first.
    SplitDropsForfeits,
    /// A range does not take the forfeits of the one that it absorbs.
    MergeDropsForfeits,
    /// A late copy of a release removes a lock that was taken again.
    LateReleaseObeyed,
    /// A transaction of another node gets a version that is proposed by one of the leader's own node.
    ProposalLeavesItsNode,
    /// A lease is revoked before its deadline.
    EarlyRevocation,
    /// Locks are given up while a commit of unknown outcome may still arrive.
    UnknownOutcomeNotAwaited,
    /// DDL does not wait for the writers of its table.
    NoDrain,
    /// A process with a new lease does not ask for unlogged fences.
    UnloggedFencesLost,
    /// A statement reads storage that was abandoned since it was planned.
    StalePlanReads,
    /// A table counts as settled at a snapshot if it was so before the draw.
    SettledBeforeDraw,
    /// A snapshot reads storage and indexes that are younger than it.
    YoungStorageRead,
    /// A plan reads by an older definition as long as its storage is the same.
    OutdatedDefinitionRead,
    /// A new definition does not pin what it depends on.
    DependencyNotPinned,
    /// ACCESS EXCLUSIVE does not wait for readers.
    ReadersNotAwaited,
    /// A transaction goes on although DDL has passed its pin of an earlier lease.
    LostPinIgnored,
    /// A DELETE does not pin the tables in which it looks for referencing rows.
    ReferencingNotPinned,
    /// SERIALIZABLE commits although the storage that it has read was abandoned.
    AbandonedReadsPass,
    /// A copy of a template is loaded without a fence, and the sweeper trusts its list.
    LiveStorageSwept,
    /// An entry commits before a lease holder has it.
    CommitPassesHolder,
    /// A lease holder acknowledges entries without noting their keys.
    HolderIgnoresEntries,
    /// A follower serves reads under a new lease although it lacks committed entries.
    LeaseLacksEntries,
    /// A lease holder reads after its lease has expired.
    ReadLeaseNeverExpires,
    /// Leadership is transferred while followers hold leases.
    TransferKeepsLeases,
    /// A lease holder reads past an unapplied split, merge or load.
    HolderIgnoresTriggers,
    /// A timestamp is closed above a running write.
    ClosedAboveWrite,
    /// A write goes below the closed timestamp.
    WriteBelowClosed,
    /// Reads leave no trace in the timestamp cache.
    ReadsNotRecorded,
    /// A new leader starts with an empty timestamp cache.
    NewLeaderForgetsReads,
    /// SERIALIZABLE commits without a refresh.
    NoRefresh,
    /// A span is cut at the bounds of each range as it is looked up, although a merge makes them overlap.
    PiecesOverlap,
    /// A reader passes an intent without making its transaction commit later.
    PushNotRecorded,
    /// Intents are resolved before the record has the decision.
    ResolveBeforeRecord,
    /// Recovery aborts a transaction whose intents are all there.
    RecoveryAlwaysAborts,
    /// Recovery commits a transaction that lacks an intent.
    RecoveryAlwaysCommits,
    /// A repeated commit does not look for its own versions.
    RetryNotRecognised,
    /// A leader commits at the prefetched draw that should only identify the commit.
    CommitAtPrefetchedDraw,
    /// A commit does not check that its locked rows are unchanged.
    LockedRowsNotChecked,
    /// Snapshots below the safe point are served.
    SafePointIgnored,
    /// A leader serves reads without a lease.
    LeaderLeaseIgnored,
    /// A follower reads before it has caught up.
    FollowerReadsEarly,
    /// A return to a savepoint keeps the later writes.
    SavepointKeepsWrites,
    /// COMMIT does not wait for spilled writes.
    SpillNotAwaited,
    /// A prepared transaction is taken for dead like any other silent one.
    PreparedExpires,
    /// A prepared transaction leaves its fences to its session.
    PreparedLosesFences,
    /// A SERIALIZABLE commit does not ask what prepared transactions have read.
    PreparedReadsIgnored,
    /// A late copy of a spill replaces a later intent of its transaction.
    LateSpillReplaces,
    /// A spill that arrives after its rollback is written.
    SpillAfterRollback,
    /// A new leader takes spills that were sent before its term.
    NewLeaderForgetsRollbacks,
    /// A late copy of a rollback also undoes later writes.
    LateRollbackUndoes,
    /// A rollback drops an unanswered spill whole, with its writes from before the savepoint.
    RollbackDropsBatch,
    /// A statement reads the intents that it has written itself.
    OwnLaterIntentsRead,
    /// A transaction is aborted for its silence although its coordinator says that it runs.
    RunningTxnExpires,
    /// A write leaves the dead span in which it lies as it is.
    DeadSpanNotCut,
    /// A scan jumps over rows that were deleted after its snapshot.
    DeadSpanTooYoung,
    /// Disks say that they have synced, and have not.
    LogNotSynced,
    /// A node uses the forms of its program before their version is active.
    NewFormTooEarly,
    /// A version becomes active before all nodes have barred older programs.
    ActiveBeforeAllAgree,
    /// A replica that is to be replaced is removed before another one is added.
    ReplicaRemovedFirst,
    /// A node that leaves the meta group deletes the rows of its ranges, too.
    MetaRemovalClearsRows,
    /// New storage gets rows before its range lies in the regions of its tablespace.
    NewStorageNotPlaced,
    /// A new voter is chosen without a look at the regions of its tablespace.
    VoterPlacedAbroad,
    /// A merged range forgets what was read in its right half.
    MergeForgetsReads,
    /// A merge does not wait until all replicas of the right range are frozen.
    MergeDoesNotWait,
    /// A range that is being merged away goes on serving.
    FrozenRangeServes,
    /// A new leader takes over row locks although there were commits since they were handed on.
    StaleLocksInherited,
    /// A load is accepted although its span has versions.
    LoadIgnoresVersions,
    /// A leader's journal claims to be complete after a load.
    JournalMissesLoad,
    /// An index build takes the failure of another node for the end of its entries.
    LostPartEnds,
    /// A concurrent index build that is taken over does not wait for older writers again.
    ResumedBuildSkipsDrain,
    /// A concurrent index build that has lost its fence repeats a batch for ever.
    BackfillOutlivesFence,
    /// A plan on a standby reads at a snapshot whose DDL it does not know.
    ReplayedDdlMissed,
    /// A promoted standby draws timestamps that its primary has passed.
    PromotionKeepsOracle,
    /// A feed passes committed intents that are not resolved yet.
    FeedSkipsIntents,
    /// A new leader takes its empty journal for the changes of earlier terms.
    JournalOutlivesTerm,
    /// A job commits although another node has taken it over.
    JobEpochIgnored,
    /// The safe point passes protected timestamps.
    ProtectionIgnored,
    /// A write leaves the cached version of its row as it is.
    RowOutlivesWrite,
    /// The removal or ingestion of a span leaves its cached rows as they are.
    RowOutlivesClear,
    /// A key that gets an intent stays cached as one that has none.
    AbsenceOutlivesIntent,
    /// A write leaves the page in which it lies as it is.
    PageOutlivesWrite,
    /// A reader caches what was overwritten since its snapshot.
    StaleEntryCached,
    /// A snapshot reads what was cached after a later write.
    YoungEntryRead,
    /// A store that opens does not replay the journal of its intent buffer.
    IntentJournalNotReplayed,
    /// A bulk write ends the intent buffer without writing its intents back.
    IntentsNotWrittenBack,
    /// Iterators do not show the intents in the intent buffer.
    BufferedIntentsNotScanned,
    /// A write leaves the column block in which it lies as it is.
    BlockOutlivesWrite,
    /// A column block is read at a timestamp below its newest version.
    BlockTooYoung,
    /// A transaction reads what it has made of a proposed version, before that is committed.
    ProposedVersionShown,
    /// A request holds the locks of later keys while it waits for an intent.
    LocksAheadOfIntent,
    /// A transaction takes its own intent for a lock of any strength.
    OwnIntentIsAnyLock,
    /// A merge raises the epoch of a range beside running commits.
    MergeRefusesCommits,
    /// A statement that has waited for a row takes it for deleted if its primary key has changed.
    MovedRowSkipped,
    /// An optimistic read passes a newer version.
    NewerVersionPassed,
    /// An optimistic read passes a newer intent, whose commit may be acknowledged.
    NewerIntentPassed,
    /// An optimistic snapshot advances without a refresh of the earlier reads.
    SnapshotAdvancesUnchecked,
    /// A query hands out rows while its snapshot is still optimistic.
    OptimisticRowsStreamed,
    /// The foreign key checks of one row commit one after the other.
    ChecksNotShared,
    /// A temporal foreign key locks the referenced rows only FOR KEY SHARE.
    PeriodOnlyKeyShared,
    /// A commit does not check that it still has its predicate locks.
    PredicateLockNotChecked,
    /// A commit does not check that it has held its locks without a gap.
    GapOfLockIgnored,
    /// A key check does not say since when its row was locked.
    GapOfKeyShareIgnored,
    /// The list of locks lacks those that have become intents.
    IntentsNotListed,
    /// An exclusive lock does not wait for a foreign key check that is being replicated.
    RunningCheckIgnored,
    /// A new leader does not look for check intents.
    NewLeaderForgetsChecks,
    /// A leader that has not read all check intents yet goes by those that it has listed.
    UnlistedChecksIgnored,
    /// An interrupt drops a statement in the middle of its commit.
    InterruptPassesGuard,
    /// Two sessions end a prepared transaction at once, and both succeed.
    PreparedEndsTwice,
    /// A node returns its lease while a commit that rests on it is under way.
    LeaseReturnedEarly,
    /// A merged range does not know the check intents of its right half.
    MergeForgetsChecks,
    /// A replica that is removed or replaced deletes the keys between its spans too.
    GapsCleared,
    /// A range whose merge has failed thaws a range that is frozen for another one.
    RivalMergeThaws,
    /// A snapshot shows a merge only if the range's last key has risen.
    InnerMergeMissed,
    /// A split whose answer was lost is repeated with the same range id, after a merge has ended that range.
    SplitReusesRangeId,
    /// A range gives away spans that hold rows.
    TransferIgnoresRows,
    /// The recipient of spans lets writes go below the reads of their donor.
    TransferForgetsReads,
    /// A range takes spans that a stale replica on one of its nodes still owns.
    VacancyNotConfirmed,
    /// A new leader leaves the span transfer of an earlier one unfinished.
    TransferNotResumed,
    /// Recovery does not count check intents.
    RecoveryMissesChecks,
    /// A writer replaces the intent of an announced commit, and leaves no evidence for recovery.
    ReplacedIntentLeavesNoEvidence,
    /// A late copy of a prewrite does not notice that its intent was replaced.
    LatePrewriteIgnoresEvidence,
    /// A writer replaces the intent of an announced commit without writing its version.
    ReplacedIntentLeavesNoVersion,
    /// A gateway whose delegated transaction has no answer runs it again without settling its ticket.
    DelegatedRunsTwice,
    /// A shadow session commits although a function has caught the error that sends it back to its gateway.
    DeclineIsCaught,
    /// A transaction commits with a fenced ticket.
    FencedTicketCommits,
    /// A ticket is fenced while the transaction that has claimed it is undecided.
    ClaimedTicketFenced,
    /// A repeated prewrite does not tell that its STAGING record has a later timestamp.
    MovedRecordForgotten,
    /// The removal of a committed record leaves no receipt.
    ReceiptLostWithRecord,
    /// An expired ticket counts as unused.
    ExpiredTicketUnused,
    /// A lookup by a unique index trusts the entry that it has read before the row's lock.
    StaleIndexEntryTrusted,
    /// A node reads its copy of a table after its lease has run out.
    ExpiredCopyRead,
    /// A snapshot reads a copy of a table that is younger than it.
    YoungCopyRead,
    /// A node agrees to a read lease while one of its transactions writes the table.
    ReadLeaseBesideWriter,
    /// A read lease is taken although a prepared transaction has written the table.
    ReadLeaseBesidePrepared,
    /// A node that starts does not look for the read leases of others.
    ReadLeasesForgotten,
    /// The row locks that were taken in a copy end with its lease.
    LocalLocksDropped,
    /// The row locks in a copy count as held although the lease of their node was revoked.
    RevokedCopyKeepsLocks,
    /// A read lease ends while a commit without key checks is under way.
    UncheckedCommitNotAwaited,
    /// The tasks of a parallel join draw snapshots of their own.
    TaskDrawsSnapshot,
    /// A task that runs again sends the rows that the gateway has passed on already.
    TaskRepeatsRows,
    /// The rows of an exchange whose node is gone count as none.
    LostExchangeIgnored,
    /// Tasks read a table that their transaction has written.
    TaskMissesOwnWrites,
    /// SERIALIZABLE does not note what tasks read.
    TaskReadsNotNoted,
    /// A follower acknowledges entries before they are synced.
    AcknowledgedBeforeSync,
    /// Garbage collection removes versions that are hidden only above the safe point.
    CollectorPassesSafePoint,
    /// Written keys are collected, and forgotten, before the safe point has passed them.
    GarbageRipensEarly,
    /// A run of dead rows is deleted without a latch.
    DeadRunNotLatched,
    /// A concurrent index build writes entries that writers have changed since its snapshot.
    BackfillIgnoresChanges,
    /// A concurrent build does not compare a unique index with its table.
    UniqueBackfillNotCompared,
    /// The last page of bulk work counts as a short commit.
    BulkGivesWayToItself,
    /// A new leader collects only what it has written itself.
    NewLeaderForgetsGarbage,
    /// A range does not collect what the range that it has absorbed has written.
    MergeForgetsGarbage,
    /// An update deletes the chunks of a large value that it keeps.
    KeptChunksRemoved,
    /// A row with a new key refers to the chunks under its old one.
    MovedRowSharesChunks,
    /// A writer does not notice that a locked row has large values.
    LockedReferencesMissed,
    /// A writer does not notice that a row which it has inserted has large values.
    OwnReferencesMissed,
    /// The large values of a row that has changed before its lock are read at the statement's snapshot.
    ChunksOnlyAtSnapshot,
    /// A transaction's own row with a missing chunk counts as damage, although its lock may be lost.
    OwnRowProvesDamage,
    /// A patch is applied at a later entry than that at which it was read.
    PatchAppliedLate,
    /// A write does not reach the hot span of its key.
    HotSpanMissesWrite,
    /// A hot span serves a snapshot below its newest version.
    HotSpanTooYoung,
    /// A scan leaves the newer versions that it has passed out of its hot span.
    HotSpanOfOldSnapshot,
    /// A late version replaces a newer one in a hot span.
    HotSpanTakesOlderVersion,
    /// A hot span takes a version below a tombstone that it does not have.
    HotSpanIgnoresFloor,
    /// A range removes versions of a table above its own safe point, and notes none for the table.
    TableSafePointNotRaised,
    /// The safe points of tables do not pass to another range or replica.
    TableSafePointsLost,
    /// A snapshot of one database does not hold back that database.
    DatabaseHoldIgnored,
    /// A lock request with a limit goes on after it has locked enough rows.
    LockLimitIgnored,
    /// A repeated lock request with a limit leaves the locks of its first copy.
    RepeatedLimitKeepsLocks,
    /// A leader counts its own copy of an entry before it is synced.
    OwnCopyCountsBeforeSync,
    /// A sync is taken to cover what was written while it ran.
    SyncCoversLaterWrites,
    /// A snapshot is installed over the keys of a replica in another partition.
    OtherPartitionsIgnored,
    /// A restarted receiver of a snapshot goes on where the sender is, not at its own checkpoint.
    ResumeSkipsParts,
    /// A restart does not complete the installation of a snapshot.
    InstallNotResumed,
    /// A leader hands out reserved sequence values although the counter was written since.
    StaleReservationUsed,
    /// Unused sequence values go back although later ones are out.
    OvertakenValuesReturn,
    /// A statement goes on with sequence values that it has fetched before it waited for a lock.
    StaleValuesUsed,
    /// A replica resolves intents before it has written the earlier entries of its batch.
    ResolutionMissesBatch,
    /// A writing fragment writes a row that has changed since its snapshot.
    FragmentOverwritesChange,
    /// A repeated request of a writing fragment does not report the rows that its first copy has written.
    RepeatedFragmentSkipsRows,
    /// The recovery of a cluster drops the entries that a survivor has logged and not applied.
    RecoverySkipsLog,
    /// Only leaders retain the log for an absent voter.
    FollowerDropsRetainedLog,
    /// A node that has started retains no log until meta has told it the limits.
    RestartDropsRetainedLog,
    /// A voter on a live node counts for the majority, however far it lags.
    LaggingVoterCounts,
    /// A node is ready although a peer cannot reach it.
    ReadyWhileUnreachable,
    /// After the recovery of a cluster, replicas that lag can outvote the best one.
    RecoveryKeepsLaggards,
    /// The recovery of a cluster trusts the ids and counters of a replica that may lag.
    RecoveryReusesIds,
    /// A leader fills the full disks on which its majority rests.
    FullFollowersIgnored,
    /// A follower fills its disk although the others are a majority.
    FullFollowerGrows,
}

#[cfg(feature = "zoo")]
thread_local! {
    /// A simulation has one thread, and tests run several at once.
    static PLANTED: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
}

impl Bug {
    /// True if the code on this thread has the bug.
    #[inline]
    pub fn is_planted(self) -> bool {
        #[cfg(feature = "zoo")]
        return PLANTED.get() == Some(self);
        #[cfg(not(feature = "zoo"))]
        false
    }
}

/// Plants a bug in all code that runs on this thread from now on, or none.
#[cfg(feature = "zoo")]
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
}
