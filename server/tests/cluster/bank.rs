//! A load for tests of what happens around it: transfers between accounts in three ranges.

use crate::common::{Cluster, eventually, value};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use tokio::task::JoinHandle;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const ACCOUNTS: u64 = 90;
const TELLERS: u64 = 3;

/// Tellers at work through one node, which has to stay up.
pub(crate) struct Bank {
    client: Client,
    books: Arc<Books>,
    tellers: Vec<JoinHandle<()>>,
}

#[derive(Default)]
struct Books {
    done: AtomicU64,
    failures: Mutex<Vec<String>>,
    is_closed: AtomicBool,
}

impl Bank {
    pub(crate) async fn open(cluster: &Cluster, node: usize) -> Bank {
        let client = cluster.client(node).await;
        let tables = format!(
            "CREATE TABLE accounts (id int PRIMARY KEY, balance int, moves int);
             INSERT INTO accounts SELECT i, 100, 0 FROM generate_series(0, {ACCOUNTS} - 1) i"
        );
        client.batch_execute(&tables).await.expect("creates");
        for at in [30, 60] {
            value(&client, &format!("SELECT sharddb.split_table('accounts', '{at}')")).await;
        }

        let (books, mut tellers) = (Arc::<Books>::default(), Vec::new());
        for teller in 0..TELLERS {
            tellers.push(tokio::spawn(work(cluster.client(node).await, teller, books.clone())));
        }
        Bank { client, books, tellers }
    }

    /// Waits for some more transfers.
    pub(crate) async fn goes_on(&self) {
        let wanted = self.books.done.load(Ordering::Relaxed) + 30;
        eventually("transfers", async || self.books.done.load(Ordering::Relaxed) >= wanted).await;
    }

    /// Checks the accounts, and returns the transfers that have failed.
    pub(crate) async fn close(self) -> Vec<String> {
        self.books.is_closed.store(true, Ordering::Relaxed);
        futures::future::try_join_all(self.tellers).await.expect("tellers end");
        let sum = value(&self.client, "SELECT sum(balance) FROM accounts").await;
        assert_eq!(sum, (ACCOUNTS * 100).to_string());

        let failures = self.books.failures.lock().expect("books").clone();
        let done = self.books.done.load(Ordering::Relaxed);
        let unknown = failures.iter().filter(|failure| failure.starts_with("40003")).count() as u64;
        let moves = value(&self.client, "SELECT sum(moves) FROM accounts").await;
        assert!(
            (done..=done + unknown).contains(&moves.parse().expect("a number")),
            "{moves} of {done}"
        );
        failures
    }
}

/// Each teller has accounts of its own, so no transfer fails because of another.
async fn work(client: Client, teller: u64, books: Arc<Books>) {
    let account = |turn: u64| turn % (ACCOUNTS / TELLERS) * TELLERS + teller;
    for turn in (0..).take_while(|_| !books.is_closed.load(Ordering::Relaxed)) {
        let (from, to) = (account(turn), account(turn * 7 + 11));
        let transfer = format!(
            "UPDATE accounts SET balance = balance - 1, moves = moves + 1 WHERE id = {from};
             UPDATE accounts SET balance = balance + 1 WHERE id = {to}"
        );
        match client.batch_execute(&transfer).await {
            Ok(()) => drop(books.done.fetch_add(1, Ordering::Relaxed)),
            Err(error) => {
                let code = error.code().map(SqlState::code).expect("the connection stays");
                books.failures.lock().expect("books").push(format!("{code} {error:?}"));
            }
        }
    }
}
