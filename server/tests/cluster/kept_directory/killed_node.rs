//! A killed node of a release gives the same answers before and after its upgrade, and finishes what it had begun.

use super::fixture::{address, expect_answers, expect_answers_unless, expect_no_problems, start};
use crate::common::{rows, succeeds, value};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_6_opens_and_is_upgraded() {
    open_and_upgrade("format-6").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_7_opens_and_is_upgraded() {
    open_and_upgrade("format-7").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_8_opens() {
    open_and_upgrade("format-8").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_9_opens() {
    open_and_upgrade("format-9").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_10_opens() {
    open_and_upgrade("format-10").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_constraints_keep_their_indexes_order_and_operators() {
    let name = "format-9-constraints";
    let cluster = start(name).await;
    let client = cluster.client(0).await;
    let address = address(&cluster);
    expect_answers(name, &address).await;
    expect_no_problems(&address);

    for (sql, constraint) in [
        ("DELETE FROM parents WHERE id = 1", "retyped_b_fkey"),
        ("DELETE FROM parents WHERE id = 2", "detached_b_fkey"),
        ("INSERT INTO spans VALUES ('[2,4)')", "spans_r_excl"),
    ] {
        let error = client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.as_db_error().and_then(|error| error.constraint()), Some(constraint));
    }

    let key = "ALTER TABLE guests ADD CONSTRAINT late FOREIGN KEY (late) REFERENCES hosts (id)";
    client.batch_execute(key).await.expect(key);
    let index = "SELECT conindid::regclass FROM pg_constraint WHERE conname = 'late'";
    assert_eq!(value(&client, index).await, "hosts_pkey");
}

async fn open_and_upgrade(name: &str) {
    let mut cluster = start(name).await;
    let address = address(&cluster);

    let templates = "SELECT count(*) FROM pg_database WHERE datistemplate";
    assert_eq!(value(&cluster.client(0).await, templates).await, "2");

    // The prepared transaction 'migration' has altered that table, so its readers wait.
    let reads_bookings = |query: &str| query.contains("FROM bookings");
    expect_answers_unless(name, &address, reads_bookings).await;

    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "upgrade"]);
    cluster.roll(0, &[]).await;
    expect_answers_unless(name, &address, reads_bookings).await;

    let client = cluster.client(0).await;
    for sql in [
        "COMMIT PREPARED 'transfer'",
        "COMMIT PREPARED 'migration'",
        "INSERT INTO events VALUES (4, 'new')",
        "UPDATE accounts SET balance = balance + 1, name = name || '!'",
        "UPDATE documents SET body = 'old ' || body, embedding = '[0,0,0]' WHERE id < 20",
        "REFRESH MATERIALIZED VIEW CONCURRENTLY totals",
        "SELECT sharddb.cancel_job(job_id) FROM sharddb.jobs WHERE kind = 'backup' AND state = 'paused'",
    ] {
        client.batch_execute(sql).await.expect(sql);
    }
    assert_eq!(value(&client, "SELECT sum(sum) FROM totals").await, "22300");
    assert_eq!(value(&client, "SELECT count(guest) FROM bookings").await, "20");
    let booking = "SELECT seat, during FROM bookings WHERE during @> 72";
    assert_eq!(rows(&client, booking).await, [["7", "[70,75)"]]);
    expect_no_problems(&address);

    // The kinds of the messages: three old transactions, the prepared one and the new one.
    let kinds = "SELECT replace(string_agg(chr(get_byte(data, 0)), ''), 'R', '') \
                 FROM pg_logical_slot_get_binary_changes('pending', NULL, NULL, \
                 'proto_version', '1', 'publication_names', 'news')";
    assert_eq!(value(&client, kinds).await, ["BIIC", "BUC", "BDC", "BIC", "BIC"].concat());
}
