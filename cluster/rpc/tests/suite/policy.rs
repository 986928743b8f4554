//! Who is let in: certificates, the changeover to them, versions and removed nodes.

use crate::support::{CLUSTER, SERVER, Server, command, eventually};
use base::codec::Needs;
use base::{NodeId, RemovedNode, Version, Versions};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rpc::{Credentials, LocalIdentity, Peer, Policy, RpcConfig, RpcError};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use std::sync::Arc;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);
const CLIENT: NodeId = NodeId(9);

type Authority = CertifiedIssuer<'static, KeyPair>;

#[derive(Debug)]
struct Issued(Arc<ServerConfig>, Arc<ClientConfig>, CertificateDer<'static>);

impl Credentials for Issued {
    fn server(&self) -> Arc<ServerConfig> {
        self.0.clone()
    }

    fn client(&self) -> Arc<ClientConfig> {
        self.1.clone()
    }

    fn certificate(&self) -> CertificateDer<'static> {
        self.2.clone()
    }
}

fn authority() -> Authority {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(rcgen::DnType::CommonName, "authority");
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// A policy with a certificate for `host` by one authority, that trusts another one.
#[expect(deprecated, reason = "ring has no post-quantum key exchange")]
fn issue(host: &str, by: &Authority, trusted: &Authority) -> Arc<Policy> {
    let key = KeyPair::generate().unwrap();
    let signed = CertificateParams::new([host.to_owned()]).unwrap().signed_by(&key, by).unwrap();
    let (own, key) = (signed.der().clone(), PrivateKeyDer::try_from(key.serialize_der()).unwrap());

    let mut roots = RootCertStore::empty();
    roots.add(trusted.der().clone()).unwrap();
    let ring = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone().into(), ring.clone());
    let server =
        ServerConfig::builder_with_provider(ring.clone()).with_safe_default_protocol_versions();
    let server = server.unwrap().with_client_cert_verifier(verifier.build().unwrap());
    let server = server.with_single_cert(vec![own.clone()], key.clone_key()).unwrap();
    let client = ClientConfig::builder_with_provider(ring).with_safe_default_protocol_versions();
    let client = client.unwrap().with_root_certificates(roots);
    let client = client.with_client_auth_cert(vec![own.clone()], key).unwrap();
    Arc::new(Policy::new(Some(Arc::new(Issued(server.into(), client.into(), own)))))
}

fn certified(authority: &Authority) -> Arc<Policy> {
    issue("127.0.0.1", authority, authority)
}

fn identity(policy: &Arc<Policy>, node: NodeId) -> LocalIdentity {
    let local = LocalIdentity::unknown(policy.clone());
    local.set(CLUSTER, node);
    local
}

async fn serve(policy: &Arc<Policy>) -> Server {
    Server::start_as(identity(policy, SERVER), RpcConfig::default()).await
}

fn peer(server: &Server, local: LocalIdentity) -> Peer {
    Peer::any_node(&server.address, Arc::new(local), Arc::default())
}

async fn echo(server: &Server, local: LocalIdentity) -> Result<(), RpcError> {
    let answer = peer(server, local).call_control(&command(b'e', 1), PATIENCE).await?;
    assert_eq!(answer, command(b'e', 1));
    Ok(())
}

async fn denial(server: &Server, local: LocalIdentity) -> String {
    match echo(server, local).await {
        Err(RpcError::Denied { reason, .. }) => reason,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn frames_of_all_sizes_pass_through_tls_at_once() {
    let authority = authority();
    let server = serve(&certified(&authority)).await;
    let peer = Arc::new(peer(&server, identity(&certified(&authority), CLIENT)));
    let calls = (0..92_u64).map(|number| {
        let (peer, mut payload) = (peer.clone(), command(b'e', number));
        payload.extend((0..(1 << (number % 23)) + number).map(|at| (at * number) as u8));
        tokio::spawn(async move {
            assert!(peer.call_control(&payload, PATIENCE).await.unwrap() == payload);
        })
    });
    futures::future::try_join_all(calls).await.unwrap();
}

#[tokio::test]
async fn both_sides_need_a_certificate_of_the_authority() {
    let (ours, theirs) = (authority(), authority());
    let server = serve(&certified(&ours)).await;

    // The same words for all, so that a guess of the cluster or the node tells nothing.
    let stranger = LocalIdentity::member(base::ClusterId(1), CLIENT);
    for local in [LocalIdentity::default(), LocalIdentity::member(CLUSTER, CLIENT), stranger] {
        assert_eq!(denial(&server, local).await, "a node's certificate is required: see --tls-dir");
    }
    assert!(echo(&server, identity(&issue("127.0.0.1", &theirs, &ours), CLIENT)).await.is_err());
    assert_eq!(server.commands.handled(), 0);

    for policy in [issue("127.0.0.1", &theirs, &ours), issue("other", &ours, &ours), Arc::default()]
    {
        let server = serve(&policy).await;
        assert!(echo(&server, identity(&certified(&ours), CLIENT)).await.is_err());
        assert_eq!(server.commands.handled(), 0);
    }
}

#[tokio::test]
async fn only_nodes_go_without_a_certificate_and_only_during_the_changeover() {
    let (changed, unchanged) = (certified(&authority()), Arc::default());
    changed.change(|terms| terms.is_changing_over = true);
    let (with, without) = (serve(&changed).await, serve(&unchanged).await);
    echo(&without, identity(&changed, CLIENT)).await.unwrap();
    echo(&with, identity(&unchanged, CLIENT)).await.unwrap();
    denial(&with, identity(&unchanged, NodeId(0))).await;
    denial(&with, LocalIdentity::default()).await;

    let open = peer(&with, identity(&unchanged, CLIENT));
    let hanging = tokio::spawn(async move { open.call_control(&command(b'h', 0), PATIENCE).await });
    eventually(|| with.commands.waiting() == 1).await;
    changed.change(|terms| terms.is_changing_over = false);
    assert!(matches!(hanging.await.unwrap(), Err(RpcError::Lost { .. })));
    denial(&with, identity(&unchanged, CLIENT)).await;
    assert!(echo(&without, identity(&changed, CLIENT)).await.is_err());
}

#[tokio::test]
async fn a_removed_node_stays_out_under_its_id_and_with_its_certificate() {
    let authority = authority();
    let [ours, removed, other] = [(); 3].map(|()| certified(&authority));
    let server = serve(&ours).await;
    let entry = RemovedNode { node: CLIENT, certificate: removed.certificate() };
    ours.change(|terms| terms.removed = vec![entry]);

    assert!(denial(&server, identity(&other, CLIENT)).await.contains("node 9 was removed"));
    assert!(denial(&server, LocalIdentity::unknown(removed.clone())).await.contains("certificate"));
    echo(&server, identity(&other, NodeId(10))).await.unwrap();
    assert!(echo(&serve(&removed).await, identity(&ours, NodeId(10))).await.is_err());
}

/// The policy of a node whose directory has format `min`.
fn policy_at(min: Version, max: Version) -> Arc<Policy> {
    let policy = Arc::new(Policy::default());
    policy.change(|terms| terms.versions = Versions { min, max });
    policy
}

#[tokio::test]
async fn a_node_below_the_floor_is_refused_even_if_it_knows_the_floor() {
    let new = policy_at(Version::FLOOR, Version::LATEST);
    let old = policy_at(Version(Version::FLOOR.0 - 1), Version::FLOOR);
    let (old_server, new_server) = (serve(&old).await, serve(&new).await);
    assert!(denial(&new_server, identity(&old, CLIENT)).await.contains("stop all nodes"));
    assert!(denial(&old_server, identity(&new, CLIENT)).await.contains("stop all nodes"));

    // A process without a directory may talk to both, and so may an empty one of the previous release.
    echo(&old_server, identity(&Arc::default(), CLIENT)).await.unwrap();
    echo(&new_server, LocalIdentity::unknown(old)).await.unwrap();
}

#[tokio::test]
async fn neighbouring_versions_talk_until_the_minimum_is_raised() {
    let old = policy_at(Version::FLOOR, Version::FLOOR);
    let new = policy_at(Version::FLOOR, Version::LATEST);
    let (old_server, new_server) = (serve(&old).await, serve(&new).await);
    echo(&old_server, identity(&new, CLIENT)).await.unwrap();
    echo(&new_server, identity(&old, CLIENT)).await.unwrap();

    let request = base::codec::to_message(&Needs::<{ Version::LATEST.0 }>);
    let refused = peer(&old_server, identity(&new, CLIENT)).call_control(&request, PATIENCE).await;
    let reason = refused.unwrap_err().to_string();
    assert!(reason.contains("the request needs version"), "it is not sent: {reason}");

    new.change(|terms| terms.versions.min = Version::LATEST);
    let needed = format!("version {} is needed", Version::LATEST);
    assert!(denial(&new_server, identity(&old, CLIENT)).await.contains(&needed));
    denial(&old_server, identity(&new, CLIENT)).await;
}
