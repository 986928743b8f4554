//! Schedules of writes into rows with long histories, which repeated scans have copied.

use super::script::{Script, Verdict, key, require};
use crate::workload::{number, parse};
use base::{Span, Timestamp};
use std::ops::ControlFlow;
use storage::{Durability, Engine, MemDisk, WriteBatch, mvcc};
use txn::{Txn, TxnScan};

/// The second scan makes a hot span, and the third reads it.
const SCANS: usize = 3;

fn span() -> Span {
    Span::new(key(1), key(9))
}

/// Leaves 0 in rows 1 and 2, and a snapshot of that.
async fn make_history(script: &Script) -> Txn {
    for _ in 0..3 {
        script.write_all(1..3, 0).await;
    }
    script.snapshot().await
}

async fn expect_rows(txn: &mut Txn, expected: [i64; 2]) -> Verdict {
    for _ in 0..SCANS {
        let rows = txn.scan(TxnScan::forward(span())).await.expect("a scan").rows;
        let found: Vec<i64> = rows.iter().map(|(_, value)| parse(value)).collect();
        require(found == expected, format!("a scan finds {found:?}, not {expected:?}"))?;
    }
    Ok(())
}

pub(super) async fn write_after_the_copy(script: Script) -> Verdict {
    let mut older = make_history(&script).await;
    expect_rows(&mut older, [0, 0]).await?;
    script.write(2, 7).await;
    expect_rows(&mut script.snapshot().await, [0, 7]).await?;
    expect_rows(&mut older, [0, 0]).await
}

pub(super) async fn write_before_the_copy(script: Script) -> Verdict {
    let mut older = make_history(&script).await;
    script.write(2, 7).await;
    expect_rows(&mut older, [0, 0]).await?;
    expect_rows(&mut script.snapshot().await, [0, 7]).await
}

/// No hot span serves such a reader, so it meets the dead span that the first scan has left.
pub(super) async fn old_reader_behind_a_dead_span(script: Script) -> Verdict {
    let (mut older, mut delete) = (make_history(&script).await, script.begin(2));
    (1..3).for_each(|row| delete.delete_unconditional(key(row)));
    delete.commit().await.expect("a commit");

    let rows = script.snapshot().await.scan(TxnScan::forward(span())).await.expect("a scan").rows;
    require(rows.is_empty(), "a deleted row is back")?;
    expect_rows(&mut older, [0, 0]).await
}

/// On a store of its own, where the schedule chooses the timestamps.
pub(super) async fn versions_out_of_order(_: Script) -> Verdict {
    let engine = Engine::in_memory(MemDisk::new());
    let write = |row, ts, value: Option<i64>| {
        let mut batch = WriteBatch::new();
        mvcc::put_version(&mut batch, &key(row), Timestamp(ts), value.map(number).as_deref(), None);
        engine.write(batch, Durability::Buffered).expect("a write");
    };
    let scan = |at| {
        let mut found = Vec::new();
        let visited = mvcc::Scan::new(&engine.snapshot(), &span(), Timestamp(at), false).visit(
            &mut |_, value| {
                found.push(parse(value));
                ControlFlow::Continue(())
            },
        );
        visited.map(|_| found).expect("a scan")
    };

    (1..7).for_each(|ts| write(1, ts, Some(0)));
    write(2, 9, None);
    (0..SCANS).for_each(|_| assert_eq!(scan(10), [0]));

    write(1, 12, Some(2));
    write(1, 11, Some(1));
    require(scan(20) == [2], "an older version hides a newer one")?;
    write(2, 8, Some(1));
    require(scan(20) == [2], "a deleted row is back")
}
