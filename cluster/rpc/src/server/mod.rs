//! The server side: accepts connections and serves each in its own task.

mod connection;
mod greeting;
mod refusal_log;
mod short;

use crate::config::RpcConfig;
use crate::handler::Handler;
use crate::identity::LocalIdentity;
use refusal_log::RefusalLog;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// Pause after a failed accept. The usual cause is a lack of file descriptors, which takes time to
/// end.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves until the future is dropped. That closes every connection and stops its requests.
pub async fn serve(
    listener: TcpListener,
    local: Arc<LocalIdentity>,
    handler: Arc<dyn Handler>,
    config: RpcConfig,
) {
    let server = Server { local, handler, config: Arc::new(config), refusals: RefusalLog::new() };
    let (connections_max, server) = (server.config.connections_max, Arc::new(server));
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, address)) if connections.len() < connections_max => {
                    connections.spawn(server.clone().serve(stream, address));
                }
                Ok((_, address)) => tracing::warn!(%address, "too many connections"),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept connections");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },

            // Remove ended connections from the set, so that they no longer count.
            Some(_) = connections.join_next() => {}
        }
    }
}

/// What all connections share.
struct Server {
    local: Arc<LocalIdentity>,
    handler: Arc<dyn Handler>,
    config: Arc<RpcConfig>,
    refusals: RefusalLog,
}

impl Server {
    async fn serve(self: Arc<Self>, stream: TcpStream, address: SocketAddr) {
        let greeting = greeting::greet(stream, &self.local);
        match tokio::time::timeout(self.config.connect_timeout, greeting).await {
            Ok(Ok(greeted)) => {
                let (handler, config) = (self.handler.clone(), self.config.clone());
                connection::serve(greeted, address, self.local.policy(), handler, config).await;
            }
            Ok(Err(refusal)) => self.refusals.note(address, &refusal),
            Err(_) => tracing::debug!(%address, "no handshake in time"),
        }
    }
}
