//! CALL and DO inside of code.

use super::Interpreter;
use crate::prepare::planning::CachedPlan;
use grammar::ast::{Expr, FunctionArg, Ident, Statement};
use grammar::plpgsql::{Place, Sql};
use plan::logical::FunctionSource;
use plan::physical::{Op, PhysicalPlan};
use types::{SqlError, SqlResult, sqlstate};

impl Interpreter<'_> {
    /// CALL: what the procedure writes to goes to the variables that are its arguments.
    pub(super) async fn call(&mut self, sql: &Sql) -> SqlResult<()> {
        // DO has no arguments to write to.
        let Statement::Call(call) = &sql.parsed.ast else {
            return self.run_sql(sql, usize::MAX).await.map(drop);
        };
        let (prepared, params, planned) = self.prepared(sql)?;
        let places = match planned.fields {
            Some(_) => self.written(sql, &call.args, &planned)?,
            None => Vec::new(),
        };

        let answer = self.run_planned(&prepared, &planned, params, usize::MAX).await?;

        // CALL answers with one row, which has all outputs.
        for (place, (value, from)) in places.into_iter().zip(answer.into_first_row()) {
            if let Some(place) = place {
                self.assign(&place, value, from)?;
            }
        }
        Ok(())
    }

    /// Where the procedure's outputs go; `None` for one that the call leaves out.
    fn written(
        &self,
        sql: &Sql,
        arguments: &[FunctionArg],
        planned: &CachedPlan,
    ) -> SqlResult<Vec<Option<Place>>> {
        // The plan tells which of the procedures with this name is meant.
        let function = called(&planned.plan.root);
        let function = function.and_then(|oid| planned.view.catalog.function(oid));
        let Some(function) = function else { return Ok(Vec::new()) };

        let mut places = Vec::new();
        for (at, parameter) in function.parameters.iter().enumerate() {
            if !parameter.mode.is_output() {
                continue;
            }

            let Some(given) = argument_of(arguments, at, &parameter.name) else {
                places.push(None);
                continue;
            };

            // Only a variable, or a field of one, can take the output.
            let place = self.place_of(sql, given);

            places.push(Some(place.ok_or_else(|| not_writable(at, &parameter.name))?));
        }
        Ok(places)
    }

    /// The variable, or field of one, that an expression is.
    fn place_of(&self, sql: &Sql, expr: &Expr) -> Option<Place> {
        let names: Vec<String> = match expr {
            Expr::Identifier(ident) => vec![folded(ident)],
            Expr::CompoundIdentifier(idents) => idents.iter().map(folded).collect(),
            _ => return None,
        };

        // The name of a variable can have the label of its block in front: `outer.x`.
        let (variable, taken) = sql.names.find(&names)?;
        match &names[taken..] {
            [] => Some(Place::Variable(variable)),
            [field] => Some(Place::Field(variable, field.clone())),
            _ => None,
        }
    }
}

/// Arguments may have names, in any order: `CALL p(b => x, a => y)`.
fn argument_of<'a>(args: &'a [FunctionArg], at: usize, parameter: &str) -> Option<&'a Expr> {
    let named =
        args.iter().find(|arg| arg.name.as_ref().is_some_and(|name| folded(name) == parameter));
    named.or_else(|| args.get(at).filter(|arg| arg.name.is_none())).map(|arg| &arg.value)
}

/// PostgreSQL names the parameter by its place if it has no name.
fn not_writable(at: usize, parameter: &str) -> SqlError {
    let shown = match parameter {
        "" => (at + 1).to_string(),
        name => format!("\"{name}\""),
    };
    let message = format!(
        "procedure parameter {shown} is an output parameter but corresponding argument is \
         not writable"
    );
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

fn folded(ident: &Ident) -> String {
    crate::common::names::fold(ident)
}

/// The procedure that a plan calls.
fn called(node: &PhysicalPlan) -> Option<types::Oid> {
    match &node.op {
        Op::Function { source: FunctionSource::Host(function), .. } => Some(function.oid),
        Op::Project { input, .. } => called(input),
        _ => None,
    }
}
