//! `sharddb bench`: a number of connections send requests for some time. Then it prints throughput,
//! latencies and errors. It works against any PostgreSQL-compatible server.

mod client;
mod report;
mod tables;
mod target;
mod workload;

use crate::cli::{BenchArgs, Workload};
use crate::exit::{Failure, print_line};
use client::Client;
use report::Report;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use target::Target;
use tokio::time::Instant;

/// Counters of all connections, for the progress lines.
#[derive(Debug, Default)]
struct Progress {
    requests: AtomicU64,
    errors: AtomicU64,
}

/// Runs the benchmark and prints the result.
pub(crate) async fn run(args: &BenchArgs) -> Result<(), Failure> {
    let target = Arc::new(Target::new(&args.url, args.tls_dir.as_deref())?);
    tables::prepare(&target, args.workload).await?;

    // Open all connections before the measurement starts.
    let mut clients = Vec::new();
    for _ in 0..args.concurrency {
        clients.push(Client::connect(&target, args.workload).await?);
    }

    print_line(&format!("{} clients, workload {}", args.concurrency, name(args.workload)));

    let duration = Duration::from_secs(args.duration);
    let (start, progress) = (Instant::now(), Arc::new(Progress::default()));
    let workers: Vec<_> = clients
        .into_iter()
        .map(|client| tokio::spawn(work(client, start + duration, progress.clone())))
        .collect();

    // This returns at the end of the run, when the workers stop too.
    show_progress(start, args.duration, &progress).await;

    let mut report = Report::new();
    for worker in workers {
        let part = worker.await.map_err(|error| Failure::new(format!("a client died: {error}")))?;
        report.merge(&part);
    }

    print_line(&report.render(start.elapsed()));

    // A script must see by the exit code that nothing has worked.
    match report.requests() {
        0 => Err(Failure::new("no request succeeded")),
        _ => Ok(()),
    }
}

fn name(workload: Workload) -> &'static str {
    match workload {
        Workload::Mixed => "mixed",
        Workload::Read => "read",
        Workload::Tpcb => "tpcb",
    }
}

/// The task of one connection: sends requests until the end, and reconnects if necessary.
async fn work(mut client: Client, end: Instant, progress: Arc<Progress>) -> Report {
    let mut report = Report::new();
    while Instant::now() < end {
        let start = Instant::now();
        match client.request().await {
            Ok(()) => {
                report.success(start.elapsed());
                progress.requests.fetch_add(1, Ordering::Relaxed);
            }
            Err(error) => {
                report.error(&error);
                progress.errors.fetch_add(1, Ordering::Relaxed);

                // Most errors need no new connection: then this returns at once.
                client.recover(end).await;
            }
        }
    }
    report
}

/// Prints one line every second.
async fn show_progress(start: Instant, seconds: u64, progress: &Progress) {
    let mut before = 0;
    for second in 1..=seconds {
        tokio::time::sleep_until(start + Duration::from_secs(second)).await;
        let requests = progress.requests.load(Ordering::Relaxed);
        let errors = progress.errors.load(Ordering::Relaxed);
        print_line(&format!("{second:>4} s  {:>8} requests/s  {errors} errors", requests - before));
        before = requests;
    }
}
