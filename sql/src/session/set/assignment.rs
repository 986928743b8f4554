//! Which parameter a statement sets, and to what.

use super::value::setting_value;
use crate::session::names;
use sqlparser::ast::{self, Set, SetSessionAuthorizationParamKind};
use types::SqlResult;

/// The parameter that a statement sets, its value (`None`: the default), and whether it holds for the
/// transaction only; `None` for statements that do something else.
pub(crate) fn setting_of(
    statement: &ast::Statement,
) -> SqlResult<Option<(String, Option<String>, bool)>> {
    match statement {
        ast::Statement::Set(set) => assignment_of(set),
        ast::Statement::Reset(ast::ResetStatement {
            reset: ast::Reset::ConfigurationParameter(name),
        }) => Ok(Some((names::parts(name).join("."), None, false))),
        _ => Ok(None),
    }
}

pub(super) fn assignment_of(set: &Set) -> SqlResult<Option<(String, Option<String>, bool)>> {
    Ok(match set {
        Set::SingleAssignment { scope, variable, values, .. } => {
            // Parameters of extensions have two parts, as in `SET myapp.user = 'x'`.
            let name = names::parts(variable).join(".");
            let is_local = matches!(scope, Some(ast::ContextModifier::Local));
            let value = setting_value(&name, values)?;
            Some((name, value, is_local))
        }
        Set::SetTimeZone { local, value } => {
            let value = setting_value("timezone", std::slice::from_ref(value))?;
            Some(("TimeZone".to_owned(), value, *local))
        }
        Set::SetNames { charset_name, .. } => {
            Some(("client_encoding".to_owned(), Some(charset_name.value.clone()), false))
        }
        // `None` as the value stands for DEFAULT.
        Set::SetNamesDefault {} => Some(("client_encoding".to_owned(), None, false)),
        Set::SetRole { context_modifier, role_name } => {
            // SET ROLE NONE returns to the role of the session.
            let name = role_name.as_ref().map_or_else(|| "none".to_owned(), names::fold);
            let is_local = matches!(context_modifier, Some(ast::ContextModifier::Local));
            Some(("role".to_owned(), Some(name), is_local))
        }
        Set::SetSessionAuthorization(set) => {
            let name = match &set.kind {
                SetSessionAuthorizationParamKind::Default => None,
                SetSessionAuthorizationParamKind::User(name) => Some(names::fold(name)),
            };
            let is_local = matches!(set.scope, ast::ContextModifier::Local);
            Some(("session_authorization".to_owned(), name, is_local))
        }
        _ => None,
    })
}
