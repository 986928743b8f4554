//! The relations that MERGE can write to: tables, updatable views, and views with an INSTEAD OF trigger for each action.

use super::result_relation::{CommandType, ResultRelation};
use super::simple_view::simple_select;
use crate::Binder;
use grammar::ast::{self, MergeAction};
use plan::Relation;
use schema::View;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    pub(super) fn merge_target(&mut self, merge: &ast::Merge) -> SqlResult<ResultRelation> {
        let verbs: Vec<CommandType> = merge.clauses.iter().filter_map(verb_of).collect();
        let verb = verbs.first().copied().unwrap_or(CommandType::Delete);
        let (named, _) = self.target_relation(&merge.table.name)?;
        let view = if let Relation::View(view) = &named { Some(view.oid) } else { None };

        // Triggers and rules may change until a stored statement runs.
        if !self.is_kept() {
            for relation in self.way_down(named, verb) {
                self.check_merged(&relation, &verbs).map_err(without_rule_hint)?;
            }
        }

        // Any view will do for DO NOTHING.
        let written = self.written_to(&merge.table.name, verb, view.filter(|_| verbs.is_empty()));
        let written = ResultRelation { is_merge: true, ..written.map_err(without_rule_hint)? };
        self.note_merged(&written);
        Ok(written)
    }

    fn check_merged(&self, relation: &Relation, verbs: &[CommandType]) -> SqlResult<()> {
        let (name, rules) = match relation {
            Relation::Table(table) if table.materialized.is_some() => {
                return Err(cannot_merge(
                    &table.name,
                    "This operation is not supported for materialized views.",
                ));
            }
            Relation::Table(table) => (&table.name, &table.rules),
            Relation::View(view) => (&view.name, &view.rules),
            Relation::Sequence(_) => return Ok(()),
        };

        if rules.iter().any(|rule| self.context.catalog.follows_rules(rule.firing)) {
            return Err(cannot_merge(name, "MERGE is not supported for relations with rules."));
        }
        if let Relation::View(view) = relation { check_triggers(view, verbs) } else { Ok(()) }
    }
}

pub(super) fn verb_of(when: &ast::MergeClause) -> Option<CommandType> {
    match when.action {
        MergeAction::Insert(_) => Some(CommandType::Insert),
        MergeAction::Update(_) => Some(CommandType::Update),
        MergeAction::Delete => Some(CommandType::Delete),
        MergeAction::DoNothing => None,
    }
}

/// A view has INSTEAD OF triggers for all actions or for none.
fn check_triggers(view: &View, verbs: &[CommandType]) -> SqlResult<()> {
    let (with, without): (Vec<CommandType>, Vec<CommandType>) =
        verbs.iter().copied().partition(|verb| verb.is_done_by_triggers(view));
    let Some(verb) = without.first().filter(|_| !with.is_empty()) else { return Ok(()) };
    simple_select(view)?.map_err(|reason| verb.not_updatable(view, reason))?;

    Err(SqlError::not_supported(format!("cannot merge into view \"{}\"", view.name))
        .with_detail("MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.")
        .with_hint(
            "To enable merging into the view, either provide a full set of INSTEAD OF triggers or drop the \
             existing INSTEAD OF triggers.",
        ))
}

fn cannot_merge(relation: &str, detail: &str) -> SqlError {
    SqlError::not_supported(format!("cannot execute MERGE on relation \"{relation}\""))
        .with_detail(detail)
}

/// For a view that is not updatable, other statements also suggest a rule.
fn without_rule_hint(error: SqlError) -> SqlError {
    let hint =
        error.hint.as_deref().filter(|_| error.code == sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE);
    let Some((trigger, _)) = hint.and_then(|hint| hint.split_once(" or ")) else { return error };
    let hint = format!("{}.", trigger.replace(',', " using MERGE,"));
    error.with_hint(hint)
}
