//! Schedules for interrupts: cancel requests, timeouts, `pg_terminate_backend` and lost clients.
//!
//! A wrong answer needs an interrupt at one particular wait, such as the one between sending a commit and its answer.
//! So each statement runs many times: it is interrupted at its first wait, then at its second, and so on, until it ends
//! before the interrupt comes. After an error it must have no effect, neither at once nor later. Nor may anything that
//! is left of it touch the session's next transaction.

use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use futures::future::{Either, join, select};
use sql::CancelToken;
use std::pin::pin;
use types::{SqlResult, sqlstate};

const SCHEMA: &str = "
    CREATE ROLE tenant;
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE t (id int PRIMARY KEY, v int);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
    CREATE TABLE audit (id int PRIMARY KEY);
    CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO audit VALUES (new.id); RETURN NULL; END $$;
    CREATE CONSTRAINT TRIGGER audit AFTER INSERT ON child DEFERRABLE INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION audit();
    CREATE PROCEDURE add_two() LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO child VALUES (1, 1); COMMIT; INSERT INTO child VALUES (2, 1); END $$;
    INSERT INTO parent VALUES (1);
    INSERT INTO t VALUES (1, 0), (200, 0)";

/// The rows that a statement has added, and what it has added to their values.
const ROWS: &str = "SELECT (SELECT count(*) - 2 + sum(v) FROM t) + (SELECT count(*) FROM child)
    + (SELECT count(*) FROM audit)";
const RESET_ROWS: &str = "DELETE FROM t WHERE id NOT IN (1, 200); UPDATE t SET v = 0 WHERE v <> 0;
    DELETE FROM child; DELETE FROM audit";

const BEGIN_CHILD: &str = "BEGIN; INSERT INTO child VALUES (1, 1)";
const PREPARE_CHILD: &str = "BEGIN; INSERT INTO child VALUES (1, 1); PREPARE TRANSACTION 'p'";
const PREPARED: &str = "SELECT count(*) FROM pg_prepared_xacts";

/// Many round trips long: what a failed statement has left behind comes to its end within this time.
const LATER_MILLIS: u64 = 150;

/// A statement, and how to see and undo its effect.
#[derive(Clone, Copy)]
struct Case {
    /// Runs in the same session before it.
    before: &'static str,
    statement: &'static str,
    /// The data of COPY.
    input: &'static str,
    /// A query of one number.
    effect: &'static str,
    /// That number after a success.
    done: i64,
    /// Those that an error may leave. There are several if the statement has several transactions.
    failed: &'static [i64],
    /// Restore the first state, after a success and after an error.
    after_success: &'static str,
    after_error: &'static str,
}

impl Case {
    fn of_rows(statement: &'static str, done: i64) -> Case {
        Case {
            before: "",
            statement,
            input: "",
            effect: ROWS,
            done,
            failed: &[0],
            after_success: RESET_ROWS,
            after_error: "",
        }
    }

    fn of_ddl(statement: &'static str, effect: &'static str, undo: &'static str) -> Case {
        Case { effect, after_success: undo, ..Case::of_rows(statement, 1) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interrupt {
    Cancel,
    Terminate,
    LoseClient,
    /// It comes after a number of milliseconds instead of waits.
    Timeout,
}

impl Interrupt {
    const OF_TOKEN: [Interrupt; 3] =
        [Interrupt::Cancel, Interrupt::Terminate, Interrupt::LoseClient];

    fn send(self, token: &CancelToken) {
        match self {
            Interrupt::Cancel => token.cancel(),
            Interrupt::Terminate => token.terminate(),
            Interrupt::LoseClient => token.lose_client(),
            Interrupt::Timeout => {}
        }
    }

    fn explains(self, result: &SqlResult<()>) -> bool {
        let code = match self {
            Interrupt::Cancel | Interrupt::Timeout => sqlstate::QUERY_CANCELED,
            Interrupt::Terminate => sqlstate::ADMIN_SHUTDOWN,
            Interrupt::LoseClient => sqlstate::CONNECTION_FAILURE,
        };
        result.as_ref().is_err_and(|error| error.code == code)
    }
}

/// The statements run on the proxy, where every request waits. Another node looks at their effects.
struct Bench {
    script: Script,
    observer: Connection,
}

async fn run(session: &mut Connection, text: &str) -> Verdict {
    session.run(text).await.map_err(|error| format!("{text}: {error}"))
}

async fn number(session: &mut Connection, query: &str) -> Result<i64, String> {
    Ok(session.rows(query).await.map_err(|error| format!("{query}: {error}"))?[0][0])
}

impl Bench {
    async fn new(script: Script) -> Bench {
        let mut observer = script.connect(2).await;
        observer.run(SCHEMA).await.expect("the schema");
        observer.run("SELECT sharddb.split_table('t', 100)").await.expect("a split");
        Bench { script, observer }
    }

    async fn session(&mut self) -> Connection {
        let mut session = self.script.connect(PROXY).await;
        session.run("SET sharddb.delegation = off").await.expect("a setting");
        session
    }

    /// Cancels each statement at each of its waits. The first one also meets the `others`, which take the same paths.
    async fn sweep(&mut self, cases: &[Case], mut others: &[Interrupt]) -> Verdict {
        for case in cases {
            for interrupt in [&[Interrupt::Cancel][..], std::mem::take(&mut others)].concat() {
                for moment in 1.. {
                    let has_come = self.round(case, interrupt, moment).await.map_err(|error| {
                        format!("{}, {interrupt:?} at {moment}: {error}", case.statement)
                    })?;
                    if !has_come {
                        require(moment > 1, format!("{} is never interrupted", case.statement))?;
                        break;
                    }
                }
            }
        }
        Ok(())
    }

    /// False if the statement has ended before the interrupt.
    async fn round(
        &mut self,
        case: &Case,
        interrupt: Interrupt,
        moment: u64,
    ) -> Result<bool, String> {
        let mut session = self.session().await;
        run(&mut session, case.before).await?;
        if interrupt == Interrupt::Timeout {
            run(&mut session, &format!("SET statement_timeout = {moment}")).await?;
        }

        let (world, mut waits) = (&self.script.cluster.executor, 0);
        let begun = world.now();
        let at_wait = |token: &CancelToken| {
            waits += 1;
            if waits == moment {
                interrupt.send(token);
            }
        };
        let result = session.run_watched(case.statement, case.input, at_wait).await;
        let has_come = match interrupt {
            Interrupt::Timeout => world.now() - begun >= moment * 1_000_000,
            _ => waits >= moment,
        };
        require(result.is_ok() || has_come && interrupt.explains(&result), format!("{result:?}"))?;

        let at_once = number(&mut self.observer, case.effect).await?;
        if matches!(interrupt, Interrupt::Cancel | Interrupt::Timeout) {
            self.next_transaction(&mut session).await?;
        }
        session.close().await;
        self.script.sleep(LATER_MILLIS).await;
        let later = number(&mut self.observer, case.effect).await?;

        let (allowed, undo) = match result {
            Ok(()) => (&[case.done][..], case.after_success),
            Err(_) => (case.failed, case.after_error),
        };
        require(
            allowed.contains(&at_once) && later == at_once,
            format!("after {result:?} the effect is {at_once}, and later {later}"),
        )?;
        for statement in undo.split(';') {
            run(&mut self.observer, statement).await?;
        }
        Ok(has_come)
    }

    /// It has to keep its role, its settings and its advisory lock.
    async fn next_transaction(&mut self, session: &mut Connection) -> Verdict {
        let begin = "BEGIN; SET LOCAL statement_timeout = 0; SET LOCAL ROLE tenant;
            SET LOCAL app.tenant = 7; SELECT pg_advisory_xact_lock(1)";
        run(session, begin).await?;
        self.script.sleep(LATER_MILLIS).await;

        let own = "SELECT (current_user = 'tenant' AND current_setting('app.tenant') = '7')::int";
        require(number(session, own).await? == 1, "the next transaction has lost its settings")?;
        let rival = number(&mut self.observer, "SELECT pg_try_advisory_xact_lock(1)::int").await?;
        require(rival == 0, "the next transaction has lost its advisory lock")
    }
}

const OTHERS: [Interrupt; 3] = [Interrupt::Terminate, Interrupt::LoseClient, Interrupt::Timeout];

pub(super) async fn lone_writes(script: Script) -> Verdict {
    let spilling = "SET sharddb.transaction_spill_bytes = 1";
    let cases = [
        Case::of_rows("INSERT INTO t VALUES (2, 0)", 1),
        Case::of_rows("UPDATE t SET v = v + 1", 2),
        Case::of_rows("INSERT INTO child VALUES (1, 1)", 2),
        Case { input: "2\t0\n201\t0\n", ..Case::of_rows("COPY t FROM STDIN", 2) },
        Case { before: spilling, ..Case::of_rows("INSERT INTO t VALUES (2, 0), (201, 0)", 2) },
    ];
    Bench::new(script).await.sweep(&cases, &OTHERS).await
}

pub(super) async fn delegated_writes(script: Script) -> Verdict {
    let before = "SET sharddb.delegation = always";
    let cases = [
        Case::of_rows("UPDATE t SET v = v + 1 WHERE id = 1", 1),
        Case::of_rows("INSERT INTO child VALUES (1, 1)", 2),
    ];
    Bench::new(script).await.sweep(&cases.map(|case| Case { before, ..case }), &OTHERS).await
}

pub(super) async fn commits(script: Script) -> Verdict {
    let blocks = [
        BEGIN_CHILD,
        "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(v) FROM t; UPDATE t SET v = 1; NOTIFY c",
        "BEGIN; SET LOCAL sharddb.transaction_spill_bytes = 1; UPDATE t SET v = 1",
    ];
    let cases = blocks.map(|before| Case { before, ..Case::of_rows("COMMIT", 2) });
    Bench::new(script).await.sweep(&cases, &OTHERS).await
}

pub(super) async fn prepared_transactions(script: Script) -> Verdict {
    let prepare = Case::of_ddl("PREPARE TRANSACTION 'p'", PREPARED, "ROLLBACK PREPARED 'p'");
    let end = Case { before: PREPARE_CHILD, after_error: "ROLLBACK PREPARED 'p'", ..prepare };
    let cases = [
        Case { before: BEGIN_CHILD, ..prepare },
        Case { before: "BEGIN; ALTER TABLE t ADD w int", ..prepare },
        Case {
            statement: "COMMIT PREPARED 'p'",
            effect: ROWS,
            done: 2,
            after_success: RESET_ROWS,
            ..end
        },
        Case {
            statement: "ROLLBACK PREPARED 'p'",
            done: 0,
            failed: &[1],
            after_success: "",
            ..end
        },
    ];

    Bench::new(script).await.sweep(&cases, &[Interrupt::Terminate]).await
}

/// An error leaves what the procedure has committed before, as in PostgreSQL, and no more.
pub(super) async fn procedures(script: Script) -> Verdict {
    let block = "DO $$ BEGIN
        UPDATE t SET v = 5; ROLLBACK; UPDATE t SET v = 1; COMMIT; UPDATE t SET v = 2; END $$";
    let cases = ["CALL add_two()", block].map(|text| Case {
        failed: &[0, 2],
        after_error: RESET_ROWS,
        ..Case::of_rows(text, 4)
    });
    Bench::new(script).await.sweep(&cases, &OTHERS).await
}

pub(super) async fn definitions(script: Script) -> Verdict {
    let cases = [
        Case::of_ddl(
            "CREATE TABLE u AS SELECT 1 AS n",
            "SELECT count(*) FROM pg_class WHERE relname = 'u'",
            "DROP TABLE u",
        ),
        Case::of_ddl(
            "ALTER TABLE t ADD w int DEFAULT 1",
            "SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'w'",
            "ALTER TABLE t DROP w",
        ),
        Case::of_ddl(
            "TRUNCATE t",
            "SELECT 1 - count(*) / 2 FROM t",
            "INSERT INTO t VALUES (1, 0), (200, 0)",
        ),
        Case::of_ddl(
            "GRANT SELECT ON t TO tenant",
            "SELECT has_table_privilege('tenant', 't', 'SELECT')::int",
            "REVOKE SELECT ON t FROM tenant",
        ),
    ];

    Bench::new(script).await.sweep(&cases, &[]).await
}

/// An error may leave an invalid index, as in PostgreSQL. It never comes after the last step.
pub(super) async fn concurrent_indexes(script: Script) -> Verdict {
    let drop = "DROP INDEX IF EXISTS i";
    let create = Case::of_ddl(
        "CREATE INDEX CONCURRENTLY i ON t (v)",
        "SELECT count(*) FROM pg_index WHERE indexrelid = to_regclass('i') AND indisvalid",
        drop,
    );
    let remove =
        Case::of_ddl("DROP INDEX CONCURRENTLY i", "SELECT (to_regclass('i') IS NULL)::int", "");
    let cases = [
        Case { after_error: drop, ..create },
        Case { before: "CREATE INDEX i ON t (v)", after_error: drop, ..remove },
    ];
    Bench::new(script).await.sweep(&cases, &[]).await
}

/// Each way to end a transaction hears each interrupt while its deferred check waits for a row.
pub(super) async fn deferred_check_waits(script: Script) -> Verdict {
    let mut bench = Bench::new(script.clone()).await;
    let mut holder = script.connect(1).await;
    let endings = [
        (BEGIN_CHILD, "COMMIT"),
        (BEGIN_CHILD, "PREPARE TRANSACTION 'p'"),
        ("", "INSERT INTO child VALUES (1, 1)"),
        ("", "CALL add_two()"),
    ];
    for (before, statement) in endings {
        for interrupt in Interrupt::OF_TOKEN {
            let mut session = bench.session().await;
            run(&mut holder, "BEGIN; SELECT FROM parent FOR UPDATE").await?;
            run(&mut session, before).await?;

            let token = session.cancel_token();
            let patience = async {
                script.sleep(500).await;
                interrupt.send(&token);
                script.sleep(500).await;
            };
            let is_heard = match select(pin!(session.run(statement)), pin!(patience)).await {
                Either::Left((result, _)) => interrupt.explains(&result),
                Either::Right(_) => false,
            };
            require(is_heard, format!("{statement} does not hear {interrupt:?}"))?;

            run(&mut holder, "COMMIT").await?;
            script.sleep(LATER_MILLIS).await;
            let left = number(&mut bench.observer, &format!("{ROWS} + ({PREPARED})")).await?;
            require(left == 0, format!("{statement} has an effect after {interrupt:?}"))?;
            session.close().await;
        }
    }

    // The timer of the statement has stopped, and that of a procedure has not.
    for (before, statement) in [endings[0], endings[2], endings[3]] {
        let mut session = bench.session().await;
        run(&mut holder, "BEGIN; SELECT FROM parent FOR UPDATE").await?;
        run(&mut session, "SET statement_timeout = 500").await?;
        run(&mut session, before).await?;
        let release = async {
            script.sleep(1_000).await;
            run(&mut holder, "COMMIT").await
        };
        let (result, released) = join(session.run(statement), release).await;
        released?;
        let is_right = match statement.starts_with("CALL") {
            true => Interrupt::Timeout.explains(&result),
            false => result.is_ok(),
        };
        require(is_right, format!("under a timeout, {statement} gives {result:?}"))?;
        run(&mut bench.observer, RESET_ROWS).await?;
    }
    Ok(())
}

/// The leader is slow to answer. The client waits for the outcome, instead of hearing that it is unknown.
pub(super) async fn timeout_meets_a_sent_commit(script: Script) -> Verdict {
    let mut bench = Bench::new(script.clone()).await;
    for delegation in ["off", "always"] {
        let mut session = script.connect(PROXY).await;
        run(&mut session, &format!("SET sharddb.delegation = {delegation}")).await?;
        run(&mut session, "INSERT INTO t VALUES (2, 0)").await?;
        run(&mut session, "SET statement_timeout = 300").await?;

        let trap = script.trap(Step::OnePhase, Moment::Answered);
        let delay = async {
            let _caught = trap.await;
            script.sleep(2_000).await;
        };
        let (result, ()) = join(session.run("INSERT INTO t VALUES (3, 0)"), delay).await;
        let rows = number(&mut bench.observer, ROWS).await?;
        require(result.is_ok() && rows == 2, format!("{result:?}, and {rows} rows"))?;
        run(&mut bench.observer, RESET_ROWS).await?;
    }
    Ok(())
}

pub(super) async fn two_sessions_end_a_prepared_transaction(script: Script) -> Verdict {
    let mut bench = Bench::new(script.clone()).await;
    let (mut first, mut second) = (bench.session().await, script.connect(3).await);
    let (commit, rollback) = ("COMMIT PREPARED 'p'", "ROLLBACK PREPARED 'p'");
    for (one, other) in [(commit, commit), (rollback, rollback), (commit, rollback)].repeat(4) {
        run(&mut first, PREPARE_CHILD).await?;
        let results = join(first.run(one), second.run(other)).await;
        let (winner, error) = match &results {
            (Ok(()), Err(error)) => (one, error),
            (Err(error), Ok(())) => (other, error),
            _ => return Err(format!("{one} beside {other}: {results:?}")),
        };

        let rows = number(&mut bench.observer, ROWS).await?;
        require(
            error.code == sqlstate::UNDEFINED_OBJECT && (rows == 2) == (winner == commit),
            format!("{one} beside {other}: {results:?}, and {rows} rows"),
        )?;
        run(&mut bench.observer, RESET_ROWS).await?;
    }
    Ok(())
}
