//! The server. It owns sockets, threads, settings, metrics and HTTP, and connects
//! the other crates with each other. Rules about data belong into those crates.

// The future of a connection nests too deeply for the default.
#![recursion_limit = "256"]
#![expect(
    clippy::disallowed_methods,
    reason = "the server is where time, chance, threads and sockets enter"
)]

mod control_client;
mod control_groups;
mod http;
mod log;
mod memory;
mod metrics;
mod node;
mod observe;
mod open_files;
mod pg;
mod ports;
mod processors;
mod security;
mod settings;
mod start;
mod subscription;
mod systemd;
mod time_slices;
mod timers;
mod traces;

use ::cli::{self, exit, remote, signals, stores, tls};
use cli::{
    ClusterRecoverArgs, Control, Daemon, RecoverArgs, Recovered, Reply, SHUTDOWN, StartArgs,
    TargetArgs,
};
use exit::Failure;
use std::process::ExitCode;
use std::sync::OnceLock;
use tokio::runtime::{Builder, Runtime};

#[global_allocator]
static ALLOCATOR: memory::Allocator = memory::Allocator;

/// Most long computations at the same time. Each needs a thread; further ones wait.
const COMPUTING_MAX: usize = 4_096;

/// Size of a thread's stack. Only what is used of it takes memory. Statements are copied, run and dropped by recursion,
/// for which half of it is enough: see `plan::walk`.
const STACK: usize = 64 << 20;

/// Given by the binary, so that a new commit does not compile this crate again.
static VERSION: OnceLock<&str> = OnceLock::new();

/// Runs the command line of the process.
pub fn main(version: &'static str) -> ExitCode {
    VERSION.get_or_init(|| version);
    cli::main(&Server)
}

fn version() -> &'static str {
    VERSION.get().copied().unwrap_or(env!("CARGO_PKG_VERSION"))
}

struct Server;

impl Daemon for Server {
    fn version(&self) -> &'static str {
        version()
    }

    fn runtime(&self) -> Result<Runtime, Failure> {
        threads("node")
    }

    fn start(&self, args: &StartArgs, runtime: &Runtime) -> Result<(), Failure> {
        // Sessions run on threads of their own, so that a long query never delays heartbeats,
        // leases or replication.
        let sessions = threads("session")?;

        let freeing = sessions.handle().clone();
        types::set_freer(move |remains| {
            let job = memory::Job::new();
            freeing.spawn_blocking(move || job.call(|| drop(remains)));
        });

        time_slices::keep_watch(runtime.handle().clone(), sessions.handle().clone())
            .map_err(|error| Failure::new(format!("cannot start threads: {error}")))?;
        let outcome = runtime.block_on(start::run(args, sessions.handle()));
        time_slices::end(SHUTDOWN);
        sessions.shutdown_timeout(SHUTDOWN);
        outcome
    }

    fn recover(&self, args: &RecoverArgs) -> Result<(), Failure> {
        node::recovery::offline::run(args)
    }

    fn recover_cluster<'a>(
        &self,
        target: &'a TargetArgs,
        args: &'a ClusterRecoverArgs,
    ) -> Reply<'a, Recovered> {
        Box::pin(node::recovery::command::run(target, args))
    }

    fn connect<'a>(&self, target: &'a TargetArgs) -> Reply<'a, Box<dyn Control>> {
        Box::pin(control_client::connect(target))
    }
}

/// A runtime with one thread for each processor, plus one for each long computation.
fn threads(name: &str) -> Result<Runtime, Failure> {
    let mut builder = Builder::new_multi_thread();
    builder.thread_name(name).max_blocking_threads(COMPUTING_MAX).enable_all();
    builder.event_interval(time_slices::EVENT_INTERVAL);
    // Code in functions runs inside of the statement that calls it, which may be any command.
    builder.thread_stack_size(STACK);
    let runtime = builder.build();
    runtime.map_err(|error| Failure::new(format!("cannot start threads: {error}")))
}
