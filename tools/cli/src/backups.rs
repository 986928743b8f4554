//! `sharddb backup`. The cluster creates and restores; the other actions read the files themselves.

use crate::args::ServerArgs;
use crate::exit::{Failure, print_json, print_line};
use crate::remote::{Address, literal};
use crate::stores;
use backup::{Archive, Layer, SCHEDULE, covered, role_notice, shown};
use clap::{Args, Subcommand};
use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use serde_json::json;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

/// Time between two looks at a job.
const LOOK: Duration = Duration::from_millis(200);

/// How long a server that was lost is looked for.
const PATIENCE: Duration = Duration::from_secs(60);

/// Operations on backups.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum BackupAction {
    /// Back up the cluster. If the destination already holds a backup, only the changes are written.
    Create {
        #[command(flatten)]
        place: Place,
        /// Keep saving changes every few seconds after the command has returned.
        #[arg(long)]
        continuous: bool,
        /// Write a full backup, so that older ones can be pruned.
        #[arg(long)]
        full: bool,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Have the cluster write, verify and prune full backups at intervals. The first begins at once.
    Schedule {
        #[command(flatten)]
        place: Place,
        /// The time between two full backups.
        #[arg(long, value_name = "INTERVAL", default_value = "1 day")]
        full_every: String,
        /// How far back in time a restore stays possible, such as "14 days" [default: for ever].
        #[arg(long, value_name = "INTERVAL")]
        keep: Option<String>,
        /// The time from which the intervals are counted [default: now].
        #[arg(long, value_name = "TIME")]
        origin: Option<String>,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Show the times that can be restored.
    List(Place),
    /// Read every file of a backup, and verify its checksum.
    Verify(Place),
    /// Restore everything into an empty cluster, or one database beside others.
    Restore {
        #[command(flatten)]
        place: Place,
        /// The point in time to restore, such as "2026-03-01 12:00:00+00" [default: the last].
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
        /// Only this database.
        #[arg(long, value_name = "NAME")]
        database: Option<String>,
        /// The name under which that database is restored.
        #[arg(long, value_name = "NAME", requires = "database")]
        new_name: Option<String>,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Delete the full and incremental backups that the retention period no longer needs.
    Prune {
        #[command(flatten)]
        place: Place,
        /// The retention period: every point in time of this many past days stays restorable.
        #[arg(long, value_name = "DAYS")]
        keep_days: u16,
    },
}

/// Where a backup is.
#[derive(Args, Clone, Debug)]
pub(crate) struct Place {
    /// The backup destination: file:///folder or s3://bucket/folder.
    #[arg(value_name = "DESTINATION")]
    place: String,
    /// A file whose first line is the passphrase of an encrypted backup.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl Place {
    fn passphrase(&self) -> Result<Option<String>, Failure> {
        let read = |path: &PathBuf| {
            std::fs::read_to_string(path)
                .map_err(|error| Failure::new(format!("{}: {error}", path.display())))
        };
        Ok(self
            .passphrase_file
            .as_ref()
            .map(read)
            .transpose()?
            .map(|text| text.lines().next().unwrap_or_default().to_owned()))
    }

    async fn open(&self) -> Result<Archive, Failure> {
        Ok(Archive::open(stores::open(&self.place)?, self.passphrase()?.as_deref()).await?)
    }

    /// The statement that begins a job.
    pub(crate) fn call(&self, function: &str, options: &str) -> Result<String, Failure> {
        let comma = if options.is_empty() { "" } else { ", " };
        Ok(format!(
            "SELECT sharddb.{function}({}{comma}{options}, passphrase => {}, detached => true)",
            literal(&self.place),
            nullable(self.passphrase()?.as_ref())
        ))
    }
}

pub(crate) fn nullable(text: Option<&String>) -> String {
    text.map_or_else(|| "NULL".to_owned(), |text| literal(text))
}

pub(crate) async fn run(action: &BackupAction) -> Result<(), Failure> {
    match action {
        BackupAction::Create { place, continuous, full, server } => {
            let call = place
                .call("backup", &format!("continuous => {continuous}, incremental => {}", !full))?;
            let (job, time) = watch(server, &call, *continuous).await?;
            print_json(&json!({ "job": job, "as_of": time, "is_continuous": continuous }));
            print_line(&format!(
                "backed up as of {time}{}",
                if *continuous { format!("; job {job} goes on") } else { String::new() }
            ));
        }
        BackupAction::Schedule { place, full_every, keep, origin, server } => {
            let kept = match keep {
                Some(number) if number.trim().parse::<f64>().is_ok() => format!("{number} seconds"),
                other => other.as_deref().unwrap_or("ever").to_owned(),
            };
            let [every, keep, origin] =
                [Some(full_every), keep.as_ref(), origin.as_ref()].map(nullable);
            let options = format!("full_every => {every}, keep => {keep}, origin => {origin}");
            let (job, time) =
                watch(server, &place.call("schedule_backup", &options)?, true).await?;
            print_json(&json!({ "job": job, "as_of": time }));
            print_line(&format!(
                "backed up and verified as of {time}; job {job} goes on, and keeps moments for {kept}"
            ));
        }
        BackupAction::Restore { place, at, database, new_name, server } => {
            let [at, database, new_name] =
                [at, database, new_name].map(|text| nullable(text.as_ref()));
            let call = place.call(
                "restore",
                &format!("at => {at}, database => {database}, new_name => {new_name}"),
            )?;
            let (job, time) = watch(server, &call, false).await?;
            print_json(&json!({ "job": job, "as_of": time }));
            print_line(&format!("restored as of {time}"));
        }

        BackupAction::List(place) => list(&place.open().await?).await?,
        BackupAction::Verify(place) => {
            let (archive, bar) = (place.open().await?, bar());
            let layers = archive.verify(|done, total| show(&bar, done, total)).await?;
            bar.finish_and_clear();
            if let Some(time) = archive.promoted_at().await? {
                print_line(&format!("note: a standby has taken over as of {}", shown(time)));
            }
            let last = layers.last().ok_or_else(|| Failure::new("no backup was finished here"))?;
            print_json(&json!({ "layers": layers.len(), "as_of": shown(last.time) }));
            print_line(&format!(
                "all files are whole; layers: {}, the last as of {}",
                layers.len(),
                shown(last.time)
            ));
        }
        BackupAction::Prune { place, keep_days } => {
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
            let pruned = place
                .open()
                .await?
                .prune(now.saturating_sub(u64::from(*keep_days) * 86_400_000_000), now)
                .await?;
            print_json(&json!({ "layers": pruned.layers, "bytes": pruned.bytes }));
            print_line(&format!("removed layers: {}, {}", pruned.layers, HumanBytes(pruned.bytes)));
        }
    }
    Ok(())
}

/// A line for each full layer, with those that follow it.
async fn list(archive: &Archive) -> Result<(), Failure> {
    let layers = archive.layers().await?;
    let sized: Vec<(&Layer, u64)> = layers.iter().zip(archive.sizes(&layers).await?).collect();
    print_line(&format!("{:<31}{:<31}{:>7}{:>13}", "from", "to", "layers", "size"));

    let (spans, mut next, mut chains) = (covered(&layers), 0, Vec::new());
    for chain in sized.chunk_by(|_, (next, _)| !next.is_full()) {
        next += chain.len();
        let (from, limit) = (chain[0].0.time, layers.get(next).map_or(u64::MAX, |full| full.time));
        let span = spans.iter().find(|span| (span.0..=span.1).contains(&from));
        let (from, to) = span.map(|(_, to)| (shown(from), shown(limit.min(*to)))).unzip();
        let bytes: u64 = chain.iter().map(|(_, bytes)| bytes).sum();
        chains.push(json!({ "from": from, "to": to, "layers": chain.len(), "bytes": bytes }));

        let (from, to) = (from.as_deref().unwrap_or("no full layer"), to.unwrap_or_default());
        let size = HumanBytes(bytes).to_string();
        print_line(&format!("{from:<31}{to:<31}{:>7}{size:>13}", chain.len()));
    }
    print_json(&json!({ "backups": chains }));
    Ok(())
}

/// It is drawn only on a terminal.
fn bar() -> ProgressBar {
    let style = ProgressStyle::with_template(
        "{bar:40} {bytes} of {total_bytes}, {bytes_per_sec} {wide_msg}",
    );
    ProgressBar::new(0).with_style(style.expect("a valid template"))
}

fn show(bar: &ProgressBar, done: u64, total: u64) {
    bar.set_length(total.max(done));
    bar.set_position(done);
}

/// Begins a job and waits for it, also over the loss of the connection. Answers its id, and the time of its data.
pub(crate) async fn watch(
    server: &ServerArgs,
    call: &str,
    is_continuous: bool,
) -> Result<(String, String), Failure> {
    let address = Address::of_command(&server.url, server.tls_dir.as_deref())?;
    let mut connection = address.connect(&[], "sharddb backup").await?;
    let job = connection.value(call).await?;
    let look = format!(
        "SELECT state, bytes_done, (bytes_done / nullif(progress, 0))::int8, as_of, error, description, kind FROM sharddb.jobs WHERE job_id = {}",
        literal(&job)
    );

    let (bar, mut seen) = (bar(), tokio::time::Instant::now());
    loop {
        match connection.rows(&look).await.map(|mut rows| rows.pop().unwrap_or_default()) {
            Ok([state, done, total, time, error, description, kind]) => {
                seen = tokio::time::Instant::now();
                show(&bar, done.parse().unwrap_or(0), total.parse().unwrap_or(0));
                bar.set_message(if state == "paused" { state.clone() } else { error.clone() });
                let has_data = !time.is_empty() && (kind != backup::STANDBY || total.is_empty());
                if state == "succeeded" || (is_continuous && state == "running" && has_data) {
                    bar.finish_and_clear();
                    if let Some(roles) = role_notice(&description) {
                        print_line(&format!("note: {roles}"));
                    }
                    return Ok((job, time));
                }
                if [SCHEDULE, backup::STANDBY].contains(&kind.as_str()) && !error.is_empty() {
                    return Err(Failure::new(format!("{error}; job {job} will try again")));
                }
                if !["running", "paused", "reverting"].contains(&state.as_str()) {
                    return Err(Failure::new(if error.is_empty() {
                        format!("job {job} was cancelled")
                    } else {
                        error
                    }));
                }
            }
            Err(error) if seen.elapsed() > PATIENCE => {
                return Err(Failure::new(format!(
                    "{}; job {job} goes on in the cluster",
                    error.message
                )));
            }
            Err(_) => {
                connection = address.connect(&[], "sharddb backup").await.unwrap_or(connection)
            }
        }
        tokio::time::sleep(LOOK).await;
    }
}
