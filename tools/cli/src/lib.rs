//! The command line of `sharddb`, and all commands that are clients of a cluster.
//!
//! The public modules are what these commands share with a node: certificates, signals, the client of
//! other servers, and backup destinations. The node itself is behind [`Daemon`], so a change of the
//! SQL engine does not recompile this crate.

#![recursion_limit = "256"]
#![expect(clippy::disallowed_methods, reason = "commands use real time, chance and sockets")]

mod admin;
mod args;
mod backups;
mod bench;
mod cert;
mod check;
mod demo;
pub mod exit;
mod extension;
mod import;
mod migrate;
pub mod remote;
pub mod report;
pub mod rpc_secret;
pub mod signals;
mod standby;
pub mod stores;
pub mod tls;

pub use admin::control::{Control, Reply, unexpected};
pub use admin::recover::{ClusterRecoverArgs, Recovered};
pub use args::{RecoverArgs, Role, StartArgs, TargetArgs};

use args::{CertAction, Cli, Command};
use clap::CommandFactory;
use clap::error::ErrorKind;
use exit::Failure;
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::Runtime;

/// Time limit for background tasks to end.
pub const SHUTDOWN: Duration = Duration::from_secs(2);

/// What the command line needs of the binary.
pub trait Daemon {
    /// What `--version` prints after the program's name.
    fn version(&self) -> &'static str;
    /// The runtime of any command.
    fn runtime(&self) -> Result<Runtime, Failure>;
    /// Runs a node until it is told to stop.
    fn start(&self, args: &StartArgs, runtime: &Runtime) -> Result<(), Failure>;
    /// Makes a stopped node a cluster of its own.
    fn recover(&self, args: &RecoverArgs) -> Result<(), Failure>;
    /// Prints what a recovery of the cluster loses, after carrying it out if that is accepted.
    fn recover_cluster<'a>(
        &self,
        target: &'a TargetArgs,
        args: &'a ClusterRecoverArgs,
    ) -> Reply<'a, Recovered>;
    /// Connects to the RPC port of a node.
    fn connect<'a>(&self, target: &'a TargetArgs) -> Reply<'a, Box<dyn Control>>;
}

/// Runs the command line of the process. It blocks, so that no command is compiled in the caller's crate.
#[inline(never)]
pub fn main(daemon: &dyn Daemon) -> ExitCode {
    let cli = match Cli::read(definition(daemon)) {
        Ok(cli) => cli,
        Err(error) => return misused(&error),
    };
    exit::set_json(cli.json);
    match run(&cli.command, daemon) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => fail(&failure.to_string()),
    }
}

fn definition(daemon: &dyn Daemon) -> clap::Command {
    args::with_json_flag(Cli::command().version(daemon.version()))
}

fn run(command: &Command, daemon: &dyn Daemon) -> Result<(), Failure> {
    let runtime = daemon.runtime()?;
    let outcome = match command {
        Command::Start(args) => daemon.start(args, &runtime),
        Command::Demo(args) => runtime.block_on(demo::run(args)),
        Command::Status(args) => runtime.block_on(admin::status(args, daemon)),
        Command::Cluster(args) => runtime.block_on(admin::cluster(args, daemon)),
        Command::SupportBundle(args) => runtime.block_on(admin::bundle::run(args, daemon)),
        Command::Cert(CertAction::Create(args)) => cert::create(args),
        Command::Bench(args) => runtime.block_on(bench::run(args)),
        Command::Backup(action) => runtime.block_on(backups::run(action)),
        Command::Standby(action) => runtime.block_on(standby::run(action)),
        Command::Check(args) => runtime.block_on(check::run(args)),
        Command::Extension(action) => runtime.block_on(extension::run(action)),
        Command::Import(args) => runtime.block_on(import::run(args)),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut definition(daemon), "sharddb", &mut script);
            exit::print_line(String::from_utf8_lossy(&script).trim_end());
            Ok(())
        }
        Command::Manual { dir } => clap_mangen::generate_to(definition(daemon), dir)
            .map_err(|error| Failure::new(format!("{}: {error}", dir.display()))),
        Command::Recover(args) => daemon.recover(args),
        Command::Migrate(args) => runtime.block_on(migrate::run(args)),
    };

    // Background tasks use the store. End them first: at the exit of the process RocksDB's own
    // threads must not find it in use.
    runtime.shutdown_timeout(SHUTDOWN);
    outcome
}

/// The exit code for an invalid command line.
const USAGE: u8 = 2;

/// Handles a command line that `clap` did not accept. Requests for help and version end here too.
fn misused(error: &clap::Error) -> ExitCode {
    match error.kind() {
        // `clap` prints these texts itself and ends the process.
        ErrorKind::DisplayHelp
        | ErrorKind::DisplayVersion
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => error.exit(),
        _ => {
            exit::print_error(&exit::complaint(&error.to_string()));
            ExitCode::from(USAGE)
        }
    }
}

fn fail(line: &str) -> ExitCode {
    exit::print_error(line);
    ExitCode::FAILURE
}
