//! Tells which plans cannot put their snapshot off until their first read (`docs/design/transactions.md#reads`).

use catalog::TableKind;
use functions::Volatility;
use plan::logical::FunctionSource;
use plan::physical::{Awaited, Op, PhysicalPlan, Scan};
use plan::{HostFunction, Plan};

/// What a plan does that makes the moment of its snapshot visible.
#[derive(Clone, Copy, Default)]
pub(crate) struct SnapshotTiming {
    /// It calls a function that may wait, or let others commit.
    pub(super) calls_waiting: bool,
    /// It writes or locks rows, so it may wait for them or fire triggers.
    locks: bool,
    /// It reads at its snapshot, itself or by a STABLE function.
    reads: bool,
    /// It searches for rows to lock.
    searches: bool,
    writes_aside: bool,
}

impl SnapshotTiming {
    pub(super) fn of(plan: &Plan, locks: bool) -> SnapshotTiming {
        let mut timing =
            SnapshotTiming { locks, writes_aside: plan.writes_aside, ..Default::default() };
        if plan.is_read_only && plan.pace.is_empty() {
            return timing;
        }

        timing.note_operators(&plan.root);
        for awaited in &plan.awaited {
            match awaited {
                Awaited::Call(function) => timing.note_call(function),
                Awaited::Query(sub) => timing.note_operators(&sub.node),
            }
        }
        timing
    }

    /// True if the snapshot may be read after a wait: by the plan, or by the callers that share it.
    pub(crate) fn draws_first(self, is_shared: bool) -> bool {
        self.calls_waiting && (self.reads || self.searches || is_shared)
            || self.locks && (self.reads || self.searches && self.writes_aside)
    }

    fn note_operators(&mut self, root: &PhysicalPlan) {
        for node in root.descendants() {
            match &node.op {
                Op::Scan(scan) => self.note_scan(scan),
                Op::LookupJoin(join) => self.note_scan(&join.right),
                Op::Function { source: FunctionSource::Host(function), .. } => {
                    self.note_call(function)
                }
                Op::ProjectSet { calls, .. } => {
                    for (source, _) in calls {
                        if let FunctionSource::Host(function) = source {
                            self.note_call(function);
                        }
                    }
                }
                _ => {}
            }
        }
    }

    fn note_scan(&mut self, scan: &Scan) {
        // Nobody else writes a temporary table.
        if scan.table.kind != TableKind::Temporary {
            self.reads |= scan.lock.is_none();
            self.searches |= !scan.keys.is_point();
        }
    }

    fn note_call(&mut self, function: &HostFunction) {
        let is_volatile = function.volatility == Volatility::Volatile;
        if function.code.is_some() {
            self.calls_waiting |= is_volatile;
            self.reads |= function.reads_as_caller();
        } else {
            let waiting = ["pg_sleep", "pg_advisory_lock", "pg_advisory_xact_lock", "dblink"];
            self.calls_waiting |= waiting.iter().any(|name| function.name.starts_with(name))
                || crate::routine::undo::writes(function);
        }
    }
}
