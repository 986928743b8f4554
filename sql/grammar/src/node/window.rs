//! What a window frame leaves out, kept behind PARTITION BY, and GROUP BY DISTINCT.

use super::prefixed;
use crate::parts::word_expr;
use sqlparser::ast::{Expr, GroupByWithModifier, Ident, WindowSpec};

/// Rows of a window frame that are left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    /// The current row.
    CurrentRow,
    /// The current row and its peers.
    Group,
    /// The current row's peers, not itself.
    Ties,
}

const EXCLUSIONS: &[(&str, Exclusion)] = &[
    ("CURRENT ROW", Exclusion::CurrentRow),
    ("GROUP", Exclusion::Group),
    ("TIES", Exclusion::Ties),
];
const EXCLUDE: &str = "EXCLUDE";

pub(crate) fn exclude(spec: &mut WindowSpec, exclusion: Exclusion) {
    let name = EXCLUSIONS.iter().find(|(_, known)| *known == exclusion);
    let name = name.map_or("", |(name, _)| *name);
    spec.partition_by.push(prefixed(Ident::new(EXCLUDE), word_expr(name)));
}

/// PARTITION BY of a window, and what its frame leaves out.
pub fn partition_of(spec: &WindowSpec) -> (&[Expr], Option<Exclusion>) {
    let all = spec.partition_by.as_slice();

    // `exclude` adds what is left out behind the real expressions.
    let Some((Expr::Prefixed { prefix, value }, partition)) = all.split_last() else {
        return (all, None);
    };
    let Expr::Identifier(what) = value.as_ref() else { return (all, None) };
    let exclusion = EXCLUSIONS.iter().find(|(name, _)| *name == what.value);
    match exclusion {
        Some((_, exclusion)) if prefix.value == EXCLUDE => (partition, Some(*exclusion)),
        _ => (all, None),
    }
}

/// GROUP BY DISTINCT: grouping sets that are there twice count once.
pub(crate) fn distinct_sets() -> GroupByWithModifier {
    GroupByWithModifier::Totals
}

/// Whether a modifier of GROUP BY is DISTINCT.
pub fn is_distinct_sets(modifier: &GroupByWithModifier) -> bool {
    *modifier == GroupByWithModifier::Totals
}
