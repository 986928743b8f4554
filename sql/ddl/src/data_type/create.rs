//! CREATE TYPE.

use super::super::Ddl;
use super::labels;
use crate::messages::column_named_twice;
use catalog::{Attribute, BaseBody, CompositeBody, Header, NameKind, Oid, Type, TypeBody};
use grammar::ast::{AttributeDef, DataType, Ident, ObjectName, TypeDefinition};
use sql::common::names::{NAME_BYTES_MAX, fold};
use sql::state::errors::name_taken;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(crate) async fn create_type(
        &mut self,
        name: &ObjectName,
        definition: &TypeDefinition,
    ) -> SqlResult<()> {
        let (schema, name) = self.schema_for(name, false).await?;
        self.check_type_is_new(schema.oid, &name)?;

        let body = match definition {
            TypeDefinition::Enum(labels) => {
                TypeBody::Enum(self.with_hash_oids(labels::new_body(labels)?)?)
            }
            TypeDefinition::Composite(attributes) => {
                TypeBody::Composite(self.composite_body(attributes)?)
            }
            // A range type comes with a second one, for sets of ranges.
            TypeDefinition::Range(options) => {
                return self.create_range_type(schema.oid, &name, options).await;
            }
            // Functions can name the type before it has any.
            TypeDefinition::Shell if self.view().is_superuser => TypeBody::Base(shell()),
            TypeDefinition::Shell => {
                return Err(sql::access::refused("must be superuser to create a base type"));
            }
        };
        self.new_type(schema.oid, &name, body).await.map(|_| ())
    }

    /// Fails if the schema has a type of this name.
    pub(super) fn check_type_is_new(&mut self, schema: Oid, name: &str) -> SqlResult<()> {
        match self.view().catalog.named(NameKind::Type, schema, name) {
            Some(_) => Err(name_taken(NameKind::Type, name)),
            None => Ok(()),
        }
    }

    /// Writes a type and makes it known to this process: no other session can use it before the
    /// transaction has committed, since none can find its name.
    pub(crate) async fn new_type(
        &mut self,
        schema: Oid,
        name: &str,
        body: TypeBody,
    ) -> SqlResult<Oid> {
        let oid = self.new_oid().await?;
        let created = Type {
            header: Header::new(oid, schema, name),
            body,
            array_type: 0,
            array_name: self.array_name(schema, name),
            unknown: Default::default(),
        };
        self.create(created.into()).await?;
        Ok(oid)
    }

    /// The name of the type's arrays: `_name`, with more of `_` in front while that is taken.
    pub(super) fn array_name(&mut self, schema: Oid, name: &str) -> String {
        let view = self.view();
        let mut array_name = name.to_owned();
        loop {
            array_name.insert(0, '_');

            // The name is cut at its end, so that the `_` stays in front.
            while array_name.len() > NAME_BYTES_MAX {
                array_name.pop();
            }
            if view.catalog.named(NameKind::Type, schema, &array_name).is_none() {
                return array_name;
            }
        }
    }

    fn composite_body(&mut self, attributes: &[AttributeDef]) -> SqlResult<CompositeBody> {
        let mut body = CompositeBody::default();
        for attribute in attributes {
            self.add_attribute(&mut body, &attribute.name, &attribute.data_type)?;
            if let Some(collation) = &attribute.collation {
                self.check_attribute_collation(&attribute.name, collation)?;
            }
        }
        Ok(body)
    }

    /// Attributes have the collation of their type, so COLLATE may name only one that means the same.
    pub(super) fn check_attribute_collation(
        &mut self,
        attribute: &Ident,
        collation: &ObjectName,
    ) -> SqlResult<()> {
        let is_same = match fold(collation.last()).as_str() {
            "default" => true,
            "C" | "POSIX" => !plan::CatalogView::has_locale(&*self.view()),
            _ => false,
        };
        if is_same {
            return Ok(());
        }
        let message =
            format!("collation {collation} of attribute \"{}\" is not supported", fold(attribute));
        Err(SqlError::not_supported(message)
            .with_hint("Write COLLATE where the attribute is compared or sorted."))
    }

    /// Adds a field behind the others.
    pub(super) fn add_attribute(
        &mut self,
        body: &mut CompositeBody,
        name: &Ident,
        data_type: &DataType,
    ) -> SqlResult<()> {
        let name = fold(name);
        if body.attributes.iter().any(|known| known.name == name) {
            return Err(column_named_twice(&name));
        }
        let ty = self.part_type(data_type)?;
        super::super::columns::check_column_type(&name, ty)?;

        // Dependencies know a field by its number, so a number is used once.
        body.next_number += 1;
        let number = body.next_number;
        let (comment, unknown) = (None, Default::default());
        body.attributes.push(Attribute { number, name, ty, comment, unknown });
        Ok(())
    }
}

/// What `pg_type` shows of a type that has only a name.
fn shell() -> BaseBody {
    BaseBody {
        len: 4,
        by_value: true,
        align: b'i',
        storage: b'p',
        category: b'P',
        ..BaseBody::default()
    }
}
