//! The binary format for a client whose character set is not UTF-8.

use crate::common::{Cluster, connect_to, rows};
use crate::postgres::Postgres;
use futures::{SinkExt, TryStreamExt};
use tokio_postgres::Client;

/// It has no `hstore`: PostgreSQL sends the lengths of its texts in UTF-8, so no client can read those bytes.
const SETUP: &str = "
    CREATE TYPE mood AS ENUM ('gêné'); CREATE TYPE pair AS (n int, name text); CREATE TYPE names AS RANGE (subtype = text);
    CREATE TABLE t (a text, b text[], c jsonb, d mood, e pair, f names, h tsvector, i tsquery, j bytea, k int);
    INSERT INTO t VALUES ('é', '{{é,NULL},{a,üü}}', '{\"é\": 1}', 'gêné', (200, 'é'), '[é,ü)', 'é:1,200 ü', 'é:*A <2> !ü', '\\xc3a9', -1);
    CREATE TABLE loaded (LIKE t); SET client_encoding = 'LATIN1'";

async fn copied(client: &Client) -> Vec<u8> {
    rows(client, SETUP).await;
    let parts = client.copy_out("COPY t TO STDOUT (FORMAT binary)").await.expect("begins");
    parts.try_collect::<Vec<_>>().await.expect("copies").concat()
}

#[tokio::test]
async fn texts_within_binary_values_are_converted() {
    let (cluster, server) = (Cluster::start(1).await, Postgres::start().expect("PostgreSQL 15"));
    let (ours, theirs) = (cluster.client(0).await, connect_to(&server.url()).await.unwrap());
    let bytes = copied(&ours).await;
    assert_eq!(bytes, copied(&theirs).await);

    let mut sink =
        Box::pin(ours.copy_in("COPY loaded FROM STDIN (FORMAT binary)").await.expect("begins"));
    sink.send(bytes::Bytes::from(bytes)).await.expect("sends");
    sink.as_mut().finish().await.expect("copies");

    // The driver knows only UTF-8, in which the two bytes of `é` are two letters of LATIN1.
    let both_ways =
        ours.query_one("SELECT $1::text[], length(($1::text[])[1])", &[&vec!["é"]]).await;
    let row = both_ways.expect("runs");
    assert_eq!((row.get::<_, Vec<&str>>(0), row.get::<_, i32>(1)), (vec!["é"], 2));

    rows(&ours, "RESET client_encoding").await;
    assert_eq!(rows(&ours, "TABLE loaded").await, rows(&ours, "TABLE t").await);
}
