//! CREATE, ALTER and DROP of functions and procedures.

mod body;
mod options;
mod parameters;

use super::Utility;
use super::domain::cascade;
use crate::ast::{Expr, Ident, ObjectName, SettingChange, Span};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use body::read_body;
use options::next_option;
use parameters::{data_type, parameters, table_column};
use sqlparser::tokenizer::Token;

pub use parameters::ParameterType;
pub(super) use parameters::parameter;

/// `CREATE [OR REPLACE] FUNCTION …`, or PROCEDURE.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateFunction {
    pub or_replace: bool,
    pub is_procedure: bool,
    pub name: ObjectName,
    pub parameters: Vec<Parameter>,
    pub returns: Option<Returns>,
    pub options: Vec<FunctionOption>,
    pub body: Option<Body>,
    /// More than one body stands there.
    pub has_two_bodies: bool,
}

/// A parameter, or a column of RETURNS TABLE.
#[derive(Clone, Debug, PartialEq)]
pub struct Parameter {
    pub mode: Mode,
    /// The mode was written.
    pub is_marked: bool,
    pub name: Option<Ident>,
    pub ty: ParameterType,
    pub default: Option<Expr>,
}

/// `proargmodes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    In,
    Out,
    InOut,
    Variadic,
    Table,
}

/// RETURNS [SETOF] type.
#[derive(Clone, Debug, PartialEq)]
pub struct Returns {
    pub set: bool,
    pub ty: ParameterType,
}

/// What stands between the parameters and the body, in any order.
#[derive(Clone, Debug, PartialEq)]
pub enum FunctionOption {
    Language(Ident),
    /// `provolatile`: `i`, `s` or `v`.
    Volatility(char),
    Strict(bool),
    SecurityDefiner(bool),
    Leakproof(bool),
    /// `proparallel`: `s`, `r` or `u`.
    Parallel(char),
    Cost(String),
    Rows(String),
    Window,
    Setting(SettingChange),
    Support(ObjectName),
}

/// The code.
#[derive(Clone, Debug, PartialEq)]
pub enum Body {
    /// AS 'text'.
    Text(String),
    /// AS 'file', 'symbol'.
    Symbol(String, String),
    /// `RETURN …` or `BEGIN ATOMIC … END`: its place in the query string.
    Sql(Span),
}

/// A function that exists, as ALTER and DROP name it.
#[derive(Clone, Debug, PartialEq)]
pub struct FunctionName {
    pub name: ObjectName,
    /// `None`: the only one of that name.
    pub parameters: Option<Vec<Parameter>>,
}

/// FUNCTION, PROCEDURE, AGGREGATE or ROUTINE: what ALTER and DROP look for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoutineKind {
    Function,
    Procedure,
    Aggregate,
    Routine,
}

impl RoutineKind {
    /// The kind in a message.
    pub fn word(self) -> &'static str {
        match self {
            RoutineKind::Function => "function",
            RoutineKind::Procedure => "procedure",
            RoutineKind::Aggregate => "aggregate",
            RoutineKind::Routine => "routine",
        }
    }
}

/// What ALTER FUNCTION does.
#[derive(Clone, Debug, PartialEq)]
pub enum FunctionChange {
    Rename(Ident),
    Schema(Ident),
    Options(Vec<FunctionOption>),
}

const KINDS: &[(&str, RoutineKind)] = &[
    ("function", RoutineKind::Function),
    ("procedure", RoutineKind::Procedure),
    ("aggregate", RoutineKind::Aggregate),
    ("routine", RoutineKind::Routine),
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // CREATE may be followed by OR REPLACE.
    let replaces = if parser.is_ahead(1, "or") { 2 } else { 0 };
    let kind_ahead = |places: usize| KINDS.iter().any(|(word, _)| parser.is_ahead(places, word));
    if parser.is_ahead(0, "create") && kind_ahead(1 + replaces) {
        parser.need("create")?;
        let or_replace = parser.take("or replace");
        let create = create(parser, or_replace)?;
        return Ok(Some(Utility::CreateFunction(Box::new(create))));
    }

    if parser.is_ahead(0, "drop") && kind_ahead(1) {
        parser.need("drop")?;
        return drop(parser).map(Some);
    }
    if parser.is_ahead(0, "alter") && kind_ahead(1) {
        parser.need("alter")?;
        return alter(parser).map(Some);
    }
    Ok(None)
}

fn create(parser: &mut Parser<'_>, or_replace: bool) -> Parsed<CreateFunction> {
    let is_procedure = match parser.take_one(KINDS) {
        Some(RoutineKind::Function) => false,
        Some(RoutineKind::Procedure) => true,
        _ => return parser.unexpected(),
    };
    let name = parser.function_name()?;
    let mut parameters = parameters(parser)?;

    let mut returns = None;
    if parser.take("returns table") {
        // The columns count as parameters.
        parameters.extend(parser.parenthesized_list(table_column)?);
    } else if parser.take("returns") {
        // `RETURNS SETOF int` gives any number of rows.
        let set = parser.take("setof");
        returns = Some(Returns { set, ty: data_type(parser)? });
    }

    let mut options = Vec::new();
    let (mut body, mut has_two_bodies) = (None, false);
    // The options and the body may come in any order.
    loop {
        if let Some(found) = read_body(parser)? {
            // PostgreSQL refuses a second body only when the grammar is done, with a message of its own.
            has_two_bodies |= body.replace(found).is_some();
        } else if let Some(option) = next_option(parser, &options)? {
            options.push(option);
        } else {
            break;
        }
    }
    Ok(CreateFunction {
        or_replace,
        is_procedure,
        name,
        parameters,
        returns,
        options,
        body,
        has_two_bodies,
    })
}

fn drop(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let kind = parser.need_one(KINDS)?;
    let if_exists = parser.take("if exists");
    let functions = parser.list(function_name)?;
    let cascade = cascade(parser);
    Ok(Utility::DropFunction { kind, if_exists, functions, cascade })
}

fn alter(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let kind = parser.need_one(KINDS)?;
    let function = function_name(parser)?;
    let change = if parser.take("rename to") {
        FunctionChange::Rename(parser.name()?)
    } else if parser.take("set schema") {
        FunctionChange::Schema(parser.name()?)
    } else {
        let mut options = Vec::new();
        while let Some(option) = next_option(parser, &options)? {
            options.push(option);
        }
        // RESTRICT is in the standard and means nothing.
        parser.take("restrict");
        if options.is_empty() {
            return parser.unexpected();
        }
        FunctionChange::Options(options)
    };

    Ok(Utility::AlterFunction { kind, function, change })
}

/// `f`, `f(integer, OUT text)`.
pub(super) fn function_name(parser: &mut Parser<'_>) -> Parsed<FunctionName> {
    let name = parser.function_name()?;
    let parameters = match parser.ahead(0) {
        Token::LParen => Some(parameters(parser)?),
        _ => None,
    };
    Ok(FunctionName { name, parameters })
}
