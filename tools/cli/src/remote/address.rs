//! Connection strings of libpq, as words and as URLs.

use super::lost;
use crate::tls::files::{self, AUTHORITIES};
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use types::{SqlError, SqlResult, sqlstate};

const OPTIONS: &[&str] = &[
    "host",
    "hostaddr",
    "port",
    "dbname",
    "user",
    "password",
    "connect_timeout",
    "application_name",
    "options",
    "sslmode",
    "sslrootcert",
    "sslcert",
    "sslkey",
    "channel_binding",
    "fallback_application_name",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "load_balance_hosts",
    "require_auth",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "sslcertmode",
    "sslnegotiation",
    "sslsni",
    "target_session_attrs",
    "tcp_user_timeout",
];

/// Options of libpq that have no effect here, with the values that ask for none.
const OTHERS: &[(&str, &[&str])] = &[
    ("client_encoding", &["UTF8"]),
    ("gssdelegation", &["0"]),
    ("gssencmode", &["disable", "prefer"]),
    ("gsslib", &[]),
    ("krbsrvname", &["postgres"]),
    ("max_protocol_version", &["3.0", "3.2", "latest"]),
    ("min_protocol_version", &["3.0"]),
    ("passfile", &[]),
    ("replication", &["database"]),
    ("requirepeer", &[]),
    ("service", &[]),
    ("sslcompression", &["0"]),
    ("sslcrl", &[]),
    ("sslcrldir", &[]),
    ("sslpassword", &[]),
];

/// Where a server is, and how to log in.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Address(BTreeMap<String, String>);

impl Address {
    pub(crate) fn parse(text: &str) -> SqlResult<Address> {
        let url = text.strip_prefix("postgresql://").or_else(|| text.strip_prefix("postgres://"));
        Address::of_options(url.map_or_else(|| of_words(text), of_url)?)
    }

    pub(super) fn into_options(self) -> Vec<(String, String)> {
        self.0.into_iter().collect()
    }

    pub(super) fn of_options(
        options: impl IntoIterator<Item = (String, String)>,
    ) -> SqlResult<Address> {
        let mut address = Address::default();
        for (name, value) in options {
            match OTHERS.iter().find(|other| other.0 == name) {
                None if OPTIONS.contains(&name.as_str()) => address.set(&name, &value),
                None => return Err(syntax(&format!("invalid connection option \"{name}\""))),
                Some((_, harmless)) if harmless.contains(&value.as_str()) => {}
                Some(_) => {
                    return Err(SqlError::not_supported(format!(
                        "connection option \"{name}\" is not supported"
                    )));
                }
            }
        }
        Ok(address)
    }

    /// Reads the string of a command. `PGPASSWORD` counts, and a folder of certificates means `sslmode=verify-full`.
    pub(crate) fn of_command(text: &str, tls_dir: Option<&Path>) -> SqlResult<Address> {
        let mut address = Address::parse(text)?;
        if let (None, Ok(password)) = (address.get("password"), std::env::var("PGPASSWORD")) {
            address.set("password", &password);
        }

        if let Some(dir) = tls_dir {
            address.set("sslmode", "verify-full");
            address.set("sslrootcert", &dir.join(AUTHORITIES).to_string_lossy());
            let (certificate, key) = files::of_user(dir, address.user());
            if certificate.exists() {
                address.set("sslcert", &certificate.to_string_lossy());
                address.set("sslkey", &key.to_string_lossy());
            }
        }
        Ok(address)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The value of an option that has one of these, the first of which is its default. As in libpq, a wrong value fails
    /// only when it is used.
    pub(super) fn choice(&self, name: &str, values: &[&'static str]) -> SqlResult<&'static str> {
        let given = self.get(name).unwrap_or(values[0]);
        let found = values.iter().copied().find(|value| *value == given);
        found.ok_or_else(|| lost(format!("invalid {name} value: \"{given}\"")))
    }

    /// A negative number counts as 0.
    pub(super) fn number(&self, name: &str) -> SqlResult<Option<u32>> {
        let parse = |text: &str| match text.trim().parse::<i32>() {
            Ok(number) => Ok(number.max(0).unsigned_abs()),
            Err(_) => Err(lost(format!(
                "invalid integer value \"{text}\" for connection option \"{name}\""
            ))),
        };
        self.get(name).map(parse).transpose()
    }

    /// An empty value is none.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        match value.is_empty() {
            true => self.0.remove(name),
            false => self.0.insert(name.to_owned(), value.to_owned()),
        };
    }

    pub(crate) fn user(&self) -> &str {
        self.get("user").unwrap_or("postgres")
    }
}

/// As words, with the password.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<String> = self
            .0
            .iter()
            .map(|(name, value)| {
                format!("{name}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'"))
            })
            .collect();
        f.write_str(&words.join(" "))
    }
}

/// True if libpq has an option of this name.
pub(super) fn is_option(name: &str) -> bool {
    OPTIONS.contains(&name) || OTHERS.iter().any(|other| other.0 == name)
}

fn syntax(reason: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, format!("invalid connection string syntax: {reason}"))
}

fn of_words(text: &str) -> SqlResult<Vec<(String, String)>> {
    let (mut rest, mut options) = (text.trim_start(), Vec::new());
    while !rest.is_empty() {
        let (name, behind) =
            rest.split_at(rest.find(|c: char| c == '=' || c.is_whitespace()).unwrap_or(rest.len()));
        let missing =
            || syntax(&format!("missing \"=\" after \"{name}\" in connection info string"));
        let behind = behind.trim_start().strip_prefix('=').ok_or_else(missing)?.trim_start();

        let is_quoted = behind.starts_with('\'');
        let (mut chars, mut value) = (behind[usize::from(is_quoted)..].chars(), String::new());
        loop {
            match chars.next() {
                None if is_quoted => {
                    return Err(syntax("unterminated quoted string in connection info string"));
                }
                Some('\\') => value.extend(chars.next()),
                Some(c) if if is_quoted { c != '\'' } else { !c.is_whitespace() } => value.push(c),
                _ => break,
            }
        }
        options.push((name.to_owned(), value));
        rest = chars.as_str().trim_start();
    }
    Ok(options)
}

/// `[user[:password]@][host][:port][,…][/dbname][?name=value&…]`
fn of_url(rest: &str) -> SqlResult<Vec<(String, String)>> {
    let cut = |text, at| str::split_once(text, at).unwrap_or((text, ""));
    let (login, rest) =
        rest.split_once('@').filter(|(login, _)| !login.contains('/')).unwrap_or(("", rest));
    let ((user, password), (rest, query)) = (cut(login, ':'), cut(rest, '?'));
    let (servers, database) = cut(rest, '/');

    let server = |server| match str::strip_prefix(server, '[').map(|inner| cut(inner, ']')) {
        Some((host, port)) => (host, port.trim_start_matches(':')),
        None => cut(server, ':'),
    };
    let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.split(',').map(server).unzip();
    let (hosts, ports) = (hosts.join(","), ports.join(","));

    let parts = [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ];
    let given = query.split('&').filter(|option| !option.is_empty()).map(|option| cut(option, '='));
    let decoded = |text| {
        percent_decode_str(text)
            .decode_utf8()
            .map(String::from)
            .map_err(|_| syntax("invalid percent-encoded token"))
    };
    parts
        .into_iter()
        .chain(given)
        .map(|(name, value)| Ok((decoded(name)?, decoded(value)?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_mean_the_same_and_are_written_back() {
        let words = Address::parse(
            r" host = a,::1 port=1,2 user=u password='p@ \'\\' dbname=é sslmode=require",
        )
        .unwrap();
        let url = "postgres://u:p%40%20'%5C@a:1,[::1]:2/%C3%A9?sslmode=require&gssencmode=disable";
        assert_eq!(Address::parse(url).unwrap(), words);
        assert_eq!(words.get("password"), Some(r"p@ '\"));
        assert_eq!(Address::parse(&words.to_string()).unwrap(), words);
    }

    #[test]
    fn what_is_wrong_or_would_have_no_effect_is_refused() {
        for (text, code) in [
            ("a", "42601"),
            ("a=1", "42601"),
            ("host='a", "42601"),
            ("postgres://a/%ff", "42601"),
            ("gssencmode=require", "0A000"),
        ] {
            assert_eq!(Address::parse(text).unwrap_err().code.0, code, "{text}");
        }
    }
}
