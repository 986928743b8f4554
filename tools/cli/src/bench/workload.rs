//! The statements of each workload and their random parameters.

use rand::RngExt;

/// Rows of the key-value table.
pub(super) const ROWS: i32 = 10_000;
/// Accounts, tellers and branches of the banking tables.
pub(super) const ACCOUNTS: i32 = 10_000;
pub(super) const TELLERS: i32 = 100;
pub(super) const BRANCHES: i32 = 10;

/// Number of reads among ten requests of the mixed workload.
const READS_IN_TEN: u32 = 8;

/// The workloads whose requests are one statement or a fixed few.
#[derive(Clone, Copy, Debug)]
pub(super) enum Script {
    Read,
    Mixed,
    Tpcb,
}

/// The statements of a workload. `Client::request` refers to them by position.
pub(super) fn statements(script: Script) -> &'static [&'static str] {
    match script {
        Script::Read | Script::Mixed => &[
            "SELECT value FROM sharddb_bench WHERE id = $1",
            "UPDATE sharddb_bench SET value = $2 WHERE id = $1",
        ],
        Script::Tpcb => &[
            "UPDATE sharddb_bench_accounts SET balance = balance + $2 WHERE id = $1",
            "SELECT balance FROM sharddb_bench_accounts WHERE id = $1",
            "UPDATE sharddb_bench_tellers SET balance = balance + $2 WHERE id = $1",
            "UPDATE sharddb_bench_branches SET balance = balance + $2 WHERE id = $1",
            "INSERT INTO sharddb_bench_history (teller, branch, account, delta, at) \
             VALUES ($1, $2, $3, $4, now())",
        ],
    }
}

/// One request with its random parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Read { id: i32 },
    Update { id: i32, value: u64 },
    Transfer { account: i32, teller: i32, branch: i32, delta: i64 },
}

impl Request {
    pub(super) fn draw(script: Script, random: &mut impl RngExt) -> Request {
        let id = random.random_range(1..=ROWS);
        match script {
            Script::Read => Request::Read { id },
            Script::Mixed if random.random_range(0..10) < READS_IN_TEN => Request::Read { id },
            Script::Mixed => Request::Update { id, value: random.random() },
            Script::Tpcb => Request::Transfer {
                account: random.random_range(1..=ACCOUNTS),
                teller: random.random_range(1..=TELLERS),
                branch: random.random_range(1..=BRANCHES),
                delta: random.random_range(-5_000..=5_000),
            },
        }
    }
}
