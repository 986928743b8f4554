//! The names of objects, for values that show them.

use super::statement_context::StatementContext;
use ::functions::FunctionEnv;
use catalog::Type;
use types::{Datum, Oid, SqlResult, SqlType};

impl types::ObjectNames for StatementContext {
    fn object_name(&self, reg_type: Oid, object: Oid) -> Option<String> {
        FunctionEnv::reg_name(self, reg_type, object)
    }

    fn object_named(&self, reg_type: Oid, name: &str) -> Option<SqlResult<Datum>> {
        let usable = plan::CatalogView::check_reg_schemas(self, reg_type, name);
        Some(usable.and_then(|()| binder::resolve_reg_constant(self, reg_type, name)))
    }

    fn domain_condition(
        &self,
        base: SqlType,
        condition: &str,
        value: &Datum,
        violation: &dyn Fn() -> types::SqlError,
    ) -> SqlResult<Datum> {
        crate::execute::domain_condition::holds(self, base, condition, value, violation)
    }

    fn denies_built_in_function(&self) -> bool {
        self.lacks_built_in_function()
    }

    fn has_locale(&self) -> bool {
        self.locale().is_some_and(|locale| locale.order != 0 || locale.case_rules().is_some())
            || types::ObjectNames::has_ascii_letters(self)
    }

    fn has_ascii_letters(&self) -> bool {
        let database = self.catalog.database(self.shared.database);
        database.is_some_and(|own| own.has_revised_text_rules && own.locale.is_written_as_c())
    }

    fn stems(&self) -> types::textsearch::config::Stems {
        self.catalog.database(self.shared.database).map(|own| own.stems()).unwrap_or_default()
    }

    fn search_mappings(&self, configuration: Oid) -> Option<Vec<(u8, Oid)>> {
        let found = self
            .catalog
            .get::<catalog::SearchConfiguration>(configuration)
            .filter(|_| !self.is_in_other_database(configuration))?;
        Some(found.mappings.iter().map(|mapping| (mapping.token, mapping.dictionary)).collect())
    }

    fn search_dictionary(
        &self,
        dictionary: Oid,
    ) -> Option<types::textsearch::config::Definition<'_>> {
        self.catalog
            .get::<catalog::SearchDictionary>(dictionary)
            .filter(|_| !self.is_in_other_database(dictionary))
            .map(|found| found.definition())
    }

    fn type_schema(&self, type_oid: Oid) -> Option<String> {
        let schema = self.catalog.object_with(type_oid)?.header().schema;
        self.catalog.schema(schema).map(|schema| schema.name.clone())
    }

    fn is_new_label(&self, type_oid: Oid, label: &str) -> bool {
        let Some(own) = self.catalog.get::<Type>(type_oid).and_then(|ty| ty.label(label)) else {
            return false;
        };

        if self.shared.is_in_past() {
            return own.is_pending;
        }

        // The committed catalog is without the changes of this transaction. There the label may have
        // another name.
        let committed = self.shared.engine.catalog().current();
        let labels = committed.get::<Type>(type_oid).map_or(&[][..], |ty| ty.labels());
        !labels.iter().any(|known| !known.is_pending && known.key == own.key)
    }
}
