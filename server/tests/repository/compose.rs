//! Checks `docker-compose.yml` and `Dockerfile` against the present command line, so that a renamed
//! flag or a forgotten volume is found here and not by users.

use serde_yaml_ng::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

fn repository(file: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..").join(file);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn compose() -> Value {
    let mut compose: Value =
        serde_yaml_ng::from_str(&repository("docker-compose.yml")).expect("YAML");
    compose.apply_merge().expect("merge keys");
    compose
}

fn services(compose: &Value) -> Vec<(String, &Value)> {
    let services = compose["services"].as_mapping().expect("services");
    services.iter().map(|(name, service)| (text(name), service)).collect()
}

/// The services that run a node.
fn nodes(compose: &Value) -> Vec<(String, &Value)> {
    services(compose).into_iter().filter(|(name, _)| name != "setup").collect()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value:?} is not a text")).to_owned()
}

fn texts(value: &Value) -> Vec<String> {
    value
        .as_sequence()
        .unwrap_or_else(|| panic!("{value:?} is not a list"))
        .iter()
        .map(text)
        .collect()
}

/// The value of `--flag=value` in a command.
fn flag(command: &[String], flag: &str) -> Option<String> {
    let prefix = format!("--{flag}=");
    command.iter().find_map(|word| word.strip_prefix(&prefix)).map(str::to_owned)
}

/// The binary checks flags and values from left to right before it comes to `--help`.
fn is_accepted(command: &[String]) -> Result<(), String> {
    let output = Command::new(env!("CARGO_BIN_EXE_sharddb"))
        .args(command)
        .arg("--help")
        .output()
        .expect("the binary runs");
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn every_command_is_one_that_the_binary_takes() {
    let compose = compose();
    for (name, service) in nodes(&compose) {
        let command = texts(&service["command"]);
        assert_eq!(command[0], "start", "{name}");
        is_accepted(&command).unwrap_or_else(|error| panic!("{name}: {error}"));
    }
    let wrong = ["start".to_owned(), "--no-such-flag=1".to_owned()];
    assert!(is_accepted(&wrong).is_err(), "this test would notice");
}

#[test]
fn three_shards_that_are_meta_too_and_one_proxy() {
    let compose = compose();
    let services = nodes(&compose);
    let roles = |wanted: &str| {
        let has =
            |service: &Value| flag(&texts(&service["command"]), "roles").as_deref() == Some(wanted);
        services.iter().filter(|(_, service)| has(service)).map(|(name, _)| name.clone()).collect()
    };
    let data: BTreeSet<String> = roles("meta,shard");
    let proxies: BTreeSet<String> = roles("proxy");
    assert_eq!((data.len(), proxies.len(), services.len()), (3, 1, 4));

    let expected: Vec<String> = data.iter().map(|name| format!("{name}:7433")).collect();
    for (name, service) in &services {
        let command = texts(&service["command"]);
        assert_eq!(
            flag(&command, "join"),
            Some(expected.join(",")),
            "{name}: the same list on each"
        );
        let advertised = flag(&command, "advertise-rpc");
        assert_eq!(advertised, Some(format!("{name}:7433")), "{name}: others reach it by its name");
    }
    let proxy = &compose["services"][proxies.first().expect("one").as_str()];
    for name in &data {
        let condition = &proxy["depends_on"][name.as_str()]["condition"];
        assert_eq!(condition, "service_healthy", "the proxy waits for {name}");
    }
}

/// A volume begins as what the image has there, and a data directory must begin empty: no home with
/// a shell's files in it.
#[test]
fn the_image_has_no_files_where_the_data_goes() {
    let dockerfile = repository("Dockerfile");
    let makes: Vec<&str> = dockerfile.lines().filter(|line| line.contains("useradd")).collect();
    assert!(!makes.is_empty() && makes.iter().all(|line| line.contains("--no-create-home")));
    assert!(dockerfile.contains("install --directory --owner sharddb --group sharddb /data"));
}

#[test]
fn every_service_is_checked_and_keeps_its_data() {
    let compose = compose();
    let declared: BTreeSet<String> =
        compose["volumes"].as_mapping().expect("volumes").keys().map(text).collect();
    let mut used = BTreeSet::from(["authority".to_owned(), "tls".to_owned()]);
    for (name, service) in nodes(&compose) {
        let check = texts(&service["healthcheck"]["test"]).join(" ");
        let port = port(&flag(&texts(&service["command"]), "http-listen").expect("listens"));
        assert!(check.contains(&format!(":{port}/ready")), "{name}: {check}");
        let directory = flag(&texts(&service["command"]), "data-dir").expect("a directory");
        let volume = texts(&service["volumes"])
            .into_iter()
            .find_map(|volume| volume.strip_suffix(&format!(":{directory}")).map(str::to_owned));
        let volume = volume.unwrap_or_else(|| panic!("{name}: {directory} is on a volume"));
        assert!(used.insert(volume), "{name}: no other service has its volume");
    }
    assert_eq!(used, declared);
}

/// Without a limit, each node would take three quarters of the machine as its budget.
#[test]
fn every_node_has_a_memory_limit() {
    let compose = compose();
    for (name, service) in nodes(&compose) {
        assert!(service.get("mem_limit").is_some(), "{name}");
    }
}

/// Runs the script of the service `setup`, with its volumes below a folder.
fn run_setup(compose: &Value, root: &Path) {
    let setup = &compose["services"]["setup"];
    let script = texts(&setup["command"]).concat();
    let script = script.replace("/data", "./data").replace("/tls", "./tls");
    let script = script.replace("sharddb ", concat!("'", env!("CARGO_BIN_EXE_sharddb"), "' "));

    let shell = texts(&setup["entrypoint"]);
    let output = Command::new(&shell[0]).args(&shell[1..]).arg(script).current_dir(root).output();
    let output = output.expect("a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    for (name, _) in nodes(compose) {
        assert!(
            String::from_utf8_lossy(&output.stdout).contains(&name),
            "{name} has a certificate"
        );
    }
}

#[test]
fn every_node_has_tls_and_a_password_from_a_setup_that_can_run_again() {
    let (compose, root) = (compose(), tempfile::tempdir().expect("a directory"));
    let read = |path: &str| std::fs::read_to_string(root.path().join(&path[1..])).expect(path);
    run_setup(&compose, root.path());
    let secrets = [read("/tls/node.key"), read("/tls/password")];
    run_setup(&compose, root.path());
    assert_eq!([read("/tls/node.key"), read("/tls/password")], secrets);
    assert!(!root.path().join("tls/ca.key").exists());

    for (name, service) in nodes(&compose) {
        let setting = |name: &str| text(&service["environment"][name]);
        assert_eq!(setting("SHARDDB_TLS_DIR"), "/tls", "{name}");
        assert_eq!(read(&setting("SHARDDB_HBA_FILE")), "hostssl all all all scram-sha-256\n");
        assert_eq!(read(&setting("SHARDDB_FIRST_PASSWORD_FILE")).trim().len(), 24);
        assert_eq!(texts(&service["volumes"]), [format!("{name}:/data"), "tls:/tls:ro".into()]);
        assert!(texts(&service["healthcheck"]["test"]).concat().contains("https://"), "{name}");
    }
    let condition = &compose["services"]["shard1"]["depends_on"]["setup"]["condition"];
    assert_eq!(condition, "service_completed_successfully");
}

#[test]
fn published_ports_are_listened_on_and_stay_on_this_machine() {
    let compose = compose();
    let mut published = BTreeSet::new();
    for (name, service) in nodes(&compose) {
        let command = texts(&service["command"]);
        let listened: BTreeSet<String> = ["sql-listen", "rpc-listen", "http-listen"]
            .into_iter()
            .filter_map(|name| flag(&command, name))
            .map(|address| port(&address))
            .collect();
        for mapping in texts(&service["ports"]) {
            let (outside, inside) = mapping.rsplit_once(':').expect("host:port:port");
            assert!(listened.contains(inside), "{name}: no process listens on {inside}");
            assert!(outside.starts_with("127.0.0.1:"), "{name}: metrics are open to all");
            assert!(published.insert(outside.to_owned()), "{outside} is published twice");
        }
    }
}

fn port(address: &str) -> String {
    address.rsplit_once(':').expect("host:port").1.to_owned()
}

#[test]
fn the_image_has_the_stages_and_the_command_that_it_names() {
    let dockerfile = repository("Dockerfile").replace("\\\n", " ");
    let words = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    let lines: Vec<Vec<String>> = dockerfile.lines().map(words).collect();
    let stages: Vec<&str> = lines
        .iter()
        .filter(|line| line.first().is_some_and(|word| word == "FROM"))
        .map(|line| line[3].as_str())
        .collect();
    assert_eq!(stages, ["build", "run"]);
    for line in &lines {
        for source in line.iter().filter_map(|word| word.strip_prefix("--from=")) {
            assert!(stages.contains(&source), "stage {source}");
        }
    }
    let compose = compose();
    let mut targets = Vec::new();
    for (name, service) in services(&compose) {
        assert_eq!(service["image"], "sharddb:latest", "{name}");
        let policy = if service.get("build").is_some() { "build" } else { "never" };
        assert_eq!(service["pull_policy"], policy, "{name}: no registry has this image");
        targets.extend(service.get("build").map(|build| text(&build["target"])));
    }
    assert_eq!(targets, ["run"], "one service builds the image");
    let list = |instruction: &str| -> Vec<String> {
        let line =
            dockerfile.lines().rfind(|line| line.starts_with(instruction)).expect(instruction);
        serde_json::from_str(line[instruction.len()..].trim()).expect("a list of words")
    };
    assert_eq!(list("ENTRYPOINT"), ["sharddb"]);
    is_accepted(&list("CMD")).unwrap_or_else(|error| panic!("CMD: {error}"));

    // Without certificates an open RPC port would lead around the password.
    let settings = lines.iter().filter(|line| line.first().is_some_and(|word| word != "#"));
    assert!(settings.flatten().all(|word| !word.to_lowercase().contains("rpc")));
}
