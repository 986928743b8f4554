//! What CREATE and ALTER POLICY say of a policy.

use crate::ddl::Ddl;
use crate::ddl::place::{placed, unplaced};
use crate::session::names::fold;
use binder::{BoundView, Stored};
use catalog::acl::EVERYBODY;
use catalog::{Condition, Oid, PolicyCommand as Command, Table, UnknownFields};
use grammar::utility::policy::PolicyParts;
use grammar::utility::role::RoleName;
use sqlparser::ast::{Expr, Ident, Statement};
use types::{Severity, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// One PERMISSIVE policy that allows a row is enough; RESTRICTIVE ones all have to allow it.
    pub(super) fn is_restrictive(&self, kind: Option<&Ident>) -> SqlResult<bool> {
        Ok(match kind.map(|kind| (kind, fold(kind))) {
            None => false,
            Some((_, word)) if word == "permissive" => false,
            Some((_, word)) if word == "restrictive" => true,
            Some((kind, word)) => {
                let message = format!("unrecognized row security option \"{word}\"");
                let hint = "Only PERMISSIVE or RESTRICTIVE policies are supported currently.";
                let error = SqlError::new(sqlstate::SYNTAX_ERROR, message).with_hint(hint);
                return Err(placed(error, self.sql, |places| places.at(kind.span)));
            }
        })
    }

    pub(super) fn policy_roles(&mut self, names: &[RoleName]) -> SqlResult<Vec<Oid>> {
        if names.is_empty() {
            return Ok(vec![EVERYBODY]);
        }
        let is_public = |name: &RoleName| matches!(name, RoleName::Public(_));
        if names.iter().any(is_public) {
            if names.len() > 1 {
                let message = "ignoring specified roles other than PUBLIC";
                let warning = SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
                    .with_hint("All roles are members of the PUBLIC role.");
                self.tell(Severity::Warning, warning);
            }
            return Ok(vec![EVERYBODY]);
        }
        Ok(self.roles_named(names)?.iter().map(|role| role.oid).collect())
    }

    /// A condition as it is kept.
    pub(super) fn condition(
        &mut self,
        condition: Option<&Expr>,
        table: &Table,
    ) -> SqlResult<Option<Condition>> {
        let Some(condition) = condition else { return Ok(None) };

        // By itself first: errors have its words, and their place.
        self.check_expression(condition, Some(table), Stored::Policy, SqlType::BOOL)
            .map_err(unplaced)?;

        // It is kept as the query of a view is: with what it reads, and with the search path of
        // now.
        let name = self.quoted_in_schema(table, &table.name);
        let text = format!("SELECT 1 FROM {name} WHERE ({condition})");
        let Statement::Query(query) = grammar::parse_statement(&text)? else {
            return Err(SqlError::internal("a condition is not one"));
        };
        let (query, bound): (String, BoundView) = self.bind_view(&query)?;
        let search_path = self.view().path_names.clone();
        let sources = bound.sources;
        Ok(Some(Condition { query, search_path, sources, unknown: UnknownFields::default() }))
    }
}

/// What a policy is for: the word behind FOR.
pub(super) fn command_of(word: Option<&Ident>) -> SqlResult<Command> {
    Ok(match word.map(fold).as_deref() {
        None | Some("all") => Command::All,
        Some("select") => Command::Select,
        Some("insert") => Command::Insert,
        Some("update") => Command::Update,
        Some("delete") => Command::Delete,
        Some(_) => {
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, "unrecognized policy command"));
        }
    })
}

/// New rows are checked where there are some, and found where there were some before.
pub(super) fn check_parts(command: Command, parts: &PolicyParts) -> SqlResult<()> {
    let wrong = |message| Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
    match command {
        // SELECT and DELETE write no rows that could be checked.
        Command::Select | Command::Delete if parts.check.is_some() => {
            wrong("WITH CHECK cannot be applied to SELECT or DELETE")
        }
        // An INSERT reads no old rows that USING could hide.
        Command::Insert if parts.using.is_some() => {
            wrong("only WITH CHECK expression allowed for INSERT")
        }
        _ => Ok(()),
    }
}
