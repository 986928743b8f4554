//! Objects by name: what `regclass` and its kin read and print.

use super::statement_context::StatementContext;
use crate::common::quote;
use crate::deparse::routine;
use catalog::{Descriptor, Oid, PG_CATALOG, TypeBody};
use functions::all_operators;
use functions::postgres::{Proc, newer_procs, proc_in, procs};
use grammar::ast::{Expr, TypeName};
use std::collections::HashMap;
use std::sync::LazyLock;
use types::{SqlError, oid, sqlstate};

/// The object that a text names for a reg type; `None` when there is none, or more than one.
pub(super) fn find(view: &StatementContext, reg_type: Oid, text: &str) -> Option<Oid> {
    match reg_type {
        oid::REGCLASS => relation(view, text),
        oid::REGNAMESPACE => view.schema_oid(&simple_name(text)?),
        oid::REGROLE => view.catalog.role_named(&simple_name(text)?).map(|role| role.oid),
        oid::REGTYPE => type_named(view, text),
        oid::REGPROC => function(view, text),
        oid::REGPROCEDURE => function_with_arguments(view, text),
        oid::REGOPER => by_symbol(view, text),
        oid::REGOPERATOR => by_signature(view, text),

        _ if let Some(kind) = super::defined::kind_of(reg_type) => {
            match quote::split_qualified(text)?.as_slice() {
                [name] => view.defined(kind, None, name),
                [.., schema, name] => view.defined(kind, Some(schema), name),
                [] => None,
            }
        }
        _ => None,
    }
}

/// How an object is printed, quoted and qualified as the search path demands; `None` when there is
/// no such object.
pub(crate) fn name(view: &StatementContext, reg_type: Oid, object: Oid) -> Option<String> {
    // PostgreSQL shows OID 0 as a hyphen.
    if object == 0 {
        return Some("-".to_owned());
    }

    match reg_type {
        // Without an answer, the name of a type would be looked up among those of the process.
        oid::REGTYPE if view.is_in_other_database(object) => Some(object.to_string()),
        _ if view.is_in_other_database(object) => None,
        oid::REGCLASS => match view.catalog.relation_by_oid(object) {
            Some(_) => Some(view.display_name(object)),
            None if let Some(toast) = super::toast::by_oid(view, object) => {
                Some(format!("pg_toast.{}", toast.name()))
            }
            None => {
                let found = view.catalog.object_with(object)?;
                let is_row = composite(found) == Some(object);
                is_row.then(|| view.type_name(found.oid())).flatten()
            }
        },
        oid::REGTYPE => view.type_name(object),
        oid::REGNAMESPACE => view.catalog.schema(object).map(|s| view.quoted(&s.name)),
        oid::REGROLE => view.catalog.role(object).map(|r| view.quoted(&r.name)),
        oid::REGPROC => function_name(view, object),
        oid::REGPROCEDURE => Some(routine::find(view, object)?.signature(view)),
        oid::REGOPER => operator_name(view, object),
        oid::REGOPERATOR => name_with_operands(view, object),
        _ if let Some(kind) = super::defined::kind_of(reg_type) => view.shown_defined(kind, object),
        _ => None,
    }
}

/// The schemas that the text of a reg type names, also with the types of arguments.
pub(super) fn schemas_in(reg_type: Oid, text: &str) -> Vec<String> {
    let last_but = |mut parts: Vec<String>, skipped: usize| {
        parts.truncate(parts.len().saturating_sub(skipped));
        Vec::from_iter(parts.pop())
    };

    match reg_type {
        oid::REGNAMESPACE | oid::REGROLE => Vec::new(),
        oid::REGTYPE => {
            let parsed = crate::common::tokens::parse_within_budget(text, grammar::parse_data_type);
            match parsed.as_ref().map(|ty| &ty.name) {
                Ok(TypeName::Named(name)) => last_but(crate::common::names::parts(name), 1),
                _ => Vec::new(),
            }
        }
        oid::REGPROCEDURE | oid::REGOPERATOR => {
            let parts = text.trim().strip_suffix(')').and_then(|text| text.split_once('('));
            let Some((name, types)) = parts else { return Vec::new() };
            let kind = if reg_type == oid::REGOPERATOR { oid::REGOPER } else { oid::REGPROC };
            let types = types.split(',').flat_map(|ty| schemas_in(oid::REGTYPE, ty));
            types.chain(schemas_in(kind, name)).collect()
        }
        oid::REGOPER => {
            let schema = text.rsplit_once('.').and_then(|(own, _)| quote::split_qualified(own));
            last_but(schema.unwrap_or_default(), 0)
        }
        _ => last_but(quote::split_qualified(text).unwrap_or_default(), 1),
    }
}

/// The name of a schema or a role.
fn simple_name(text: &str) -> Option<String> {
    // Schemas and roles are not in a schema, so their names have one part.
    match quote::split_qualified(text)?.as_slice() {
        [name] => Some(name.clone()),
        _ => None,
    }
}

/// The name in a text that may mean an object of `pg_catalog`.
fn built_in_name(text: &str) -> Option<String> {
    match quote::split_qualified(text)?.as_slice() {
        [name] => Some(name.clone()),
        [schema, name] if schema == "pg_catalog" => Some(name.clone()),
        _ => None,
    }
}

fn relation(view: &StatementContext, text: &str) -> Option<Oid> {
    let names = quote::split_qualified(text)?;
    let (schema, name) = match names.as_slice() {
        [name] => (None, name),
        [schema, name] if schema == "pg_toast" => {
            return Some(super::toast::by_name(view, name)?.oid());
        }
        [schema, name] => (Some(schema.as_str()), name),
        [database, schema, name] if *database == view.shared.database_name => {
            (Some(schema.as_str()), name)
        }
        _ => return None,
    };

    let new = view.new_relations.iter().find(|(own_schema, own, _)| {
        own == name
            && match schema {
                Some(schema) => {
                    view.schema_named(schema).is_some_and(|found| found.oid == *own_schema)
                }
                None => view.path.contains(own_schema),
            }
    });

    // A new relation hides those in later schemas of the path.
    let place = |schema: Oid| view.path.iter().position(|own| *own == schema);
    let old = view
        .find(schema, name)
        .filter(|old| new.is_none_or(|new| place(old.schema()) < place(new.0)));
    old.map(catalog::Relation::oid).or(new.map(|new| new.2)).or_else(|| {
        let found = view.find_type(schema, name)?;
        composite(view.catalog.object(found)?)
    })
}

/// The relation that stands for a composite type.
fn composite(object: &Descriptor) -> Option<Oid> {
    let Descriptor::Type(ty) = object else { return None };
    let TypeBody::Composite(body) = &ty.body else { return None };
    Some(body.relation)
}

/// A type by any of its spellings: `integer`, `int4[]`, `character varying(3)`.
fn type_named(view: &StatementContext, text: &str) -> Option<Oid> {
    let cast = crate::common::tokens::parse_within_budget(
        &format!("NULL::{text}"),
        grammar::parse_expression,
    )
    .ok()?;
    let Expr::Cast { data_type, .. } = cast else { return None };
    binder::data_type(&data_type, view).ok().map(|ty| ty.oid)
}

// Functions by name: what `regproc` and `regprocedure` read and print.

/// Built-in functions by name. Drivers print the functions of all types when they connect.
static BUILTINS: LazyLock<HashMap<&str, Vec<&Proc>>> = LazyLock::new(|| {
    let mut named: HashMap<&str, Vec<&Proc>> = HashMap::new();
    for proc in procs() {
        named.entry(proc.name).or_default().push(proc);
    }
    named
});

/// A function by its name alone; `None` when there are several.
pub(crate) fn function(view: &StatementContext, text: &str) -> Option<Oid> {
    let builtin = builtins_named(text).iter().map(|proc| proc.oid);
    let mut found = builtin.chain(written(view, text, None)).peekable();
    match found.peek() {
        Some(_) => only(found),
        None => only(newer_named(view, text).map(|proc| proc.oid)),
    }
}

/// A function by its name and arguments: `f(integer, text)`.
fn function_with_arguments(view: &StatementContext, text: &str) -> Option<Oid> {
    let (name, args) = signature(view, text)?;
    let builtin = builtins_named(name).iter().filter(|proc| proc.arg_types == args);
    let found = builtin.map(|proc| proc.oid).chain(written(view, name, Some(&args))).next();
    found.or_else(|| Some(newer_named(view, name).find(|proc| proc.arg_types == args)?.oid))
}

/// Whether a name alone means more than one built-in function.
fn has_several_functions(text: &str) -> bool {
    builtins_named(text).len() > 1
}

/// Functions of users with a name, and with these arguments if any are given.
fn written(view: &StatementContext, text: &str, args: Option<&[Oid]>) -> Vec<Oid> {
    let (schemas, name) = match quote::split_qualified(text).as_deref() {
        Some([name]) => (view.lasting_path(), name.clone()),
        Some([schema, name]) => (view.schemas_to_search(Some(schema)), name.clone()),
        _ => return Vec::new(),
    };
    let mut out = Vec::new();
    for schema in schemas {
        let found = view.catalog.functions_named(schema, &name);
        let found = found.filter(|f| args.is_none_or(|args| args == f.argument_types()));
        out.extend(found.map(|function| function.oid));
    }
    out
}

/// The name of a function, with its schema where the name alone means several.
fn function_name(view: &StatementContext, oid: Oid) -> Option<String> {
    let (schema, name) = match view.catalog.function(oid) {
        Some(function) => {
            let schema = view.catalog.schema(function.schema)?.name.to_string();
            (schema, function.name.to_string())
        }
        None => ("pg_catalog".to_owned(), proc_in(view.version, oid)?.name.to_owned()),
    };
    let name = view.quoted(&name);

    // The name alone has to lead back to the same function.
    match function(view, &name) {
        Some(found) if found == oid => Some(name),
        _ => Some(format!("{}.{name}", view.quoted(&schema))),
    }
}

/// A name or symbol, and the types in the parentheses behind it.
fn signature<'t>(view: &StatementContext, text: &'t str) -> Option<(&'t str, Vec<Oid>)> {
    let (name, types) = text.trim().strip_suffix(')')?.split_once('(')?;
    let named = |text: &str| match text.trim() {
        text if text.eq_ignore_ascii_case("none") => Some(0),
        text => type_named(view, text),
    };
    let types = match types.trim() {
        "" => Vec::new(),
        types => types.split(',').map(named).collect::<Option<Vec<Oid>>>()?,
    };
    Some((name.trim(), types))
}

/// The built-in functions that a text may mean.
fn builtins_named(text: &str) -> &'static [&'static Proc] {
    let found = built_in_name(text).and_then(|name| BUILTINS.get(name.as_str()));
    found.map_or(&[], Vec::as_slice)
}

/// Those that version 18 adds. As in a call, they give way to those of users.
fn newer_named(view: &StatementContext, text: &str) -> impl Iterator<Item = &'static Proc> {
    let name = built_in_name(text).filter(|_| view.version.is_18());
    newer_procs().iter().filter(move |proc| name.as_deref() == Some(proc.name))
}

/// The one OID; `None` if there are several.
fn only(mut found: impl Iterator<Item = Oid>) -> Option<Oid> {
    let first = found.next()?;
    found.next().is_none().then_some(first)
}

// Operators by name: what `regoper` and `regoperator` read and print.

/// An operator of PostgreSQL or of a user.
struct OperatorEntry {
    oid: Oid,
    schema: Oid,
    symbol: String,
    /// 0 stands for no operand.
    operands: [Oid; 2],
}

impl OperatorEntry {
    fn built_in(operator: &functions::Operator) -> OperatorEntry {
        let (symbol, operands) = (operator.symbol.to_owned(), [operator.left, operator.right]);
        OperatorEntry { oid: operator.oid, schema: PG_CATALOG, symbol, operands }
    }

    fn written(operator: &catalog::Operator) -> OperatorEntry {
        let (symbol, operands) = (operator.name.clone(), [operator.left, operator.right]);
        OperatorEntry { oid: operator.oid, schema: operator.schema, symbol, operands }
    }

    /// The symbol, with its schema unless the symbol alone leads to this operator. `found`: where it leads.
    fn name(&self, view: &StatementContext, found: Option<Oid>) -> Option<String> {
        if found == Some(self.oid) {
            return Some(self.symbol.clone());
        }
        let schema = view.catalog.schema(self.schema)?;
        Some(format!("{}.{}", view.quoted(&schema.name), self.symbol))
    }
}

/// An operator by its symbol alone; `None` when there are several.
fn by_symbol(view: &StatementContext, text: &str) -> Option<Oid> {
    only(in_sight(view, text).iter().map(|known| known.oid))
}

/// An operator by its symbol and operands: `+(integer, integer)`; NONE stands for no operand.
fn by_signature(view: &StatementContext, text: &str) -> Option<Oid> {
    let (symbol, operands) = signature(view, text)?;
    with_operands(view, symbol, &operands)
}

/// Whether a symbol alone means more than one built-in operator.
fn has_several(text: &str) -> bool {
    built_in(text.trim().trim_start_matches("pg_catalog.")).count() > 1
}

/// The symbol of an operator, with its schema where the symbol alone means several.
fn operator_name(view: &StatementContext, oid: Oid) -> Option<String> {
    let known = by_oid(view, oid)?;
    known.name(view, by_symbol(view, &known.symbol))
}

/// `+(integer,integer)`.
fn name_with_operands(view: &StatementContext, oid: Oid) -> Option<String> {
    let known = by_oid(view, oid)?;
    let name = known.name(view, with_operands(view, &known.symbol, &known.operands))?;
    let operand = |ty: Oid| match ty {
        0 => "NONE".to_owned(),
        _ => view.type_name(ty).unwrap_or_else(|| types::sql_name(ty)),
    };
    Some(format!("{name}({})", known.operands.map(operand).join(",")))
}

fn with_operands(view: &StatementContext, symbol: &str, operands: &[Oid]) -> Option<Oid> {
    let found = in_sight(view, symbol).into_iter().find(|known| known.operands == *operands);
    found.map(|known| known.oid)
}

/// The operators that a symbol with or without a schema may mean, in the order of the search path.
fn in_sight(view: &StatementContext, text: &str) -> Vec<OperatorEntry> {
    // No symbol has a dot in it.
    let (schemas, symbol) = match text.trim().rsplit_once('.') {
        None => (view.path.clone(), text.trim()),
        Some((schema, symbol)) => {
            let names = quote::split_qualified(schema).unwrap_or_default();
            let schema = names.last().and_then(|name| view.schema_oid(name));
            (schema.into_iter().collect(), symbol)
        }
    };

    let mut out = Vec::new();
    for schema in schemas {
        if schema == PG_CATALOG {
            out.extend(built_in(symbol));
        }
        out.extend(
            view.catalog.operators_named(schema, symbol).map(|found| OperatorEntry::written(found)),
        );
    }
    out
}

fn built_in(symbol: &str) -> impl Iterator<Item = OperatorEntry> {
    all_operators()
        .filter(move |op| op.symbol == symbol && op.oid != 0)
        .map(OperatorEntry::built_in)
}

fn by_oid(view: &StatementContext, oid: Oid) -> Option<OperatorEntry> {
    match view.catalog.get::<catalog::Operator>(oid) {
        Some(found) => Some(OperatorEntry::written(found)),
        None => all_operators().find(|op| op.oid == oid && oid != 0).map(OperatorEntry::built_in),
    }
}

// What is wrong with a text that `regclass` and its kin cannot read.

/// Why no name can look like this; `None` when there might be an object.
pub fn syntax_problem(reg_type: Oid, text: &str) -> Option<SqlError> {
    match reg_type {
        // Written with what stands in parentheses behind the name.
        oid::REGPROCEDURE | oid::REGOPERATOR => {
            let side = match text.contains('(') {
                false => "left",
                true if text.trim_end().ends_with(')') => return None,
                true => "right",
            };
            let message = format!("expected a {side} parenthesis");
            return Some(SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message));
        }
        oid::REGTYPE => {
            let message = format!("invalid type name \"{text}\"");
            let is_blank = text.trim().is_empty();
            return is_blank.then(|| SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        _ => {}
    }

    let invalid = || SqlError::new(sqlstate::INVALID_NAME, "invalid name syntax");
    let Some(names) = quote::split_qualified(text) else { return Some(invalid()) };

    // Schemas and roles are in no schema; other names have up to three parts.
    match (names.len(), reg_type) {
        (1, _)
        | (
            2 | 3,
            oid::REGCLASS
            | oid::REGPROC
            | oid::REGOPER
            | oid::REGCOLLATION
            | oid::REGCONFIG
            | oid::REGDICTIONARY,
        ) => None,
        (_, oid::REGNAMESPACE | oid::REGROLE) => Some(invalid()),
        _ => {
            let kind = if reg_type == oid::REGCLASS { "relation" } else { "qualified" };
            let shown = names.join(".");
            let message = format!("improper {kind} name (too many dotted names): {shown}");
            Some(SqlError::new(sqlstate::SYNTAX_ERROR, message))
        }
    }
}

/// Why a text means no object although there may be some of its name.
pub(crate) fn problem(reg_type: Oid, text: &str) -> Option<SqlError> {
    if let Some(problem) = syntax_problem(reg_type, text) {
        return Some(problem);
    }

    // These types have no arguments that could tell functions of one name apart.
    let several = match reg_type {
        oid::REGPROC if has_several_functions(text) => {
            format!("more than one function named \"{text}\"")
        }
        oid::REGOPER if has_several(text) => {
            format!("more than one operator named {text}")
        }
        _ => return None,
    };
    Some(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, several))
}
