//! Each place of an expression, with each kind of right that a role may lack. PostgreSQL judges as whom the expression runs,
//! what it may read and call, and which rows a constraint is checked against.
//!
//! `testdata/rights` has the schema, the rights and the places. Its statements meet each kind of table with each guard.
//! `CASES` keeps the rights whose paragraph contains a text, or with `unreached` the places of that file.

use super::generated::{Part, compare, paragraphs, prepare, report, run};
use super::servers::{Difference, Servers};
use crate::manual::classes::{Excuse, Outcome};

/// The sample has one in so many cases. It is prime, so that all places, rights and roles have their turn.
const SAMPLE_STRIDE: usize = 29;

const EXCEPT: &str = "\\except ";

/// Who owns the objects of a place, and who acts on them. Only `app` lacks rights.
const ROLES: [(&str, &str); 3] = [("app", "app"), ("app", "chief"), ("chief", "app")];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_on_one_node() {
    compare(1, (0, SAMPLE_STRIDE), differences).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make rights"]
async fn all_on_three_nodes() {
    compare(3, testkit::part(), differences).await;
}

fn differences(servers: &mut Servers, (offset, stride): Part) -> Vec<String> {
    paragraphs("rights/schema.sql").concat().iter().for_each(|sql| prepare(servers, sql));

    let (places, rights) = (paragraphs("rights/places.sql"), paragraphs("rights/rights.sql"));
    let unreached = paragraphs("rights/unreached.sql");
    let of_queries = [rights.clone(), paragraphs("rights/stable_rights.sql")].concat();

    let wanted = std::env::var("CASES").unwrap_or_default();
    let is_wanted = |(_, right): &(_, &Vec<String>)| right.concat().contains(&wanted);
    let reached = places.iter().flat_map(|place| rights.iter().map(move |right| (place, right)));
    let others = unreached.iter().flat_map(|place| of_queries.iter().map(move |own| (place, own)));
    let others = others.filter(|pair| wanted == "unreached" || is_wanted(pair));
    let cases = reached.filter(is_wanted).chain(others);
    let cases = cases.flat_map(|(place, right)| ROLES.map(|roles| Case::new(place, right, roles)));

    let (mut reports, mut count, mut refused) = (Vec::new(), 0, 0);
    for case in cases.skip(offset).step_by(stride) {
        let script: Vec<_> = case.preparation.iter().chain(&case.action).collect();
        let answers: Vec<_> = script.iter().map(|sql| run(servers, sql)).collect();
        for (sql, both) in case.preparation.iter().zip(&answers) {
            assert_eq!(both.postgres.error, None, "{sql}");
        }

        let is_refused =
            |both: &Difference| both.postgres.error.as_ref().is_some_and(|own| own.0 == "42501");
        (count, refused) = (count + 1, refused + usize::from(answers.iter().any(is_refused)));

        // A preparation only has to succeed.
        let mut judged = answers
            .iter()
            .enumerate()
            .filter(|(at, both)| *at >= case.preparation.len() || both.sharddb.error.is_some());
        if let Some((last, both)) = judged.find(|(_, both)| both.kind(&[]).is_some())
            && !case.excuses.iter().any(|excuse| excuse.covers(both.outcome()))
        {
            let script: Vec<_> = script[..=last].iter().map(|sql| format!("{sql};")).collect();
            reports.extend(report(&script, both));
        }
        prepare(servers, "RESET row_security; SET search_path = ''; DROP SCHEMA work CASCADE");
    }

    println!("{count} cases, of which PostgreSQL refuses {refused}");
    assert!(0 < refused && refused < count, "the rights make no difference");
    reports.extend(guarded_differences(servers, (offset, stride)));
    reports
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_meet_all_guards() {
    compare(1, (0, 1), |servers, part| {
        prepare(servers, "CREATE ROLE app");
        guarded_differences(servers, part)
    })
    .await;
}

/// Each statement on each kind of table, under each guard.
fn guarded_differences(servers: &mut Servers, (offset, stride): Part) -> Vec<String> {
    let (tables, guards) = (paragraphs("rights/tables.sql"), paragraphs("rights/guards.sql"));
    let (readers, statements) =
        (paragraphs("rights/readers.sql").concat(), paragraphs("rights/statements.sql").concat());
    let pairs = tables.iter().flat_map(|table| guards.iter().map(move |guard| (table, guard)));
    prepare(servers, "CREATE ROLE other; SET search_path = work");

    let mut reports = Vec::new();
    for (table, guard) in pairs.skip(offset).step_by(stride) {
        prepare(servers, "CREATE SCHEMA work; GRANT USAGE ON SCHEMA work TO PUBLIC");
        table.iter().chain(&readers).chain(guard).for_each(|sql| prepare(servers, sql));
        if guard.iter().any(|sql| sql.contains("POLICY")) {
            prepare(servers, "ALTER TABLE t ENABLE ROW LEVEL SECURITY");
        }

        for statement in &statements {
            prepare(servers, "BEGIN; SET LOCAL ROLE app");
            let script = [&table[..], &guard[..], std::slice::from_ref(statement)].concat();
            let mut steps = statement.split("; ").chain(["RESET ROLE", "TABLE t"]);
            reports.extend(steps.find_map(|sql| report(&script, &run(servers, sql))));
            prepare(servers, "ROLLBACK");
        }
        prepare(servers, "DROP SCHEMA work CASCADE");
    }
    reports
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_and_undo_meet_all_guards() {
    compare(1, (0, 1), history_differences).await;
}

/// PostgreSQL lacks the functions, so it judges statements that need the same rights.
fn history_differences(servers: &mut Servers, _: Part) -> Vec<String> {
    let (tables, readers) = (paragraphs("rights/tables.sql"), paragraphs("rights/readers.sql"));
    let mut guards = paragraphs("rights/guards.sql");
    guards.push(Vec::new());
    guards.extend(
        ["INSERT", "UPDATE", "DELETE"].map(|own| vec![format!("REVOKE {own} ON t FROM app")]),
    );
    prepare(servers, "CREATE ROLE app; CREATE ROLE other; SET search_path = work");
    servers.sharddb.run(crate::past::KEEP).expect("ShardDB answers");

    let (mut reports, mut undone) = (Vec::new(), 0);
    for (table, guard) in tables.iter().flat_map(|table| guards.iter().map(move |own| (table, own)))
    {
        prepare(servers, "CREATE SCHEMA work; GRANT USAGE ON SCHEMA work TO PUBLIC");
        [&table[..], &readers.concat(), guard]
            .concat()
            .iter()
            .for_each(|sql| prepare(servers, sql));
        if guard.iter().any(|sql| sql.contains("POLICY")) {
            prepare(servers, "ALTER TABLE t ENABLE ROW LEVEL SECURITY");
        }

        for lines in paragraphs("rights/undone.sql") {
            let [may_read, may_write] = ["TABLE t", &lines[1]].map(|sql| {
                let script =
                    format!("BEGIN; SET LOCAL ROLE app; SET LOCAL row_security = off; {sql}");
                let answer = servers.postgres.run(&script).expect("PostgreSQL answers");
                servers.postgres.run("ROLLBACK").expect("PostgreSQL answers");
                answer.error.is_none()
            });
            let found = history_rights(servers, &lines[0]);
            let may_undo = may_read && may_write;
            if found != [[false; 5], [may_read, may_read, may_read, may_undo, may_undo]] {
                reports.push(format!("{table:?} {guard:?} {lines:?}: {found:?}"));
            }
            undone += usize::from(may_undo);
        }
        prepare(servers, "DROP SCHEMA work CASCADE");
    }
    assert!(undone > 0, "the rights make no difference");
    reports
}

/// Whether `app` reads the table's past, finds a commit, sees its rows, may try its undo and may make it: without `pg_read_history`, and with it.
fn history_rights(servers: &mut Servers, mistake: &str) -> [[bool; 5]; 2] {
    let mut run = |sql: &str| servers.sharddb.run(sql).expect("ShardDB answers");
    assert_eq!(run(mistake).error, None);
    let last = run("SELECT max(commit_id) FROM sharddb.commits(of_table => 't')");
    let id = last.rows[0][0].clone().expect("a commit");

    let calls = [
        "as_of(NULL::t, now()) p WHERE p::text <> ''".to_owned(),
        format!("commits() WHERE commit_id = {id}"),
        format!("changes(NULL::t, of_commit => {id})"),
        format!("undo({id}, dry_run => true)"),
        format!("undo({id})"),
    ];
    let found = ["REVOKE pg_read_history FROM app", "GRANT pg_read_history TO app"].map(|change| {
        assert_eq!(run(change).error, None);
        calls.each_ref().map(|call| {
            run("BEGIN; SET LOCAL ROLE app");
            let answer = run(&format!("SELECT 1 FROM sharddb.{call}"));
            run("ROLLBACK");

            // `as_of` binds a query, which a recursive policy fails before any right is asked for.
            let is_refusal = |code: &str| code == "42501" || code == "42P17" && call == &calls[0];
            assert!(answer.error.as_ref().is_none_or(|(code, _)| is_refusal(code)), "{answer:?}");
            !answer.rows.is_empty()
        })
    });
    assert_eq!(run(&format!("SELECT sharddb.undo({id})")).error, None);
    found
}

/// A place with the expression of a right, for an owner and an actor.
struct Case {
    preparation: Vec<String>,
    action: Vec<String>,
    /// The rows of the manual that may explain its first difference.
    excuses: Vec<Excuse>,
}

impl Case {
    fn new(place: &[String], right: &[String], (owner, actor): (&str, &str)) -> Case {
        let (expression, guards) = right.split_first().expect("a paragraph has lines");
        let excuses = exceptions(place).filter(|(word, _)| right.concat().contains(word));
        let excuses = excuses.map(|(_, quotation)| Excuse::quoting(quotation)).collect();
        let place = place.iter().filter(|line| !line.starts_with(EXCEPT));
        let place: Vec<String> = place.map(|sql| filled(sql, expression)).collect();
        let half = place.iter().position(|line| line == "\\act").expect("a place has two halves");

        // The owner loses the rights only after his objects are there.
        let mut preparation = vec![format!(
            "ALTER ROLE app SUPERUSER; CREATE SCHEMA work AUTHORIZATION app; SET search_path = work; SET ROLE {owner}"
        )];
        preparation.extend_from_slice(&place[..half]);
        preparation.push(
            "RESET ROLE; ALTER ROLE app NOSUPERUSER; GRANT ALL ON ALL TABLES IN SCHEMA work TO app"
                .to_owned(),
        );
        preparation.extend_from_slice(guards);

        let mut action = vec![format!("SET ROLE {actor}")];
        action.extend_from_slice(&place[half + 1..]);
        action.extend(["RESET ROLE", "TABLE t"].map(str::to_owned));
        Case { preparation, action, excuses }
    }
}

/// The word and the quotation of each line `\except word > quotation`.
fn exceptions(place: &[String]) -> impl Iterator<Item = (&str, &str)> {
    let lines = place.iter().filter_map(|line| line.strip_prefix(EXCEPT));
    lines.map(|line| line.split_once(" > ").expect("a word and a quotation"))
}

#[test]
fn no_exception_is_a_wrong_answer() {
    let places = ["rights/places.sql", "rights/unreached.sql"].map(paragraphs).concat();
    for (_, quotation) in exceptions(&places.concat()) {
        assert!(Excuse::quoting(quotation).covers(Outcome::OtherError), "{quotation}");
    }
}

/// Puts the expression over `k` in the place of each `{k}`.
fn filled(sql: &str, expression: &str) -> String {
    let part = |(at, text): (usize, &str)| match at % 2 {
        0 => text.to_owned(),
        _ => expression.replace("$K", text),
    };
    sql.split(['{', '}']).enumerate().map(part).collect()
}
