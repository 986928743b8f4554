//! From one host of an address to a session.

use super::{Address, Connection, lost, unexpected};
use bytes::{Buf, BytesMut};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::frontend;
use std::collections::BTreeMap;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use types::SqlResult;

/// The names in `require_auth`, each with the code of its request. `none` is a server that asks for nothing.
const METHODS: [(&str, Option<u32>); 7] = [
    ("none", Some(0)),
    ("password", Some(3)),
    ("md5", Some(5)),
    ("scram-sha-256", Some(10)),
    ("gss", None),
    ("sspi", None),
    ("oauth", None),
];

/// The code of a CancelRequest.
const CANCEL_REQUEST: u32 = 80_877_102;

/// Where and how a session has begun.
#[derive(Clone, Default)]
pub(super) struct Login {
    pub(super) host: String,
    /// Where the socket goes: `hostaddr`, or the host.
    pub(super) number: String,
    pub(super) port: String,
    /// BackendKeyData.
    pub(super) key: Vec<u8>,
    pub(super) needs_password: bool,
    pub(super) has_used_password: bool,
}

impl Address {
    /// `name` is the default of `application_name`.
    pub(super) async fn log_in_at(
        &self,
        mut login: Login,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<Connection> {
        let (socket, binding) = self.socket(&mut login).await?;
        let mut connection =
            Connection { socket, input: BytesMut::new(), login, parameters: BTreeMap::new() };
        self.log_in(&mut connection, binding, parameters, name).await.map(|()| connection)
    }

    /// Cancels the query of a session. The server closes the socket once it has passed the request on.
    pub(super) async fn cancel(&self, login: &Login) -> SqlResult<()> {
        let (mut socket, _) = self.socket(&mut login.clone()).await?;
        let head = [8 + login.key.len() as u32, CANCEL_REQUEST].map(u32::to_be_bytes);
        socket.write_all(&[head.as_flattened(), &login.key].concat()).await.map_err(lost)?;
        socket.flush().await.map_err(lost)?;
        _ = socket.read_u8().await;
        Ok(())
    }

    /// The requests of a server that `require_auth` rules out.
    fn forbidden_requests(&self) -> SqlResult<Vec<u32>> {
        let Some(list) = self.get("require_auth") else { return Ok(Vec::new()) };
        let (is_negative, mut named) = (list.starts_with('!'), Vec::new());
        for item in list.split(',') {
            let name = item.strip_prefix('!').unwrap_or(item);
            if item.starts_with('!') != is_negative {
                return Err(lost("require_auth cannot mix negative and other methods"));
            }
            if !METHODS.iter().any(|(known, _)| *known == name) {
                return Err(lost(format!("invalid require_auth value: \"{name}\"")));
            }
            named.push(name);
        }

        let forbidden = METHODS.iter().filter(|(name, _)| named.contains(name) == is_negative);
        Ok(forbidden.filter_map(|(_, request)| *request).collect())
    }

    async fn log_in(
        &self,
        connection: &mut Connection,
        mut binding: Option<Vec<u8>>,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<()> {
        let mode = self.choice("channel_binding", &["prefer", "disable", "require"])?;
        let forbidden = self.forbidden_requests()?;
        binding.take_if(|_| mode == "disable");
        let mut needs_binding = mode == "require";

        let name = self.get("fallback_application_name").unwrap_or(name);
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
            let request = body.try_get_u32().ok().filter(|_| tag == b'R');
            let request = request.ok_or_else(|| unexpected(tag))?;
            let is_success = request == 0 && connection.login.has_used_password;
            if forbidden.contains(&request) && !is_success {
                return Err(self.unmet_requirement(request));
            }

            match request {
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

    fn unmet_requirement(&self, request: u32) -> types::SqlError {
        let reason = match request {
            0 => "server did not complete authentication",
            3 => "server requested a cleartext password",
            5 => "server requested a hashed password",
            _ => "server requested SASL authentication",
        };
        let required = self.get("require_auth").unwrap_or_default();
        lost(format!("authentication method requirement \"{required}\" failed: {reason}"))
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
