//! LISTEN and NOTIFY over all nodes: after COMMIT, in order, each notification of a transaction once.

use crate::common::{Cluster, PATIENCE, rows, value};
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, unbounded};
use futures::stream::poll_fn;
use tokio_postgres::{AsyncMessage, Client, NoTls};

/// A client whose notifications arrive at the other end, as `channel payload`.
async fn listener(cluster: &Cluster, node: usize) -> (Client, UnboundedReceiver<String>) {
    // The node serves once this one answers.
    cluster.client(node).await;
    let connected = tokio_postgres::connect(&cluster.url(node), NoTls).await;
    let (client, mut connection) = connected.expect("a connection");
    let (sender, receiver) = unbounded();
    tokio::spawn(async move {
        let mut messages = poll_fn(move |context| connection.poll_message(context));
        while let Some(Ok(message)) = messages.next().await {
            if let AsyncMessage::Notification(note) = message {
                let heard = format!("{} {}", note.channel(), note.payload());
                // No task waits for it when the test is over.
                let _ = sender.unbounded_send(heard);
            }
        }
    });
    (client, receiver)
}

async fn next(notes: &mut UnboundedReceiver<String>) -> String {
    let note = tokio::time::timeout(PATIENCE, notes.next()).await;
    note.expect("a notification arrives").expect("the connection lives")
}

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notifications_reach_listeners_on_every_node() {
    let mut cluster = Cluster::start(3).await;
    let (first, mut first_notes) = listener(&cluster, 0).await;
    let (second, mut second_notes) = listener(&cluster, 1).await;
    let third = cluster.client(2).await;
    run(&first, "LISTEN a; LISTEN \"B c\"").await;
    run(&second, "BEGIN; LISTEN a; LISTEN b; ROLLBACK; LISTEN a").await;
    assert_eq!(rows(&first, "SELECT pg_listening_channels()").await, [["a"], ["B c"]]);
    assert_eq!(rows(&second, "SELECT pg_listening_channels()").await, [["a"]]);

    // What is undone is not heard, what is repeated is heard once, and the rest in its order.
    run(&third, "BEGIN; NOTIFY a, 'undone'; ROLLBACK").await;
    run(
        &third,
        "BEGIN; NOTIFY a, '1'; SAVEPOINT s; NOTIFY a, '2'; NOTIFY a, '3'; ROLLBACK TO s;
         SELECT pg_notify('a', '3'), pg_notify('B c', ''); NOTIFY a, '1'; NOTIFY b; COMMIT",
    )
    .await;
    run(&third, "BEGIN READ ONLY; NOTIFY a, '4'; COMMIT").await;
    for wanted in ["a 1", "a 3", "B c ", "a 4"] {
        assert_eq!(next(&mut first_notes).await, wanted);
    }
    for wanted in ["a 1", "a 3", "a 4"] {
        assert_eq!(next(&mut second_notes).await, wanted);
    }

    // Inside a transaction they wait. A session hears itself, too.
    run(&first, "BEGIN").await;
    run(&third, "NOTIFY a, 'waits'").await;
    assert_eq!(next(&mut second_notes).await, "a waits");
    assert!(first_notes.try_recv().is_err(), "nothing comes inside a transaction");
    run(&first, "NOTIFY a, 'own'; COMMIT").await;
    assert_eq!(next(&mut first_notes).await, "a waits");
    assert_eq!(next(&mut first_notes).await, "a own");
    assert_eq!(next(&mut second_notes).await, "a own");

    // What was committed is heard, whatever becomes of the node that has committed it.
    run(&second, "UNLISTEN *").await;
    assert_eq!(value(&second, "SELECT count(*) FROM pg_listening_channels()").await, "0");
    run(&third, "NOTIFY a, 'last words'").await;
    cluster.kill(2);
    assert_eq!(next(&mut first_notes).await, "a last words");
    assert!(second_notes.try_recv().is_err(), "it does not listen any more");
}
