//! The command line. Scripts rely on these names.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, Args, FromArgMatches, Parser, Subcommand, ValueEnum};
use std::path::PathBuf;

/// A PostgreSQL-compatible distributed SQL database.
#[derive(Debug, Parser)]
#[command(name = "sharddb", about, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
    /// The directory with ca.crt, node.crt and node.key. Giving it turns on TLS.
    #[arg(long, global = true, value_name = "DIR", env = "SHARDDB_TLS_DIR")]
    pub tls_dir: Option<PathBuf>,
    /// See [`with_json_flag`].
    #[arg(skip)]
    pub json: bool,
}

/// Gives `--json` to the commands that have a result, and to their subcommands.
pub(crate) fn with_json_flag(definition: clap::Command) -> clap::Command {
    let flag = Arg::new("json").long("json").global(true).action(ArgAction::SetTrue);
    let flag = flag.help("Print the result as JSON, and all else on standard error");
    let commands = ["status", "cluster", "bench", "backup", "standby", "check"].into_iter();
    commands.fold(definition, |all, name| all.mut_subcommand(name, |own| own.arg(flag.clone())))
}

impl Cli {
    /// Parses the command line of the process.
    pub(crate) fn read(definition: clap::Command) -> Result<Cli, clap::Error> {
        let matches = definition.try_get_matches()?;
        let json = matches
            .subcommand()
            .is_some_and(|(_, own)| matches!(own.try_get_one::<bool>("json"), Ok(Some(true))));
        let cli = Cli { json, ..Cli::from_arg_matches(&matches)? };

        // The variable may be meant for other commands, but the flag is not.
        let has_flag = matches.value_source("tls_dir") == Some(ValueSource::CommandLine);
        match &cli.command {
            Command::Cert(CertAction::Create(args)) if has_flag && args.dir.is_some() => {
                let text =
                    "cert create takes either --dir or --tls-dir; --out names a node's folder";
                Err(clap::Error::raw(ErrorKind::ArgumentConflict, text))
            }
            _ => Ok(cli),
        }
    }
}

/// The subcommands of `sharddb`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a node: alone it is a cluster of one; with --join it forms or joins a cluster.
    Start(StartArgs),
    /// Start a local cluster with a sample shop in a temporary directory; Ctrl-C removes it.
    Demo(DemoArgs),
    /// Show nodes, ranges and leaders.
    Status(TargetArgs),
    /// Look at and change the cluster.
    Cluster(ClusterArgs),
    /// Write the state of all nodes into one file, without rows or secrets.
    SupportBundle(BundleArgs),
    /// Make certificates for TLS.
    #[command(subcommand)]
    Cert(CertAction),
    /// Measure requests per second and latencies.
    Bench(BenchArgs),
    /// Make, look at and restore backups.
    #[command(subcommand)]
    Backup(crate::backups::BackupAction),
    /// Run a standby cluster at a second site, and promote it.
    #[command(subcommand)]
    Standby(crate::standby::StandbyAction),
    /// Compare indexes with tables and replicas with each other, and check constraints.
    Check(crate::check::CheckArgs),
    /// Install and remove extensions that are written in plain SQL.
    #[command(subcommand)]
    Extension(crate::extension::ExtensionAction),
    /// Move a database from a running PostgreSQL server into the cluster.
    Import(crate::import::ImportArgs),
    /// Turn one stopped node into a single-node cluster, after a loss of quorum. See also `cluster recover`.
    Recover(RecoverArgs),
    /// Copy everything from data directories of format 1 into a new one.
    Migrate(crate::migrate::MigrateArgs),
    /// Print the script with which a shell completes this command line.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
    /// Write the manual pages into a folder.
    #[command(hide = true)]
    Manual { dir: PathBuf },
}

/// `sharddb start`. Flags win over SHARDDB_* variables, those over the file, that over defaults.
#[derive(Args, Clone, Debug, Default)]
pub struct StartArgs {
    /// Where the data lives [default: ./sharddb-data].
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Address for PostgreSQL clients [default: 127.0.0.1:5433].
    #[arg(long, value_name = "H:P")]
    pub sql_listen: Option<String>,
    /// Address for other nodes [default: 127.0.0.1:7433].
    #[arg(long, value_name = "H:P")]
    pub rpc_listen: Option<String>,
    /// Address for metrics and health [default: 127.0.0.1:8080].
    #[arg(long, value_name = "H:P")]
    pub http_listen: Option<String>,
    /// Address under which other nodes reach this one [default: the one it listens on].
    #[arg(long, value_name = "H:P")]
    pub advertise_rpc: Option<String>,
    /// The region of this node. Replicas are spread over regions, unless a tablespace restricts them.
    #[arg(long, value_name = "NAME")]
    pub region: Option<String>,
    /// The zone of this node, such as its rack. The replicas of a range are kept in different zones.
    #[arg(long, value_name = "NAME")]
    pub zone: Option<String>,
    /// The locale of a new cluster's databases, such as en_US.UTF-8 [default: C.UTF-8].
    #[arg(long, value_name = "NAME")]
    pub locale: Option<String>,
    /// The roles of this process: meta, shard, proxy, or reader [default: meta,shard,proxy].
    #[arg(long, value_name = "ROLES", value_delimiter = ',')]
    pub roles: Option<Vec<Role>>,
    /// The RPC addresses of the initial members, the same list on each of them. A later node may name any members.
    #[arg(long, value_name = "H:P,…", value_delimiter = ',')]
    pub join: Option<Vec<String>>,
    /// A file with the cluster's secret, for nodes of several users or machines that have no certificates.
    #[arg(long, value_name = "FILE")]
    pub rpc_secret_file: Option<PathBuf>,
    /// A TOML file with server settings, whose names have underscores instead of hyphens [env: SHARDDB_CONFIG].
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
    /// Stop when standard input ends: set by the process that starts a node for itself alone.
    #[arg(long, hide = true)]
    pub with_parent: bool,
}

/// A part that a process plays in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Votes in the meta group.
    Meta,
    /// Holds replicas of ranges.
    Shard,
    /// Serves SQL clients.
    Proxy,
    /// Serves SQL clients, and holds non-voting replicas of what they read.
    Reader,
}

/// The arguments of `sharddb demo`.
#[derive(Args, Clone, Debug)]
pub(crate) struct DemoArgs {
    /// How many nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub nodes: u16,
    /// Without the sample shop and its load.
    #[arg(long)]
    pub empty: bool,
    /// Spread the nodes over three distant regions, which can be cut off.
    #[arg(long)]
    pub regions: bool,
    /// The SQL port of the first node. The others get the next free ones.
    #[arg(long, value_name = "PORT", default_value_t = 5433, value_parser = clap::value_parser!(u16).range(1..))]
    pub sql_port: u16,
    /// The RPC port of the first node.
    #[arg(long, value_name = "PORT", default_value_t = 7433, value_parser = clap::value_parser!(u16).range(1..))]
    pub rpc_port: u16,
    /// The HTTP port of the first node, for the console and the metrics.
    #[arg(long, value_name = "PORT", default_value_t = 8080, value_parser = clap::value_parser!(u16).range(1..))]
    pub http_port: u16,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
}

/// The arguments of `sharddb recover`.
#[derive(Args, Clone, Debug)]
pub struct RecoverArgs {
    /// The node's data directory. Copy it first.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Carry out the recovery. Without this flag the command only reports what may be lost.
    #[arg(long)]
    pub accept_loss: bool,
}

/// Which cluster to ask.
#[derive(Args, Clone, Debug)]
pub struct TargetArgs {
    /// RPC addresses of nodes; the first one that answers is asked.
    #[arg(
        long,
        value_name = "H:P,…",
        value_delimiter = ',',
        default_value = "127.0.0.1:7433",
        global = true,
        env = "SHARDDB_JOIN"
    )]
    pub join: Vec<String>,
    /// A file with the cluster's secret, for nodes of another user or machine that have no certificates.
    #[arg(long, value_name = "FILE", global = true, env = "SHARDDB_RPC_SECRET_FILE")]
    pub rpc_secret_file: Option<PathBuf>,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
}

/// The arguments of `sharddb support-bundle`.
#[derive(Args, Clone, Debug)]
pub(crate) struct BundleArgs {
    /// The file, which must not exist [default: sharddb-support-TIME.json].
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub target: TargetArgs,
}

/// Which server runs the SQL of a command.
#[derive(Args, Clone, Debug)]
pub(crate) struct ServerArgs {
    /// Where to connect, as a superuser. The password may be in PGPASSWORD.
    #[arg(
        long,
        default_value = "postgresql://postgres@127.0.0.1:5433",
        env = "SHARDDB_URL",
        hide_env_values = true
    )]
    pub url: String,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
}

/// The arguments of `sharddb cluster`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ClusterArgs {
    /// The cluster to which the command connects.
    #[command(flatten)]
    pub target: TargetArgs,
    /// The operation.
    #[command(subcommand)]
    pub action: ClusterAction,
}

/// Cluster operations.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ClusterAction {
    /// Split a range at a key in hex, or before a primary key of a table: `split orders 2024 17`.
    Split {
        /// A key in hex as `cluster ranges` prints it, or a table's name.
        key_or_table: String,
        /// For a table: values of the first columns of its primary key, an argument each; the row
        /// with this key is the first one of the new range.
        #[arg(allow_negative_numbers = true)]
        at: Vec<String>,
    },
    /// Move a range's replica to another node.
    Move {
        /// Range id.
        range: u64,
        /// Node that gets the replica.
        node: u64,
        /// Node that loses its replica [default: a dead one, else the follower with the most replicas].
        #[arg(long)]
        from: Option<u64>,
    },
    /// Exit with 0 if every range keeps a majority of caught-up replicas without this node.
    MayStop {
        /// Node id.
        node: u64,
    },
    /// Make a node the leader of a range.
    Transfer {
        /// Range id.
        range: u64,
        /// Node with a replica.
        node: u64,
    },
    /// Move all replicas away from a node, and put no new ones there.
    Drain {
        /// Node id.
        node: u64,
        /// Let the node take replicas again.
        #[arg(long)]
        cancel: bool,
    },
    /// Drain a node, and remove it from the cluster permanently.
    Remove {
        /// Node id.
        node: u64,
    },
    /// The last resort after a loss of quorum: continue with the nodes that answer, and exclude all others permanently.
    Recover(crate::ClusterRecoverArgs),
    /// Raise the cluster version to the highest that all nodes support. After that, no node can be downgraded.
    Upgrade,
    /// List ranges.
    Ranges,
    /// List nodes.
    Nodes,
    /// Show which nodes reach each other. It needs no majority.
    Peers,
}

/// Operations on certificates.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum CertAction {
    /// Make a certificate for a node or for SQL users, and an authority if the folder has none.
    Create(CreateCertArgs),
}

/// The arguments of `sharddb cert create`.
#[derive(Args, Clone, Debug)]
pub(crate) struct CreateCertArgs {
    /// The authority's folder [default: that of --tls-dir].
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The names and addresses of the node, besides localhost, 127.0.0.1 and ::1.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', num_args = 1..)]
    pub host: Vec<String>,
    /// A role that gets a client certificate: client.NAME.crt and client.NAME.key.
    #[arg(long, value_name = "NAME")]
    pub user: Vec<String>,
    /// Where the new files go, with a copy of ca.crt [default: the authority's folder].
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// How long the certificate is valid, at most as long as the authority.
    #[arg(long, default_value_t = 1_825, value_parser = clap::value_parser!(u32).range(1..=36_500))]
    pub days: u32,
    /// Replace a certificate and its key. Without --host a node's keeps its names.
    #[arg(long)]
    pub renew: bool,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
}

/// The arguments of `sharddb bench`.
#[derive(Args, Clone, Debug)]
pub(crate) struct BenchArgs {
    /// Where to connect.
    #[arg(long, default_value = "postgresql://postgres@127.0.0.1:5433/postgres")]
    pub url: String,
    /// The workload.
    #[arg(long, value_enum, default_value_t = Workload::Mixed)]
    pub workload: Workload,
    /// Connections.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub concurrency: u32,
    /// Seconds.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub duration: u64,
    /// Warehouses of TPC-C, about 70 MB each [default: 1].
    #[arg(long, value_parser = clap::value_parser!(i32).range(1..=100_000))]
    pub warehouses: Option<i32>,
    /// Divide the items and customers of TPC-C by this, for a quick trial [default: 1].
    #[arg(long, value_parser = clap::value_parser!(i32).range(1..=100))]
    pub shrink: Option<i32>,
    /// `--tls-dir`.
    #[arg(from_global)]
    pub tls_dir: Option<PathBuf>,
}

/// Benchmark workloads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Eight point reads to two updates.
    Mixed,
    /// Point reads.
    Read,
    /// pgbench's default transaction.
    Tpcb,
    /// The five transactions of TPC-C without pauses, and then its consistency conditions.
    Tpcc,
}
