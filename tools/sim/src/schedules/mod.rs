//! Scripted schedules: each leads a calm cluster through the exact steps of one race that random faults seldom find.

mod abandoned;
mod advisory;
mod announcements;
mod bulk_writes;
mod cached_tables;
mod caches;
mod commits;
mod costs;
mod cron;
mod delegation;
mod disks;
mod failover;
mod failover_load;
mod forfeits;
mod garbage;
mod giving_way;
mod hot_spans;
mod index_builds;
mod intent_buffer;
mod interrupts;
mod joins;
mod key_checks;
mod large_values;
mod lasting_faults;
mod leader_draws;
mod leaders;
mod leadership;
mod leases;
mod lock_timeouts;
mod locks;
mod lost_locks;
mod nodes;
mod non_voters;
mod periods;
mod read_leases;
mod readers;
mod reads;
mod recoveries;
mod repairs;
mod restarts;
mod row_ids;
mod safe_points;
mod savepoints;
mod script;
mod sequences;
mod short_writes;
mod skip_locked;
mod snapshots;
mod span_sets;
mod span_transfers;
mod stalls;
mod standby;
mod syncs;
mod temporary_tables;
mod tickets;
mod transaction_ids;

pub use costs::CostScript;
pub use lasting_faults::{LastingFault, Role, run_lasting_fault};
pub use leadership::place_leaders;

use crate::scenario::Scenario;
use crate::theme::Theme;
use base::BoxFuture;
use base::zoo::Bug;
use script::{Script, Verdict};

/// One schedule.
pub struct Schedule {
    pub name: &'static str,
    /// The planted bug that it catches.
    pub bug: Option<Bug>,
    /// It only decides whether the nodes serve SQL, whose own requests would walk into traps.
    scenario: Scenario,
    theme: Theme,
    steps: fn(Script) -> BoxFuture<'static, Verdict>,
}

impl Schedule {
    /// Runs it; the seed only varies delays. The error names the broken promise. A step that cannot be taken panics.
    pub fn run(&self, seed: u64) -> Result<(), String> {
        Script::run(seed, (self.scenario, self.theme), self.steps)
    }
}

macro_rules! schedules {
    ($($scenario:ident, $theme:ident: [$($steps:path => $bug:expr,)*])*) => {
        &[$($(Schedule {
            name: stringify!($steps),
            bug: $bug,
            scenario: Scenario::$scenario,
            theme: Theme::$theme,
            steps: |script| Box::pin($steps(script)),
        },)*)*]
    };
}

/// All of them.
pub const SCHEDULES: &[Schedule] = schedules! {
    Schema, Plain: [
        periods::period_shrinks_under_a_reference => Some(Bug::PeriodOnlyKeyShared),
        periods::period_shrinks_under_a_block => None,
        periods::reference_to_a_shrinking_period => None,
        periods::periods_overlap_after_a_lost_lock => Some(Bug::PredicateLockNotChecked),
        periods::period_overlaps_a_prepared_one => Some(Bug::IntentsNotListed),
        lost_locks::rivals_win => Some(Bug::GapOfLockIgnored),
        lost_locks::each_lock_meets_each_rival => Some(Bug::GapOfLockIgnored),
        lost_locks::sharers_precede_a_stronger_lock => None,
        lost_locks::holder_has_written_nothing => None,
        lost_locks::parent_is_locked_behind_its_check => Some(Bug::GapOfKeyShareIgnored),
        lost_locks::lone_statement_loses_a_key_share => Some(Bug::GapOfKeyShareIgnored),
        lost_locks::one_of_two_leaders_dies => None,
        forfeits::evicted_lock_is_reported => Some(Bug::EvictionLeavesNoForfeit),
        forfeits::node_was_passed_over_by_an_earlier_leader => Some(Bug::PassedOverWithoutForfeit),
        forfeits::lost_key_share_becomes_stronger => Some(Bug::GapOfKeyShareIgnored),
        forfeits::all_replicas_restart => Some(Bug::ForfeitsNotStored),
        forfeits::row_goes_to_a_new_range => Some(Bug::SplitDropsForfeits),
        forfeits::range_of_the_row_is_absorbed => Some(Bug::MergeDropsForfeits),
        forfeits::release_arrives_after_the_next_lock => Some(Bug::LateReleaseObeyed),
        failover_load::crashes_fail_no_session => Some(Bug::LocksNotReclaimed),
        recoveries::counters_lag_behind_rows => Some(Bug::RecoveryReusesIds),
        cached_tables::holder_is_cut_off => Some(Bug::ExpiredCopyRead),
        cached_tables::holder_is_cut_off_from_the_writer => None,
        cached_tables::snapshot_older_than_the_copy => Some(Bug::YoungCopyRead),
        cached_tables::writer_older_than_the_lease => Some(Bug::ReadLeaseBesideWriter),
        cached_tables::prepared_writer => Some(Bug::ReadLeaseBesidePrepared),
        cached_tables::writer_has_restarted => Some(Bug::ReadLeasesForgotten),
        cached_tables::writers_wait_as_in_postgresql => Some(Bug::LocalLocksDropped),
        cached_tables::moved_lock_is_lost => Some(Bug::GapOfKeyShareIgnored),
        cached_tables::lock_in_a_revoked_copy => Some(Bug::RevokedCopyKeepsLocks),
        cached_tables::deadlock_over_a_lock_in_a_copy => Some(Bug::LocalLocksDropped),
        cached_tables::unchecked_commit_arrives_late => Some(Bug::UncheckedCommitNotAwaited),
        cached_tables::holder_stops_in_order => None,
        cached_tables::tables_are_chosen_by_their_use => None,
        interrupts::lone_writes => None,
        interrupts::delegated_writes => None,
        interrupts::commits => None,
        interrupts::prepared_transactions => Some(Bug::InterruptPassesGuard),
        interrupts::procedures => None,
        interrupts::definitions => None,
        interrupts::concurrent_indexes => None,
        interrupts::deferred_check_waits => None,
        interrupts::timeout_meets_a_sent_commit => None,
        interrupts::two_sessions_end_a_prepared_transaction => Some(Bug::PreparedEndsTwice),
        temporary_tables::commit_after_the_copy => Some(Bug::UnknownOutcomeNotAwaited),
        temporary_tables::commit_between_snapshot_and_copy => Some(Bug::UnknownOutcomeNotAwaited),
        temporary_tables::copies_outlive_their_leader => None,
        temporary_tables::dropped_tables_share_commits => None,
        temporary_tables::oids_run_out => None,
        temporary_tables::oids_are_reused => None,
        short_writes::row_changes_behind_its_entry => Some(Bug::StaleIndexEntryTrusted),
        short_writes::steady_sequence => None,
        sequences::one_round_trip_for_a_statement => None,
        sequences::leaders_change => Some(Bug::StaleReservationUsed),
        sequences::ascend_at_any_rate => Some(Bug::OvertakenValuesReturn),
        sequences::fetched_values_expire => Some(Bug::StaleValuesUsed),
        sequences::delegated_values => None,
        sequences::insert_pauses => None,
        reads::function_beside_transfers => Some(Bug::OptimisticRowsStreamed),
        reads::queries_beside_a_slow_commit => None,
        index_builds::shares_of_a_build => None,
        index_builds::sorting_node_dies => Some(Bug::LostPartEnds),
        index_builds::builder_dies_while_it_waits => Some(Bug::ResumedBuildSkipsDrain),
        index_builds::builder_dies_in_the_backfill => None,
        index_builds::builder_dies_in_the_backfill_of_an_expression => None,
        index_builds::builder_loses_its_lease_beside_writers => Some(Bug::BackfillOutlivesFence),
        index_builds::passing_duplicate => Some(Bug::UniqueBackfillNotCompared),
        index_builds::passing_duplicate_of_an_expression => Some(Bug::UniqueBackfillNotCompared),
        index_builds::lasting_duplicate => Some(Bug::UniqueBackfillNotCompared),
        index_builds::writers_behind_the_snapshot => Some(Bug::BackfillIgnoresChanges),
        index_builds::writers_behind_the_sort_of_an_expression => Some(Bug::BackfillIgnoresChanges),
        index_builds::orders_for_a_build => None,
        standby::readers_beside_replayed_ddl => Some(Bug::ReplayedDdlMissed),
        standby::promotion_beside_a_paused_step => None,
        standby::promotion_behind_the_primary => Some(Bug::PromotionKeepsOracle),
        standby::restore_behind_the_source => None,
        standby::two_histories_publish_at_once => None,
        standby::demotion_beside_crashes => None,
        transaction_ids::outcome_is_never_taken_back => None,
        transaction_ids::ids_count_transactions => None,
        transaction_ids::later_commit_of_a_dead_node_is_hidden => None,
        transaction_ids::nothing_commits_below_xmin => None,
        transaction_ids::status_spares_an_id_on_its_way => None,
        large_values::value_is_kept => Some(Bug::KeptChunksRemoved),
        large_values::deferred_value_is_kept => Some(Bug::KeptChunksRemoved),
        large_values::key_is_used_again => Some(Bug::MovedRowSharesChunks),
        large_values::stored_row_is_deleted => Some(Bug::LockedReferencesMissed),
        large_values::own_row_is_deleted => Some(Bug::OwnReferencesMissed),
        large_values::value_changes_before_the_lock => Some(Bug::ChunksOnlyAtSnapshot),
        large_values::value_is_replaced_after_a_lost_lock => Some(Bug::OwnRowProvesDamage),
        large_values::writer_waits_for_its_chunks => None,
        large_values::writer_waits_for_spilled_chunks => None,
        large_values::chunks_are_never_resolved => None,
        cron::each_minute_once_through_faults => None,
        cron::run_outlives_its_scheduler => None,
        nodes::panic_in_every_loop => None,
        nodes::late_registration => None,
        nodes::deadlock_across_nodes => None,
        advisory::turns_go_by_arrival => None,
        advisory::waiter_is_cut_off => None,
        key_checks::children_move_during_a_delete => Some(Bug::ReferencingNotPinned),
        bulk_writes::repeated_page => Some(Bug::RepeatedFragmentSkipsRows),
        bulk_writes::page_after_the_commit => None,
        bulk_writes::changed_rows => Some(Bug::FragmentOverwritesChange),
        bulk_writes::locked_row => None,
        bulk_writes::function_in_an_aborted_transaction => None,
        bulk_writes::undone_delete => None,
        delegation::crash_after_the_commit => Some(Bug::DelegatedRunsTwice),
        delegation::crash_after_the_commit_of_a_pipeline => Some(Bug::DelegatedRunsTwice),
        delegation::cut_off_before_the_commit => None,
        delegation::node_that_stops => None,
        delegation::handler_around_a_session_lock => Some(Bug::DeclineIsCaught),
        delegation::values_ascend_in_lock_order => None,
        delegation::quiet_row_in_a_busy_range => None,
        delegation::timeout_of_a_declined_statement => None,
        delegation::transaction_timeout_in_a_shadow => None,
        delegation::routes_follow_tenants_and_leaders => None,
        joins::commit_behind_the_snapshot => Some(Bug::TaskDrawsSnapshot),
        joins::own_writes => Some(Bug::TaskMissesOwnWrites),
        joins::write_skew => Some(Bug::TaskReadsNotNoted),
        joins::restart_between_pages => Some(Bug::TaskRepeatsRows),
        joins::restart_between_pages => Some(Bug::LostExchangeIgnored),
        joins::faults_at_each_moment => None,
        joins::abandoned_joins_end => None,
        readers::swap_behind_a_reader => Some(Bug::ReadersNotAwaited),
        readers::swap_during_a_pause => Some(Bug::LostPinIgnored),
        readers::new_column_during_a_draw => Some(Bug::OutdatedDefinitionRead),
        readers::storage_behind_a_snapshot => Some(Bug::YoungStorageRead),
        readers::rewrite_behind_a_serializable_read => Some(Bug::AbandonedReadsPass),
        readers::truncate_after_a_pause => Some(Bug::LostPinIgnored),
        readers::fence_steps_back => None,
        readers::binding_waits_for_ddl => None,
        readers::users_are_awaited => None,
        readers::queries_pass_a_concurrent_detach => None,
        leases::rewrite_during_a_draw => Some(Bug::SettledBeforeDraw),
        leases::rewrite_during_a_draw => Some(Bug::StalePlanReads),
        leases::unlogged_fence_during_a_pause => Some(Bug::UnloggedFencesLost),
        leases::withdrawn_fence_wakes_its_waiter => None,
        leases::fences_are_given_up_in_order => None,
        leases::ddl_after_losing_its_anchor => None,
        leases::stopped_node_is_not_awaited => None,
        leases::ddl_after_losing_its_fence => Some(Bug::FenceNotChecked),
    ]
    Mixed, Spills: [
        key_checks::delete_before_many_checks_are_read => Some(Bug::UnlistedChecksIgnored),
    ]
    Mixed, Placement: [
        restarts::log_outlives_a_restart => Some(Bug::RestartDropsRetainedLog),
        restarts::log_outlives_a_start_of_all => None,
    ]
    Mixed, Garbage: [
        garbage::snapshot_between_two_writes => Some(Bug::CollectorPassesSafePoint),
        garbage::snapshot_between_two_writes => Some(Bug::GarbageRipensEarly),
        garbage::transfer => Some(Bug::NewLeaderForgetsGarbage),
        garbage::merge => Some(Bug::MergeForgetsGarbage),
        garbage::split_and_crash => None,
        garbage::inserts_among_dead_rows => Some(Bug::DeadRunNotLatched),
    ]
    Schema, Garbage: [
        safe_points::snapshot_holds_its_own_database => Some(Bug::DatabaseHoldIgnored),
    ]
    Mixed, Plain: [
        safe_points::all_replicas_restart => Some(Bug::TableSafePointNotRaised),
        safe_points::split => Some(Bug::TableSafePointsLost),
        safe_points::merge => Some(Bug::TableSafePointsLost),
        safe_points::new_replica_leads => Some(Bug::TableSafePointsLost),
        safe_points::span_transfer => Some(Bug::TableSafePointsLost),
        recoveries::commit_only_in_the_log => Some(Bug::RecoverySkipsLog),
        recoveries::two_replicas_lag => Some(Bug::RecoveryKeepsLaggards),
        recoveries::meta_lags => Some(Bug::RecoveryReusesIds),
        recoveries::merge_with_a_lost_range => None,
        recoveries::frozen_range_is_named => None,
        read_leases::holder_is_cut_off => Some(Bug::CommitPassesHolder),
        read_leases::holder_is_paused => Some(Bug::ReadLeaseNeverExpires),
        read_leases::holder_stops_in_order => None,
        read_leases::holder_is_slow => None,
        read_leases::write_is_not_applied => Some(Bug::HolderIgnoresEntries),
        read_leases::split_is_not_applied => Some(Bug::HolderIgnoresTriggers),
        read_leases::new_holder_lacks_a_commit => Some(Bug::LeaseLacksEntries),
        read_leases::transfer_without_the_holder => None,
        read_leases::successor_without_the_holder => Some(Bug::TransferKeepsLeases),
        read_leases::closing_beside_a_write => Some(Bug::ClosedAboveWrite),
        read_leases::commit_arrives_below_a_read => Some(Bug::WriteBelowClosed),
        recoveries::outdated_replica_fills_in => None,
        disks::leader_fills_up => None,
        disks::majority_fills_up => Some(Bug::FullFollowersIgnored),
        disks::follower_fills_up => Some(Bug::FullFollowerGrows),
        disks::full_follower_is_awaited => None,
        disks::leader_stalls => None,
        disks::follower_lags_in_applying => None,
        caches::row_changes_under_another_leader => Some(Bug::RowOutlivesWrite),
        caches::row_goes_while_its_replica_is_away => Some(Bug::RowOutlivesClear),
        caches::intent_after_its_absence => Some(Bug::AbsenceOutlivesIntent),
        caches::write_into_a_page => Some(Bug::PageOutlivesWrite),
        caches::reader_older_than_a_write => Some(Bug::StaleEntryCached),
        caches::reader_older_than_a_write => Some(Bug::YoungEntryRead),
        hot_spans::write_after_the_copy => Some(Bug::HotSpanMissesWrite),
        hot_spans::write_after_the_copy => Some(Bug::HotSpanTooYoung),
        hot_spans::old_reader_behind_a_dead_span => Some(Bug::DeadSpanTooYoung),
        hot_spans::write_before_the_copy => Some(Bug::HotSpanOfOldSnapshot),
        hot_spans::versions_out_of_order => Some(Bug::HotSpanTakesOlderVersion),
        hot_spans::versions_out_of_order => Some(Bug::HotSpanIgnoresFloor),
        caches::local_calls => None,
        tickets::commit_after_the_fence => Some(Bug::FencedTicketCommits),
        tickets::coordinator_dies_while_staging => Some(Bug::ClaimedTicketFenced),
        tickets::receipts_outlive_records_and_ranges => Some(Bug::ReceiptLostWithRecord),
        tickets::answer_of_a_moved_record_is_lost => Some(Bug::MovedRecordForgotten),
        tickets::only_a_held_ticket_lasts => Some(Bug::ExpiredTicketUnused),
        reads::newer_version_in_the_second_range => Some(Bug::NewerVersionPassed),
        reads::parallel_scan_after_a_merge => Some(Bug::PiecesOverlap),
        reads::acknowledged_but_staging => Some(Bug::NewerIntentPassed),
        reads::commit_between_two_reads => Some(Bug::SnapshotAdvancesUnchecked),
        reads::delete_collected_between_two_reads => None,
        nodes::start_through_an_outage => None,
        leases::commit_after_revocation => Some(Bug::DeadlineIgnored),
        leases::commit_after_revocation => Some(Bug::EarlyRevocation),
        leases::commit_beside_the_return_of_its_lease => Some(Bug::LeaseReturnedEarly),
        leases::commit_after_its_caller_left => Some(Bug::UnknownOutcomeNotAwaited),
        leases::read_with_a_distant_quorum => None,
        nodes::election_after_a_missed_split => None,
        leases::read_at_a_deposed_leader => Some(Bug::LeaderLeaseIgnored),
        leader_draws::snapshot_before_the_commit => Some(Bug::CommitAtPrefetchedDraw),
        leader_draws::retry_at_another_leader => Some(Bug::RetryNotRecognised),
        leader_draws::retry_after_a_split => None,
        leader_draws::leader_without_the_oracle => None,
        abandoned::commit_during_a_collection => None,
        leaders::commit_across_a_transfer => Some(Bug::NewLeaderForgetsReads),
        leaders::step_that_removes_the_leader => None,
        leases::leader_without_a_successor_stays => None,
        leaders::removal_of_the_leader_beside_a_split => None,
        leaders::commit_across_a_merge => Some(Bug::MergeForgetsReads),
        leaders::transfer_after_a_failed_one => Some(Bug::StaleLocksInherited),
        leaders::merge_with_a_lagging_replica => Some(Bug::MergeDoesNotWait),
        non_voters::merge_with_a_lagging_non_voter => Some(Bug::MergeDoesNotWait),
        non_voters::non_voter_outlasts_changes => None,
        non_voters::non_voter_makes_no_majority => None,
        non_voters::recovery_keeps_a_non_voter => None,
        non_voters::recovery_from_a_non_voter => None,
        leaders::commit_to_a_frozen_range => Some(Bug::FrozenRangeServes),
        leaders::hot_row_beside_merges => Some(Bug::MergeRefusesCommits),
        span_sets::removal_around_a_gap => Some(Bug::GapsCleared),
        span_sets::snapshot_around_a_gap => Some(Bug::GapsCleared),
        span_sets::snapshot_after_a_missed_merge => Some(Bug::InnerMergeMissed),
        span_sets::two_ranges_want_a_third => Some(Bug::RivalMergeThaws),
        span_sets::split_is_repeated_after_a_merge => Some(Bug::SplitReusesRangeId),
        span_sets::transactions_beside_regrouping => None,
        span_sets::an_operators_bound_stays => None,
        span_sets::thousands_of_spans => None,
        span_transfers::occupied_spans_stay => Some(Bug::TransferIgnoresRows),
        span_transfers::write_below_a_read_of_the_donor => Some(Bug::TransferForgetsReads),
        span_transfers::stale_replica_of_the_donor => Some(Bug::VacancyNotConfirmed),
        span_transfers::leaders_die_at_every_step => Some(Bug::TransferNotResumed),
        span_transfers::snapshot_below_the_donors_safe_point => None,
        span_transfers::two_ranges_want_the_same_keys => None,
        announcements::recovery_at_a_new_leader => Some(Bug::ReplacedIntentLeavesNoEvidence),
        announcements::recovery_after_a_split => Some(Bug::ReplacedIntentLeavesNoEvidence),
        announcements::recovery_after_a_merge => Some(Bug::ReplacedIntentLeavesNoEvidence),
        announcements::recovery_after_a_collection => Some(Bug::ReplacedIntentLeavesNoEvidence),
        announcements::feed_of_replaced_intents => Some(Bug::ReplacedIntentLeavesNoVersion),
        announcements::late_prewrite_after_a_replacement => Some(Bug::LatePrewriteIgnoresEvidence),
        announcements::nobody_waits_for_the_cleanup => None,
        intent_buffer::all_replicas_lose_power => Some(Bug::IntentJournalNotReplayed),
        intent_buffer::a_spill_ends_the_buffers => Some(Bug::IntentsNotWrittenBack),
        intent_buffer::a_range_splits => Some(Bug::BufferedIntentsNotScanned),
        intent_buffer::feed_of_buffered_intents => Some(Bug::BufferedIntentsNotScanned),
        syncs::follower_loses_power => Some(Bug::AcknowledgedBeforeSync),
        syncs::follower_loses_power => Some(Bug::SyncCoversLaterWrites),
        syncs::leader_loses_power => Some(Bug::OwnCopyCountsBeforeSync),
        syncs::leader_with_a_hanging_disk => None,
        syncs::snapshot_before_the_split_of_another_partition => Some(Bug::OtherPartitionsIgnored),
        syncs::messages_of_a_commit => None,
        bulk_writes::values_are_logged_once => None,
        bulk_writes::follower_catches_up => Some(Bug::ResolutionMissesBatch),
        stalls::transfers => None,
        stalls::splits => None,
        stalls::rolling_restart => None,
        repairs::each_node_loses_other_rows => None,
        repairs::power_fails_during_repairs => None,
        repairs::logs_are_written_anew => None,
        repairs::the_last_copy_stays => None,
        repairs::the_only_good_copy_lags => None,
        repairs::only_the_damaged_node_may_stop => None,
        repairs::meta_loses_its_state => None,
        repairs::damaged_nodes_start_together => None,
        repairs::replica_differs_from_the_majority => None,
        repairs::all_replicas_differ => None,
        restarts::log_outlives_its_leader => Some(Bug::FollowerDropsRetainedLog),
        restarts::log_is_given_up_after_the_repair_delay => None,
        restarts::log_is_given_up_beyond_its_budget => None,
        row_ids::sessions_fetch_together => None,
        row_ids::fetch_without_an_answer => None,
        snapshots::connection_breaks => None,
        snapshots::power_fails_during_the_transfer => Some(Bug::ResumeSkipsParts),
        snapshots::power_fails_during_the_installation => Some(Bug::InstallNotResumed),
        snapshots::disk_fills_during_the_installation => None,
        snapshots::sender_fails => None,
        restarts::node_that_nobody_reaches => Some(Bug::LaggingVoterCounts),
        restarts::node_that_a_follower_cannot_reach => Some(Bug::ReadyWhileUnreachable),
        commits::crash_during_cleanup => Some(Bug::ResolveBeforeRecord),
        commits::decision_after_the_record_is_forgotten => Some(Bug::ForgottenMeansAborted),
        commits::read_below_the_safe_point => Some(Bug::SafePointIgnored),
        commits::write_after_a_collected_delete => None,
        commits::serializable_beside_a_reader => None,
        giving_way::loader_meets_one_short_commit => Some(Bug::BulkGivesWayToItself),
        index_builds::load_without_an_answer => Some(Bug::LoadIgnoresVersions),
        index_builds::feed_beside_a_load => Some(Bug::JournalMissesLoad),
        commits::load_through_an_outage => None,
        key_checks::children_share_syncs => Some(Bug::ChecksNotShared),
        key_checks::children_share_syncs_across_ranges => Some(Bug::ChecksNotShared),
        key_checks::younger_parent => None,
        key_checks::younger_parent_across_ranges => None,
        key_checks::delete_at_a_new_leader => Some(Bug::NewLeaderForgetsChecks),
        key_checks::delete_after_a_split => Some(Bug::NewLeaderForgetsChecks),
        key_checks::delete_after_a_merge => Some(Bug::MergeForgetsChecks),
        key_checks::delete_beside_a_running_check => Some(Bug::RunningCheckIgnored),
        key_checks::checks_outlive_their_coordinator => Some(Bug::RecoveryMissesChecks),
        savepoints::spill_after_its_rollback => Some(Bug::SpillAfterRollback),
        savepoints::spill_after_a_rollback_at_another_leader => Some(Bug::NewLeaderForgetsRollbacks),
        savepoints::rollback_after_later_writes => Some(Bug::LateRollbackUndoes),
        savepoints::failed_spill => Some(Bug::RollbackDropsBatch),
        savepoints::readers_keep_their_view => Some(Bug::OwnLaterIntentsRead),
        savepoints::locks_go_back_after_a_split_and_a_crash => None,
        savepoints::two_new_leaders_of_meta => Some(Bug::RunningTxnExpires),
        locks::ascending_order_beside_a_spill => Some(Bug::LocksAheadOfIntent),
        lock_timeouts::each_row_has_its_timeout => None,
        lock_timeouts::each_intent_has_its_timeout => None,
        lock_timeouts::each_key_of_a_spill_has_its_timeout => None,
        lock_timeouts::each_holder_has_its_timeout => None,
        lock_timeouts::passing_sharers_prolong_no_wait => None,
        skip_locked::first_free_row => Some(Bug::LockLimitIgnored),
        skip_locked::retry_finds_another_row => Some(Bug::RepeatedLimitKeepsLocks),
        locks::wait_for_an_unresolved_row => None,
        locks::deadlock_after_a_long_wait => None,
        locks::ascending_order_across_ranges => None,
        locks::delete_of_a_spilled_parent => Some(Bug::OwnIntentIsAnyLock),
        locks::lost_lock_beside_a_sharer => None,
        locks::two_lost_locks => None,
        locks::many_share_large_intents => None,
        failover::wait_ends_with_its_leader => Some(Bug::WaitsOutliveLeader),
        failover::refused_commit_stays_refused => Some(Bug::BarredCommitApplies),
        failover::retry_finds_its_lock_released => None,
        failover::retry_finds_its_locks_in_two_ranges => None,
        failover::locks_outlive_their_leaders => Some(Bug::LocksNotReclaimed),
        failover::waiters_stay_behind_the_holder => Some(Bug::LocksNotReclaimed),
        failover::leaders_have_just_restarted => Some(Bug::NodesUnknownAtReclaim),
        failover::retry_releases_reclaimed_locks => None,
        failover::grant_arrives_after_the_report => Some(Bug::LateGrantAccepted),
        failover::lock_was_passed_before_the_crash => Some(Bug::ForfeitedLockReclaimed),
        failover::long_wait_through_two_crashes => None,
        failover::crash_after_a_failed_transfer => None,
        failover::crash_after_a_transfer => None,
        failover::latest_grant_counts => None,
        failover::silent_node_is_passed_over => None,
        failover::heir_commits_behind_a_lost_proposal => None,
        failover::heir_reads_behind_a_lost_proposal => None,
        failover::proposal_is_lost_for_good => Some(Bug::LockedRowsNotChecked),
        failover::proposer_dies_with_its_leader => Some(Bug::ProposalLeavesItsNode),
        locks::shared_intent_outlives_leader_and_coordinator => None,
    ]
};
