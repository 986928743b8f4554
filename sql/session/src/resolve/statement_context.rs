//! One catalog snapshot seen through a session's search path.

use super::plan_dependencies::{Notes, PlanDependencies};
use super::search_path::{find_schema, on_path};
use super::young_storage;
use crate::access::{EffectiveRole, SecurityContext};
use crate::routine::language::Transition;
use crate::state::guc::PlannerSettings;
use crate::state::identity::is_superuser_role;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::referential::ConstraintPlans;
use base::Timestamp;
use base::zoo::Bug;
use catalog::acl::right;
use catalog::{CatalogSnapshot, Oid, PG_CATALOG, PendingStatistics, Statistics};
use std::sync::{Arc, OnceLock};
use types::PostgresVersion;

/// What binder and executor see of the catalog and of the session.
pub struct StatementContext {
    pub shared: Arc<SessionState>,
    pub catalog: Arc<CatalogSnapshot>,
    /// The version of PostgreSQL that the session answers as, or under which a stored query was made.
    pub version: PostgresVersion,
    /// `quote_all_identifiers`.
    pub(super) quotes_all: bool,
    /// Schemas to look into, in order; `pg_catalog` is among them.
    pub path: Vec<Oid>,
    /// The same by name, as `search_path` says it.
    pub path_names: Vec<String>,
    /// The tables of the trigger whose code it is for.
    pub(crate) transition: Option<Arc<Transition>>,
    /// [`Transaction::changes_version`] when it was made.
    pub(crate) changes_version: u64,
    /// Statistics that the transaction itself has made.
    pub(crate) analysed: PendingStatistics,
    /// The role whose privileges count: `current_user`.
    pub role: Oid,
    pub is_superuser: bool,
    /// That role is the session's own, so `set_config('role', …)` changes `current_user` within the statement.
    pub(crate) follows_set_role: bool,
    /// The role that functions act for, if it is another one.
    pub(crate) lent: Option<Oid>,
    /// Set while a query of the server's own is planned.
    pub(crate) security: Option<Arc<SecurityContext>>,
    /// The parameter `row_security`.
    pub row_security: bool,
    /// It serves a foreign key: FORCE ROW LEVEL SECURITY does not count.
    pub(crate) is_referential: bool,
    /// It plans the cursor of a definer, which its caller may fetch from.
    pub(crate) has_other_readers: bool,
    pub(crate) planner: Option<Arc<PlannerSettings>>,
    pub(crate) is_audited: bool,
    /// The same role with all that it may act for, once that was asked.
    pub(crate) acting: OnceLock<EffectiveRole>,
    /// In a transaction with one snapshot: the catalog as it was there, which relations of the catalog show.
    /// What the transaction does goes by the newest one.
    pub before: Option<Arc<StatementContext>>,
    /// Schema, name and OID of the table and sequences that are being created: the table's defaults and checks may name them.
    pub(super) new_relations: Vec<(Oid, String, Oid)>,
    /// Rules do not act: rows are copied.
    pub(super) ignores_rules: bool,
    /// Set while a statement is planned.
    pub(super) notes: Option<Notes>,
    pub(crate) constraint_plans: ConstraintPlans,
    /// Set for the query of `sharddb.as_of`. Its catalog is that of this past, wherever the session is.
    pub(crate) as_of: Option<Arc<crate::state::past::Past>>,
}

/// The schemas of a search path.
fn resolved(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    role: Oid,
    path_names: &[String],
) -> Vec<Oid> {
    // Two schemas may come on top.
    let mut path = Vec::with_capacity(path_names.len() + 2);
    for name in path_names {
        let name = on_path(catalog, role, name);

        // PostgreSQL passes over schemas that do not exist or are repeated.
        if let Some(schema) = find_schema(shared, catalog, name)
            && !path.contains(&schema.oid)
        {
            path.push(schema.oid);
        }
    }

    // Unless the path names them, temporary tables are found first and `pg_catalog` second.
    if !path.contains(&PG_CATALOG) {
        path.insert(0, PG_CATALOG);
    }
    if let Some(temp) = find_schema(shared, catalog, "pg_temp")
        && !path.contains(&temp.oid)
    {
        path.insert(0, temp.oid);
    }
    path
}

impl StatementContext {
    /// Resolves a search path against a snapshot.
    pub fn new(
        shared: Arc<SessionState>,
        catalog: Arc<CatalogSnapshot>,
        path_names: Vec<String>,
    ) -> StatementContext {
        let version = shared.postgres_version();
        StatementContext::of_version(shared, catalog, path_names, version)
    }

    pub(super) fn of_version(
        shared: Arc<SessionState>,
        catalog: Arc<CatalogSnapshot>,
        path_names: Vec<String>,
        version: PostgresVersion,
    ) -> StatementContext {
        let (identity, catalog) = (shared.identity(), catalog.under(version));
        let role = identity.current;

        let path = resolved(&shared, &catalog, role, &path_names);

        let is_superuser = is_superuser_role(&catalog, role);
        let acting = OnceLock::new();
        let (planner, quotes_all) = {
            let guc = shared.guc.lock();
            (guc.derived().planner.clone(), guc.derived().types.quotes_all_identifiers)
        };
        let mut view = StatementContext {
            version,
            quotes_all,
            shared,
            catalog,
            path,
            path_names,
            analysed: PendingStatistics::default(),
            role,
            is_superuser,
            follows_set_role: !identity.is_definer && identity.lent.is_none(),
            lent: identity.lent,
            security: None,
            row_security: identity.row_security,
            is_referential: identity.is_referential,
            has_other_readers: false,
            planner,
            is_audited: identity.is_audited,
            acting,
            transition: None,
            changes_version: 0,
            before: None,
            new_relations: Vec::new(),
            ignores_rules: false,
            notes: None,
            constraint_plans: ConstraintPlans::default(),
            as_of: None,
        };

        // Schemas that the role may not use are left out of its path.
        if !is_superuser {
            view.leave_out_forbidden();
        }
        view
    }

    /// The same, where `regclass` constants also find a relation that is not in the catalog yet.
    pub fn with_new_relation(&self, relation: &catalog::Header) -> StatementContext {
        let mut view = self.without_notes();
        view.new_relations.push((relation.schema, relation.name.clone(), relation.oid));
        view
    }

    /// The view for the query of a cursor that outlasts the running function.
    pub(crate) fn for_cursor(self: Arc<Self>) -> Arc<StatementContext> {
        if !self.shared.guc.lock().derived().identity.is_definer {
            return self;
        }
        self.for_other_readers()
    }

    /// The view for a query whose rows another role may fetch, as after DECLARE and SET ROLE.
    pub(crate) fn for_other_readers(&self) -> Arc<StatementContext> {
        Arc::new(StatementContext { has_other_readers: true, ..self.without_notes() })
    }

    /// The catalog that its relations show.
    pub(crate) fn shown(&self) -> &StatementContext {
        self.before.as_deref().unwrap_or(self)
    }

    /// Schemas that the role may not use are not on its path.
    fn leave_out_forbidden(&mut self) {
        let mut path = std::mem::take(&mut self.path);
        path.retain(|schema| *schema == PG_CATALOG || self.may_use(*schema));
        self.path = path;
    }

    /// May the role use what is in a schema?
    pub fn may_use(&self, schema: Oid) -> bool {
        self.need_of(schema, right::USAGE).is_ok()
    }

    /// The same view, which notes what is asked of the catalog.
    pub(crate) fn noting(&self) -> StatementContext {
        StatementContext { notes: Some(Notes::new(&self.catalog)), ..self.without_notes() }
    }

    /// A copy that notes nothing.
    pub(crate) fn without_notes(&self) -> StatementContext {
        StatementContext {
            shared: self.shared.clone(),
            catalog: self.catalog.clone(),
            version: self.version,
            quotes_all: self.quotes_all,
            path: self.path.clone(),
            path_names: self.path_names.clone(),
            transition: self.transition.clone(),
            changes_version: self.changes_version,
            analysed: self.analysed.clone(),
            role: self.role,
            is_superuser: self.is_superuser,
            follows_set_role: self.follows_set_role,
            lent: self.lent,
            security: self.security.clone(),
            row_security: self.row_security,
            is_referential: self.is_referential,
            has_other_readers: self.has_other_readers,
            planner: self.planner.clone(),
            is_audited: self.is_audited,
            acting: self.acting.clone(),
            before: self.before.clone(),
            new_relations: self.new_relations.clone(),
            ignores_rules: self.ignores_rules,
            as_of: self.as_of.clone(),

            notes: None,
            constraint_plans: ConstraintPlans::default(),
        }
    }

    /// The same view with the system relations of a version.
    pub fn under(&self, version: PostgresVersion) -> StatementContext {
        StatementContext {
            version,
            catalog: self.catalog.clone().under(version),
            ..self.without_notes()
        }
    }

    /// The search path and the version, to be stored with a query.
    pub fn stored_path(&self) -> Vec<String> {
        catalog::stored_path(&self.path_names, self.version)
    }

    /// The same view for another role.
    pub fn of_role(&self, role: Oid) -> StatementContext {
        let is_superuser = is_superuser_role(&self.catalog, role);
        let follows_set_role = self.follows_set_role && role == self.role;
        StatementContext {
            role,
            is_superuser,
            follows_set_role,
            acting: OnceLock::new(),
            ..self.without_notes()
        }
    }

    /// The view that functions get which are called with this one: it is that of the role for which they run.
    pub(crate) fn for_functions(self: &Arc<Self>) -> Arc<StatementContext> {
        match (&self.security, self.lent) {
            (Some(security), _) => security.plain.clone(),
            (None, Some(role)) => Arc::new(self.of_role(role)),
            (None, None) => self.clone(),
        }
    }

    /// The same view for the expressions of a table's indexes. As in PostgreSQL, whatever builds an index computes them for
    /// the table's owner.
    pub fn for_indexes_of(&self, table: &catalog::Table) -> StatementContext {
        let lent = (self.lent.is_some() || table.owner != self.role).then_some(table.owner);
        StatementContext { lent, ..self.without_notes() }
    }

    /// The view of a session that acts for an owner: its search path has the schemas that he may use.
    pub(crate) fn for_owner(&self, owner: Oid) -> StatementContext {
        let mut view = StatementContext { lent: None, security: None, ..self.of_role(owner) };
        view.path = resolved(&self.shared, &self.catalog, owner, &self.path_names);
        if !view.is_superuser {
            view.leave_out_forbidden();
        }
        view
    }

    /// The view for a statement of a constraint, with the rules that act on it.
    pub(crate) fn for_constraint(&self, owner: Oid) -> StatementContext {
        StatementContext { is_referential: true, ..self.for_owner(owner) }
    }

    /// The same view for statements on which rules do not act.
    pub fn without_rules(&self) -> StatementContext {
        StatementContext { ignores_rules: true, ..self.without_notes() }
    }

    /// The parameter `session_replication_role` is `replica`.
    pub(crate) fn is_replica(&self) -> bool {
        self.shared.guc.lock().derived().is_replica
    }

    /// See [`PlannerSettings::key`].
    pub(crate) fn planner_key(&self) -> u64 {
        self.planner.as_ref().map_or(0, |own| own.key)
    }

    /// What was noted.
    pub(crate) fn uses(&self) -> PlanDependencies {
        self.notes.as_ref().map(Notes::take).unwrap_or_default()
    }

    /// False if no partitioned table was noted so far.
    pub(crate) fn may_use_partitions(&self) -> bool {
        self.notes.as_ref().is_none_or(Notes::has_partitions)
    }

    /// Which columns of a view can be written; none if its rows cannot be changed.
    pub(crate) fn updatable_columns(&self, schema: &str, view: &str) -> Vec<bool> {
        // Nothing is written through the views of the catalog.
        if ["pg_catalog", "information_schema"].contains(&schema) {
            return Vec::new();
        }
        let settings = self.shared.settings();
        binder::updatable_columns(schema, view, &self.bind_context("", &settings))
    }

    /// The rows of a table that a trigger names.
    pub(crate) fn transition_rows(
        &self,
        table: &catalog::Table,
    ) -> Option<&Arc<executor::TransitionRows>> {
        self.transition.as_ref()?.rows(table)
    }

    /// What ANALYZE has found out about a table.
    pub fn statistics_of(&self, table: Oid) -> Option<Arc<Statistics>> {
        match self.analysed.get(table) {
            Some(own) => Some(own.clone()),
            None if (self.as_of.is_some() || self.shared.is_in_past())
                && self.has_other_columns_now(table) =>
            {
                None
            }
            None => self.shared.engine.catalog().statistics(table),
        }
    }

    /// The size of a temporary table that was empty when the transaction began. No ANALYZE runs by itself so soon.
    pub(super) fn filled_statistics(&self, table: &catalog::Table) -> Option<Arc<Statistics>> {
        /// The table may grow while a plan is kept.
        const ROWS_MIN: u64 = 100;

        if table.kind != catalog::TableKind::Temporary {
            return None;
        }
        let inserted = self.shared.inserted_rows(table.oid).filter(|rows| *rows > 0)?;
        let was_empty = table.on_commit != catalog::OnCommit::PreserveRows
            || self.shared.engine.catalog().current().table(table.oid).is_none();
        was_empty
            .then(|| Arc::new(Statistics { rows: inserted.max(ROWS_MIN), ..Statistics::default() }))
    }

    /// The statistics of now hold values of the types of now.
    fn has_other_columns_now(&self, table: Oid) -> bool {
        let types = |catalog: &CatalogSnapshot| {
            Some(
                catalog
                    .table(table)?
                    .columns
                    .iter()
                    .map(|column| (column.id, column.ty))
                    .collect::<Vec<_>>(),
            )
        };
        types(&self.catalog) != types(&self.shared.engine.catalog().current())
    }

    /// How many rows a table has, if ANALYZE has counted them.
    pub fn counted_rows(&self, table: Oid) -> Option<u64> {
        Some(self.statistics_of(table).filter(|found| !found.lacks_rows)?.rows)
    }

    /// A number that changes with the statistics of a table.
    pub(crate) fn statistics_mark(&self, table: Oid) -> Option<u64> {
        Some(self.statistics_of(table)?.mark)
    }

    /// True when rows can be changed through a view.
    pub fn is_updatable(&self, schema: &str, view: &str) -> bool {
        !self.updatable_columns(schema, view).is_empty()
    }
}

/// Notes of what plans rest on.
impl StatementContext {
    pub(super) fn note_name(&self, schema: Option<&str>, name: &str) {
        let Some(notes) = &self.notes else { return };
        match schema {
            None => notes.name(&self.catalog, &self.path, name),
            Some(schema) => notes.name(&self.catalog, self.schema_oid(schema).as_slice(), name),
        }
    }

    pub(super) fn note_object(&self, oid: Oid) {
        if let Some(notes) = &self.notes {
            notes.object(&self.catalog, oid);
        }
    }
}

// The view that a statement has of the catalog.

/// [`make_view`] for the next statement, which reads at the transaction's snapshot if that stays.
pub fn statement_view(
    shared: &Arc<SessionState>,
    transaction: Option<&Transaction>,
) -> StatementContext {
    view_at(shared, transaction, transaction.and_then(|open| open.old_snapshot(shared)))
}

/// [`make_view`] for a statement that reads at a snapshot; `None` for one that is not drawn yet.
pub(crate) fn view_at(
    shared: &Arc<SessionState>,
    transaction: Option<&Transaction>,
    snapshot: Option<Timestamp>,
) -> StatementContext {
    let (mut view, catalog) = (make_view(shared, transaction), shared.engine.catalog());

    // Any query of a trigger reads its transition tables. A definition would outlive them, so it has [`make_view`].
    view.transition = transaction.and_then(|open| open.transition.clone());
    let Some(transaction) = transaction.filter(|_| !shared.is_in_past()) else { return view };

    // Relations of the catalog show what was there at the snapshot.
    if let Some(first) = &transaction.first_catalog
        && first.id() != catalog.current_id()
    {
        let before = transaction.changes.over(first);
        let path = view.path_names.clone();
        view.before = Some(Arc::new(StatementContext::new(shared.clone(), before, path)));
    }

    if let Some(at) = snapshot.filter(|_| !Bug::YoungStorageRead.is_planted())
        && let Some(restricted) = young_storage::hide(catalog, &view.catalog, transaction, at)
    {
        view.catalog = Arc::new(restricted);
    }

    for table in &transaction.rewritten {
        let old = Some(catalog::Descriptor::Table(table.clone()));
        view.catalog = Arc::new(view.catalog.with_changes([(&table.oid, &old)]));
    }
    view
}

/// The catalog that a statement sees, through the search path.
pub fn make_view(
    shared: &Arc<SessionState>,
    transaction: Option<&Transaction>,
) -> StatementContext {
    let mut catalog = shared.engine.catalog().current();
    if let Some(transaction) = transaction {
        catalog = transaction.changes.over(&catalog);
    }
    let catalog = shared.past().map_or(catalog, |past| past.catalog.clone());
    let path = shared.guc.lock().derived().search_path.clone();
    let mut view = StatementContext::new(shared.clone(), catalog, path);
    if let Some(transaction) = transaction {
        view.analysed = transaction.changes.statistics();
        view.changes_version = transaction.changes_version;
    }
    view
}
