//! The server that is measured, and how to connect to it.

use super::client::describe;
use crate::exit::Failure;
use crate::tls::files::{self, AUTHORITIES, invalid};
use crate::tls::{ALPN_SQL, provider};
use rustls::ClientConfig;
use std::path::Path;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, Error, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;

pub(super) struct Target {
    url: String,
    config: Config,
    tls: Option<MakeRustlsConnect>,
}

impl Target {
    /// With a folder of certificates, connections are checked as by `sslmode=verify-full`.
    pub(super) fn new(url: &str, tls_dir: Option<&Path>) -> Result<Target, Failure> {
        let wrong = |reason: &str| Failure::new(format!("{url}: {reason}"));
        let mut config: Config = url.parse().map_err(|error| wrong(&describe(&error)))?;
        if let (None, Ok(password)) = (config.get_password(), std::env::var("PGPASSWORD")) {
            config.password(password);
        }
        let tls = match (tls_dir, config.get_ssl_mode()) {
            (None, SslMode::Require) => return Err(wrong("sslmode=require needs --tls-dir")),
            (None, _) => None,
            (Some(_), SslMode::Disable) => return Err(wrong("sslmode=disable forbids --tls-dir")),
            (Some(dir), _) => {
                config.ssl_mode(SslMode::Require);
                Some(MakeRustlsConnect::new(client_config(dir, config.get_user())?))
            }
        };
        Ok(Target { url: url.to_owned(), config, tls })
    }

    /// Connects; the connection's own work runs in the background until the client is dropped.
    pub(super) async fn connect(&self) -> Result<Client, Error> {
        // If that work fails, the running request gets the error, so the result of the task is not needed.
        let Some(tls) = self.tls.clone() else {
            let (client, connection) = self.config.connect(NoTls).await?;
            tokio::spawn(connection);
            return Ok(client);
        };
        let (client, connection) = self.config.connect(tls).await?;
        tokio::spawn(connection);
        Ok(client)
    }

    pub(super) fn cannot_connect(&self, error: &Error) -> Failure {
        Failure::new(format!("{}: {}", self.url, describe(error)))
    }
}

/// Trusts the authorities of a folder, and shows the user's certificate if the folder has one.
fn client_config(dir: &Path, user: Option<&str>) -> Result<ClientConfig, Failure> {
    let path = dir.join(AUTHORITIES);
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid(dir, error))?
        .with_root_certificates(files::roots(&path, &files::certificates(&path)?)?);

    let paths = user.map(|user| files::of_user(dir, user));
    let mut config = match paths.filter(|(certificate, _)| certificate.exists()) {
        Some((certificate, key)) => builder
            .with_client_auth_cert(files::certificates(&certificate)?, files::key(&key)?)
            .map_err(|error| invalid(&key, error))?,
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = vec![ALPN_SQL.to_vec()];
    Ok(config)
}
