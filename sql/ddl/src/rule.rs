//! CREATE, ALTER and DROP RULE. Texts of rules are kept as the queries of views are.

use super::Ddl;
use super::attached::{attached_named, taken};
use super::messages::unsupported_for;
use super::trigger::firing_of;
use super::view::kept_as;
use binder::notes::spliced;
use binder::{BindContext, BoundRule, RuleOf};
use catalog::{Condition, Oid, Relation, Rule, RuleEvent, UnknownFields};
use grammar::Locator;
use grammar::ast::{Expr, Firing, Ident, ObjectName, Statement};
use grammar::utility::rule::{CreateRule, Event, RuleAction, RuleCommand};
use plan::{CatalogView, OutputColumn};
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::common::place::unplaced;
use sql::depend::{Address, RULE};
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// The name of the rule that is the query of a view.
pub(super) const OF_VIEW: &str = "_RETURN";

impl Ddl<'_> {
    pub(super) async fn rule_command(&mut self, command: &RuleCommand) -> SqlResult<()> {
        match command {
            RuleCommand::Create(create) => self.create_rule(create).await,
            RuleCommand::Rename { name, table, to } => {
                let (relation, oid) = self.find_rule(name, table)?;

                // The rule `_RETURN` is the view's query, and is found by this name.
                if fold(name) == OF_VIEW {
                    let message = "renaming an ON SELECT rule is not allowed";
                    return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
                }
                let to = fold(to);
                if to == OF_VIEW || attached_named::<Rule>(&relation, &to).is_some() {
                    return Err(taken::<Rule>(&to, &relation));
                }
                let renamed = |rule: &mut Rule| rule.name.clone_from(&to);
                self.change_rule(relation.oid(), oid, renamed).await
            }
            RuleCommand::Drop { name, table, if_exists, cascade } => {
                self.drop_rule(name, table, *if_exists, *cascade).await
            }
            RuleCommand::Comment { name, table, text } => {
                let (relation, oid) = self.find_rule(name, table)?;
                let text = text.clone().filter(|text| !text.is_empty());
                self.change_rule(relation.oid(), oid, |rule| rule.comment = text).await
            }
        }
    }

    async fn create_rule(&mut self, create: &CreateRule) -> SqlResult<()> {
        let relation = self.find_owned(&create.table)?;
        check_relation(&relation)?;

        let name = fold(&create.name);
        let event = match create.event {
            Event::Insert => RuleEvent::Insert,
            Event::Update => RuleEvent::Update,
            Event::Delete => RuleEvent::Delete,
            // The rule for SELECT is the query of a view.
            Event::Select => return self.select_rule(create, &relation).await,
        };
        if name == OF_VIEW {
            let message =
                format!("non-view rule for \"{}\" must not be named \"{name}\"", relation.name());
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        let mut rule = Rule { name, event, is_instead: create.is_instead, ..Rule::default() };
        if let Some(condition) = &create.condition {
            rule.condition = Some(self.rule_condition(condition, &relation, event)?);
        }
        rule.actions = self.rule_actions(create, &relation, event)?;

        // Dependencies know a rule by its OID, so a replaced one keeps it.
        match attached_named::<Rule>(&relation, &rule.name) {
            Some(known) if create.or_replace => rule.oid = known.oid,
            Some(_) => return Err(taken::<Rule>(&rule.name, &relation)),
            None => rule.oid = self.new_oid().await?,
        }
        self.put_rule(relation.oid(), rule).await
    }

    /// Adds a rule to its relation, or puts it in place of the one with its OID.
    async fn put_rule(&mut self, relation: Oid, mut rule: Rule) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            // OR REPLACE leaves the comment, and whether the rule is enabled.
            if let Some(at) = rules.iter().position(|known| known.oid == rule.oid) {
                let known = rules.remove(at);
                (rule.comment, rule.firing) = (known.comment, known.firing);
            }
            rules.push(rule);
        })
        .await
    }

    fn find_rule(&mut self, name: &Ident, table: &ObjectName) -> SqlResult<(Relation, Oid)> {
        let (relation, name) = (self.find_owned(table)?, fold(name));

        // The query of a view is not in its list of rules.
        if let Relation::View(view) = &relation
            && name == OF_VIEW
        {
            return Ok((relation.clone(), view.rule_oid));
        }
        let oid = existing_rule(&relation, &name)?;
        Ok((relation, oid))
    }

    async fn drop_rule(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let found = self.find_rule(name, table).map(|(_, rule)| Address::new(RULE, rule));
        if let Some(rule) = self.unless_missing::<Rule>(found, name, table, if_exists)? {
            self.drop_with_dependents(&[rule], cascade).await?;
        }
        Ok(())
    }

    /// Removes a rule that nothing needs any more.
    pub(super) async fn remove_rule(&mut self, relation: Oid, rule: Oid) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            rules.retain(|known| known.oid != rule)
        })
        .await
    }

    /// ALTER TABLE … ENABLE RULE and DISABLE RULE.
    pub(super) async fn fire_rule(
        &mut self,
        relation: &Relation,
        firing: Firing,
        name: &Ident,
    ) -> SqlResult<()> {
        let oid = existing_rule(relation, &fold(name))?;
        self.change_rule(relation.oid(), oid, |rule| rule.firing = firing_of(firing)).await
    }

    async fn change_rule(
        &mut self,
        relation: Oid,
        oid: Oid,
        change: impl FnOnce(&mut Rule),
    ) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            if let Some(rule) = rules.iter_mut().find(|rule| rule.oid == oid) {
                change(rule);
            }
        })
        .await
    }
}

/// The OID of the rule of a relation that has this name.
fn existing_rule(relation: &Relation, name: &str) -> SqlResult<Oid> {
    attached_named::<Rule>(relation, name).map(|rule| rule.oid).ok_or_else(|| {
        let message =
            format!("rule \"{name}\" for relation \"{}\" does not exist", relation.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}

// Which relations may have rules, and what a rule may return.

/// Which relations may have rules.
fn check_relation(relation: &Relation) -> SqlResult<()> {
    let kinds = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            return Err(SqlError::not_supported("rules on materialized views are not supported"));
        }
        Relation::Table(table) if table.is_foreign() => "foreign tables",
        Relation::Table(_) | Relation::View(_) => return Ok(()),
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    Err(unsupported_for(kinds, format!("relation \"{}\" cannot have rules", relation.name())))
}

fn returns(statement: &Statement) -> bool {
    matches!(statement, Statement::Dml(dml) if dml.returning().is_some())
}

/// What a rule returns has to be a row of the relation.
fn check_returned(
    create: &CreateRule,
    bound: &BoundRule,
    relation: &Relation,
    has_another: bool,
) -> SqlResult<()> {
    // A statement with RETURNING needs one list of rows, whatever the rule's condition says.
    let refused = match (has_another, &create.condition, create.is_instead) {
        (true, ..) => Some("cannot have multiple RETURNING lists in a rule"),
        (_, Some(_), _) => Some("RETURNING lists are not supported in conditional rules"),
        (.., false) => Some("RETURNING lists are not supported in non-INSTEAD rules"),
        _ => None,
    };
    if let Some(message) = refused {
        return Err(SqlError::not_supported(message));
    }

    check_list(&bound.output, &columns_of(relation), "RETURNING", false)
}

/// Names and types of the columns of a relation.
pub(super) fn columns_of(relation: &Relation) -> Vec<(String, SqlType)> {
    match relation {
        Relation::Table(table) => {
            table.visible_columns().map(|column| (column.name.clone(), column.ty)).collect()
        }
        Relation::View(view) => view.columns.iter().map(|c| (c.name.clone(), c.ty)).collect(),
        _ => Vec::new(),
    }
}

/// Outputs have to fit the columns of the relation, one by one.
pub(super) fn check_list(
    outputs: &[OutputColumn],
    columns: &[(String, SqlType)],
    list: &str,
    needs_names: bool,
) -> SqlResult<()> {
    let invalid = |message| Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
    let entry = if needs_names { format!("{list} entry") } else { format!("{list} list's entry") };

    if outputs.len() > columns.len() {
        return invalid(format!("{list} list has too many entries"));
    }

    for (at, (output, (name, ty))) in outputs.iter().zip(columns).enumerate() {
        let at = at + 1;

        // A view keeps the names of its columns. For RETURNING only the order counts.
        if needs_names && output.name != *name {
            let message = format!("{entry} {at} has different column name from column \"{name}\"");
            return invalid(message);
        }
        if output.ty.oid != ty.oid {
            let entry_is = if needs_names { "SELECT target entry" } else { "RETURNING list entry" };
            let detail = format!("{entry_is} has type {}, but column has type {ty}.", output.ty);
            return invalid(format!("{entry} {at} has different type from column \"{name}\""))
                .map_err(|error| error.with_detail(detail));
        }
    }

    match outputs.len() < columns.len() {
        true => invalid(format!("{list} list has too few entries")),
        false => Ok(()),
    }
}

// Conditions and statements of a rule as they are kept.

impl Ddl<'_> {
    /// The statements of a rule as they are kept.
    fn rule_actions(
        &mut self,
        create: &CreateRule,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<Vec<Condition>> {
        let mut actions = Vec::with_capacity(create.actions.len());
        let mut has_returning = false;
        for action in &create.actions {
            // It is done once, so it could not depend on rows.
            if create.condition.is_some() && matches!(action.statement, Statement::Notify { .. }) {
                let message = "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or \
                               DELETE actions";
                return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
            }
            let (text, bound) = self.rule_action(action, relation, event)?;
            if returns(&action.statement) {
                check_returned(create, &bound, relation, has_returning)?;
                has_returning = true;
            }
            actions.push(text);
        }
        Ok(actions)
    }

    /// WHERE of a rule as it is kept.
    fn rule_condition(
        &mut self,
        condition: &Expr,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<Condition> {
        let text = format!("SELECT 1 WHERE ({condition})");
        let (text, _) = self.kept_rule(&text, relation, event, true)?;
        Ok(text)
    }

    /// A statement of a rule as it is kept.
    fn rule_action(
        &mut self,
        action: &RuleAction,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<(Condition, BoundRule)> {
        // As the user wrote it, so that errors have their place.
        let (view, settings) = (self.view(), self.shared.settings());
        let context = BindContext::new(self.sql, &*view, &settings);
        let of = self.rule_of(relation)?;
        let of = RuleOf { relation: &of, event, is_condition: false };
        binder::bind_rule(&action.statement, &of, &context)?;

        // The parser keeps where the action begins and ends, so its text is a part of the statement.
        let locator = Locator::new(self.sql);
        let text = self.sql.get(locator.byte(action.from)..locator.byte(action.to));
        let text = text.unwrap_or_default().to_owned();
        self.kept_rule(&text, relation, event, false)
    }

    fn rule_of(&mut self, relation: &Relation) -> SqlResult<plan::Relation> {
        let found = CatalogView::relation_by_oid(&*self.view(), relation.oid());
        found.ok_or_else(|| missing_relation(None, relation.name()))
    }

    fn kept_rule(
        &mut self,
        text: &str,
        relation: &Relation,
        event: RuleEvent,
        is_condition: bool,
    ) -> SqlResult<(Condition, BoundRule)> {
        let (view, settings) = (self.view(), self.shared.settings());
        let context = BindContext::new(text, &*view, &settings);
        let statement = grammar::parse_statement(text)?;
        let of = self.rule_of(relation)?;
        let mut bound =
            binder::bind_rule(&statement, &RuleOf { relation: &of, event, is_condition }, &context)
                .map_err(unplaced)?;

        // An INSERT has no old row, and a DELETE has no new one.
        let wrong = match event {
            RuleEvent::Insert if bound.reads_old => Some("ON INSERT rule cannot use OLD"),
            RuleEvent::Delete if bound.reads_new => Some("ON DELETE rule cannot use NEW"),
            _ => None,
        };
        if let Some(message) = wrong {
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        // Names are kept as OIDs, so that the rule survives a rename.
        let places = bound.uses.places.iter();
        let edits: Vec<_> = places.filter_map(|(place, what)| kept_as(text, place, what)).collect();
        let kept = grammar::with_operators(spliced(text, &edits), &bound.uses.operators);
        let has_names = !matches!(statement, Statement::Notify { .. });
        let condition = Condition {
            query: grammar::with_bindings(kept, has_names.then_some(&bound.uses.bindings)),
            search_path: self.view().stored_path(),
            sources: std::mem::take(&mut bound.uses.sources),
            unknown: UnknownFields::default(),
        };
        Ok((condition, bound))
    }
}
