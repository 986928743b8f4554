//! `sharddb import`: moves one database of a running PostgreSQL, and back (`docs/design/jobs.md#imports`).
//!
//! The cluster copies and follows the rows by itself. The command does the rest in rounds, each of which looks at both
//! servers and mends what differs. So it may be stopped and run again at any time. What it creates has a name that
//! follows from both ends, so a later run finds what an earlier one has left.
//!
//! The way back is the same move with the ends exchanged. So `source` is always the server that has the writers, and
//! `target` the one that follows it.

mod changes;
mod compare;
mod cron;
mod cut_over;
mod database;
mod definitions;
mod dump;
mod extensions;
mod follow;
mod globals;
mod listing;
mod rehearsal;
mod roles;
mod script;
mod snapshots;
mod source;
mod start;
mod state;
mod subscription;
mod tables;
mod views;
mod way_back;

use crate::args::ServerArgs;
use crate::exit::{Failure, print_line};
use crate::remote::{Address, Connection};
use clap::Args;
use replication::subscription::IMPORT_PREFIX as PREFIX;
use state::State;
use std::collections::BTreeMap;
use std::path::PathBuf;
use types::{SqlError, SqlResult};

/// Both servers write values alike.
const FORMATS: [(&str, &str); 2] = [("TimeZone", "UTC"), ("bytea_output", "hex")];

/// The user's relations as `c`, with their schemas as `n`.
const RELATIONS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    WHERE n.nspname NOT IN ('information_schema', 'sharddb') AND n.nspname NOT LIKE 'pg\\_%' \
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')";

/// The name of such a relation.
const NAME: &str = "format('%I.%I', n.nspname, c.relname)";

/// The cluster's advisory lock against two commands that work on an import at once.
const LOCK: &str = "hashtext('sharddb import')";

/// The end of the names on the way back.
const BACK: &str = "_back";

/// The arguments of `sharddb import`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ImportArgs {
    /// The source, as this command and all nodes reach it. Its database keeps its name, unless --url has one.
    #[arg(long, value_name = "URL", env = "SHARDDB_FROM", hide_env_values = true)]
    from: String,
    /// Only report what cannot be moved. All definitions and rows are loaded as a trial, and rolled back.
    #[arg(long, group = "step")]
    check: bool,
    /// Check the definitions, and read no rows.
    #[arg(long, requires = "check")]
    schema_only: bool,
    /// End as soon as the rows are copied and compared, so that the writers can be stopped.
    #[arg(long, group = "step")]
    prepare: bool,
    /// The source's writers are stopped: catch up, compare definitions, set sequences, and end the import.
    #[arg(long, group = "step")]
    cut_over: bool,
    /// With --cut-over, replicate from the cluster back to the old server. Without it, check that this is possible.
    #[arg(long, conflicts_with_all = ["check", "returns", "abort"])]
    reverse: bool,
    /// The URL by which the old server reaches the cluster, if that differs from --url.
    #[arg(long, value_name = "URL", requires = "reverse")]
    reverse_url: Option<String>,
    /// The cluster's writers are stopped: go back to the old server, after --cut-over --reverse.
    #[arg(long = "return", group = "step")]
    returns: bool,
    /// Abandon the import or the reverse replication: remove the subscription, its slot and its publications.
    #[arg(long, group = "step")]
    abort: bool,
    /// Copy this table again, such as public.log. May be repeated.
    #[arg(long, value_name = "TABLE", conflicts_with_all = ["check", "abort"])]
    recopy: Vec<String>,
    /// Compare the rows of all tables again.
    #[arg(long, conflicts_with_all = ["check", "abort"])]
    recompare: bool,
    /// Let this object differ as it does now. It is named as in a line that begins with "differs". May be repeated.
    #[arg(long, value_name = "OBJECT", conflicts_with_all = ["check", "abort"])]
    accept: Vec<String>,
    /// Leave out the objects that cannot be moved.
    #[arg(long)]
    skip_unsupported: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// Both ends.
struct Import {
    from: Address,
    to: Address,
    source: Connection,
    target: Connection,
    /// The major versions of the source and of the target.
    version: u32,
    target_version: u32,
    /// The `sharddb.postgres_version` that the target has to get.
    new_version: Option<&'static str>,
    /// The cluster is the source, and the old server the target.
    is_back: bool,
    /// Of the subscription.
    name: String,
    pg_dump: PathBuf,
    skips_unsupported: bool,
    /// The labels of `--accept`, until they have been looked for.
    accepted: Vec<String>,
    state: State,
    /// What the source has of it.
    saved: State,
    /// The tables that this run has found to differ, by their fingerprints. They are not read again in each round.
    differing: BTreeMap<String, String>,
    /// The last line about the progress.
    shown: String,
}

/// How far a move has got in one direction.
#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Absent,
    Following,
    /// The target has ended its subscription, and the source has still to be cleaned.
    Switched,
    /// One end has its part, and the other has not.
    Broken,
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

async fn connect_as_replica(address: &Address) -> SqlResult<Connection> {
    let mut connection = connect(address).await?;
    become_replica(&mut connection).await;
    Ok(connection)
}

/// Triggers ignore the import, and the session ends with the command. Not every server allows all of these.
async fn become_replica(connection: &mut Connection) {
    for setting in [
        "session_replication_role = replica",
        "client_connection_check_interval = '1s'",
        "synchronous_commit = on",
        "check_function_bodies = off",
        "default_transaction_isolation = 'read committed'",
    ] {
        let _ = connection.query(&format!("SET {setting}")).await;
    }
}

async fn major_version(connection: &mut Connection) -> SqlResult<u32> {
    Ok(connection.value("SHOW server_version_num").await?.parse::<u32>().unwrap_or(0) / 10_000)
}

fn is_transient(error: &SqlError) -> bool {
    jobs::JobError::Sql(error.clone()).is_transient()
}

pub(crate) async fn run(args: &ImportArgs) -> Result<(), Failure> {
    let (mut from, mut to) = (
        Address::of_command(&args.from, None)?,
        Address::of_command(&args.server.url, args.server.tls_dir.as_deref())?,
    );

    // The way back makes the old database read-only by default, and so may a user who stops its writers.
    if from.get("target_session_attrs") == Some("read-write") {
        from.set("target_session_attrs", "primary");
    }
    let mut source = connect_as_replica(&from).await?;
    if to.get("dbname").is_none() {
        to.set("dbname", &source.value("SELECT current_database()").await?);
    }
    let way_back = way_back::address(args, &to)?;

    let version = major_version(&mut source).await?;
    if version < 12 {
        return Err(Failure::new("the source must be PostgreSQL 12 or later"));
    }

    let created = database::create(&mut source, &to).await?;
    let (mut target, new_version) = database::connect_in_version_of(version, &to).await?;
    let mut import = Import {
        target_version: major_version(&mut target).await?,
        target,
        new_version,
        from,
        to,
        source,
        version,
        is_back: false,
        name: String::new(),
        pg_dump: PathBuf::new(),
        skips_unsupported: args.skip_unsupported,
        accepted: args.accept.clone(),
        state: State::default(),
        saved: State::default(),
        differing: BTreeMap::new(),
        shown: String::new(),
    };

    let attached = import.attach(args, created.is_some()).await;
    let outcome = match attached {
        Ok(true) => return import.proceed(args, way_back.as_ref()).await,
        other => other.map(drop),
    };
    import.source.close().await;
    import.target.close().await;
    if let Some(created) = created {
        created.remove().await;
    }
    outcome
}

impl Import {
    /// Takes the lock, and finds the import or begins it. False if there is nothing to follow.
    async fn attach(&mut self, args: &ImportArgs, is_new_database: bool) -> Result<bool, Failure> {
        self.lock().await?;
        let mut stage = self.find().await?;

        // The source's note is about a database that has been dropped since.
        if stage == Stage::Switched && is_new_database {
            stage = Stage::Absent;
        }
        if stage != Stage::Absent {
            become_replica(self.cluster()).await;
        }
        if stage == Stage::Switched && !args.check {
            self.finish().await?;
            print_line(&format!("the {} is complete", self.move_name()));
            if !args.abort && (self.is_back || !args.returns) {
                return Ok(false);
            }
            stage = self.find().await?;
        }
        if args.abort {
            return self.abort().await.map(|()| false);
        }

        self.pg_dump = dump::program(self.version.max(self.target_version)).await?;
        match stage {
            Stage::Broken => Err(Failure::new(format!(
                "only one server has its part of {}: is --from the right server? If so, --abort removes the rest",
                self.name
            ))),
            _ if args.returns && !self.is_back => Err(Failure::new(
                "the old server does not follow this database: there was no --cut-over --reverse, or the return is complete",
            )),
            Stage::Absent => {
                self.start(args, is_new_database).await?;
                become_replica(&mut self.target).await;
                Ok(!args.check)
            }
            _ if args.cut_over && self.is_back => {
                print_line("the import is complete, and the old server follows the cluster");
                Ok(false)
            }
            _ => Ok(!args.check),
        }
    }

    async fn proceed(
        mut self,
        args: &ImportArgs,
        way_back: Option<&Address>,
    ) -> Result<(), Failure> {
        self.resume().await?;
        for table in &args.recopy {
            self.recopy(table).await?;
        }
        if args.recompare {
            self.state.compared.clear();
            self.save().await?;
        }

        if args.cut_over || args.returns {
            self.cut_over(way_back).await?;
        } else {
            if let Some(address) = way_back.filter(|_| !self.is_back) {
                self.check_way_back(address).await?;
            }
            if args.prepare { self.prepare().await? } else { self.follow().await? }
        }
        self.source.close().await;
        self.target.close().await;
        Ok(())
    }

    /// Turns to the direction in which something is under way, and reads its state.
    async fn find(&mut self) -> Result<Stage, Failure> {
        if self.is_back {
            self.turn();
        }
        let back = format!(
            "SELECT left(pubname, -{}) FROM pg_publication WHERE starts_with(pubname, '{PREFIX}') AND right(pubname, {0}) = '{BACK}'",
            BACK.len()
        );
        let begun = format!(
            "SELECT subname FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() AND starts_with(subname, '{PREFIX}')"
        );
        let (begun, back) = (self.target.value(&begun).await?, self.target.value(&back).await?);
        self.name = match [&begun, &back].into_iter().find(|name| !name.is_empty()) {
            Some(name) => name.clone(),
            None => self.derive_name().await?,
        };

        match (!begun.is_empty(), self.load().await?) {
            (true, true) => return Ok(Stage::Following),
            (true, false) => return Ok(Stage::Broken),
            (false, true) if self.state.switch.is_some() => return Ok(Stage::Switched),
            _ if back.is_empty() => return Ok(Stage::Absent),
            _ => self.turn(),
        }
        Ok(match (self.is_enabled().await?.is_some(), self.load().await?) {
            (true, true) => Stage::Following,
            (false, true) if self.state.switch.is_some() => Stage::Switched,
            _ => Stage::Broken,
        })
    }

    /// Exchanges the ends.
    fn turn(&mut self) {
        std::mem::swap(&mut self.from, &mut self.to);
        std::mem::swap(&mut self.source, &mut self.target);
        std::mem::swap(&mut self.version, &mut self.target_version);
        self.is_back = !self.is_back;
        match self.is_back {
            true => self.name += BACK,
            false => self.name.truncate(self.name.len() - BACK.len()),
        }
    }

    /// Takes back what an interrupted command has left in an import that goes on.
    async fn resume(&mut self) -> Result<(), Failure> {
        if self.state.is_holding {
            self.release().await?;
        }
        self.state.switch = None;
        self.save().await?;
        if self.is_back { Ok(()) } else { self.drop_way_back().await }
    }

    async fn abort(&mut self) -> Result<(), Failure> {
        if self.is_back {
            self.turn();
            self.drop_way_back().await?;
            print_line("the way back is given up; the old server follows no more");
            return Ok(());
        }

        // Without the subscription, a switch that was only attempted would seem to have been made.
        self.state.switch = None;
        self.save().await?;
        self.drop_way_back().await?;
        self.drop_subscription().await?;
        self.clean_source().await?;
        print_line("the import is aborted; what it has copied stays here");
        Ok(())
    }

    fn cluster(&mut self) -> &mut Connection {
        if self.is_back { &mut self.source } else { &mut self.target }
    }

    fn old_server(&mut self) -> &mut Connection {
        if self.is_back { &mut self.target } else { &mut self.source }
    }

    /// How messages name the source and the target.
    fn places(&self) -> [&'static str; 2] {
        if self.is_back { ["here", "at the old server"] } else { ["at the source", "here"] }
    }

    fn move_name(&self) -> &'static str {
        if self.is_back { "return" } else { "import" }
    }

    async fn lock(&mut self) -> SqlResult<()> {
        if self.cluster().value(&format!("SELECT pg_try_advisory_lock({LOCK})")).await? != "t" {
            self.show("note: another command works on this import; this one goes on after it");
            self.cluster().query(&format!("SELECT pg_advisory_lock({LOCK})")).await?;
        }
        Ok(())
    }

    async fn unlock(&mut self) -> SqlResult<()> {
        self.cluster().query(&format!("SELECT pg_advisory_unlock({LOCK})")).await.map(drop)
    }

    /// Prints the lines, unless they are the last ones again.
    fn show(&mut self, lines: &str) {
        if self.shown != lines {
            print_line(lines);
            lines.clone_into(&mut self.shown);
        }
    }
}
