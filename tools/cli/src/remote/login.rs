//! From an address to a session.

use super::{Address, Connection, SETTINGS, lost, tls, unexpected};
use bytes::{Buf, BytesMut};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::frontend;
use socket2::{SockRef, TcpKeepalive};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};
use types::SqlResult;

/// The default of `connect_timeout`.
const CONNECT_SECONDS: u64 = 10;

/// A server that has vanished is noticed after a few times this long.
const KEEPALIVE: Duration = Duration::from_secs(20);

/// The code of a CancelRequest.
const CANCEL_REQUEST: u32 = 80_877_102;

/// Where and how a session has begun.
#[derive(Clone, Default)]
pub(super) struct Login {
    host: String,
    number: String,
    port: String,
    /// BackendKeyData.
    pub(super) key: Vec<u8>,
    needs_password: bool,
    pub(super) has_used_password: bool,
}

impl Address {
    /// Logs in at the first host that lets it. `name` is the default of `application_name`.
    pub(crate) async fn connect(
        &self,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<Connection> {
        self.open(&[&SETTINGS[..], parameters].concat(), name, false).await
    }

    /// The same without [`SETTINGS`]. `needs_password`: a server that asks for none is left at once, with 2F003.
    pub(super) async fn open(
        &self,
        parameters: &[(&str, &str)],
        name: &str,
        needs_password: bool,
    ) -> SqlResult<Connection> {
        let list = |option| {
            self.get(option).map_or(Vec::new(), |list| list.split(',').collect::<Vec<_>>())
        };
        let (hosts, numbers, ports) = (list("host"), list("hostaddr"), list("port"));
        let seconds = self.get("connect_timeout").map_or(Ok(CONNECT_SECONDS), str::parse);
        let seconds = seconds
            .map_err(|_| lost("invalid integer value for connection option \"connect_timeout\""))?;
        let limit = if seconds == 0 { Duration::MAX } else { Duration::from_secs(seconds) };

        let mut reasons = Vec::new();
        for at in 0..hosts.len().max(numbers.len()).max(1) {
            let given = |list: &[_]| list.get(at).copied().filter(|item: &&str| !item.is_empty());
            let host = given(&hosts).or(given(&numbers)).unwrap_or("localhost");
            let port =
                given(&ports).or(self.get("port").filter(|_| ports.len() == 1)).unwrap_or("5432");
            let attempt = async {
                let number = given(&numbers).unwrap_or(host);
                let (socket, binding) = self.socket(host, number, port).await?;
                let [host, number, port] = [host, number, port].map(str::to_owned);
                let login = Login { host, number, port, needs_password, ..Login::default() };
                let mut connection = Connection {
                    socket,
                    input: BytesMut::new(),
                    login,
                    parameters: BTreeMap::new(),
                };
                self.log_in(&mut connection, binding, parameters, name).await.map(|()| connection)
            };

            match tokio::time::timeout(limit, attempt)
                .await
                .unwrap_or_else(|_| Err(lost("timeout expired")))
            {
                Ok(connection) => return Ok(connection),
                Err(error) => reasons.push((
                    error.code,
                    format!(
                        "connection to server at \"{host}\", port {port} failed: {}",
                        error.message
                    ),
                )),
            }
        }
        let (codes, reasons): (Vec<_>, Vec<_>) = reasons.into_iter().unzip();
        Err(types::SqlError::new(codes[0], reasons.join("; ")))
    }

    /// Cancels the query of a session. The server closes the socket once it has passed the request on.
    pub(super) async fn cancel(&self, login: &Login) -> SqlResult<()> {
        let (mut socket, _) = self.socket(&login.host, &login.number, &login.port).await?;
        let head = [8 + login.key.len() as u32, CANCEL_REQUEST].map(u32::to_be_bytes);
        socket.write_all(&[head.as_flattened(), &login.key].concat()).await.map_err(lost)?;
        socket.flush().await.map_err(lost)?;
        _ = socket.read_u8().await;
        Ok(())
    }

    async fn socket(&self, host: &str, number: &str, port: &str) -> SqlResult<tls::Channel> {
        let port: u16 =
            port.parse().map_err(|_| lost(format!("invalid port number: \"{port}\"")))?;
        if number.starts_with('/') {
            let stream =
                UnixStream::connect(format!("{number}/.s.PGSQL.{port}")).await.map_err(lost)?;
            return Ok((Box::new(stream), None));
        }

        let stream = TcpStream::connect((number, port)).await.map_err(lost)?;
        stream.set_nodelay(true).map_err(lost)?;
        let keepalive = TcpKeepalive::new().with_time(KEEPALIVE).with_interval(KEEPALIVE / 4);
        SockRef::from(&stream).set_tcp_keepalive(&keepalive).map_err(lost)?;
        tls::negotiate(self, host, stream).await
    }

    async fn log_in(
        &self,
        connection: &mut Connection,
        mut binding: Option<Vec<u8>>,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<()> {
        let mode = self.get("channel_binding").unwrap_or("prefer");
        if !["disable", "prefer", "require"].contains(&mode) {
            return Err(lost(format!("invalid channel_binding value: \"{mode}\"")));
        }
        binding.take_if(|_| mode == "disable");
        let mut needs_binding = mode == "require";

        let own = [
            ("user", Some(self.user())),
            ("database", self.get("dbname")),
            ("options", self.get("options")),
            ("application_name", self.get("application_name").or(Some(name))),
        ];
        let mut all: Vec<(&str, &str)> =
            own.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        all.extend(parameters);
        connection.send(|out| frontend::startup_message(all, out)).await?;

        loop {
            let (tag, mut body) = connection.message().await?;
            match body.try_get_u32().ok().filter(|_| tag == b'R').ok_or_else(|| unexpected(tag))? {
                10 if body
                    .split(|byte| *byte == 0)
                    .any(|name| name == SCRAM_SHA_256_PLUS.as_bytes())
                    && binding.is_some() =>
                {
                    let bound =
                        ChannelBinding::tls_server_end_point(binding.clone().unwrap_or_default());
                    scram(connection, self.password()?, SCRAM_SHA_256_PLUS, bound).await?;
                    needs_binding = false;
                }
                _ if needs_binding => {
                    return Err(lost(
                        "channel binding is required, but the server did not offer it",
                    ));
                }
                0 if connection.login.needs_password && !connection.login.has_used_password => {
                    let code = types::sqlstate::S_R_E_PROHIBITED_SQL_STATEMENT_ATTEMPTED;
                    return Err(types::SqlError::new(code, "the server has asked for no password"));
                }
                0 => return connection.finish().await.map(drop),
                3 => send_password(connection, self.password()?).await?,
                5 => {
                    let salt = body.try_get_u32().map_err(lost)?.to_be_bytes();
                    send_password(
                        connection,
                        md5_hash(self.user().as_bytes(), self.password()?, salt).as_bytes(),
                    )
                    .await?;
                }
                10 => {
                    scram(
                        connection,
                        self.password()?,
                        SCRAM_SHA_256,
                        ChannelBinding::unsupported(),
                    )
                    .await?
                }
                method => {
                    return Err(lost(format!("authentication method {method} not supported")));
                }
            }
            connection.login.has_used_password = true;
        }
    }

    fn password(&self) -> SqlResult<&[u8]> {
        self.get("password").map(str::as_bytes).ok_or_else(|| lost("no password supplied"))
    }
}

async fn send_password(connection: &mut Connection, password: &[u8]) -> SqlResult<()> {
    connection.send(|out| frontend::password_message(password, out)).await
}

async fn scram(
    connection: &mut Connection,
    password: &[u8],
    mechanism: &str,
    binding: ChannelBinding,
) -> SqlResult<()> {
    let mut scram = ScramSha256::new(password, binding);
    connection.send(|out| frontend::sasl_initial_response(mechanism, scram.message(), out)).await?;
    scram.update(connection.message().await?.1.get(4..).unwrap_or_default()).map_err(lost)?;
    connection.send(|out| frontend::sasl_response(scram.message(), out)).await?;
    scram.finish(connection.message().await?.1.get(4..).unwrap_or_default()).map_err(lost)
}
