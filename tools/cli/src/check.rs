//! `sharddb check`: runs `sharddb.check()` in every database.

use crate::args::ServerArgs;
use crate::exit::{Failure, print_json, print_line};
use crate::remote::{Address, literal};
use clap::Args;
use serde_json::json;
use types::SqlResult;

const APPLICATION: &str = "sharddb check";

/// Functions in indexed expressions may rely on the search path that the database's sessions have.
const SET_SEARCH_PATH: &str = "SELECT set_config('search_path', coalesce((
    SELECT substr(setting, length('search_path=') + 1)
    FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
    WHERE datname = current_database() AND setrole = 0 AND setting LIKE 'search_path=%'), '\"$user\", public'), false)";

/// The arguments of `sharddb check`.
#[derive(Args, Clone, Debug)]
pub(crate) struct CheckArgs {
    /// Only this database [default: all].
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// Only this table of that database, with its partitions.
    #[arg(long, value_name = "NAME", requires = "database")]
    table: Option<String>,
    #[command(flatten)]
    server: ServerArgs,
}

impl CheckArgs {
    pub(crate) fn all(server: ServerArgs) -> CheckArgs {
        CheckArgs { database: None, table: None, server }
    }
}

/// Prints a line for each problem, and fails if there is any.
pub(crate) async fn run(args: &CheckArgs) -> Result<(), Failure> {
    run_with(args, |json| print_json(&json)).await
}

/// The same for a caller that has its own use for the result in JSON.
pub(crate) async fn run_with(
    args: &CheckArgs,
    take: impl FnOnce(serde_json::Value),
) -> Result<(), Failure> {
    let mut address = Address::of_command(&args.server.url, args.server.tls_dir.as_deref())?;
    let databases = match &args.database {
        Some(database) => vec![database.clone()],
        None => open_databases(&address).await?,
    };

    let (mut problems, mut unchecked) = (Vec::new(), Vec::new());
    for database in &databases {
        address.set("dbname", database);
        match problems_of(&address, args.table.as_deref()).await {
            Ok(rows) if rows.is_empty() => print_line(&format!("{database}: ok")),
            Ok(rows) => {
                for row in rows {
                    let [table, object, problem, detail] = &row;
                    problems.push(json!({
                        "database": database, "table_name": table, "object_name": object,
                        "problem": problem, "detail": detail,
                    }));
                    let parts: Vec<String> =
                        row.into_iter().filter(|part| !part.is_empty()).collect();
                    print_line(&format!(
                        "{database}: {}",
                        parts.join(": ").replace(char::is_control, " ")
                    ));
                }
            }
            Err(error) => unchecked.push(format!("cannot check {database}: {}", error.message)),
        }
    }

    take(json!({ "databases": databases, "problems": problems, "errors": unchecked }));
    let found = (!problems.is_empty()).then(|| format!("problems found: {}", problems.len()));
    let reasons: Vec<String> = found.into_iter().chain(unchecked).collect();
    if reasons.is_empty() { Ok(()) } else { Err(Failure::new(reasons.join("; "))) }
}

/// The databases that allow connections. Tells of the others.
async fn open_databases(address: &Address) -> SqlResult<Vec<String>> {
    let mut connection = address.connect(&[], APPLICATION).await?;
    let sql = "SELECT datname, datallowconn FROM pg_catalog.pg_database WHERE datname <> 'template0' ORDER BY 1";
    let mut open = Vec::new();
    for [name, is_open] in connection.rows(sql).await? {
        match is_open.as_str() {
            "t" => open.push(name),
            _ => print_line(&format!("{name}: skipped, it does not allow connections")),
        }
    }
    connection.close().await;
    Ok(open)
}

async fn problems_of(address: &Address, table: Option<&str>) -> SqlResult<Vec<[String; 4]>> {
    let mut connection = address.connect(&[], APPLICATION).await?;
    connection.query(SET_SEARCH_PATH).await?;
    let table = table.map(literal).unwrap_or_default();
    let rows = connection.rows(&format!("SELECT * FROM sharddb.check({table})")).await;
    connection.close().await;
    rows
}
