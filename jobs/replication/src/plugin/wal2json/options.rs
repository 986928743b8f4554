//! The options of `wal2json`.

use super::SUBSCRIPTIONS;
use crate::plugin::{Action, PluginOption, TableInfo};
use types::{SqlError, SqlResult, sqlstate};

#[derive(Default)]
pub(super) struct Options {
    /// `format-version` is 2.
    pub is_by_change: bool,
    pub has_transactions: bool,
    pub has_xids: bool,
    pub has_timestamps: bool,
    pub has_origins: bool,
    pub has_positions: bool,
    pub has_schemas: bool,
    pub has_types: bool,
    pub has_type_oids: bool,
    pub has_type_modifiers: bool,
    pub has_domain_bases: bool,
    pub has_column_numbers: bool,
    pub has_optionals: bool,
    pub has_defaults: bool,
    pub has_primary_keys: bool,
    pub quotes_numbers: bool,
    pub is_pretty: bool,
    pub is_in_chunks: bool,
    pub skips_replicated: bool,
    /// `None` for all.
    actions: Option<Vec<String>>,
    tables: Choice<TablePattern>,
    prefixes: Choice<String>,
}

/// What is left out, and what is sent if not everything else is.
#[derive(Default)]
struct Choice<T> {
    filtered: Vec<T>,
    added: Vec<T>,
}

impl<T> Choice<T> {
    fn has(&self, is_meant: impl Fn(&T) -> bool) -> bool {
        !self.filtered.iter().any(&is_meant)
            && (self.added.is_empty() || self.added.iter().any(&is_meant))
    }
}

/// `None` stands for `*`.
#[derive(Debug, Default, PartialEq)]
struct TablePattern {
    schema: Option<String>,
    name: Option<String>,
}

impl Options {
    pub(super) fn parse(given: &[PluginOption]) -> SqlResult<Options> {
        let mut options = Options {
            has_transactions: true,
            has_schemas: true,
            has_types: true,
            has_type_modifiers: true,
            ..Options::default()
        };
        for option in given {
            match options.flag_named(&option.name) {
                Some(flag) => *flag = option.flag()?,
                None => options.set(option)?,
            }
        }
        Ok(options)
    }

    fn flag_named(&mut self, name: &str) -> Option<&mut bool> {
        Some(match name {
            "include-transaction" => &mut self.has_transactions,
            "include-xids" => &mut self.has_xids,
            "include-timestamp" => &mut self.has_timestamps,
            "include-origin" => &mut self.has_origins,
            "include-lsn" => &mut self.has_positions,
            "include-schemas" => &mut self.has_schemas,
            "include-types" => &mut self.has_types,
            "include-type-oids" => &mut self.has_type_oids,
            "include-typmod" => &mut self.has_type_modifiers,
            "include-domain-data-type" => &mut self.has_domain_bases,
            "include-column-positions" => &mut self.has_column_numbers,
            "include-not-null" => &mut self.has_optionals,
            "include-default" => &mut self.has_defaults,
            "include-pk" => &mut self.has_primary_keys,

            "numeric-data-types-as-string" => &mut self.quotes_numbers,
            "pretty-print" => &mut self.is_pretty,
            "write-in-chunks" => &mut self.is_in_chunks,
            _ => return None,
        })
    }

    fn set(&mut self, option: &PluginOption) -> SqlResult<()> {
        match option.name.as_str() {
            "format-version" => self.is_by_change = format_version(option)? == 2,
            "actions" if option.value.is_none() => {}
            "actions" => self.actions = Some(actions(option)?),
            "filter-origins" => self.skips_replicated |= has_subscriptions(option)?,
            "filter-tables" => self.tables.filtered.extend(table_patterns(option)?),
            "add-tables" => self.tables.added = table_patterns(option)?,
            "filter-msg-prefixes" => self.prefixes.filtered.extend(list(option)?),
            "add-msg-prefixes" => self.prefixes.added.extend(list(option)?),
            "include-unchanged-toast" => {
                let message = format!("parameter \"{}\" was deprecated", option.name);
                return Err(SqlError::new(sqlstate::INVALID_NAME, message));
            }
            _ => return Err(option.unknown()),
        }
        Ok(())
    }

    pub(super) fn has_action(&self, word: &str) -> bool {
        self.actions.as_ref().is_none_or(|actions| actions.iter().any(|own| own == word))
    }

    pub(super) fn has_table(&self, table: &TableInfo) -> bool {
        self.tables.has(|pattern| {
            pattern.schema.as_ref().is_none_or(|schema| *schema == table.schema)
                && pattern.name.as_ref().is_none_or(|name| *name == table.name)
        })
    }

    pub(super) fn has_prefix(&self, prefix: &str) -> bool {
        self.prefixes.has(|own| own == prefix)
    }
}

/// The word for it in `actions`, and in format 1.
pub(super) fn action_word(action: Action) -> &'static str {
    match action {
        Action::Insert => "insert",
        Action::Update => "update",
        Action::Delete => "delete",
    }
}

fn format_version(option: &PluginOption) -> SqlResult<i32> {
    let Some(value) = &option.value else { return Ok(2) };
    let wrong = |_| option.unparsable(sqlstate::INVALID_PARAMETER_VALUE, value);
    let version: i32 = value.trim().parse().map_err(wrong)?;
    let supported = match version {
        1 | 2 => return Ok(version),
        3.. => "2 or lower",
        _ => "1 or higher",
    };
    Err(SqlError::not_supported(format!(
        "client sent format_version={version} but we only support format {supported}"
    )))
}

fn actions(option: &PluginOption) -> SqlResult<Vec<String>> {
    let words = list(option)?;
    let is_known = |word: &str| ["insert", "update", "delete", "truncate"].contains(&word);
    if let Some(word) = words.iter().find(|word| !is_known(word)) {
        return Err(option.unparsable(sqlstate::INVALID_PARAMETER_VALUE, word));
    }
    Ok(words)
}

/// Local changes, whose origin is 0, are never left out.
fn has_subscriptions(option: &PluginOption) -> SqlResult<bool> {
    let mut is_named = false;
    for origin in list(option)? {
        match origin.parse::<u8>() {
            Ok(0) => {}
            Ok(SUBSCRIPTIONS) => is_named = true,
            _ => {
                let message = format!("origin \"{origin}\" in \"filter-origins\" is not supported");
                let hint = format!("All subscriptions have the origin {SUBSCRIPTIONS}.");
                return Err(SqlError::not_supported(message).with_hint(hint));
            }
        }
    }
    Ok(is_named)
}

/// The words between commas. They keep their backslashes.
fn list(option: &PluginOption) -> SqlResult<Vec<String>> {
    let value = option.value.as_deref().unwrap_or_default();
    let (mut rest, mut words) = (value.trim_ascii_start(), Vec::new());
    if rest.is_empty() {
        return Ok(words);
    }

    loop {
        let (word, behind) = split_unescaped(rest, |c| c == ',' || c.is_ascii_whitespace());
        words.push(word.to_owned());
        match behind.trim_ascii_start() {
            "" if !word.is_empty() => return Ok(words),
            behind if !word.is_empty() && behind.starts_with(',') => {
                rest = behind[1..].trim_ascii_start()
            }
            _ => return Err(option.unparsable(sqlstate::INVALID_NAME, value)),
        }
    }
}

fn table_patterns(option: &PluginOption) -> SqlResult<Vec<TablePattern>> {
    let part = |text: &str| (text != "*").then(|| unescaped(text));
    let pattern = |word: &String| {
        let (schema, rest) = split_unescaped(word, |c| c == '.');
        Some(TablePattern { schema: part(schema), name: part(rest.strip_prefix('.')?) })
    };
    let patterns: Option<Vec<_>> = list(option)?.iter().map(pattern).collect();
    let value = option.value.as_deref().unwrap_or_default();
    patterns.ok_or_else(|| option.unparsable(sqlstate::INVALID_NAME, value))
}

/// Cuts a text in front of the first such character that follows no backslash.
fn split_unescaped(text: &str, is_end: impl Fn(char) -> bool) -> (&str, &str) {
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        if is_end(c) {
            return text.split_at(at);
        }
        if c == '\\' {
            chars.next();
        }
    }
    (text, "")
}

fn unescaped(text: &str) -> String {
    let mut chars = text.chars();
    std::iter::from_fn(|| chars.next().and_then(|c| if c == '\\' { chars.next() } else { Some(c) }))
        .collect()
}
