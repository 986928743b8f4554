//! What a call changes in the session while it runs, and how deep calls may be.

use super::Transition;
use crate::state::errors;
use crate::state::guc::GucMark;
use crate::state::identity::set_parameter;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::modes::NamedMode;
use catalog::{CatalogSnapshot, Oid};
use executor::{ExecError, TxnOwner};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use txn::ViewScope;
use types::{SqlError, SqlResult, sqlstate};

/// How deep functions may call each other: about as deep as PostgreSQL's stack lets them.
const DEPTH_MAX: usize = 1000;

/// What holds while a function runs.
pub(super) struct Entry<'a> {
    pub(super) name: &'a str,
    pub(super) catalog: &'a CatalogSnapshot,
    /// SECURITY DEFINER: the role that it acts for.
    pub(super) owner: Option<Oid>,
    /// Parameters that it sets for itself.
    pub(super) settings: Vec<(String, String)>,
    pub(super) is_procedure: bool,
    /// Its statements see what others have committed meanwhile.
    pub(super) is_fresh: bool,
}

/// The transaction of a function that runs. What has held around the call is back when this is dropped.
pub(super) struct CallScope<'t> {
    transaction: ViewScope<'t, Transaction>,
    shared: &'t SessionState,
    /// Parameters as they were, and the names of those that the function has for itself.
    settings: Option<(GucMark, Vec<String>)>,
    /// All that it has set ends with it.
    is_confined: bool,
    /// So do the cursors after this one, if its caller is another role.
    last_cursor: Option<u64>,
    /// The mode of the transaction, if the function has its own.
    was_read_only: Option<bool>,
    /// The transition tables of the caller, which only its own code may read.
    transition: Option<Arc<Transition>>,
    could_end: bool,
    was_stable: bool,
    endings: u32,
}

impl Entry<'_> {
    /// Code begins to run inside of the statement that calls it.
    pub(super) fn enter<'t>(
        self,
        shared: &'t SessionState,
        txn: &'t mut dyn TxnOwner,
    ) -> Result<CallScope<'t>, ExecError> {
        // Only the transaction of a session can run statements.
        let Some(transaction) = Transaction::behind(txn) else {
            return Err(errors::not_callable(&format!("function {}", self.name)).into());
        };

        // A function that calls itself without end would use up the stack of the process.
        if transaction.txn.running_functions() >= DEPTH_MAX {
            return Err(too_deep().into());
        }

        let confined = self.owner.filter(|owner| shared.distrusts(*owner));
        let stranger = confined.filter(|owner| *owner != shared.identity().current);

        // What the function sets for itself ends with it.
        let changes_settings = !self.settings.is_empty() || self.owner.is_some();
        let settings = changes_settings.then(|| shared.guc.lock().mark());
        let has_mode = self.settings.iter().any(|(name, _)| name == "transaction_read_only");
        let was_read_only = has_mode.then(|| shared.modes.lock().is_read_only);
        if let Err(error) = self.apply_settings(shared) {
            // The session must not go on as the owner.
            settings.iter().for_each(|before| shared.guc.lock().rollback_to(before));
            restore_mode(shared, was_read_only);
            return Err(error.into());
        }

        // A procedure may end the transaction if nothing around it relies on it, and if it has no role and no
        // parameters of its own: those would end, too.
        let (could_end, endings) = (transaction.can_end, transaction.endings);
        transaction.can_end = could_end && self.is_procedure && !changes_settings;
        let names = self.settings.into_iter().map(|(name, _)| name);
        let settings = settings.map(|before| (before, names.collect()));

        shared.code_depth.fetch_add(1, Ordering::Relaxed);
        Ok(CallScope {
            shared,
            settings,
            is_confined: confined.is_some(),
            last_cursor: stranger.map(|_| shared.portals.last()),
            was_read_only,
            transition: transaction.transition.take(),
            could_end,
            was_stable: std::mem::replace(&mut transaction.is_in_stable_function, !self.is_fresh),
            endings,
            transaction: ViewScope::function(transaction, self.is_fresh),
        })
    }

    /// The same for code that a command runs, outside of any plan.
    pub(super) fn enter_in_command<'t>(
        self,
        shared: &'t SessionState,
        tx: &'t mut Transaction,
    ) -> SqlResult<CallScope<'t>> {
        self.enter(shared, tx).map_err(|error| match error {
            ExecError::Sql(error) => error,
            other => SqlError::internal(other.to_string()),
        })
    }

    /// The role comes first: it decides which parameters the function may set.
    fn apply_settings(&self, shared: &SessionState) -> SqlResult<()> {
        if let Some(owner) = self.owner {
            shared.guc.lock().act_for(owner);
        }
        let set = |(name, value): &(String, String)| match NamedMode::parse(name, Some(value))? {
            Some(mode) => mode.set_in_query(shared).map(drop),
            None => set_parameter(shared, self.catalog, name, Some(value), true),
        };
        self.settings.iter().try_for_each(set)
    }
}

impl Deref for CallScope<'_> {
    type Target = Transaction;

    fn deref(&self) -> &Transaction {
        &self.transaction
    }
}

impl DerefMut for CallScope<'_> {
    fn deref_mut(&mut self) -> &mut Transaction {
        &mut self.transaction
    }
}

impl Drop for CallScope<'_> {
    fn drop(&mut self) {
        let (shared, transaction) = (self.shared, &mut self.transaction);
        shared.code_depth.fetch_sub(1, Ordering::Relaxed);
        transaction.transition = self.transition.take();
        transaction.can_end = self.could_end;
        transaction.is_in_stable_function = self.was_stable;
        if transaction.endings != self.endings {
            transaction.dismiss();
        }
        if let Some(last) = self.last_cursor {
            shared.close_cursors_since(last);
        }

        if let Some((before, own)) = self.settings.take() {
            let mut guc = shared.guc.lock();
            match self.is_confined {
                true => guc.rollback_to(&before),
                false => guc.leave_function(&before, &own),
            }
            if own.iter().any(|name| name.eq_ignore_ascii_case("transaction_timeout")) {
                shared.time_transaction(&guc);
            }
        }
        restore_mode(shared, self.was_read_only);
    }
}

fn restore_mode(shared: &SessionState, was_read_only: Option<bool>) {
    if let Some(before) = was_read_only {
        shared.modes.lock().is_read_only = before;
    }
}

fn too_deep() -> SqlError {
    let hint = "Increase the configuration parameter \"max_stack_depth\" (currently 2048kB), \
                after ensuring the platform's stack depth limit is adequate.";
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded").with_hint(hint)
}
