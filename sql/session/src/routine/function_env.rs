//! What functions ask of the session: its settings, its roles and its clock.

use crate::common::tokens::parse_within_budget;
use crate::resolve::statement_context::StatementContext;
use crate::state::guc::on_off;
use crate::state::identity::set_parameter;
use crate::state::listed_session::SessionInfo;
use crate::transaction::modes::NamedMode;
use ::functions::{FunctionEnv, Waiter};
use std::net::SocketAddr;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid};

impl StatementContext {
    /// What others can see of this session.
    fn info(&self) -> Option<Arc<SessionInfo>> {
        self.shared.engine.sessions.lock().get(&self.shared.session_id).cloned()
    }
}

impl FunctionEnv for StatementContext {
    fn clock_timestamp(&self) -> i64 {
        // A decline holds without its error.
        let _ = self.shared.note_ordered_value();
        self.shared.now_micros()
    }

    fn ascending_nanos(&self, step: i64) -> i64 {
        let now = self.clock_timestamp().saturating_mul(1000);
        let mut last = self.shared.last_uuid_nanos.lock();
        *last = now.max(last.saturating_add(step));
        *last
    }

    fn random_u64(&self) -> u64 {
        self.shared.random.lock().next()
    }

    fn secret_u64(&self) -> u64 {
        // Two sessions may ask at the same time, and a clock need not give another number each time.
        self.shared.engine.clock().secret() ^ self.shared.random.lock().next_unseeded()
    }

    fn set_seed(&self, seed: f64) {
        self.shared.random.lock().seed(seed);
    }

    fn notice(&self, notice: SqlError) {
        self.shared.notice(notice);
    }

    fn current_user(&self) -> String {
        let now = self.follows_set_role.then(|| self.shared.identity());
        let own = now.filter(|now| !now.is_definer && now.lent.is_none());
        self.role_name(own.map_or(self.role, |now| now.current))
    }

    fn session_user(&self) -> String {
        self.role_name(self.shared.guc.lock().derived().identity.session)
    }

    fn system_user(&self) -> Option<String> {
        self.shared.guc.lock().system_user().map(str::to_owned)
    }

    fn current_database(&self) -> String {
        self.shared.database_name.clone()
    }

    fn search_path(&self, implicit: bool) -> Vec<String> {
        let explicit = |oid: &&Oid| implicit || self.is_on_explicit_path(**oid);
        let schemas = self.path.iter().filter(explicit);
        schemas.filter_map(|oid| Some(self.catalog.schema(*oid)?.name.clone())).collect()
    }

    fn interrupted(&self) -> Option<SqlError> {
        self.shared.interrupted()
    }

    fn offload(&self, call: functions::BoxedCall) -> SqlResult<()> {
        self.shared.offload(call)
    }

    fn for_other_thread(&self) -> Arc<dyn FunctionEnv> {
        Arc::new(self.without_notes())
    }

    fn view_rows(&self, view: &str) -> Vec<Vec<Datum>> {
        self.shared.engine.system_views.own_rows(self.shown(), view)
    }

    fn listening_channels(&self) -> Vec<String> {
        self.shared.require_gateway().map_or(Vec::new(), |()| self.shared.inbox.channels())
    }

    fn backend_pid(&self) -> i32 {
        self.shared.process_id
    }

    fn connection(&self) -> Option<[SocketAddr; 2]> {
        self.info()?.connection
    }

    fn current_query(&self) -> Option<String> {
        Some(self.info()?.activity.lock().query.to_string())
    }

    fn setting(&self, name: &str) -> Option<String> {
        // SET TRANSACTION changes these for the open transaction only.
        let modes = *self.shared.modes.lock();
        match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => Some(modes.isolation.to_owned()),
            "transaction_read_only" => Some(on_off(modes.is_read_only)),
            "transaction_deferrable" => Some(on_off(modes.is_deferrable)),
            _ => self.shared.guc.lock().show(name).ok(),
        }
    }

    fn set_setting(&self, name: &str, value: &str, local: bool) -> SqlResult<String> {
        if let Some(mode) = NamedMode::parse(name, Some(value))? {
            return mode.set_in_query(&self.shared);
        }
        if !local {
            self.shared.require_gateway_in_block()?;
        }
        set_parameter(&self.shared, &self.catalog, name, Some(value), local)?;
        self.shared.guc.lock().show(name)
    }

    fn reg_name(&self, reg_type: Oid, object: Oid) -> Option<String> {
        let before = || crate::resolve::reg::name(self.before.as_deref()?, reg_type, object);
        crate::resolve::reg::name(self, reg_type, object).or_else(before)
    }

    fn reg_lookup(&self, reg_type: Oid, name: &str) -> SqlResult<Option<Oid>> {
        use plan::CatalogView;
        self.check_reg_schemas(reg_type, name)?;
        match CatalogView::reg_oid(self, reg_type, name) {
            Some(found) => Ok(Some(found)),
            None => crate::resolve::reg::problem(reg_type, name).map_or(Ok(None), Err),
        }
    }

    fn parse_type(&self, name: &str) -> SqlResult<SqlType> {
        crate::resolve::reg::syntax_problem(oid::REGTYPE, name).map_or(Ok(()), Err)?;
        let parsed = parse_within_budget(name, grammar::parse_data_type);
        parsed.and_then(|ty| binder::written_type(&ty, self)).map_err(|mut error| {
            // It is no position in the statement.
            error.position = None;
            error
        })
    }

    fn reg_missing(&self, reg_type: Oid, name: &str) -> SqlError {
        binder::no_such_object(self, reg_type, name)
    }

    fn catalog_function(&self, name: &str, args: &[Datum]) -> Option<SqlResult<Datum>> {
        if self.shared.shadow.is_some()
            && !reads_only_catalog(name)
            && let Err(error) = self.shared.require_gateway()
        {
            return Some(Err(error));
        }

        let system_views = self.shared.engine.system_views;
        let found = system_views.call(self, name, args);
        // An object that was dropped after the transaction's snapshot is still there for it.
        let is_known = matches!(&found, Some(Ok(value)) if !matches!(value, Datum::Null));
        match &self.before {
            Some(before) if !is_known => match system_views.call(before, name, args) {
                Some(Ok(value)) => Some(Ok(value)),
                _ => found,
            },
            _ => found,
        }
    }
}

/// The functions of the catalog that applications call, and that answer the same on every node.
fn reads_only_catalog(name: &str) -> bool {
    let names = [
        "pg_has_role",
        "pg_get_serial_sequence",
        "pg_get_userbyid",
        "pg_trigger_depth",
        "format_type",
        "row_security_active",
        "satisfies_hash_partition",
    ];
    names.contains(&name) || (name.starts_with("has_") && name.ends_with("_privilege"))
}
