//! Rates that hold for periods, and bookings that refer to them. No two rates overlap, and each booking is covered.

use super::connection::Connection;
use types::SqlResult;

pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS rate (room int4range, valid int4range, PRIMARY KEY (room, valid WITHOUT OVERLAPS));
    CREATE TABLE IF NOT EXISTS booking (room int4range, stay int4range, FOREIGN KEY (room, PERIOD stay) REFERENCES rate);
    INSERT INTO rate VALUES ('[1,2)', '[0,4)'), ('[1,2)', '[4,8)') ON CONFLICT DO NOTHING";

/// The days that have two rates, or a booking and no rate.
pub(crate) const WRONG_DAYS: &str = "
    SELECT d FROM generate_series(0, 9) d, LATERAL (SELECT count(*) AS n FROM rate WHERE valid @> d) r
    WHERE n > 1 OR n = 0 AND EXISTS (SELECT FROM booking WHERE stay @> d)";

pub(super) async fn one(connection: &mut Connection) -> SqlResult<()> {
    let world = connection.world();
    let day = world.pick(&[1, 3, 5, 6]);
    let row = format!("('[1,2)', '[{day},{})')", day + 2);
    let write = match world.pick(&[0, 0, 1, 2, 3, 4]) {
        0 => format!("INSERT INTO booking VALUES {row}"),
        1 => format!("INSERT INTO rate VALUES {row}"),
        2 => format!("UPDATE rate SET valid = int4range(lower(valid), {day}) WHERE valid @> {day}"),
        3 => format!("DELETE FROM rate WHERE valid @> {day}"),
        _ => "DELETE FROM booking".to_owned(),
    };

    connection.run_all(&[connection.begin_at_any_level(), write]).await?;
    connection.think().await;
    connection.run("COMMIT").await?;
    let wrong = connection.rows(WRONG_DAYS).await?;
    connection.expect(wrong.is_empty(), || format!("days against the temporal keys: {wrong:?}"));
    Ok(())
}
