//! What the binder sees of the catalog through a session.

use super::reg;
use super::statement_context::StatementContext;
use crate::access::RequiredPrivileges;
use crate::common::quote;
use catalog::acl::right;
use catalog::{
    CastApplies, CatalogSnapshot, Descriptor, Object, Oid, PG_CATALOG, Policy, Statistics, Table,
    TableKind, TriggerFiring,
};
use plan::catalog_view::{CatalogView, HostFunction, Relation, TypeOrder, UserCast, UserOperator};
use plan::partition_tree::PartitionTree;
use replication::publication;
use std::sync::Arc;
use types::cast::CastContext;
use types::{RowType, SqlError, SqlResult, SqlType};

impl CatalogView for StatementContext {
    fn note_time_constant(&self) {
        self.notes.iter().for_each(|notes| notes.time_constant());
    }

    fn follows_rules(&self, firing: TriggerFiring) -> bool {
        self.runs_rules(firing)
    }

    fn relation(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.relation_in_sight(schema, name)
    }

    fn is_anothers(&self, table: &Table) -> bool {
        table.kind == TableKind::Temporary && !self.is_own_temp_schema(table.schema)
    }

    fn relation_by_oid(&self, oid: Oid) -> Option<Relation> {
        self.note_object(oid);
        readable(&self.catalog.relation_by_oid(oid)?)
    }

    fn table_by_oid(&self, oid: Oid) -> Option<Arc<Table>> {
        self.note_object(oid);
        self.catalog.table(oid).cloned()
    }

    fn partition_tree(&self, table: &Arc<Table>) -> SqlResult<Arc<PartitionTree>> {
        if let Some(notes) = &self.notes {
            notes.partitions(table.oid, self.catalog.partition_generation(table.oid));
        }
        self.shared.engine.partitions.tree(&self.catalog, table)
    }

    fn published_in(&self, table: &Arc<Table>) -> Option<base::change_log::LogPlace> {
        // A table above it may enter a published schema or table. Changes of the database outdate all plans.
        if self.catalog.all::<catalog::Publication>().next().is_some() {
            publication::with_ancestors(&self.catalog, table)
                .for_each(|own| self.note_object(own.oid));
        }
        publication::logged_in(&self.catalog, table)
    }

    fn cluster_version(&self) -> base::Version {
        self.shared.engine.client().active_version()
    }

    fn has_large_object_comments(&self) -> bool {
        self.note_object(self.shared.database);
        let database = self.catalog.database(self.shared.database);
        database.is_some_and(|own| own.has_large_object_comments || !own.notes_comments)
    }

    fn type_named(&self, schema: Option<&str>, name: &str) -> Option<Oid> {
        self.type_in_sight(schema, name)
    }

    fn collation_named(&self, schema: Option<&str>, name: &str) -> Option<Arc<catalog::Collation>> {
        self.collation_by_oid(self.defined(
            grammar::utility::definition::DefinedKind::Collation,
            schema,
            name,
        )?)
    }

    fn collation(&self, oid: Oid) -> Option<Arc<catalog::Collation>> {
        self.collation_by_oid(oid)
    }

    fn has_locale(&self) -> bool {
        types::ObjectNames::has_locale(self)
    }

    fn has_ascii_letters(&self) -> bool {
        types::ObjectNames::has_ascii_letters(self)
    }

    fn has_revised_text_rules(&self) -> bool {
        self.catalog.database(self.shared.database).is_some_and(|own| own.has_revised_text_rules)
    }

    fn cube_comparison(&self) -> Option<Oid> {
        let extension = self.catalog.extension(self.shared.database, "cube")?;
        let mut members = self.catalog.referencing(extension.oid);
        members.find(|own| own.name() == "cube_cmp").map(|own| own.header().oid)
    }

    fn stems(&self) -> types::textsearch::config::Stems {
        types::ObjectNames::stems(self)
    }

    fn postgres_version(&self) -> types::PostgresVersion {
        self.version
    }

    fn domain_collation(&self, ty: Oid) -> Option<Oid> {
        self.collation_of_domain(ty)
    }

    fn reg_type_of(&self, object: Oid) -> Option<Oid> {
        match self.catalog.object_with(object)? {
            catalog::Descriptor::SearchConfiguration(_) => Some(types::oid::REGCONFIG),
            catalog::Descriptor::SearchDictionary(_) => Some(types::oid::REGDICTIONARY),
            _ if self.is_in_other_database(object) => None,
            catalog::Descriptor::Function(_) => Some(types::oid::REGPROC),
            catalog::Descriptor::Schema(_) => Some(types::oid::REGNAMESPACE),
            catalog::Descriptor::Operator(_) => Some(types::oid::REGOPER),
            catalog::Descriptor::Collation(_) => Some(types::oid::REGCOLLATION),
            _ => self.type_name(object).map(|_| types::oid::REGTYPE),
        }
    }

    fn row_type(&self, relation: Oid) -> Option<Oid> {
        self.type_of_rows(relation)
    }

    fn fields_of(&self, ty: Oid) -> Option<Arc<RowType>> {
        let found = types::fields_of(ty)?;
        self.note_object(ty);
        Some(found)
    }

    fn relation_of_rows(&self, row_type: Oid) -> Option<Relation> {
        self.relation_by_oid(self.catalog.object_with(row_type)?.header().oid)
    }

    fn policies(&self, table: &Table, role: Option<Oid>) -> SqlResult<Option<Vec<Policy>>> {
        if role.is_none() && self.is_exempt(table.oid) {
            return Ok(None);
        }
        if let Some(notes) = &self.notes {
            notes.policies(self.policy_reader());
        }
        self.policies_for(table, role.unwrap_or(self.role))
    }

    fn for_user_text(&self) -> Option<Arc<dyn CatalogView>> {
        let mut view = match &self.security {
            Some(security) => security.plain.without_notes(),
            None if self.transition.is_some() => self.without_notes(),
            None => return None,
        };
        view.transition = None;
        view.notes.clone_from(&self.notes);
        Some(Arc::new(view))
    }

    fn check_schema(&self, name: &str) -> SqlResult<()> {
        // The server names its tables wherever they are.
        match self.schema_named(name) {
            Some(schema) if !self.is_superuser && self.security.is_none() => {
                // A cached plan must not outlive a REVOKE.
                self.note_object(schema.oid);
                self.note_object(self.role);
                self.need_of(schema.oid, right::USAGE)
            }
            _ => Ok(()),
        }
    }

    fn check_reg_schemas(&self, reg_type: Oid, text: &str) -> SqlResult<()> {
        if self.is_superuser || !text.contains('.') {
            return Ok(());
        }
        reg::schemas_in(reg_type, text).iter().try_for_each(|schema| self.check_schema(schema))
    }

    fn permits(&self, relations: &[plan::Access], functions: &[Oid]) -> bool {
        // Only a plan that notes the answer may depend on it.
        let Some(notes) = self.notes.as_ref().filter(|_| self.needs_execute()) else { return true };
        let restricted: Vec<Oid> =
            functions.iter().copied().filter(|oid| !self.is_public_function(*oid)).collect();
        if relations.is_empty() && restricted.is_empty() {
            return true;
        }

        let needs = RequiredPrivileges::new(relations.to_vec(), restricted);
        let is_permitted = self.can_run(&needs);
        notes.rights(needs, is_permitted);
        is_permitted
    }

    fn is_for_other_readers(&self) -> bool {
        self.has_other_readers
    }

    fn schema_name(&self, oid: Oid) -> Option<String> {
        self.catalog.schema(oid).map(|schema| schema.name.clone())
    }

    fn schema_exists(&self, name: &str) -> bool {
        self.schema_named(name).is_some()
    }

    fn extension_path(&self) -> String {
        let extensions = self.catalog.all::<catalog::Extension>();
        let schemas = extensions.filter_map(|extension| self.catalog.schema(extension.schema));
        let names =
            schemas.filter(|own| own.database == self.shared.database).map(|own| &*own.name);

        // Unless it is named, the temporary schema comes first.
        let names: Vec<String> =
            names.chain(["pg_temp"]).map(crate::common::quote::identifier).collect();
        names.join(", ")
    }

    fn referencing(&self, table: Oid) -> Vec<Arc<Table>> {
        self.tables_referring_to(table)
    }

    fn statistics(&self, table: &Table) -> Option<Arc<Statistics>> {
        let found = self.statistics_of(table.oid);
        if let Some(notes) = &self.notes {
            notes.statistics(table.oid, found.as_ref().map(|found| found.mark));
        }
        found.filter(|found| !found.lacks_rows).or_else(|| self.filled_statistics(table))
    }

    fn virtual_rows(&self, table: &Table) -> u64 {
        match self.transition_rows(table) {
            Some(rows) => rows.count(),
            None => self.shared.engine.system_views.estimate(self, table),
        }
    }

    fn qualified_text(&self, value: &types::Datum, ty: types::SqlType) -> String {
        let pathless = StatementContext::new(self.shared.clone(), self.catalog.clone(), Vec::new());
        let names = Some(types::Names(Arc::new(pathless)));
        types::text::to_string(value, ty, &types::Settings { names, ..Default::default() })
    }

    fn reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid> {
        self.noted_reg_oid(reg_type, text)
    }

    fn reg_problem(&self, reg_type: Oid, text: &str) -> Option<SqlError> {
        super::reg::problem(reg_type, text)
    }

    fn host_functions(&self, schema: Option<&str>, name: &str) -> Vec<Arc<HostFunction>> {
        let schema = schema.or(self.has_fixed_names().then_some("pg_catalog"));
        crate::routine::functions::named(self, schema, name)
    }

    fn is_before_built_in(&self, schema: &str) -> bool {
        let place = |schema: Oid| self.path.iter().position(|known| *known == schema);
        let own = self.schema_oid(schema).and_then(place);
        !self.has_fixed_names()
            && own.is_some_and(|own| place(PG_CATALOG).is_some_and(|built_in| own < built_in))
    }

    fn function(&self, oid: Oid) -> Option<Arc<HostFunction>> {
        let found = self.catalog.function(oid)?;
        Some(Arc::new(crate::routine::functions::host_function(self, found)))
    }

    fn operators(&self, schema: Option<&str>, symbol: &str) -> Vec<UserOperator> {
        self.operators_in_sight(schema, symbol)
    }

    fn all_operators(&self, symbol: &str) -> Vec<UserOperator> {
        self.operators_anywhere(symbol)
    }

    fn operator(&self, oid: Oid, symbol: &str) -> Option<UserOperator> {
        let found = catalog::Operator::of(self.catalog.object(oid)?)?;
        (found.name == symbol).then(|| for_binder(found))
    }

    fn type_order(&self, ty: Oid) -> TypeOrder {
        self.order_of_type(ty)
    }

    fn cast(&self, source: Oid, target: Oid) -> Option<UserCast> {
        self.written_cast(source, target)
    }

    fn is_own_database(&self, name: &str) -> bool {
        *name == *self.shared.database_name
    }

    fn is_restricted(&self, view: Oid) -> bool {
        let guc = self.shared.guc.lock();
        let kinds = guc.get("restrict_nonsystem_relation_kind").unwrap_or_default();
        view > types::BUILT_IN_MAX && kinds.split(',').any(|kind| kind.trim() == "view")
    }

    fn with_search_path(&self, search_path: &[String]) -> Arc<dyn CatalogView> {
        let (names, version) = catalog::split_stored_path(search_path);
        let (shared, catalog) = (self.shared.clone(), self.catalog.clone());
        let mut view = StatementContext::of_version(shared, catalog, names.to_vec(), version);
        if self.security.is_some() && view.role != self.role {
            view = StatementContext { lent: self.lent, ..view.for_owner(self.role) };
        }
        view.is_referential = self.is_referential;
        view.has_other_readers = self.has_other_readers;
        view.notes.clone_from(&self.notes);
        Arc::new(view)
    }

    fn interrupted(&self) -> Option<SqlError> {
        // A planner on another thread also stops once the session has left it behind.
        functions::waiter_interrupted().or_else(|| self.shared.interrupted())
    }
}

// Casts that users have made, and those of rows to the rows of a parent.

impl StatementContext {
    fn written_cast(&self, source: Oid, target: Oid) -> Option<UserCast> {
        // The casts of a domain are those of its base type.
        let plain = |ty: Oid| types::plain_type(SqlType::new(ty)).oid;
        let (source, target) = (plain(source), plain(target));
        let Some(found) = self.catalog.cast(self.shared.database, source, target) else {
            let is_row =
                is_row_of(&self.catalog, source, target) || is_twin(&self.catalog, source, target);
            return is_row.then_some(UserCast {
                context: CastContext::Implicit,
                function: None,
                is_relabel: true,
            });
        };
        // The types of extensions know these casts themselves.
        let is_own = [source, target].iter().any(|ty| types::own_base_type(*ty).is_some());
        if found.is_relabel && !is_own {
            return None;
        }
        Some(UserCast {
            context: context_of(found.applies),
            // Casts without a function have 0 there.
            function: Some(found.function).filter(|function| *function != 0),
            is_relabel: found.is_relabel,
        })
    }
}

fn context_of(applies: CastApplies) -> CastContext {
    match applies {
        CastApplies::WhenWritten => CastContext::Explicit,
        CastApplies::InAssignments => CastContext::Assignment,
        CastApplies::Everywhere => CastContext::Implicit,
    }
}

/// Whether the rows of a table count as rows of a type: that of a table which it inherits from, or the type
/// that it was made OF.
fn is_row_of(catalog: &CatalogSnapshot, source: Oid, target: Oid) -> bool {
    let Some(Descriptor::Table(table)) = catalog.object_with(source) else { return false };
    let mut parents = table.parents.iter().filter_map(|oid| catalog.table(*oid));
    source == table.row_type
        && (table.of_type == target
            || parents.any(|parent| {
                parent.row_type == target || is_row_of(catalog, parent.row_type, target)
            }))
}

/// True for the row types that one system relation has in the two versions.
fn is_twin(catalog: &CatalogSnapshot, source: Oid, target: Oid) -> bool {
    let relation = |ty: Oid| {
        let table = Table::of(catalog.object_with(ty)?)?;
        (table.row_type == ty).then_some(table.oid)
    };
    let is_twin = source != target
        && [source, target].iter().all(|ty| types::is_defined(*ty) && *ty <= types::BUILT_IN_MAX)
        && relation(source).is_some_and(|own| relation(target) == Some(own));
    if is_twin {
        catalog.define_rows(target);
    }
    is_twin
}

// Operators that users have made.

impl StatementContext {
    fn operators_in_sight(&self, schema: Option<&str>, symbol: &str) -> Vec<UserOperator> {
        let is_fixed = self.has_fixed_names();
        let mut schemas = match schema {
            None if is_fixed => self.path_with_all_schemas(),
            _ => self.schemas_to_search(schema),
        };

        // As with functions, the path never finds temporary ones: the caller of a SECURITY DEFINER function could make them.
        if schema.is_none() && !is_fixed {
            let temporary = self.schema_oid("pg_temp");
            schemas.retain(|own| Some(*own) != temporary);
        }
        let named = schemas.iter().flat_map(|own| self.catalog.operators_named(*own, symbol));
        let named = named.filter(|own| !is_fixed || self.admits_operator(own, schema.is_some()));
        named.map(|operator| for_binder(operator)).collect()
    }

    fn operators_anywhere(&self, symbol: &str) -> Vec<UserOperator> {
        let schemas = self.path_with_all_schemas();
        let named = schemas.iter().flat_map(|own| self.catalog.operators_named(*own, symbol));
        named.map(|operator| for_binder(operator)).collect()
    }
}

fn for_binder(operator: &catalog::Operator) -> UserOperator {
    let catalog::Operator { left, right, function, .. } = *operator;
    UserOperator { oid: operator.oid, schema: operator.schema, left, right, function }
}

// Relations, those that refer to them, and whether their rules apply.

impl StatementContext {
    fn relation_in_sight(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.note_name(schema, name);
        let transition = self.transition.as_ref().filter(|_| schema.is_none());
        if let Some((table, relation)) = transition.and_then(|tables| tables.named(name)) {
            // It has the columns of that table.
            self.note_object(relation);
            return Some(Relation::Table(table.clone()));
        }
        readable(self.find(schema, name)?)
    }

    pub fn tables_referring_to(&self, table: Oid) -> Vec<Arc<Table>> {
        if let Some(notes) = &self.notes {
            notes.referencing(&self.catalog, table);
        }
        self.catalog.referencing_tables(table).cloned().collect()
    }

    fn runs_rules(&self, firing: TriggerFiring) -> bool {
        let is_replica = self.is_replica();
        if let Some(notes) = &self.notes {
            notes.rules(is_replica);
        }
        !self.ignores_rules && firing.fires(is_replica)
    }
}

/// A relation that queries can read: all but indexes.
fn readable(relation: &catalog::Relation) -> Option<Relation> {
    match relation {
        catalog::Relation::Table(table) => Some(Relation::Table(table.clone())),
        catalog::Relation::View(view) => Some(Relation::View(view.clone())),
        catalog::Relation::Sequence(sequence) => Some(Relation::Sequence(sequence.clone())),
        catalog::Relation::Index(..) => None,
    }
}

// Types by their names, and types of rows.

impl StatementContext {
    fn type_in_sight(&self, schema: Option<&str>, name: &str) -> Option<Oid> {
        if let Some(oid) = grammar::referenced_object(name) {
            self.note_object(oid);
            self.define_rows(oid);
            return Some(oid);
        }
        // The type of a relation's rows has the relation's name.
        self.note_name(schema, name);
        let found = self.find_type(schema, name);
        // Expressions that tables keep name types of `public` without it, whatever the path is.
        found.or_else(|| self.find_type(Some("public"), name).filter(|_| schema.is_none()))
    }

    fn type_of_rows(&self, relation: Oid) -> Option<Oid> {
        self.note_object(relation);
        let row_type = match self.catalog.object(relation)? {
            Descriptor::Table(table) if table.row_type != 0 => table.row_type,
            Descriptor::View(view) => view.row_type,
            _ => return None,
        };
        self.define_rows(row_type);
        Some(row_type)
    }

    fn noted_reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid> {
        let found = reg::find(self, reg_type, text);
        if reg_type == types::oid::REGCLASS {
            let names = quote::split_qualified(text).unwrap_or_default();
            match names.as_slice() {
                [name] => self.note_name(None, name),
                [.., schema, name] => self.note_name(Some(schema), name),
                [] => {}
            }
            found.into_iter().for_each(|oid| self.note_object(oid));
        }
        found
    }
}
