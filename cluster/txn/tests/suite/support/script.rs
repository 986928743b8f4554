//! Golden scripts: blocks of commands, `---`, what happened.

use super::clock::{Runner, TestClock};
use super::cluster::{FakeCluster, Fault};
use super::show;
use base::api::lock::{LockStrength, LockWait};
use base::api::{Write, WriteCondition, WriteOp};
use base::meta_api::LeaseEpoch;
use base::{Clock, FragmentRun, Key, KvError, KvResult, MonoTime, Pushdown, RowFlow, Span};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use txn::{
    Isolation, SavepointId, Txn, TxnClient, TxnConfig, TxnEnv, TxnLocked, TxnScan, ViewScope,
};

/// The state of one script.
struct Interpreter {
    cluster: FakeCluster,
    runner: Runner,
    client: TxnClient,
    txns: BTreeMap<String, Txn>,
    savepoints: BTreeMap<String, SavepointId>,
    /// When the time was last asked for.
    looked_at: MonoTime,
}

/// Runs every script of a folder.
pub(crate) fn run_all(folder: &std::path::Path) {
    testkit::run_scripts(folder, Interpreter::new, |interpreter, words| {
        let answer = interpreter.command(words);
        // First the requests that the command sent, then its own answer.
        let mut lines = std::mem::take(&mut interpreter.cluster.state.lock().trace);
        lines.push(answer);
        lines.join("\n")
    });
}

fn client(cluster: &FakeCluster, runner: &Runner, limits: TxnConfig) -> TxnClient {
    TxnClient::new(TxnEnv {
        transport: Arc::new(cluster.clone()),
        clock: Arc::new(runner.clock.clone()),
        pushdown: Arc::new(CountRows),
        config: TxnConfig {
            // The scripts show each timestamp. The simulator covers leader draws.
            commit_id_block: 0,
            command_bytes_max: 200,
            record_bytes_max: 40,
            outage: Duration::from_millis(500),
            ..limits
        },
    })
}

impl Interpreter {
    fn new() -> Interpreter {
        let runner = Runner::new(TestClock::default());
        let cluster = FakeCluster::new(3, runner.clock.clone());
        let client = client(&cluster, &runner, TxnConfig::default());
        let (txns, savepoints) = (BTreeMap::new(), BTreeMap::new());
        let looked_at = runner.clock.now();
        Interpreter { cluster, runner, client, txns, savepoints, looked_at }
    }

    fn command(&mut self, words: &[&str]) -> String {
        let (name, args) = words.split_first().expect("a command");
        match *name {
            "split" => self.cluster.state.lock().split(&key(args[0])),
            "merge" => self.cluster.state.lock().merge(&key(args[0]), &key(args[1])),
            "intents-max" => {
                let command_intents_max = args[0].parse().expect("a number");
                let limits = TxnConfig { command_intents_max, ..TxnConfig::default() };
                self.client = client(&self.cluster, &self.runner, limits);
            }
            "lead" => {
                let node = base::NodeId(args[1].parse().expect("a node"));
                self.cluster.state.lock().range_of(&key(args[0])).leader = node;
            }
            "meta-leader" => {
                self.cluster.state.lock().meta_leader = args[0].parse().expect("a node");
            }
            "meta-lags" => {
                let mut state = self.cluster.state.lock();
                state.meta_ranges = Some(state.ranges.clone());
            }
            "meta-knows" => self.cluster.state.lock().meta_ranges = None,
            "silent" | "mute" | "heard" => {
                let node = base::NodeId(args[0].parse().expect("a node"));
                let mut state = self.cluster.state.lock();
                state.silent.remove(&node);
                state.mute.remove(&node);
                match *name {
                    "silent" => drop(state.silent.insert(node)),
                    "mute" => drop(state.mute.insert(node)),
                    _ => {}
                }
            }
            "down" | "up" => {
                let node = base::NodeId(args[0].parse().expect("a node"));
                let mut state = self.cluster.state.lock();
                if *name == "down" {
                    state.down.insert(node)
                } else {
                    state.down.remove(&node)
                };
            }
            // A transaction has read the key at this timestamp.
            "read" => {
                let ts = base::Timestamp(args[1].parse().expect("a timestamp"));
                let mut state = self.cluster.state.lock();
                state.read.insert(key(args[0]), ts);
                state.next_ts = state.next_ts.max(ts.0);
            }
            // The oracle's time passes, in seconds.
            "oracle" => {
                let time = Duration::from_secs(args[0].parse().expect("seconds"));
                let mut state = self.cluster.state.lock();
                state.next_ts = base::Timestamp(state.next_ts).plus(time).0;
            }
            "lose-lock" => drop(self.cluster.state.lock().locks.remove(&key(args[0]))),
            "fault" => self.fault(args),
            "wait" => {
                let millis = args[0].parse().expect("milliseconds");
                self.runner.pass(Duration::from_millis(millis));
            }
            // Since the last look.
            "time" => {
                let now = self.runner.clock.now();
                let passed = now.since(std::mem::replace(&mut self.looked_at, now));
                return format!("{} s", passed.as_secs());
            }
            "dump" => return self.dump(),
            "begin" => {
                let isolation = match args[1] {
                    "rr" => Isolation::RepeatableRead,
                    "ser" => Isolation::Serializable,
                    _ => Isolation::ReadCommitted,
                };
                let mut txn = self.client.begin(isolation, false);
                txn.begin_statement(args.get(2) == Some(&"alone"));
                if args.get(2) == Some(&"optimistic") {
                    assert!(txn.begin_optimistic());
                }
                self.txns.insert(args[0].into(), txn);
            }
            "drop" => {
                self.txns.remove(args[0]);
                self.runner.settle();
            }
            "set" => {
                let mut state = self.cluster.state.lock();
                let ts = state.draw(1);
                let value = Some(Bytes::copy_from_slice(args[1].as_bytes()));
                state.versions.entry(key(args[0])).or_default().insert(ts, value);
            }
            // Without a transaction that could read them.
            "load" => {
                let cell = self.runner.start(self.client.load(inserts(args)).answer());
                let loaded = self.runner.finish(&cell).expect("the load ends");
                return loaded
                    .map_or_else(|e| format!("error: {}", show::error(&e)), |()| "loaded".into());
            }
            "commit" | "rollback" => return self.end(name, args),
            _ => return self.in_txn(name, args),
        }
        String::new()
    }

    fn fault(&mut self, args: &[&str]) {
        let fault = match args[1] {
            "lose-answer" => Fault::LoseAnswer,
            "lose-request" => Fault::LoseRequest,
            "disk-full" => Fault::Answer(KvError::DiskFull),
            "ambiguous" => Fault::Answer(KvError::Ambiguous("leadership lost".into())),
            // By a range where the transaction has ended.
            "cancelled" => Fault::Answer(KvError::Cancelled),
            "recovered" => Fault::Recovered,
            "overtaken" => Fault::Overtaken,
            "late" => Fault::Late,
            // An intent of another transaction stays under the key `p`.
            "p-is-taken" => Fault::Answer(KvError::LockNotAvailable { key: key("p") }),
            "forgotten" => Fault::Answer(KvError::TxnForgotten { txn: base::TxnId::default() }),
            "no-leader" => {
                Fault::Answer(KvError::NotLeader { range: base::RangeId(1), leader: None })
            }
            _ => Fault::Answer(KvError::Unavailable("no quorum".into())),
        };
        let times = args.get(2).map_or(1, |times| times.parse().expect("a count"));
        let mut state = self.cluster.state.lock();
        for _ in 0..times {
            state.faults.push_back((args[0].replace('_', " "), fault.clone()));
        }
    }

    /// With a number of milliseconds behind the name, COMMIT is interrupted after so long.
    fn end(&mut self, how: &str, args: &[&str]) -> String {
        let name = args[0];
        let txn = self.txns.remove(name).expect("a transaction");
        if how == "rollback" {
            let cell = self.runner.start(txn.rollback());
            self.runner.finish(&cell).expect("rollback ends");
            return String::new();
        }
        let cell = match args.get(1) {
            None => self.runner.start(txn.commit()),
            Some(millis) => {
                let interrupt = Duration::from_millis(millis.parse().expect("milliseconds"));
                let interrupt = self.runner.clock.sleep(interrupt);
                self.runner.start(txn.commit_unless(interrupt))
            }
        };
        match self.runner.finish(&cell).expect("commit ends") {
            Ok(Some(ts)) => format!("{name} committed at {}", ts.0),
            Ok(None) => format!("{name} committed, nothing written"),
            Err(error) => format!("{name} failed: {}", show::error(&error)),
        }
    }

    fn in_txn(&mut self, name: &str, args: &[&str]) -> String {
        let (id, args) = args.split_first().expect("a transaction");
        let mut txn = self.txns.remove(*id).expect("a transaction");
        let command: Vec<String> =
            std::iter::once(&name).chain(args).map(|word| (*word).to_owned()).collect();
        let savepoint = args.first().and_then(|name| self.savepoints.get(*name)).copied();
        let cell = self.runner.start(async move {
            let answer = statement(&mut txn, &command, savepoint).await;
            (txn, answer)
        });
        let (txn, answer) = self.runner.finish(&cell).expect("the statement ends");
        self.txns.insert((*id).into(), txn);
        match answer {
            Ok(Answer::Text(text)) => text,
            Ok(Answer::Savepoint(savepoint)) => {
                self.savepoints.insert(args[0].into(), savepoint);
                String::new()
            }
            Err(error) => format!("error: {}", show::error(&error)),
        }
    }

    fn dump(&self) -> String {
        let state = self.cluster.state.lock();
        let mut lines = Vec::new();
        for (key, versions) in &state.versions {
            let newest = versions.last_key_value();
            if let Some((ts, Some(value))) = newest {
                let value = String::from_utf8_lossy(value);
                lines.push(format!("{} = {value} @{}", show::key(key), ts.0));
            }
        }
        lines.extend(state.locks.iter().map(|(key, txn)| format!("lock {} {txn}", show::key(key))));
        for (key, (txn, ts, _)) in &state.intents {
            lines.push(format!("intent {} {txn} @{}", show::key(key), ts.0));
        }
        for (txn, status) in &state.records {
            lines.push(format!("record {txn} {}", show::status(*status)));
        }
        lines.join("\n")
    }
}

enum Answer {
    Text(String),
    Savepoint(SavepointId),
}

async fn statement(
    txn: &mut Txn,
    words: &[String],
    savepoint: Option<SavepointId>,
) -> KvResult<Answer> {
    let (name, args) = words.split_first().expect("a command");
    let bytes = |i: usize| Bytes::copy_from_slice(args[i].as_bytes());
    let mut answer = String::new();
    match name.as_str() {
        "statement" => txn.begin_statement(args.first().is_some_and(|arg| arg == "alone")),
        "get" => {
            let keys: Vec<Key> = args.iter().map(|arg| key(arg)).collect();
            let values = txn.get(&keys).await?;
            let one = |(name, value): (&String, &Option<Bytes>)| match value {
                Some(value) => format!("{name}={}", String::from_utf8_lossy(value)),
                None => format!("{name} absent"),
            };
            answer = args.iter().zip(&values).map(one).collect::<Vec<_>>().join(" ");
        }
        "scan" => answer = scan(txn, args).await?,
        "probe" => {
            let spans = args.iter().filter_map(|arg| arg.split_once("..")).map(|(start, end)| {
                Span::new(key(start), if end == "max" { Key::max() } else { key(end) })
            });
            let rows = txn.probe(spans.collect()).await?;
            let row = |(key, value): &(Key, Bytes)| {
                format!("{}={}", show::key(key), String::from_utf8_lossy(value))
            };
            answer = rows.iter().map(row).collect::<Vec<_>>().join(" ");
        }
        "lock" => {
            let has = |word: &str| args.iter().any(|arg| arg == word);
            let flags = ["share", "skip", "nowait", "rows"];
            let keys = args.iter().filter(|arg| !flags.contains(&arg.as_str()));
            let strength =
                if has("share") { LockStrength::Shared } else { LockStrength::Exclusive };
            let wait = if has("skip") { LockWait::Skip } else { LockWait::Block };
            let keys: Vec<Key> = keys.map(|arg| key(arg)).collect();
            let held = match has("rows") {
                true => {
                    txn.lock_rows(txn::RowLockRequest::new(&keys, strength, wait)).await?.into_vec()
                }
                false => txn.lock(keys, strength, wait).await?,
            };
            let one = |locked: &TxnLocked| match locked {
                TxnLocked::Held { value, changed } => {
                    let value = value.as_deref().map(String::from_utf8_lossy);
                    let changed = if *changed { " (changed)" } else { "" };
                    format!("{}{changed}", value.unwrap_or("absent".into()))
                }
                TxnLocked::Skipped => "skipped".into(),
                TxnLocked::Younger => "younger".into(),
            };
            answer = held.iter().map(one).collect::<Vec<_>>().join(", ");
        }
        "put" => txn.put(key(&args[0]), bytes(1)),
        "put-free" => txn.put_unconditional(key(&args[0]), bytes(1)),
        // More than one command holds, so many times.
        "fill" => (0..args[0].parse().expect("a count")).for_each(|n: u32| {
            txn.put_unconditional(key(&format!("k{n}")), vec![b'v'; 199].into());
        }),
        "insert" => txn.insert(key(&args[0]), bytes(1)),
        "delete" => txn.delete(key(&args[0])),
        "check" => txn.check_inserts().await?,
        "spill" => {
            let keys: Vec<&str> = args.iter().map(String::as_str).collect();
            txn.spill(inserts(&keys)).await?;
        }
        "settle" => txn.settle_spilled().await?,
        "spill-buffer" => txn.spill_buffer(&key(&args[0])).await?,
        "confirm" => txn.confirm_spilled().await?,
        "hold" => txn.hold(args.iter().map(|arg| key(arg)).collect()).await?,
        "require-lease" => txn.require_lease(LeaseEpoch::default()),
        "scan-latest" => answer = scan(&mut *ViewScope::latest(txn).await?, args).await?,
        "savepoint" => return Ok(Answer::Savepoint(txn.savepoint())),
        "rollback-to" => txn.rollback_to(savepoint.expect("a savepoint")).await?,
        "undo-writes" => txn.undo_writes(savepoint.expect("a savepoint"))?,
        "release" => txn.release(savepoint.expect("a savepoint")),
        other => panic!("unknown command {other}"),
    }
    Ok(Answer::Text(answer))
}

async fn scan(txn: &mut Txn, args: &[String]) -> KvResult<String> {
    let has = |word: &str| args.iter().any(|arg| arg == word);
    let number = |name: &str| -> u64 {
        let found = args.iter().find_map(|arg| arg.strip_prefix(name));
        found.map_or(0, |number| number.parse().expect("a number"))
    };
    let end = if args[1] == "max" { Key::max() } else { key(&args[1]) };
    let mut request = TxnScan {
        span: Span::new(key(&args[0]), end),
        reverse: has("reverse"),
        limit_rows: number("limit="),
        limit_bytes: number("bytes="),
        fragment: has("count").then(Bytes::new),
        scatter: has("scatter"),
        ..TxnScan::default()
    };
    let mut pages = Vec::new();
    loop {
        let page = txn.scan(request.clone()).await?;
        let row = |(key, value): &(Key, Bytes)| {
            format!("{}={}", show::key(key), String::from_utf8_lossy(value))
        };
        let rows = page.rows.iter().map(row);
        let outputs =
            page.outputs.iter().map(|count| format!("count {}", String::from_utf8_lossy(count)));
        pages.push(rows.chain(outputs).collect::<Vec<_>>().join(" "));
        let mut left = page.resume.into_iter().chain(page.more);
        match left.next() {
            Some(rest) => request.span = rest,
            None => return Ok(pages.join("\n")),
        }
        request.also = left.collect();
    }
}

fn key(name: &str) -> Key {
    Key::copy_from(name.as_bytes())
}

/// Writes under keys that must be absent, with their names as values.
fn inserts(names: &[&str]) -> Vec<Write> {
    let insert = |name: &&str| Write {
        key: key(name),
        op: WriteOp::Put(name.as_bytes().to_vec().into()),
        condition: WriteCondition::Absent,
    };
    names.iter().map(insert).collect()
}

/// A fragment that counts rows; the fake ranges do not run fragments.
struct CountRows;

impl Pushdown for CountRows {
    fn start(&self, _: &[u8]) -> KvResult<Box<dyn FragmentRun>> {
        Ok(Box::new(Counted(0)))
    }
}

struct Counted(usize);

impl FragmentRun for Counted {
    fn push(&mut self, _: &[u8], _: &[u8]) -> KvResult<RowFlow> {
        self.0 += 1;
        Ok(RowFlow::Continue)
    }
    fn output_bytes(&self) -> usize {
        8
    }
    fn finish(self: Box<Self>) -> KvResult<Bytes> {
        Ok(Bytes::from(self.0.to_string()))
    }
}
