//! Parse, Describe and Close: the prepared statements that a client gives names.

use super::Session;
use crate::common::api::StatementDescription;
use crate::common::sink::Field;
use crate::monitor::traces::Traced;
use crate::prepare::classify::Class;
use crate::prepare::planning::{CachedPlan, plan_single};
use crate::prepare::prepared::{Statement, inner_query};
use crate::state::errors;
use crate::state::offload::Trees;
use crate::utility::show::utility_fields;
use bytestring::ByteString;
use grammar::ast::{self, SessionCommand};
use std::sync::Arc;
use types::{Oid, SqlError, SqlResult, sqlstate};

impl Session {
    /// Parse: prepares a statement. The empty name is replaced silently.
    pub async fn parse(&mut self, name: &str, sql: &ByteString, params: &[Oid]) -> SqlResult<()> {
        let statement =
            match self.gateway.replay.as_mut().and_then(|replay| replay.parsed.pop_front()) {
                Some(statement) => Ok(statement),
                None => {
                    self.begin_planning();
                    self.follow_read_at().await;
                    match self.prepared(name, sql, params).await {
                        Ok(statement) if !self.view.catalog.fences().is_empty() => {
                            Box::pin(self.prepared_after_ddl(statement, (name, sql, params))).await
                        }
                        prepared => prepared,
                    }
                }
            };

        let result = statement.map(|statement| {
            // The unnamed statement is soon replaced.
            let statement =
                if name.is_empty() { statement } else { base::memory::reclaimable(statement) };
            drop(self.shared.statements.lock().insert(name.to_owned(), statement))
        });
        if result.is_err() {
            self.statement_failed().await;
        }
        result
    }

    /// The statement of a Parse message, before it gets its name.
    pub(super) async fn prepared(
        &mut self,
        name: &str,
        sql: &ByteString,
        params: &[Oid],
    ) -> SqlResult<Arc<Statement>> {
        self.check_new(name, params)?;

        let sql = self.standard_text(sql)?;
        let Some(traced) = Traced::of(&sql) else {
            return self.read_statement(name, &sql, params).await.map(Arc::new);
        };

        // The positions of errors and the audit log need the client's own text, and only plans are cached.
        let mut plain = None;
        if !self.shared.identity().is_audited {
            let read =
                Box::pin(self.read_statement(name, &sql.slice_ref(traced.sql), params)).await;
            plain = read.ok().filter(|statement| statement.class == Class::Plan);
        }
        let mut statement = match plain {
            Some(statement) => statement,
            None => Box::pin(self.read_statement(name, &sql, params)).await?,
        };
        (statement.is_sampled, statement.text) = (traced.parent.is_some(), sql.clone());
        Ok(Arc::new(statement))
    }

    async fn read_statement(
        &mut self,
        name: &str,
        sql: &ByteString,
        params: &[Oid],
    ) -> SqlResult<Statement> {
        // `pg_prepared_statements` shows the time. The unnamed statement is not listed there.
        let prepared = if name.is_empty() { 0 } else { self.now_micros() };
        let parsed_under = Some(self.shared.guc.lock().derived().types_key);

        // A text that was prepared before, in whatever session, is not parsed again.
        if let Some(mut known) = self.known_text(sql, params) {
            (known.prepared, known.parsed_under) = (prepared, parsed_under);
            return Ok(known);
        }

        let mut parsed = self.parse_text(sql).await?;
        if parsed.len() > 1 {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "cannot insert multiple commands into a prepared statement",
            ));
        }
        let statement = match parsed.pop() {
            Some(parsed) => Statement::new(sql.clone(), parsed, params.to_vec()),
            None => Statement::empty(sql.clone()),
        };

        let mut statement = Trees::new(&self.shared, sql.len(), statement);
        statement.prepared = prepared;
        statement.parsed_under = parsed_under;

        // After an error, a block takes only the statements that end it.
        self.check_not_failed(&statement)?;

        match self.plan_new(sql, params, &mut statement) {
            Err(error) if statement.class == Class::Plan => {
                Box::pin(self.plan_after_ddl(&statement, error)).await?;
            }
            outcome => outcome?,
        }
        Ok(statement.into_inner())
    }

    /// Whether a statement can get this name, and its parameters these types.
    fn check_new(&mut self, name: &str, params: &[Oid]) -> SqlResult<()> {
        if !name.is_empty() && self.shared.statements.lock().contains_key(name) {
            return Err(errors::duplicate_statement(name));
        }

        for ty in params.iter().filter(|ty| **ty != 0) {
            // The type of a relation's rows is not known before something uses it.
            let is_known = types::type_by_oid(*ty).is_some() || {
                self.view().define_rows(*ty);
                types::type_by_oid(*ty).is_some()
            };
            if !is_known || (*ty > types::BUILT_IN_MAX && self.view().is_in_other_database(*ty)) {
                return Err(SqlError::internal(format!("cache lookup failed for type {ty}")));
            }
        }
        Ok(())
    }

    /// The plan is made now, so that Parse reports the errors of the statement.
    fn plan_new(
        &mut self,
        sql: &ByteString,
        params: &[Oid],
        statement: &mut Statement,
    ) -> SqlResult<()> {
        if statement.class == Class::Plan {
            self.current_plan(statement)?;
            self.keep_text(sql, params, statement);
        }
        if let Some(query) = inner_query(statement) {
            // The parameters of the command are those of its query.
            let (view, settings) = (self.view(), self.settings());
            let planned = plan_single(&view, &query, sql, params, &settings)?;
            statement.declared = planned.params.to_vec();
        }
        Ok(())
    }

    /// Describe of a statement.
    pub async fn describe_statement(&mut self, name: &str) -> SqlResult<StatementDescription> {
        if let Some(known) =
            self.gateway.replay.as_mut().and_then(|replay| replay.described.pop_front())
        {
            return Ok(known);
        }

        self.begin_planning();
        self.follow_read_at().await;
        let result = self.statement(name).and_then(|statement| self.describe(&statement));
        if result.is_err() {
            self.statement_failed().await;
        }
        result
    }

    pub(super) fn describe(&mut self, statement: &Statement) -> SqlResult<StatementDescription> {
        if statement.class == Class::Plan {
            self.check_not_failed(statement)?;
            let planned = self.current_plan(statement)?;
            return Ok(StatementDescription {
                params: planned.params.clone(),
                fields: planned.fields.clone(),
            });
        }

        // Of the statements without a plan, only a few return rows, such as SHOW.
        Ok(StatementDescription {
            params: statement.declared.clone().into(),
            fields: self.utility_fields(statement)?,
        })
    }

    /// A prepared statement by name.
    pub(super) fn statement(&self, name: &str) -> SqlResult<Arc<Statement>> {
        self.shared.statements.lock().get(name).cloned().ok_or_else(|| match name {
            "" => no_unnamed_statement(),
            name => errors::no_statement(name),
        })
    }

    /// The plan of a statement for the catalog as the session sees it now.
    pub(super) fn current_plan(&mut self, statement: &Statement) -> SqlResult<Arc<CachedPlan>> {
        statement.plan(&self.view(), &self.settings())
    }

    /// Close of a statement; a name that is not there is no error.
    pub fn close_statement(&mut self, name: &str) {
        self.shared.statements.lock().remove(name);
    }

    /// The columns that a statement without a plan returns.
    pub(super) fn utility_fields(
        &mut self,
        statement: &Statement,
    ) -> SqlResult<Option<Arc<[Field]>>> {
        let Some(ast::Statement::Session(command)) = &statement.ast else { return Ok(None) };
        match command {
            // EXECUTE has the columns of the statement that it runs.
            SessionCommand::Execute(execute) => {
                let name = crate::common::names::fold(&execute.name);
                let prepared = self.statement(&name)?;
                match prepared.class {
                    Class::Plan => Ok(self.current_plan(&prepared)?.fields.clone()),
                    _ => Ok(utility_fields(prepared.ast.as_ref())),
                }
            }
            // MOVE has no rows.
            SessionCommand::Fetch { is_move: true, .. } => Ok(None),
            // FETCH has the columns of the cursor's query.
            SessionCommand::Fetch { name, .. } => {
                let name = crate::common::names::fold(name);
                Ok(self.shared.portals.fields(&name))
            }
            _ => Ok(utility_fields(statement.ast.as_ref())),
        }
    }
}

fn no_unnamed_statement() -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_PSTATEMENT, "unnamed prepared statement does not exist")
}
