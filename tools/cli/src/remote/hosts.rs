//! Which of the hosts of an address gets the session: libpq's `load_balance_hosts` and `target_session_attrs`.

use super::login::Login;
use super::{Address, Connection, SETTINGS, lost};
use rand::seq::SliceRandom;
use std::time::Duration;
use types::{SqlError, SqlResult};

/// The default of `connect_timeout`.
const CONNECT_SECONDS: u32 = 10;

const TARGETS: [&str; 6] =
    ["any", "read-write", "read-only", "primary", "standby", "prefer-standby"];

const READ_ONLY: &str = "default_transaction_read_only";

impl Address {
    /// Logs in at the first host that lets it and suits. `name` is the default of `application_name`.
    pub(crate) async fn connect(
        &self,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<Connection> {
        self.open(&[&SETTINGS[..], parameters].concat(), name, false).await
    }

    /// The same without [`SETTINGS`]. `needs_password`: a server that asks for none is left at once, with 2F003.
    pub(crate) async fn open(
        &self,
        parameters: &[(&str, &str)],
        name: &str,
        needs_password: bool,
    ) -> SqlResult<Connection> {
        let limit = match self.number("connect_timeout")?.unwrap_or(CONNECT_SECONDS) {
            0 => Duration::MAX,
            seconds => Duration::from_secs(seconds.into()),
        };
        let targets = match self.choice("target_session_attrs", &TARGETS)? {
            "prefer-standby" => vec!["standby", "any"],
            target => vec![target],
        };

        let (hosts, mut failures) = (self.hosts(needs_password)?, Vec::new());
        for target in targets {
            failures.clear();
            for login in &hosts {
                let attempt = self.open_at(login.clone(), target, parameters, name);
                let attempt = tokio::time::timeout(limit, attempt).await;
                match attempt.unwrap_or_else(|_| Err(lost("timeout expired"))) {
                    Ok(connection) => return Ok(connection),
                    Err(error) => failures.push((login, error)),
                }
            }
        }

        let reason = |(Login { host, port, .. }, error): &(&Login, SqlError)| {
            format!("connection to server at \"{host}\", port {port} failed: {}", error.message)
        };
        let reasons: Vec<String> = failures.iter().map(reason).collect();
        Err(SqlError::new(failures[0].1.code, reasons.join("; ")))
    }

    pub(super) fn is_balanced(&self) -> SqlResult<bool> {
        Ok(self.choice("load_balance_hosts", &["disable", "random"])? == "random")
    }

    /// At least one, in the order in which they are tried.
    fn hosts(&self, needs_password: bool) -> SqlResult<Vec<Login>> {
        let list = |option| {
            self.get(option).map_or(Vec::new(), |list| list.split(',').collect::<Vec<_>>())
        };
        let (hosts, numbers, ports) = (list("host"), list("hostaddr"), list("port"));

        let mut all = Vec::new();
        for at in 0..hosts.len().max(numbers.len()).max(1) {
            let given = |list: &[_]| list.get(at).copied().filter(|item: &&str| !item.is_empty());
            let host = given(&hosts).or(given(&numbers)).unwrap_or("localhost");
            let port =
                given(&ports).or(self.get("port").filter(|_| ports.len() == 1)).unwrap_or("5432");
            let number = given(&numbers).unwrap_or(host);
            let [host, number, port] = [host, number, port].map(str::to_owned);
            all.push(Login { host, number, port, needs_password, ..Login::default() });
        }
        if self.is_balanced()? {
            all.shuffle(&mut rand::rng());
        }
        Ok(all)
    }

    /// A session on one host, if that is what `target_session_attrs` asks for.
    async fn open_at(
        &self,
        login: Login,
        target: &str,
        parameters: &[(&str, &str)],
        name: &str,
    ) -> SqlResult<Connection> {
        // Our own default would hide that of the server, so it has to wait for the answer.
        let (later, first): (Vec<(&str, &str)>, Vec<_>) = parameters
            .iter()
            .copied()
            .partition(|(name, _)| *name == READ_ONLY && target.starts_with("read-"));
        let mut connection = self.log_in_at(login, &first, name).await?;

        let (read_only, recovery) =
            ("SHOW transaction_read_only", "SELECT pg_catalog.pg_is_in_recovery()");
        let (question, wanted, refusal) = match target {
            "read-write" => (read_only, "off", "session is read-only"),
            "read-only" => (read_only, "on", "session is not read-only"),
            "primary" => (recovery, "f", "server is in hot standby mode"),
            "standby" => (recovery, "t", "server is not in hot standby mode"),
            _ => return Ok(connection),
        };
        if connection.value(question).await? != wanted {
            connection.close().await;
            return Err(lost(refusal));
        }

        for (name, value) in later {
            connection.query(&format!("SET {name} = {value}")).await?;
        }
        Ok(connection)
    }
}
