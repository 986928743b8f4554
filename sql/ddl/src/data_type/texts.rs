//! The texts of the catalog that can name a field of a composite type or a label of an enum.

use binder::kept_places::{self, Places};
use binder::notes::{Meaning, spliced};
use binder::{BindContext, FieldOf, RuleOf};
use catalog::{
    Column, Condition, Descriptor, Function, Index, Oid, Policy, Rule, RuleEvent, Table, Trigger,
    Type, TypeBody, View,
};
use plan::CatalogView;
use sql::common::quote;
use sql::depend::{
    Address, CONSTRAINT, DEFAULT, FUNCTION, Graph, POLICY, RELATION, RULE, TRIGGER, TYPE,
};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::defining_view;
use sql::routine::language::{read_body, uses_of_body};
use std::ops::Range;
use std::sync::Arc;
use types::{Settings, SqlResult, SqlType};

/// One text.
pub(crate) struct Text<'a> {
    /// What a DROP takes along when the text cannot stay.
    pub(super) owners: Vec<Address>,
    pub(crate) text: &'a mut String,
    over: NameScope,
}

impl<'a> Text<'a> {
    /// The default of a column, a domain or a parameter, if there is one.
    fn of_default(text: &'a mut Option<String>, ty: SqlType, owner: Address) -> Option<Text<'a>> {
        Some(Text { owners: vec![owner], text: text.as_mut()?, over: NameScope::Nothing(ty) })
    }
}

/// What the names in a text stand for.
enum NameScope {
    /// Columns of a table. The value of a generated column gets a type.
    Table(Arc<Table>, Option<SqlType>),
    /// A default of this type, which reads no columns.
    Nothing(SqlType),
    /// Columns of its rows `old` and `new`.
    Rows(Arc<Table>),
    /// VALUE, of this type.
    Value(SqlType),
    Query(Box<View>),
    Rule {
        relation: Oid,
        event: RuleEvent,
        is_condition: bool,
        search_path: Vec<String>,
    },
    Body(Arc<Function>),
}

/// The objects that need a type or a relation, those first that others need: nothing else can read a field of it.
pub(crate) fn users_of(view: &StatementContext, of: Address) -> Vec<Descriptor> {
    let graph = Graph::new(&view.catalog);
    let users = graph.dropped_with(&[of]).unwrap_or_default();

    // The address of a part leads to the whole object.
    let mut known = Vec::new();
    let users = users.iter().rev().filter_map(|user| view.catalog.object_with(user.address.oid));
    let is_new = |user: &&Descriptor| {
        let is_new = !known.contains(&user.oid());
        known.push(user.oid());
        is_new
    };
    users.filter(is_new).cloned().collect()
}

/// The texts of an object.
pub(crate) fn texts_of(object: &mut Descriptor) -> Vec<Text<'_>> {
    match object {
        Descriptor::Table(table) => of_table(table),
        Descriptor::View(view) => of_view(view),
        Descriptor::Type(ty) => of_domain(Arc::make_mut(ty)),
        Descriptor::Function(function) => of_function(function),
        _ => Vec::new(),
    }
}

fn of_view(view: &mut Arc<View>) -> Vec<Text<'_>> {
    // The query is bound against the view as it was, while its text is changed.
    let (known, view) = (view.clone(), Arc::make_mut(view));
    let own = vec![Address::new(RELATION, view.oid)];
    let query = NameScope::Query(Box::new((*known).clone()));
    let mut out = vec![Text { owners: own, text: &mut view.query, over: query }];

    for column in &mut view.columns {
        let owner = Address::new(DEFAULT, column.default_oid);
        out.extend(Text::of_default(&mut column.default, column.ty, owner));
    }
    of_triggers(&mut view.triggers, &binder::rows_of(&known), &mut out);
    of_rules(known.oid, &mut view.rules, &mut out);
    out
}

fn of_domain(ty: &mut Type) -> Vec<Text<'_>> {
    let own = Address::new(TYPE, ty.oid);
    let TypeBody::Domain(body) = &mut ty.body else { return Vec::new() };

    let mut out = Vec::from_iter(Text::of_default(&mut body.default, body.base, own));
    for check in &mut body.checks {
        let owners = vec![Address::new(CONSTRAINT, check.oid)];
        out.push(Text { owners, text: &mut check.condition, over: NameScope::Value(body.base) });
    }
    out
}

fn of_function(function: &mut Arc<Function>) -> Vec<Text<'_>> {
    let (known, function) = (function.clone(), Arc::make_mut(function));
    let own = Address::new(FUNCTION, function.oid);
    let parameters = function.parameters.iter_mut();
    let mut out: Vec<_> =
        parameters.filter_map(|p| Text::of_default(&mut p.default, p.ty, own)).collect();

    // A body in a string is read anew with each call, as in PostgreSQL.
    if function.is_sql_body {
        out.push(Text {
            owners: vec![own],
            text: &mut function.body,
            over: NameScope::Body(known),
        });
    }
    out
}

// The texts of triggers, policies and rules.

/// WHEN conditions of triggers, over the rows of their relation.
fn of_triggers<'a>(triggers: &'a mut [Trigger], rows: &Arc<Table>, out: &mut Vec<Text<'a>>) {
    for trigger in triggers {
        let owners = vec![Address::new(TRIGGER, trigger.oid)];
        if let Some(text) = &mut trigger.condition {
            out.push(Text { owners, text, over: NameScope::Rows(rows.clone()) });
        }
    }
}

fn of_policies<'a>(policies: &'a mut [Policy], out: &mut Vec<Text<'a>>) {
    for policy in policies {
        let owners = vec![Address::new(POLICY, policy.oid)];
        for condition in policy.using.iter_mut().chain(&mut policy.check) {
            let over = NameScope::Query(Box::new(as_view(condition)));
            out.push(Text { owners: owners.clone(), text: &mut condition.query, over });
        }
    }
}

fn of_rules<'a>(relation: Oid, rules: &'a mut [Rule], out: &mut Vec<Text<'a>>) {
    for rule in rules {
        let owners = vec![Address::new(RULE, rule.oid)];
        let event = rule.event;
        let conditions = rule.condition.iter_mut().map(|condition| (condition, true));
        let actions = rule.actions.iter_mut().map(|action| (action, false));
        for (kept, is_condition) in conditions.chain(actions) {
            let search_path = kept.search_path.clone();
            let over = NameScope::Rule { relation, event, is_condition, search_path };
            out.push(Text { owners: owners.clone(), text: &mut kept.query, over });
        }
    }
}

/// A condition of a policy is kept as a query.
fn as_view(condition: &Condition) -> View {
    View {
        query: condition.query.clone(),
        search_path: condition.search_path.clone(),
        sources: condition.sources.clone(),
        ..View::default()
    }
}

// Where a text names a field, and where it has constants.

impl Text<'_> {
    /// False for an expression, which has no FROM.
    pub(crate) fn is_query(&self) -> bool {
        matches!(self.over, NameScope::Query(_) | NameScope::Rule { .. } | NameScope::Body(_))
    }

    /// Whether the text reads the field, by its name or as one of all fields.
    pub(super) fn reads(&self, view: &StatementContext, field: FieldOf<'_>) -> bool {
        if let Some(bindings) = grammar::Bindings::of(self.text) {
            view.catalog.define_rows(field.ty);
            return field.is_read_in(&bindings);
        }

        let has_star = self.text.contains(".*");
        if let (NameScope::Query(query), true) = (&self.over, has_star) {
            let settings = Settings::default();
            let context = BindContext::new("", view, &settings);
            return field.is_in_view(query, &context).unwrap_or(false);
        }
        !self.places(view, field).is_empty()
    }

    /// Where the text names the field. A text that means nothing any more names none.
    pub(super) fn places(&self, view: &StatementContext, field: FieldOf<'_>) -> Vec<Range<usize>> {
        // Most texts have no such word in them, and bindings know fields by number.
        match self.text.contains(field.name) && grammar::Bindings::of(self.text).is_none() {
            true => field.named_in(self.bound_places(view).unwrap_or_default()),
            false => Vec::new(),
        }
    }

    /// False if the text means nothing under this catalog.
    pub(super) fn can_be_bound(&self, view: &StatementContext) -> bool {
        self.bound_places(view).is_ok()
    }

    /// The text with the names that the labels of enums have now.
    pub(super) fn with_new_labels(&self, view: &StatementContext) -> SqlResult<String> {
        let edit = |(place, meaning)| match meaning {
            Meaning::Literal(value) => Some((place, quote::literal(&value))),
            _ => None,
        };
        let edits: Vec<_> = self.bound_places(view)?.into_iter().filter_map(edit).collect();
        Ok(spliced(self.text, &edits))
    }

    /// What the names in the text stand for under this catalog.
    pub(crate) fn bound_places(&self, view: &StatementContext) -> SqlResult<Places> {
        // Names in queries mean what they meant when these were made.
        let path = match &self.over {
            NameScope::Query(query) => &query.search_path,
            NameScope::Rule { search_path, .. } => search_path,
            NameScope::Body(function) => &function.search_path,
            _ => &view.stored_path(),
        };
        let (catalog, settings) = (view.with_search_path(path), Settings::default());
        let context = BindContext::new(self.text.as_str(), &*catalog, &settings);
        match &self.over {
            NameScope::Table(table, target) => {
                kept_places::in_expression(Some(table), *target, &context)
            }
            NameScope::Nothing(target) => kept_places::in_expression(None, Some(*target), &context),
            NameScope::Rows(table) => kept_places::in_rows(table, &context),
            NameScope::Value(base) => kept_places::in_condition(*base, &context),
            NameScope::Query(query) => kept_places::in_view(query, &context),
            NameScope::Rule { relation, event, is_condition, .. } => {
                let Some(relation) = catalog.relation_by_oid(*relation) else {
                    return Ok(Vec::new());
                };
                let of = RuleOf { relation: &relation, event: *event, is_condition: *is_condition };
                let statement = grammar::parse_statement(self.text.as_str())?;
                Ok(binder::bind_rule(&statement, &of, &context)?.uses.places)
            }
            NameScope::Body(function) => {
                let statements = read_body(view, function)?;
                let uses = uses_of_body(view, &*catalog, function, &statements, &settings)?;
                Ok(uses.into_iter().flat_map(|uses| uses.places).collect())
            }
        }
    }
}

// The texts of a table.

fn of_table(table: &mut Arc<Table>) -> Vec<Text<'_>> {
    let (known, table) = (table.clone(), Arc::make_mut(table));
    let (oid, mut out) = (table.oid, Vec::new());
    for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
        of_column(&known, column, &mut out);
    }

    let mut over_table = |owners: Vec<Address>, text| {
        out.push(Text { owners, text, over: NameScope::Table(known.clone(), None) });
    };
    for check in &mut table.checks {
        over_table(vec![Address::new(CONSTRAINT, check.oid)], &mut check.expr);
    }
    let parts = table.partition_key.iter_mut().flat_map(|key| &mut key.parts);
    for text in parts.filter_map(|part| part.expression.as_mut()) {
        over_table(vec![Address::new(RELATION, oid)], text);
    }
    for index in table.indexes.iter_mut() {
        let owners = vec![address_of(index)];
        if let Some(text) = &mut index.predicate {
            over_table(owners, text);
        }
    }

    // Statistics go on without the part that cannot be computed any more.
    for expression in table.statistics.iter_mut().flat_map(|object| &mut object.expressions) {
        over_table(Vec::new(), &mut expression.text);
    }

    of_triggers(&mut table.triggers, &known, &mut out);
    of_policies(&mut table.policies, &mut out);
    of_rules(oid, &mut table.rules, &mut out);

    if let (Some(query), Some(view)) = (&mut table.materialized, defining_view(&known)) {
        let owners = vec![Address::new(RELATION, oid)];
        out.push(Text { owners, text: &mut query.query, over: NameScope::Query(Box::new(view)) });
    }
    out
}

/// The default of a column, or the expression that computes it.
fn of_column<'a>(table: &Arc<Table>, column: &'a mut Column, out: &mut Vec<Text<'a>>) {
    let (id, ty) = (column.id, column.ty);
    let default = Address::new(DEFAULT, column.default_oid);
    out.extend(Text::of_default(&mut column.default, ty, default));

    // The hidden columns hold the values of indexes on expressions.
    let Some(text) = &mut column.generated else { return };
    let owners = match column.is_hidden {
        true => table.all_indexes().filter(|i| i.has_column(id)).map(address_of).collect(),
        false => vec![Address::column(table.oid, column.attnum)],
    };
    out.push(Text { owners, text, over: NameScope::Table(table.clone(), Some(ty)) });
}

/// The index of a constraint goes with that.
fn address_of(index: &Index) -> Address {
    match index.is_constraint {
        true => Address::new(CONSTRAINT, index.constraint_oid),
        false => Address::new(RELATION, index.oid),
    }
}
