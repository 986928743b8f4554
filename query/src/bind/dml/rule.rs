//! Rules: a statement on a relation that has some is rewritten to their actions (`fireRules`).
//!
//! ```text
//! ON INSERT TO t DO ALSO INSERT INTO log VALUES (new.a)       Steps ─┬─ Insert t ── rows
//!                                                                    └─ Insert log ── rows as `new`
//! ```
//!
//! Each action is bound over rows of its own, so what is volatile in the statement is computed again for it.

use super::doing::Doing;
use super::exception::Exception;
use super::rule_action::Acted;
use super::ruled::{
    Ruled, check_conflict, check_exception, check_in_with, exception, replaces, ruled,
};
use crate::bind::errors::infinite_recursion;
use crate::bind::query::BoundQuery;
use crate::bind::scope::{Item, Scope, ScopeColumn};
use crate::bind::{Binder, OutputColumn, Relation};
use crate::plan::expr::ColId;
use crate::plan::rel::{Rel, Told};
use catalog::{Rule, RuleEvent};
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// The statement as the rules of its target rewrite it; `None` when there are no such rules.
    pub(super) fn by_rules(
        &mut self,
        doing: Doing<'_>,
        outer: &Scope<'_>,
    ) -> SqlResult<Option<BoundQuery>> {
        let verb = doing.verb();
        let Some(name) = doing.target().filter(|_| !self.is_kept()) else { return Ok(None) };
        let Ok((relation, name)) = self.target_relation(name) else { return Ok(None) };

        let levels = self.ruled_levels(doing, relation, name)?;
        if levels.is_empty() {
            return Ok(None);
        }

        // An action that repeats the event on the same relation would be rewritten without end.
        let followed = self.followed.len();
        for Ruled { oid, name, .. } in &levels {
            if self.followed.contains(&(*oid, verb.event())) {
                return Err(infinite_recursion("rules", name));
            }
            self.followed.push((*oid, verb.event()));
        }
        let bound = self.follow(doing, &levels, outer);
        self.followed.truncate(followed);

        // Only a query of WITH is that deep.
        if self.depth > 1 && bound.is_ok() {
            check_in_with(&levels)?;
        }
        bound.map(Some)
    }

    /// The relations whose rules the statement follows, the one that it names first.
    fn ruled_levels(
        &mut self,
        doing: Doing<'_>,
        relation: Relation,
        name: String,
    ) -> SqlResult<Vec<Ruled>> {
        let verb = doing.verb();

        // A statement on a view follows its rules, and those of the relations below it.
        let mut levels: Vec<Ruled> = Vec::new();
        for (depth, relation) in self.way_down(relation, verb).into_iter().enumerate() {
            let name = (depth == 0).then(|| name.clone());
            let Some(mut ruled) = ruled(relation, name) else { continue };

            // ENABLE and DISABLE RULE, together with the session's replication role, decide which
            // count.
            ruled.rules.retain(|rule| self.context.catalog.follows_rules(rule.firing));
            check_conflict(doing, &ruled)?;
            let of_event = |rule: &&Rule| rule.event == verb.event();
            let rules: Vec<Rule> = ruled.rules.iter().filter(of_event).cloned().collect();
            let is_replaced = replaces(&rules);
            if !rules.is_empty() {
                levels.push(Ruled { rules, ..ruled });
            }

            // The statement does not reach what lies below.
            if is_replaced {
                break;
            }
        }
        Ok(levels)
    }

    /// The actions of all rules, and the statement itself unless one takes its place. `levels`: the relations
    /// with rules, the one that the statement names first.
    fn follow(
        &mut self,
        doing: Doing<'_>,
        levels: &[Ruled],
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let is_insert = matches!(doing, Doing::Insert(_));
        let (actions, excepted) = self.actions_of_all(doing, levels, outer)?;

        let Some(last) = levels.last() else { return Err(SqlError::internal("no rules")) };
        let is_replaced = replaces(&last.rules);

        // RETURNING needs an action that returns rows once a rule does the work.
        let returning = actions.iter().position(|action| action.returns);
        if doing.returning().is_some()
            && (is_replaced || !excepted.is_empty())
            && returning.is_none()
        {
            return Err(returns_nothing(doing.verb().event(), &last.name));
        }

        // The rule takes the place of the statement, which itself does nothing.
        if is_replaced {
            self.given = None;
            return self.replaced(doing, last, actions, returning);
        }

        let BoundQuery { rel, output } = self.itself(doing, excepted, outer)?;

        // Actions of UPDATE and DELETE still have to find the rows.
        let at = if is_insert { 0 } else { actions.len() };
        let told = told(&actions, usize::from(is_insert));
        let mut steps: Vec<Rel> = actions.into_iter().map(|action| action.bound.rel).collect();
        steps.insert(at, rel);
        Ok(BoundQuery { rel: Rel::Steps { steps, shown: Some(at), told }, output })
    }

    /// The statement itself, without the rows that rules take over.
    fn itself(
        &mut self,
        doing: Doing<'_>,
        excepted: Vec<Exception>,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        self.excepted = excepted;
        let own = match doing {
            Doing::Insert(insert) => self.insert_itself(insert, outer),
            Doing::Update(update) => self.update_itself(update, outer),
            Doing::Delete(delete) => self.delete_itself(delete, outer),
        };
        self.excepted.clear();
        own
    }

    /// The actions of all rules, and the conditions of rows that the statement leaves to them.
    fn actions_of_all(
        &mut self,
        doing: Doing<'_>,
        levels: &[Ruled],
        outer: &Scope<'_>,
    ) -> SqlResult<(Vec<Acted>, Vec<Exception>)> {
        let given = self.given.take();
        let is_insert = matches!(doing, Doing::Insert(_));
        let (mut actions, mut excepted): (Vec<Acted>, _) = (Vec::new(), Vec::new());
        for ruled in levels {
            let mut own = Vec::new();
            for rule in &ruled.rules {
                self.given.clone_from(&given);
                own.extend(self.actions_of(rule, doing, ruled, outer)?);

                // The statement leaves out the rows for which such a rule acts.
                if let Some(condition) = rule.condition.as_ref().filter(|_| rule.is_instead) {
                    check_exception(doing, ruled)?;
                    excepted.push(exception(condition, ruled));
                }
            }
            // INSERT comes first, and what it leads to before what stands above it.
            let at = if is_insert { 0 } else { actions.len() };
            actions.splice(at..at, own);
        }
        self.given = given;
        Ok((actions, excepted))
    }

    /// What is left of a statement whose place a rule takes.
    fn replaced(
        &mut self,
        doing: Doing<'_>,
        ruled: &Ruled,
        actions: Vec<Acted>,
        returning: Option<usize>,
    ) -> SqlResult<BoundQuery> {
        // The command tag counts the rows of the last action that does the same as the statement.
        let shown = returning.or_else(|| actions.iter().rposition(|action| action.is_like));
        let row = returning.and_then(|at| actions.get(at)).map(|a| a.bound.output.clone());
        let told = told(&actions, 0);
        let steps = actions.into_iter().map(|action| action.bound.rel).collect();
        let rel = Rel::Steps { steps, shown, told };
        let Some(row) = row else { return Ok(BoundQuery { rel, output: Vec::new() }) };

        // The action returns a row of the relation, of which the statement returns what it wants.
        let column = |((_, name), (id, output)): (&(u32, String), &(ColId, OutputColumn))| {
            ScopeColumn::new(name.clone(), *id, output.ty)
        };
        let columns = ruled.columns.iter().zip(&row).map(column).collect();
        let item = Item::new(ruled.name.clone(), columns);
        // Views above show it in their own way.
        let (rel, mut item) = match ruled.is_below {
            true => {
                let written = self.written_for(doing, ruled)?;
                self.through(&written, rel, item, false)?
            }
            false => (rel, item),
        };
        item.name = doing.alias().unwrap_or(item.name);
        let scope = self.write_scope(vec![item]);
        self.returning(rel, doing.returning(), &scope)
    }
}

/// The queries among actions, whose rows clients may see. `before`: how many steps come before the actions.
fn told(actions: &[Acted], before: usize) -> Vec<Told> {
    let is_query = |(_, action): &(usize, &Acted)| action.is_query;
    let queries = actions.iter().enumerate().filter(is_query);
    let told = queries
        .map(|(at, action)| Told { step: before + at, columns: action.bound.output.clone() });
    told.collect()
}

fn returns_nothing(event: RuleEvent, relation: &str) -> SqlError {
    let event = event.name();
    SqlError::not_supported(format!("cannot perform {event} RETURNING on relation \"{relation}\""))
        .with_hint(format!(
            "You need an unconditional ON {event} DO INSTEAD rule with a RETURNING clause."
        ))
}
