//! Functions and procedures that users have written.

use super::object::kind_of;
use super::{Header, Object, Oid, ViewSource};
use crate::names::Name;
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;
use types::SqlType;

/// A function or procedure. Its code is text in a language that the session knows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Function {
    pub header: Header,
    pub kind: FunctionKind,
    /// Parameters of all modes, columns of RETURNS TABLE included, in the order of the declaration.
    pub parameters: Vec<Parameter>,
    /// The OID of the type of its value or of its rows.
    pub returns: Oid,
    /// It returns any number of rows.
    pub returns_set: bool,
    /// The language's name.
    pub language: String,
    /// The text that follows AS, or the body in SQL itself.
    pub body: String,
    /// The body was not written as a string: `RETURN …` or `BEGIN ATOMIC … END`.
    pub is_sql_body: bool,
    pub volatility: FunctionVolatility,
    /// Answers NULL when an argument is NULL, without being called.
    pub is_strict: bool,
    pub is_security_definer: bool,
    pub is_leakproof: bool,
    pub parallel: Parallel,
    /// COST and ROWS as they were written; `None` stands for the language's own.
    pub cost: Option<String>,
    pub rows: Option<String>,
    /// Parameters that are set while it runs, by name.
    pub settings: Vec<Setting>,
    /// The search path under which a body in SQL itself was written.
    pub search_path: Vec<String>,
    /// What an aggregate is made of.
    pub aggregate: Option<Aggregate>,
    /// The relations that such a body names, as it goes on to know them.
    pub sources: Vec<ViewSource>,
    /// Such a body as it was written, without references.
    pub written_body: String,
    /// What LANGUAGE c has named, if not empty. `language` and `body` are those of the extension's function then.
    pub library: String,
    pub symbol: String,
    pub unknown: UnknownFields,
}
record!(Function {
    1: header,
    2: kind,
    3: parameters,
    4: returns,
    5: returns_set,
    6: language,
    7: body,
    8: is_sql_body,
    9: volatility,
    10: is_strict,
    11: is_security_definer,
    12: is_leakproof,
    13: parallel,
    14: cost,
    15: rows,
    16: settings,
    17: search_path,
    18: aggregate,
    19: sources,
    20: written_body,
    21: library,
    22: symbol,
});

/// An aggregate: a function takes its state from row to row, and another one makes the result of
/// the last state. The body of the aggregate calls them: `SELECT step($1, $2); SELECT last($1)`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Aggregate {
    /// Type of the state.
    pub state: Oid,
    /// SFUNC.
    pub step: Oid,
    pub is_step_strict: bool,
    /// FINALFUNC, 0 without.
    pub last: Oid,
    pub is_last_strict: bool,
    /// INITCOND: the first state as text.
    pub initial: Option<String>,
    /// COMBINEFUNC, SERIALFUNC, DESERIALFUNC: 0 without.
    pub combine: Oid,
    pub serialize: Oid,
    pub deserialize: Oid,
    /// FINALFUNC_MODIFY: `r` if empty, `s` or `w`.
    pub modify: String,
    /// Stored from cluster version 7 on.
    pub moving: Option<MovingAggregate>,
    /// SORTOP, 0 without. Stored from cluster version 9 on.
    pub sort_operator: Oid,
    pub unknown: UnknownFields,
}
record!(Aggregate {
    1: state,
    2: step,
    3: is_step_strict,
    4: last,
    5: is_last_strict,
    6: initial,
    7: combine,
    8: serialize,
    9: deserialize,
    10: modify,
    11: moving,
    12: sort_operator,
});

/// The functions of an aggregate for window frames that rows also leave.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MovingAggregate {
    /// MSTYPE.
    pub state: Oid,
    /// MSFUNC.
    pub step: Oid,
    /// MINVFUNC, which is as strict as the step.
    pub inverse: Oid,
    pub is_step_strict: bool,
    /// MFINALFUNC, 0 without.
    pub last: Oid,
    pub is_last_strict: bool,
    /// MINITCOND.
    pub initial: Option<String>,
    /// MFINALFUNC_MODIFY: `r` if empty, `s` or `w`.
    pub modify: String,
    /// Like the aggregate's own, with the inverse as a last statement.
    pub body: String,
    pub unknown: UnknownFields,
}
record!(MovingAggregate {
    1: state,
    2: step,
    3: inverse,
    4: is_step_strict,
    5: last,
    6: is_last_strict,
    7: initial,
    8: modify,
    9: body,
});

/// `prokind`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FunctionKind {
    #[default]
    Function,
    Procedure,
    Aggregate,
}
wire_enum!(FunctionKind { Function = 1, Procedure = 2, Aggregate = 3 });

/// `provolatile`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FunctionVolatility {
    #[default]
    Volatile,
    Stable,
    Immutable,
}
wire_enum!(FunctionVolatility { Volatile = 1, Stable = 2, Immutable = 3 });

/// `proparallel`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Parallel {
    #[default]
    Unsafe,
    Restricted,
    Safe,
}
wire_enum!(Parallel { Unsafe = 1, Restricted = 2, Safe = 3 });

/// A parameter of a function.
#[derive(Clone, Debug, PartialEq)]
pub struct Parameter {
    /// Empty where it has none.
    pub name: String,
    pub mode: ParameterMode,
    pub ty: SqlType,
    /// The default as SQL.
    pub default: Option<String>,
    pub unknown: UnknownFields,
}
record!(Parameter { 1: name, 2: mode, 3: ty, 4: default });

/// `proargmodes`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ParameterMode {
    #[default]
    In,
    Out,
    InOut,
    Variadic,
    /// A column of RETURNS TABLE.
    Table,
}
wire_enum!(ParameterMode { In = 1, Out = 2, InOut = 3, Variadic = 4, Table = 5 });

/// `SET name TO value` of a function.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Setting {
    pub name: String,
    pub value: String,
    pub unknown: UnknownFields,
}
record!(Setting { 1: name, 2: value });

impl ParameterMode {
    /// True for what a call gives.
    pub fn is_input(self) -> bool {
        matches!(self, ParameterMode::In | ParameterMode::InOut | ParameterMode::Variadic)
    }

    /// As `proargmodes` has it.
    pub fn letter(self) -> char {
        match self {
            ParameterMode::In => 'i',
            ParameterMode::Out => 'o',
            ParameterMode::InOut => 'b',
            ParameterMode::Variadic => 'v',
            ParameterMode::Table => 't',
        }
    }

    /// True for what the result has a column for.
    pub fn is_output(self) -> bool {
        matches!(self, ParameterMode::Out | ParameterMode::InOut | ParameterMode::Table)
    }
}

impl Function {
    /// The parameters that a call gives.
    pub fn inputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_input())
    }

    /// The parameters that the result has columns for.
    pub fn outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_output())
    }

    /// Types of the arguments: what tells functions of one name apart.
    pub fn argument_types(&self) -> Vec<Oid> {
        self.inputs().map(|parameter| parameter.ty.oid).collect()
    }
}

impl Object for Function {
    const CLASS: Oid = 1255;
    kind_of!(Function);

    fn names(&self) -> Vec<Name> {
        vec![Name::of_function(self.schema, &self.name, &self.argument_types())]
    }

    fn refers_to(&self) -> Vec<Oid> {
        // DROP TYPE must find the functions that have a parameter of the type.
        let types = self.parameters.iter().map(|parameter| parameter.ty.oid).chain([self.returns]);
        let parts = self.aggregate.iter().flat_map(|parts| [parts.state, parts.step, parts.last]);
        types.chain(parts).filter(|oid| *oid > types::BUILT_IN_MAX).collect()
    }
}
