//! `sharddb standby`: a cluster that follows the continuous backup of another one.

use crate::args::ServerArgs;
use crate::backups::{Place, nullable, watch};
use crate::exit::{Failure, print_error, print_json, print_line};
use crate::remote::{Address, Connection};
use clap::Subcommand;
use serde_json::json;
use types::SqlError;

/// Operations on a standby cluster.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum StandbyAction {
    /// Make a new cluster a read-only standby that follows a continuous backup.
    Start {
        #[command(flatten)]
        place: Place,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Show the time up to which the standby has replayed, and its lag.
    Status(ServerArgs),
    /// Replay the rest of the backup, make the standby writable, and print the time up to which it has every commit.
    Promote {
        /// First wait until the standby has replayed up to this time of the primary.
        #[arg(long, value_name = "TIME")]
        wait_for: Option<String>,
        /// Replay nothing more. Use this if the backup destination is unreachable.
        #[arg(long, conflicts_with = "wait_for")]
        no_catch_up: bool,
        /// Leave the old primary writable, for a drill. Without this flag it becomes read-only.
        #[arg(long)]
        trial: bool,
        /// Promote although the primary has prepared transactions, which are lost then.
        #[arg(long, conflicts_with = "trial")]
        roll_back_prepared: bool,
        #[command(flatten)]
        server: ServerArgs,
    },
}

pub(crate) async fn run(action: &StandbyAction) -> Result<(), Failure> {
    match action {
        StandbyAction::Start { place, server } => {
            let (job, time) = watch(server, &place.call("follow_backup", "")?, true).await?;
            print_json(&json!({ "job": job, "as_of": time }));
            print_line(&format!("the standby serves reads as of {time}; job {job} goes on"));
        }
        StandbyAction::Status(server) => status(connect(server).await?).await?,

        StandbyAction::Promote { wait_for, no_catch_up, trial, roll_back_prepared, server } => {
            let function = if *trial { "promote_for_trial" } else { "promote" };
            let call = format!(
                "SELECT sharddb.{function}({}, {}{})",
                !no_catch_up,
                nullable(wait_for.as_ref()),
                if *roll_back_prepared { ", roll_back_prepared => true" } else { "" }
            );
            let (time, notices) = connect(server).await?.value_and_notices(&call).await?;
            let warnings: Vec<String> = notices.iter().map(with_hint).collect();

            print_json(&json!({ "as_of": time, "warnings": warnings }));
            print_line(&format!("promoted, with every commit up to {time}"));
            warnings.iter().for_each(|text| print_error(&format!("warning: {text}")));
        }
    }
    Ok(())
}

fn with_hint(notice: &SqlError) -> String {
    match &notice.hint {
        Some(hint) => format!("{}. {hint}", notice.message),
        None => notice.message.to_string(),
    }
}

async fn connect(server: &ServerArgs) -> Result<Connection, Failure> {
    let address = Address::of_command(&server.url, server.tls_dir.as_deref())?;
    Ok(address.connect(&[], "sharddb standby").await?)
}

async fn status(mut connection: Connection) -> Result<(), Failure> {
    let query = "SELECT CASE WHEN kind = 'demotion' THEN 'demoted' WHEN NOT pg_is_in_recovery() THEN 'promoted' WHEN state <> 'running' THEN state \
        WHEN as_of IS NULL THEN 'loading' ELSE 'following' END, as_of, \
        CASE WHEN kind = 'standby' AND pg_is_in_recovery() THEN round(extract(epoch FROM now() - as_of), 1) END, error \
        FROM sharddb.jobs WHERE kind IN ('standby', 'demotion') AND state NOT IN ('reverting', 'failed', 'cancelled') \
        ORDER BY kind = 'demotion'";
    let row = connection.rows(query).await?.pop();
    let row: [String; 4] = row.ok_or_else(|| Failure::new("this cluster is no standby"))?;

    let fields = row.map(|text| Some(text).filter(|text| !text.is_empty()));
    for (label, text) in ["state", "as of", "lag in seconds", "error"].iter().zip(&fields) {
        text.iter().for_each(|text| print_line(&format!("{label:<16}{text}")));
    }
    let [state, time, lag, error] = fields;
    let lag = lag.and_then(|lag| lag.parse::<f64>().ok());
    print_json(&json!({ "state": state, "as_of": time, "lag_seconds": lag, "error": error }));
    Ok(())
}
