//! The statements that rules make of one.

use super::{Lower, Needed};
use crate::plan::expr::ColId;
use crate::plan::physical::{Node, Op};
use crate::plan::rel::{Rel, Told};
use types::SqlResult;

impl Lower<'_> {
    /// Statements that run one after the other. `shown` is the one whose rows are those of the whole.
    pub(super) fn steps(
        &mut self,
        steps: Vec<Rel>,
        shown: Option<usize>,
        told: Vec<Told>,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        // Nothing is written if the rule says NOTHING, and it is no query all the same.
        self.is_read_only = false;
        let mut lowered = Vec::with_capacity(steps.len());
        for (at, step) in steps.into_iter().enumerate() {
            // A step that writes returns no rows unless it is the one that is shown.
            let all: Needed = match step.writes() {
                true => Needed::new(),
                false => step.column_set(),
            };
            let needed = if shown == Some(at) { needed } else { &all };
            let node = self.rel(step, needed)?;
            lowered.push(match told.iter().find(|told| told.step == at) {
                Some(told) => {
                    let wanted: Vec<ColId> = told.columns.iter().map(|(id, _)| *id).collect();
                    self.arrange(node, &wanted)
                }
                None => node,
            });
        }
        let columns = shown.and_then(|at| lowered.get(at)).map(|node| node.columns.clone());
        let columns_of = |told: Told| {
            let columns = told.columns.into_iter().map(|(_, column)| column);
            (told.step, columns.collect())
        };
        let told = told.into_iter().map(columns_of).collect();
        let op = Op::Steps { steps: lowered, shown, told };
        Ok(self.node(op, columns.unwrap_or_default(), rows))
    }
}
