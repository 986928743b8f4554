//! `LANGUAGE c AS '$libdir/unaccent', 'unaccent_dict'`: another name for a function of a built-in extension.

use crate::Ddl;
use catalog::Function;
use grammar::utility::Utility;
use grammar::utility::function::{Body, CreateFunction, FunctionOption, Mode};
use sql::access::refused;
use sql::common::names::fold;
use sql::extensions::functions_of_symbol;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Gives a function the code of the extension's one that has this symbol and the same arguments.
    pub(super) fn set_symbol(
        &mut self,
        function: &mut Function,
        file: &str,
        symbol: &str,
    ) -> SqlResult<()> {
        if !self.view().is_superuser {
            return Err(refused("permission denied for language c"));
        }
        let Some((extension, names)) = functions_of_symbol(file, symbol) else {
            return Err(SqlError::not_supported("functions in language \"c\" are not supported")
                .with_detail(format!("\"{file}\" is not the library of a built-in extension.")));
        };

        for parsed in grammar::parse((extension.script)())? {
            if let Some(Utility::CreateFunction(create)) = parsed.ast.utility()
                && names.contains(&fold(create.name.last()).as_str())
                && self.has_arguments(create, function)
                && let Some((language, body)) = code_of(create)
            {
                (function.language, function.body) = (language, body);
                (function.library, function.symbol) = (file.to_owned(), symbol.to_owned());
                return Ok(());
            }
        }

        let message = format!("could not find function \"{symbol}\" in file \"{file}\"");
        Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
    }

    fn has_arguments(&mut self, create: &CreateFunction, function: &Function) -> bool {
        let inputs =
            create.parameters.iter().filter(|own| !matches!(own.mode, Mode::Out | Mode::Table));
        let types = inputs.map(|own| self.type_named(&own.ty).ok().map(|ty| ty.oid));
        types.eq(function.argument_types().into_iter().map(Some))
    }
}

/// The language and the body of a function in an extension's script.
fn code_of(create: &CreateFunction) -> Option<(String, String)> {
    let Some(Body::Text(body)) = &create.body else { return None };
    create.options.iter().find_map(|option| match option {
        FunctionOption::Language(name) => Some((fold(name), body.clone())),
        _ => None,
    })
}
