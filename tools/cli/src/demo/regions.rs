//! Three regions on one machine: a relay in front of each node delays what comes from the other regions.

use base::NodeId;
use base::codec::from_message;
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use rpc::handshake::Hello;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

pub(super) const NAMES: [&str; 3] = ["east", "west", "south"];

/// Milliseconds, by the places of two regions in [`NAMES`].
const ROUND_TRIPS: [[u64; 3]; 3] = [[0, 60, 90], [60, 0, 120], [90, 120, 0]];

/// East leads, and all regions read locally.
pub(super) const RULE: &str =
    "ALTER TABLESPACE pg_default SET (regions = 'east,west,south', read_regions = 'west,south')";

const CHUNK_BYTES: usize = 64 << 10;
/// Under way on one connection.
const CHUNKS_MAX: usize = 1024;

/// The nodes take turns.
pub(super) fn of_node(at: usize) -> usize {
    at % NAMES.len()
}

/// Listeners for relays with their ports, in the order of their addresses as texts.
pub(super) fn listeners(count: usize) -> io::Result<Vec<(u16, std::net::TcpListener)>> {
    let mut all = Vec::new();
    for _ in 0..count {
        let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
        all.push((listener.local_addr()?.port(), listener));
    }
    all.sort_by_key(|(port, _)| port.to_string());
    Ok(all)
}

#[derive(Default)]
pub(super) struct Network {
    /// Learned from those who call a node by its id.
    regions: Mutex<BTreeMap<NodeId, usize>>,
    cut_off: Mutex<BTreeSet<usize>>,
}

impl Network {
    /// A region that is cut off is silent: no connection is refused or closed.
    pub(super) fn set_cut_off(&self, region: usize, is_cut_off: bool) {
        let mut all = self.cut_off.lock();
        if is_cut_off {
            all.insert(region)
        } else {
            all.remove(&region)
        };
    }

    /// Others reach the node that listens on `port` through `listener`.
    pub(super) fn add_relay(
        self: &Arc<Self>,
        listener: std::net::TcpListener,
        region: usize,
        port: u16,
    ) -> io::Result<()> {
        listener.set_nonblocking(true)?;
        let (listener, network) = (TcpListener::from_std(listener)?, self.clone());

        tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((caller, _)) => {
                        drop(tokio::spawn(network.clone().relay(caller, region, port)))
                    }
                    Err(_) => sleep(Duration::from_millis(100)).await,
                }
            }
        });
        Ok(())
    }

    async fn relay(
        self: Arc<Self>,
        mut caller: TcpStream,
        region: usize,
        port: u16,
    ) -> io::Result<()> {
        let (hello, first) = read_hello(&mut caller).await?;
        let (from, to) = hello.ends();
        if to != NodeId::default() {
            self.regions.lock().insert(to, region);
        }

        self.cross(from, region, Instant::now()).await;
        let mut callee = TcpStream::connect(("127.0.0.1", port)).await?;
        caller.set_nodelay(true)?;
        callee.set_nodelay(true)?;
        callee.write_all(&first).await?;

        let (caller, callee) = (caller.into_split(), callee.into_split());
        let there = self.pipe(from, region, caller.0, callee.1);
        tokio::try_join!(there, self.pipe(from, region, callee.0, caller.1)).map(drop)
    }

    /// Carries one direction of a connection.
    async fn pipe(
        &self,
        caller: NodeId,
        region: usize,
        mut input: OwnedReadHalf,
        mut output: OwnedWriteHalf,
    ) -> io::Result<()> {
        let (sender, mut under_way) = mpsc::channel::<(Instant, Bytes)>(CHUNKS_MAX);
        let receive = async move {
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            while input.read_buf(&mut chunk).await? > 0
                && sender.send((Instant::now(), chunk.split().freeze())).await.is_ok()
            {
                chunk.reserve(CHUNK_BYTES / 4);
            }
            Ok(())
        };

        let deliver = async {
            while let Some((sent, chunk)) = under_way.recv().await {
                self.cross(caller, region, sent).await;
                output.write_all(&chunk).await?;
            }
            output.shutdown().await
        };
        tokio::try_join!(receive, deliver).map(drop)
    }

    /// Returns when something has passed between a node and a region.
    async fn cross(&self, node: NodeId, region: usize, sent: Instant) {
        let Some(other) = self.regions.lock().get(&node).copied().filter(|own| *own != region)
        else {
            return;
        };
        sleep_until(sent + Duration::from_millis(ROUND_TRIPS[region][other]) / 2).await;
        while [region, other].iter().any(|own| self.cut_off.lock().contains(own)) {
            sleep(Duration::from_millis(100)).await;
        }
    }
}

/// With all bytes that were read for it.
async fn read_hello(caller: &mut TcpStream) -> io::Result<(Hello, BytesMut)> {
    let mut read = BytesMut::with_capacity(CHUNK_BYTES);
    while caller.read_buf(&mut read).await? > 0 {
        if let Some(frame) =
            rpc::frame::take(&mut read.clone(), CHUNK_BYTES).map_err(io::Error::other)?
        {
            return Ok((from_message(&frame.payload).map_err(io::Error::other)?, read));
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}
