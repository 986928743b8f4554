//! The binary. It owns sockets, threads, settings, metrics, HTTP and the command line, and connects
//! the other crates with each other. Rules about data belong into those crates.

// The future of a connection nests too deeply for the default.
#![recursion_limit = "256"]
#![expect(
    clippy::disallowed_methods,
    reason = "the binary is where time, chance, threads and sockets enter"
)]

mod admin;
mod backups;
mod bench;
mod cert;
mod check;
mod cli;
mod demo;
mod exit;
mod http;
mod import;
mod memory;
mod metrics;
mod migrate;
mod node;
mod observe;
mod open_files;
mod pg;
mod remote;
mod security;
mod settings;
mod signals;
mod start;
mod stores;
mod subscription;
mod time_slices;
mod timers;
mod tls;

use clap::CommandFactory;
use clap::error::ErrorKind;
use cli::{CertAction, Cli, Command};
use exit::Failure;
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

#[global_allocator]
static ALLOCATOR: memory::Allocator = memory::Allocator;

/// Time limit for background tasks to end.
const SHUTDOWN: Duration = Duration::from_secs(2);

/// Most long computations at the same time. Each needs a thread; further ones wait.
const COMPUTING_MAX: usize = 4_096;

/// Size of a thread's stack. Only what is used of it takes memory. Statements are copied, run and dropped by recursion,
/// for which half of it is enough: see `plan::walk`.
const STACK: usize = 64 << 20;

fn main() -> ExitCode {
    let cli = match Cli::read() {
        Ok(cli) => cli,
        Err(error) => return misused(&error),
    };
    match run(&cli.command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => fail(&failure.to_string()),
    }
}

fn run(command: &Command) -> Result<(), Failure> {
    let runtime = threads("node")?;
    let outcome = match command {
        Command::Start(args) => {
            // Sessions run on threads of their own, so that a long query never delays heartbeats,
            // leases or replication.
            let sessions = threads("session")?;
            timers::keep_one_due(sessions.handle());

            let freeing = sessions.handle().clone();
            types::set_freer(move |remains| {
                let job = memory::Job::new();
                freeing.spawn_blocking(move || job.call(|| drop(remains)));
            });

            let watched = vec![runtime.handle().clone(), sessions.handle().clone()];
            time_slices::keep_watch(watched)
                .map_err(|error| Failure::new(format!("cannot start threads: {error}")))?;
            let outcome = runtime.block_on(start::run(args, sessions.handle()));
            time_slices::end(SHUTDOWN);
            sessions.shutdown_timeout(SHUTDOWN);
            outcome
        }
        Command::Demo(args) => runtime.block_on(demo::run(args)),
        Command::Status(args) => runtime.block_on(admin::status(args)),
        Command::Cluster(args) => runtime.block_on(admin::cluster(args)),
        Command::Cert(CertAction::Create(args)) => cert::create(args),
        Command::Bench(args) => runtime.block_on(bench::run(args)),
        Command::Backup(action) => runtime.block_on(backups::run(action)),
        Command::Check(args) => runtime.block_on(check::run(args)),
        Command::Import(args) => runtime.block_on(import::run(args)),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "sharddb", &mut script);
            exit::print_line(String::from_utf8_lossy(&script).trim_end());
            Ok(())
        }
        Command::Manual { dir } => clap_mangen::generate_to(Cli::command(), dir)
            .map_err(|error| Failure::new(format!("{}: {error}", dir.display()))),
        Command::Recover(args) => node::recover::run(args),
        Command::Migrate(args) => runtime.block_on(migrate::run(args)),
    };

    // Background tasks use the store. End them first: at the exit of the process RocksDB's own
    // threads must not find it in use.
    runtime.shutdown_timeout(SHUTDOWN);
    outcome
}

/// A runtime with one thread for each processor, plus one for each long computation.
fn threads(name: &str) -> Result<Runtime, Failure> {
    let mut builder = Builder::new_multi_thread();
    builder.thread_name(name).max_blocking_threads(COMPUTING_MAX).enable_all();
    // Code in functions runs inside of the statement that calls it, which may be any command.
    builder.thread_stack_size(STACK);
    let runtime = builder.build();
    runtime.map_err(|error| Failure::new(format!("cannot start threads: {error}")))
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
            exit::print_error(&exit::first_paragraph(&error.to_string()));
            ExitCode::from(USAGE)
        }
    }
}

fn fail(line: &str) -> ExitCode {
    exit::print_error(line);
    ExitCode::FAILURE
}
