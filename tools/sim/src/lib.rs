//! The simulated cluster: everything from `node` down as it is, on one thread, from one seed
//! (`docs/reliability.md`).
//!
//! ```text
//!   clients, nemeses, checks          what happens to the cluster, and what must hold
//!   Cluster of Nodes                  storage in memory that forgets unsynced writes at a crash,
//!     │                               and the same `node::Node` as in the server
//!   Network, SimClock                 node::Host, base::Clock
//!     │
//!   Executor                          virtual time, tasks in an order drawn from the seed
//! ```
//!
//! **The same seed and the same code make the same run**, step by step: whatever is found can be
//! replayed. `SEED=n` runs one seed, `TRACE=1` prints what happens in it.

// The futures of a session nest too deeply for the proof that they are `Send`.
#![recursion_limit = "256"]

mod bell;
mod checks;
mod clients;
mod clock;
mod cluster;
mod colocation;
mod damage;
mod executor;
mod garbage;
mod history;
mod limits;
mod mirror;
mod model;
mod nemesis;
mod network;
mod node;
mod non_voters;
mod placement;
mod recovery;
mod regions;
mod regroup;
mod run;
mod scenario;
mod schedules;
mod session;
mod theme;
mod trace;
mod trap;
mod upgrade;
pub mod workload;

pub use clients::Clients;
pub use clock::SimClock;
pub use cluster::Cluster;
pub use executor::{Executor, Owner};
pub use history::Seen;
pub use limits::Limits;
pub use model::{Counter, Fate, Knowledge, Model};
pub use nemesis::{Fault, Trouble};
pub use network::{Network, Weather};
pub use node::{Life, Node};
pub use run::{Outcome, run};
pub use scenario::Scenario;
pub use schedules::{
    CostScript, LastingFault, Role, SCHEDULES, Schedule, place_leaders, run_lasting_fault,
};
pub use theme::{Theme, Themes};
