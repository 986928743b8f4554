//! The begin of a session.

use super::{Session, ViewKey};
use super::{client_log, login};
use crate::common::api::ConnectParams;
use crate::common::sink::NoSink;
use crate::execute::job::Job;
use crate::monitor::counters::Counter;
use crate::resolve::statement_context::StatementContext;
use crate::routine::events;
use crate::state::cancel::CancelToken;
use crate::state::engine::Engine;
use crate::state::guc::{Guc, INHERITED, role_value};
use crate::state::past::READ_AT;
use crate::state::session_state::{SessionState, oldest_superuser};
use crate::transaction::State;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Database, Role};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use types::Severity;
use types::{SqlError, SqlResult, sqlstate};

impl Engine {
    /// Starts a session. Errors are FATAL: the connection ends with them.
    #[inline(never)]
    pub fn connect(self: &Arc<Engine>, params: ConnectParams) -> BoxFuture<'_, SqlResult<Session>> {
        Box::pin(async move {
            // In this order no reload is missed.
            let configuration = self.configuration_version();
            let catalog = self.catalog().current();
            let opened = Session::open(self.clone(), &catalog, configuration, params.clone());
            match &opened {
                Ok(session) => session.log_connection(),
                Err(error) if params.connection.is_some() => {
                    client_log::log_refusal(&params, error)
                }
                Err(_) => {}
            }
            opened.map_err(|error| error.with_severity(Severity::Fatal))
        })
    }

    /// Starts a session for the server's own work. It needs no login: it is that of the oldest superuser, whatever the
    /// role or the database allow, and of their settings it has only the [`INHERITED`] ones.
    pub fn connect_internally(self: &Arc<Engine>, database: &str) -> SqlResult<Session> {
        self.connect_with(self.catalog().current(), database)
    }

    /// An unattended session of any role, which needs no login. Its statements stay out of `pg_stat_statements`. With
    /// `has_presets` it begins with the settings of the role and the database, or else with the [`INHERITED`] ones.
    pub(crate) fn connect_for_job(
        self: &Arc<Engine>,
        (role, database): (&Role, &Database),
        has_presets: bool,
        settings: &[(&str, &str)],
    ) -> SqlResult<Session> {
        let (user, name) = (role.name.clone(), database.name.clone());
        let params =
            ConnectParams { user, database: name, is_untracked: true, ..Default::default() };
        let catalog = self.catalog().current();

        let usual = login::job_parameters(&catalog, role, database, &params)?;
        let mut guc = Guc::new(role.oid, &role.name, role.is_superuser);
        for name in INHERITED {
            guc.set_initial(name, usual.get(name).unwrap_or_default())?;
        }
        if has_presets {
            // They may name another role to begin as.
            guc = usual;
            guc.begin_as("role", role_value(0, "none"), role.is_superuser);
            guc.begin_as(
                "session_authorization",
                role_value(role.oid, &role.name),
                role.is_superuser,
            );
        }
        settings.iter().try_for_each(|(name, value)| guc.set_initial(name, value))?;

        let session = Session::start(self.clone(), &catalog, (role, database), params, guc)?;
        session.shared.is_unattended.store(true, Ordering::Relaxed);
        Ok(session)
    }

    /// The same for a database that only this catalog may have.
    pub(super) fn connect_with(
        self: &Arc<Engine>,
        catalog: Arc<CatalogSnapshot>,
        database: &str,
    ) -> SqlResult<Session> {
        let role = oldest_superuser(&catalog)?;
        let params = ConnectParams {
            user: role.name.clone(),
            database: database.into(),
            ..ConnectParams::default()
        };
        let database = catalog.database_named(database).ok_or_else(|| no_database(database))?;

        let usual = login::parameters(&catalog, role, database.oid, &params)?;
        let mut guc = Guc::new(role.oid, &role.name, true);
        for name in INHERITED {
            guc.set_initial(name, usual.get(name).unwrap_or_default())?;
        }
        let session = Session::start(self.clone(), &catalog, (role, database), params, guc)?;
        session.shared.is_internal.store(true, Ordering::Relaxed);
        Ok(session)
    }
}

fn no_database(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_DATABASE, format!("database \"{name}\" does not exist"))
}

impl Session {
    /// Runs the login triggers for a client, and answers their notices. After an error the session has to be closed.
    #[inline(never)]
    pub fn fire_login_triggers(&mut self) -> BoxFuture<'_, SqlResult<Vec<SqlError>>> {
        Box::pin(async move {
            if !events::has_login_triggers(&self.view()) {
                return Ok(Vec::new());
            }
            self.note_time();

            // They run in the present, whatever time the client wants to read.
            let read_at = self.shared.guc.lock().derived().read_at.clone();
            if read_at.is_some() {
                self.shared.guc.lock().store_initial(READ_AT.to_owned(), String::new());
            }

            let (drafts, mut sink) = (self.drafts(), NoSink);
            let fired =
                drafts.scope(std::pin::pin!(self.run_job(Job::Login, true, &mut sink))).await;
            fired.map_err(|error| error.with_severity(Severity::Fatal))?;
            if let Some(read_at) = read_at {
                self.shared.guc.lock().store_initial(READ_AT.to_owned(), read_at);
            }

            let mut notices = std::mem::take(&mut *self.shared.notices.lock());
            notices.retain(|notice| self.shared.guc.lock().derived().wants(notice.severity));
            Ok(notices)
        })
    }

    pub(super) fn open(
        engine: Arc<Engine>,
        catalog: &Arc<CatalogSnapshot>,
        configuration: u64,
        params: ConnectParams,
    ) -> SqlResult<Session> {
        // Without a name, the database is the one that is called like the role.
        let name = if params.database.is_empty() { &params.user } else { &params.database };
        let role = login::role(&engine, catalog, &params.user)?;
        let database = catalog.database_named(name).ok_or_else(|| no_database(name))?;

        // What can refuse the session comes before others can see it.
        login::check_database(&engine, catalog, &role, database)?;
        if params.is_replication() && !crate::logical::may_replicate(&role) {
            return Err(crate::access::refused(
                "must be superuser or replication role to start walsender",
            ));
        }
        let guc = login::parameters(catalog, &role, database.oid, &params)?;
        let serves_client = !params.is_replication() && !params.is_untracked;
        let mut session = Session::start(engine, catalog, (&role, database), params, guc)?;
        session.gateway.serves_client = serves_client;
        session.configuration = Some(AtomicU64::new(configuration));
        if serves_client {
            let SessionState { drafts, engine, .. } = &*session.shared;
            drafts.tid_aliases().enable(engine.node().0, engine.clock().wall_millis());
        }
        Ok(session)
    }

    fn start(
        engine: Arc<Engine>,
        catalog: &Arc<CatalogSnapshot>,
        (role, database): (&Role, &Database),
        params: ConnectParams,
        mut guc: Guc,
    ) -> SqlResult<Session> {
        guc.set_standby(engine.catalog().is_standby());
        guc.take_reports();

        let cancel = Arc::new(CancelToken::default());
        let info = engine.register(&params, role.oid, database.oid, cancel);
        info.activity.lock().application_name = guc.get("application_name").unwrap_or("").into();

        let is_replication = params.is_replication();
        let shared = Arc::new(SessionState {
            is_replication,
            ..SessionState::new(engine, database, role.oid, &info, guc)
        });

        let warnings = std::mem::take(&mut shared.guc.lock().left_out);
        warnings.into_iter().for_each(|warning| shared.notice(warning));
        shared.count_in_database(Counter::Sessions);
        Ok(Session::of(shared, catalog))
    }

    pub(super) fn of(shared: Arc<SessionState>, catalog: &Arc<CatalogSnapshot>) -> Session {
        let path = shared.guc.lock().derived().search_path.clone();
        let path_version = shared.guc.lock().path_version();
        let view = Arc::new(StatementContext::new(shared.clone(), catalog.clone(), path));

        Session {
            info: shared.info.clone(),
            shared,
            state: State::Idle,
            rows: 0,
            view,
            view_key: ViewKey {
                catalog: catalog.id(),
                changes: 0,
                first: 0,
                snapshot: None,
                path: path_version,
            },
            unreachable_past: None,
            gateway: Default::default(),
            shadowing: None,
            configuration: None,
            kept: Default::default(),
        }
    }
}
