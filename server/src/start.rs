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
use crate::pg::{self, FirstPassword, PgServer, UnixSocket};
use crate::security::Security;
use crate::settings::LogFormat;
use crate::settings::Settings;
use crate::signals::{self, StopSignal};
use crate::tls::ExpiryMetric;
use node::{PanicPolicy, Supervisor};
use rustix::fs::Mode;
use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;

/// Time limit for open transactions when the node stops. Then they are interrupted.
const STATEMENTS: Duration = Duration::from_secs(10);
/// Time limit for interrupted statements to end.
const INTERRUPTED: Duration = Duration::from_secs(2);
/// Time limit for the cleanup after the last commits.
const CLEANUP: Duration = Duration::from_secs(2);
/// After transferring its leaders, the node answers for this long, so that requests on their way
/// learn the new leader.
const REDIRECT_TIME: Duration = Duration::from_millis(200);

/// Runs a node until it gets a signal to stop. `sessions` are the threads for SQL sessions.
pub(crate) async fn run(args: &StartArgs, sessions: &Handle) -> Result<(), Failure> {
    let mut stop_signal = stop_signal(args)?;
    let hangups = signals::hangups()?;

    let settings = load_settings(args)?;
    init_log(&settings)?;
    crate::memory::start(&settings)?;
    settings.warn_of_unknown_variables();

    let security = Security::load(&settings)?;
    let first_password = FirstPassword::of(&settings)?;
    let supervisor =
        Supervisor::new(Arc::new(RealClock::new(Handle::current())), PanicPolicy::Restart);
    let input = (security.clone(), Arc::new(Mutex::new(hangups)));
    supervisor.spawn("reload", input, |(security, hangups), reporter| {
        security.reload_at(hangups, reporter)
    });

    // As in PostgreSQL, every file of the process is its owner's alone.
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    let sessions_max = if settings.has(Role::Proxy) { settings.max_connections } else { 0 };
    let files = OpenFiles::claim(sessions_max as usize)?;

    // Open all ports first: if one is in use, the data directory stays untouched.
    let rpc = listen("rpc_listen", &settings.rpc_listen).await?;
    let http = listen("http_listen", &settings.http_listen).await?;
    let sql = match settings.has(Role::Proxy) {
        true => Some(listen("sql_listen", &settings.sql_listen).await?),
        false => None,
    };

    let settings = with_real_ports(settings, &rpc, &http, sql.as_ref());
    let sockets = match sql {
        Some(_) => UnixSocket::bind_all(&settings, sessions)?,
        None => Vec::new(),
    };

    // The HTTP endpoints answer during the start, so that it can be observed.
    let mut metrics = Metrics::new();
    metrics.show_loops(supervisor.clone());
    if let Some(certificates) = &security.certificates {
        metrics.show_expiry(ExpiryMetric(certificates.clone()));
    }
    let metrics = Arc::new(metrics);
    let observed = Arc::new(Observed::new(metrics.clone(), &settings));
    tokio::spawn(accepting(http::serve(
        http,
        files.http,
        security.certificates.clone(),
        observed.clone(),
        sessions.clone(),
    )));

    // The start may wait for other nodes for a long time. A signal can end it.
    let credentials = security.certificates.clone().map(|c| c as Arc<dyn rpc::Credentials>);
    let starting = Process::start(
        settings.clone(),
        files,
        rpc,
        credentials,
        metrics.clone(),
        supervisor.clone(),
        sessions.clone(),
    );
    let process = tokio::select! {
        process = starting => process?,
        () = stop_signal.received() => return Ok(()),
    };
    let node = process.node.clone();
    if let (Some(password), Some(engine)) = (first_password, &node.engine) {
        let outcome = tokio::select! {
            outcome = password.apply(engine) => outcome.map_err(Some),
            () = stop_signal.received() => Err(None),
        };
        if let Err(failure) = outcome {
            leave(process, None).await;
            return failure.map_or(Ok(()), Err);
        }
    }

    let server = node
        .engine
        .clone()
        .map(|engine| Arc::new(PgServer::new(engine, &settings, security, files, metrics)));
    observed.set_running(&process, server.clone());
    supervisor.spawn("load_samples", observed.clone(), Observed::keep_history);
    if settings.failpoint == PANIC_IN_LOOPS {
        supervisor.inject_panics();
    }

    let stop = watch::Sender::new(false);
    let serving = match (sql, server) {
        (Some(listener), Some(server)) => {
            // A socket is polled by the threads that registered it. Sessions have threads of their own.
            let listener = move_to(sessions, listener)?;
            let serving = sessions.spawn(accepting(pg::serve(
                listener,
                sockets,
                server.clone(),
                stop.subscribe(),
            )));

            // Scripts and the demo wait for this line.
            print_line(&format!("ready: postgresql://postgres@{}/postgres", settings.sql_listen));
            Some((serving, server))
        }
        _ => {
            print_line(&format!("ready: node {} without SQL", node.id.0));
            None
        }
    };

    // Stop in order: no new statements, the leaders move away, then replication stops.
    stop_signal.received().await;
    observed.set_stopping();
    stop.send_replace(true);
    leave(process, serving).await;
    Ok(())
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
async fn leave(process: Process, serving: Option<(JoinHandle<()>, Arc<PgServer>)>) {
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
    // What is left then, other nodes recover.
    let _ = tokio::join!(cleanup, tokio::time::sleep(REDIRECT_TIME));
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

/// Registers a listener with the threads of another runtime.
fn move_to(threads: &Handle, listener: TcpListener) -> Result<TcpListener, Failure> {
    let _here = threads.enter();
    let moved = listener.into_std().and_then(TcpListener::from_std);
    moved.map_err(|error| Failure::new(format!("cannot listen: {error}")))
}

/// Replaces port 0, for which the system has chosen a port, by the real one: other nodes must know
/// it.
fn with_real_ports(
    mut settings: Settings,
    rpc: &TcpListener,
    http: &TcpListener,
    sql: Option<&TcpListener>,
) -> Settings {
    let real = |listener: &TcpListener, name: &mut String| {
        if name.ends_with(":0")
            && let Ok(address) = listener.local_addr()
        {
            *name = address.to_string();
        }
    };

    real(rpc, &mut settings.rpc_listen);

    // Unless it was set, this is a copy of `rpc_listen`, with the same port 0.
    real(rpc, &mut settings.advertise_rpc);
    real(http, &mut settings.http_listen);
    if let Some(sql) = sql {
        real(sql, &mut settings.sql_listen);
    }
    settings
}

/// Opens a port. `name` is the setting in the error.
async fn listen(name: &str, address: &str) -> Result<TcpListener, Failure> {
    TcpListener::bind(address).await.map_err(|error| {
        let reason = match error.kind() {
            std::io::ErrorKind::AddrInUse => "the address is in use".to_owned(),
            _ => error.to_string(),
        };
        Failure::new(format!("cannot listen on {name} {address}: {reason}"))
    })
}

/// Starts logging to standard error. `RUST_LOG` overrides the setting.
fn init_log(settings: &Settings) -> Result<(), Failure> {
    let given = std::env::var("RUST_LOG").ok().filter(|filter| !filter.is_empty());
    let filter = given.as_ref().unwrap_or(&settings.log);
    let filter = tracing_subscriber::EnvFilter::try_new(filter)
        .map_err(|e| Failure::new(format!("invalid log filter \"{filter}\": {e}")))?;
    let subscriber = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);

    // It fails if logging was started before, as in tests.
    let _ = match settings.log_format {
        LogFormat::Json => subscriber.json().flatten_event(true).try_init(),
        // By default there are colours unless `NO_COLOR` is set, also in files.
        LogFormat::Text if std::io::stderr().is_terminal() => subscriber.try_init(),
        LogFormat::Text => subscriber.with_ansi(false).try_init(),
    };
    Ok(())
}
