//! Notifies the owner of a pool when a node's address refuses connections. This shows within
//! milliseconds that the process has exited; waiting for its silence would take seconds.

use base::NodeId;
use std::fmt;
use std::sync::{Arc, OnceLock};

/// Called with the node whose address refused a connection.
pub type OnRefused = Arc<dyn Fn(NodeId) + Send + Sync>;

/// Holds the callback. It is set after the clients exist, as the receiver needs them itself.
#[derive(Default)]
pub(crate) struct Watch(OnceLock<OnRefused>);

impl Watch {
    pub(crate) fn set(&self, on_refused: OnRefused) {
        // Setting fails the second time; the process sets it once, at start.
        let _ = self.0.set(on_refused);
    }

    pub(crate) fn refused(&self, node: NodeId) {
        if let Some(on_refused) = self.0.get() {
            on_refused(node);
        }
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").field("is_set", &self.0.get().is_some()).finish()
    }
}
