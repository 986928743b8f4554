//! Hidden columns that only index entries hold. A scan of rows finds NULL there, so their expressions take their place again.

use super::search::{SearchConditions, candidate};
use super::{NeededColumns, PhysicalPlanner, with_read};
use base::layout::PRIMARY_INDEX;
use plan::expr::parts::replace;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::Get;
use plan::physical::{IndexSearch, Op, PhysicalPlan, Scan};
use schema::Table;
use types::{SqlResult, oid};

/// The keys that a text search may hold in memory, however large a share of the table they are.
const TEXT_SEARCH_ROWS: usize = 1_000_000;

/// The unstored columns of a table, with their expressions over its stored ones.
#[derive(Default)]
pub(super) struct UnstoredColumns(Vec<(ColId, Expr)>);

impl UnstoredColumns {
    /// Those that a scan through this index has to compute.
    pub(super) fn of(get: &Get, index: u16, covering: bool) -> UnstoredColumns {
        let mut all = UnstoredColumns::default();
        if covering && index != PRIMARY_INDEX {
            return all;
        }
        let is_unstored = |id: ColId| get.table_column(id).is_some_and(|own| own.is_unstored);
        let plain = UnstoredColumns(
            get.computed.iter().filter(|(id, _)| is_unstored(*id)).cloned().collect(),
        );

        for (id, expr) in &plain.0 {
            // The expression of a partial index may fail for other rows.
            let partial = get.table_column(*id).filter(|own| own.is_partial);
            let holds = |index: u16| {
                get.table
                    .index(index)
                    .zip(partial)
                    .is_some_and(|(index, own)| index.has_column(own.id))
            };
            let guard = get.predicates.iter().chain(&get.unproven).find(|(own, _)| holds(*own));
            let value = match guard.filter(|_| get.lock.is_some() || !holds(index)) {
                Some((_, predicate)) => {
                    let whens = vec![(plain.expand(predicate.clone()), expr.clone())];
                    Expr::new(ExprKind::Case { whens, otherwise: None }, expr.ty)
                }
                None => expr.clone(),
            };
            all.0.push((*id, value));
        }
        all
    }

    pub(super) fn expand(&self, mut expr: Expr) -> Expr {
        if !self.0.is_empty() {
            replace(&mut expr, &|column| {
                self.0.iter().find(|(id, _)| *id == column).map(|(_, own)| own)
            });
        }
        expr
    }

    pub(super) fn expand_all(&self, exprs: Vec<Expr>) -> Vec<Expr> {
        exprs.into_iter().map(|expr| self.expand(expr)).collect()
    }

    /// Some columns, and those that they are computed from.
    pub(super) fn with_sources(&self, needed: &NeededColumns) -> NeededColumns {
        with_read(needed, self.0.iter().filter(|(id, _)| needed.contains(id)).map(|(_, own)| own))
    }

    pub(super) fn into_needed(mut self, needed: &NeededColumns) -> Vec<(ColId, Expr)> {
        self.0.retain(|(id, _)| needed.contains(id));
        self.0
    }
}

impl PhysicalPlanner<'_> {
    /// Puts a projection on a node that emits unstored columns and their sources. All columns keep their slots.
    pub(super) fn compute_unstored(
        &mut self,
        node: PhysicalPlan,
        unstored: &UnstoredColumns,
    ) -> SqlResult<PhysicalPlan> {
        let is_needed = match &node.op {
            Op::Scan(scan) => emits_placeholders(scan),
            _ => unstored.0.iter().any(|(id, _)| node.columns.contains(id)),
        };
        if !is_needed {
            return Ok(node);
        }

        let (columns, rows) = (node.columns.clone(), node.rows);
        let exprs =
            columns.iter().map(|id| unstored.expand(Expr::column(*id, self.ty(*id)))).collect();
        let exprs = self.exprs(exprs, &columns)?;
        Ok(self.node(Op::Project { input: Box::new(node), exprs }, columns, rows))
    }
}

/// True if a scan emits NULL for an unstored column. The projection right above it fills that slot.
pub(super) fn emits_placeholders(scan: &Scan) -> bool {
    let mut emitted = scan.emit.iter().filter_map(|slot| scan.columns.get(*slot));
    (scan.index == PRIMARY_INDEX || !scan.covering)
        && emitted
            .any(|own| scan.table.columns.get(own.position).is_some_and(|own| own.is_unstored))
}

/// The columns of an old row that a write has to read. It computes the others itself.
pub(super) fn stored_of<'a>(table: &'a Table, old: &'a [ColId]) -> impl Iterator<Item = ColId> {
    let is_stored = |at: usize| table.columns.get(at).is_none_or(|own| !own.is_unstored);
    (0..old.len()).filter(move |at| is_stored(*at)).map(|at| old[at])
}

/// True if a scan of rows has to parse their documents for a condition.
fn parses_documents(get: &Get, part: &Expr) -> bool {
    let is_unstored = |id| get.table_column(id).is_some_and(|own| own.is_unstored);
    part.any(&|own| own.ty.oid == oid::TSVECTOR && own.as_column().is_some_and(is_unstored))
}

/// A search for such conditions, which beats a scan even for common words.
pub(super) fn text_search(get: &Get, parts: &[Expr]) -> Option<SearchConditions> {
    if get.computed.is_empty() || !parts.iter().any(|part| parses_documents(get, part)) {
        return None;
    }
    Some(candidate(get, parts, &get.own_columns())?.0)
}

/// Keeps it from giving way to a scan when it runs.
pub(super) fn prefer_text_search(get: &Get, search: &mut IndexSearch) {
    if search.condition.iter().any(|part| parses_documents(get, part)) {
        search.rows_max = search.rows_max.map(|rows| rows.max(TEXT_SEARCH_ROWS));
    }
}
