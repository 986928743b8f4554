//! `sharddb import`: moves one database of a running PostgreSQL (`docs/replication.md`).
//!
//! Roles, schema and the subscription commit together, and the cluster follows by itself from then on. So the command
//! may be stopped and run again at any time. What it creates at the source has a name that follows from both ends, so a
//! later run finds what an earlier one has left.

mod cut_over;
mod database;
mod definitions;
mod dump;
mod extensions;
mod rehearsal;
mod roles;
mod source;
mod start;

use crate::args::ServerArgs;
use crate::exit::{Failure, print_line};
use crate::remote::{Address, Connection, identifier, literal};
use clap::Args;
use indicatif::HumanBytes;
use std::time::Duration;
use types::{SqlError, SqlResult};

/// The beginning of the names of the subscription, its slot and its publications.
pub const PREFIX: &str = "sharddb_import_";

/// Both servers write values alike.
const FORMATS: [(&str, &str); 2] = [("TimeZone", "UTC"), ("bytea_output", "hex")];

/// Time between two looks at the lag.
const LOOK: Duration = Duration::from_secs(1);

/// The user's relations as `c`, with their schemas as `n`.
const RELATIONS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    WHERE n.nspname NOT IN ('information_schema', 'sharddb') AND n.nspname NOT LIKE 'pg\\_%' \
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')";

/// The name of such a relation.
const NAME: &str = "format('%I.%I', n.nspname, c.relname)";

/// The target's advisory lock against two commands that begin or end an import at once.
const LOCK: &str = "hashtext('sharddb import')";

/// The arguments of `sharddb import`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ImportArgs {
    /// The source, as this command and all nodes reach it. Its database keeps its name, unless --url has one.
    #[arg(long, value_name = "URL", env = "SHARDDB_FROM", hide_env_values = true)]
    from: String,
    /// Only name what cannot be moved. All definitions and rows are tried, and rolled back.
    #[arg(long, conflicts_with = "cut_over")]
    check: bool,
    /// Check the definitions, and read no rows.
    #[arg(long, requires = "check")]
    schema_only: bool,
    /// Copy this table again, such as public.log. May be repeated.
    #[arg(long, value_name = "TABLE", conflicts_with = "check")]
    recopy: Vec<String>,
    /// Give up: remove the subscription, and the slot and publications at the source.
    #[arg(long, conflicts_with_all = ["check", "cut_over", "recopy"])]
    abort: bool,
    /// Go on without what cannot be moved.
    #[arg(long)]
    skip_unsupported: bool,
    /// The source's writers are stopped: catch up, set sequences, compare checksums, and end the import.
    #[arg(long)]
    cut_over: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// Both ends.
struct Import {
    from: Address,
    to: Address,
    source: Connection,
    target: Connection,
    /// The major version of the source.
    version: u32,
    /// The `sharddb.postgres_version` that the target has to get.
    new_version: Option<&'static str>,
    /// Of the subscription.
    name: String,
    skips_unsupported: bool,
}

/// How far the subscription has got.
struct Standing {
    copied: usize,
    tables: usize,
    /// Of the source's log.
    lag_bytes: u64,
    error: String,
}

async fn connect(address: &Address) -> SqlResult<Connection> {
    connect_with(address, &[]).await
}

async fn connect_with(address: &Address, settings: &[(&str, &str)]) -> SqlResult<Connection> {
    let mut connection =
        address.connect(&[&FORMATS[..], settings].concat(), "sharddb import").await?;
    connection.lift_timeouts().await?;
    Ok(connection)
}

async fn connect_to_source(address: &Address) -> SqlResult<Connection> {
    let mut source = connect(address).await?;

    // Event triggers ignore the import, and the session ends with the command. Not every source allows these.
    for setting in ["session_replication_role = replica", "client_connection_check_interval = '1s'"]
    {
        let _ = source.query(&format!("SET {setting}")).await;
    }
    Ok(source)
}

fn is_transient(error: &SqlError) -> bool {
    jobs::JobError::Sql(error.clone()).is_transient()
}

pub(crate) async fn run(args: &ImportArgs) -> Result<(), Failure> {
    let (from, mut to) = (
        Address::of_command(&args.from, None)?,
        Address::of_command(&args.server.url, args.server.tls_dir.as_deref())?,
    );
    let mut source = connect_to_source(&from).await?;
    if to.get("dbname").is_none() {
        to.set("dbname", &source.value("SELECT current_database()").await?);
    }

    let version =
        source.value("SHOW server_version_num").await?.parse::<u32>().unwrap_or(0) / 10_000;
    if version < 12 {
        return Err(Failure::new("the source must be PostgreSQL 12 or later"));
    }

    let created = database::create(&mut source, &to).await?;
    let (target, new_version) = database::connect_in_version_of(version, &to).await?;
    let mut import = Import {
        target,
        new_version,
        from,
        to,
        source,
        version,
        name: String::new(),
        skips_unsupported: args.skip_unsupported,
    };
    let outcome = import.attach(args, created.is_some()).await;
    if !matches!(outcome, Ok(true)) {
        import.source.close().await;
        import.target.close().await;
        if let Some(created) = created {
            created.remove().await;
        }
        return outcome.map(drop);
    }

    for table in &args.recopy {
        import.recopy(table).await?;
    }
    match args.cut_over {
        true => import.cut_over().await,
        false => {
            print_line(
                "The cluster follows the source, also when this command is stopped. To finish, stop the source's writers and run it with --cut-over.",
            );
            import.follow(None).await
        }
    }
}

impl Import {
    /// Finds the import, or begins it. False if there is nothing to follow.
    async fn attach(&mut self, args: &ImportArgs, is_new_database: bool) -> Result<bool, Failure> {
        self.target.query(&format!("SELECT pg_advisory_lock({LOCK})")).await?;
        let begun = format!(
            "SELECT subname FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() AND starts_with(subname, '{PREFIX}')"
        );
        self.name = self.target.value(&begun).await?;
        let has_begun = !self.name.is_empty();
        if !has_begun {
            self.name = self.derive_name().await?;
        }

        if args.abort {
            if has_begun {
                self.target.query(&format!("BEGIN; {}; COMMIT", self.unsubscribe())).await?;
            }
            self.clean_source().await?;
            print_line("the import is aborted; what it has copied stays here");
        } else if !has_begun {
            self.start(args, is_new_database).await?;
        }
        self.target.query(&format!("SELECT pg_advisory_unlock({LOCK})")).await?;
        Ok(!args.abort && !args.check)
    }

    /// The statements that drop the subscription inside of a transaction. They leave its slot.
    fn unsubscribe(&self) -> String {
        let own = format!("SUBSCRIPTION {}", identifier(&self.name));
        format!("ALTER {own} DISABLE; ALTER {own} SET (slot_name = NONE); DROP {own}")
    }

    /// Shows the lag, until a position of the source has arrived.
    async fn follow(&mut self, upto: Option<&str>) -> Result<(), Failure> {
        let mut shown = String::new();
        loop {
            let line = match self.standing(upto).await {
                Ok(now) if upto.is_some() && now.copied == now.tables && now.lag_bytes == 0 => {
                    return Ok(());
                }
                Ok(now) if !now.error.is_empty() => format!(
                    "waiting: {}; the source keeps its log until this is resolved, or until --abort",
                    now.error
                ),
                Ok(now) if now.copied < now.tables => {
                    format!("copying: {} of {} tables are done", now.copied, now.tables)
                }
                Ok(now) => format!("following: {} behind", HumanBytes(now.lag_bytes)),
                Err(error) if is_transient(&error) => {
                    self.reconnect().await;
                    format!("waiting: {}", error.message)
                }
                Err(error) => return Err(error.into()),
            };

            if line != shown {
                print_line(&line);
                shown = line;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    async fn reconnect(&mut self) {
        if let (Ok(source), Ok(target)) =
            (connect_to_source(&self.from).await, connect(&self.to).await)
        {
            (self.source, self.target) = (source, target);
        }
    }

    async fn standing(&mut self, upto: Option<&str>) -> SqlResult<Standing> {
        let name = literal(&self.name);
        let states = format!(
            "SELECT srsubstate FROM pg_subscription_rel r JOIN pg_subscription s ON s.oid = srsubid WHERE subname = {name}"
        );
        let states = self.target.column(&states).await?;
        let error = format!(
            "SELECT error FROM sharddb.jobs WHERE finished IS NULL AND starts_with(description, {name})"
        );
        let error = self.target.value(&error).await?;

        // The subscription confirms only what it has committed.
        let end = upto.map_or_else(|| "pg_current_wal_lsn()".to_owned(), literal);
        let lag = format!(
            "SELECT greatest({end} - confirmed_flush_lsn, 0) FROM pg_replication_slots WHERE slot_name = {name}"
        );
        let gone = |_| {
            SqlError::new(
                types::sqlstate::UNDEFINED_OBJECT,
                format!("the source has no replication slot {name}"),
            )
        };
        let lag_bytes = self.source.value(&lag).await?.parse().map_err(gone)?;
        Ok(Standing {
            copied: states.iter().filter(|state| *state == "r").count(),
            tables: states.len(),
            lag_bytes,
            error,
        })
    }
}
