//! Clients that their address does not let in prove that they know the password of their role.

use crate::common::{Cluster, connect_to, eventually, value};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_knows_the_password_is_let_in() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let roles = "CREATE ROLE ann LOGIN PASSWORD 'open sesame';
                 CREATE ROLE bob LOGIN;
                 CREATE ROLE old LOGIN PASSWORD 'open sesame' VALID UNTIL '2001-01-01';
                 CREATE ROLE group_of_all PASSWORD 'open sesame'";
    client.batch_execute(roles).await.expect("roles");
    let kept = value(&client, "SELECT rolpassword FROM pg_authid WHERE rolname = 'ann'").await;
    assert!(kept.starts_with("SCRAM-SHA-256$4096:"), "{kept}");

    cluster.kill(0);
    let asking = [("SHARDDB_SQL_TRUST", "none"), ("SHARDDB_SQL_AUTH", "scram")];
    cluster.restart_with(0, &asking);
    let url = |user: &str, password: &str| {
        let port = cluster.nodes[0].sql;
        format!(
            "host=127.0.0.1 port={port} user={user} password='{password}' dbname=postgres \
             connect_timeout=2"
        )
    };
    eventually("ann is let in", async || {
        let Ok(client) = connect_to(&url("ann", "open sesame")).await else { return false };
        value(&client, "SELECT current_user").await == "ann"
    })
    .await;

    // Nothing tells a wrong password from a role that has none, or that there is not.
    for (user, password) in
        [("ann", "Open sesame"), ("bob", ""), ("old", "open sesame"), ("nobody", "open sesame")]
    {
        let error = connect_to(&url(user, password)).await.expect_err("an error");
        let error = error.as_db_error().unwrap_or_else(|| panic!("{user}: {error}"));
        assert_eq!(error.code().code(), "28P01");
        let message = format!("password authentication failed for user \"{user}\"");
        assert_eq!(error.message(), message);
    }
    let error = connect_to(&url("group_of_all", "open sesame")).await.expect_err("an error");
    let error = error.as_db_error().expect("an answer");
    assert_eq!(error.message(), "role \"group_of_all\" is not permitted to log in");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn options_of_a_connection_need_the_rights_of_set() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.batch_execute("CREATE ROLE ann LOGIN").await.expect("a role");
    let connect = async |user: &str, setting: &str| {
        let port = cluster.nodes[0].sql;
        let url = format!(
            "host=127.0.0.1 port={port} user={user} dbname=postgres connect_timeout=2 \
             options='-c {setting}'"
        );
        connect_to(&url).await
    };

    let replica = "session_replication_role=replica";
    let client = connect("postgres", replica).await.expect("a superuser may");
    assert_eq!(value(&client, "SHOW session_replication_role").await, "replica");
    let client = connect("ann", "work_mem=1MB").await.expect("every role may");
    assert_eq!(value(&client, "SHOW work_mem").await, "1MB");
    let error = connect("ann", replica).await.expect_err("an error");
    assert_eq!(error.as_db_error().expect("an answer").code().code(), "42501");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_lets_nobody_in() {
    let mut cluster = Cluster::start(3).await;
    let port = cluster.nodes[0].sql;
    let url = format!("host=127.0.0.1 port={port} user=postgres dbname=postgres");
    connect_to(&url).await.expect("a session");

    cluster.kill(1);
    cluster.kill(2);
    eventually("the login is refused", async || {
        connect_to(&url)
            .await
            .is_err_and(|error| error.code().is_some_and(|code| code.code() == "57P03"))
    })
    .await;
}
