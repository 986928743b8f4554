//! The first messages of an accepted connection: TLS, then the handshake. A client that is not let in
//! learns nothing but that.

use crate::frame::Kind;
use crate::handler::Caller;
use crate::handshake::{self, Hello, Refusal, Welcome};
use crate::identity::LocalIdentity;
use crate::link::{self, Link, Tls};
use crate::policy::{NO_CERTIFICATE, Party};
use base::codec::{from_message, to_message};
use bytes::BytesMut;
use std::sync::Arc;
use tokio::net::TcpStream;

/// A link with its writer task. Dropping it closes both, also when the connection's task is aborted.
pub(super) struct OpenLink {
    pub(super) link: Arc<Link>,
}

impl OpenLink {
    pub(super) fn new(link: Link) -> OpenLink {
        let link = Arc::new(link);
        let writer = link.clone();
        tokio::spawn(async move { writer.write_rest().await });
        OpenLink { link }
    }
}

impl Drop for OpenLink {
    fn drop(&mut self) {
        self.link.close();
    }
}

/// A connection whose client was let in.
pub(super) struct Greeted {
    pub(super) link: Link,
    pub(super) input: BytesMut,
    pub(super) caller: Caller,
    pub(super) party: Party,
}

/// Lets a client in, or tells it why not.
pub(super) async fn greet(stream: TcpStream, local: &LocalIdentity) -> Result<Greeted, Refusal> {
    link::send_at_once(&stream);
    let is_tls = Tls::is_offered(&stream).await.map_err(|error| error.to_string())?;
    let (stream, tls) = match local.policy().credentials().filter(|_| is_tls) {
        Some(credentials) => {
            let accepted = Tls::accept(stream, credentials).await;
            let (stream, tls) = accepted.map_err(|error| Refusal::Denied(error.to_string()))?;
            (stream, Some(tls))
        }
        None => (stream, None),
    };

    let (link, mut input) = Link::new(stream, tls, usize::MAX);
    let handshake = async {
        let outcome = shake_hands(&link, &mut input, local).await;
        if let Err(refusal) = &outcome {
            refuse(&link, refusal).await;
        }
        outcome
    };
    let (caller, party) = tokio::select! {
        biased;
        outcome = handshake => outcome?,
        () = link.write_rest() => return Err(Refusal::Other("the connection was lost".into())),
    };
    Ok(Greeted { link, input, caller, party })
}

/// Reads the client's introduction and accepts or refuses it.
async fn shake_hands(
    link: &Link,
    input: &mut BytesMut,
    local: &LocalIdentity,
) -> Result<(Caller, Party), Refusal> {
    let (policy, certificate) = (local.policy(), link.certificate());
    let (hello, id) = read_hello(link, input).await.map_err(|reason| {
        match policy.credentials().is_some() && certificate.is_none() {
            true => Refusal::Denied(NO_CERTIFICATE.into()),
            false => Refusal::Other(reason),
        }
    })?;

    let (caller, party) = hello.admit(local, id, certificate)?;
    let versions = handshake::id_of(policy.terms().versions);
    link.send(Kind::Welcome, versions, &to_message(&Welcome::new(local)))
        .map_err(|_| "the connection was lost".to_owned())?;
    Ok((caller, party))
}

/// The first message, and the id of its frame.
async fn read_hello(link: &Link, input: &mut BytesMut) -> Result<(Hello, u64), String> {
    let frame = link.read_frame(input, handshake::PAYLOAD_BYTES_MAX).await;
    let frame = frame.map_err(|error| error.to_string())?;
    if frame.kind != Kind::Hello {
        return Err("the first frame is not a handshake".into());
    }
    Ok((from_message(&frame.payload).map_err(|error| error.to_string())?, frame.id))
}

/// Sends the reason for a refusal and waits until it is written, as the connection closes
/// afterwards.
async fn refuse(link: &Link, refusal: &Refusal) {
    let kind = match refusal {
        Refusal::OtherCluster(_) => Kind::OtherCluster,
        Refusal::Denied(_) => Kind::Denied,
        Refusal::Other(_) => Kind::Refused,
    };
    if link.send(kind, 0, refusal.to_string().as_bytes()).is_ok() {
        link.wait_queue_below(0).await;
    }
}
