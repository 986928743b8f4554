//! Runs the source's definitions here, in a transaction that has the savepoint `trial`.

use super::dump::{masked, words};
use super::{Import, is_transient};
use crate::exit::{Failure, print_line};
use std::collections::BTreeMap;
use types::{SqlError, SqlResult, sqlstate};

/// A schema that does not exist. At the end of a function's search path it shows that the import has set that.
pub(super) const PIN: &str = "sharddb_import_pin";

impl Import {
    /// Runs statements, and says why some were refused. Fails if leaving one out would widen a right.
    pub(super) async fn define(&mut self, statements: &[String]) -> Result<Vec<String>, Failure> {
        let mut unsupported = Vec::new();
        for statement in statements {
            let head = statement.split(" PASSWORD ").next().and_then(|text| text.lines().next());
            let head = head.unwrap_or_default().trim_end_matches([' ', '(']);
            let Some(error) = self.try_out(statement).await? else { continue };

            let mut line = format!("{head}: {}", error.message);
            if let Some(policy) = denying_policy(statement)
                && self.try_out(&policy).await?.is_none()
            {
                line += "; without its condition the policy denies all rows";
            } else if restricts(statement) && !is_about_missing_object(&error) {
                unsupported.iter().for_each(|what| print_line(&format!("unsupported: {what}")));
                return Err(Failure::new(format!(
                    "{line}; this cannot be skipped, because roles would gain rights"
                )));
            }
            unsupported.push(line);
        }
        Ok(unsupported)
    }

    /// A label is hashed by its OID. If that may decide on a partition, enums keep the hashes that they have at the source.
    pub(super) async fn keep_enum_hashes(&mut self, statements: &mut [String]) -> SqlResult<()> {
        let query = "SELECT format('CREATE TYPE %s AS ENUM (', enumtypid::regtype), string_agg(e.oid::text, ',' ORDER BY enumsortorder) FROM pg_enum e \
            WHERE EXISTS (SELECT FROM pg_partitioned_table, pg_opclass c JOIN pg_type t ON t.oid = opcintype \
              WHERE partstrat = 'h' AND c.oid = ANY (partclass) AND typtype IN ('p', 'e')) GROUP BY enumtypid";
        let enums: BTreeMap<String, String> =
            self.source.rows(query).await?.into_iter().map(|[head, oids]| (head, oids)).collect();

        for statement in statements {
            if let Some(oids) = statement.lines().next().and_then(|head| enums.get(head)) {
                *statement = format!(
                    "SET sharddb.enum_hash_oids = '{oids}'; {statement}; RESET sharddb.enum_hash_oids"
                );
            }
        }
        Ok(())
    }

    /// Runs a statement, and returns its error if it is refused.
    pub(super) async fn try_out(&mut self, statement: &str) -> SqlResult<Option<SqlError>> {
        self.target.query("RELEASE trial; SAVEPOINT trial").await?;
        let Err(error) = self.target.query(statement).await else { return Ok(None) };
        if is_transient(&error) || error.code.0.starts_with("53") {
            return Err(error);
        }
        self.target.query("ROLLBACK TO trial").await?;
        Ok(Some(error))
    }

    /// Checks, indexes and materialized views may call functions that rely on the search path, and a subscription has
    /// none. So during the move such functions have that of the source's database, followed by their own schema.
    pub(super) async fn pin_search_paths(&mut self) -> SqlResult<()> {
        let query = "SELECT p.oid::regprocedure, coalesce(( \
              SELECT nullif(substr(item, 13), '\"\"') FROM pg_db_role_setting s JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) item \
              WHERE setrole = 0 AND datname = current_database() AND starts_with(item, 'search_path=')), 'public') || ', ' || pronamespace::regnamespace \
            FROM pg_proc p JOIN pg_language l ON l.oid = prolang \
            WHERE p.oid >= 16384 AND lanname IN ('sql', 'plpgsql') AND prosrc <> '' AND prokind = 'f' \
              AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype) \
              AND NOT EXISTS (SELECT FROM unnest(proconfig) item WHERE starts_with(item, 'search_path=')) \
              AND EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid) \
              AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e')";

        // A function that is missing here has been named before.
        let pinned = self.pinned_functions().await?;
        for [function, path] in self.old_server().rows(query).await? {
            if !pinned.contains(&function) {
                let pin = format!("ALTER FUNCTION {function} SET search_path = {path}, {PIN}");
                self.try_out(&pin).await?;
            }
        }
        Ok(())
    }

    /// The statements that take that back.
    pub(super) async fn unpinning(&mut self) -> SqlResult<Vec<String>> {
        let statement = |function: &String| format!("ALTER FUNCTION {function} RESET search_path");
        Ok(self.pinned_functions().await?.iter().map(statement).collect())
    }

    async fn pinned_functions(&mut self) -> SqlResult<Vec<String>> {
        let query = format!(
            "SELECT p.oid::regprocedure FROM pg_proc p, unnest(proconfig) item WHERE p.oid >= 16384 AND item LIKE 'search_path=%{PIN}'"
        );
        self.target.column(&query).await
    }
}

/// A restrictive policy for the same commands and roles that no row passes.
fn denying_policy(statement: &str) -> Option<String> {
    let text = masked(statement);
    let at = text.find(" AS RESTRICTIVE").filter(|_| text.starts_with("CREATE POLICY "))?;
    let end = at + text[at..].find('(')?;
    Some(format!("{}(false)", &statement[..end]))
}

/// True if some role could do more without the statement. Without its owner an object belongs to a superuser.
fn restricts(statement: &str) -> bool {
    let words = words(statement);
    match words[..] {
        // Large objects are not imported.
        _ if words.contains(&"LARGE") => false,
        ["ALTER", "DEFAULT", ..] => words.contains(&"REVOKE"),
        ["REVOKE", ..]
        | ["CREATE", "ROLE", ..]
        | ["ALTER", .., "OWNER", "TO", _]
        | ["ALTER", .., "LEVEL", "SECURITY"]
        | ["ALTER", .., "SECURITY", "INVOKER"]
        | ["ALTER", .., "(security_invoker", _, _] => true,
        _ => false,
    }
}

/// The object has been refused before.
fn is_about_missing_object(error: &SqlError) -> bool {
    [
        sqlstate::UNDEFINED_TABLE,
        sqlstate::UNDEFINED_FUNCTION,
        sqlstate::UNDEFINED_OBJECT,
        sqlstate::UNDEFINED_SCHEMA,
    ]
    .contains(&error.code)
}
