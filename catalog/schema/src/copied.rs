//! A descriptor as a copy of its database gets it, by a restore or from a TEMPLATE.
//!
//! Rows stay in their partitions unless the key names objects, so an enum value must hash in the copy as in the original.

use crate::descriptor::value::renumber;
use crate::descriptor::{
    BoundKind, DdlEvent, Descriptor, Object, Oid, PartitionStrategy, Table, Trigger, Type, TypeBody,
};
use crate::object_columns::Parts;
use crate::snapshot::CatalogSnapshot;
use base::Version;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, text};

/// The new OID for each old one.
type Number<'a> = &'a dyn Fn(Oid) -> Oid;

impl CatalogSnapshot {
    /// An object of this catalog under other OIDs, for a cluster whose version is `active`.
    pub fn renumbered(
        &self,
        mut object: Descriptor,
        number: &dyn Fn(Oid) -> Oid,
        active: Version,
    ) -> SqlResult<Descriptor> {
        object.check_version(active)?;

        match &mut object {
            Descriptor::Type(ty) => self.keep_hashes(Arc::make_mut(ty), number, active)?,
            Descriptor::Database(own)
                if own.has_revised_stems && active < Version::INTEGRITY
                    || own.has_stems_of_18 && active < Version::UNICODE_KEYS =>
            {
                self.check_no_stems()?;
                let own = Arc::make_mut(own);
                own.has_revised_stems &= active >= Version::INTEGRITY;
                own.has_stems_of_18 = false;
            }
            Descriptor::Table(table) => {
                let table = Arc::make_mut(table);
                self.renumber_values(table, number)?;
                self.renumber_trigger_comments(table, number);
            }
            _ => {}
        }
        object.renumber(&mut |oid| number(oid));
        Ok(object)
    }

    /// Older nodes would look for other stems than the stored ones.
    fn check_no_stems(&self) -> SqlResult<()> {
        let is_stemmed = |ty: Oid| matches!(ty, oid::TSVECTOR | oid::TSQUERY);
        let has_stems = |table: &&Arc<Table>| {
            table.stored_columns().any(|own| self.has_part(own.ty.oid, &is_stemmed))
        };
        let Some(table) = self.tables().find(has_stems) else { return Ok(()) };
        Err(SqlError::not_supported(format!(
            "table \"{}\" holds stems of text search: run \"sharddb cluster upgrade\" before it is copied",
            table.name
        )))
    }

    fn keep_hashes(&self, ty: &mut Type, number: Number<'_>, active: Version) -> SqlResult<()> {
        let own = ty.oid;
        let TypeBody::Enum(body) = &mut ty.body else { return Ok(()) };
        let mut is_lost = false;
        for label in &mut body.labels {
            label.original_oid = Some(label.hashed_oid()).filter(|old| *old != number(label.oid));
            // Older nodes would ignore the field, and look in other partitions than newer ones.
            is_lost |= label.original_oid.take_if(|_| active < Version::INTEGRITY).is_some();
        }

        let is_hashed_by_it = |table: &&Arc<Table>| {
            let keys =
                table.partition_key.iter().filter(|key| key.strategy == PartitionStrategy::Hash);
            keys.flat_map(|key| &key.parts).any(|part| self.has_part(part.ty.oid, &|ty| ty == own))
        };
        if is_lost && let Some(table) = self.tables().find(is_hashed_by_it) {
            return Err(SqlError::not_supported(format!(
                "table \"{}\" is partitioned by the hash of an enum: run \"sharddb cluster upgrade\" before it is copied",
                table.name
            )));
        }
        Ok(())
    }

    /// A table keeps values: what older rows have in an added column, and its bounds as a partition.
    fn renumber_values(&self, table: &mut Table, number: Number<'_>) -> SqlResult<()> {
        for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
            if let Some(value) = &mut column.missing {
                *value = self.renumbered_value(value, column.ty.oid, number)?;
                renumber(
                    &mut column.missing_encoded,
                    self.has_part(column.ty.oid, &types::is_reg),
                    number,
                )?;
            }
        }

        let key = self.first_parent(table).and_then(|parent| parent.partition_key.as_ref());
        let (Some(key), Some(bound)) = (key, &mut table.bound) else { return Ok(()) };
        for values in [&mut bound.values, &mut bound.from, &mut bound.to] {
            for (value, part) in values.iter_mut().zip(key.parts.iter().cycle()) {
                if value.kind == BoundKind::Value {
                    value.text = self.renumbered_value(&value.text, part.ty.oid, number)?;
                    renumber(
                        &mut value.encoded,
                        self.has_part(part.ty.oid, &types::is_reg),
                        number,
                    )?;
                }
            }
        }
        Ok(())
    }

    /// Works on the text: the process does not know the types of a backup.
    fn renumbered_value(&self, value: &str, ty: Oid, number: Number<'_>) -> SqlResult<String> {
        if !self.has_part(ty, &types::is_reg) {
            return Ok(value.to_owned());
        }

        match self.parts_of(ty) {
            Parts::None | Parts::Bounds(_) => {
                Ok(value.parse().map_or_else(|_| value.to_owned(), |old| number(old).to_string()))
            }
            Parts::Base(base) => self.renumbered_value(value, base, number),
            Parts::Fields(fields) => types::map_fields(value, |at, field| {
                self.renumbered_value(field, fields.get(at).copied().unwrap_or(oid::TEXT), number)
            }),
            Parts::Elements(element) => {
                let (texts, settings) = (SqlType::new(oid::TEXT_ARRAY), Settings::default());
                let mut parsed = text::parse(texts, value, &settings)?;
                if let Datum::Array(array) = &mut parsed {
                    for item in &mut Arc::make_mut(array).values {
                        let Datum::Text(old) = item else { continue };
                        *old = self.renumbered_value(old, element, number)?.into();
                    }
                }
                Ok(text::to_string(&parsed, texts, &settings))
            }
        }
    }

    /// The OID of a partition's copy of a trigger is computed from two others.
    fn renumber_trigger_comments(&self, table: &mut Table, number: Number<'_>) {
        let (own, parent) = (table.oid, self.first_parent(table));
        for comment in &mut table.trigger_comments {
            let above = std::iter::successors(parent, |table| self.first_parent(table));
            let mut triggers = above.flat_map(|table| &table.triggers).map(|trigger| trigger.oid);
            if let Some(trigger) =
                triggers.find(|oid| Trigger::copied_oid(*oid, own) == comment.part)
            {
                comment.part = Trigger::copied_oid(number(trigger), number(own));
            }
        }
    }

    pub(crate) fn first_parent(&self, table: &Table) -> Option<&Arc<Table>> {
        self.table(*table.parents.first()?)
    }
}

impl Descriptor {
    /// Fails for one from another cluster that the nodes of this version would misread.
    pub fn check_version(&self, active: Version) -> SqlResult<()> {
        if active < Version::INTEGRITY && has_newer_options(self)
            || active < Version::BOUND_DEFINITIONS && self.has_bound_definitions()
            || active < Version::UNICODE_KEYS && has_unicode_keys(self)
            || active < Version::REGIONS && names_tablespace(self)
            || active < Version::FOREIGN_DATA && self.is_foreign_object()
            || active < Version::STORED_EXTENSIONS && is_of_stored_extension(self)
            || active < Version::REVISED_TEXT_RULES
                && matches!(self, Descriptor::Database(own) if own.has_revised_text_rules)
            || active < Version::POSTGIS
                && matches!(self, Descriptor::Extension(own) if own.name == "postgis")
        {
            return Err(SqlError::not_supported(format!(
                "\"{}\" has options of a later release: run \"sharddb cluster upgrade\" before it is copied",
                self.name()
            )));
        }

        match self {
            Descriptor::Table(table) => check_table(table, active),
            _ => Ok(()),
        }
    }
}

/// Older nodes would ignore these fields.
fn check_table(table: &Table, active: Version) -> SqlResult<()> {
    let feature = match table {
        _ if active < Version::DDL_WITHOUT_REWRITE
            && (table.has_former_key
                || table.stored_columns().any(|own| own.is_unstored || own.is_retagged)) =>
        {
            "rows in the form of a later release"
        }
        _ if active < Version::DROPPED_KEY_COLUMNS
            && table.columns.iter().any(|own| own.is_dropped && table.has_values(own)) =>
        {
            "a dropped column in the keys of its rows"
        }
        _ if active < Version::STORED_PREDICATES
            && table.indexes.iter().any(|index| index.membership != 0) =>
        {
            "a stored index predicate"
        }
        _ if active >= Version::INTEGRITY => return Ok(()),
        _ if table
            .columns
            .iter()
            .any(|column| crate::Collation::newer_name(column.collation).is_some()) =>
        {
            "a collation of a later release"
        }
        _ if table.indexes.iter().any(|index| index.buckets > 0) => "hash buckets",
        _ if table.triggers.iter().any(|trigger| !trigger.partition_firings.is_empty()) => {
            "a trigger that is enabled for only some partitions"
        }
        _ => return Ok(()),
    };

    Err(SqlError::not_supported(format!(
        "table \"{}\" has {feature}: run \"sharddb cluster upgrade\" before it is copied",
        table.name
    )))
}

/// True for roles, privileges, event triggers and replication that older nodes would misread.
fn has_newer_options(object: &Descriptor) -> bool {
    match object {
        Descriptor::Role(role) => role.has_newer_limits(),
        Descriptor::Database(database) => {
            database.locale.builtin.is_some()
                || database.built_in.iter().any(|own| own.class == Table::CLASS)
        }
        Descriptor::Collation(collation) => collation.locale.builtin.is_some(),
        Descriptor::EventTrigger(trigger) => trigger.event == DdlEvent::Login,
        Descriptor::Publication(publication) => publication.has_generated_columns,
        Descriptor::Subscription(subscription) => subscription.has_newer_options(),
        _ => false,
    }
}

fn names_tablespace(object: &Descriptor) -> bool {
    match object {
        Descriptor::Table(table) => table.tablespace != 0,
        Descriptor::Database(database) => database.tablespace != 0,
        other => matches!(other, Descriptor::Tablespace(_)),
    }
}

fn is_of_stored_extension(object: &Descriptor) -> bool {
    match object {
        Descriptor::Extension(extension) => extension.is_stored,
        Descriptor::StoredExtension(_) => true,
        other => {
            other.header().dependencies.iter().any(|own| own.kind == crate::DependencyKind::Member)
        }
    }
}

fn has_unicode_keys(object: &Descriptor) -> bool {
    match object {
        Descriptor::Table(table) => table.indexes.iter().any(|index| index.has_unicode_trigrams),
        Descriptor::Type(ty) => {
            matches!(&ty.body, TypeBody::Coded(body) if body.code == oid::UNICODE_CITEXT)
        }
        _ => false,
    }
}
