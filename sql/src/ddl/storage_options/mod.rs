//! Storage parameters of tables, indexes and columns: `WITH (fillfactor = 70)`. Nothing here is stored in pages,
//! so they change nothing; they are checked as PostgreSQL checks them and kept to be shown.
//!
//! * `known`: which parameters there are.
//! * `value`: what their values can be.

mod known;
mod value;

use super::Ddl;
use super::messages::unknown_parameter;
use crate::session::guc::parse_bool;
use crate::session::names::{parts, simple};
use catalog::{IndexMethod, Oid};
use known::{COLUMN, Parameters, TABLE, of_index};
use sqlparser::ast::{ObjectName, SqlOption};
use types::{SqlError, SqlResult, sqlstate};
use value::{check, text_of};

impl Ddl<'_> {
    /// ALTER TABLE … SET (…).
    pub(super) async fn set_storage_options(
        &mut self,
        oid: Oid,
        changes: &[SqlOption],
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();
        set_of_table(&mut new.options, changes)?;
        match new.options == old.options {
            true => Ok(()),
            false => self.replace_table(&old, new).await.map(|_| ()),
        }
    }

    /// ALTER TABLE … RESET (…).
    pub(super) async fn reset_storage_options(
        &mut self,
        oid: Oid,
        names: &[ObjectName],
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();

        // `toast.fillfactor` is not a parameter of the table itself.
        let own = names.iter().map(parts).filter(|parts| parts.len() == 1);
        reset(&mut new.options, &own.flatten().collect::<Vec<_>>());
        self.replace_table(&old, new).await.map(|_| ())
    }
}

/// Sets parameters of a table.
pub(super) fn set_of_table(options: &mut Vec<String>, changes: &[SqlOption]) -> SqlResult<()> {
    let mut others = changes.to_vec();
    others.retain(|change| !is_oids(change));
    for change in changes.iter().filter(|change| is_oids(change)) {
        // Tables without OIDs are what there is: migration tools say so.
        let SqlOption::KeyValue { value, .. } = change else { continue };
        if parse_bool(&text_of(value)) != Some(false) {
            let message = "tables declared WITH OIDS are not supported";
            return Err(SqlError::not_supported(message));
        }
    }
    set(options, &others, TABLE)
}

fn is_oids(change: &SqlOption) -> bool {
    matches!(change, SqlOption::KeyValue { key, .. } if parts(key) == ["oids"])
}

/// Sets parameters of an index.
pub(super) fn set_of_index(
    options: &mut Vec<String>,
    changes: &[SqlOption],
    method: IndexMethod,
) -> SqlResult<()> {
    set(options, changes, of_index(method))
}

/// Sets parameters of a column.
pub(super) fn set_of_column(options: &mut Vec<String>, changes: &[SqlOption]) -> SqlResult<()> {
    set(options, changes, COLUMN)
}

/// The names in RESET (…), which the grammar reads like SET.
pub(super) fn names(options: &[SqlOption]) -> Vec<String> {
    let name = |option: &SqlOption| match option {
        SqlOption::KeyValue { key, .. } => Some(simple(key)),
        _ => None,
    };
    options.iter().filter_map(name).collect()
}

/// RESET (…).
pub(super) fn reset(options: &mut Vec<String>, names: &[String]) {
    options.retain(|option| !names.iter().any(|name| option.split('=').next() == Some(name)));
}

fn set(options: &mut Vec<String>, changes: &[SqlOption], known: Parameters) -> SqlResult<()> {
    let mut names: Vec<String> = Vec::with_capacity(changes.len());
    for change in changes {
        let (key, value) = match change {
            SqlOption::KeyValue { key, value } => (key, text_of(value)),
            // An option without a value is switched on.
            SqlOption::Ident(key) => (key, "true".to_owned()),
            _ => return Err(SqlError::not_supported(format!("option {change} is not supported"))),
        };

        // Parameters of `toast` are accepted and not kept.
        let Some(name) = name_of(key)? else { continue };
        if names.contains(&name) {
            return Err(invalid(format!("parameter \"{name}\" specified more than once")));
        }
        let Some((_, kind)) = known.iter().find(|(known, _)| *known == name) else {
            return Err(unknown_parameter(&name));
        };
        check(&name, &value, *kind)?;

        // A parameter that is set again moves to the end of the list, as in PostgreSQL.
        reset(options, std::slice::from_ref(&name));
        options.push(format!("{name}={value}"));
        names.push(name);
    }
    Ok(())
}

/// The name of a parameter; `None` for one of the storage of long values, which there is none of here.
fn name_of(key: &ObjectName) -> SqlResult<Option<String>> {
    let mut names = parts(key);
    let name = names.pop().unwrap_or_default();
    match names.as_slice() {
        [] => Ok(Some(name)),
        [space] if space == "toast" => match is_of_toast(&name) {
            true => Ok(None),
            false => Err(unknown_parameter(&name)),
        },
        spaces => {
            let space = spaces.join(".");
            Err(invalid(format!("unrecognized parameter namespace \"{space}\"")))
        }
    }
}

/// Whether the storage of long values has this parameter of tables.
fn is_of_toast(name: &str) -> bool {
    let is_of_vacuum = name.contains("vacuum") && !name.contains("analyze");
    is_of_vacuum && TABLE.iter().any(|(known, _)| *known == name)
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}
