//! Rules: a statement on a relation that has some is rewritten to their actions (`fireRules`).
//!
//! ```text
//! ON INSERT TO t DO ALSO INSERT INTO log VALUES (new.a)       Steps ─┬─ Insert t ── rows
//!                                                                    └─ Insert log ── rows as `new`
//! ```
//!
//! Each action is bound over rows of its own, so what is volatile in the statement is computed again for it.

use super::new_rule::reads_row;
use super::result_relation::ResultRelation;
use super::returning::RowImage;
use super::rule_rows::{RuleRows, seen_as};
use super::settings_rules::settings_rules;
use super::statement::DmlStatement;
use super::through::spell_out;
use crate::Binder;
use crate::columns::{numbered_in_table, numbered_in_view};
use crate::errors::infinite_recursion;
use crate::query::{BoundQuery, with_columns};
use crate::scope::{Item, Scope, ScopeColumn};
use grammar::ast::{Dml, Returning, SetExpr, Span, Statement};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, RuleQuery};
use plan::{OutputColumn, Relation};
use schema::{Condition, Oid, PG_CATALOG, Rule, RuleEvent};
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// The statement as the rules of its target rewrite it; `None` when there are no such rules.
    pub(super) fn by_rules(
        &mut self,
        dml: DmlStatement<'_>,
        outer: &Scope<'_>,
    ) -> SqlResult<Option<BoundQuery>> {
        let verb = dml.verb();
        if self.is_kept() {
            return Ok(None);
        }
        let Ok((relation, name)) = self.target_relation(dml.target()) else { return Ok(None) };

        let levels = self.ruled_levels(dml, relation, name)?;
        if levels.is_empty() {
            return Ok(None);
        }

        // An action that repeats the event on the same relation would be rewritten without end.
        let followed = self.followed.len();
        for RelationRules { oid, name, .. } in &levels {
            if self.followed.contains(&(*oid, verb.event())) {
                return Err(infinite_recursion("rules", name));
            }
            self.followed.push((*oid, verb.event()));
        }
        let bound = self.follow(dml, &levels, outer);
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
        dml: DmlStatement<'_>,
        relation: Relation,
        name: String,
    ) -> SqlResult<Vec<RelationRules>> {
        let verb = dml.verb();

        // A statement on a view follows its rules, and those of the relations below it.
        let mut levels: Vec<RelationRules> = Vec::new();
        for (depth, relation) in self.way_down(relation, verb).into_iter().enumerate() {
            let name = (depth == 0).then(|| name.clone());
            let Some(mut ruled) = ruled(relation, name) else { continue };

            // ENABLE and DISABLE RULE, together with the session's replication role, decide which
            // count.
            ruled.rules.retain(|rule| self.context.catalog.follows_rules(rule.firing));
            check_conflict(dml, &ruled)?;
            let of_event = |rule: &&Rule| rule.event == verb.event();
            let rules: Vec<Rule> = ruled.rules.iter().filter(of_event).cloned().collect();
            let is_replaced = replaces(&rules);
            if !rules.is_empty() {
                levels.push(RelationRules { rules, ..ruled });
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
        dml: DmlStatement<'_>,
        levels: &[RelationRules],
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let is_insert = matches!(dml, DmlStatement::Insert(_));
        let (actions, excepted) = self.actions_of_all(dml, levels, outer)?;

        let Some(last) = levels.last() else { return Err(SqlError::internal("no rules")) };
        let is_replaced = replaces(&last.rules);

        // RETURNING needs an action that returns rows once a rule does the work.
        let returning = actions.iter().position(|action| action.returns);
        if dml.returning().is_some() && (is_replaced || !excepted.is_empty()) && returning.is_none()
        {
            return Err(returns_nothing(dml.verb().event(), &last.name));
        }

        // The rule takes the place of the statement, which itself does nothing.
        if is_replaced {
            self.given = None;
            return self.replaced(dml, last, actions, returning);
        }

        let BoundQuery { rel, output } = self.itself(dml, excepted, outer)?;

        // Actions of UPDATE and DELETE still have to find the rows.
        let at = if is_insert { 0 } else { actions.len() };
        let rule_queries = rule_queries(&actions, usize::from(is_insert));
        let mut steps: Vec<LogicalPlan> =
            actions.into_iter().map(|action| action.bound.rel).collect();
        steps.insert(at, rel);
        Ok(BoundQuery {
            rel: LogicalPlan::Steps { steps, shown: Some(at), counted: Some(at), rule_queries },
            output,
        })
    }

    /// The statement itself, without the rows that rules take over.
    fn itself(
        &mut self,
        dml: DmlStatement<'_>,
        excepted: Vec<Exception>,
        outer: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        self.excepted = excepted;
        let own = match dml {
            DmlStatement::Insert(insert) => self.insert_itself(insert, outer),
            DmlStatement::Update(update) => self.update_itself(update, outer),
            DmlStatement::Delete(delete) => self.delete_itself(delete, outer),
        };
        self.excepted.clear();
        own
    }

    /// The actions of all rules, and the conditions of rows that the statement leaves to them.
    fn actions_of_all(
        &mut self,
        dml: DmlStatement<'_>,
        levels: &[RelationRules],
        outer: &Scope<'_>,
    ) -> SqlResult<(Vec<RuleAction>, Vec<Exception>)> {
        let given = self.given.take();
        let is_insert = matches!(dml, DmlStatement::Insert(_));
        let (mut actions, mut excepted): (Vec<RuleAction>, _) = (Vec::new(), Vec::new());
        for ruled in levels {
            let mut own = Vec::new();
            for rule in &ruled.rules {
                self.given.clone_from(&given);
                own.extend(self.actions_of(rule, dml, ruled, outer)?);

                // The statement leaves out the rows for which such a rule acts.
                if let Some(condition) = rule.condition.as_ref().filter(|_| rule.is_instead) {
                    check_exception(dml, ruled)?;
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
        dml: DmlStatement<'_>,
        ruled: &RelationRules,
        actions: Vec<RuleAction>,
        returning: Option<usize>,
    ) -> SqlResult<BoundQuery> {
        // The command tag counts the rows of the last action that does the same as the statement.
        let counted = actions.iter().rposition(|action| action.is_like);
        let shown = returning.or(counted);
        let row = returning.and_then(|at| actions.get(at)).map(|a| a.bound.output.clone());
        let rule_queries = rule_queries(&actions, 0);
        let steps = actions.into_iter().map(|action| action.bound.rel).collect();
        let rel = LogicalPlan::Steps { steps, shown, counted, rule_queries };
        let Some(row) = row else { return Ok(BoundQuery { rel, output: Vec::new() }) };

        // The action returns a row of the relation, of which the statement returns what it wants.
        let has_images = dml.returning().is_some_and(|list| self.wants_images(list));
        let (row, images) = row.split_at(if has_images { row.len() / 3 } else { row.len() });
        let written = self.written_for(dml, ruled)?;
        let item_of = |row: &[(ColId, OutputColumn)]| {
            let columns = ruled.columns.iter().zip(row);
            let columns =
                columns.map(|((_, name), (id, own))| ScopeColumn::new(name.clone(), *id, own.ty));
            Item::new(dml.alias().unwrap_or_else(|| ruled.name.clone()), columns.collect())
        };

        self.note_target_item(&written, &item_of(row));

        // Views above show it in their own way.
        let (rel, item) = match ruled.is_below {
            true => self.through(&written, rel, item_of(row), false)?,
            false => (rel, written.qualified(item_of(row))),
        };
        self.returning(rel, dml.returning(), vec![item], |binder, _| {
            let (old, new) = images.split_at(row.len() + 1);
            let [old, new] = [old, new].map(|image| -> SqlResult<RowImage> {
                let (item, is_absent) =
                    (item_of(&image[..row.len()]), binder.column_expr(image[row.len()].0));
                binder.note_target_item(&written, &item);
                if !ruled.is_below {
                    return Ok(RowImage::new(&item, is_absent));
                }
                let (item, computed) = binder.shown(&written, item)?;
                Ok(RowImage { item, is_absent, computed })
            });
            Ok([old?, new?])
        })
    }
}

/// The queries among actions, whose rows clients may see. `before`: how many steps come before the actions.
fn rule_queries(actions: &[RuleAction], before: usize) -> Vec<RuleQuery> {
    let is_query = |(_, action): &(usize, &RuleAction)| action.is_query;
    let queries = actions.iter().enumerate().filter(is_query);
    let rule_queries = queries
        .map(|(at, action)| RuleQuery { step: before + at, columns: action.bound.output.clone() });
    rule_queries.collect()
}

fn returns_nothing(event: RuleEvent, relation: &str) -> SqlError {
    let event = event.name();
    SqlError::not_supported(format!("cannot perform {event} RETURNING on relation \"{relation}\""))
        .with_hint(format!(
            "You need an unconditional ON {event} DO INSTEAD rule with a RETURNING clause."
        ))
}

// Relations with rules, and what these do not allow.

/// A relation with rules for what is done to it.
pub(super) struct RelationRules {
    pub(super) relation: Relation,
    pub(super) oid: Oid,
    pub(super) name: String,
    /// The statement names a view, which leads to the relation.
    pub(super) is_below: bool,
    pub(super) rules: Vec<Rule>,
    /// Whose privileges count in the rules.
    pub(super) acts_for: Option<Oid>,
    /// Ids and names of its columns.
    pub(super) columns: Vec<(u32, String)>,
}

impl RelationRules {
    /// Ids of its columns, in order.
    fn numbers(&self) -> Vec<u32> {
        self.columns.iter().map(|(id, _)| *id).collect()
    }
}

/// A relation that has rules. `name`: by which the statement names it.
fn ruled(relation: Relation, name: Option<String>) -> Option<RelationRules> {
    let is_below = name.is_none();
    let name = name.unwrap_or_else(|| own_name(&relation).to_owned());

    let (oid, rules, acts_for, columns) = match &relation {
        Relation::Table(table) if !table.rules.is_empty() => {
            (table.oid, table.rules.clone(), Some(table.owner), numbered_in_table(table))
        }
        Relation::Table(table) if table.schema == PG_CATALOG && table.name == "pg_settings" => {
            (table.oid, settings_rules(table), None, numbered_in_table(table))
        }
        Relation::View(view) if !view.rules.is_empty() => {
            (view.oid, view.rules.clone(), Some(view.owner), numbered_in_view(view))
        }
        // Most relations have no rules, and sequences cannot have any.
        _ => return None,
    };

    Some(RelationRules { relation, oid, name, is_below, rules, acts_for, columns })
}

fn own_name(relation: &Relation) -> &str {
    match relation {
        Relation::Table(table) => &table.name,
        Relation::View(view) => &view.name,
        Relation::Sequence(sequence) => &sequence.name,
    }
}

fn exception(condition: &Condition, ruled: &RelationRules) -> Exception {
    Exception { condition: condition.clone(), numbers: ruled.numbers(), acts_for: ruled.acts_for }
}

/// Whether a rule takes the place of the whole statement.
fn replaces(rules: &[Rule]) -> bool {
    rules.iter().any(always_replaces)
}

/// True for an INSTEAD rule without a condition.
fn always_replaces(rule: &Rule) -> bool {
    rule.is_instead && rule.condition.is_none()
}

/// A conditional rule leaves rows to the statement, which has to be possible then.
fn check_exception(dml: DmlStatement<'_>, ruled: &RelationRules) -> SqlResult<()> {
    match &ruled.relation {
        Relation::View(view)
            if !replaces(&ruled.rules) && !dml.verb().is_done_by_triggers(view) =>
        {
            Err(dml.verb().not_updatable(view, "with conditional DO INSTEAD rules"))
        }
        _ => Ok(()),
    }
}

fn check_conflict(dml: DmlStatement<'_>, ruled: &RelationRules) -> SqlResult<()> {
    // A rule DO INSTEAD NOTHING for INSERT leaves nothing that could conflict.
    let acts = |rule: &Rule| {
        rule.event == RuleEvent::Insert && !rule.actions.is_empty()
            || rule.event == RuleEvent::Update
    };
    match dml {
        DmlStatement::Insert(insert)
            if insert.on_conflict.is_some() && ruled.rules.iter().any(acts) =>
        {
            Err(SqlError::not_supported(
                "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or \
                 UPDATE rules",
            ))
        }
        _ => Ok(()),
    }
}

/// A query of WITH can become another one, and nothing else.
fn check_in_with(levels: &[RelationRules]) -> SqlResult<()> {
    let rules = || levels.iter().flat_map(|level| &level.rules);
    let actions: Vec<(&Rule, &Condition)> =
        rules().flat_map(|rule| rule.actions.iter().map(move |action| (rule, action))).collect();
    let is_notify = |action: &Condition| {
        matches!(grammar::parse_statement(&action.query), Ok(Statement::Notify { .. }))
    };

    // Without an unconditional INSTEAD rule the statement itself stays.
    let is_kept = levels.last().is_none_or(|last| !replaces(&last.rules));
    let what = match (is_kept, actions.as_slice()) {
        (true, []) => return Ok(()),
        (false, []) => "DO INSTEAD NOTHING",
        (false, [(_, action)]) if is_notify(action) => "DO INSTEAD NOTIFY",
        (false, [_]) => return Ok(()),

        // Several queries would come of one. The first that is no plain replacement is to blame.
        _ => match actions.iter().find(|(rule, _)| !always_replaces(rule)) {
            Some((rule, _)) if rule.is_instead => "conditional DO INSTEAD",
            Some(_) => "DO ALSO",
            None => "multi-statement DO INSTEAD",
        },
    };

    Err(SqlError::not_supported(format!(
        "{what} rules are not supported for data-modifying statements in WITH"
    )))
}

// The actions of a rule, bound over the rows that they are run for.

/// An action of a rule, bound.
pub(super) struct RuleAction {
    pub(super) bound: BoundQuery,
    /// It may stand for the statement: its count is the one that is told.
    pub(super) is_like: bool,
    pub(super) returns: bool,
    /// It is a SELECT.
    pub(super) is_query: bool,
}

impl Binder<'_> {
    fn actions_of(
        &mut self,
        rule: &Rule,
        dml: DmlStatement<'_>,
        ruled: &RelationRules,
        outer: &Scope<'_>,
    ) -> SqlResult<Vec<RuleAction>> {
        let given = self.given.take();
        let mut out = Vec::with_capacity(rule.actions.len());
        for action in &rule.actions {
            self.given.clone_from(&given);
            out.push(self.acted(action, rule, dml, ruled, outer)?);
        }
        Ok(out)
    }

    /// One action of a rule over the rows that it is run for.
    fn acted(
        &mut self,
        action: &Condition,
        rule: &Rule,
        dml: DmlStatement<'_>,
        ruled: &RelationRules,
        outer: &Scope<'_>,
    ) -> SqlResult<RuleAction> {
        // An action that reads no rows runs once, not for each row of the statement.
        let texts = rule.condition.iter().chain([action]);
        let needs_target = dml.has_condition() || texts.into_iter().any(reads_rows);
        let mut rows = self.rule_rows(dml, ruled, needs_target, outer)?;

        // The action acts only on rows for which the rule's condition is true.
        if let Some(condition) = &rule.condition {
            let condition = self.rule_condition(&exception(condition, ruled), &rows.items)?;
            rows.rel = rows.rel.filter(condition);
        }

        let mut statement = grammar::parse_statement(&action.query)?;
        let is_like = rule.is_instead && event_of(&statement) == Some(dml.verb().event());

        // Only an unconditional INSTEAD rule answers RETURNING. Other actions return nothing.
        let is_wanted = dml.returning().is_some() && always_replaces(rule);

        let list = returning_of(&mut statement).filter(|list| list.is_some());
        let returns = is_wanted && list.is_some();
        let has_images = dml.returning().is_some_and(|list| self.wants_images(list));
        let images = list
            .as_deref()
            .and_then(Option::as_ref)
            .filter(|_| has_images)
            .map(|list| list.keyword.0);
        if let Some(list) = list.filter(|_| !is_wanted) {
            *list = None;
        }

        let bound = self.rule_action((action, &statement), rows, ruled, images)?;
        let is_query = matches!(statement, Statement::Query(_)) && event_of(&statement).is_none();
        Ok(RuleAction { bound, is_like, returns, is_query })
    }

    /// One statement of a rule over the rows that it is run for.
    fn rule_action(
        &mut self,
        (action, statement): (&Condition, &Statement),
        mut rows: RuleRows,
        ruled: &RelationRules,
        rule_returning: Option<Span>,
    ) -> SqlResult<BoundQuery> {
        // Names mean what they meant when the rule was made.
        let catalog = self.context.catalog.with_search_path(&action.search_path);
        let context = self.context.for_text(&action.query, catalog.as_ref());

        let numbers = ruled.numbers();
        self.inside(&context, |inner| {
            inner.sources = &action.sources;
            inner.accesses.get_mut().acts_for = ruled.acts_for;
            rows.items = rows.items.iter().map(|item| inner.known_row(item, &numbers)).collect();
            inner.given = Some(rows);
            inner.facts.rule_returning = rule_returning;

            // An action is a statement of its own, also where it replaces a query of WITH.
            inner.depth = usize::from(!matches!(statement, Statement::Query(_)));
            inner.bound_action(statement)
        })
    }

    fn bound_action(&mut self, statement: &Statement) -> SqlResult<BoundQuery> {
        let scope = Scope::default();
        match statement {
            Statement::Query(query) => self.query(query, &scope),
            Statement::Dml(dml) => self.dml(dml, &scope),
            Statement::Notify { channel, payload } => {
                // It is done once, whatever the rows.
                self.given = None;

                // The text goes into literals, where quotes are doubled.
                let payload = payload.as_deref().unwrap_or_default().replace('\'', "''");
                let channel = channel.value.replace('\'', "''");
                let call = format!("SELECT pg_notify('{channel}', '{payload}')");
                match grammar::parse_statement(&call)? {
                    Statement::Query(query) => self.query(&query, &scope),
                    _ => Err(SqlError::internal("a call is no query")),
                }
            }
            _ => Err(SqlError::internal("a rule with a statement that cannot be planned")),
        }
    }
}

fn reads_rows(text: &Condition) -> bool {
    reads_row(&text.sources, "old") || reads_row(&text.sources, "new")
}

/// The event that a statement is for others.
pub fn event_of(statement: &Statement) -> Option<RuleEvent> {
    let dml = match statement {
        Statement::Dml(dml) => dml,
        Statement::Query(query) if let SetExpr::Dml(dml) = &*query.body => dml,
        _ => return None,
    };
    match **dml {
        Dml::Insert(_) => Some(RuleEvent::Insert),
        Dml::Update(_) => Some(RuleEvent::Update),
        Dml::Delete(_) => Some(RuleEvent::Delete),
        Dml::Merge(_) => None,
    }
}

fn returning_of(statement: &mut Statement) -> Option<&mut Option<Returning>> {
    let dml = match statement {
        Statement::Dml(dml) => dml,
        Statement::Query(query) => match &mut *query.body {
            SetExpr::Dml(dml) => dml,
            _ => return None,
        },
        _ => return None,
    };
    match &mut **dml {
        Dml::Insert(insert) => Some(&mut insert.returning),
        Dml::Update(update) => Some(&mut update.returning),
        Dml::Delete(delete) => Some(&mut delete.returning),
        Dml::Merge(_) => None,
    }
}

// The conditions of INSTEAD rules: the statement leaves out the rows for which one is true.

/// The condition of an INSTEAD rule.
#[derive(Clone, Debug)]
pub(crate) struct Exception {
    pub(super) condition: Condition,
    /// Ids of the relation's columns, in order.
    pub(super) numbers: Vec<u32>,
    pub(super) acts_for: Option<Oid>,
}

impl Binder<'_> {
    /// The condition of a rule over these rows.
    fn rule_condition(&mut self, rule: &Exception, items: &[Item]) -> SqlResult<Expr> {
        let condition = (&rule.condition, "WHERE");
        self.kept_condition(condition, rule.acts_for, |inner, _| {
            // Where there is one row, its columns need no name in front.
            let known =
                |item| Item { qualified_only: false, ..inner.known_row(item, &rule.numbers) };
            Ok(items.iter().map(known).collect())
        })
    }

    /// INSERT without the rows that INSTEAD rules take over.
    pub(super) fn without_excepted(
        &mut self,
        written: &ResultRelation,
        input: LogicalPlan,
        values: Vec<Expr>,
    ) -> SqlResult<(LogicalPlan, Vec<Expr>)> {
        let excepted = std::mem::take(&mut self.excepted);
        if excepted.is_empty() {
            return Ok((input, values));
        }

        // The conditions read `new`, so its values have to be columns first.
        let (item, ids) = self.new_row(written)?;
        let mut rel = with_columns(input, ids.iter().copied().zip(values).collect());
        for rule in &excepted {
            let condition = self.rule_condition(rule, std::slice::from_ref(&item))?;
            rel = rel.filter(is_not_true(condition));
        }

        // The write computes generated columns itself, after its triggers.
        let values = ids.into_iter().map(|id| match self.virtual_columns.get(&id) {
            Some(generated) => Expr::null(generated.ty),
            None => self.column_expr(id),
        });
        Ok((rel, values.collect()))
    }

    /// The same for UPDATE and DELETE; `item` is the row as it was.
    pub(super) fn without_excepted_rows(
        &mut self,
        written: &ResultRelation,
        mut rel: LogicalPlan,
        item: &Item,
        assigned: &[(usize, Expr)],
    ) -> SqlResult<LogicalPlan> {
        // Through views the row has other names. A table that inherits has its columns in an order of its
        // own, but the rule was written for those of the table above.
        let found = self.found_item.clone().filter(|_| written.is_view());
        let found = found.map(|item| written.as_seen(item));
        let item = found.as_ref().unwrap_or(item);
        for rule in self.excepted.clone() {
            let (new, computed) = self.changed_row(written, item, assigned)?;
            let mut condition = self.rule_condition(&rule, &[seen_as("old", item), new])?;
            spell_out(&mut condition, &computed)?;
            rel = rel.filter(is_not_true(condition));
        }
        Ok(rel)
    }
}

fn is_not_true(condition: Expr) -> Expr {
    let kind = ExprKind::IsBool { arg: Box::new(condition), value: true, negated: true };
    Expr::new(kind, SqlType::BOOL)
}
