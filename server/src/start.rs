//! `sharddb start`: opens the ports, starts the node, serves until a signal comes, and stops in
//! order.

use crate::cli::{Role, StartArgs};
use crate::exit::{Failure, print_line};
use crate::http;
use crate::metrics::Metrics;
use crate::node::failpoint::PANIC_IN_LOOPS;
use crate::node::{Process, RealClock, accepting};
use crate::observe::Observed;
use crate::open_files::OpenFiles;
use crate::pg::{self, FirstPassword, Listeners, PgServer};
use crate::ports::Ports;
use crate::security::Security;
use crate::settings::Settings;
use crate::signals::{self, StopSignal};
use crate::tls::ExpiryMetric;
use crate::traces::{self, SpanCounts};
use node::{Node, PanicPolicy, Readiness, Supervisor};
use rustix::fs::Mode;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::signal::unix::Signal;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// Time limit for open transactions when the node stops. Then they are interrupted.
const STATEMENTS: Duration = Duration::from_secs(10);
/// Time limit for interrupted statements to end.
const INTERRUPTED: Duration = Duration::from_secs(2);
/// Time limit for the cleanup after the last commits.
const CLEANUP: Duration = Duration::from_secs(2);
/// After transferring its leaders, the node answers for this long, so that requests on their way
/// learn the new leader.
const REDIRECT_TIME: Duration = Duration::from_millis(200);
/// The shortest and the longest pause between two checks whether a starting node has caught up.
const CHECK_PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));

/// Runs a node until it gets a signal to stop. `sessions` are the threads for SQL sessions.
pub(crate) async fn run(args: &StartArgs, sessions: &Handle) -> Result<(), Failure> {
    let mut stop_signal = stop_signal(args)?;
    let hangups = signals::hangups()?;

    let mut settings = load_settings(args)?;
    crate::log::start(&settings)?;
    crate::memory::start(&settings)?;
    crate::time_slices::set_slots(settings.admission_slots, settings.cores());
    settings.warn_of_unknown_variables();
    let security = Security::load(&settings)?;
    let first_password = FirstPassword::of(&settings)?;

    // As in PostgreSQL, every file of the process is its owner's alone.
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    let sessions_max = if settings.has(Role::Proxy) { settings.max_connections } else { 0 };
    let files = OpenFiles::claim(sessions_max as usize)?;

    // Open all ports first: if one is in use, the data directory stays untouched.
    let Ports { rpc, http, sql } = Ports::open(&mut settings, sessions).await?;
    let services = Services::new(settings, security, files, sessions.clone());
    services.start_early(http, hangups);

    // The start may wait for other nodes for a long time. A signal can end it.
    let process = tokio::select! {
        process = services.start_node(rpc, sql.as_ref()) => process?,
        () = stop_signal.received() => return Ok(()),
    };
    if let (Some(password), Some(engine)) = (first_password, &process.node.engine) {
        let outcome = tokio::select! {
            outcome = password.apply(engine) => outcome.map_err(Some),
            () = stop_signal.received() => Err(None),
        };
        if let Err(failure) = outcome {
            leave(process, None).await;
            return failure.map_or(Ok(()), Err);
        }
    }

    // A node that lacks nothing is ready before its first client. One that lags serves meanwhile.
    let mut readiness = Readiness::new(process.node.clone());
    let first = tokio::time::timeout(CHECK_PAUSES.1, services.check(&mut readiness)).await;
    let serving = services.serve(&process, sql);
    let running = async {
        if first != Ok(true) {
            services.catch_up(readiness).await;
        }
        services.announce_ready(&process.node);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        // The log says that the node is ready before systemd hears of it.
        biased;
        () = running => {}
        never = crate::systemd::report(&services.observed) => match never {},
        () = stop_signal.received() => {}
    }

    tokio::select! {
        () = services.await_stop(&process.node, stop_signal) => {}
        never = crate::systemd::report(&services.observed) => match never {},
    }
    leave(process, serving).await;
    Ok(())
}

/// What runs around the node.
struct Services {
    settings: Settings,
    security: Security,
    files: OpenFiles,
    sessions: Handle,
    supervisor: Arc<Supervisor>,
    observed: Arc<Observed>,
    spans: SpanCounts,
    /// Tells SQL connections to end.
    stop: watch::Sender<bool>,
}

/// The task that accepts SQL clients, and their server.
type Serving = (JoinHandle<()>, Arc<PgServer>);

impl Services {
    fn new(settings: Settings, security: Security, files: OpenFiles, sessions: Handle) -> Services {
        let supervisor =
            Supervisor::new(Arc::new(RealClock::new(Handle::current())), PanicPolicy::Restart);
        let mut metrics = Metrics::new();
        metrics.show_loops(supervisor.clone());
        let spans = SpanCounts::default();
        metrics.show_spans(&spans);
        if let Some(certificates) = &security.certificates {
            metrics.show_expiry(ExpiryMetric(certificates.clone()));
        }

        let observed =
            Arc::new(Observed::new(Arc::new(metrics), &settings, security.certificates.clone()));
        let stop = watch::Sender::new(false);
        Services { settings, security, files, sessions, supervisor, observed, spans, stop }
    }

    /// HTTP answers during the start, so that it can be observed. The start may also wait for new certificates.
    fn start_early(&self, listener: TcpListener, hangups: Signal) {
        let input = (self.security.clone(), Arc::new(Mutex::new(hangups)));
        self.supervisor.spawn("reload", input, |(security, hangups), reporter| {
            security.reload_at(hangups, reporter)
        });
        let certificates = self.security.certificates.clone();
        if let Some(certificates) = certificates.clone() {
            self.supervisor.spawn(
                "certificates",
                certificates,
                crate::security::watch_certificates,
            );
        }

        let (observed, sessions) = (self.observed.clone(), self.sessions.clone());
        tokio::spawn(accepting(http::serve(
            listener,
            self.files.http,
            certificates,
            observed,
            sessions,
        )));
    }

    async fn start_node(
        &self,
        rpc: TcpListener,
        sql: Option<&Listeners>,
    ) -> Result<Process, Failure> {
        let credentials =
            self.security.certificates.clone().map(|c| c as Arc<dyn rpc::Credentials>);
        let starting = Process::start(
            self.settings.clone(),
            self.files,
            rpc,
            credentials,
            self.observed.clone(),
            self.supervisor.clone(),
            self.sessions.clone(),
        );

        let Some(listeners) = sql else { return starting.await };
        tokio::select! {
            process = starting => process,
            never = pg::refuse_while_starting(listeners, &self.security) => match never {},
        }
    }

    /// Lets clients in.
    fn serve(&self, process: &Process, sql: Option<Listeners>) -> Option<Serving> {
        let server = process.node.engine.clone().map(|engine| {
            traces::start(&engine, &self.settings, self.spans.clone(), &self.supervisor);
            let (security, metrics) = (self.security.clone(), self.observed.metrics.clone());
            Arc::new(PgServer::new(engine, &self.settings, security, self.files, metrics))
        });
        self.observed.set_running(process, server.clone());
        self.supervisor.spawn("load_samples", self.observed.clone(), Observed::keep_history);
        self.supervisor.spawn("load_history", self.observed.clone(), Observed::share_history);
        if self.settings.failpoint == PANIC_IN_LOOPS {
            self.supervisor.inject_panics();
        }

        let (listeners, server) = sql.zip(server)?;
        let serving = self.sessions.spawn(accepting(pg::serve(
            listeners,
            server.clone(),
            self.stop.subscribe(),
        )));
        Some((serving, server))
    }

    /// True if the node has caught up.
    async fn check(&self, readiness: &mut Readiness) -> bool {
        let outcome = readiness.check().await;
        self.observed.set_caught_up(outcome.clone());
        outcome.inspect_err(|why| tracing::info!("catching up: {why}")).is_ok()
    }

    async fn catch_up(&self, mut readiness: Readiness) {
        let started = Instant::now();
        loop {
            let begun = Instant::now();
            if self.check(&mut readiness).await {
                return;
            }

            // Each check lists all ranges, which takes long in a large cluster.
            let pause = (started.elapsed() / 10).clamp(CHECK_PAUSES.0, CHECK_PAUSES.1);
            tokio::time::sleep(pause.max(begun.elapsed())).await;
        }
    }

    /// Scripts and the demo wait for these lines.
    fn announce_ready(&self, node: &Node) {
        print_line(&match node.engine {
            Some(_) => {
                format!("ready: postgresql://postgres@{}/postgres", self.settings.sql_listen)
            }
            None => format!("ready: node {} without SQL", node.id.0),
        });
    }

    /// After the signal the node serves on until load balancers have seen that it is not ready and it may stop, or until
    /// a second signal.
    async fn await_stop(&self, node: &Node, mut signal: StopSignal) {
        self.observed.set_stopping();
        let waiting = async {
            let seconds = self.settings.stop_wait_s;
            if seconds > 0 {
                tracing::info!(target: "audit", seconds, "stopping after stop_wait_s");
                tokio::time::sleep(Duration::from_secs(seconds)).await;
            }

            let limit = Duration::from_secs(self.settings.stop_catch_up_s);
            if !limit.is_zero()
                && tokio::time::timeout(limit, node.await_safe_stop()).await.is_err()
            {
                tracing::error!(
                    "stopping after stop_catch_up_s, although a majority depends on this node"
                );
            }
        };
        tokio::select! {
            () = waiting => {}
            () = signal.received() => {}
        }

        self.observed.set_closed();
        self.stop.send_replace(true);
    }
}

fn stop_signal(args: &StartArgs) -> Result<StopSignal, Failure> {
    let stop_signal = StopSignal::by_signal()?;
    if args.with_parent {
        return stop_signal.or_with_parent();
    }
    Ok(stop_signal)
}

fn load_settings(args: &StartArgs) -> Result<Settings, Failure> {
    // `std::env::vars` would panic at a variable that is not UTF-8.
    let environment = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Settings::load(args, environment).map_err(|e| Failure::new(e.to_string()))
}

/// Moves the leaders away while the sessions end, and stops replication last. The leaders do not wait
/// for statements: a supervisor may kill the process before those have ended.
async fn leave(process: Process, serving: Option<Serving>) {
    let sessions = async {
        if let Some((serving, server)) = serving {
            end_sessions(serving, &server).await;
        }
    };
    // A gateway finds out what has become of a transaction that takes longer.
    let delegated = async {
        let _ = tokio::time::timeout(STATEMENTS, process.node.finish_delegated()).await;
    };
    tokio::join!(delegated, process.drain(), sessions);
    let cleanup = tokio::time::timeout(CLEANUP, process.node.client.drain_cleanup());
    let saving = crate::node::saved_statistics::save_all(&process.node);
    // What is left then, other nodes recover.
    let _ = tokio::join!(
        cleanup,
        saving,
        process.node.return_lease(),
        tokio::time::sleep(REDIRECT_TIME)
    );
    process.stop();
}

/// Waits until all sessions have ended. Interrupts statements that take too long.
async fn end_sessions(mut serving: JoinHandle<()>, server: &PgServer) {
    if tokio::time::timeout(STATEMENTS, &mut serving).await.is_err() {
        server.terminate_sessions();
        // A statement that does not react to this ends with the process.
        let _ = tokio::time::timeout(INTERRUPTED, serving).await;
    }
}
