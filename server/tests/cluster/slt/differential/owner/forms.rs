//! A statement in other forms that mean the same: a rule that the server has twice shows in one of them.
//!
//! Each form runs on both servers and is rolled back. It counts only if both agree on the statement as the script has it, and
//! PostgreSQL takes the form. So a rewrite may be careless, and a known difference is not told again.

use super::super::pair::{Answer, Pair, Session};
use super::super::script::{Step, normalized, starts_with};
use super::Report;
use super::rewrite::{self, Column};
use super::variant::{Judge, WRITES, names_relations};
use std::collections::HashSet;

/// The checks, one for each form.
pub(super) const CHECKS: [&str; 6] = ["bare", "qualified", "columns", "casts", "from", "trigger"];

const COLUMNS: &str = "
    SELECT relname, attname, pg_catalog.format_type(atttypid, atttypmod)
    FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_class c ON c.oid = attrelid JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
    WHERE nspname = 'public' AND relkind IN ('r', 'p', 'v', 'm') AND attnum > 0 AND attname ~ '^[a-z0-9_]+$' AND relname = ANY ($words)
    ORDER BY pg_catalog.array_position($words, relname), attnum";

/// Calls of those that are keywords have a syntax of their own.
const FUNCTIONS: &str = "
    SELECT proname FROM pg_catalog.pg_proc WHERE proname = ANY ($words) AND $condition
        AND proname NOT IN (SELECT word FROM pg_catalog.pg_get_keywords() WHERE catcode IN ('C', 'R'))";

/// The answers of PostgreSQL and ShardDB to a text, and what the written relation holds afterwards.
struct Outcome {
    answers: (Answer, Answer),
    written: Option<(Answer, Answer)>,
}

pub(super) async fn check(step: &Step, pair: &mut Pair, judge: &mut Judge, report: &mut Report) {
    let &[sql] = step.statements().as_slice() else { return };
    if step.fails || !step.may_repeat() || !names_relations(sql) {
        return;
    }

    let target = rewrite::target(sql).filter(|_| starts_with(sql, &WRITES));
    let Some(first) = attempt(sql, target, pair).await else { return };
    if difference(&first.answers, false).is_some() {
        return;
    }
    let is_write_stable =
        first.written.as_ref().is_some_and(|own| difference(own, false).is_none());
    let is_ordered = step.is_ordered && sql.to_lowercase().contains("order by");

    let forms = forms(sql, &first.answers.0, &mut pair.postgres, judge).await;
    for (check, form) in CHECKS.into_iter().zip(forms).filter(|(_, form)| form != sql) {
        let Some(Outcome { answers, written }) = attempt(&form, target, pair).await else {
            continue;
        };

        // Rows count where the script records them, and the form has kept PostgreSQL's.
        let is_kept =
            step.rows.is_some() && first.answers.0.difference(&answers.0, false).is_none();
        let is_ordered = is_ordered && ["bare", "qualified"].contains(&check);
        let found = difference(&answers, is_ordered)
            .filter(|_| is_kept || answers.1.sqlstate().is_some())
            .or_else(|| difference(&written.filter(|_| is_write_stable)?, false));
        report.add(check, found.map(|found| format!("{found} -- {form:.900}")));
    }
}

fn difference((expected, found): &(Answer, Answer), is_ordered: bool) -> Option<String> {
    normalized(expected).difference(&normalized(found), is_ordered)
}

/// Runs a text and undoes it. `None` if PostgreSQL refuses it.
async fn attempt(sql: &str, target: Option<&str>, pair: &mut Pair) -> Option<Outcome> {
    let undo = pair.begin().await?;
    let expected = pair.postgres.run(sql).await;

    // What PostgreSQL has begun to run may have drawn values of sequences, so ShardDB runs it too.
    let mut outcome = None;
    if !expected.sqlstate().is_some_and(|code| starts_with(code, &["42", "0A", "3F"])) {
        let found = pair.sharddb.run(sql).await;
        if expected.sqlstate().is_none() {
            let mut written = None;
            if let Some(target) = target {
                let digest =
                    format!("SELECT count(*), sum(hashtext(probe::text)) FROM {target} probe");
                written = Some(pair.run(&digest).await);
            }
            outcome = Some(Outcome { answers: (expected, found), written });
        }
    }

    pair.execute(undo).await;
    outcome
}

/// In the order of [`CHECKS`].
async fn forms(
    sql: &str,
    answer: &Answer,
    postgres: &mut Session,
    judge: &mut Judge,
) -> [String; 6] {
    let words =
        format!("pg_catalog.string_to_array('{}', ' ')::pg_catalog.name[]", rewrite::words(sql));
    let columns = postgres.rows(&COLUMNS.replace("$words", &words)).await;
    let columns: Vec<Column> = columns.iter().filter_map(|row| column(row)).collect();
    let built_in = functions(postgres, &words, "oid < 16384").await;
    let no_aggregate =
        "proname NOT IN (SELECT proname FROM pg_catalog.pg_proc WHERE prokind <> 'f')";
    let plain = functions(postgres, &words, no_aggregate).await;

    let qualified = rewrite::catalog_calls(&judge.qualified(sql).await, &built_in);
    [
        rewrite::bare(sql, &judge.keywords),
        rewrite::quoted(&qualified, &judge.keywords),
        rewrite::full_columns(sql, &columns),
        rewrite::with_casts(sql, &columns),
        rewrite::calls_in_from(sql, &plain),
        in_trigger(sql, answer),
    ]
}

fn column(row: &str) -> Option<Column> {
    let mut parts = row.splitn(3, ' ').map(str::to_owned);
    Some(Column { relation: parts.next()?, name: parts.next()?, ty: parts.next()? })
}

async fn functions(postgres: &mut Session, words: &str, condition: &str) -> HashSet<String> {
    let sql = FUNCTIONS.replace("$condition", condition).replace("$words", words);
    postgres.rows(&sql).await.into_iter().collect()
}

/// A trigger runs the statement. The rows of a query come back through a table, which is made from the transition table too.
/// Nothing is temporary: PostgreSQL would refuse to prepare the script's transaction even after the rollback.
fn in_trigger(sql: &str, answer: &Answer) -> String {
    let (body, read) = match answer {
        Answer::Rows(width @ 1.., _) if !starts_with(sql, &WRITES) => {
            let names: Vec<String> = (1..=*width).map(|number| format!("c{number}")).collect();
            let table = format!("CREATE TABLE public.probe_rows ({})", names.join(", "));
            (
                format!("{table} AS SELECT probe.* FROM ({sql}\n) probe, probe_new"),
                "TABLE public.probe_rows",
            )
        }
        Answer::Rows(1.., _) => (format!("EXECUTE $returning${sql}$returning$"), ""),
        _ => (sql.to_owned(), ""),
    };

    format!(
        "CREATE FUNCTION public.probe_trigger() RETURNS trigger LANGUAGE plpgsql AS $probe$ BEGIN {body}\n; RETURN NULL; END $probe$;
         CREATE TABLE public.probe_fired (n int);
         CREATE TRIGGER probe AFTER INSERT ON public.probe_fired REFERENCING NEW TABLE probe_new EXECUTE FUNCTION public.probe_trigger();
         INSERT INTO public.probe_fired VALUES (1); {read}"
    )
}
