//! Runs one script as the owner of its database, and then its dump.

use super::super::pair::{Answer, Pair, Session};
use super::super::schema::Databases;
use super::super::script::{Step, dump_places, normalized, would_wait};
use super::variant::{Judge, Variant, force_policies};
use super::{OWNER, Report, forms};
use sqllogictest::Connection;
use std::collections::hash_map::{Entry, HashMap};

const REFUSED: Option<&str> = Some("42501");

/// The SQLSTATEs for a schema, relation, type, function or operator that is not found.
const NOT_FOUND: [&str; 4] = ["3F000", "42P01", "42704", "42883"];

/// The sessions in one database of each server.
pub(super) struct Run<'a> {
    variant: Variant,
    databases: &'a Databases,
    /// Of superusers.
    admin: &'a mut Pair,
    judge: Judge,
    sessions: HashMap<Connection, Pair>,
    /// The check that answers are reported under.
    check: &'static str,
    report: &'a mut Report,
}

/// The servers no longer hold the same, so further differences would say nothing.
pub(super) struct Diverged;

impl<'a> Run<'a> {
    pub(super) async fn new(
        (variant, check): (Variant, &'static str),
        databases: &'a Databases,
        admin: &'a mut Pair,
        report: &'a mut Report,
    ) -> Run<'a> {
        let of_superuser = databases.urls[0].replacen(OWNER, "postgres", 1);
        let judge = Judge::new(Session::open(of_superuser).await).await;
        Run { variant, databases, admin, judge, sessions: HashMap::new(), check, report }
    }

    /// Answers PostgreSQL's dump from before the script has cleaned up, if one could be taken.
    pub(super) async fn script(mut self, steps: &[Step]) -> Result<Option<String>, Diverged> {
        // One more policy would open what a script's own ones hide.
        let has_policies = steps.iter().any(|step| step.sql.to_lowercase().contains("row level"));
        let forces_policies = self.variant == Variant::Policies && !has_policies;

        let (mut dump, (cleanup, end)) = (None, dump_places(steps));
        for (at, step) in steps.iter().enumerate() {
            self.report.line = step.line;
            if at == cleanup.unwrap_or(end) && !would_wait(self.admin).await {
                dump = self.compare_dumps();
            }
            self.step(step, forces_policies).await?;
        }

        for pair in self.sessions.values_mut() {
            pair.run("ROLLBACK").await;
        }
        if end == steps.len() {
            dump = dump.or(self.compare_dumps());
        }
        Ok(dump)
    }

    /// Loads a dump, which has to give the same in both servers.
    pub(super) async fn dump(mut self, dump: &str) -> Result<(), Diverged> {
        let lines = dump.lines().filter(|line| !line.starts_with("\\restrict "));
        let lines: Vec<_> = lines.filter(|line| !line.starts_with("\\unrestrict ")).collect();
        let (script, mut pair) = (lines.join("\n"), Pair::open(self.databases.urls.clone()).await);

        for sql in grammar::split(&script).expect("statements") {
            // With `row_security = off`, a policy would be an error and could hide nothing.
            let sql =
                if sql == "SET row_security = off" { "SET probe.statement = '-'" } else { sql };
            let mut both = Both { admin: self.admin, pair: &mut pair, check: self.check };
            both.run(&Step::statement(sql), sql, &self.judge, self.report).await?;
        }
        self.compare_dumps();
        Ok(())
    }

    fn compare_dumps(&mut self) -> Option<String> {
        // The other forms are rolled back, so they leave nothing to dump.
        if self.variant == Variant::Forms {
            return None;
        }

        let mut options = vec!["--enable-row-security", "--rows-per-insert=1000"];
        options.extend((self.variant == Variant::Spelling).then_some("--quote-all-identifiers"));
        self.databases.compare_dumps(&options, self.report)
    }

    async fn step(&mut self, step: &Step, forces_policies: bool) -> Result<(), Diverged> {
        let pair = match self.sessions.entry(step.connection.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Pair::open(self.databases.urls.clone()).await),
        };
        if step.is_own {
            // PostgreSQL does not run it, so neither a policy nor a privilege may change what it does.
            if self.variant == Variant::Policies {
                pair.run("SET probe.statement = 'all'").await;
            }
            if pair.sharddb.run(&step.sql).await.sqlstate() == REFUSED && !step.fails {
                self.admin.execute(&format!("ALTER ROLE {OWNER} SUPERUSER")).await;
                pair.sharddb.run(&step.sql).await;
                self.admin.execute(&format!("ALTER ROLE {OWNER} NOSUPERUSER")).await;
            }
            return Ok(());
        }

        if self.variant == Variant::Forms {
            forms::check(step, pair, &mut self.judge, self.report).await;
        }

        // A name that has remained without its schema tells of the rewriting alone. ShardDB may find it, and is rolled
        // back all the same: both have then drawn the same values of sequences.
        let mut is_done = false;
        if let Some(sql) = self.variant.trial(step, pair, &mut self.judge).await
            && !self.judge.installs_untrusted(&sql)
        {
            let expected = pair.postgres.run(&sql).await;
            if expected.sqlstate().is_some_and(|code| NOT_FOUND.contains(&code)) {
                pair.sharddb.run(&format!("{sql}\n; SELECT 1 / 0")).await;
            } else {
                is_done = expected.sqlstate().is_none();
                compare(
                    "empty path",
                    step,
                    &sql,
                    &(expected, pair.sharddb.run(&sql).await),
                    self.report,
                )?;
            }
        }

        if !is_done {
            let sql = self.variant.text(step, pair, &mut self.judge).await;
            if sql != step.sql {
                self.report.add("respelled", None);
            }
            let mut both = Both { admin: self.admin, pair, check: self.check };
            both.run(step, &sql, &self.judge, self.report).await?;
        }

        self.judge.follow(step);
        if forces_policies {
            for (sql, answers) in force_policies(step, pair).await {
                compare("policy", &Step::statement(&sql), &sql, &answers, self.report)?;
            }
        }
        Ok(())
    }
}

/// The owner's sessions in both servers.
struct Both<'a> {
    admin: &'a mut Pair,
    pair: &'a mut Pair,
    check: &'static str,
}

impl Both<'_> {
    /// What both refuse to the owner runs again with all rights, so that the script can go on.
    async fn run(
        &mut self,
        step: &Step,
        sql: &str,
        judge: &Judge,
        report: &mut Report,
    ) -> Result<(), Diverged> {
        if !judge.installs_untrusted(sql) {
            let answers = self.pair.run(sql).await;
            compare(self.check, step, sql, &answers, report)?;

            // For SET SESSION AUTHORIZATION, PostgreSQL 15 asks what the role was when it logged in.
            let is_hopeless = sql.to_lowercase().contains("session authorization");
            if answers.0.sqlstate() != REFUSED || step.fails || is_hopeless {
                return Ok(());
            }
        }

        self.admin.execute(&format!("ALTER ROLE {OWNER} SUPERUSER")).await;
        let answers = self.pair.run(sql).await;
        self.admin.execute(&format!("ALTER ROLE {OWNER} NOSUPERUSER")).await;
        compare(self.check, step, sql, &answers, report)
    }
}

fn compare(
    check: &str,
    step: &Step,
    sql: &str,
    (expected, found): &(Answer, Answer),
    report: &mut Report,
) -> Result<(), Diverged> {
    // A script records rows only where they do not vary, and without ORDER BY their order depends on the plan.
    let is_ordered = step.is_ordered && sql.to_lowercase().contains("order by");
    let is_compared = step.rows.is_some() || expected.sqlstate() != found.sqlstate();
    let difference = normalized(expected).difference(&normalized(found), is_ordered);

    // An internal error of PostgreSQL specifies nothing.
    let difference = difference.filter(|_| is_compared && expected.sqlstate() != Some("XX000"));
    let note = if step.fails { " (the script expects an error)" } else { "" };
    report.add(check, difference.map(|difference| format!("{difference}{note} -- {sql:.600}")));

    let is_query = step.statements().iter().all(|sql| super::starts_with(sql, &["select", "show"]));
    match expected.sqlstate().is_some() == found.sqlstate().is_some() || is_query {
        true => Ok(()),
        false => Err(Diverged),
    }
}
