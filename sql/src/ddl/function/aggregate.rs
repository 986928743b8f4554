//! CREATE AGGREGATE.

use super::aggregate_options::{Said, said, type_of};
use super::aggregate_part::{Part, needs_of_parts};
use super::{Ddl, already_exists, invalid, with_same_signature};
use catalog::{
    Aggregate, Descriptor, Function, FunctionKind, FunctionVolatility, Header, Oid, Parameter,
    ParameterMode,
};
use grammar::utility::aggregate::CreateAggregate;
use grammar::utility::function::{self, Mode};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(in crate::ddl) async fn create_aggregate(
        &mut self,
        create: &CreateAggregate,
    ) -> SqlResult<()> {
        let (schema, name) = self.schema_for(&create.name, false).await?;

        let said = self.aggregate_options(create)?;
        let parameters = self.aggregated(create, &said)?;
        let inputs: Vec<Oid> = parameters.iter().map(|parameter| parameter.ty.oid).collect();

        let (state, step) = self.transition(&said, &inputs)?;

        let last = said.last.map(|last| self.part(last, &[state])).transpose()?;
        self.check_moving(&said.moving, &inputs)?;
        let others = self.parallel_parts(&said, state)?;

        // What is not supported here comes after all errors that PostgreSQL has, too.
        if let Some(refused) = said.refused {
            return Err(unsupported(refused));
        }

        self.check_first_state(&said, state)?;

        let mut function = Function {
            header: Header::new(0, schema.oid, name),
            kind: FunctionKind::Aggregate,
            // Without a final function the state is the result.
            returns: last.as_ref().map_or(state, |last| last.returns),
            language: "internal".to_owned(),
            body: body(&step, last.as_ref(), &parameters),
            parameters,
            // PostgreSQL lists all aggregates as immutable.
            volatility: FunctionVolatility::Immutable,
            parallel: said.parallel,
            aggregate: Some(Aggregate {
                state,
                step: step.oid,
                is_step_strict: step.is_strict,
                last: last.as_ref().map_or(0, |last| last.oid),
                is_last_strict: last.as_ref().is_some_and(|last| last.is_strict),
                initial: said.initial.map(str::to_owned),
                modify: said.modify.map(String::from).unwrap_or_default(),
                ..others
            }),
            ..Function::default()
        };

        function.header.dependencies = needs_of_parts(&step, last.as_ref());
        self.keep_aggregate(function, create.or_replace).await
    }

    /// The options of the statement. Warnings about unknown ones come before any error.
    fn aggregate_options<'c>(&self, create: &'c CreateAggregate) -> SqlResult<Said<'c>> {
        said(create, |warning| self.warn(sqlstate::SYNTAX_ERROR, warning))
    }

    /// Creates the aggregate, or replaces the one with the same arguments.
    async fn keep_aggregate(&mut self, mut function: Function, or_replace: bool) -> SqlResult<()> {
        let Some(known) = with_same_signature(&self.view(), &function) else {
            function.oid = self.new_oid().await?;
            return self.create(Descriptor::Function(Arc::new(function))).await;
        };
        if !or_replace {
            return Err(already_exists(&function));
        }

        // Others know the aggregate by its OID, so a replaced one keeps it.
        function.oid = known;
        self.replace_function(function).await
    }

    /// The parameters: what the aggregate takes of each row.
    fn aggregated(
        &mut self,
        create: &CreateAggregate,
        said: &Said<'_>,
    ) -> SqlResult<Vec<Parameter>> {
        if create.ordered.is_some() {
            return Err(unsupported("ordered sets"));
        }

        // BASETYPE belongs to an older form, which has no list of arguments.
        match (&create.arguments, said.base) {
            (Some(_), Some(_)) => {
                Err(invalid("basetype is redundant with aggregate input type specification"))
            }
            (Some(arguments), None) => {
                check_inputs(arguments)?;
                self.parameters(arguments)
            }
            (None, None) => Err(invalid("aggregate input type must be specified")),
            // ANY means that there is no argument.
            (None, Some(base)) => match base.text.as_deref() {
                Some(text) if text.trim_matches('"').eq_ignore_ascii_case("any") => Ok(Vec::new()),
                _ => Ok(vec![Parameter {
                    name: String::new(),
                    mode: ParameterMode::In,
                    ty: self.type_named(type_of(base)?)?,
                    default: None,
                    unknown: Default::default(),
                }]),
            },
        }
    }
}

fn check_inputs(arguments: &[function::Parameter]) -> SqlResult<()> {
    let is_input =
        |parameter: &function::Parameter| matches!(parameter.mode, Mode::In | Mode::Variadic);
    if !arguments.iter().all(is_input) {
        return Err(SqlError::not_supported("aggregates cannot have output arguments"));
    }
    if arguments.iter().any(|parameter| parameter.default.is_some()) {
        return Err(SqlError::not_supported("aggregates cannot have default arguments"));
    }
    Ok(())
}

/// The body has a statement for each row, and one for the result.
fn body(step: &Part, last: Option<&Part>, parameters: &[Parameter]) -> String {
    // The last parameter has the remaining arguments as one array, and the step takes it as such.
    let is_repeated = parameters.last().is_some_and(|p| p.mode == ParameterMode::Variadic);
    let count = parameters.len() + 1;
    let places = (1..=count).map(|at| match is_repeated && at == count {
        true => format!("VARIADIC ${at}"),
        false => format!("${at}"),
    });
    let places: Vec<String> = places.collect();
    let mut body = format!("SELECT {}({})", step.reference(), places.join(", "));
    if let Some(last) = last {
        body.push_str(&format!("; SELECT {}($1)", last.reference()));
    }
    body
}

pub(super) fn unsupported(what: &str) -> SqlError {
    SqlError::not_supported(format!("CREATE AGGREGATE with {what} is not supported"))
}
