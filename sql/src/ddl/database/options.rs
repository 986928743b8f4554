//! The options of CREATE and ALTER DATABASE.

use crate::ddl::Ddl;
use crate::ddl::messages::{conflicting_options, invalid_connection_limit, no_object};
use crate::session::guc;
use catalog::{Database, Oid};
use grammar::utility::DatabaseOption;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Checks the options of CREATE DATABASE; the owner. All databases are made alike: an option may
    /// only ask for what they are.
    pub(super) fn check_options(&mut self, options: &[DatabaseOption]) -> SqlResult<Oid> {
        let mut owner = self.view().role;
        for (at, (name, value)) in options.iter().enumerate() {
            check_not_among(name, &options[..at])?;

            // `TEMPLATE = DEFAULT` asks for what each database has.
            let Some(value) = value else { continue };
            match name.as_str() {
                "owner" => {
                    let role = self.view().catalog.role_named(value).map(|role| role.oid);
                    owner = role.ok_or_else(|| no_object("role", value))?;
                }
                "encoding" => check_encoding(value)?,
                "locale" | "lc_collate" | "lc_ctype" if !matches!(&**value, "C" | "POSIX") => {
                    let message = format!("invalid locale name: \"{value}\"");
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                        .with_hint("The only locale is \"C\"."));
                }
                "template" if !matches!(&**value, "template0" | "template1") => {
                    return Err(self.no_template(value));
                }
                "tablespace" if value != "pg_default" => {
                    return Err(no_object("tablespace", value));
                }
                // All databases have these values, so a statement may ask for them.
                "locale" | "lc_collate" | "lc_ctype" | "template" | "tablespace" | "strategy" => {}
                "locale_provider" if value == "libc" => {}
                "connection limit" | "allow_connections" | "is_template" => {}
                // These options have no effect here, so other values are refused.
                "locale_provider" | "icu_locale" | "collation_version" | "oid" => {
                    let option = name.to_uppercase();
                    let message = format!("{option} {value} of a database is not supported");
                    return Err(SqlError::not_supported(message));
                }
                other => return Err(unknown_option(other)),
            }
        }

        Ok(owner)
    }

    /// The error for a template other than the built-in ones.
    fn no_template(&mut self, name: &str) -> SqlError {
        match self.view().catalog.database_named(name) {
            Some(_) => SqlError::not_supported("copying a database is not supported"),
            None => SqlError::new(
                sqlstate::UNDEFINED_DATABASE,
                format!("template database \"{name}\" does not exist"),
            ),
        }
    }
}

/// A database with the options of ALTER DATABASE.
pub(super) fn with_options(database: &Database, options: &[DatabaseOption]) -> SqlResult<Database> {
    let mut changed = database.clone();
    for (at, (name, value)) in options.iter().enumerate() {
        // `CONNECTION LIMIT 5 CONNECTION LIMIT 5` is an error too, though both say the same.
        check_not_among(name, &options[..at])?;
        match (name.as_str(), value) {
            ("tablespace", Some(place)) if place != "pg_default" => {
                return Err(no_object("tablespace", place));
            }
            // There is one tablespace, and the database is in it already.
            ("tablespace", _) => {}
            (option, value) if !set_option(&mut changed, option, value.as_deref())? => {
                return Err(unknown_option(option));
            }
            _ => {}
        }
    }
    Ok(changed)
}

/// Sets what CREATE and ALTER DATABASE may say alike; false for other options. `value`: `None` for DEFAULT.
pub(super) fn set_option(
    database: &mut Database,
    name: &str,
    value: Option<&str>,
) -> SqlResult<bool> {
    let is_on = |otherwise: bool| match value {
        None => Ok(otherwise),
        Some(value) => guc::parse_bool(value).ok_or_else(|| {
            SqlError::new(sqlstate::SYNTAX_ERROR, format!("{name} requires a Boolean value"))
        }),
    };
    match name {
        "allow_connections" => database.is_closed = !is_on(true)?,
        "is_template" => database.is_template = is_on(false)?,
        "connection limit" => database.connection_limit = connection_limit(value.unwrap_or("-1"))?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Texts are UTF-8.
fn check_encoding(name: &str) -> SqlResult<()> {
    const OTHERS: [&str; 12] = [
        "SQLASCII", "LATIN1", "LATIN2", "LATIN9", "ISO88591", "WIN1250", "WIN1251", "WIN1252",
        "KOI8R", "EUCJP", "EUCKR", "EUCCN",
    ];

    // PostgreSQL reads `utf-8` and `UTF8` alike. 6 is its number of this encoding.
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    let plain = plain.to_uppercase();
    if matches!(plain.as_str(), "UTF8" | "UNICODE" | "6") {
        return Ok(());
    }
    if !OTHERS.contains(&plain.as_str()) {
        let message = format!("{name} is not a valid encoding name");
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    }
    let message = format!(
        "new encoding ({name}) is incompatible with the encoding of the template database (UTF8)"
    );
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

/// Each option may be given once.
fn check_not_among(name: &str, earlier: &[DatabaseOption]) -> SqlResult<()> {
    match earlier.iter().any(|(other, _)| other == name) {
        true => Err(conflicting_options()),
        false => Ok(()),
    }
}

fn unknown_option(name: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, format!("option \"{name}\" not recognized"))
}

fn connection_limit(limit: &str) -> SqlResult<Option<i32>> {
    let number = limit.parse::<i32>().ok().filter(|limit| *limit >= -1);
    let number = number.ok_or_else(|| invalid_connection_limit(limit))?;

    // -1 means no limit, which the descriptor keeps as none.
    Ok(Some(number).filter(|limit| *limit >= 0))
}
