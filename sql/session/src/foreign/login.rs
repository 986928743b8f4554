//! Who may connect where. Servers trust their loopback and the addresses of their peers, so **an ordinary role gets a
//! connection only if the other server has asked for its password**, and none of the node's files.

use super::connection::{Connection, Counted};
use super::options::{Validator, is_true, no_files};
use crate::resolve::statement_context::StatementContext;
use catalog::acl::EVERYBODY;
use catalog::{ForeignServer, ForeignWrapper, Oid, UserMapping};
use replication::remote::{Options, names_file};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Connections to other servers that one session may have.
const SESSION_CONNECTIONS_MAX: usize = 64;
/// Those of all sessions of a node. It also ends a foreign table that leads back to itself.
const NODE_CONNECTIONS_MAX: usize = 256;

/// How a role gets to another server.
#[derive(Clone)]
pub(crate) struct Login {
    pub(super) options: Options,
    pub(super) needs_password: bool,
    /// The server's name, if `postgres_fdw` connects.
    server: Option<String>,
}

/// The mapping of a role, or that of PUBLIC.
pub(super) fn mapping_of<'v>(
    view: &'v StatementContext,
    server: &ForeignServer,
    role: Oid,
) -> SqlResult<&'v Arc<UserMapping>> {
    let of = |role| view.catalog.user_mapping(server.oid, role);
    of(role).or_else(|| of(EVERYBODY)).ok_or_else(|| {
        let message = format!("user mapping not found for \"{}\"", view.role_name(role));
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}

impl Login {
    fn new(view: &StatementContext, role: Oid, options: Options) -> Login {
        let is_superuser = view.catalog.role(role).is_some_and(|role| role.is_superuser);
        Login { options, needs_password: !is_superuser, server: None }
    }

    /// For `dblink`: by the name of a server, or by a connection string.
    pub(crate) fn of_text(view: &StatementContext, text: &str) -> SqlResult<Login> {
        let Some(server) = view.catalog.foreign_server(view.shared.database, text) else {
            let options = match view.shared.engine.servers()?.parse(text) {
                // As in PostgreSQL, the name of a closed connection is a string without a password.
                Err(_) if !view.is_superuser && !text.contains(['=', ':']) => Options::new(),
                options => options.map_err(|error| not_connected(None, &error))?,
            };
            let login = Login::new(view, view.role, options);
            return login.check_files().map(|()| login);
        };
        let mapping = mapping_of(view, server, view.role)?;
        view.need_of(server.oid, catalog::acl::right::USAGE)?;
        Login::of_mapping(view, server, mapping, view.role).map(|(login, _)| login)
    }

    /// For a foreign table, whose mapping a superuser may have freed from the password.
    pub(super) fn of_table(
        view: &StatementContext,
        server: &ForeignServer,
        mapping: &UserMapping,
        role: Oid,
    ) -> SqlResult<Login> {
        let (mut login, is_validated) = Login::of_mapping(view, server, mapping, role)?;
        let is_waived = mapping.options.get("password_required").is_some_and(|own| !is_true(own));
        login.needs_password &= !(is_waived && is_validated);
        login.options.insert(0, ("application_name".to_owned(), "postgres_fdw".to_owned()));
        Ok(Login { server: Some(server.name.clone()), ..login })
    }

    /// Answers too whether a validator has kept ordinary roles from the options of superusers.
    fn of_mapping(
        view: &StatementContext,
        server: &ForeignServer,
        mapping: &UserMapping,
        role: Oid,
    ) -> SqlResult<(Login, bool)> {
        let servers = view.shared.engine.servers()?;
        let wrapper = view.catalog.get::<ForeignWrapper>(server.wrapper);
        let of_wrapper = wrapper.iter().flat_map(|own| &own.options.0);

        let mut options = Options::new();
        for (name, value) in of_wrapper.chain(&server.options.0).chain(&mapping.options.0) {
            if servers.has_option(name, value)? {
                options.push((name.clone(), value.clone()));
            }
        }

        let login = Login::new(view, role, options);
        let is_validated = wrapper.is_some_and(|own| Validator::of(view, own.validator).is_some());
        if !is_validated {
            login.check_files()?;
        }
        Ok((login, is_validated))
    }

    fn check_files(&self) -> SqlResult<()> {
        match self.options.iter().find(|(name, value)| names_file(name, value)) {
            Some((name, _)) if self.needs_password => Err(no_files(name)),
            _ => Ok(()),
        }
    }

    pub(crate) async fn connect(&self, view: &StatementContext) -> SqlResult<Connection> {
        let password = self.options.iter().rfind(|(name, _)| name == "password");
        if self.needs_password && password.is_none_or(|(_, value)| value.is_empty()) {
            let place = if self.server.is_some() { "user mapping" } else { "connection string" };
            return Err(password_required(format!(
                "Non-superusers must provide a password in the {place}."
            )));
        }

        let (shared, engine) = (&view.shared, &view.shared.engine);
        let counted = [
            Counted::within(&shared.remotes.connections, SESSION_CONNECTIONS_MAX, "session")?,
            Counted::within(&engine.remote_connections, NODE_CONNECTIONS_MAX, "node")?,
        ];

        let error = match engine.servers()?.connect(&self.options, self.needs_password).await {
            Ok(link) => return Ok(Connection::new(link, counted)),
            Err(error) => error,
        };
        if error.code == sqlstate::S_R_E_PROHIBITED_SQL_STATEMENT_ATTEMPTED {
            return Err(password_not_asked());
        }
        Err(not_connected(self.server.as_deref(), &error))
    }
}

fn not_connected(server: Option<&str>, reason: &SqlError) -> SqlError {
    let message = server.map_or("could not establish connection".to_owned(), |server| {
        format!("could not connect to server \"{server}\"")
    });
    SqlError::new(sqlstate::SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, message)
        .with_detail(reason.message.clone())
}

fn password_required(detail: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::S_R_E_PROHIBITED_SQL_STATEMENT_ATTEMPTED, "password is required")
        .with_detail(detail)
}

pub(super) fn password_not_asked() -> SqlError {
    password_required("Non-superuser cannot connect if the server does not request a password.")
        .with_hint("Target server's authentication method must be changed.")
}
