//! What stands behind the parameters and in ALTER FUNCTION: LANGUAGE, VOLATILE, SET and the like.

use super::FunctionOption;
use super::body::language;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::statement::setting_change;
use crate::utility::pieces::NOWHERE;
use crate::words::{Parsed, Words};
use std::mem::discriminant;

/// One more option of CREATE and ALTER FUNCTION. Each can be said once, but any number of parameters can be set.
pub(super) fn next_option(
    parser: &mut Parser<'_>,
    known: &[FunctionOption],
) -> Parsed<Option<FunctionOption>> {
    let at = parser.index();
    let Some(next) = option(parser)? else { return Ok(None) };
    let is_said = known.iter().any(|known| discriminant(known) == discriminant(&next));
    match next {
        FunctionOption::Setting(_) => Ok(Some(next)),
        _ if is_said => parser.refuse(at, "conflicting or redundant options"),
        _ => Ok(Some(next)),
    }
}

/// One option of CREATE and ALTER FUNCTION.
fn option(parser: &mut Parser<'_>) -> Parsed<Option<FunctionOption>> {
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
        O::Parallel(parallel(parser)?)
    } else if parser.take("support") {
        O::Support(parser.function_name()?)
    } else if parser.is_ahead(0, "reset") || parser.is_ahead(0, "set") {
        // `SET search_path = s` holds while the function runs.
        O::Setting(setting_change(parser)?)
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
        ("window", O::Window),
    ];

    let found = plain.iter().find(|(words, _)| parser.take(words));
    found.map(|(_, option)| option.clone())
}

/// The letter of `proparallel`.
fn parallel(parser: &mut Parser<'_>) -> Parsed<char> {
    let levels = [("safe", 's'), ("restricted", 'r'), ("unsafe", 'u')];
    if let Some((_, letter)) = levels.into_iter().find(|(name, _)| parser.take_name(name)) {
        return Ok(letter);
    }
    parser.name()?;
    parser.refuse(NOWHERE, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
}

fn number(parser: &mut Parser<'_>) -> Parsed<String> {
    let sign = parser.take_minus();
    parser.digits_behind(sign)
}
