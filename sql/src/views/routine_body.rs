//! Bodies of functions in SQL itself, as PostgreSQL prints them: with the names that everything has now.

use crate::session::stored::with_style;
use crate::session::view::SessionView;
use binder::{BindContext, Parameters, print_body_statement};
use catalog::Function;
use grammar::{Parsed, body_parts};
use plan::CatalogView;
use plan::expr::{Expr, ExprKind};
use types::{Settings, SqlError, SqlResult, SqlType};

/// The body of a function; as it was written, if it has a form that cannot be printed.
pub(super) fn shown_body(view: &SessionView, function: &Function) -> String {
    printed(view, function).unwrap_or_else(|_| match function.written_body.as_str() {
        // Earlier programs kept the body as it was.
        "" => function.body.clone(),
        written => written.to_owned(),
    })
}

fn printed(view: &SessionView, function: &Function) -> SqlResult<String> {
    // A body is a block, BEGIN ATOMIC … END, or a single RETURN.
    let is_block =
        function.body.trim_start().get(..5).is_some_and(|word| word.eq_ignore_ascii_case("begin"));

    let mut lines = Vec::new();
    for (parsed, is_return) in body_parts(&function.body)? {
        let Parsed::Statement(statement) = parsed else {
            return Err(SqlError::internal("a body with a statement that has no plan"));
        };
        let types = function.argument_types();

        // The body is bound with parameters in place of values, which are printed by their names.
        let parameters = placeholders(function, &types);

        // Names mean what they meant when the function was made.
        let catalog = CatalogView::with_search_path(view, &function.search_path);
        let settings = Settings::default();
        let context = BindContext {
            param_types: &types,
            ..BindContext::new(&function.body, &*catalog, &settings)
        };
        let form = (is_return, !is_block);
        lines.push(with_style(view, false, 0, |style| {
            let sources = &function.sources;
            print_body_statement(&statement.ast, parameters, sources, form, &context, style)
        })?);
    }

    Ok(match is_block {
        true => {
            let lines: String = lines.iter().map(|line| format!("{line};\n")).collect();
            format!("BEGIN ATOMIC\n{lines}END")
        }
        false => lines.concat(),
    })
}

/// The parameters of a function, each of which stands for itself.
fn placeholders(function: &Function, types: &[u32]) -> Parameters {
    let value = |(at, ty): (usize, &u32)| Expr::new(ExprKind::Param(at), SqlType::new(*ty));
    let names = function.inputs().map(|parameter| parameter.name.clone()).collect();
    let values = types.iter().enumerate().map(value).collect();
    Parameters { function: function.name.clone(), names, values }
}
