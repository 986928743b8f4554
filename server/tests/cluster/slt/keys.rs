//! What a test does below SQL: it splits indexes at their stored keys, and watches the sweeper.

use crate::common::{Cluster, eventually, http, value};
use base::layout::{FIRST_USER_OID, INDEX_PREFIX_LEN, table_span};
use base::{Key, Span};
use catalog::layout::GARBAGE_TABLE;
use std::collections::BTreeSet;
use tokio_postgres::Client;

/// The committed keys of a span, in order.
pub(crate) fn stored_keys(cluster: &Cluster, span: &Span) -> Vec<Key> {
    let [start, end] = [&span.start, &span.end].map(|key| const_hex::encode(&key[..]));
    let request = format!("GET /debug/export?start={start}&end={end}");
    let (status, body) = http(cluster.nodes[0].http, &request, "").expect("an export");
    assert!(status == 200 && body.contains("\"rows\""), "{body}");

    let keys = body.lines().filter_map(|line| {
        let row: serde_json::Value = serde_json::from_str(line).expect("JSON");
        Some(Key::from(const_hex::decode(row["key"].as_str()?).expect("hex")))
    });
    keys.collect()
}

/// Splits every table and index in front of its first key, and in the middle once it has two.
#[derive(Default)]
pub(crate) struct Splitter {
    /// The prefixes of the indexes that begin a range.
    separated: BTreeSet<Key>,
    /// Those that are split in the middle too. Their keys are not read again.
    halved: BTreeSet<Key>,
}

impl Splitter {
    pub(crate) async fn split(&mut self, cluster: &Cluster, admin: &Client) {
        let keys: Vec<Key> =
            self.open_spans().iter().flat_map(|span| stored_keys(cluster, span)).collect();
        for index in keys.chunk_by(|a, b| a[..INDEX_PREFIX_LEN] == b[..INDEX_PREFIX_LEN]) {
            let prefix = Key::copy_from(&index[0][..INDEX_PREFIX_LEN]);
            if self.separated.insert(prefix.clone()) {
                split_at(admin, &prefix).await;
            }
            if index.len() > 1 {
                split_at(admin, &index[index.len() / 2]).await;
                self.halved.insert(prefix);
            }
        }
    }

    /// The keys of users' tables, without the indexes that are done.
    fn open_spans(&self) -> Vec<Span> {
        let (mut spans, mut start) = (Vec::new(), table_span(FIRST_USER_OID).start);
        for done in self.halved.iter().cloned().map(Span::prefix) {
            spans.extend((start < done.start).then(|| Span::new(start, done.start)));
            start = done.end;
        }
        spans.push(Span::new(start, table_span(u32::MAX).start));
        spans
    }
}

async fn split_at(admin: &Client, key: &[u8]) {
    value(admin, &format!("SELECT sharddb.split_at_key('\\x{}')", const_hex::encode(key))).await;
}

/// Waits until the sweeper has deleted all that was dropped.
pub(super) async fn sweep(cluster: &Cluster, admin: &Client) {
    value(admin, "SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    eventually("the sweep ends", async || {
        // It takes seconds, and other scripts need the processor meanwhile.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        stored_keys(cluster, &table_span(GARBAGE_TABLE)).is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_and_its_index_get_two_ranges_each() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let table =
        "CREATE TABLE t (a int PRIMARY KEY, b int UNIQUE); INSERT INTO t VALUES (1, 1), (2, 2)";
    client.batch_execute(table).await.expect("creates");

    let ranges = async || crate::common::rows(&client, "TABLE sharddb.ranges").await.len();
    let before = ranges().await;
    Splitter::default().split(&cluster, &client).await;
    eventually("four more ranges", async || ranges().await == before + 4).await;
}
