//! CREATE, ALTER and DROP of functions and procedures.

mod aggregate;
mod alter;
mod body;
mod find;
mod options;
mod parameters;
mod polymorphic;
mod replace;
mod shell;
mod symbol;

pub(super) use aggregate::is_switched_on;

use super::Ddl;
use body::{check_not_polymorphic, keep_names};
use catalog::{Descriptor, Function, FunctionKind, Header, Oid, Parameter, ParameterMode};
use grammar::utility::function::{CreateFunction, ParameterType};
use sql::common::missing::missing_relation;
use sql::common::names::parts;
use sql::resolve::statement_context::{StatementContext, make_view};
use sql::routine::language::{check_body, needs_of_body, read_body, type_of_column, uses_of_body};
use sql::state::identity::set_parameter;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_function(&mut self, create: &CreateFunction) -> SqlResult<()> {
        let (schema, name) = self.schema_for(&create.name, false).await?;
        let mut function = Function {
            header: Header::new(0, schema.oid, name),
            kind: match create.is_procedure {
                true => FunctionKind::Procedure,
                false => FunctionKind::Function,
            },
            parameters: self.parameters(&create.parameters)?,
            ..Function::default()
        };

        if create.is_procedure {
            check_order(&function.parameters)?;
        }

        self.make_shell_of_result(create).await?;
        (function.returns, function.returns_set) = self.result(create, &function.parameters)?;
        polymorphic::check_result(function.returns, &function.parameters)?;
        self.set_options(&mut function, &create.options)?;
        self.set_body(&mut function, create)?;
        self.check_shells(&function)?;

        let view = self.view();
        let existing = with_same_signature(&view, &function);

        // The names in such a body are bound now, so it is known what they need.
        if function.is_sql_body {
            check_not_polymorphic(&function)?;
            function.oid = existing.unwrap_or_default();
            let (statements, settings) = (read_body(&view, &function)?, self.shared.settings());
            let uses = uses_of_body(&view, &*view, &function, &statements, &settings)?;
            function.header.dependencies = needs_of_body(&function, &uses);
            keep_names(&mut function, &statements, uses);
        }

        self.store_function(&mut function, existing, create.or_replace).await?;

        // It may call itself: so it has to be there.
        self.check_code(&function).await?;

        // A quoted body may call it in the place of a dropped function, or of another overload.
        if existing.is_none() && !self.is_built_in_script() {
            self.rebuild_partial_indexes(function.oid, Vec::new()).await?;
        }
        Ok(())
    }

    /// Checks the code of a new function, which will run with the parameters that it sets for itself.
    async fn check_code(&mut self, function: &Function) -> SqlResult<()> {
        if function.settings.is_empty() {
            return check_body(&self.view(), function, self.sql).await;
        }

        let catalog = self.view().catalog.clone();
        let before = self.shared.guc.lock().mark();
        let mut settings = function.settings.iter();
        let set = settings.try_for_each(|setting| {
            set_parameter(self.shared, &catalog, &setting.name, Some(&setting.value), true)
        });
        let checked = match set {
            Ok(()) => {
                let view = Arc::new(make_view(self.shared, Some(self.tx)));
                check_body(&view, function, self.sql).await
            }
            failed => failed,
        };
        self.shared.guc.lock().rollback_to(&before);
        checked
    }

    async fn store_function(
        &mut self,
        function: &mut Function,
        existing: Option<Oid>,
        or_replace: bool,
    ) -> SqlResult<()> {
        match existing {
            None => {
                function.oid = self.new_oid().await?;
                self.create(Descriptor::Function(Arc::new(function.clone()))).await?;
            }
            Some(_) if !or_replace => return Err(already_exists(function)),
            Some(oid) => {
                function.oid = oid;
                self.replace_function(function.clone()).await?;
            }
        }
        Ok(())
    }

    fn type_named(&mut self, ty: &ParameterType) -> SqlResult<SqlType> {
        let view = self.view();

        // `t.a%TYPE` stands for the type of a column.
        let column = match ty {
            ParameterType::Type(ty) => return self.type_or_shell(ty),
            ParameterType::OfColumn(column) => column,
        };
        let (path, shown) = (parts(column), column.to_string());
        let Some(found) = type_of_column(&view, &path)? else {
            let table = path.split_last().map_or_else(String::new, |(_, path)| path.join("."));
            return Err(missing_relation(None, &table));
        };

        // Parameters have no length: with a column of `varchar(5)` the type is `varchar`.
        let found = SqlType::new(found.oid);
        let message = format!("type reference {shown}%TYPE converted to {found}");
        self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        Ok(found)
    }

    /// The type of the result and whether it is a set. Parameters that are written to decide it
    /// where nothing is said.
    fn result(
        &mut self,
        create: &CreateFunction,
        parameters: &[Parameter],
    ) -> SqlResult<(Oid, bool)> {
        let outputs: Vec<&Parameter> =
            parameters.iter().filter(|parameter| parameter.mode.is_output()).collect();
        let is_table = outputs.iter().any(|parameter| parameter.mode == ParameterMode::Table);

        // `f(OUT a int)` returns an integer. With several OUT parameters it returns a row.
        let implied = match outputs.as_slice() {
            [] => None,
            [only] => Some(only.ty.oid),
            _ => Some(oid::RECORD),
        };
        if create.is_procedure {
            // The row of a procedure has as many fields as it writes to.
            return Ok((if outputs.is_empty() { oid::VOID } else { oid::RECORD }, false));
        }
        match (&create.returns, implied) {
            (None, None) => Err(invalid("function result type must be specified")),
            (None, Some(implied)) => Ok((implied, is_table)),
            (Some(returns), implied) => {
                let declared = self.type_named(&returns.ty)?.oid;
                self.view().need_type(declared)?;
                match implied.filter(|implied| *implied != declared) {
                    Some(implied) => Err(invalid(format!(
                        "function result type must be {} because of OUT parameters",
                        types::sql_name(implied)
                    ))),
                    None => Ok((declared, returns.set)),
                }
            }
        }
    }
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message)
}

fn already_exists(function: &Function) -> SqlError {
    SqlError::new(
        sqlstate::DUPLICATE_FUNCTION,
        format!("function \"{}\" already exists with same argument types", function.name),
    )
}

/// A call of a procedure names all its parameters, also those that are only written.
fn check_order(parameters: &[Parameter]) -> SqlResult<()> {
    let before_last = &parameters[..parameters.len().saturating_sub(1)];
    if before_last.iter().any(|parameter| parameter.mode == ParameterMode::Variadic) {
        return Err(invalid("VARIADIC parameter must be the last parameter"));
    }
    let mut has_default = false;
    for parameter in parameters {
        if has_default && !parameter.mode.is_input() {
            let message = "procedure OUT parameters cannot appear after one with a default value";
            return Err(invalid(message));
        }
        has_default |= parameter.default.is_some();
    }
    Ok(())
}

/// The OID of the function that has the schema, the name and the arguments of this one.
fn with_same_signature(view: &StatementContext, function: &Function) -> Option<Oid> {
    let arguments = function.argument_types();
    let mut named = view.catalog.functions_named(function.schema, &function.name);
    named.find(|known| known.argument_types() == arguments).map(|known| known.oid)
}
