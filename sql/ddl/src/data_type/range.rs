//! CREATE TYPE … AS RANGE.

use super::super::Ddl;
use catalog::{Header, Oid, RangeBody, Type, TypeBody};
use grammar::ast::{ObjectName, RangeOption};
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// What CREATE TYPE … AS RANGE says.
struct RangeOptions {
    subtype: Oid,
    /// Schema and name of the multirange type, where the statement names it.
    multirange: Option<(Oid, String)>,
    difference: Oid,
    collation: Oid,
}

impl Ddl<'_> {
    async fn range_options(&mut self, options: &[RangeOption]) -> SqlResult<RangeOptions> {
        let mut subtype = None;
        let mut multirange = None;
        let mut difference = None;
        let mut collation = None;
        let mut class = None;
        for option in options {
            match option {
                RangeOption::Subtype(ty) => {
                    subtype = Some(binder::written_type(ty, &*self.view())?.oid);
                }
                RangeOption::MultirangeTypeName(name) => {
                    let (schema, name) = self.schema_for(name, false).await?;
                    multirange = Some((schema.oid, name));
                }
                RangeOption::SubtypeDiff(name) => difference = Some(name),
                RangeOption::Collation(name) => collation = Some(name),
                RangeOption::SubtypeOpClass(name) => class = Some(name),
                RangeOption::Canonical(_) => {
                    return Err(SqlError::not_supported(
                        "canonical functions of range types are not supported",
                    ));
                }
            }
        }
        let subtype = subtype.ok_or_else(|| {
            SqlError::new(sqlstate::SYNTAX_ERROR, "type attribute \"subtype\" is required")
        })?;

        if let Some(class) = class {
            self.check_subtype_class(class, SqlType::new(subtype))?;
        }
        let difference = match difference {
            Some(name) => self.difference_of(name, subtype)?,
            None => 0,
        };
        let collation = match collation {
            Some(name) => self.collation_of(name, SqlType::new(subtype))?,
            None => 0,
        };
        if collation != 0 && self.view().order_of(collation, SqlType::new(subtype)).is_some() {
            return Err(SqlError::not_supported("ranges of texts with a locale are not supported"));
        }
        Ok(RangeOptions { subtype, multirange, difference, collation })
    }

    /// The bounds of a range have the usual order of their type.
    fn check_subtype_class(&self, class: &ObjectName, subtype: SqlType) -> SqlResult<()> {
        let name = class.last().folded();
        let class_of =
            |name: Option<&str>| self.class_of(catalog::IndexMethod::Btree, subtype, name);
        if class_of(Some(&name))? == class_of(None)? {
            return Ok(());
        }
        Err(SqlError::not_supported(format!("subtype_opclass {class} is not supported"))
            .with_hint("A range type can only have the default operator class of its subtype."))
    }

    /// CREATE TYPE … AS RANGE makes two types: ranges, and sets of them.
    pub(super) async fn create_range_type(
        &mut self,
        schema: Oid,
        name: &str,
        options: &[RangeOption],
    ) -> SqlResult<()> {
        let RangeOptions { subtype, multirange: named, difference, collation } =
            self.range_options(options).await?;

        // Without a name of its own, the second type is beside the first one.
        let (multirange_schema, multirange_name) = match named {
            Some(named) => named,
            None => (schema, multirange_name_of(name)),
        };

        // The two types name each other, so this OID is needed before the first type is written.
        let multirange = self.new_oid().await?;
        let body = RangeBody { subtype, multirange, difference, collation, ..RangeBody::default() };
        let range = self.new_type(schema, name, TypeBody::Range(body)).await?;
        let body = catalog::MultirangeBody { range, ..Default::default() };
        let created = Type {
            header: Header::new(multirange, multirange_schema, &multirange_name),
            body: TypeBody::Multirange(body),
            array_type: 0,
            array_name: self.array_name(multirange_schema, &multirange_name),
            unknown: Default::default(),
        };
        self.create(created.into()).await
    }

    /// The function that tells how far apart two values of a range's subtype are.
    fn difference_of(&mut self, name: &ObjectName, subtype: Oid) -> SqlResult<Oid> {
        let (function, returns) = self.function_of(name, &[subtype, subtype])?;
        if returns != oid::FLOAT8 {
            let subtype = types::sql_name(subtype);
            let message = format!(
                "range subtype diff function {name}({subtype}, {subtype}) must return type double \
                 precision"
            );
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        self.view().need_of(function, catalog::acl::right::EXECUTE)?;
        Ok(function)
    }
}

/// `floatrange` has `floatmultirange`; a name without `range` gets `_multirange`.
fn multirange_name_of(name: &str) -> String {
    match name.rfind("range") {
        Some(at) => format!("{}multi{}", &name[..at], &name[at..]),
        None => format!("{name}_multirange"),
    }
}
