//! One node cannot connect to another, and all other ways are open.

use crate::common::{Cluster, eventually, free_ports, value};
use std::sync::Arc;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// True if this process has the end of a connection on loopback.
fn has_port(pid: u32, port: u16) -> bool {
    let sockets = std::fs::read_to_string("/proc/net/tcp").expect("a list of sockets");
    let own = sockets.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let own = own.filter(|fields| fields[1].ends_with(&format!(":{port:04X}")));
    let names: Vec<String> = own.map(|fields| format!("socket:[{}]", fields[9])).collect();

    let files = std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let mut targets = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    targets.any(|target| names.iter().any(|name| target.as_os_str() == name.as_str()))
}

/// Passes connections on to a port, but for those of the process that is barred.
async fn firewall(listener: TcpListener, port: u16, barred: Arc<watch::Sender<Option<u32>>>) {
    while let Ok((mut caller, from)) = listener.accept().await {
        let mut barred = barred.subscribe();
        tokio::spawn(async move {
            let pass = async {
                let mut callee = TcpStream::connect(("127.0.0.1", port)).await?;
                caller.set_nodelay(true).and(callee.set_nodelay(true))?;
                tokio::io::copy_bidirectional(&mut caller, &mut callee).await
            };
            tokio::select! {
                biased;
                _ = async { barred.wait_for(|pid| pid.is_some_and(|pid| has_port(pid, from.port()))).await.is_ok() } => {}
                _ = pass => {}
            }
        });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_take_a_detour_to_a_leader() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let address = format!("127.0.0.1:{}", free_ports()[0]);
    let (listener, barred) = (TcpListener::bind(&address).await.expect("listens"), Arc::default());
    tokio::spawn(firewall(listener, cluster.nodes[2].rpc, Arc::clone(&barred)));

    let join = vec![cluster.rpc_address(0), cluster.rpc_address(1), address.clone()];
    cluster.nodes.iter_mut().for_each(|node| node.set_join(join.clone()));
    cluster.restart(0);
    cluster.restart(1);
    cluster.restart_with(2, &[("SHARDDB_ADVERTISE_RPC", &address)]);
    let (caller, behind) = (cluster.client(0).await, cluster.client(2).await);

    let id = format!("(SELECT node_id FROM sharddb.nodes WHERE rpc_address = '{address}')");
    caller.batch_execute("CREATE TABLE t (id int PRIMARY KEY)").await.expect("creates");
    let lead = format!("SELECT sharddb.transfer_leader(1, {id})");
    eventually("it leads", async || caller.batch_execute(&lead).await.is_ok()).await;
    barred.send_replace(Some(cluster.nodes[0].pid()));
    cluster.logs(0, "requests go through node").await;

    for sql in [
        "INSERT INTO t VALUES (1)",
        "ALTER TABLE t ADD n int DEFAULT 7",
        "SELECT pg_advisory_xact_lock(1), pg_current_snapshot()",
    ] {
        caller.batch_execute(sql).await.expect(sql);
    }
    assert_eq!(value(&behind, "SELECT n FROM t").await, "7");
    assert_eq!(value(&behind, "SELECT count(*) FROM sharddb.nodes WHERE is_live").await, "3");

    let pid = value(&behind, "SELECT pg_backend_pid()").await;
    let end = format!("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = {pid}");
    assert_eq!(value(&caller, &end).await, "t");
}
