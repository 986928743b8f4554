use super::*;
use std::io::Write;

fn args() -> StartArgs {
    StartArgs::default()
}

fn load(args: &StartArgs, variables: &[(&str, &str)]) -> Result<Settings, String> {
    let variables = variables.iter().map(|(name, value)| ((*name).into(), (*value).into()));
    Settings::load(args, variables.collect::<Vec<_>>()).map_err(|error| error.to_string())
}

fn file(text: &str) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

#[test]
fn flags_win_over_variables_those_over_the_file_and_that_over_defaults() {
    let file = file("sql_listen = \"file:1\"\nlog = \"info\"\nmax_connections = 7\n");
    let path = file.path().to_str().unwrap();
    let none: &[(&str, &str)] = &[];
    let variable = &[("SHARDDB_SQL_LISTEN", "variable:2")][..];
    let by_variable = &[("SHARDDB_CONFIG", path)][..];
    for (has_flag, variables, has_file, expected) in [
        (false, none, false, "127.0.0.1:5433"),
        (false, none, true, "file:1"),
        (false, by_variable, false, "file:1"),
        (false, variable, false, "variable:2"),
        (false, variable, true, "variable:2"),
        (true, none, false, "flag:3"),
        (true, none, true, "flag:3"),
        (true, variable, true, "flag:3"),
    ] {
        let args = StartArgs {
            sql_listen: has_flag.then(|| "flag:3".into()),
            config: has_file.then(|| path.into()),
            ..args()
        };
        let settings = load(&args, variables).unwrap();
        assert_eq!(settings.sql_listen, expected, "{has_flag} {variables:?} {has_file}");
        let has_file = has_file || variables == by_variable;
        assert_eq!(settings.max_connections, if has_file { 7 } else { 1000 });
    }
}

#[test]
fn what_is_not_a_setting_is_refused() {
    let missing = load(&args(), &[("SHARDDB_CONFIG", "/nonexistent")]).unwrap_err();
    assert!(missing.contains("cannot read /nonexistent"), "{missing}");
    let file = file("sql_lisen = \"a:1\"\n");
    let args = StartArgs { config: Some(file.path().into()), ..args() };
    assert!(load(&args, &[]).unwrap_err().contains("sql_lisen"));
}

#[test]
fn variables_that_are_no_settings_are_only_noted() {
    let variables = [
        ("SHARDDB_SERVICE_HOST", "10.0.0.1"),
        ("SHARDDB_PORT", "tcp://10.0.0.1:5433"),
        ("SHARDDB_LOG", "info"),
        ("HOME", "/"),
    ];
    let settings = load(&args(), &variables).unwrap();
    assert_eq!(settings.log, "info");
    assert_eq!(settings.unknown_variables, ["SHARDDB_PORT", "SHARDDB_SERVICE_HOST"]);
}

#[test]
fn lists_come_as_lists_or_with_commas() {
    let file = file("join = [\"a:1\", \"b:2\"]\nroles = \"shard,proxy\"\n");
    let args = StartArgs { config: Some(file.path().into()), ..args() };
    let settings = load(&args, &[]).unwrap();
    assert_eq!(settings.join, ["a:1", "b:2"]);
    assert_eq!(settings.roles, [Role::Shard, Role::Proxy]);
    let settings = load(&args, &[("SHARDDB_JOIN", "c:3, d:4")]).unwrap();
    assert_eq!(settings.join, ["c:3", "d:4"]);
}

#[test]
fn a_wildcard_is_never_advertised() {
    let lone = StartArgs {
        rpc_listen: Some("0.0.0.0:1".into()),
        sql_listen: Some("[::]:2".into()),
        http_listen: Some("127.0.0.1:3".into()),
        ..args()
    };
    load(&lone, &[]).expect("a node that is alone may listen everywhere");
    let joining = StartArgs { join: Some(vec!["a:1".into()]), ..lone };
    let refused = load(&joining, &[]).unwrap_err();
    assert!(refused.contains("--advertise-rpc"), "{refused}");
    let settings =
        load(&StartArgs { advertise_rpc: Some("host:9".into()), ..joining }, &[]).unwrap();
    assert_eq!(settings.advertised(&settings.sql_listen), "host:2");
    assert_eq!(settings.advertised(&settings.http_listen), "127.0.0.1:3");
}

#[test]
fn caches_are_a_quarter_of_the_budget_unless_they_are_given() {
    let sizes = |args: &StartArgs, variables: &[(&str, &str)]| {
        let variables = [variables, &[("SHARDDB_MEMORY_BYTES", "1200000000")]].concat();
        let caches = crate::memory::Caches::of(&load(args, &variables)?);
        Ok::<_, String>((caches.block_bytes, caches.scan_bytes))
    };
    assert_eq!(sizes(&args(), &[]), Ok((100_000_000, 200_000_000)));
    assert_eq!(sizes(&args(), &[("SHARDDB_SCAN_CACHE_BYTES", "0")]), Ok((100_000_000, 0)));

    let file = file("cache_bytes = 2147483648\nscan_cache_bytes = \"auto\"\n");
    let with_file = StartArgs { config: Some(file.path().into()), ..args() };
    assert_eq!(sizes(&with_file, &[]), Ok((2_147_483_648, 200_000_000)));

    assert_eq!(sizes(&args(), &[("SHARDDB_CACHE_BYTES", "1GB")]), Ok((1 << 30, 200_000_000)));
    let refusal = sizes(&args(), &[("SHARDDB_CACHE_BYTES", "1h")]).unwrap_err();
    assert!(refusal.contains("neither \"auto\" nor a number of bytes"), "{refusal}");
}

#[test]
fn the_packaged_file_is_valid_with_its_examples_uncommented() {
    let lines = include_str!("../../../dist/sharddb.toml").lines();
    let lines: Vec<&str> = lines
        .filter(|line| line.contains(" = "))
        .map(|line| line.trim_start_matches("# "))
        .collect();
    let file = file(&lines.join("\n"));
    let settings = load(&StartArgs { config: Some(file.path().into()), ..args() }, &[]).unwrap();
    assert_eq!((settings.rpc_listen.as_str(), settings.join.len()), ("0.0.0.0:7433", 3));
}

#[test]
fn a_wrong_word_is_told_the_allowed_ones() {
    for (variable, allowed) in
        [("SHARDDB_SQL_TRUST", "`loopback`"), ("SHARDDB_LOG_FORMAT", "`json`")]
    {
        let error = load(&args(), &[(variable, "LOOPBACK")]).unwrap_err();
        assert!(error.contains(allowed) && error.contains("LOOPBACK"), "{error}");
    }
}
