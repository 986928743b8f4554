//! Collations, configurations and dictionaries by their names, built-in ones and those of users.

use super::statement_context::StatementContext;
use catalog::{Collation, Locale, NameKind, Oid, PG_CATALOG, Type, TypeBody};
use grammar::utility::definition::DefinedKind;
use std::sync::Arc;
use types::collation::{DEFAULT, Rules};
use types::textsearch::config;
use types::{SqlType, oid};

/// The kind of the objects that values of a type name.
pub(crate) fn kind_of(reg_type: Oid) -> Option<DefinedKind> {
    match reg_type {
        oid::REGCOLLATION => Some(DefinedKind::Collation),
        oid::REGCONFIG => Some(DefinedKind::Configuration),
        oid::REGDICTIONARY => Some(DefinedKind::Dictionary),
        _ => None,
    }
}

/// The namespace of a kind, and the type that names its objects.
pub fn namespace(kind: DefinedKind) -> (NameKind, Oid) {
    match kind {
        DefinedKind::Collation => (NameKind::Collation, oid::REGCOLLATION),
        DefinedKind::Configuration => (NameKind::SearchConfiguration, oid::REGCONFIG),
        DefinedKind::Dictionary => (NameKind::SearchDictionary, oid::REGDICTIONARY),
    }
}

impl StatementContext {
    /// Without a schema the search path decides.
    pub fn defined(&self, kind: DefinedKind, schema: Option<&str>, name: &str) -> Option<Oid> {
        let (names, reg_type) = namespace(kind);
        let built_in = || match kind {
            DefinedKind::Collation => Collation::built_in_named(name).map(|found| found.oid),
            _ => config::named(name, reg_type),
        };
        // A user's collation goes before one that PostgreSQL 15 lacks.
        let goes_first = |found: &Oid| schema.is_some() || Collation::newer_name(*found).is_none();
        let within = |schema: Oid| {
            self.catalog
                .named(names, schema, name)
                .or_else(|| (schema == PG_CATALOG).then(built_in)?.filter(goes_first))
        };
        let found = self.schemas_to_search(schema).into_iter().find_map(within);

        // The dictionary of the extension has no row that would tell its schema.
        found.or_else(|| (schema.is_none() || name == "unaccent").then(built_in)?)
    }

    /// Its schema and its name.
    pub fn defined_name(&self, kind: DefinedKind, object: Oid) -> Option<(Oid, String)> {
        if let Some(found) = self
            .catalog
            .object(object)
            .filter(|found| found.names().iter().any(|name| name.kind == namespace(kind).0))
        {
            return Some((found.header().schema, found.name().to_owned()));
        }
        let name = match kind {
            DefinedKind::Collation => Collation::built_in_by_oid(object)?.name.clone(),
            _ => config::name_of(object, namespace(kind).1)?,
        };
        let extension = self.unaccent().filter(|_| object == config::UNACCENT_DICTIONARY);
        Some((extension.map_or(PG_CATALOG, |extension| extension.schema), name))
    }

    /// The extension whose dictionary and template are built in, and are listed where it is installed.
    pub fn unaccent(&self) -> Option<&Arc<catalog::Extension>> {
        self.catalog.extension(self.shared.database, "unaccent")
    }

    /// As SQL writes it: with its schema, unless the search path finds it.
    pub fn shown_defined(&self, kind: DefinedKind, object: Oid) -> Option<String> {
        let (schema, name) = self.defined_name(kind, object)?;
        let is_on_path = schema == PG_CATALOG || self.path.contains(&schema);
        match is_on_path && self.defined(kind, None, &name) == Some(object) {
            true => Some(self.quoted(&name)),
            false => Some(format!(
                "{}.{}",
                self.quoted(&self.catalog.schema(schema)?.name),
                self.quoted(&name)
            )),
        }
    }

    /// That of the database.
    pub(crate) fn locale(&self) -> Option<&Locale> {
        self.catalog.database(self.shared.database).map(|database| &database.locale)
    }

    /// `default` has the locale of the database.
    pub fn collation_by_oid(&self, oid: Oid) -> Option<Arc<Collation>> {
        let found =
            self.catalog.get::<Collation>(oid).or_else(|| Collation::built_in_by_oid(oid))?;
        Some(match oid {
            DEFAULT => {
                Arc::new(Collation { locale: self.locale()?.clone(), ..Collation::clone(found) })
            }
            _ => found.clone(),
        })
    }

    /// The collation that COLLATE has given a domain, or one that it is made of.
    pub fn collation_of_domain(&self, ty: Oid) -> Option<Oid> {
        let own = types::element_of(ty).filter(|_| types::domain_of(ty).is_none()).unwrap_or(ty);
        let TypeBody::Domain(body) = &self.catalog.get::<Type>(own)?.body else { return None };
        Some(body.collation)
            .filter(|own| *own != 0)
            .or_else(|| self.collation_of_domain(body.base.oid))
    }

    /// The collation that counts for values of a type. `named`: the one that COLLATE names, or 0.
    pub fn effective_collation(&self, named: Oid, ty: Oid) -> Oid {
        let own = types::plain_type(SqlType::new(ty)).oid;
        let own = types::element_of(own)
            .map_or(own, |element| types::plain_type(SqlType::new(element)).oid);
        let of_type = || types::type_by_oid(own).map_or(0, |info| info.collation);
        Some(named)
            .filter(|named| *named != 0)
            .or_else(|| self.collation_of_domain(ty))
            .unwrap_or_else(of_type)
    }

    /// The rules by which such values are ordered; `None` for their bytes.
    pub fn order_of(&self, named: Oid, ty: SqlType) -> Option<Rules> {
        let own = types::base_oid(ty.oid);
        let is_row = types::is_row_type(types::element_of(own).unwrap_or(own));
        let collation = if is_row { DEFAULT } else { self.effective_collation(named, ty.oid) };
        self.collation_by_oid(collation)?.locale.rules().map(|rules| rules.for_type(ty.oid))
    }
}
