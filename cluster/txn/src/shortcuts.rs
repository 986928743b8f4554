//! Optimisations that a transaction can do without. **None of them changes an answer**, and tests turn them off to show it.

use crate::txn::Txn;

/// One of the coordinator or of the executor (`docs/design/queries.md#scan-methods`).
#[derive(Clone, Copy)]
pub enum Shortcut {
    LocalCall,
    ReadLease,
    OptimisticSnapshot,
    LockingRead,
    TableCache,
    TemporaryCopy,
    PointWrite,
    BlindWrite,
    LocalPage,
    BatchedSpans,
    ConcurrentSpans,
    Prefetch,
    RuntimeFilter,
    WritingFragment,
    OperatorReuse,
    DeletedSpans,
}

const NAMES: [(&str, Shortcut); 16] = [
    ("local_call", Shortcut::LocalCall),
    ("read_lease", Shortcut::ReadLease),
    ("optimistic_snapshot", Shortcut::OptimisticSnapshot),
    ("locking_read", Shortcut::LockingRead),
    ("table_cache", Shortcut::TableCache),
    ("temporary_copy", Shortcut::TemporaryCopy),
    ("point_write", Shortcut::PointWrite),
    ("blind_write", Shortcut::BlindWrite),
    ("local_page", Shortcut::LocalPage),
    ("batched_spans", Shortcut::BatchedSpans),
    ("concurrent_spans", Shortcut::ConcurrentSpans),
    ("prefetch", Shortcut::Prefetch),
    ("runtime_filter", Shortcut::RuntimeFilter),
    ("writing_fragment", Shortcut::WritingFragment),
    ("operator_reuse", Shortcut::OperatorReuse),
    ("deleted_spans", Shortcut::DeletedSpans),
];

/// A set of them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Shortcuts(u16);

impl Shortcuts {
    pub fn names() -> impl Iterator<Item = &'static str> {
        NAMES.iter().map(|(name, _)| *name)
    }

    /// Reads names that are separated by commas, or `all`.
    pub fn parse(list: &str) -> Option<Shortcuts> {
        let mut names = list.split(',').map(str::trim).filter(|name| !name.is_empty());
        names.try_fold(Shortcuts(0), |set, name| match name {
            "all" => Some(Shortcuts(u16::MAX)),
            _ => Some(set.with(NAMES.iter().find(|(known, _)| *known == name)?.1)),
        })
    }

    pub fn with(self, shortcut: Shortcut) -> Shortcuts {
        Shortcuts(self.0 | (1 << shortcut as u16))
    }
}

impl Txn {
    /// It does without exactly these from now on.
    pub fn disable_shortcuts(&mut self, disabled: Shortcuts) {
        self.disabled = disabled;
    }

    #[inline]
    pub fn allows(&self, shortcut: Shortcut) -> bool {
        self.disabled.0 & (1 << shortcut as u16) == 0
    }
}
