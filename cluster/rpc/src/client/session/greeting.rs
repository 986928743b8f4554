//! The first messages of a connection.

use crate::error::RpcError;
use crate::frame::{Frame, Kind};
use crate::handshake::{self, Hello, Welcome};
use crate::link::{self, Link, ReadError, Tls};
use crate::policy::{Evidence, Party, Policy};
use crate::secret::Exchange;
use base::NodeId;
use base::codec::from_message;
use bytes::BytesMut;
use std::io;
use tokio::net::TcpStream;

/// Connects, with TLS if this process has a certificate.
pub(super) async fn connect(
    address: &str,
    policy: &Policy,
) -> Result<(TcpStream, Option<Tls>), RpcError> {
    let stream = dial(address).await?;
    let Some(credentials) = policy.credentials() else { return Ok((stream, None)) };

    match Tls::connect(stream, address, credentials).await {
        Ok((stream, tls)) => Ok((stream, Some(tls))),
        Err(error) if !Tls::is_unspoken(&error) => Err(unreachable(address, &error)),
        Err(_) if policy.allows_clear() => Ok((dial(address).await?, None)),
        Err(_) => Err(unreachable(address, &"it runs without certificates")),
    }
}

async fn dial(address: &str) -> Result<TcpStream, RpcError> {
    let stream = TcpStream::connect(address).await.map_err(|error| match error.kind() {
        // No process listens there. Other errors do not tell whether the node still runs.
        io::ErrorKind::ConnectionRefused => RpcError::ConnectionRefused { address: address.into() },
        _ => unreachable(address, &error),
    })?;
    link::send_at_once(&stream);
    Ok(stream)
}

/// Introduces this process and waits until the server accepts it. Returns who the server is.
pub(super) async fn shake_hands(
    address: &str,
    link: &Link,
    input: &mut BytesMut,
    hello: &Hello,
    policy: &Policy,
) -> Result<Party, RpcError> {
    let send = |kind, id, payload: &[u8]| {
        link.send(kind, id, payload).map_err(|_| unreachable(address, &"closed"))
    };
    let terms = policy.terms();
    let ends = link.ends().map_err(|error| unreachable(address, &error))?;
    send(Kind::Hello, handshake::id_of(terms.versions), &handshake::encode(hello))?;
    let mut frame = next_frame(address, link, input).await?;

    let mut has_secret = false;
    if frame.kind == Kind::Challenge {
        let challenge = frame.payload;
        let exchange = Exchange { hello, challenge: &challenge, secrets: &terms.secrets };
        let proof = exchange.prove(ends);
        send(Kind::Proof, 0, &handshake::encode(&proof))?;
        frame = next_frame(address, link, input).await?;
        if frame.kind == Kind::Proof {
            has_secret = exchange.is_confirmed(&proof, &frame.payload);
            frame = next_frame(address, link, input).await?;
        }
    }

    let refused = |reason: String| RpcError::Refused { address: address.into(), reason };
    let reason = || String::from_utf8_lossy(&frame.payload).into_owned();
    match frame.kind {
        Kind::Welcome => {
            let welcome: Welcome =
                from_message(&frame.payload).map_err(|error| refused(error.to_string()))?;
            let versions = handshake::versions_in(frame.id);
            let evidence = match link.certificate() {
                Some(certificate) => Evidence::Certificate(certificate),
                None if has_secret => Evidence::Secret,
                None => Evidence::Origin(ends.origin()),
            };
            let server = Party { node: welcome.node(), versions, evidence };

            // A process that has no cluster yet has no fellow nodes, whose word it would take during an upgrade.
            if hello.cluster().is_none() && policy.credentials().is_none() {
                policy.check(&Party { node: NodeId(0), ..server }).map_err(refused)?;
            }
            match policy.check(&server) {
                Ok(()) => Ok(server),
                // Only the operator can help, so a node that is starting does not wait for this one.
                Err(reason) if server.is_too_old_for(terms.versions) => {
                    Err(RpcError::Denied { address: address.into(), reason })
                }
                Err(reason) => Err(refused(reason)),
            }
        }
        Kind::Refused => Err(refused(reason())),
        Kind::Denied => Err(RpcError::Denied { address: address.into(), reason: reason() }),
        Kind::OtherCluster => {
            Err(RpcError::OtherCluster { address: address.into(), reason: reason() })
        }
        other => Err(refused(format!("answered the handshake with {other:?}"))),
    }
}

/// The session's writer task does not run yet, so this writes while it waits.
async fn next_frame(address: &str, link: &Link, input: &mut BytesMut) -> Result<Frame, RpcError> {
    let frame = tokio::select! {
        frame = link.read_frame(input, handshake::PAYLOAD_BYTES_MAX) => frame,
        () = link.write_rest() => Err(ReadError::Closed),
    };
    frame.map_err(|error| unreachable(address, &error))
}

fn unreachable(address: &str, reason: &dyn ToString) -> RpcError {
    RpcError::Unreachable { address: address.into(), reason: reason.to_string() }
}
