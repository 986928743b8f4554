//! Code whose variables are numbers.

use super::conditions::Condition;
use super::names::Names;
use crate::ParsedStatement;
use crate::ast::{AccessExpr, FetchDirection};
use std::sync::Arc;
use types::SqlType;

/// The code of a function, of a trigger or of DO.
#[derive(Debug)]
pub struct Code {
    /// All variables, parameters first; a block gives its own their first values.
    pub variables: Vec<Variable>,
    pub body: Block,
    /// What a name means that is both a variable and a column; `None`: what the session says.
    pub on_conflict: Option<Conflict>,
    /// Whether errors of INTO STRICT tell the parameters; `None`: what the session says.
    pub prints_strict_params: Option<bool>,
    /// Variables whose names others had that were in sight, and where they are declared: characters
    /// from 1.
    pub shadowing: Vec<(String, u32)>,
    /// How many pieces of SQL there are.
    pub sql_count: usize,
}

/// What counts where a name is a variable and a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// It is ambiguous.
    Error,
    Variable,
    Column,
}

/// A variable.
#[derive(Debug)]
pub struct Variable {
    pub name: String,
    pub line: u32,
    pub ty: SqlType,
    /// That of COLLATE or `%TYPE`; 0 for that of the call.
    pub collation: types::Oid,
    pub is_constant: bool,
    pub is_not_null: bool,
    pub value: Option<Sql>,
    /// The query of a cursor that is declared with one.
    pub cursor: Option<Cursor>,
}

/// `CURSOR (a int) FOR query`.
#[derive(Debug)]
pub struct Cursor {
    pub parameters: Vec<usize>,
    pub query: Sql,
    pub scroll: Option<bool>,
}

/// Whether values of a type are rows.
pub fn is_row(ty: SqlType) -> bool {
    let base = types::base_oid(ty.oid);
    base == types::oid::RECORD || types::fields_of(base).is_some()
}

/// `[DECLARE …] BEGIN … [EXCEPTION …] END`.
#[derive(Debug)]
pub struct Block {
    pub label: Option<String>,
    pub declared: Vec<usize>,
    pub body: Vec<Step>,
    pub handlers: Option<Handlers>,
}

/// EXCEPTION.
#[derive(Debug)]
pub struct Handlers {
    pub sqlstate: usize,
    pub sqlerrm: usize,
    pub list: Vec<Handler>,
}

/// `WHEN condition OR condition THEN …`.
#[derive(Debug)]
pub struct Handler {
    pub conditions: Vec<Condition>,
    pub body: Vec<Step>,
}

/// An expression, or a statement of SQL.
#[derive(Debug)]
pub struct Sql {
    /// Its number in the code.
    pub number: usize,
    /// Itself as it stands in the code.
    pub text: String,
    pub kind: SqlKind,
    pub parsed: Arc<ParsedStatement>,
    /// The variables that it may name.
    pub names: Names,
}

/// What a piece of SQL is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SqlKind {
    Statement,
    /// A value: it was parsed as `SELECT text`.
    Expression,
    /// `target := value`: what stands behind so many bytes was parsed so.
    Assignment(usize),
}

/// In front of an expression, so that it is a query.
const SELECT: &str = "SELECT ";

impl Sql {
    /// The text that was parsed.
    pub fn query(&self) -> String {
        match self.kind {
            SqlKind::Statement => self.text.clone(),
            SqlKind::Expression => format!("{SELECT}{}", self.text),
            SqlKind::Assignment(value) => format!("{SELECT}{}", &self.text[value..]),
        }
    }

    /// The place in the text of one in the query.
    pub fn place(&self, position: u32) -> u32 {
        let behind = position.saturating_sub(SELECT.len() as u32).max(1);
        match self.kind {
            SqlKind::Statement => position,
            SqlKind::Expression => behind,
            SqlKind::Assignment(value) => behind + self.text[..value].chars().count() as u32,
        }
    }
}

/// Where a value goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    Variable(usize),
    /// A field of a record.
    Field(usize, String),
}

impl Place {
    /// The variable that changes.
    pub fn variable(&self) -> usize {
        match self {
            Place::Variable(number) | Place::Field(number, _) => *number,
        }
    }
}

/// Where the values of a row go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// All of them to one record.
    Row(usize),
    Places(Vec<Place>),
}

/// INTO.
#[derive(Debug)]
pub struct Into {
    pub target: Target,
    /// There has to be one row.
    pub is_strict: bool,
}

/// A statement and its line.
#[derive(Debug)]
pub struct Step {
    pub line: u32,
    pub action: Action,
}

/// Statements.
#[derive(Debug)]
pub enum Action {
    Block(Block),
    /// `place := value`; `steps` lead to a part of it: `a[1] := 2`.
    Assign {
        place: Place,
        steps: Vec<AccessExpr>,
        value: Sql,
    },
    If {
        arms: Vec<(Sql, Vec<Step>)>,
        otherwise: Vec<Step>,
    },
    /// CASE: the operand goes to a variable that the conditions name.
    Case {
        operand: Option<(Sql, usize)>,
        arms: Vec<(Sql, Vec<Step>)>,
        otherwise: Option<Vec<Step>>,
    },
    Loop {
        label: Option<String>,
        rounds: Rounds,
        body: Vec<Step>,
    },
    /// EXIT and CONTINUE.
    Leave {
        is_continue: bool,
        label: Option<String>,
        when: Option<Sql>,
    },
    /// RETURN; without a value that of the parameters that are written to.
    Return(Option<Sql>),
    /// RETURN NEXT.
    ReturnNext(Option<Sql>),
    /// RETURN QUERY.
    ReturnQuery(Query),
    Raise(Raise),
    Assert {
        condition: Sql,
        message: Option<Sql>,
    },
    /// PERFORM: a query whose rows are dropped.
    Perform(Sql),
    /// CALL and DO.
    Call(Sql),
    /// GET DIAGNOSTICS: places, and what they are to hold.
    Diagnostics {
        is_stacked: bool,
        items: Vec<(Place, Item)>,
    },
    /// Any other statement of SQL.
    Run {
        sql: Sql,
        into: Option<Into>,
    },
    /// EXECUTE.
    Execute {
        text: Sql,
        into: Option<Into>,
        using: Vec<Sql>,
    },
    Open {
        cursor: usize,
        opened: Opened,
        scroll: Option<bool>,
    },
    /// FETCH, and MOVE without a target.
    Fetch {
        cursor: usize,
        direction: Direction,
        into: Option<Target>,
    },
    Close {
        cursor: usize,
    },
    Commit {
        chain: bool,
    },
    Rollback {
        chain: bool,
    },
}

/// A query whose rows are wanted.
#[derive(Debug)]
pub enum Query {
    Static(Sql),
    /// EXECUTE text USING …
    Dynamic {
        text: Sql,
        using: Vec<Sql>,
    },
}

/// What OPEN opens.
#[derive(Debug)]
pub enum Opened {
    Query(Query),
    /// The cursor's own query, with its arguments.
    Declared(Option<Sql>),
}

/// Where FETCH goes.
#[derive(Debug)]
pub enum Direction {
    Plain(FetchDirection),
    /// A number of rows that is computed.
    Forward(Sql),
    Backward(Sql),
    Absolute(Sql),
    Relative(Sql),
}

/// How often a loop goes round.
#[derive(Debug)]
pub enum Rounds {
    /// LOOP
    Forever,
    /// WHILE
    While(Sql),
    /// `FOR i IN [REVERSE] first .. last [BY step]`
    Numbers { variable: usize, is_reverse: bool, first: Sql, last: Sql, step: Option<Sql> },
    /// `FOR row IN query`
    Rows { target: Target, query: Query },
    /// `FOR row IN cursor(…)`
    Cursor { record: usize, cursor: usize, arguments: Option<Sql> },
    /// `FOREACH x [SLICE n] IN ARRAY a`
    Elements { target: Target, slice: u32, array: Sql },
}

/// What GET DIAGNOSTICS asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Item {
    RowCount,
    RoutineOid,
    Context,
    Detail,
    Hint,
    ErrorContext,
    Column,
    Constraint,
    DataType,
    Message,
    Table,
    Schema,
    SqlState,
}

/// RAISE.
#[derive(Debug)]
pub struct Raise {
    pub severity: types::Severity,
    /// A name or a code.
    pub condition: Option<String>,
    /// A text with `%` for each argument.
    pub format: Option<String>,
    pub arguments: Vec<Sql>,
    pub options: Vec<(RaiseOption, Sql)>,
}

/// `USING option = …`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaiseOption {
    ErrCode,
    Message,
    Detail,
    Hint,
    Column,
    Constraint,
    DataType,
    Table,
    Schema,
}
