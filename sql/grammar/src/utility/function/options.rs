//! What stands behind the parameters and in ALTER FUNCTION: LANGUAGE, VOLATILE, SET and the like.

use super::FunctionOption;
use super::body::language;
use super::parameters::parameter_name;
use crate::keywords::quoted;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::pieces::NOWHERE;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;
use std::mem::discriminant;

/// One more option of CREATE and ALTER FUNCTION. Each can be said once, but any number of parameters can be set.
pub(super) fn next_option(
    parser: &mut Parser<'_>,
    known: &[FunctionOption],
) -> Parsed<Option<FunctionOption>> {
    use FunctionOption::{Reset, Set, SetCurrent};
    let at = parser.index();
    let Some(next) = option(parser)? else { return Ok(None) };
    let is_said = known.iter().any(|known| discriminant(known) == discriminant(&next));
    match next {
        Set(..) | SetCurrent(_) | Reset(_) => Ok(Some(next)),
        _ if is_said => parser.refuse(at, "conflicting or redundant options"),
        _ => Ok(Some(next)),
    }
}

/// One option of CREATE and ALTER FUNCTION.
pub(in crate::utility) fn option(parser: &mut Parser<'_>) -> Parsed<Option<FunctionOption>> {
    use FunctionOption as O;

    if let Some(option) = plain_option(parser) {
        return Ok(Some(option));
    }
    Ok(Some(if parser.take("language") {
        O::Language(language(parser)?)
    } else if parser.take("cost") {
        O::Cost(number(parser)?)
    } else if parser.take("rows") {
        O::Rows(number(parser)?)
    } else if parser.take("parallel") {
        parser.name()?;
        let message = "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE";
        return parser.refuse(NOWHERE, message);
    } else if parser.take("support") {
        O::Support(parser.function_name()?)
    } else if parser.is_ahead(0, "reset") || parser.is_ahead(0, "set") {
        // `SET search_path = s` holds while the function runs.
        setting(parser)?
    } else {
        return Ok(None);
    }))
}

/// An option without a value.
fn plain_option(parser: &mut Parser<'_>) -> Option<FunctionOption> {
    use FunctionOption as O;

    // The letters are those of the catalog `pg_proc`.
    let plain: &[(&str, O)] = &[
        ("immutable", O::Volatility('i')),
        ("stable", O::Volatility('s')),
        ("volatile", O::Volatility('v')),
        ("strict", O::Strict(true)),
        ("called on null input", O::Strict(false)),
        ("returns null on null input", O::Strict(true)),
        ("external security definer", O::SecurityDefiner(true)),
        ("external security invoker", O::SecurityDefiner(false)),
        ("security definer", O::SecurityDefiner(true)),
        ("security invoker", O::SecurityDefiner(false)),
        ("leakproof", O::Leakproof(true)),
        ("not leakproof", O::Leakproof(false)),
        ("parallel safe", O::Parallel('s')),
        ("parallel restricted", O::Parallel('r')),
        ("parallel unsafe", O::Parallel('u')),
        ("window", O::Window),
        ("reset all", O::Reset(None)),
    ];

    let found = plain.iter().find(|(words, _)| parser.take(words));
    found.map(|(_, option)| option.clone())
}

/// SET and RESET of a function, a database or a role.
pub(in crate::utility) fn setting(parser: &mut Parser<'_>) -> Parsed<FunctionOption> {
    if parser.take("reset all") {
        return Ok(FunctionOption::Reset(None));
    }
    if parser.take("reset") {
        return Ok(FunctionOption::Reset(Some(parameter_name(parser)?)));
    }
    parser.need("set")?;
    set(parser)
}

/// `SET name { TO | = } value, …`; strings lose their quotes.
fn set(parser: &mut Parser<'_>) -> Parsed<FunctionOption> {
    let name = parameter_name(parser)?;
    if parser.take("from current") {
        return Ok(FunctionOption::SetCurrent(name));
    }
    if !parser.consume_token(&Token::Eq) {
        parser.take("to");
    }

    // `SET a TO DEFAULT` means the same as `RESET a`.
    if parser.take("default") {
        return Ok(FunctionOption::Reset(Some(name)));
    }

    let has_names = has_names(&name.to_string());
    let values = parser.list(|parser| {
        let sign = parser.take_minus();
        let value = match parser.ahead(0) {
            Token::SingleQuotedString(text) if has_names => quoted(text),
            Token::SingleQuotedString(text) => text.clone(),
            Token::Word(word) if has_names && word.quote_style.is_some() => quoted(&word.value),
            Token::Word(word) if word.quote_style.is_none() => word.value.to_ascii_lowercase(),
            Token::Word(word) => word.value.clone(),
            Token::Number(number, _) => format!("{sign}{number}"),
            _ => return parser.unexpected(),
        };
        parser.advance_token();
        Ok(value)
    })?;
    Ok(FunctionOption::Set(name, values.join(", ")))
}

/// Parameters whose values are lists of names, with quotes where a name needs them.
const LISTS_OF_NAMES: [&str; 6] = [
    "local_preload_libraries",
    "search_path",
    "session_preload_libraries",
    "shared_preload_libraries",
    "temp_tablespaces",
    "unix_socket_directories",
];

/// Whether a parameter is one of them.
pub fn has_names(parameter: &str) -> bool {
    LISTS_OF_NAMES.iter().any(|known| parameter.eq_ignore_ascii_case(known))
}

fn number(parser: &mut Parser<'_>) -> Parsed<String> {
    let sign = parser.take_minus();
    parser.digits_behind(sign)
}
