//! PL/pgSQL: blocks of statements around SQL.
//!
//! [`read`] makes a tree of the code in one pass, in which variables are numbers. A piece of SQL in it is
//! parsed, and knows which names are in sight where it stands; its caller binds it with them.
//!
//! ```text
//! DECLARE n int := 1; BEGIN n := n + a; …
//! variables: [a, found, n]        Assign { place: Variable(2), value: "n + a", … }
//! ```

mod block;
mod conditions;
mod control;
mod cursor;
mod declare;
mod errors;
pub(crate) mod lexer;
mod loops;
mod names;
mod pieces;
mod plain;
mod raise;
mod reader;
mod returns;
mod sql;
mod tree;

pub use conditions::{Condition, code_named};
pub use names::Names;
pub use tree::*;

use crate::ParsedStatement;
use reader::Reader;
use types::{Oid, SqlError, SqlResult, SqlType};

/// What the code of a function is read for.
pub struct Header {
    /// The function's name: it may stand in front of a parameter's.
    pub name: Option<String>,
    /// The first variables: parameters, and what the server itself says.
    pub variables: Vec<Given>,
    pub result: Returning,
}

/// A variable that is there before the code begins.
pub struct Given {
    /// Its names: `$1` and `a`. One without a name is reached by the server alone.
    pub names: Vec<String>,
    pub ty: SqlType,
    pub is_constant: bool,
}

/// What RETURN may say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Returning {
    /// Nothing: functions that return void, and DO.
    Nothing,
    /// Nothing: a procedure.
    Procedure,
    Value,
    /// Nothing, as parameters hold the value.
    Parameters,
    /// RETURN NEXT says the rows.
    Set,
    /// RETURN NEXT takes the parameters.
    SetOfParameters,
}

/// What has to be asked of the session and its catalog while code is read.
pub trait Host {
    /// The type of a declaration as it is written: `numeric(10, 2)`, `t.a%TYPE`, `t%ROWTYPE`.
    fn named(&self, text: &str) -> SqlResult<SqlType>;
    /// The type and collation of `name%TYPE`, or the row of `name%ROWTYPE`. `None` if there is no such thing.
    fn copied(&self, names: &[String], is_row: bool) -> SqlResult<Option<(SqlType, Oid)>>;
    /// The collation of a name.
    fn collation(&self, names: &[String]) -> SqlResult<Option<Oid>>;
    /// The error to stop with, once the statement is cancelled or has timed out.
    fn interrupted(&self) -> Option<SqlError>;
    /// Parses a piece of SQL. A host may do that on another thread, so that it can be interrupted.
    fn parse(&self, sql: &str) -> SqlResult<Vec<ParsedStatement>> {
        crate::parse(sql)
    }
    /// Frees what the reader has needed for code of so many bytes. That takes time if the code is long.
    fn free(&self, _bytes: usize, remains: Box<dyn Send>) {
        drop(remains);
    }
}

/// An error in code. Its position, if it has one, is in the code.
#[derive(Debug)]
pub struct Misread {
    pub error: SqlError,
    /// The line up to which the code was read.
    pub line: u32,
}

/// Reads code.
pub fn read(text: &str, header: &Header, host: &dyn Host) -> Result<Code, Misread> {
    let reader = Reader::new(text, header, host);
    let mut reader = reader.map_err(|error| Misread { error, line: 1 })?;
    let code = reader.code().map_err(|error| Misread { error, line: reader.line() });
    host.free(text.len(), Box::new((reader.tokens, reader.pieces, reader.abandoned)));
    code
}

#[cfg(test)]
mod tests;
