//! The source's roles and schema, as statements.

use crate::exit::Failure;
use crate::remote::{Address, Connection, literal};
use tokio::process::Command;
use types::SqlResult;

/// The roles that the target lacks, with their memberships and settings, and the settings of the database.
pub(super) async fn roles(
    source: &mut Connection,
    target: &mut Connection,
) -> SqlResult<Vec<String>> {
    let known: Vec<String> = target
        .column("SELECT rolname FROM pg_roles")
        .await?
        .iter()
        .map(|name| literal(name))
        .collect();
    let is_new = format!("r.rolname NOT IN ({}) AND r.rolname NOT LIKE 'pg\\_%'", known.join(", "));
    let flags = [
        ("super", "SUPERUSER"),
        ("inherit", "INHERIT"),
        ("createrole", "CREATEROLE"),
        ("createdb", "CREATEDB"),
        ("canlogin", "LOGIN"),
        ("replication", "REPLICATION"),
        ("bypassrls", "BYPASSRLS"),
    ];
    let flags = flags
        .map(|(column, word)| format!("CASE WHEN rol{column} THEN '{word}' ELSE 'NO{word}' END"))
        .join(", ");

    // Only superusers read passwords.
    let reads_passwords =
        source.value("SELECT has_table_privilege('pg_authid', 'SELECT')").await? == "t";
    let (table, password) =
        if reads_passwords { ("pg_authid", "rolpassword") } else { ("pg_roles", "NULL::text") };
    let database = literal(&target.value("SELECT quote_ident(current_database())").await?);
    let queries = [
        format!(
            "SELECT concat_ws(' ', 'CREATE ROLE', quote_ident(rolname), {flags}, 'CONNECTION LIMIT', rolconnlimit, \
             'PASSWORD ' || quote_literal({password}), 'VALID UNTIL ' || quote_literal(rolvaliduntil)) FROM {table} r WHERE {is_new} ORDER BY oid"
        ),
        format!(
            "SELECT format('GRANT %I TO %I%s', g.rolname, r.rolname, CASE WHEN admin_option THEN ' WITH ADMIN OPTION' END) \
             FROM pg_auth_members JOIN pg_roles g ON g.oid = roleid JOIN pg_roles r ON r.oid = member WHERE {is_new}"
        ),
        format!(
            "SELECT format('ALTER DATABASE %s OWNER TO %I', {database}, pg_get_userbyid(datdba)) FROM pg_database WHERE datname = current_database()"
        ),
        // A list is stored as it is written; any other value needs quotes.
        format!(
            "SELECT format('ALTER %s SET %I = %s', CASE WHEN setrole = 0 THEN 'DATABASE ' || {database} \
                 ELSE 'ROLE ' || quote_ident(r.rolname) || CASE WHEN setdatabase = 0 THEN '' ELSE ' IN DATABASE ' || {database} END END, \
               name, CASE WHEN name IN ('search_path', 'temp_tablespaces') AND value <> '\"\"' THEN value ELSE quote_literal(value) END) \
             FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) item, \
               LATERAL (SELECT split_part(item, '=', 1) AS name, substr(item, strpos(item, '=') + 1) AS value) parts \
             WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database()) OR (setdatabase = 0 AND {is_new})"
        ),
    ];
    source.column(&queries.join("; ")).await
}

/// What `pg_dump` writes.
pub(super) async fn schema(from: &Address) -> Result<Vec<String>, Failure> {
    // Other users of the machine can read a command line.
    let (mut address, mut command) = (from.clone(), Command::new("pg_dump"));
    address.set("password", "");
    address.set("user", from.user());
    command.envs(from.get("password").map(|password| ("PGPASSWORD", password)));
    command.args([
        "--schema-only",
        "--no-publications",
        "--no-subscriptions",
        "--no-tablespaces",
        "--no-password",
        "--encoding=UTF8",
    ]);

    let output = command.arg(format!("--dbname={address}")).output().await;
    let output = output.map_err(|error| {
        Failure::new(format!("cannot run pg_dump, which must be as new as the source: {error}"))
    })?;
    if !output.status.success() {
        return Err(Failure::new(String::from_utf8_lossy(&output.stderr).trim()));
    }

    let script = String::from_utf8_lossy(&output.stdout);
    let statements = grammar::split(without_restriction(&script))?;

    // Later versions of `pg_dump` switch off a limit that PostgreSQL 15 does not have.
    Ok(statements
        .into_iter()
        .filter(|statement| *statement != "SET transaction_timeout = 0")
        .map(str::to_owned)
        .collect())
}

/// What stands between psql's `\restrict KEY` and `\unrestrict KEY`, if the script has them.
fn without_restriction(script: &str) -> &str {
    let inner = || {
        let (head, rest) = script.split_once("\n\\restrict ")?;
        let (key, rest) = rest.split_once('\n').filter(|_| !head.contains(';'))?;
        Some(rest.rsplit_once(&format!("\n\\unrestrict {key}"))?.0)
    };
    inner().unwrap_or(script)
}
