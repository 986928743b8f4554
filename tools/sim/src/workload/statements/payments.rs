//! Payments that other nodes run. No constraint stops one from being made twice, so the audit would see it.

use super::connection::{Connection, fate};
use crate::model::Fate;
use types::SqlResult;

pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS wallet (id int PRIMARY KEY, paid int NOT NULL);
    CREATE TABLE IF NOT EXISTS payment (wallet int, number bigserial, id bigint NOT NULL, PRIMARY KEY (wallet, number));
    CREATE OR REPLACE FUNCTION pay(w int, p bigint) RETURNS bigint LANGUAGE sql AS $$
        UPDATE wallet SET paid = paid + 1 WHERE id = w;
        INSERT INTO payment (wallet, id) VALUES (w, p) RETURNING number $$;
    INSERT INTO wallet SELECT id, 0 FROM generate_series(1, 6) id ON CONFLICT DO NOTHING";

const UPDATE: &str = "UPDATE wallet SET paid = paid + 1 WHERE id = $1";
const INSERT: &str = "INSERT INTO payment (wallet, id) VALUES ($1, $2) RETURNING number";

/// The number of ways in which [`pay`] sends a payment.
pub(crate) const STYLES: u64 = 4;

/// Makes a payment. Its row has its number.
pub(crate) async fn pay(
    connection: &mut Connection,
    style: u64,
    wallet: i64,
    id: i64,
) -> SqlResult<Vec<Vec<i64>>> {
    let inlined =
        |text: &str| text.replace("$1", &wallet.to_string()).replace("$2", &id.to_string());

    match style {
        0 => connection.rows(&inlined("SELECT pay($1, $2)")).await,
        1 => connection.rows(&inlined(&format!("BEGIN; {UPDATE}; {INSERT}; COMMIT"))).await,
        2 => connection.pipeline(&[INSERT, UPDATE], &[wallet, id]).await,
        _ => {
            connection
                .pipeline(
                    &["BEGIN ISOLATION LEVEL SERIALIZABLE", UPDATE, INSERT, "COMMIT"],
                    &[wallet, id],
                )
                .await
        }
    }
}

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    connection.think().await;
    let done = match connection.world().chance(0.15) {
        true => ("payment audit", audit(connection).await),
        false => ("payment", checked_payment(connection, id).await),
    };

    for (count, fate) in
        connection.take_delegated().into_iter().zip([Fate::Done, Fate::Failed, Fate::Unknown])
    {
        (0..count).for_each(|_| connection.model().count("delegation", fate));
    }
    done
}

async fn checked_payment(connection: &mut Connection, id: u64) -> SqlResult<()> {
    // Nodes restart too often to learn every route.
    let world = connection.world();
    connection.run(&format!("SET sharddb.delegation = {}", world.pick(&["on", "always"]))).await?;

    let wallet = world.pick(&[1, 2, 3, 4, 5, 6]);
    connection.model().with(|known| known.ledger.insert(id, Fate::Unknown));
    let result = pay(connection, id % STYLES, wallet, id as i64).await;
    connection.model().with(|known| known.ledger.insert(id, fate(&result)));

    let told = result?;
    connection.run("BEGIN").await?;
    let found = connection
        .rows(&format!(
            "SELECT number, lastval() FROM payment WHERE wallet = {wallet} AND id = {id}"
        ))
        .await?;
    connection.expect(told.len() == 1 && found == [[told[0][0]; 2]], || {
        format!("payment {id} was answered with {told:?}, and is {found:?}")
    });
    connection.run("COMMIT").await
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let query = "SELECT count(*), count(DISTINCT id), count(DISTINCT number), (SELECT sum(paid) FROM wallet) FROM payment";
    let counts = connection.row(query).await?;
    connection.expect(counts == [counts[0]; 4], || {
        format!("payments, ids, numbers and their sum differ: {counts:?}")
    });
    super::check_ledger(connection, "SELECT id FROM payment").await
}
