//! The texts of the catalog that can name a field of a composite type or a label of an enum.

mod parts;
mod places;
mod table;

use crate::depend::{Address, CONSTRAINT, DEFAULT, FUNCTION, Graph, RELATION, TYPE};
use crate::session::view::SessionView;
use catalog::{Descriptor, Function, Oid, RuleEvent, Table, Type, TypeBody, View};
use parts::{of_rules, of_triggers};
use std::sync::Arc;
use table::of_table;
use types::SqlType;

/// One text.
pub(super) struct Text<'a> {
    /// What a DROP takes along when the text cannot stay.
    pub(super) owners: Vec<Address>,
    pub(super) text: &'a mut String,
    over: Over,
}

impl<'a> Text<'a> {
    /// The default of a column, a domain or a parameter, if there is one.
    fn of_default(text: &'a mut Option<String>, ty: SqlType, owner: Address) -> Option<Text<'a>> {
        Some(Text { owners: vec![owner], text: text.as_mut()?, over: Over::Nothing(ty) })
    }
}

/// What the names in a text stand for.
enum Over {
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
pub(super) fn users_of(view: &SessionView, of: Address) -> Vec<Descriptor> {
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
pub(super) fn texts_of(object: &mut Descriptor) -> Vec<Text<'_>> {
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
    let query = Over::Query(Box::new((*known).clone()));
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
        out.push(Text { owners, text: &mut check.condition, over: Over::Value(body.base) });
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
        out.push(Text { owners: vec![own], text: &mut function.body, over: Over::Body(known) });
    }
    out
}
