//! The client of one other process.

use super::channel::Channel;
use super::session::ANY_NODE;
use super::watch::Watch;
use crate::config::RpcConfig;
use crate::error::RpcError;
use crate::frame::Kind;
use crate::identity::LocalIdentity;
use base::api::{RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{KvResult, NodeId};
use bincode::Decode;
use bytes::Bytes;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::Instant;

/// Most bytes of Raft messages in one frame. The receiver handles a frame only when all of it has
/// arrived, so a heartbeat must not share a frame with much other data.
const PEER_FRAME_BYTES: usize = 1 << 20;

/// Most bytes that a message needs besides its payload.
const ADDRESS_BYTES: usize = 64;

/// Calls to one address. Connects when first used; dropping it closes the connections.
#[derive(Debug)]
pub struct Peer {
    address: String,
    node: NodeId,
    local: Arc<LocalIdentity>,
    requests: Vec<Arc<Channel>>,
    /// See [`RpcConfig::sessions`].
    session_requests: OnceLock<Vec<Arc<Channel>>>,
    statements: OnceLock<Vec<Arc<Channel>>>,
    /// Raft traffic has its own connection, so that it never waits behind a large answer.
    raft: Arc<Channel>,
    config: Arc<RpcConfig>,
}

impl Peer {
    /// The client of a known node. If another node answers at the address, the call fails.
    pub fn node(
        node: NodeId,
        address: &str,
        local: Arc<LocalIdentity>,
        config: Arc<RpcConfig>,
    ) -> Peer {
        Peer::watched(node, address, local, config, None)
    }

    /// The same, with a watch that is notified when the address refuses connections.
    pub(crate) fn watched(
        node: NodeId,
        address: &str,
        local: Arc<LocalIdentity>,
        config: Arc<RpcConfig>,
        watch: Option<Arc<Watch>>,
    ) -> Peer {
        let channel =
            |watch| Arc::new(Channel::new(address, node, local.clone(), config.clone(), watch));
        let requests = (0..config.pool_size).map(|_| channel(None)).collect();
        let raft = channel(watch);

        Peer {
            address: address.into(),
            node,
            local,
            requests,
            session_requests: OnceLock::new(),
            statements: OnceLock::new(),
            raft,
            config,
        }
    }

    /// The client of the process at an address, whichever node it is: for discovery and the command
    /// line.
    pub fn any_node(address: &str, local: Arc<LocalIdentity>, config: Arc<RpcConfig>) -> Peer {
        Peer::node(ANY_NODE, address, local, config)
    }

    /// The address, `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The id that the process has named in its handshake; 0 if it has none.
    pub async fn server_node(&self, timeout: Duration) -> Result<NodeId, RpcError> {
        Ok(self.requests[0].session(Instant::now() + timeout).await?.server_node())
    }

    /// Sends a request to a range. The request's own timeout limits its waits inside the range, for
    /// example for a lock. The time to transfer and evaluate it is added here.
    pub async fn call_range(&self, request: &RangeRequest) -> KvResult<RangeResponse> {
        let payload = to_message(request);
        let timeout = match request.timeout_ms {
            0 => self.config.default_timeout,
            ms => Duration::from_millis(ms) + self.config.answer_time(payload.len()),
        };
        self.call_kv(Kind::Range, &payload, timeout).await
    }

    /// Sends a request to the meta replica.
    pub async fn call_meta(
        &self,
        request: &MetaRequest,
        timeout: Duration,
    ) -> KvResult<MetaResponse> {
        self.call_kv(Kind::Meta, &to_message(request), timeout).await
    }

    /// Sends bytes to the other process's [`crate::Handler::control`] and returns its answer.
    pub async fn call_control(
        &self,
        payload: &[u8],
        timeout: Duration,
    ) -> Result<Vec<u8>, RpcError> {
        call_on(&self.requests, Kind::Control, payload, timeout).await.map(|answer| answer.to_vec())
    }

    /// The same for a request that runs SQL. The threads of sessions serve its connection at both ends, so neither the
    /// request nor the answer has to wake another thread.
    pub async fn call_statement(
        &self,
        sessions: &Handle,
        payload: &[u8],
        timeout: Duration,
    ) -> Result<Bytes, RpcError> {
        let channels = self.statements.get_or_init(|| {
            let _runtime = sessions.enter();
            self.new_channels()
        });

        call_on(channels, Kind::Statement, payload, timeout).await
    }

    /// Channels that the current runtime serves.
    fn new_channels(&self) -> Vec<Arc<Channel>> {
        let channel = |_| {
            Channel::new(&self.address, self.node, self.local.clone(), self.config.clone(), None)
        };
        (0..self.config.pool_size).map(channel).map(Arc::new).collect()
    }

    /// Sends Raft messages, in several frames if necessary. Never blocks. Returns false when
    /// messages were dropped, because the connection is not open yet or its queue is full.
    pub fn send_peer(&self, messages: &[PeerMessage]) -> bool {
        let Some(session) = self.raft.session_now() else { return false };

        let bytes_max = PEER_FRAME_BYTES.min(self.config.payload_bytes_max);
        let mut rest = messages;
        let mut is_all_sent = true;

        while !rest.is_empty() {
            let (frame, behind) = rest.split_at(first_frame(rest, bytes_max));
            // Go on after a dropped frame: the next ones belong to other Raft groups.
            is_all_sent &= session.post(Kind::Peer, &to_message(&frame));
            rest = behind;
        }
        is_all_sent
    }

    /// Calls and decodes the answer, which is itself a result.
    async fn call_kv<T: Decode<()>>(
        &self,
        kind: Kind,
        payload: &[u8],
        timeout: Duration,
    ) -> KvResult<T> {
        let channels = match self.config.sessions == Some(Handle::current().id()) {
            true => self.session_requests.get_or_init(|| self.new_channels()),
            false => &self.requests,
        };
        let answer = call_on(channels, kind, payload, timeout).await;
        let answer = answer.map_err(|error| error.into_kv(self.node))?;

        from_message::<KvResult<T>>(&answer)
            .map_err(|_| RpcError::Malformed { address: self.address.clone() }.into_kv(self.node))?
    }
}

async fn call_on(
    channels: &[Arc<Channel>],
    kind: Kind,
    payload: &[u8],
    timeout: Duration,
) -> Result<Bytes, RpcError> {
    let (channel, deadline) =
        (&channels[base::thread_number() % channels.len()], Instant::now() + timeout);
    channel.session(deadline).await?.call(kind, payload, deadline).await
}

impl Drop for Peer {
    fn drop(&mut self) {
        let of_sessions = self.statements.get().into_iter().chain(self.session_requests.get());
        self.requests.iter().chain(of_sessions.flatten()).for_each(|channel| channel.close());
        self.raft.close();
    }
}

/// How many of the messages fit into one frame; at least one, so that sending always progresses.
fn first_frame(messages: &[PeerMessage], bytes_max: usize) -> usize {
    let mut bytes = 0;
    let fits = |message: &&PeerMessage| {
        bytes += ADDRESS_BYTES;
        bytes += match message {
            PeerMessage::Raft(envelope) => envelope.message.len(),
            PeerMessage::SnapshotChunk(chunk) => chunk.data.len(),
            PeerMessage::Alive(_) => 0,
        };
        bytes <= bytes_max
    };
    messages.iter().take_while(fits).count().max(1)
}
