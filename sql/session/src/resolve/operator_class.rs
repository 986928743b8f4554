//! Operator classes: which types an index of a method can hold.

use super::statement_context::StatementContext;
use crate::common::missing::no_object;
use crate::extensions;
use catalog::{Extension, Header, Index, IndexMethod, Oid, Table, Type, TypeBody};
use functions::postgres::recorded;
use std::sync::{Arc, LazyLock};
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// A row of `pg_opclass`.
struct OperatorClass {
    oid: Oid,
    method: Oid,
    name: String,
    input: Oid,
    /// The type that PostgreSQL stores in the index; 0 for that of the values.
    key: Oid,
    is_default: bool,
    /// The extension that brings it; empty for PostgreSQL's own.
    extension: &'static str,
}

static CLASSES: LazyLock<Vec<OperatorClass>> = LazyLock::new(|| {
    let of_extensions = extensions::CLASSES.iter();
    let of_extensions = of_extensions
        .flat_map(|(extension, classes)| classes.iter().map(|class| (*extension, *class)))
        .zip(extensions::FIRST..);
    let mut out = own_classes();
    out.extend(of_extensions.map(|((extension, (method, name, input, is_default)), oid)| {
        let key = match name {
            "gin_trgm_ops" | "gin__int_ops" => oid::INT4,
            "gin_hstore_ops" => oid::TEXT,
            _ => 0,
        };
        let (method, name) = (method.oid(), name.to_owned());
        OperatorClass { oid, method, name, input, key, is_default, extension }
    }));
    out
});

/// An operator class of an installed extension. The catalog stores only the extension.
pub struct ExtensionClass {
    pub class: Arc<catalog::OperatorClass>,
    pub extension: Oid,
}

impl StatementContext {
    pub fn extension_classes(&self) -> Vec<ExtensionClass> {
        let all = extensions::CLASSES.iter().flat_map(|(extension, classes)| {
            let installed = self.catalog.extension(self.shared.database, extension);
            classes.iter().map(move |class| (installed, *class))
        });

        let installed = all.zip(extensions::FIRST..).filter_map(
            |((extension, (method, name, input, is_default)), oid)| {
                let extension = extension?;
                let class = catalog::OperatorClass {
                    header: Header {
                        owner: extension.owner,
                        ..Header::new(oid, extension.schema, name)
                    },
                    method,
                    input: self.installed_type(extension, input).unwrap_or(input),
                    is_default,
                    ..catalog::OperatorClass::default()
                };
                Some(ExtensionClass { class: Arc::new(class), extension: extension.oid })
            },
        );
        installed.collect()
    }

    /// The type that an extension has made for a code: each database has its own.
    fn installed_type(&self, extension: &Extension, code: Oid) -> Option<Oid> {
        // The one class for `anyarray` is that of `ltree[]`.
        if code == oid::ANYARRAY {
            return types::array_of(self.installed_type(extension, oid::LTREE)?);
        }
        let is_same = |own: Oid| own == code || (oid::is_citext(own) && oid::is_citext(code));
        let has_code =
            |ty: &&Arc<Type>| matches!(&ty.body, TypeBody::Coded(body) if is_same(body.code));
        self.catalog
            .referencing(extension.oid)
            .filter_map(<Type as catalog::Object>::of)
            .find(has_code)
            .map(|ty| ty.oid)
    }

    /// An operator class of a user or of an extension.
    pub fn operator_class(&self, oid: Oid) -> Option<Arc<catalog::OperatorClass>> {
        match (extensions::FIRST..=types::BUILT_IN_MAX).contains(&oid) {
            true => self
                .extension_classes()
                .into_iter()
                .map(|own| own.class)
                .find(|class| class.oid == oid),
            false => self.catalog.get::<catalog::OperatorClass>(oid).cloned(),
        }
    }
}

/// `opckeytype`.
pub fn storage_type(class: Oid) -> Oid {
    CLASSES.iter().find(|known| known.oid == class).map_or(0, |known| known.key)
}

/// PostgreSQL's own.
fn own_classes() -> Vec<OperatorClass> {
    let Some(rows) = recorded("pg_opclass") else { return Vec::new() };
    let places = ["oid", "opcmethod", "opcname", "opcintype", "opcdefault", "opckeytype"];
    let places: Vec<usize> = places.iter().filter_map(|name| rows.column(name)).collect();
    let class = |row: Vec<functions::postgres::Value>| {
        let text = |place: usize| row[places[place]].as_deref().unwrap_or_default();
        OperatorClass {
            oid: text(0).parse().unwrap_or_default(),
            method: text(1).parse().unwrap_or_default(),
            name: text(2).to_owned(),
            input: text(3).parse().unwrap_or_default(),
            key: text(5).parse().unwrap_or_default(),
            is_default: text(4) == "t",
            extension: "",
        }
    };
    rows.map(class).collect()
}

/// The operator class under which an index holds values of a type. 0 stands for the type's own, also where
/// the statement names it. `has_extension` tells which extensions are there.
pub fn operator_class(
    method: IndexMethod,
    ty: SqlType,
    named: Option<&str>,
    has_extension: &dyn Fn(&str) -> bool,
) -> SqlResult<Oid> {
    let plain = holds_all_ordered(method, has_extension);
    if plain && named.is_none() && default_class(IndexMethod::Btree, ty) != 0 {
        return Ok(0);
    }

    let is_there = |class: &&OperatorClass| {
        class.method == method.oid()
            && (class.extension.is_empty() || has_extension(class.extension))
    };
    let of_method = || CLASSES.iter().filter(is_there);
    let inputs = accepted(ty);

    // Without a name it is the default class, for which 0 stands.
    let Some(name) = named else {
        return match of_method().any(|class| class.is_default && inputs.contains(&class.input)) {
            true => Ok(0),
            false => Err(no_default(method, ty)),
        };
    };

    if !of_method().any(|class| class.name == name) {
        return Err(no_class(method, name));
    }
    // An integer is an OID without any conversion.
    let is_taken = |input: Oid| {
        inputs.contains(&input) || (input == oid::OID && types::base_oid(ty.oid) == oid::INT4)
    };
    match of_method().find(|class| class.name == name && is_taken(class.input)) {
        Some(class) => Ok(if class.is_default { 0 } else { class.oid }),
        None => {
            let ty = types::format_type(ty.oid, -1);
            let message = format!("operator class \"{name}\" does not accept data type {ty}");
            Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
        }
    }
}

/// With these extensions the index holds every type that has an order.
fn holds_all_ordered(method: IndexMethod, has_extension: &dyn Fn(&str) -> bool) -> bool {
    match method {
        IndexMethod::Gin => has_extension("btree_gin"),
        IndexMethod::Gist => has_extension("btree_gist"),
        _ => false,
    }
}

/// The name of an operator class, and the extension that brings it; empty for PostgreSQL's own.
pub fn operator_class_name(class: Oid) -> Option<(&'static str, &'static str)> {
    let found = CLASSES.iter().find(|known| known.oid == class)?;
    Some((found.name.as_str(), found.extension))
}

/// The name of PostgreSQL's own default class for exactly this type.
pub fn builtin_default(method: IndexMethod, input: Oid) -> Option<&'static str> {
    let is_meant = |class: &&OperatorClass| {
        (class.method, class.input) == (method.oid(), input)
            && class.is_default
            && class.extension.is_empty()
    };
    CLASSES.iter().find(is_meant).map(|class| class.name.as_str())
}

/// The default operator class of a type, as `pg_index` lists it.
pub fn default_class(method: IndexMethod, ty: SqlType) -> Oid {
    let inputs = accepted(ty);
    let classes = CLASSES.iter().filter(|class| class.method == method.oid() && class.is_default);
    let place = |class: &&OperatorClass| inputs.iter().position(|input| *input == class.input);
    classes.filter(|class| place(class).is_some()).min_by_key(place).map_or(0, |class| class.oid)
}

/// The operator class of each key of an index, as `indclass` lists them.
pub fn index_classes<'a>(table: &'a Table, index: &'a Index) -> impl Iterator<Item = Oid> + 'a {
    index.columns.iter().enumerate().map(|(at, key)| match index.class(at) {
        0 => default_class(
            index.method,
            table.column(key.column).map_or(SqlType::TEXT, |column| column.ty),
        ),
        class => class,
    })
}

/// The extension that brings an operator class.
pub fn extension_of(class: Oid) -> Option<&'static str> {
    (extensions::FIRST..=types::BUILT_IN_MAX)
        .contains(&class)
        .then(|| operator_class_name(class))
        .flatten()
        .map(|(_, extension)| extension)
}

/// The type that `pg_attribute` shows for a key column of an index. `class`: 0 for the default one.
pub fn key_type(method: IndexMethod, class: Oid, ty: SqlType) -> SqlType {
    let class = match method {
        IndexMethod::Btree => return ty,
        IndexMethod::Hash => return SqlType::INT4,
        _ if class == 0 => default_class(method, ty),
        _ => class,
    };
    match storage_type(class) {
        oid::ANYELEMENT => types::element_of(ty.oid).map_or(ty, SqlType::new),
        key if key == 0 || key == ty.oid => ty,
        key => SqlType::new(key),
    }
}

/// A type and those for which it may stand without any conversion, the nearest first.
fn accepted(ty: SqlType) -> Vec<Oid> {
    let base = types::base_oid(ty.oid);
    let mut out = vec![base];

    // Values of these types are stored and compared like those of the other type.
    match base {
        oid::VARCHAR => out.push(oid::TEXT),
        oid::CITEXT => out.push(oid::TEXT),
        oid::UNICODE_CITEXT => out = vec![oid::CITEXT, oid::TEXT],
        oid::CIDR => out.push(oid::INET),
        _ if types::is_reg(base) => out.push(oid::OID),
        _ => {}
    }

    // Pseudo-types come last: a class for the type itself is nearer.
    if types::element_of(base).is_some() {
        out.push(oid::ANYARRAY);
    } else if types::labels_of(base).is_some() {
        out.push(oid::ANYENUM);
    } else if types::range_of(base).is_some() {
        out.push(oid::ANYMULTIRANGE);
    } else if types::subtype_of(base).is_some() {
        out.push(oid::ANYRANGE);
    } else if types::fields_of(base).is_some() {
        out.push(oid::RECORD);
    }
    out
}

pub fn no_class(method: IndexMethod, name: &str) -> SqlError {
    let method = method.name();
    let message =
        format!("operator class \"{name}\" does not exist for access method \"{method}\"");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

pub fn no_default(method: IndexMethod, ty: SqlType) -> SqlError {
    let (ty, method) = (types::format_type(ty.oid, -1), method.name());
    let message =
        format!("data type {ty} has no default operator class for access method \"{method}\"");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message).with_hint(
        "You must specify an operator class for the index or define a default operator class for \
         the data type.",
    )
}

/// An access method by name.
pub fn named_method(name: &str) -> SqlResult<IndexMethod> {
    use IndexMethod::{Bloom, Brin, Btree, Gin, Gist, Hash, Hnsw, Ivfflat, Spgist};
    let found = [Btree, Hash, Gin, Gist, Spgist, Brin, Hnsw, Ivfflat, Bloom]
        .into_iter()
        .find(|m| m.name() == name);
    found.ok_or_else(|| no_object("access method", name))
}

/// Fails unless there is an access method of this name.
pub(crate) fn check_method(name: &str) -> SqlResult<()> {
    named_method(&name.to_ascii_lowercase()).map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_are_found_by_type() {
        let class = |method, ty, name| operator_class(method, SqlType::new(ty), name, &|_| false);
        assert_eq!(class(IndexMethod::Btree, oid::VARCHAR, None), Ok(0));
        assert_eq!(class(IndexMethod::Gin, oid::JSONB, Some("jsonb_path_ops")), Ok(10091));
        assert_eq!(class(IndexMethod::Gin, oid::JSONB, Some("jsonb_ops")), Ok(0));
        let error =
            |method, ty, name| class(method, ty, name).map_err(|error| error.message.clone());
        assert_eq!(
            error(IndexMethod::Gin, oid::TEXT, None).unwrap_err(),
            "data type text has no default operator class for access method \"gin\""
        );
        assert_eq!(
            error(IndexMethod::Gin, oid::TEXT, Some("gin_trgm_ops")).unwrap_err(),
            "operator class \"gin_trgm_ops\" does not exist for access method \"gin\""
        );
    }
}
