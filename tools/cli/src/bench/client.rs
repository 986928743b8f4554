//! One connection of the benchmark. It sends requests one after the other.

use super::target::Target;
use super::tpcc::{self, Statements, Terminal};
use super::workload::{Request, Script, statements};
use crate::exit::Failure;
use rand::rngs::StdRng;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Error, Statement};

/// Pause before a connection is tried again.
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);

/// What a connection sends.
#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    Script(Script),
    Tpcc(Terminal),
}

/// A connection with its workload and its own random numbers.
pub(super) struct Client {
    target: Arc<Target>,
    work: Work,
    random: StdRng,
    connection: Connected,
}

/// A connection with its statements prepared.
struct Connected {
    client: tokio_postgres::Client,
    statements: Vec<Statement>,
    of_tpcc: Statements,
}

impl Connected {
    async fn open(target: &Target, work: Work) -> Result<Connected, Error> {
        let client = target.connect().await?;
        let mut prepared = Vec::new();
        match work {
            Work::Script(script) => {
                for sql in statements(script) {
                    prepared.push(client.prepare(sql).await?);
                }
            }
            Work::Tpcc(_) => client.batch_execute(tpcc::SEARCH_PATH).await?,
        }
        Ok(Connected { client, statements: prepared, of_tpcc: Statements::default() })
    }
}

impl Client {
    pub(super) async fn connect(target: &Arc<Target>, work: Work) -> Result<Client, Failure> {
        let connection = Connected::open(target, work).await;
        let connection = connection.map_err(|error| target.cannot_connect(&error))?;
        Ok(Client { target: target.clone(), work, random: rand::make_rng(), connection })
    }

    /// Runs one request: a statement, or a transaction of several. True if it was a New-Order of TPC-C.
    pub(super) async fn request(&mut self) -> Result<bool, Error> {
        match self.work {
            Work::Script(script) => self.run_script(script).await.map(|()| false),
            Work::Tpcc(terminal) => {
                let Connected { client, of_tpcc, .. } = &mut self.connection;
                tpcc::transaction(client, of_tpcc, terminal, &mut self.random).await
            }
        }
    }

    async fn run_script(&mut self, script: Script) -> Result<(), Error> {
        let Connected { client, statements, .. } = &mut self.connection;
        match Request::draw(script, &mut self.random) {
            Request::Read { id } => client.query_one(&statements[0], &[&id]).await.map(|_| ()),
            Request::Update { id, value } => {
                let value = format!("value {value:020}");
                client.execute(&statements[1], &[&id, &value]).await.map(|_| ())
            }
            // The same five statements as pgbench's default script.
            Request::Transfer { account, teller, branch, delta } => {
                let transaction = client.transaction().await?;
                transaction.execute(&statements[0], &[&account, &delta]).await?;
                transaction.query_one(&statements[1], &[&account]).await?;
                transaction.execute(&statements[2], &[&teller, &delta]).await?;
                transaction.execute(&statements[3], &[&branch, &delta]).await?;
                let row: [&(dyn ToSql + Sync); 4] = [&teller, &branch, &account, &delta];
                transaction.execute(&statements[4], &row).await?;
                transaction.commit().await
            }
        }
    }

    /// Reconnects after an error if the connection was lost. Gives up at the end of the run.
    pub(super) async fn recover(&mut self, end: Instant) {
        while self.connection.client.is_closed() && Instant::now() < end {
            tokio::time::sleep(RECONNECT_PAUSE).await;
            if let Ok(connection) = Connected::open(&self.target, self.work).await {
                self.connection = connection;
            }
        }
    }
}

/// An error in one line: the server's message, or the chain of causes if there is none.
pub(super) fn describe(error: &Error) -> String {
    if let Some(answer) = error.as_db_error() {
        return format!("{} ({})", answer.message(), answer.code().code());
    }
    let mut line = error.to_string();
    let mut source = std::error::Error::source(error);
    while let Some(cause) = source {
        line = format!("{line}: {cause}");
        source = cause.source();
    }
    line
}
