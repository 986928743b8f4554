//! Rights do not depend on the version that a client chooses.

use super::{in_version, open};
use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::past::{failure, run};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_role_gains_rights_by_the_version_of_its_session() {
    let cluster = Cluster::start(1).await;
    let (old, new) = (cluster.client(0).await, open(&in_version(&cluster.url(0), 18)).await);
    run(&old, "CREATE ROLE wide CREATEROLE; CREATE ROLE other; CREATE ROLE team ROLE other").await;
    run(&new, "CREATE ROLE limited CREATEROLE; GRANT team TO limited WITH ADMIN TRUE; SET ROLE wide; ALTER ROLE other LOGIN; RESET ROLE").await;

    run(&old, "SET ROLE limited; CREATE ROLE child CREATEROLE; GRANT team TO child").await;
    for role in ["limited", "child"] {
        for sql in [
            "ALTER ROLE other PASSWORD 'p'",
            "GRANT pg_read_all_data TO child",
            "CREATE ROLE x CREATEDB",
        ] {
            assert_eq!(failure(&old, &format!("SET ROLE {role}; {sql}")).await, "42501", "{sql}");
        }
    }
    run(&old, "RESET ROLE; ALTER ROLE other NOINHERIT").await;
    assert_eq!(failure(&old, "REVOKE team FROM limited").await, "2BP01");
    let stored = "SELECT grantor, inherit_option, set_option FROM pg_auth_members WHERE member = 'other'::regrole";
    assert_eq!(rows(&new, stored).await, [["10", "f", "t"]]);

    // ALL of version 15 gives no MAINTAIN, but takes it. Who has only that cannot choose the search path.
    run(&old, "CREATE MATERIALIZED VIEW m AS SELECT current_setting('search_path'); GRANT ALL ON m TO other").await;
    let acl = "SELECT relacl FROM pg_class WHERE relname = 'm'";
    assert_eq!(value(&new, acl).await, "{postgres=arwdDxtm/postgres,other=arwdDxt/postgres}");
    run(&new, "GRANT ALL ON m TO other").await;
    run(
        &old,
        "SET ROLE other; REFRESH MATERIALIZED VIEW m; RESET ROLE; REVOKE ALL ON m FROM other",
    )
    .await;
    assert_eq!(value(&old, "TABLE m").await, "pg_catalog, pg_temp");
    assert_eq!(value(&old, acl).await, "{postgres=arwdDxt/postgres}");

    run(&old, "REVOKE SELECT ON sharddb.statements, pg_stats FROM PUBLIC").await;
    for sql in [
        "TABLE sharddb.statements",
        "TABLE pg_stats",
        "SELECT pg_clear_relation_stats('public', 'm')",
    ] {
        assert_eq!(failure(&new, &format!("SET ROLE other; {sql}")).await, "42501", "{sql}");
    }
    assert_eq!(failure(&old, "SET sharddb.readat = '-1s'").await, "42602");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn login_triggers_run_once_on_any_node_and_keep_roles_out() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE TABLE logins (who text); GRANT ALL ON logins TO PUBLIC;
        CREATE FUNCTION hello() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
          INSERT INTO logins VALUES (session_user || ' ' || tg_tag); SET app.greeted = 'yes';
          IF session_user = 'bob' THEN RAISE 'not today'; END IF;
        END $$;
        CREATE EVENT TRIGGER hello ON login EXECUTE FUNCTION hello()").await;

    let url = |role: &str| cluster.url(1).replace("postgres@", &format!("{role}@"));
    let off = "?options=-cevent_triggers%3Doff";
    assert_eq!(value(&open(&url("ann")).await, "SHOW app.greeted").await, "yes");
    for (url, code) in [(url("bob"), "P0001"), (url("bob") + off, "42501")] {
        assert_eq!(
            connect_to(&url).await.expect_err("refused").code().map(|own| own.code()),
            Some(code)
        );
    }
    assert_eq!(rows(&open(&(url("postgres") + off)).await, "TABLE logins").await, [["ann LOGIN"]]);

    let past = open(&(url("postgres") + "?options=-csharddb.read_at%3D-1ms")).await;
    assert_eq!(value(&past, "SHOW sharddb.read_at").await, "-1ms");
    assert_eq!(value(&client, "SELECT count(*) FROM logins").await, "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_password_does_not_undo_a_concurrent_change_of_its_role() {
    let cluster = Cluster::start(1).await;
    let (admin, ann, watcher) =
        (cluster.client(0).await, cluster.client(0).await, cluster.client(0).await);
    run(&admin, "CREATE ROLE ann BYPASSRLS").await;
    run(&ann, "SET ROLE ann").await;

    run(&admin, "BEGIN; ALTER ROLE ann NOBYPASSRLS").await;
    tokio::join!(run(&ann, "ALTER ROLE ann PASSWORD 'new'"), async {
        let waits = "SELECT count(*) > 0 FROM pg_locks WHERE NOT granted";
        eventually("the wait", async || value(&watcher, waits).await == "t").await;
        run(&admin, "COMMIT").await;
    });
    let stored = "SELECT rolbypassrls, rolpassword IS NULL FROM pg_authid WHERE rolname = 'ann'";
    assert_eq!(rows(&admin, stored).await, [["f", "f"]]);
}
