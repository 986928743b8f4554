//! `sharddb cluster recover`. The binary talks to the survivors; this checks the data afterwards.

use crate::Daemon;
use crate::args::{ServerArgs, TargetArgs};
use crate::check::{self, CheckArgs};
use crate::exit::{Failure, print_json, print_line};
use crate::remote::Address;
use clap::Args;
use serde_json::Value;
use std::time::Duration;

/// How long the recovered cluster may take to serve.
const PATIENCE: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The arguments of `sharddb cluster recover`.
#[derive(Args, Clone, Debug)]
pub struct ClusterRecoverArgs {
    /// Carry out the recovery. Without this flag the command only reports what may be lost.
    #[arg(long)]
    pub accept_loss: bool,
    /// The ids of the lost nodes. The command refuses unless exactly these nodes do not answer.
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    pub lost: Vec<u64>,
    /// Where the final check connects, as a superuser [default: postgres at a survivor].
    #[arg(long, env = "SHARDDB_URL", hide_env_values = true)]
    url: Option<String>,
}

/// What a recovery has done, or would do.
pub struct Recovered {
    pub json: Value,
    /// That of a survivor which serves SQL.
    pub sql_address: Option<String>,
}

pub(super) async fn run(
    target: &TargetArgs,
    args: &ClusterRecoverArgs,
    daemon: &dyn Daemon,
) -> Result<(), Failure> {
    let Recovered { mut json, sql_address } = daemon.recover_cluster(target, args).await?;
    json["recovered"] = args.accept_loss.into();
    if !args.accept_loss {
        print_json(&json);
        return Err(Failure::new("nothing is changed without --accept-loss"));
    }

    print_line(
        "The cluster has a new id: begin its backups at a new destination, and copy its subscribers' tables again.",
    );
    print_line("The cluster is recovered. Its data is being checked.");
    let url =
        args.url.clone().or(sql_address.map(|address| format!("postgresql://postgres@{address}")));
    let checked = match url {
        Some(url) => {
            check_data(ServerArgs { url, tls_dir: target.tls_dir.clone() }, &mut json["check"])
                .await
        }
        None => Err(Failure::new("no survivor serves SQL")),
    };
    print_json(&json);
    checked.map_err(|failure| {
        Failure::new(format!("the cluster is recovered, but `sharddb check` has failed: {failure}"))
    })
}

async fn check_data(server: ServerArgs, json: &mut Value) -> Result<(), Failure> {
    let address = Address::of_command(&server.url, server.tls_dir.as_deref())?;
    let serving = async {
        loop {
            match address.connect(&[], "sharddb cluster recover").await {
                Ok(connection) => return connection.close().await,
                Err(error) if error.code.0.starts_with("08") || error.code.0.starts_with("57") => {
                    tokio::time::sleep(LOOK_EVERY).await
                }
                // The check reports it.
                Err(_) => return,
            }
        }
    };

    tokio::time::timeout(PATIENCE, serving)
        .await
        .map_err(|_| Failure::new("the server does not answer"))?;
    check::run_with(&CheckArgs::all(server), |found| *json = found).await
}
