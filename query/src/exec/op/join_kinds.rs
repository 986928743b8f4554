//! Which rows the kinds of joins return.

use crate::plan::rel::JoinKind;

/// Whether left rows without a partner are left out.
pub(super) fn needs_partner(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Inner | JoinKind::Semi | JoinKind::Right)
}

/// Whether a join gives left rows alone.
pub(super) fn returns_left(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Semi | JoinKind::Anti)
}

/// Whether left rows without a partner come with NULLs on the right side.
pub(super) fn pads_left_rows(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Left | JoinKind::Full)
}

/// Whether right rows without a partner belong to the result.
pub(super) fn returns_right(kind: JoinKind) -> bool {
    matches!(kind, JoinKind::Full | JoinKind::Right)
}
