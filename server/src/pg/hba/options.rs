//! The `name=value` words behind a rule's method. The method takes those that it knows, and any other is an error.

use super::rule::Method;

const SECRETS: [&str; 2] = ["ldapbindpasswd", "client_secret"];

pub(in crate::pg) struct Options {
    method: Method,
    unused: Vec<(String, String)>,
}

impl Options {
    pub(in crate::pg) fn parse(
        method: Method,
        words: impl Iterator<Item = String>,
    ) -> Result<Options, String> {
        let pair = |word: String| match word.split_once('=') {
            Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
            None => Err(format!("authentication option not in name=value format: {word}")),
        };
        Ok(Options { method, unused: words.map(pair).collect::<Result<_, _>>()? })
    }

    /// Those that are not taken yet, without secrets.
    pub(super) fn shown(&self) -> Vec<String> {
        let shown = |(name, value): &(String, String)| match SECRETS.contains(&name.as_str()) {
            true => format!("{name}=<redacted>"),
            false => format!("{name}={value}"),
        };
        self.unused.iter().map(shown).collect()
    }

    /// Of several values the last counts.
    pub(in crate::pg) fn take(&mut self, name: &str) -> Option<String> {
        self.unused.extract_if(.., |(own, _)| own == name).last().map(|(_, value)| value)
    }

    pub(in crate::pg) fn require(&mut self, name: &str) -> Result<String, String> {
        let method = self.method.keyword();
        self.take(name).filter(|value| !value.trim().is_empty()).ok_or_else(|| {
            format!("authentication method \"{method}\" requires argument \"{name}\" to be set")
        })
    }

    pub(in crate::pg) fn set_default(&mut self, name: &str, value: &str) {
        self.unused.insert(0, (name.to_owned(), value.to_owned()));
    }

    pub(super) fn finish(self) -> Result<(), String> {
        let Some((name, _)) = self.unused.first() else { return Ok(()) };
        let method = self.method.keyword();
        Err(format!("authentication option \"{name}\" is not supported for method \"{method}\""))
    }
}
