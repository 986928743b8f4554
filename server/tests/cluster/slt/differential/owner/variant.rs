//! What differs from the conditions under which a script was recorded, besides the role.

use super::super::pair::{Answer, Pair, Session};
use super::super::script::{Step, starts_with};
use super::rewrite;
use std::collections::HashSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Variant {
    /// Each table has a forced policy, which hides all rows from what the server reads on its own account.
    Policies,
    /// Values are printed in other styles, and the search path is empty.
    Settings,
    /// All names have quotes, and all queries parentheses.
    Spelling,
    /// Each statement is first tried in its other [`super::forms`].
    Forms,
}

/// In these styles a value that is printed and read again may be another: `CST` is also a zone in America.
const STYLES: [&str; 5] = [
    "DateStyle = 'SQL, DMY'",
    "TimeZone = 'Asia/Shanghai'",
    "IntervalStyle = sql_standard",
    "extra_float_digits = -3",
    "bytea_output = escape",
];

/// A table shows its rows unless the setting `probe.statement` has a text that does not name it.
const FORCE_POLICIES: &str = "
    SELECT pg_catalog.format('ALTER TABLE %1$I.%2$I ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY probe ON %1$I.%2$I '
        'USING (coalesce(current_setting(''probe.statement'', true), '''') IN ('''', ''all'') '
        'OR strpos(current_setting(''probe.statement'', true), %2$L) > 0) WITH CHECK (true)', nspname, relname)
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND NOT relrowsecurity AND pg_catalog.pg_get_userbyid(relowner) = current_user
        AND c.oid >= 16384 AND NOT EXISTS (SELECT FROM pg_catalog.pg_policy WHERE polrelid = c.oid)
    ORDER BY c.oid";

const RELATIONS: &str = "SELECT relname FROM pg_catalog.pg_class WHERE relnamespace::pg_catalog.regnamespace::pg_catalog.text = 'public'";

const TYPES_AND_FUNCTIONS: &str = "
    SELECT name FROM (
        SELECT typname, typnamespace FROM pg_catalog.pg_type
            WHERE oid >= 16384 AND typrelid NOT IN (SELECT oid FROM pg_catalog.pg_class WHERE relkind <> 'c')
        UNION SELECT proname, pronamespace FROM pg_catalog.pg_proc p
            WHERE oid >= 16384 AND NOT EXISTS (SELECT FROM pg_catalog.pg_proc WHERE proname = p.proname AND oid < 16384)
    ) own (name, schema) WHERE schema::pg_catalog.regnamespace::pg_catalog.text = 'public'";

pub(super) const WRITES: [&str; 4] = ["insert", "update", "delete", "merge"];

/// A session of PostgreSQL that answers questions about a script, and is never in a transaction.
pub(super) struct Judge {
    session: Session,
    pub(super) keywords: HashSet<String>,
    /// The extensions that only a superuser may install there.
    untrusted: Vec<String>,
    /// The relations of `public`, and its types and functions; `None` when they may have changed.
    names: Option<[HashSet<String>; 2]>,
}

impl Judge {
    pub(super) async fn new(mut session: Session) -> Judge {
        let keywords = session.rows("SELECT word FROM pg_get_keywords()").await;
        let untrusted = "SELECT name FROM pg_available_extension_versions WHERE NOT trusted";
        let untrusted = session.rows(untrusted).await;
        Judge { session, keywords: keywords.into_iter().collect(), untrusted, names: None }
    }

    /// ShardDB trusts such an extension, as the manual says.
    pub(super) fn installs_untrusted(&self, sql: &str) -> bool {
        let text = sql.to_lowercase();
        let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        text.contains("create extension")
            && words.any(|word| self.untrusted.iter().any(|name| name == word))
    }

    pub(super) fn follow(&mut self, step: &Step) {
        if step.runs(&["create", "alter", "drop", "commit", "do"]) {
            self.names = None;
        }
    }

    /// All of a text is parsed before its first statement runs, and fails.
    async fn parses(&mut self, sql: &str) -> bool {
        self.session.run(&format!("SELECT 1 / 0; {sql}")).await.sqlstate() == Some("22012")
    }

    async fn respelled(&mut self, sql: &str) -> String {
        let both = rewrite::quoted(&rewrite::parenthesized(sql), &self.keywords);
        for candidate in [both, rewrite::quoted(sql, &self.keywords)] {
            if self.parses(&candidate).await {
                return candidate;
            }
        }
        sql.to_owned()
    }

    pub(super) async fn qualified(&mut self, sql: &str) -> String {
        let [relations, others] = match self.names.take() {
            Some(names) => names,
            None => [
                self.session.rows(RELATIONS).await.into_iter().collect(),
                self.session.rows(TYPES_AND_FUNCTIONS).await.into_iter().collect(),
            ],
        };
        let qualified = rewrite::qualified(sql, &relations, &others);
        self.names = Some([relations, others]);
        qualified
    }
}

impl Variant {
    pub(super) const ALL: [Variant; 4] =
        [Variant::Policies, Variant::Settings, Variant::Spelling, Variant::Forms];

    pub(super) fn name(self) -> &'static str {
        match self {
            Variant::Policies => "policies",
            Variant::Settings => "settings",
            Variant::Spelling => "spelling",
            Variant::Forms => "forms",
        }
    }

    /// What all sessions begin with.
    pub(super) fn settings(self) -> &'static [&'static str] {
        if self == Variant::Settings { &STYLES } else { &[] }
    }

    /// The text to run for a step.
    pub(super) async fn text(self, step: &Step, pair: &mut Pair, judge: &mut Judge) -> String {
        if self == Variant::Policies {
            pair.run(&format!("SET probe.statement = $probe${}$probe$", shown_to(step))).await;
        }
        if self == Variant::Spelling { judge.respelled(&step.sql).await } else { step.sql.clone() }
    }

    /// A text to try first. It leaves nothing behind if it fails.
    pub(super) async fn trial(
        self,
        step: &Step,
        pair: &mut Pair,
        judge: &mut Judge,
    ) -> Option<String> {
        match self == Variant::Settings && takes_empty_path(step, pair).await {
            true => {
                Some(format!("SET LOCAL search_path = ''; {}", judge.qualified(&step.sql).await))
            }
            false => None,
        }
    }
}

/// Gives a policy to the tables that a step has made. Answers the statements, with their answers.
pub(super) async fn force_policies(
    step: &Step,
    pair: &mut Pair,
) -> Vec<(String, (Answer, Answer))> {
    let mut forced = Vec::new();
    if step.runs(&["create"])
        && step.sql.to_lowercase().contains("table")
        && let Answer::Rows(_, statements) = pair.postgres.run(FORCE_POLICIES).await
    {
        for sql in statements {
            let answers = pair.run(&sql).await;
            forced.push((sql, answers));
        }
    }
    forced
}

/// The value of `probe.statement`. A query sees all rows, and a write those of the tables that it names: a foreign
/// key has to find the others all the same. So has all that validates or builds something.
fn shown_to(step: &Step) -> String {
    const CHECKING: [&str; 9] = [
        "alter",
        "create table",
        "create index",
        "create unique",
        "reindex",
        "cluster",
        "truncate",
        "commit",
        "set constraints",
    ];

    let (statements, text) = (step.statements(), step.sql.to_lowercase());
    let all_are = |kinds: &[&str]| statements.iter().all(|sql| starts_with(sql, kinds));
    if all_are(&CHECKING) && !text.contains("select") {
        "-".to_owned()
    } else if all_are(&WRITES) {
        text
    } else {
        "all".to_owned()
    }
}

/// Whether a step is a transaction of its own that names relations.
async fn takes_empty_path(step: &Step, pair: &mut Pair) -> bool {
    step.statements().into_iter().all(names_relations)
        && step.may_repeat()
        && pair.postgres.run("SAVEPOINT probe; RELEASE probe").await.sqlstate() == Some("25P01")
}

pub(super) fn names_relations(sql: &str) -> bool {
    const OTHERS: [&str; 8] = [
        "select",
        "with",
        "alter table",
        "create table",
        "create view",
        "create index",
        "create unique",
        "truncate",
    ];

    starts_with(sql, &WRITES) || starts_with(sql, &OTHERS)
}
