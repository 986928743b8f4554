//! Which hints apply to a table or a join.
//!
//! **Hints only choose among plans that are right anyway.** Each table carries the options of its statement, so estimates
//! and rewrites find them in any part of a plan.

use plan::CatalogView;
use plan::hints::{Hint, HintKind, JoinTree, Methods, PlanOptions};
use plan::logical::{Get, LogicalPlan, ScanOptions};
use plan::walk::{deep, each_rel};
use schema::descriptor::{Index, Table};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) type Aliases = BTreeSet<String>;

/// Gives all tables of a plan their options.
pub(crate) fn attach(rel: &mut LogicalPlan, options: &Arc<PlanOptions>, catalog: &dyn CatalogView) {
    each_rel(rel, &mut |rel| {
        if let LogicalPlan::Get(get) = rel {
            get.options = Some(Arc::new(scan_options(get, options, catalog)));
            if options.disabled.has(Methods::PARTITION_PRUNING) {
                get.partition.clear();
            }
        }
    });
}

fn scan_options(get: &Get, options: &Arc<PlanOptions>, catalog: &dyn CatalogView) -> ScanOptions {
    let mut own = ScanOptions {
        statement: options.clone(),
        hint: None,
        disabled: options.disabled,
        indexes: None,
    };
    for (at, hint) in options.hints.iter().enumerate() {
        let HintKind::Scan { table, allowed, indexes, is_regexp } = &hint.kind else { continue };
        if table != alias(get) {
            continue;
        }
        let is_meant = |name: &str| {
            indexes.iter().any(|wanted| match is_regexp {
                true => functions::regex_matches(name, wanted).unwrap_or(false),
                false => name == wanted,
            })
        };
        let named = get
            .table
            .indexes
            .iter()
            .filter(|index| is_named(&get.table, index, &is_meant, catalog));
        let named: Vec<u16> = named.map(|index| index.id).collect();

        // A hint must do no harm once its index is dropped.
        if indexes.is_empty() || !named.is_empty() {
            own.hint = Some(at);
            own.disabled = options.disabled.with(Methods::SCANS).without(*allowed);
            own.indexes = (!named.is_empty()).then_some(named);
        }
    }
    own
}

/// The index of a partition also has the names of its parents.
fn is_named(
    table: &Table,
    index: &Index,
    is_meant: &dyn Fn(&str) -> bool,
    catalog: &dyn CatalogView,
) -> bool {
    let parents = table.parents.iter().filter(|_| index.parent != 0);
    is_meant(&index.name)
        || parents.filter_map(|parent| catalog.table_by_oid(*parent)).any(|parent| {
            parent
                .indexes
                .iter()
                .any(|own| own.oid == index.parent && is_named(&parent, own, is_meant, catalog))
        })
}

pub(crate) fn first_table(rel: &LogicalPlan) -> Option<&Get> {
    if let LogicalPlan::Get(get) = rel {
        return Some(get);
    }
    let mut found = None;
    deep(|| rel.inputs(&mut |input| found = found.or_else(|| first_table(input))));
    found
}

/// The options of the statement to which these plans belong.
pub(crate) fn options_of<'a>(
    rels: impl IntoIterator<Item = &'a LogicalPlan>,
) -> Option<&'a Arc<PlanOptions>> {
    Some(&rels.into_iter().find_map(first_table)?.options.as_ref()?.statement)
}

fn alias(get: &Get) -> &str {
    get.parent_alias.as_ref().unwrap_or(&get.alias)
}

pub(crate) fn aliases(rel: &LogicalPlan) -> Aliases {
    let mut out = Aliases::new();
    rel.visit(&mut |rel| {
        out.extend(match rel {
            LogicalPlan::Get(get) => Some(alias(get).to_owned()),
            LogicalPlan::Function(scan) => Some(scan.alias.clone()),
            LogicalPlan::CteRef { name, .. } => Some(name.clone()),
            _ => None,
        })
    });
    out
}

/// The tree of the last Leading hint, and whether it chooses the outer sides.
pub(crate) fn leading(options: &PlanOptions) -> Option<(&Hint, &JoinTree, bool)> {
    options.hints.iter().rev().find_map(|hint| match &hint.kind {
        HintKind::Leading { tree, is_directed } => Some((hint, tree, *is_directed)),
        _ => None,
    })
}

/// Estimates multiply, and must stay finite.
const ROWS_MAX: f64 = 1e15;

/// The estimate for the join of exactly these tables, after a Rows hint.
pub(crate) fn corrected_rows(options: &PlanOptions, joined: &Aliases, rows: f64) -> f64 {
    for hint in options.hints.iter().rev() {
        if let HintKind::Rows { tables, factor, addend } = &hint.kind
            && tables.len() == joined.len()
            && tables.iter().all(|table| joined.contains(table))
        {
            hint.mark_used();
            return (rows * factor + addend).clamp(1.0, ROWS_MAX);
        }
    }
    rows
}

/// How two plans may be joined.
#[derive(Clone, Copy, Default)]
pub(crate) struct JoinOptions<'a> {
    disabled: Methods,
    pub(crate) hint: Option<&'a Hint>,
    /// Whether the right one has to be the outer side, if a hint chooses that.
    pub(crate) is_swapped: Option<bool>,
    /// The Leading hint whose last join this is.
    pub(crate) leading: Option<&'a Hint>,
}

impl<'a> JoinOptions<'a> {
    pub(crate) fn of(options: &'a PlanOptions, left: &LogicalPlan, right: &LogicalPlan) -> Self {
        // Rows of the catalog are made on demand, and only the usual joins tell which are needed.
        let mut is_virtual = false;
        for side in [left, right] {
            side.visit(&mut |rel| is_virtual |= matches!(rel, LogicalPlan::Rows(_)));
        }
        if is_virtual {
            return JoinOptions::default();
        }

        // A hint is about the join that brings its tables together.
        let (left, right) = (aliases(left), aliases(right));
        let both = &left | &right;
        let hints = options.hints.iter().filter_map(|hint| {
            let HintKind::Join { tables, allowed } = &hint.kind else { return None };
            let is_in = |side: &Aliases| tables.iter().all(|table| side.contains(table));
            (is_in(&both) && !is_in(&left) && !is_in(&right)).then_some((
                tables.len(),
                *allowed,
                hint,
            ))
        });
        let mut own = JoinOptions { disabled: options.disabled, ..JoinOptions::default() };
        if let Some((_, allowed, hint)) = hints.max_by_key(|found| found.0) {
            (own.disabled, own.hint) = (Methods::JOINS.without(allowed), Some(hint));
        }

        if let Some((hint, tree, is_directed)) = leading(options)
            && let Some((pair, is_swapped)) = find_pair(tree, &left, &right)
        {
            own.is_swapped = is_directed.then_some(is_swapped);
            own.leading = std::ptr::eq(pair, tree).then_some(hint);
        }
        own
    }

    pub(crate) fn allows(self, method: Methods) -> bool {
        !self.disabled.has(method) || self.disabled.with(Methods::JOINS) == self.disabled
    }
}

/// The pair that has these sides, and whether they are swapped there.
fn find_pair<'t>(
    tree: &'t JoinTree,
    left: &Aliases,
    right: &Aliases,
) -> Option<(&'t JoinTree, bool)> {
    let JoinTree::Pair(sides) = tree else { return None };
    let is_in =
        |at: usize, own: &Aliases| sides[at].tables().iter().all(|table| own.contains(*table));
    match (0..2).find(|at| is_in(*at, left) && is_in(1 - at, right)) {
        Some(at) => Some((tree, at == 1)),
        None => sides.iter().find_map(|side| find_pair(side, left, right)),
    }
}
