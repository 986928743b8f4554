//! SET, RESET and SHOW as statements of a client, and the modes of its transaction.

use super::Session;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::state::errors;
use crate::state::guc::connection::TcpSettings;
use crate::state::guc::{self, on_off};
use crate::state::identity::set_parameter;
use crate::transaction::State;
use crate::transaction::modes::{NamedMode, set_modes};
use crate::transaction::shared_snapshot::may_import;
use crate::utility::set::characteristic;
use crate::utility::show::{fields_of_all, text, text_fields, title};
use base::Timestamp;
use grammar::ast::TransactionMode;
use std::sync::atomic::Ordering;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

impl Session {
    pub(super) fn set_parameter(
        &mut self,
        name: &str,
        value: Option<&str>,
        is_local: bool,
    ) -> SqlResult<()> {
        if let Some(mode) = NamedMode::parse(name, value)? {
            return match &mut self.state {
                State::Implicit(open) | State::Block(open) => mode.set(&self.shared, open),
                _ => Ok(()),
            };
        }

        // The setting would end with this statement.
        if is_local && self.is_idle() {
            self.warn_outside_block("SET LOCAL");
            return Ok(());
        }

        let catalog = self.view().catalog.clone();
        set_parameter(&self.shared, &catalog, name, value, is_local)?;

        // No transaction is open whose rollback could undo the setting.
        if self.is_idle() {
            self.shared.guc.lock().commit();
        }
        Ok(())
    }

    /// Between two transactions, takes the values of ALTER SYSTEM if `pg_reload_conf()` has asked for that.
    #[inline]
    pub(super) fn follow_reload(&self) {
        let Some(known) = self.configuration.as_ref().filter(|_| self.is_idle()) else { return };
        let now = self.engine().configuration_version();
        if known.load(Ordering::Relaxed) != now {
            known.store(now, Ordering::Relaxed);
            self.shared.guc.lock().reload(&self.engine().catalog().current());
        }
    }

    pub(super) fn reset_parameters(&self) {
        let mut guc = self.shared.guc.lock();
        guc.reset_all();
        if self.is_idle() {
            guc.commit();
        }
    }
}

impl Session {
    pub(super) fn set_transaction(
        &mut self,
        modes: &[TransactionMode],
        session: bool,
    ) -> SqlResult<()> {
        // SESSION CHARACTERISTICS are the defaults of later transactions.
        if session {
            for mode in modes {
                let (name, value) = characteristic(*mode);
                self.set_parameter(name, Some(&value), false)?;
            }
            return Ok(());
        }

        // A transaction that began here would end with the statement, and its modes with it.
        if self.is_idle() {
            self.warn_outside_block("SET TRANSACTION");
            return Ok(());
        }
        self.set_transaction_modes(modes)
    }
}

impl Session {
    /// SET TRANSACTION, and the modes of BEGIN.
    pub(super) fn set_transaction_modes(&mut self, modes: &[TransactionMode]) -> SqlResult<()> {
        match &mut self.state {
            State::Implicit(open) | State::Block(open) => set_modes(&self.shared, open, modes),
            _ => Ok(()),
        }
    }
}

impl Session {
    /// SET TRANSACTION SNAPSHOT: the transaction reads what the exporting one reads.
    pub(super) async fn import_snapshot(&mut self, identifier: &str) -> SqlResult<()> {
        let client = self.engine().client().clone();
        let open = match &mut self.state {
            State::Implicit(open) | State::Block(open) => open,
            _ => return Ok(()),
        };

        if open.has_run || !open.savepoints.is_empty() {
            let message = "SET TRANSACTION SNAPSHOT must be called before any query";
            return Err(SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message));
        }

        // Under READ COMMITTED the next statement would have another snapshot.
        if open.isolation == Isolation::ReadCommitted {
            return Err(SqlError::not_supported(
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ",
            ));
        }

        let unknown = || {
            let message = format!("invalid snapshot identifier: \"{identifier}\"");
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        };
        let at = timestamp(identifier).ok_or_else(unknown)?;

        // A read above the last draw would push all writers.
        let drawn = client.now().await;
        let drawn =
            drawn.map_err(|e| errors::from_kv(e, &self.shared.engine.catalog().current()))?;
        if at > drawn || !Box::pin(may_import(&self.shared, at)).await {
            return Err(unknown());
        }

        // From here on it is kept, unless the exporting transaction has ended long ago.
        open.txn.set_snapshot(at);
        open.has_run = true;

        // What an old snapshot needs may have been removed from the store.
        let kept = client.safe_points().await;
        let kept = kept.map_err(|e| errors::from_kv(e, &self.engine().catalog().current()))?;
        match kept.of(Some(self.shared.database)) <= at {
            true => self.import_past(at).await,
            false => Err(unknown()),
        }
    }
}

fn timestamp(identifier: &str) -> Option<Timestamp> {
    let mut parts = identifier.split('-');
    let mut number = || u64::from_str_radix(parts.next()?, 16).ok();
    let (high, low, rest) = (number()?, number()?, number()?);
    (high <= u64::from(u32::MAX) && low <= u64::from(u32::MAX) && rest == 1)
        .then_some(Timestamp(high << 32 | low))
}

impl Session {
    pub(super) fn show(
        &mut self,
        name: Option<&str>,
        output: Output<'_>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let settings = self.settings();
        let Some(name) = name else {
            let fields = fields_of_all();
            sink.begin_rows(&fields, output.formats, &settings, output.announce);
            let guc = self.shared.guc.lock();

            // As in PostgreSQL, SHOW ALL leaves some parameters out.
            for parameter in guc::parameters()
                .iter()
                .filter(|parameter| parameter.is_listed(guc.postgres_version()))
            {
                let value = guc.show(parameter.name)?;
                sink.row(&[text(parameter.name), text(&value), text(parameter.description)])?;
            }
            return Ok(());
        };

        let value = self.shown_value(name)?;

        sink.begin_rows(&text_fields(&[title(name)]), output.formats, &settings, output.announce);
        sink.row(&[text(&value)])?;
        Ok(())
    }

    /// What SHOW prints for a parameter; those of the transaction come from the open one.
    pub(super) fn shown_value(&self, name: &str) -> SqlResult<String> {
        let open = match &self.state {
            State::Implicit(open) | State::Block(open) => Some(open),
            _ => None,
        };
        let (mut guc, is_standby) = (self.shared.guc.lock(), self.engine().catalog().is_standby());
        guc.set_standby(is_standby);

        // SET TRANSACTION changes the open transaction alone. Without one, SHOW tells the defaults
        // of the next one.
        match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => {
                let name = open.map(|_| self.shared.modes.lock().isolation);
                Ok(name.unwrap_or(guc.derived().isolation_name).to_owned())
            }
            "transaction_read_only" => Ok(on_off(
                is_standby
                    || open.map_or(guc.derived().is_read_only, |open| {
                        open.refuses_writes(&self.shared)
                    }),
            )),
            "transaction_deferrable" => {
                let is_deferrable = open.map(|_| self.shared.modes.lock().is_deferrable);
                Ok(on_off(is_deferrable.unwrap_or(guc.derived().is_deferrable)))
            }
            _ => guc.show(name),
        }
    }
}

impl Session {
    /// Tells the session what SHOW says of the server and of the client's socket.
    pub fn describe_connection(&self, server: &[(&str, String)], system: TcpSettings) {
        const PG_READ_ALL_SETTINGS: catalog::Oid = 3374;
        let sees_files = self.view.of_role(self.shared.login).current().has(PG_READ_ALL_SETTINGS);
        let is_told = |(name, value): &&(&str, String)| match *name {
            "data_directory" => sees_files,
            // Each delegated transaction carries the values that are stored.
            "log_line_prefix" => {
                guc::parameter(name).is_some_and(|own| own.default != value.as_str())
            }
            _ => true,
        };
        let told: Vec<_> = server.iter().filter(is_told).cloned().collect();

        let mut guc = self.shared.guc.lock();
        guc.store_all_initial(&told);
        guc.system_tcp = system;
    }

    /// The options that the client's socket should have.
    pub fn tcp_settings(&self) -> TcpSettings {
        self.shared.guc.lock().tcp_settings()
    }
}
