//! The listening sockets of a node.

use crate::cli::Role;
use crate::exit::Failure;
use crate::pg::{Listeners, UnixSocket};
use crate::settings::Settings;
use tokio::net::TcpListener;
use tokio::runtime::Handle;

pub(crate) struct Ports {
    pub(crate) rpc: TcpListener,
    pub(crate) http: TcpListener,
    /// With the role proxy.
    pub(crate) sql: Option<Listeners>,
}

impl Ports {
    /// Where the settings have port 0, they get the one that the system has chosen.
    pub(crate) async fn open(settings: &mut Settings, sessions: &Handle) -> Result<Ports, Failure> {
        let rpc = listen("rpc_listen", &mut settings.rpc_listen).await?;
        // Unless it was set, this is a copy of `rpc_listen`.
        set_real_port(&rpc, &mut settings.advertise_rpc);
        let http = listen("http_listen", &mut settings.http_listen).await?;
        if !settings.has(Role::Proxy) {
            return Ok(Ports { rpc, http, sql: None });
        }

        // A socket is polled by the threads that registered it. Sessions have threads of their own.
        let tcp = move_to(sessions, listen("sql_listen", &mut settings.sql_listen).await?)?;
        let unix = UnixSocket::bind_all(settings, sessions)?;
        Ok(Ports { rpc, http, sql: Some(Listeners { tcp, unix }) })
    }
}

/// Opens a port. `name` is the setting in the error.
async fn listen(name: &str, address: &mut String) -> Result<TcpListener, Failure> {
    let listener = TcpListener::bind(address.as_str()).await.map_err(|error| {
        let reason = match error.kind() {
            std::io::ErrorKind::AddrInUse => "the address is in use".to_owned(),
            _ => error.to_string(),
        };
        Failure::new(format!("cannot listen on {name} {address}: {reason}"))
    })?;
    set_real_port(&listener, address);
    Ok(listener)
}

fn set_real_port(listener: &TcpListener, address: &mut String) {
    if address.ends_with(":0")
        && let Ok(real) = listener.local_addr()
    {
        *address = real.to_string();
    }
}

/// Registers a listener with the threads of another runtime.
fn move_to(threads: &Handle, listener: TcpListener) -> Result<TcpListener, Failure> {
    let _here = threads.enter();
    let moved = listener.into_std().and_then(TcpListener::from_std);
    moved.map_err(|error| Failure::new(format!("cannot listen: {error}")))
}
