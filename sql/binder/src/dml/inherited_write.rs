//! Writes to several tables that hold the rows of one: triggers for the whole statement.

use super::result_relation::ResultRelation;
use crate::Binder;
use crate::query::BoundQuery;
use grammar::ast;
use plan::logical::{InheritedWrite, LogicalPlan, Target};
use plan::routes::PlaceInNamed;
use schema::descriptor::{Table, Trigger};
use types::SqlResult;

impl Binder<'_> {
    /// Puts the triggers of the named table for the statement around the writes to all tables.
    /// `assigned`: positions of the columns that UPDATE assigns to.
    pub(super) fn with_statement_triggers(
        &mut self,
        written: &ResultRelation,
        assigned: Option<Vec<usize>>,
        writes: BoundQuery,
    ) -> SqlResult<BoundQuery> {
        let fires = |trigger: &Trigger| !trigger.is_for_rows && written.has_verb_of(trigger);
        if !written.table.triggers.iter().any(fires) {
            return Ok(writes);
        }
        let mut target = self.bare_target(&written.table, Vec::new())?;

        keep_statement_triggers(&mut target);
        let rel = LogicalPlan::InheritedWrite(Box::new(InheritedWrite {
            target,
            input: writes.rel,
            assigned,
        }));
        Ok(BoundQuery { rel, ..writes })
    }

    /// Positions of the columns that SET names.
    pub(super) fn assigned_positions(
        &self,
        assignments: &[ast::Assignment],
        written: &ResultRelation,
    ) -> SqlResult<Vec<usize>> {
        let names = assignments.iter().flat_map(|assignment| match &assignment.target {
            ast::AssignmentTarget::ColumnName(name) => std::slice::from_ref(name),
            ast::AssignmentTarget::Tuple(names) => names.as_slice(),
        });
        names.map(|name| self.assigned_column(written, &name.column)).collect()
    }
}

/// Lets a write to one of the tables do what it has to as a part of the statement: triggers for the statement
/// are those of the named table, `root`, which may want to see the rows.
pub(super) fn be_part(target: &mut Target, root: &Table) {
    if let Some(triggers) = &mut target.triggers {
        // A statement fires these triggers once, on the table that it names.
        triggers.list.retain(|(trigger, _)| trigger.is_for_rows);
    }
    let sees_rows = |trigger: &Trigger| {
        !trigger.is_for_rows && (trigger.old_table.is_some() || trigger.new_table.is_some())
    };
    if root.triggers.iter().any(sees_rows) {
        target.seen_by = Some(PlaceInNamed::new(&target.table, root));
    }
}

/// Leaves a table whose rows lie in others only its triggers for the statement.
pub(super) fn keep_statement_triggers(target: &mut Target) {
    // Triggers for rows run with the tables that hold them.
    if let Some(triggers) = &mut target.triggers {
        triggers.list.retain(|(trigger, _)| !trigger.is_for_rows);
    }
}
