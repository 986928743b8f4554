//! `sharddb migrate`: copies everything from data directories of format 1 into a new one.
//!
//! The crate `migrate` reads the old directories and words their contents as SQL. A node of this
//! program, in a child process, runs that SQL. So nothing here knows today's format.

mod loader;
mod new_directory;
mod own_node;

use crate::exit::{Failure, print_line};
use crate::signals::StopSignal;
use ::migrate::{Catalog, Cluster, Directory, Store};
use loader::Loader;
use new_directory::NewDirectory;
use own_node::OwnNode;
use std::path::PathBuf;

/// The arguments of `sharddb migrate`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct MigrateArgs {
    /// The data directory of a node, or those of a cluster's nodes. They are only read.
    #[arg(long, value_name = "OLD", required = true, num_args = 1..)]
    from: Vec<PathBuf>,
    /// The data directory to make. If it exists, it must be empty.
    #[arg(long, value_name = "NEW")]
    to: PathBuf,
    /// Leave out the definitions that this version refuses, and list them. Rows are never left out.
    #[arg(long)]
    skip_refused: bool,
    /// `--tls-dir`.
    #[arg(from_global)]
    tls_dir: Option<PathBuf>,
}

impl From<::migrate::Error> for Failure {
    fn from(error: ::migrate::Error) -> Failure {
        Failure::new(error.to_string())
    }
}

/// Runs the command. Unless it succeeds, no node starts on what it leaves.
pub(crate) async fn run(args: &MigrateArgs) -> Result<(), Failure> {
    // The variable may be set for all commands of a machine.
    if args.tls_dir != std::env::var_os("SHARDDB_TLS_DIR").map(PathBuf::from) {
        return Err(Failure::new("migrate connects to no other node, and takes no --tls-dir"));
    }

    let open = |path: &PathBuf| Ok(Box::new(Directory::open(path)?) as Box<dyn Store>);
    let cluster = Cluster::recover(args.from.iter().map(open).collect::<Result<_, Failure>>()?)?;
    let catalog = Catalog::load(&cluster)?;

    let mut stop_signal = StopSignal::by_signal_or_hangup()?;
    let new = NewDirectory::begin(&args.to, &args.from)?;
    let mut node = OwnNode::spawn(new.draft())?;
    let work = async {
        let port = node.ready().await?;
        new.hide_marker()?;
        Loader::connect(port, args.skip_refused).await?.load(&cluster, &catalog).await
    };
    let outcome = tokio::select! {
        // A signal that came while a long read kept this thread busy still counts.
        biased;
        () = stop_signal.received() => Err(Failure::new("the migration was interrupted")),
        outcome = work => outcome,
    };

    // The node must have ended before its files are removed or moved.
    if outcome.is_err() {
        node.kill().await;
    }
    let summary = outcome?;
    node.stop().await?;
    new.finish()?;
    print_line(&format!("migrated to {}: {summary}", args.to.display()));
    Ok(())
}
