//! The text of a script before it runs: lines for psql, and placeholders.

use super::Script;
use crate::common::quote::identifier;
use grammar::Token;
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
pub(super) fn function_in_c(text: &str) -> Option<String> {
    let mut tokens: Vec<Token> =
        grammar::raw_tokens(text)?.into_iter().map(|own| own.token).collect();
    tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
    let is = |token: &Token, wanted: &str| match token {
        Token::Word(word) => word.value.eq_ignore_ascii_case(wanted),
        Token::SingleQuotedString(value) => value.eq_ignore_ascii_case(wanted),
        _ => false,
    };

    tokens.split(|token| *token == Token::SemiColon).find_map(|statement| {
        let (head, rest) =
            statement.split_at(statement.iter().position(|own| *own == Token::LParen)?);
        let is_routine = head.iter().take(4).any(|own| is(own, "function") || is(own, "procedure"));

        // A body without quotes may have a table of that name.
        let mut options =
            rest.windows(2).take_while(|pair| !is(&pair[0], "atomic") && !is(&pair[0], "return"));
        let is_c = options.any(|pair| is(&pair[0], "language") && is(&pair[1], "c"));
        (is(head.first()?, "create") && is_routine && is_c)
            .then(|| head[head.len() - 1].to_string())
    })
}
