//! A page of a scan may hold many rows. A cancelled statement does not lock all of them first.

use super::Db;
use plan::batch::BATCH_ROWS;
use std::sync::atomic::Ordering;

#[test]
fn a_cancel_is_heard_between_the_portions_of_a_page() {
    for sql in [
        "update people set pay = 1",
        "delete from people where team = 1",
        "select id from people for update",
    ] {
        let mut db = Db::new();
        let rows = 4 * BATCH_ROWS;
        db.run(&format!(
            "insert into people select g, null, 1, 0 from generate_series(1, {rows}) g"
        ));

        // The first lock cancels the statement.
        db.store.lock().has_long_pages = true;
        db.store.lock().locked = db.cancelled_by.clone();
        assert_eq!(db.try_run(sql, &[]).expect_err(sql).message, "cancelled");
        assert_eq!(db.store.lock().locked.load(Ordering::Relaxed), BATCH_ROWS, "{sql}");
    }
}
