//! The definitions that `pg_dump` leaves out: roles, settings, the properties of the database and versions of extensions.

use super::listing::Definition;
use super::{Import, NAME, PREFIX, RELATIONS, database, roles};
use crate::remote::{Address, Connection, literal};
use std::collections::BTreeMap;
use types::SqlResult;

/// Stands for the database in statements, since it may have another name on the other side.
pub(super) const DATABASE: &str = "sharddb_import_database";

/// The settings of a server that change what statements answer or do. They become settings of the database.
const OF_SERVER: &str = "array_nulls backslash_quote bytea_output datestyle default_text_search_config default_transaction_deferrable \
    default_transaction_isolation extra_float_digits idle_in_transaction_session_timeout idle_session_timeout intervalstyle lc_monetary \
    lc_numeric lc_time lo_compat_privileges lock_timeout plpgsql.variable_conflict row_security search_path standard_conforming_strings \
    statement_timeout timezone timezone_abbreviations transaction_timeout transform_null_equals xmlbinary xmloption";

/// These are stored as they are written. Any other value needs quotes.
const LISTS: [&str; 4] =
    ["search_path", "temp_tablespaces", "session_preload_libraries", "local_preload_libraries"];

pub(super) async fn reads_passwords(connection: &mut Connection) -> SqlResult<bool> {
    Ok(connection.value("SELECT has_table_privilege('pg_authid', 'SELECT')").await? == "t")
}

pub(super) async fn list(
    connection: &mut Connection,
    address: &Address,
    has_passwords: bool,
) -> SqlResult<Vec<Definition>> {
    let extensions = "SELECT 'VERSION OF EXTENSION', '', extname, format('ALTER EXTENSION %I UPDATE TO %L', extname, extversion) FROM pg_extension";
    let query = [&roles::listing(has_passwords), extensions].join("; ");
    let rows: Vec<[String; 4]> = connection.rows(&query).await?;
    let mut all: Vec<Definition> = rows
        .into_iter()
        .map(|[kind, scope, name, statement]| definition(&kind, &scope, &name, statement))
        .collect();

    let statements = database::properties(connection, DATABASE).await?;
    let (kind, label) = ("DATABASE".to_owned(), "DATABASE".to_owned());
    all.push(Definition { kind, label, statements, ..Definition::default() });
    all.extend(settings(connection, address).await?);
    Ok(all)
}

fn definition(kind: &str, scope: &str, name: &str, statement: String) -> Definition {
    Definition {
        kind: kind.to_owned(),
        scope: scope.to_owned(),
        label: format!("{kind} {name}"),
        statements: vec![statement],
        is_deferred: false,
    }
}

/// Those of the database and of roles. `default_transaction_read_only` of the database is a way to stop its writers.
async fn settings(connection: &mut Connection, address: &Address) -> SqlResult<Vec<Definition>> {
    let query = "SELECT rolname, quote_ident(rolname), setdatabase <> 0, lower(split_part(item, '=', 1)), substr(item, strpos(item, '=') + 1) \
        FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) item \
        WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database()) OR (setdatabase = 0 AND setrole <> 0)";
    let (mut of_database, mut all) = (server_settings(address).await?, Vec::new());

    for [role, quoted, is_own, name, value] in connection.rows(query).await? {
        let (kind, scope, place) = match is_own.as_str() {
            _ if role.is_empty() => {
                of_database.insert(name, value);
                continue;
            }
            "t" => ("SETTING", "", format!(" IN DATABASE {DATABASE}")),
            _ => ("ROLE SETTING", role.as_str(), String::new()),
        };
        let statement = format!("ALTER ROLE {quoted}{place} {}", assignment(&name, &value));
        all.push(definition(kind, scope, &format!("{name} of {role}"), statement));
    }

    of_database.remove("default_transaction_read_only");
    all.extend(of_database.iter().map(|(name, value)| {
        let statement = format!("ALTER DATABASE {DATABASE} {}", assignment(name, value));
        definition("SETTING", "", name, statement)
    }));
    Ok(all)
}

fn assignment(name: &str, value: &str) -> String {
    let is_list = LISTS.contains(&name) && !["", "\"\""].contains(&value);
    let value = if is_list { value.to_owned() } else { literal(value) };
    format!("SET {} = {value}", crate::remote::identifier(name))
}

/// What a session gets that sets nothing, as those of the import do. That includes the application's own parameters in
/// configuration files, which only superusers can read.
async fn server_settings(address: &Address) -> SqlResult<BTreeMap<String, String>> {
    let mut plain = address.open(&[("client_encoding", "UTF8")], "sharddb import", false).await?;

    // The session has the search path that the database's owner has chosen.
    let known =
        "SELECT pg_catalog.lower(name), setting, boot_val, source FROM pg_catalog.pg_settings";
    let known: Vec<[String; 4]> = plain.rows(known).await?;
    let files = "SELECT pg_catalog.lower(name), setting FROM pg_catalog.pg_file_settings WHERE applied ORDER BY seqno";
    let files: Option<Vec<[String; 2]>> = plain.rows(files).await.ok();
    plain.close().await;

    let reads_files = files.is_some();
    let mut values: BTreeMap<String, String> =
        files.into_iter().flatten().map(|[name, value]| (name, value)).collect();
    for [name, value, default, source] in known {
        let of_file = values.remove(&name);
        if OF_SERVER.split_whitespace().any(|own| own == name) {
            let is_hidden =
                reads_files && ["user", "database user", "client"].contains(&source.as_str());
            values.insert(name, if is_hidden { of_file.unwrap_or(default) } else { value });
        }
    }
    Ok(values)
}

impl Import {
    /// What the source has and no import carries: each with a remark that may change.
    pub(super) async fn unreplicated(&mut self) -> SqlResult<Vec<[String; 2]>> {
        let query = format!(
            "SELECT 'the rows of the unlogged table ' || {NAME}, '' FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'u' \
             UNION ALL SELECT 'large objects', ': ' || count(*) FROM pg_largeobject_metadata HAVING count(*) > 0 \
             UNION ALL SELECT format('subscription %I', subname), ': disable it with the other writers, and create it here after the cut-over' \
               FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() AND NOT starts_with(subname, '{PREFIX}')"
        );
        let mut all = self.source.rows(&query).await?;
        all.extend(self.obstacle_to_jobs().await?);
        Ok(all)
    }
}
