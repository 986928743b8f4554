//! The locale of a new cluster, and the letters that `citext` and trigram indexes know before and after an upgrade.

use crate::common::{Cluster, rows, value};
use crate::past::{failure, run};
use crate::upgrade::wait_for_version;
use tokio_postgres::Client;

const SETUP: &str = "
    CREATE EXTENSION citext; CREATE EXTENSION pg_trgm;
    CREATE TABLE towns (name citext PRIMARY KEY); INSERT INTO towns VALUES ('Évry'), ('Київ');
    CREATE TABLE visits (town citext REFERENCES towns); CREATE INDEX ON visits (town); INSERT INTO visits VALUES ('Évry');
    CREATE TABLE words AS SELECT translate(left(md5(g::text), 9), '0123456789abcdef', 'абВГΣςσİıiéÉaB -') w FROM generate_series(1, 2000) g;
    CREATE TABLE unindexed AS TABLE words;
    CREATE INDEX by_trigrams ON words USING gin (w gin_trgm_ops); ANALYZE words";

pub(crate) const OUTDATED: &str =
    "SELECT object_name || ' ' || problem FROM sharddb.check() ORDER BY 1";
pub(crate) const EVRY: &str =
    "SELECT count(*) FROM towns JOIN visits ON town = name WHERE name = 'évry'";

/// Whether a Cyrillic search uses the index, which must not change any answer.
pub(crate) async fn searches_by_index(client: &Client) -> bool {
    let texts = ["абв", "ВГа", "σσσ", "aéb", "ıiİ", "éi ", "б-а", "aba"];
    for test in ["ILIKE '%#%'", "LIKE '%#%'", "ILIKE '#%'", "~* '#$'", "% '#аб'", "%> '#'"] {
        for test in texts.map(|text| test.replace('#', text)) {
            let count = |table| format!("(SELECT count(*) FROM {table} WHERE w {test})");
            let same = format!("SELECT {} = {}", count("words"), count("unindexed"));
            assert_eq!(value(client, &same).await, "t", "{test}");
        }
    }
    let plan = rows(client, "EXPLAIN SELECT * FROM words WHERE w ILIKE '%абвг%'").await;
    plan.concat().concat().contains("by_trigrams")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_takes_its_locale() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_LOCALE", "en_US.UTF-8")]);
    run(&cluster.client(0).await, "CREATE DATABASE plain").await;
    cluster.roll(0, &[]).await;

    let client = cluster.client(0).await;
    assert_eq!(
        rows(&client, "SELECT DISTINCT datcollate FROM pg_database").await,
        [["en_US.UTF-8"]]
    );
    let sorted = "SELECT string_agg(n, ' ' ORDER BY n) FROM unnest('{Zoe,apple,Émile}'::text[]) n";
    assert_eq!(value(&client, sorted).await, "apple Émile Zoe");

    run(&client, SETUP).await;
    assert_eq!(value(&client, EVRY).await, "1");
    assert_eq!(failure(&client, "INSERT INTO towns VALUES ('київ')").await, "23505");
    assert!(searches_by_index(&client).await);
    assert!(rows(&client, OUTDATED).await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_default_locale_knows_all_letters() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, SETUP).await;
    assert_eq!(value(&client, EVRY).await, "1");
    assert_eq!(failure(&client, "INSERT INTO towns VALUES ('київ')").await, "23505");
    assert_eq!(value(&client, "SELECT similarity('Иван', 'иван')").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_keeps_the_locale_c_and_the_check_names_keys_that_differ_in_case() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_LOCALE", "C")]);
    cluster.client(0).await;
    cluster.roll(0, &[]).await;

    let client = cluster.client(0).await;
    let tables = "CREATE EXTENSION citext; CREATE DOMAIN login AS citext;
        CREATE TABLE users (tenant int, name login, UNIQUE (tenant, name));
        INSERT INTO users VALUES (1, 'müller'), (1, 'MÜLLER'), (2, 'Müller'), (NULL, 'é'), (NULL, 'É');
        CREATE TABLE parted (name citext PRIMARY KEY) PARTITION BY LIST (name);
        CREATE TABLE small PARTITION OF parted FOR VALUES IN ('ж'); CREATE TABLE rest PARTITION OF parted DEFAULT;
        INSERT INTO parted VALUES ('ж'), ('Ж'), ('я')";
    run(&client, tables).await;

    let found =
        "SELECT concat_ws(' ', object_name, problem, detail) FROM sharddb.check() ORDER BY 1";
    assert_eq!(
        rows(&client, found).await.concat(),
        [
            "parted_pkey case_variant_key key (name)=(Ж)",
            "parted_pkey case_variant_key key (name)=(ж)",
            "users_tenant_name_key case_variant_key key (tenant, name)=(1, MÜLLER)",
            "users_tenant_name_key case_variant_key key (tenant, name)=(1, müller)",
        ]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_keeps_the_case_mapping_and_the_stems_that_its_rows_rest_on() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", "9")]);
    let setup = "CREATE TABLE names (name text COLLATE \"C\"); CREATE UNIQUE INDEX ON names (lower(name)); INSERT INTO names VALUES ('É');
        CREATE TABLE texts AS SELECT to_tsvector('french', 'mosaïque') v";
    run(&cluster.client(0).await, setup).await;

    cluster.roll(0, &[]).await;
    crate::common::succeeds(&["cluster", "--join", &cluster.rpc_address(0), "upgrade"]);
    wait_for_version(&cluster, base::Version::LATEST.0).await;
    let client = cluster.client(0).await;
    let rules = "SELECT lower('É' COLLATE \"C\") || ts_lexize('french_stem', 'mosaïque')::text";
    assert_eq!(value(&client, rules).await, "é{mosaïqu}");
    assert_eq!(failure(&client, "INSERT INTO names VALUES ('é')").await, "23505");

    run(&client, "CREATE DATABASE later").await;
    let url = format!("{}later", cluster.url(0).trim_end_matches("postgres"));
    let later = crate::common::connect_to(&url).await.expect("connects");
    assert_eq!(value(&later, rules).await, "É{mosa}");

    let refresh = "ALTER DATABASE postgres REFRESH COLLATION VERSION";
    for obstacle in ["DROP TABLE texts", "DROP INDEX names_lower_idx"] {
        assert_eq!(failure(&client, refresh).await, "0A000");
        run(&client, obstacle).await;
    }
    run(&client, refresh).await;
    assert_eq!(value(&client, rules).await, "É{mosa}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_with_the_locale_c_maps_only_ascii_letters() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    let connect = async |name: &str| {
        let url = format!("{}{name}", cluster.url(0).trim_end_matches("postgres"));
        crate::common::connect_to(&url).await.expect("connects")
    };

    // The answers are PostgreSQL's.
    let (ascii, all) = ("Éa false", "éa true");
    for (name, options, expected) in [
        ("c", "TEMPLATE template0 LOCALE 'C'", ascii),
        ("posix", "TEMPLATE template0 LOCALE 'POSIX'", ascii),
        ("ctype", "TEMPLATE template0 LC_CTYPE 'C'", ascii),
        ("both_parts", "TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'", ascii),
        ("order_alone", "TEMPLATE template0 LC_COLLATE 'C'", all),
        ("usual", "", all),
    ] {
        run(&client, &format!("CREATE DATABASE {name} {options}")).await;
        let rules = "SELECT lower('ÉA') || ' ' || ('É' ILIKE 'é')";
        assert_eq!(value(&connect(name).await, rules).await, expected, "{name}");
    }

    let c = connect("c").await;
    run(&c, r"CREATE DOMAIN small AS text CHECK (VALUE = lower(VALUE)); CREATE DOMAIN word AS text CHECK (VALUE ~ '^\w+$');
        CREATE TABLE texts (id int PRIMARY KEY, body text, words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED);
        INSERT INTO texts VALUES (1, 'Über'), (2, 'über'); CREATE INDEX ON texts USING gin (to_tsvector('simple', body));
        INSERT INTO texts VALUES (3, 'ÜBER'); UPDATE texts SET body = body || ' all'").await;
    assert_eq!(failure(&c, "SELECT 'é'::word").await, "23514");
    for (query, expected) in [
        ("'Émile'::small", "Émile"),
        ("to_tsvector('english', 'ÉCOLE Über a—b')", "'a—b':3 'École':1 'Über':2"),
        ("ts_lexize('simple', 'ÉA')", "{Éa}"),
        ("count(*) FROM ts_parse('default', 'a—b')", "1"),
        (
            "array_agg(id ORDER BY id) FROM texts WHERE words @@ plainto_tsquery('english', 'Über')",
            "{1,3}",
        ),
        (
            "array_agg(id ORDER BY id) FROM texts WHERE to_tsvector('simple', body) @@ 'Über'",
            "{1,3}",
        ),
        ("count(*) FROM texts WHERE strpos(to_tsvector('german', body)::text, 'Ü') > 0", "2"),
        (r"regexp_matches('Émile', '\w+')", "{mile}"),
        (r"count(*) FROM regexp_split_to_table('aéb', '\W')", "2"),
        (r"texticlike('É', 'é') OR texticregexeq('É', 'é') OR textregexeq('é', '\w')", "f"),
        (
            r#"count(*) FROM texts WHERE to_jsonb(body) @? '$ ? (@ like_regex "über" flag "i")'"#,
            "1",
        ),
        (r#"jsonb_path_query('["é", "e"]', '$[*] ? (@ like_regex "\\w")')"#, r#""e""#),
        (
            r#"jsonb_path_match('"É"', p) FROM (VALUES ('$ like_regex "é" flag "i"'::jsonpath), (NULL)) v (p) LIMIT 1"#,
            "f",
        ),
        (r#"JSON_EXISTS('"É"'::jsonb, '$ ? (@ like_regex "é" flag "i")')"#, "f"),
        (
            r#"count(*) FROM JSON_TABLE('["é", "e"]'::jsonb, '$[*] ? (@ like_regex "\\w")' COLUMNS (n FOR ORDINALITY))"#,
            "1",
        ),
        (r#"jsonb_path_match('"É"', '$ like_regex "É" flag "i"')"#, "t"),
    ] {
        assert_eq!(value(&c, &format!("SELECT {query}")).await, expected, "{query}");
    }
    assert_eq!(value(&c, "SELECT count(*) FROM sharddb.check()").await, "0");

    // The entries of a copied index would no longer match their rows.
    run(&connect("usual").await, "CREATE TABLE t (name text); CREATE INDEX ON t (lower(name))")
        .await;
    assert_eq!(failure(&client, "CREATE DATABASE copy TEMPLATE usual LOCALE 'C'").await, "22023");
}
