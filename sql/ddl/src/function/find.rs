//! Functions as ALTER and DROP name them.

use super::Ddl;
use crate::messages::with_article;
use crate::schema::{check_schema_exists, searched_schemas};
use crate::type_kinds::type_list;
use catalog::{Function, FunctionKind, Oid};
use grammar::ast::ObjectName;
use grammar::utility::function::{FunctionName, Mode, RoutineKind};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The function of a user that a statement names, by its arguments where there are several.
    pub(crate) fn function_named(
        &mut self,
        kind: RoutineKind,
        name: &FunctionName,
    ) -> SqlResult<Arc<Function>> {
        let types = self.input_types(name)?;
        let (schema, plain) = self.qualified(&name.name)?;
        let view = self.view();
        let schemas = self.schemas_to_search(schema.as_deref())?;

        // Without IN or OUT, the list may be that of all parameters of a procedure, as in the SQL standard.
        let is_marked = name.parameters.iter().flatten().any(|parameter| parameter.is_marked);
        let may_be_all =
            !is_marked && matches!(kind, RoutineKind::Procedure | RoutineKind::Routine);
        let has_types = |function: &Function, types: &[Oid]| {
            let all = || function.parameters.iter().map(|parameter| parameter.ty.oid);
            function.argument_types() == types
                || (may_be_all
                    && function.kind == FunctionKind::Procedure
                    && all().eq(types.iter().copied()))
        };

        // Without a list of arguments, two functions of this name are one too many in any schemas.
        let (mut found, mut is_ambiguous) = (Vec::new(), types.is_none());
        for schema in schemas {
            let named = view.catalog.functions_named(schema, &plain);
            let is_meant = |function: &&Arc<Function>| {
                types.as_ref().is_none_or(|types| has_types(function, types))
            };
            let known = found.len();
            found.extend(named.filter(is_meant).cloned());

            // Two functions of one schema fit, so the search path cannot decide.
            is_ambiguous |= found.len() > known + 1;
        }
        the_one(kind, name, types.as_deref(), &found, is_ambiguous)
    }

    /// The schema that stands in front of a name, or the search path.
    pub(crate) fn schemas_to_search(&mut self, schema: Option<&str>) -> SqlResult<Vec<Oid>> {
        let view = self.view();
        check_schema_exists(&view, schema)?;
        Ok(searched_schemas(&view, schema))
    }

    /// Types of the arguments that a statement names; `None` if it names none.
    pub(crate) fn input_types(&mut self, name: &FunctionName) -> SqlResult<Option<Vec<Oid>>> {
        let Some(parameters) = &name.parameters else { return Ok(None) };
        let mut types = Vec::with_capacity(parameters.len());
        for parameter in parameters {
            // Functions are told apart by their inputs only.
            if !matches!(parameter.mode, Mode::Out | Mode::Table) {
                types.push(self.type_named(&parameter.ty)?.oid);
            }
        }
        Ok(Some(types))
    }
}

/// The function that is meant, if only one of those found can be, and is of the right kind.
fn the_one(
    kind: RoutineKind,
    name: &FunctionName,
    types: Option<&[Oid]>,
    found: &[Arc<Function>],
    is_ambiguous: bool,
) -> SqlResult<Arc<Function>> {
    let wanted = |function: &Arc<Function>| match kind {
        RoutineKind::Function => function.kind == FunctionKind::Function,
        RoutineKind::Procedure => function.kind == FunctionKind::Procedure,
        RoutineKind::Aggregate => function.kind == FunctionKind::Aggregate,
        RoutineKind::Routine => true,
    };

    let shown = shown(&name.name, types);
    match found {
        [] => Err(no_function(kind, name, &shown, types.is_none())),
        // An aggregate is a function too, but PostgreSQL has commands of its own for it.
        [first, ..] if kind == RoutineKind::Function && first.kind == FunctionKind::Aggregate => {
            let message = format!("\"{}\" is an aggregate function", first.name);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .with_hint("Use DROP AGGREGATE to drop aggregate functions."))
        }
        [first, ..] if !wanted(first) => {
            let message = format!("{shown} is not {}", with_article(plain_word(kind)));
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        // With arguments there may still be one in each schema; the search path decides.
        [_, _, ..] if is_ambiguous => Err(not_unique(kind.word(), &name.name)),
        [first, ..] => Ok(first.clone()),
    }
}

fn no_function(
    kind: RoutineKind,
    name: &FunctionName,
    shown: &str,
    is_without_types: bool,
) -> SqlError {
    let message = match is_without_types {
        true => format!("could not find a {} named \"{}\"", plain_word(kind), name.name),
        false => format!("{} {shown} does not exist", kind.word()),
    };
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
}

/// The kind in a message, where a routine is taken for a function.
fn plain_word(kind: RoutineKind) -> &'static str {
    match kind {
        RoutineKind::Routine => "function",
        kind => kind.word(),
    }
}

fn shown(name: &ObjectName, types: Option<&[Oid]>) -> String {
    let Some(types) = types else { return name.to_string() };
    format!("{name}({})", type_list(types))
}

/// The error for a name without arguments that several functions have.
fn not_unique(word: &str, name: &ObjectName) -> SqlError {
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, format!("{word} name \"{name}\" is not unique"))
        .with_hint(format!("Specify the argument list to select the {word} unambiguously."))
}
