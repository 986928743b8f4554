//! A node with certificates and rules, and clients for it.

use crate::common::{Cluster, PATIENCE, eventually, succeeds};
use rustix::process::Signal;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned, SupportedProtocolVersion,
};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tempfile::TempDir;
use tokio_postgres::{Client, Error};
use tokio_postgres_rustls::MakeRustlsConnect;

pub(crate) const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

pub(crate) type Encrypted = StreamOwned<ClientConnection, TcpStream>;

pub(crate) struct Secured {
    pub(crate) cluster: Cluster,
    pub(crate) dir: TempDir,
}

impl Secured {
    /// Starts one node with TLS. ann and bob have certificates. Without rules there is no `hba_file`.
    pub(crate) async fn start(rules: &str, settings: &[(&str, &str)]) -> Secured {
        let dir = tempfile::tempdir().expect("a directory");
        create(dir.path(), &["--host", "localhost", "--user", "ann", "--user", "bob"]);

        let hba = dir.path().join("pg_hba.conf");
        std::fs::write(&hba, rules).expect("writes");
        let mut env = vec![("SHARDDB_TLS_DIR", text(dir.path())), ("SHARDDB_LOG", "info")];
        env.extend((!rules.is_empty()).then(|| ("SHARDDB_HBA_FILE", text(&hba))));
        env.extend(settings);

        let mut cluster = Cluster::plan(&[None]);
        cluster.restart_with(0, &env);
        ready(&cluster, 0).await;
        Secured { cluster, dir }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Sends SIGHUP, and waits until the node is done with it.
    pub(crate) async fn reload(&self) {
        let count = || self.cluster.nodes[0].log().matches("SIGHUP: settings").count();
        let before = count();
        self.cluster.signal(0, Signal::HUP);
        eventually("the node reloads", async || count() > before).await;
    }

    /// A client's configuration, with the certificate of a user if one is named.
    pub(crate) fn config(&self, shown: Option<&str>) -> ClientConfig {
        config(self.dir.path(), shown.map(|user| self.path(user)), rustls::ALL_VERSIONS)
    }

    pub(crate) async fn connect(&self, options: &str) -> Result<Client, Error> {
        self.connect_with(self.config(None), options).await
    }

    /// Connects as postgres with TLS, unless the options say otherwise.
    pub(crate) async fn connect_with(
        &self,
        config: ClientConfig,
        options: &str,
    ) -> Result<Client, Error> {
        let port = self.cluster.nodes[0].sql;
        let url = format!(
            "host=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=require {options}"
        );
        let (client, connection) =
            tokio_postgres::connect(&url, MakeRustlsConnect::new(config)).await?;
        tokio::spawn(connection);
        Ok(client)
    }

    /// A socket on which SSLRequest was accepted.
    pub(crate) fn request_tls(&self) -> TcpStream {
        let mut socket = socket(self.cluster.nodes[0].sql);
        socket.write_all(&SSL_REQUEST).expect("writes");
        let mut answer = [0];
        socket.read_exact(&mut answer).expect("an answer");
        assert_eq!(&answer, b"S");
        socket
    }

    /// The whole answer to a request by HTTPS.
    pub(crate) fn https(&self, path: &str) -> String {
        let mut stream = encrypt(socket(self.cluster.nodes[0].http), self.config(None));
        write!(stream, "GET {path} HTTP/1.0\r\n\r\n").expect("writes");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        answer
    }

    /// The value of the series of a metric that has this label.
    pub(crate) fn metric(&self, name: &str, label: &str) -> Option<u64> {
        let page = self.https("/metrics");
        let line = page.lines().find(|line| line.starts_with(name) && line.contains(label))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    pub(crate) fn failed_logins(&self, reason: &str) -> Option<u64> {
        self.metric("sharddb_sql_login_failures_total", &format!("reason=\"{reason}\""))
    }
}

pub(crate) fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// Runs `sharddb cert create`.
pub(crate) fn create(dir: &Path, args: &[&str]) -> String {
    succeeds(&[&["cert", "create", "--dir", text(dir)], args].concat())
}

/// Waits for a node without logging in.
pub(crate) async fn ready(cluster: &Cluster, node: usize) {
    eventually("the node is ready", async || cluster.nodes[node].log().contains("ready: ")).await;
}

/// Trusts the authority of a folder. `shown` is a folder and the name of a user with a certificate in it.
#[expect(deprecated, reason = "as in the server")]
pub(crate) fn config(
    trusted: &Path,
    shown: Option<PathBuf>,
    versions: &[&'static SupportedProtocolVersion],
) -> ClientConfig {
    let certificate = |path| CertificateDer::from_pem_file(path).expect("a certificate");
    let mut roots = RootCertStore::empty();
    roots.add(certificate(trusted.join("ca.crt"))).expect("an authority");
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(versions);
    let builder = builder.expect("versions").with_root_certificates(roots);

    let Some(shown) = shown else { return builder.with_no_client_auth() };
    let user = shown.file_name().expect("a user").display();
    let file = |ending| shown.with_file_name(format!("client.{user}.{ending}"));
    let key = PrivateKeyDer::from_pem_file(file("key")).expect("a key");
    builder.with_client_auth_cert(vec![certificate(file("crt"))], key).expect("they match")
}

pub(crate) fn socket(port: u16) -> TcpStream {
    let socket = TcpStream::connect(("127.0.0.1", port)).expect("connects");
    socket.set_read_timeout(Some(PATIENCE)).expect("a time limit");
    socket
}

/// The handshake is part of the first read or write.
pub(crate) fn encrypt(socket: TcpStream, config: ClientConfig) -> Encrypted {
    let name = "localhost".try_into().expect("a name");
    StreamOwned::new(ClientConnection::new(Arc::new(config), name).expect("a client"), socket)
}

/// Sends a message, or a startup packet if there is no tag.
pub(crate) fn send(stream: &mut impl Write, tag: &str, body: &[u8]) {
    let length = (body.len() as u32 + 4).to_be_bytes();
    stream.write_all(&[tag.as_bytes(), &length, body].concat()).expect("writes");
}

pub(crate) fn send_startup(stream: &mut impl Write) {
    send(stream, "", b"\0\x03\0\0user\0postgres\0\0");
}

/// The tag and the body of the next message.
pub(crate) fn receive(stream: &mut impl Read) -> io::Result<(char, String)> {
    let mut head = [0; 5];
    stream.read_exact(&mut head)?;
    let mut body = vec![0; u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize - 4];
    stream.read_exact(&mut body)?;
    Ok((head[0].into(), String::from_utf8_lossy(&body).into_owned()))
}

/// SQLSTATE and message of a login that has failed.
pub(crate) fn refusal(outcome: Result<Client, Error>) -> String {
    let error = outcome.expect_err("a refusal");
    let error = error.as_db_error().unwrap_or_else(|| panic!("{error:?}"));
    format!("{} {}", error.code().code(), error.message())
}
