//! The text of a script before it runs: lines for psql, and placeholders.

use super::Script;
use crate::common::quote::identifier;
use grammar::scanner::{self, Token};
use types::{SqlError, SqlResult, sqlstate};

/// A placeholder may stand inside of any quotes, which a name with one of these could end.
const QUOTING: &str = "\"$'\\";

/// The names that placeholders stand for.
pub struct Placeholders<'a> {
    pub extension: &'a str,
    pub owner: &'a str,
    pub schema: &'a str,
    /// The required extensions, each with its schema.
    pub required: &'a [(String, String)],
}

impl Placeholders<'_> {
    /// The statements of a script.
    pub fn fill(&self, script: &Script) -> SqlResult<String> {
        let mut text = without_echo(&script.text);
        replace(&mut text, "@extowner@", self.owner, "extension owner")?;

        let of_schema = |extension: &str| format!("extension \"{extension}\" schema");
        if !script.control.is_relocatable {
            replace(&mut text, "@extschema@", self.schema, &of_schema(self.extension))?;
        }
        for (extension, schema) in self.required {
            replace(&mut text, &format!("@extschema:{extension}@"), schema, &of_schema(extension))?;
        }

        Ok(match &script.control.module_pathname {
            Some(path) => replace_module(&text, path)?,
            None => text,
        })
    }
}

fn replace(text: &mut String, placeholder: &str, name: &str, what: &str) -> SqlResult<()> {
    if !text.contains(placeholder) {
        return Ok(());
    }
    if name.contains(|letter| QUOTING.contains(letter)) {
        let message = format!("invalid character in {what}: must not contain any of \"{QUOTING}\"");
        return Err(SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message));
    }
    *text = text.replace(placeholder, &identifier(name));
    Ok(())
}

fn replace_module(text: &str, path: &str) -> SqlResult<String> {
    const ADDED_BYTES_MAX: usize = 32 << 20;
    if text.matches("MODULE_PATHNAME").count().saturating_mul(path.len()) > ADDED_BYTES_MAX {
        let message = "the script is too long with its module_pathname";
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(text.replace("MODULE_PATHNAME", path))
}

/// Scripts begin with `\echo … \quit`, which keeps psql from running them. The lines keep their numbers.
pub(super) fn without_echo(text: &str) -> String {
    text.split_inclusive('\n')
        .map(|line| if line.starts_with("\\echo") { "\n" } else { line })
        .collect()
}

/// The name of the first function that a script creates in C. Tokens are enough, so the rest may be in any syntax.
/// It keeps none of them: those of a long script would take a hundred times its size.
pub(super) fn function_in_c(text: &str) -> Option<&str> {
    let mut tokens = scanner::tokens(text).filter(|token| !token.is_blank()).peekable();
    while tokens.peek().is_some() {
        let mut statement = tokens.by_ref().take_while(|token| token.text != ";");
        if let Some(name) = created_in_c(&mut statement) {
            return Some(name);
        }
        statement.for_each(drop);
    }
    None
}

/// The same for one statement, of which it reads as much as it needs.
fn created_in_c<'a>(statement: &mut impl Iterator<Item = Token<'a>>) -> Option<&'a str> {
    let is = |token: &Token<'_>, wanted: &str| {
        token.text.trim_matches(['"', '\'']).eq_ignore_ascii_case(wanted)
    };
    statement.next().filter(|first| is(first, "create"))?;
    statement.by_ref().take(3).find(|own| is(own, "function") || is(own, "procedure"))?;
    let name = statement.by_ref().take_while(|own| own.text != "(").last()?;

    // A body without quotes may have a table of that name.
    let mut follows_language = false;
    let mut options = statement.take_while(|own| !is(own, "atomic") && !is(own, "return"));
    let is_c = options
        .any(|own| std::mem::replace(&mut follows_language, is(&own, "language")) && is(&own, "c"));
    is_c.then_some(name.text)
}
