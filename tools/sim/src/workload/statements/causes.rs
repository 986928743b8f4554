//! An error needs a cause. Splits, merges and moves are none, nor is the crash of one other node.

use super::Workload;
use crate::theme::{Theme, Themes};
use types::SqlError;

/// What could make the transaction of a session fail.
#[derive(Clone, Copy)]
pub(super) struct Causes {
    has_faults: bool,
    /// Transactions take conflicting locks in different orders, so PostgreSQL would have deadlocks too.
    pub(super) has_cycles: bool,
    /// The transaction is above READ COMMITTED.
    keeps_snapshot: bool,
}

impl Causes {
    /// For sessions outside of the workloads, which also run while the cluster forms.
    pub(super) const ANY: Causes =
        Causes { has_faults: true, has_cycles: true, keeps_snapshot: false };

    pub(super) fn of(themes: Themes, workload: Workload) -> Causes {
        let upgrades_locks = matches!(
            workload,
            Workload::References | Workload::Schema | Workload::Locks | Workload::Documents
        );
        Causes {
            has_faults: !themes.has(Theme::Faultless),
            has_cycles: upgrades_locks || themes.has(Theme::Ddl),
            keeps_snapshot: false,
        }
    }

    pub(super) fn note_statement(&mut self, text: &str) {
        self.keeps_snapshot |= text.contains("REPEATABLE READ") || text.contains("SERIALIZABLE");
    }

    pub(super) fn end_transaction(&mut self) {
        self.keeps_snapshot = false;
    }

    pub(super) fn explain(self, error: &SqlError) -> bool {
        match error.code.0 {
            "40P01" => self.has_faults || self.has_cycles,
            "40001" => self.has_faults || self.keeps_snapshot,
            "40003" | "57P03" => self.has_faults,
            _ => true,
        }
    }
}
