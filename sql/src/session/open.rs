//! The begin of a session.

use super::api::ConnectParams;
use super::cancel::CancelToken;
use super::engine::Engine;
use super::guc::Guc;
use super::listed_session::SessionInfo;
use super::login;
use super::portals::Portals;
use super::session::{Session, ViewKey};
use super::shared::{Random, SessionSequences, Shared};
use super::transaction::State;
use super::view::SessionView;
use catalog::{CatalogSnapshot, Database, Oid};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32};
use types::{SqlError, SqlResult, sqlstate};

/// The state of a session that begins.
fn shared_of(
    engine: Arc<Engine>,
    database: &Database,
    login: Oid,
    info: &SessionInfo,
    guc: Guc,
) -> Shared {
    // Sessions that begin at the same time differ in their ids, and those of other nodes in the
    // node.
    let seed = engine.clock().now().0 ^ (info.id << 32);
    let sequence = engine.clock().wall_millis() ^ (engine.node().0 << 48);

    Shared {
        engine,
        database: database.oid,
        database_name: database.name.clone(),
        login,
        process_id: info.process_id,
        session_id: info.id,
        cancel: info.cancel.clone(),
        guc: Mutex::new(guc),
        sequences: Mutex::new(SessionSequences::default()),
        notices: Mutex::new(Vec::new()),
        random: Mutex::new(Random::new(seed, sequence)),
        statements: Mutex::default(),
        cursors: Arc::default(),
        happened: Mutex::default(),
        modes: Mutex::default(),
        portals: Portals::default(),
        transaction: info.transaction.clone(),
        pending: Mutex::default(),
        inbox: Arc::default(),
        current_rows: Mutex::default(),
        orders: Mutex::default(),
        large_objects: Mutex::default(),
        constraints: Mutex::default(),
        trigger_depth: AtomicU32::new(0),
        has_commit_actions: AtomicBool::new(false),
        code_depth: AtomicU32::new(0),
        temp_bytes: Arc::default(),
        drafts: types::Drafts::default(),
    }
}

impl Session {
    pub(super) fn open(
        engine: Arc<Engine>,
        catalog: &Arc<CatalogSnapshot>,
        params: ConnectParams,
    ) -> SqlResult<Session> {
        // Without a name, the database is the one that is called like the role.
        let name = if params.database.is_empty() { &params.user } else { &params.database };
        let role = login::role(&engine, catalog, &params.user)?;
        let database = catalog.database_named(name).ok_or_else(|| {
            let message = format!("database \"{name}\" does not exist");
            SqlError::new(sqlstate::UNDEFINED_DATABASE, message)
        })?;

        // What can refuse the session comes before others can see it.
        login::check_database(&engine, catalog, &role, database)?;
        let guc = login::parameters(catalog, &role, database.oid, &params)?;
        let cancel = Arc::new(CancelToken::default());
        let info = engine.register(&params, role.oid, database.oid, cancel);
        info.activity.lock().application_name = guc.get("application_name").unwrap_or("").into();

        let path = guc.derived().search_path.clone();
        let path_version = guc.path_version();
        let shared = Arc::new(shared_of(engine, database, role.oid, &info, guc));

        let view = Arc::new(SessionView::new(shared.clone(), catalog.clone(), path));
        Ok(Session {
            shared,
            info,
            state: State::Idle,
            view,
            view_key: ViewKey { catalog: catalog.id(), changes: 0, first: 0, path: path_version },
        })
    }
}
