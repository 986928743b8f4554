//! Parameters of new functions.

use super::super::alter_column::type_text;
use super::{Ddl, invalid};
use crate::type_kinds::is_pseudo_type;
use catalog::{Parameter, ParameterMode, UnknownFields};
use grammar::ast::Expr;
use grammar::utility::function;
use grammar::utility::function::Mode;
use sql::common::names::fold;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// PostgreSQL's limit.
const PARAMETERS_MAX: usize = 100;

impl Ddl<'_> {
    /// The parameters as they are kept.
    pub(super) fn parameters(
        &mut self,
        declared: &[function::Parameter],
    ) -> SqlResult<Vec<Parameter>> {
        let mut out: Vec<Parameter> = Vec::with_capacity(declared.len());
        if declared.len() > PARAMETERS_MAX {
            let message = format!("functions cannot have more than {PARAMETERS_MAX} arguments");
            return Err(SqlError::new(sqlstate::TOO_MANY_ARGUMENTS, message));
        }

        for parameter in declared {
            let name = parameter.name.as_ref().map(fold).unwrap_or_default();
            let mode = mode_of(parameter.mode);

            // A parameter of type `varchar(5)` is a `varchar`: PostgreSQL ignores the length.
            let ty = SqlType::new(self.type_named(&parameter.ty)?.oid);
            check_parameter(&out, &name, mode, ty)?;
            self.view().need_type(ty.oid)?;

            // A call can leave out arguments at its end only.
            let follows_default = out.iter().any(|known| known.default.is_some());
            if parameter.default.is_none() && mode.is_input() && follows_default {
                return Err(invalid(
                    "input parameters after one with a default value must also have defaults",
                ));
            }
            let default = parameter.default.as_ref();
            let default =
                default.map(|default| self.parameter_default(default, mode, ty)).transpose()?;
            out.push(Parameter { name, mode, ty, default, unknown: UnknownFields::default() });
        }
        Ok(out)
    }

    fn parameter_default(
        &mut self,
        default: &Expr,
        mode: ParameterMode,
        ty: SqlType,
    ) -> SqlResult<String> {
        if !mode.is_input() {
            return Err(invalid("only input parameters can have default values"));
        }

        // Its type is known with the other arguments of a call.
        if is_pseudo_type(ty.oid) {
            return Ok(default.to_string());
        }
        let text = self.default_text(default, ty)?;

        // NULL has no text of its own here, but it still makes the argument optional.
        Ok(text.unwrap_or_else(|| format!("NULL::{}", type_text(ty))))
    }
}

fn mode_of(written: Mode) -> ParameterMode {
    match written {
        Mode::In => ParameterMode::In,
        Mode::Out => ParameterMode::Out,
        Mode::InOut => ParameterMode::InOut,
        Mode::Variadic => ParameterMode::Variadic,
        Mode::Table => ParameterMode::Table,
    }
}

/// What may not stand together in one list of parameters.
fn check_parameter(
    before: &[Parameter],
    name: &str,
    mode: ParameterMode,
    ty: SqlType,
) -> SqlResult<()> {
    let clashes = |other: &Parameter| have_same_direction(other.mode, mode);
    if !name.is_empty() && before.iter().any(|other| other.name == name && clashes(other)) {
        return Err(invalid(format!("parameter name \"{name}\" used more than once")));
    }

    // In a call, the VARIADIC parameter takes all remaining arguments.
    if before.iter().any(|other| other.mode == ParameterMode::Variadic) && mode.is_input() {
        return Err(invalid("VARIADIC parameter must be the last input parameter"));
    }

    let is_array = types::element_of(ty.oid).is_some()
        || matches!(ty.oid, oid::ANY | oid::ANYARRAY | oid::ANYCOMPATIBLEARRAY);
    if mode == ParameterMode::Variadic && !is_array {
        return Err(invalid("VARIADIC parameter must be an array"));
    }

    if ty.oid == oid::VOID {
        return Err(invalid(format!("SQL function cannot accept type {ty}")));
    }
    Ok(())
}

/// True for two parameters that need different names.
fn have_same_direction(one: ParameterMode, other: ParameterMode) -> bool {
    // An input and an output may share a name.
    (one.is_input() && other.is_input()) || (one.is_output() && other.is_output())
}
