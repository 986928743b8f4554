//! Shell types: base types that have only a name yet, because the functions that read and write their values
//! come first.

use super::{Ddl, invalid};
use crate::data_type::TypeLookup;
use binder::written_type;
use catalog::Function;
use grammar::ast::{DataType, TypeDefinition};
use grammar::utility::function::{CreateFunction, FunctionOption, ParameterType};
use sql::common::names::fold;
use sql::routine::language::INTERNAL;
use types::{Severity, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// The type of a parameter or a result.
    pub(super) fn type_or_shell(&mut self, ty: &DataType) -> SqlResult<SqlType> {
        if let Some(name) = ty.as_named()
            && ty.modifiers.is_empty()
            && let Ok(TypeLookup::Type(found)) = self.find_type(name)
            && is_shell(SqlType::new(found.oid))
        {
            return Ok(SqlType::new(found.oid));
        }
        written_type(ty, &*self.view())
    }

    /// An input function may come before the type that it makes: then there is a shell of that from now on.
    pub(super) async fn make_shell_of_result(&mut self, create: &CreateFunction) -> SqlResult<()> {
        let Some(returns) = create.returns.as_ref() else { return Ok(()) };
        let ParameterType::Type(ty) = &returns.ty else { return Ok(()) };
        let Some(name) = ty.as_named() else { return Ok(()) };

        // Only functions in the language `internal` can read the values of a new type.
        if !ty.modifiers.is_empty() || !create.options.iter().any(is_language_internal) {
            return Ok(());
        }

        // Any other error is reported later, when the result is looked up again.
        match self.type_or_shell(ty) {
            Err(error) if error.code == sqlstate::UNDEFINED_OBJECT => {}
            _ => return Ok(()),
        }
        let message = format!("type \"{name}\" is not yet defined");
        let notice = SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
            .with_detail("Creating a shell type definition.");
        self.tell(Severity::Notice, notice);
        self.create_type(name, &TypeDefinition::Shell).await
    }

    /// Only functions that read and write values can do with the name of a type alone.
    pub(super) fn check_shells(&self, function: &Function) -> SqlResult<()> {
        let result = SqlType::new(function.returns);
        let parameters = function.parameters.iter().map(|parameter| parameter.ty);
        let used = [("return", result)].into_iter().chain(parameters.map(|ty| ("argument", ty)));
        for (part, ty) in used.filter(|(_, ty)| is_shell(*ty)) {
            if function.language != INTERNAL {
                let verb = if part == "return" { "return" } else { "accept" };
                return Err(invalid(format!("SQL function cannot {verb} shell type {ty}")));
            }
            self.notice(sqlstate::WRONG_OBJECT_TYPE, format!("{part} type {ty} is only a shell"));
        }
        Ok(())
    }
}

fn is_shell(ty: SqlType) -> bool {
    types::own_base_type(ty.oid).is_some_and(|base| base.code == 0)
}

fn is_language_internal(option: &FunctionOption) -> bool {
    matches!(option, FunctionOption::Language(name) if fold(name) == INTERNAL)
}
