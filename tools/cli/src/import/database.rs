//! The target's database gets the version, the locale, the owner and the privileges of the source's.

use super::{connect, connect_with};
use crate::exit::print_line;
use crate::remote::{Address, Connection, identifier, literal};
use types::{PostgresVersion, SqlResult, sqlstate};

const OWN: &str = "pg_database d WHERE datname = current_database()";

/// A database that the import has made.
pub(super) struct Created {
    connection: Connection,
    name: String,
}

/// `None` if it is there.
pub(super) async fn create(source: &mut Connection, to: &Address) -> SqlResult<Option<Created>> {
    match connect(to).await {
        Err(error) if error.code == sqlstate::UNDEFINED_DATABASE => {}
        other => return other.map(|_| None),
    }

    let (mut address, name) = (to.clone(), identifier(to.get("dbname").unwrap_or_default()));
    address.set("dbname", "postgres");
    let mut connection = connect(&address).await?;

    // Only superusers get in before the privileges are set. A locale that is refused is reported with the definitions.
    let create = format!("CREATE DATABASE {name} TEMPLATE template0 CONNECTION LIMIT 0");
    if connection.query(&format!("{create} {}", locale(source).await?)).await.is_err() {
        connection.query(&create).await?;
    }
    Ok(Some(Created { connection, name }))
}

/// A session that answers as the next version at or above the source's, and that version unless the database has it
/// already. A setting of the database itself stays.
pub(super) async fn connect_in_version_of(
    source: u32,
    to: &Address,
) -> SqlResult<(Connection, Option<&'static str>)> {
    let (name, wanted) = (PostgresVersion::PARAMETER, if source > 15 { "18" } else { "15" });
    let is_settled = format!(
        "SELECT starts_with(current_setting('server_version_num'), '{wanted}') OR EXISTS ( \
           SELECT FROM pg_db_role_setting, unnest(setconfig) item, {OWN} AND d.oid = setdatabase AND setrole = 0 AND starts_with(item, '{name}='))"
    );

    let mut target = connect(to).await?;
    if target.value(&is_settled).await? == "t" {
        return Ok((target, None));
    }
    target.close().await;
    Ok((connect_with(to, &[(name, wanted)]).await?, Some(wanted)))
}

impl Created {
    /// Unless the import has begun in it after all, which keeps it from being dropped.
    pub(super) async fn remove(mut self) {
        if let Err(error) = self.connection.query(&format!("DROP DATABASE {}", self.name)).await {
            print_line(&format!("note: database {} stays: {}", self.name, error.message));
        }
    }
}

/// The locale of a session's database, as options of CREATE DATABASE.
pub(super) async fn locale(connection: &mut Connection) -> SqlResult<String> {
    // The columns depend on the version.
    let query = format!(
        "SELECT datcollate, datctype, j ->> 'datlocprovider', coalesce(j ->> 'datlocale', j ->> 'daticulocale'), j ->> 'daticurules' \
         FROM (SELECT datcollate, datctype, row_to_json(d) AS j FROM {OWN}) own"
    );
    let [collate, ctype, provider, locale, rules] =
        connection.rows(&query).await?.pop().unwrap_or_default();
    let in_utf8 = |name: &str| match name.split_once('.') {
        Some((language, set)) if !set.to_lowercase().starts_with("utf") => {
            literal(&format!("{language}.UTF-8"))
        }
        _ => literal(if name == "POSIX" { "C" } else { name }),
    };
    let libc = |collate: &str, ctype: &str| {
        format!("LC_COLLATE {} LC_CTYPE {}", in_utf8(collate), in_utf8(ctype))
    };

    Ok(match provider.as_str() {
        "i" => {
            let rules =
                if rules.is_empty() { rules } else { format!(" ICU_RULES {}", literal(&rules)) };
            format!(
                "{} LOCALE_PROVIDER icu ICU_LOCALE {}{rules}",
                libc(&collate, &ctype),
                literal(&locale)
            )
        }
        "b" => format!(
            "{} LOCALE_PROVIDER builtin BUILTIN_LOCALE {}",
            libc(&collate, &ctype),
            literal(&locale)
        ),
        _ => libc(&collate, &ctype),
    })
}

/// The statements for the database of this quoted name.
pub(super) async fn properties(source: &mut Connection, name: &str) -> SqlResult<Vec<String>> {
    let name = literal(name);
    let queries = [
        format!(
            "SELECT format('ALTER DATABASE %s OWNER TO %I', {name}, pg_get_userbyid(datdba)) FROM {OWN}"
        ),
        format!(
            "SELECT format('ALTER DATABASE %s CONNECTION LIMIT %s', {name}, datconnlimit) FROM {OWN}"
        ),
        format!(
            "SELECT format('COMMENT ON DATABASE %s IS %L', {name}, shobj_description(oid, 'pg_database')) FROM {OWN}"
        ),
        format!(
            "SELECT format('REVOKE ALL ON DATABASE %s FROM PUBLIC, %I', {name}, pg_get_userbyid(datdba)) FROM {OWN} AND datacl IS NOT NULL"
        ),
        format!(
            "SELECT format('GRANT %s ON DATABASE %s TO %s%s', privilege_type, {name}, \
               CASE grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(grantee)) END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) \
             FROM aclexplode((SELECT datacl FROM {OWN} AND cardinality(datacl) > 0))"
        ),
    ];

    source.column(&queries.join("; ")).await
}
