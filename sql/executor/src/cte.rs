//! Rows of WITH queries, and of other parts of a plan that run once. They run as far as their readers get; all
//! of these see the same rows.

use crate::errors::ExecResult;
use crate::op::{Operator, build};
use crate::spill::Store;
use crate::state::{Cx, State};
use plan::batch::Batch;
use plan::physical::PhysicalPlan;
use std::sync::Arc;
use types::SqlError;

/// Whose rows they are.
#[derive(Clone, Copy)]
enum Source {
    /// A WITH query, by its number.
    Cte(usize),
    /// What is materialized, by the number of the operator.
    Node(usize),
}

/// A WITH query under way.
#[derive(Default)]
pub struct CteRows {
    rows: Store,
    /// What gives further rows; `None` once all are there.
    source: Option<(Arc<PhysicalPlan>, Box<dyn Operator>)>,
}

impl CteRows {
    /// A query that has not begun.
    pub fn begin(node: &Arc<PhysicalPlan>) -> CteRows {
        CteRows { rows: Store::default(), source: Some((node.clone(), build(node))) }
    }

    /// The batch at a place, or that there is none; `None` if it has to be made or read first.
    pub fn held(&self, at: usize) -> Option<Option<&Batch>> {
        let is_behind = at >= self.rows.len() && self.source.is_none();
        if is_behind { Some(None) } else { self.rows.held(at).map(Some) }
    }

    /// Holds these rows from now on, and gives back those that it had.
    pub fn exchange(&mut self, rows: &mut Store) {
        std::mem::swap(&mut self.rows, rows);
        self.source = None;
    }
}

impl State {
    fn shared(&mut self, source: Source) -> Option<&mut CteRows> {
        match source {
            Source::Cte(cte) => self.ctes.get_mut(&cte),
            Source::Node(id) => self.steady.get_mut(&id),
        }
    }
}

impl Cx<'_> {
    /// The batch of a WITH query at a place; `None` behind the last one.
    pub async fn cte_batch(&mut self, cte: usize, at: usize) -> ExecResult<Option<Batch>> {
        self.shared_batch(Source::Cte(cte), at).await
    }

    /// The batch at a place of what an operator materializes; `None` behind the last one.
    pub async fn steady_batch(
        &mut self,
        id: usize,
        input: &Arc<PhysicalPlan>,
        at: usize,
    ) -> ExecResult<Option<Batch>> {
        self.state.steady.entry(id).or_insert_with(|| CteRows::begin(input));

        // The memory stays in use when the plan around it has run and gives back its own.
        let before = self.state.lasting_mark();
        let batch = self.shared_batch(Source::Node(id), at).await;
        self.state.outlast(before);
        batch
    }

    async fn shared_batch(&mut self, source: Source, at: usize) -> ExecResult<Option<Batch>> {
        let missing = || SqlError::internal("a WITH query is read that does not run");
        loop {
            let found = self.state.shared(source).ok_or_else(missing)?;
            if at < found.rows.len() {
                return found.rows.get(at).await;
            }

            // The operator is taken out because it needs the whole run while it works.
            let Some((node, mut operator)) = found.source.take() else { return Ok(None) };

            // Only the outermost write counts in the command tag.
            let affected = self.state.affected;
            let batch = operator.next(&node, self).await?;
            self.state.affected = affected;

            // Without a batch the source stays away, and the next round ends the query.
            let Some(batch) = batch else { continue };

            // The rows are taken out too: `push` counts their memory in the state that holds them.
            let found = self.state.shared(source).ok_or_else(missing)?;
            let mut rows = std::mem::take(&mut found.rows);
            if batch.rows > 0 {
                rows.push(batch, self.state).await?;
            }

            let found = self.state.shared(source).ok_or_else(missing)?;
            *found = CteRows { rows, source: Some((node, operator)) };
        }
    }
}
