//! Whole statements.

use super::{
    CopyStatement, Dml, Explain, Expr, Function, Ident, Lock, Query, SessionCommand,
    TransactionCommand,
};
use crate::Utility;

/// Any statement.
#[derive(Clone, Debug, PartialEq)]
pub enum Statement {
    Query(Box<Query>),
    Dml(Box<Dml>),
    Call(Box<Function>),
    /// RETURN in the body of an SQL function.
    Return(Box<Expr>),
    Explain(Explain),
    Copy(Box<CopyStatement>),
    Transaction(TransactionCommand),
    Session(SessionCommand),
    Lock(Lock),
    /// LOAD, with the name of a library.
    Load(String),
    Listen(Ident),
    /// `None` stands for `*`.
    Unlisten(Option<Ident>),
    Notify {
        channel: Ident,
        payload: Option<String>,
    },
    /// DDL and maintenance.
    Utility(Box<Utility>),
}

impl Statement {
    /// The DDL or maintenance command, if it is one.
    pub fn utility(&self) -> Option<&Utility> {
        match self {
            Statement::Utility(utility) => Some(utility),
            _ => None,
        }
    }

    /// The command tag, without a row count. Errors name the statement by it too.
    pub fn tag(&self) -> String {
        let tag = match self {
            Statement::Query(_) => "SELECT",
            Statement::Dml(dml) => match **dml {
                Dml::Insert(_) => "INSERT",
                Dml::Update(_) => "UPDATE",
                Dml::Delete(_) => "DELETE",
                Dml::Merge(_) => "MERGE",
            },
            Statement::Call(_) => "CALL",
            Statement::Return(_) => "RETURN",
            Statement::Explain(_) => "EXPLAIN",
            Statement::Copy(_) => "COPY",
            Statement::Transaction(command) => command.tag(),
            Statement::Session(command) => command.tag(),
            Statement::Lock(_) => "LOCK TABLE",
            Statement::Load(_) => "LOAD",
            Statement::Listen(_) => "LISTEN",
            Statement::Unlisten(_) => "UNLISTEN",
            Statement::Notify { .. } => "NOTIFY",
            Statement::Utility(utility) => return utility.tag(),
        };

        tag.to_owned()
    }

    /// The command's name if PostgreSQL refuses it inside a transaction block.
    pub fn needs_no_block(&self) -> Option<&'static str> {
        self.utility()?.needs_no_block()
    }
}
