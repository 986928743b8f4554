//! CREATE, ALTER and DROP POLICY.

use super::Ddl;
use super::messages::no_part_of_table;
use binder::{BoundView, Stored};
use catalog::acl::EVERYBODY;
use catalog::{Condition, Oid, Policy, PolicyCommand as Command, Table, UnknownFields};
use grammar::ast::{Expr, Ident, ObjectName, Statement};
use grammar::utility::policy::{PolicyCommand, PolicyParts};
use grammar::utility::role::RoleName;
use sql::common::names::{self, fold};
use sql::common::place::{placed, unplaced};
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn policy_command(&mut self, command: &PolicyCommand) -> SqlResult<()> {
        match command {
            PolicyCommand::Create { name, table, kind, command, parts } => {
                self.create_policy(name, table, (kind.as_ref(), command.as_ref()), parts).await
            }
            PolicyCommand::Alter { name, table, parts } => {
                let table = self.table_with_policies(table).await?;
                self.alter_policy(&table, &fold(name), parts).await
            }
            PolicyCommand::Rename { name, table, to } => {
                let table = self.table_with_policies(table).await?;
                let (name, to) = (fold(name), fold(to));
                // Names of policies are unique within a table.
                if policy_named(&table, &to).is_some() {
                    return Err(taken(&to, &table));
                }
                self.change_policy(&table, &name, |policy| policy.name = to).await
            }
            PolicyCommand::Drop { name, table, if_exists, .. } => {
                self.drop_policy(&fold(name), table, *if_exists).await
            }
            PolicyCommand::Comment { name, table, text } => {
                let table = self.table_with_policies(table).await?;
                let text = text.clone().filter(|text| !text.is_empty());
                self.change_policy(&table, &fold(name), |policy| policy.comment = text).await
            }
        }
    }

    /// A table that the session's role owns. It is locked, so that its policies stay as they are.
    async fn table_with_policies(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let table = self.find_owned_table(name)?;
        self.keep_writers_out(&table, catalog::TableLock::AccessExclusive).await?;
        self.lock_table(table.oid).await
    }

    async fn create_policy(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        (kind, command): (Option<&Ident>, Option<&Ident>),
        parts: &PolicyParts,
    ) -> SqlResult<()> {
        let is_restrictive = self.is_restrictive(kind)?;
        let command = command_of(command)?;

        // As in PostgreSQL, wrong clauses are reported before a missing table.
        check_parts(command, parts)?;

        let table = self.table_with_policies(table).await?;
        let name = fold(name);
        let mut policy = Policy { name, command, is_restrictive, ..Policy::default() };

        // Without TO, the policy is for all roles.
        policy.roles = self.policy_roles(parts.roles.as_deref().unwrap_or_default())?;
        policy.using = self.condition(parts.using.as_ref(), &table)?;
        policy.check = self.condition(parts.check.as_ref(), &table)?;

        if policy_named(&table, &policy.name).is_some() {
            return Err(taken(&policy.name, &table));
        }

        policy.oid = self.new_oid().await?;
        let mut new = Table::clone(&table);
        new.policies.push(policy);
        self.replace_table(&table, new).await.map(|_| ())
    }

    async fn alter_policy(
        &mut self,
        table: &Arc<Table>,
        name: &str,
        parts: &PolicyParts,
    ) -> SqlResult<()> {
        let mut policy = policy_named(table, name).cloned().ok_or_else(|| missing(name, table))?;
        check_parts(policy.command, parts)?;

        // What the statement does not mention stays as it is.
        if let Some(roles) = &parts.roles {
            policy.roles = self.policy_roles(roles)?;
        }

        if parts.using.is_some() {
            policy.using = self.condition(parts.using.as_ref(), table)?;
        }
        if parts.check.is_some() {
            policy.check = self.condition(parts.check.as_ref(), table)?;
        }
        self.change_policy(table, name, |known| *known = policy).await
    }

    async fn change_policy(
        &mut self,
        table: &Arc<Table>,
        name: &str,
        change: impl FnOnce(&mut Policy),
    ) -> SqlResult<()> {
        let old = self.lock_table(table.oid).await?;
        let mut new = Table::clone(&old);
        let found = new.policies.iter_mut().find(|policy| policy.name == name);
        change(found.ok_or_else(|| missing(name, table))?);
        self.replace_table(&old, new).await.map(|_| ())
    }

    async fn drop_policy(
        &mut self,
        name: &str,
        table: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<()> {
        // The notice names the table as the statement does.
        let written = names::parts(table).join(".");
        let table = match self.find(table) {
            // IF EXISTS covers a missing table, too.
            Err(error)
                if if_exists
                    && [sqlstate::UNDEFINED_TABLE, sqlstate::UNDEFINED_SCHEMA]
                        .contains(&error.code) =>
            {
                self.skip(&error.message);
                return Ok(());
            }
            _ => self.find_table(table)?,
        };

        match policy_named(&table, name) {
            Some(policy) => {
                self.view().need_owner_as("relation", table.oid)?;
                self.remove_policy(table.oid, policy.oid).await
            }
            None if if_exists => {
                self.skip(&format!("policy \"{name}\" for relation \"{written}\" does not exist"));
                Ok(())
            }
            None => Err(missing(name, &table)),
        }
    }

    pub(super) async fn remove_policy(&mut self, table: Oid, policy: Oid) -> SqlResult<()> {
        self.fence_shared(table, catalog::TableLock::AccessExclusive).await?;
        let old = self.lock_table(table).await?;
        let mut new = Table::clone(&old);
        new.policies.retain(|known| known.oid != policy);
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY.
    pub(super) async fn set_row_security(
        &mut self,
        table: Oid,
        change: impl FnOnce(&mut Table),
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut new = Table::clone(&old);
        change(&mut new);
        self.replace_table(&old, new).await.map(|_| ())
    }
}

fn policy_named<'t>(table: &'t Table, name: &str) -> Option<&'t Policy> {
    table.policies.iter().find(|policy| policy.name == name)
}

fn taken(name: &str, table: &Table) -> SqlError {
    let message = format!("policy \"{name}\" for table \"{}\" already exists", table.name);
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

fn missing(name: &str, table: &Table) -> SqlError {
    no_part_of_table("policy", name, &table.name)
}

// What CREATE and ALTER POLICY say of a policy.

impl Ddl<'_> {
    /// One PERMISSIVE policy that allows a row is enough; RESTRICTIVE ones all have to allow it.
    fn is_restrictive(&self, kind: Option<&Ident>) -> SqlResult<bool> {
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

    fn policy_roles(&mut self, names: &[RoleName]) -> SqlResult<Vec<Oid>> {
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
    fn condition(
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
        let search_path = self.view().stored_path();
        let sources = bound.sources;
        Ok(Some(Condition { query, search_path, sources, unknown: UnknownFields::default() }))
    }
}

/// What a policy is for: the word behind FOR.
fn command_of(word: Option<&Ident>) -> SqlResult<Command> {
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
fn check_parts(command: Command, parts: &PolicyParts) -> SqlResult<()> {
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
