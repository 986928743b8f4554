//! The parameters and variables that the query inside a command may use, as in CREATE TABLE AS.

use binder::{BindContext, Parameters, Variables};
use grammar::ast::Statement;
use plan::BoundStatement;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, sqlstate};

/// Variables that know their values.
pub trait VariableValues: Variables {
    /// The values of those that the binder has found, in the order of their parameters.
    fn values(&self) -> Vec<Datum>;
}

/// What the caller of a command gives to its query.
#[derive(Clone, Copy)]
pub enum Inputs<'a> {
    /// `$1` and so on, from a Bind message or from EXECUTE … USING.
    Parameters(&'a [Oid], &'a [Datum]),
    /// The arguments of an SQL function, which also have names.
    Arguments(&'a Parameters, &'a [Oid], &'a [Datum]),
    /// The variables of PL/pgSQL.
    Variables(&'a dyn VariableValues),
}

impl Inputs<'_> {
    /// No parameters.
    pub const NONE: Inputs<'static> = Inputs::Parameters(&[], &[]);

    /// Binds a query, and returns the values of its parameters too.
    pub fn bind(
        self,
        query: &Statement,
        context: BindContext<'_>,
    ) -> SqlResult<(BoundStatement, Arc<[Datum]>)> {
        let (bound, values): (_, Arc<[Datum]>) = match self {
            Inputs::Parameters(param_types, values) => (
                binder::bind_statement(query, &BindContext { param_types, ..context })?,
                values.into(),
            ),
            Inputs::Arguments(parameters, param_types, values) => {
                let context = BindContext { param_types, ..context };
                (binder::bind_in_function(query, parameters.clone(), &[], &context)?, values.into())
            }
            Inputs::Variables(variables) => {
                (binder::bind_in_code(query, variables, &context)?, variables.values().into())
            }
        };

        if bound.params.len() > values.len() {
            let message = format!("there is no parameter ${}", bound.params.len());
            return Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, message));
        }
        Ok((bound, values))
    }
}
