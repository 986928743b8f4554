//! A statement with all that binding it again takes.

use binder::{BindContext, Parameters, TextIndex, Variable, Variables};
use catalog::{Oid, ViewSource};
use grammar::ast;
use parking_lot::Mutex;
use plan::partition_tree::Selection;
use plan::{BoundStatement, CatalogView};
use std::borrow::Cow;
use types::{Datum, Settings, SqlResult};

#[derive(Clone)]
pub(super) struct UnboundStatement<'a> {
    statement: Cow<'a, ast::Statement>,
    sql: Cow<'a, str>,
    index: Option<&'a TextIndex>,
    param_types: Cow<'a, [Oid]>,
    /// See [`BindContext::param_values`].
    param_values: Vec<Datum>,
    scope: Scope<'a>,
}

/// What names may mean besides columns.
#[derive(Clone)]
pub(super) enum Scope<'a> {
    Client,
    Function(Parameters, Cow<'a, [ViewSource]>),
    Code(RecordedVariables<'a>),
}

impl<'a> UnboundStatement<'a> {
    pub(super) fn new(
        statement: &'a ast::Statement,
        (sql, index): (&'a str, Option<&'a TextIndex>),
        param_types: &'a [Oid],
        scope: Scope<'a>,
    ) -> UnboundStatement<'a> {
        UnboundStatement {
            statement: Cow::Borrowed(statement),
            sql: sql.into(),
            index,
            param_types: param_types.into(),
            param_values: Vec::new(),
            scope,
        }
    }

    pub(super) fn with_values(self, param_values: Vec<Datum>) -> UnboundStatement<'a> {
        UnboundStatement { param_values, ..self }
    }

    /// `targets`: see [`BindContext::targets`].
    pub(super) fn bind(
        &self,
        targets: Option<&Selection>,
        catalog: &dyn CatalogView,
        settings: &Settings,
    ) -> SqlResult<BoundStatement> {
        let (index, param_types) = (self.index, &*self.param_types);
        let context = BindContext {
            index,
            param_types,
            param_values: &self.param_values,
            targets,
            ..BindContext::new(&self.sql, catalog, settings)
        };

        match &self.scope {
            Scope::Client => binder::bind_statement(&self.statement, &context),
            Scope::Function(parameters, sources) => {
                binder::bind_in_function(&self.statement, parameters.clone(), sources, &context)
            }
            Scope::Code(variables) => binder::bind_in_code(&self.statement, variables, &context),
        }
    }

    /// It must have been bound once.
    pub(super) fn into_owned(self) -> UnboundStatement<'static> {
        let scope = match self.scope {
            Scope::Client => Scope::Client,
            Scope::Function(parameters, sources) => {
                Scope::Function(parameters, sources.into_owned().into())
            }
            Scope::Code(RecordedVariables { answers, prefers, .. }) => {
                Scope::Code(RecordedVariables { live: None, answers, prefers })
            }
        };

        UnboundStatement {
            statement: Cow::Owned(self.statement.into_owned()),
            sql: self.sql.into_owned().into(),
            index: None,
            param_types: self.param_types.into_owned().into(),
            param_values: self.param_values,
            scope,
        }
    }
}

/// The variables of PL/pgSQL, as far as a statement has asked for them. They outlive their frame.
pub(super) struct RecordedVariables<'a> {
    live: Option<&'a dyn Variables>,
    answers: Mutex<Vec<(Vec<String>, Variable)>>,
    prefers: Option<bool>,
}

impl<'a> RecordedVariables<'a> {
    pub(super) fn new(live: &'a dyn Variables) -> RecordedVariables<'a> {
        RecordedVariables {
            live: Some(live),
            answers: Mutex::default(),
            prefers: live.prefers_variables(),
        }
    }
}

impl Clone for RecordedVariables<'_> {
    fn clone(&self) -> Self {
        RecordedVariables { answers: Mutex::new(self.answers.lock().clone()), ..*self }
    }
}

impl Variables for RecordedVariables<'_> {
    fn find(&self, names: &[String]) -> SqlResult<Option<Variable>> {
        let mut answers = self.answers.lock();
        if let Some((_, known)) = answers.iter().find(|(asked, _)| asked == names) {
            return Ok(Some(known.clone()));
        }
        let found = self.live.map(|live| live.find(names)).transpose()?.flatten();
        Ok(found.inspect(|found| answers.push((names.to_vec(), found.clone()))))
    }

    fn prefers_variables(&self) -> Option<bool> {
        self.prefers
    }
}
