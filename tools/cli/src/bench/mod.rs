//! `sharddb bench`: a number of connections send requests for some time. Then it prints throughput,
//! latencies and errors. It works against any PostgreSQL-compatible server.

mod client;
mod report;
mod tables;
mod target;
mod tpcc;
mod workload;

use crate::args::{BenchArgs, Workload};
use crate::exit::{Failure, print_json, print_line};
use client::{Client, Work};
use report::Report;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use target::Target;
use tokio::time::Instant;
use tpcc::Scale;
use workload::Script;

/// Counters of all connections, for the progress lines.
#[derive(Debug, Default)]
struct Progress {
    requests: AtomicU64,
    errors: AtomicU64,
    new_orders: AtomicU64,
}

/// Runs the benchmark and prints the result.
pub(crate) async fn run(args: &BenchArgs) -> Result<(), Failure> {
    let target = Arc::new(Target::new(&args.url, args.tls_dir.as_deref())?);
    let (script, scale) = (script_of(args)?, Scale::of(args));
    let connect = async || target.connect().await.map_err(|error| target.cannot_connect(&error));
    match script {
        Some(script) => tables::prepare(&target, script).await?,
        None => tpcc::prepare(&connect().await?, scale).await?,
    }

    // Open all connections before the measurement starts.
    let mut clients = Vec::new();
    for number in 0..args.concurrency as i32 {
        let work = script.map_or_else(|| Work::Tpcc(scale.terminal(number)), Work::Script);
        clients.push(Client::connect(&target, work).await?);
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

    let elapsed = start.elapsed();
    print_line(&report.render(elapsed));
    print_json(
        &report
            .json(elapsed, script.is_none().then(|| progress.new_orders.load(Ordering::Relaxed))),
    );
    if script.is_none() {
        let orders = progress.new_orders.load(Ordering::Relaxed) as f64;
        print_line(&format!("new orders/min: {:.0}", orders * 60.0 / elapsed.as_secs_f64()));
        tpcc::check(&connect().await?).await?;
    }

    // A script must see by the exit code that nothing has worked.
    match report.requests() {
        0 => Err(Failure::new("no request succeeded")),
        _ => Ok(()),
    }
}

/// `None` for TPC-C.
fn script_of(args: &BenchArgs) -> Result<Option<Script>, Failure> {
    match args.workload {
        Workload::Tpcc => Ok(None),
        _ if args.warehouses.or(args.shrink).is_some() => {
            Err(Failure::new("--warehouses and --shrink need --workload tpcc"))
        }
        Workload::Mixed => Ok(Some(Script::Mixed)),
        Workload::Read => Ok(Some(Script::Read)),
        Workload::Tpcb => Ok(Some(Script::Tpcb)),
    }
}

fn name(workload: Workload) -> &'static str {
    match workload {
        Workload::Mixed => "mixed",
        Workload::Read => "read",
        Workload::Tpcb => "tpcb",
        Workload::Tpcc => "tpcc",
    }
}

/// The task of one connection: sends requests until the end, and reconnects if necessary.
async fn work(mut client: Client, end: Instant, progress: Arc<Progress>) -> Report {
    let mut report = Report::new();
    while Instant::now() < end {
        let start = Instant::now();
        match client.request().await {
            Ok(is_new_order) => {
                report.success(start.elapsed());
                progress.new_orders.fetch_add(is_new_order.into(), Ordering::Relaxed);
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
