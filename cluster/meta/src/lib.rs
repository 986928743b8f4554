//! The meta group: what a cluster knows about itself.
//!
//! ```text
//!   MetaService     requests in, answers out; only the leader answers
//!     ├─ Oracle         timestamps, from a window whose end is replicated
//!     ├─ Liveness       who is alive, who still reads what        leader's memory
//!     ├─ Usage          which ranges are busy, and together       leader's memory
//!     ├─ Colocator      what belongs in one range                 leader's memory
//!     ├─ Detector       who waits for whom                        leader's memory
//!     ├─ placement      what to repair, split and move next       a pure function
//!     └─ MetaGroup ───► MetaMachine ───► MetaState                replicated
//!                                         nodes, RangeMap, ids, settings, end of the window
//! ```
//!
//! * **No timestamp and no id is ever given out twice**, and a timestamp drawn after another one is
//!   greater, over leader changes, restarts and whatever the wall clock does.
//! * **The RangeMap is a hint**: it is kept from leaders' reports, newer epochs win. The ranges
//!   themselves know better.
//! * The state machine reads no clock and draws no random number; the service is given both.

pub mod colocation;
mod command;
mod config;
mod deadlock;
mod leases;
mod liveness;
mod machine;
mod oracle;
mod pace;
pub mod placement;
mod range_map;
mod roster;
mod service;
mod state;
mod tablespaces;
mod upgrade;
mod usage;

pub use config::MetaConfig;
pub use deadlock::Detector;
pub use machine::{MetaMachine, MetaView};
pub use range_map::{Changes, EntryId, RangeEntry, RangeMap};
pub use roster::{Member, Roster, Standing};
pub use service::{MetaCounts, MetaService};
pub use state::MetaState;
pub use upgrade::{UpgradeHost, Upgrader};
