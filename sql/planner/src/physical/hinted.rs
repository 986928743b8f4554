//! Scans, joins and sorts of statements with hints or disabled methods. A disabled method is the last resort.

use super::access_path::AccessPath;
use super::goal::driven_fraction;
use super::nearest::{has_open_search, is_search};
use super::search::SearchConditions;
use super::skip_scan::scan_paths;
use super::{NeededColumns, PhysicalPlanner, bitmap, search};
use crate::hints::JoinOptions;
use crate::optimize::estimate;
use base::layout::PRIMARY_INDEX;
use plan::expr::Expr;
use plan::hints::Methods;
use plan::logical::{Get, JoinKind, LogicalPlan, SortKey};
use plan::physical::{Op, PhysicalPlan};
use plan::volatility::is_pure;

/// What a disabled method adds to the cost of a plan.
pub(super) const DISABLE_COST: f64 = 1e10;

type Access = (AccessPath, Option<SearchConditions>);

/// `is_ordered`: the path is read for its order.
pub(super) fn allows_path(get: &Get, path: &AccessPath, is_ordered: bool) -> bool {
    let keys = &path.found.spec;
    if keys.row.is_some() || keys.is_tid_range {
        get.allows(Methods::TID_SCAN)
    } else if path.index == PRIMARY_INDEX && keys.is_full() && path.skip.is_none() && !is_ordered {
        get.allows(Methods::SEQ_SCAN)
    } else {
        get.allows(Methods::INDEX_SCAN) && get.allows_index(path.index)
    }
}

pub(super) fn allows_access(get: &Get, (path, search): &Access) -> bool {
    if search.is_some() { get.allows(Methods::BITMAP_SCAN) } else { allows_path(get, path, false) }
}

/// The cheapest way to the rows that is not disabled.
pub(super) fn allowed_access(get: &Get, parts: &[Expr], read: &NeededColumns) -> Option<Access> {
    // To PostgreSQL a search for the nearest rows is an index scan, and that was allowed.
    let options = get.options.as_ref().filter(|_| !parts.iter().any(is_search))?;
    let mut paths = scan_paths(get, parts, read);
    paths.retain(|path| {
        let is_asked_for = options.indexes.is_some() || options.hint.is_some() && path.covering;
        is_asked_for || !path.found.used.is_empty() || get.predicate(path.index).is_some()
    });

    let mut searches = bitmap::candidates(get, parts, &paths);
    searches.extend(search::candidate(get, parts, &get.own_columns()).map(|found| found.0));
    let searches = searches.into_iter().map(Some).chain([None]);
    let all = paths
        .into_iter()
        .map(|path| (path, None))
        .chain(searches.map(|search| (AccessPath::whole_table(get), search)));

    let cost = |(path, search): &Access| search.as_ref().map_or(path.cost(), |own| own.cost);
    all.filter(|access| allows_access(get, access)).min_by(|a, b| cost(a).total_cmp(&cost(b)))
}

/// Tells the hint of a table that it is followed.
pub(super) fn note_scan(get: &Get) {
    if let Some(options) = &get.options
        && let Some(at) = options.hint
    {
        options.statement.hints[at].mark_used();
    }
}

/// Tells the hints of a join whether it follows them.
pub(super) fn note_join(options: JoinOptions<'_>, kind: JoinKind, node: &PhysicalPlan) {
    let method = match &node.op {
        Op::Filter { input, .. } | Op::Project { input, .. } => {
            return note_join(options, kind, input);
        }
        Op::HashJoin(join) if join.batch_keys.is_empty() => Methods::HASH_JOIN,
        Op::MergeJoin(_) => Methods::MERGE_JOIN,
        _ => Methods::NESTED_LOOP,
    };

    let has_sides =
        options.is_swapped != Some(true) || matches!(kind, JoinKind::Inner | JoinKind::Semi);
    let followed =
        [options.hint.filter(|_| options.allows(method)), options.leading.filter(|_| has_sides)];
    followed.into_iter().flatten().for_each(|hint| hint.mark_used());
}

impl<'a> PhysicalPlanner<'a> {
    pub(super) fn allows(&self, method: Methods) -> bool {
        self.options.is_none_or(|options| !options.disabled.has(method))
    }

    /// [`DISABLE_COST`], or nothing.
    pub(super) fn penalty(&self, method: Methods) -> f64 {
        if self.allows(method) { 0.0 } else { DISABLE_COST }
    }

    pub(super) fn join_options(&self, left: &LogicalPlan, right: &LogicalPlan) -> JoinOptions<'a> {
        self.options.map(|options| JoinOptions::of(options, left, right)).unwrap_or_default()
    }

    /// Whether the right side has to be probed, whatever that costs.
    pub(super) fn must_probe(&self, left: &LogicalPlan, right: &LogicalPlan) -> bool {
        let options = self.join_options(left, right);
        let is_only_way =
            !options.allows(Methods::HASH_JOIN) && !options.allows(Methods::MERGE_JOIN);
        is_only_way
            || matches!(right.below_filter().0, LogicalPlan::Get(get) if !get.allows(Methods::SEQ_SCAN) && self.needs_join_keys(get, right))
    }

    /// True if the table's own conditions lead to no allowed index.
    fn needs_join_keys(&self, get: &Get, rel: &LogicalPlan) -> bool {
        rel.below_filter().1.is_none() || self.cost(rel, &get.own_columns()) >= DISABLE_COST
    }

    /// The input of a sort, in the order of an index if that avoids a disabled method or costs less.
    pub(super) fn in_index_order(
        &self,
        input: LogicalPlan,
        keys: &[SortKey],
        needed: &NeededColumns,
    ) -> LogicalPlan {
        if self.options.is_none()
            || driven_fraction(&input).is_some()
            || has_open_search(&input)
            || !is_pure(&input)
        {
            return input;
        }

        let sorted = LogicalPlan::Sort { input: Box::new(input.clone()), keys: keys.to_vec() };
        match self.pipeline_for(&sorted, estimate(&input), needed) {
            Some((LogicalPlan::Sort { input, .. }, _)) => *input,
            _ => input,
        }
    }
}
