//! `pg_type`: types made by CREATE TYPE and CREATE DOMAIN, and the row types of tables and views, each
//! with the type of its arrays. PostgreSQL's own are in `recorded`.

use crate::cell::{id, int2, int4, letter, opt_text, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, Oid, Type, TypeBody};
use functions::postgres::recorded;
use rustc_hash::FxHashMap;
use sql::access::acl_value;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use std::sync::LazyLock;
use types::{SqlType, TypeKind, TypeRef};

/// The type of an object, or that of arrays of it.
pub(crate) struct TypeRow {
    object: Descriptor,
    oid: Oid,
    is_array: bool,
}

impl TypeRow {
    /// As values are read by it. The types of relations are not known before something uses them.
    fn info(&self) -> Option<TypeRef> {
        types::type_by_oid(self.oid)
    }

    fn kind(&self) -> TypeKind {
        match self.is_array {
            true => TypeKind::Base,
            false => self.info().map_or(TypeKind::Composite, |info| info.kind),
        }
    }

    /// What a domain is declared over.
    fn base(&self) -> Option<SqlType> {
        types::domain_of(self.oid).filter(|_| !self.is_array).map(|domain| domain.base)
    }

    /// The default that a domain gives to columns.
    fn default(&self) -> Option<String> {
        let domain = types::domain_of(self.oid).filter(|_| !self.is_array);
        domain.and_then(|domain| domain.default.clone())
    }

    /// OIDs of the functions that read and write values: text in, out, binary in, out.
    fn functions(&self, view: &StatementContext) -> [Oid; 4] {
        if self.is_array { ARRAY_FUNCTIONS } else { functions_of(view, self.oid) }
    }
}

/// The functions of a type of an extension have its name in theirs.
fn functions_of_extension(view: &StatementContext, ty: &Type) -> [Oid; 4] {
    let named = |name: &str| {
        let mut found = view.catalog.functions_named(ty.schema, name);
        found.next().map(|function| function.oid)
    };
    [("in", "_in"), ("out", "_out"), ("recv", "_recv"), ("send", "_send")].map(|(plain, long)| {
        let name = match ty.name.as_str() {
            "ltxtquery" => "ltxtq",
            "query_int" => "bqarr",
            name => name,
        };
        let found = named(&format!("{name}{plain}")).or_else(|| named(&format!("{name}{long}")));
        found.unwrap_or(0)
    })
}

fn functions_of(view: &StatementContext, ty: Oid) -> [Oid; 4] {
    match view.catalog.get::<Type>(ty).map(|own| (own, &own.body)) {
        Some((own, TypeBody::Coded(_))) => return functions_of_extension(view, own),
        Some((_, TypeBody::Base(body))) => {
            return std::array::from_fn(|at| body.functions.get(at).copied().unwrap_or(0));
        }
        _ => {}
    }

    match types::type_by_oid(ty).map(|info| info.kind) {
        Some(TypeKind::Enum) => [3506, 3507, 3532, 3533],
        Some(TypeKind::Range) => [3834, 3835, 3836, 3837],
        Some(TypeKind::Multirange) => [4231, 4232, 4233, 4234],
        // Values of a domain are written as those of its base type.
        Some(TypeKind::Domain) => {
            let base =
                types::domain_of(ty).map_or([0; 4], |domain| functions_of(view, domain.base.oid));
            [2597, base[1], 2598, base[3]]
        }
        Some(TypeKind::Base | TypeKind::Pseudo) => {
            BUILT_IN.get(&ty).copied().unwrap_or(ARRAY_FUNCTIONS)
        }
        Some(TypeKind::Composite) | None => [2290, 2291, 2402, 2403],
    }
}

/// The same functions of PostgreSQL's own types.
static BUILT_IN: LazyLock<FxHashMap<Oid, [Oid; 4]>> = LazyLock::new(|| {
    let Some(rows) = recorded("pg_type") else { return FxHashMap::default() };
    let names = ["oid", "typinput", "typoutput", "typreceive", "typsend"];
    let places = names.map(|name| rows.column(name).unwrap_or(0));
    rows.map(|row| {
        let number = |at: usize| row[at].as_deref().and_then(|n| n.parse().ok()).unwrap_or(0);
        let [oid, input, output, receive, send] = places.map(number);
        (oid, [input, output, receive, send])
    })
    .collect()
});

source! {
    "pg_type", Items::Now(written), |found: TypeRow, view| {
        oid => id(found.oid),
        typname => match &found.object {
            Descriptor::Type(ty) if found.is_array => text(&ty.array_name),
            object if found.is_array => text(format!("_{}", object.name())),
            object => text(object.name()),
        },
        typnamespace => id(found.object.header().schema),
        typowner => id(found.object.header().owner),
        typlen => int2(found.info().map_or(-1, |info| info.len)),
        typbyval => yes(found.info().is_some_and(|info| info.by_value)),
        typtype => letter(match found.kind() {
            TypeKind::Base => 'b',
            TypeKind::Pseudo => 'p',
            TypeKind::Enum => 'e',
            TypeKind::Domain => 'd',
            TypeKind::Composite => 'c',
            TypeKind::Range => 'r',
            TypeKind::Multirange => 'm',
        }),
        typcategory => letter(match found.is_array {
            true => 'A',
            false => found.info().map_or('C', |info| info.category),
        }),
        typispreferred => yes(found.info().is_some_and(|info| info.preferred)),
        typisdefined => yes(types::own_base_type(found.oid).is_none_or(|base| base.code != 0)),
        typdelim => letter(types::array::delimiter(types::element_of(found.oid).unwrap_or(found.oid))),
        typrelid => id(match &found.object {
            _ if found.is_array => 0,
            Descriptor::Type(ty) => match &ty.body {
                TypeBody::Composite(body) => body.relation,
                _ => 0,
            },
            object => object.oid(),
        }),
        typsubscript => id(if found.is_array { ARRAY_SUBSCRIPT } else { 0 }),
        typelem => id(match own::type_of(&found.object) {
            Some((element, _)) if found.is_array => element,
            _ => 0,
        }),
        typarray => id(match own::type_of(&found.object) {
            Some((_, array)) if !found.is_array => array,
            _ => 0,
        }),
        typinput => id(found.functions(view)[0]),
        typoutput => id(found.functions(view)[1]),
        typreceive => id(found.functions(view)[2]),
        typsend => id(found.functions(view)[3]),
        typanalyze => id(if found.is_array { ARRAY_ANALYZE } else { 0 }),
        typalign => letter(found.info().map_or('d', |info| info.alignment())),
        typstorage => letter(found.info().map_or('x', |info| info.storage)),
        typnotnull => yes(types::domain_of(found.oid).is_some_and(|domain| domain.is_not_null)),
        typbasetype => id(found.base().map_or(0, |base| base.oid)),
        typtypmod => int4(found.base().map_or(-1, |base| base.typmod)),
        typcollation => id(found.info().map_or(0, |info| view.effective_collation(0, info.oid))),
        typacl => match &found.object {
            Descriptor::Type(ty) if !found.is_array => acl_value(view, ty.acl.as_ref()),
            relation if !found.is_array => acl_value(view, relation.header().row_type_acl.as_ref()),
            _ => types::Datum::Null,
        },
        typdefaultbin => opt_text(found.default()),
        typdefault => match types::own_base_type(found.oid) {
            Some(base) => opt_text(base.default.as_deref()),
            None => opt_text(found.default().map(|stored| expression(view, &stored, None, false))),
        },
    }
}

/// `array_in`, `array_out`, `array_recv` and `array_send`.
const ARRAY_FUNCTIONS: [Oid; 4] = [750, 751, 2400, 2401];

/// OID of the function that takes elements out of arrays.
const ARRAY_SUBSCRIPT: Oid = 6179;

/// OID of the function that gathers statistics of arrays.
const ARRAY_ANALYZE: Oid = 3816;

/// The two types of each object that has some.
fn written(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<TypeRow> {
    // Each of these is the OID of the object that has the type, or of a part of it.
    let columns = ["typrelid", "typelem", "typarray"];
    let oids = wanted.oids("oid").or_else(|| columns.iter().find_map(|c| wanted.nonzero_oids(c)));
    let oids = oids.or_else(|| Some(own::with_type_names(view, &wanted.names("typname")?)));

    let mut out = Vec::new();
    for object in own::with_types(view, oids.as_deref()) {
        let Some((ty, array)) = own::type_of(&object) else { continue };
        out.push(TypeRow { object: object.clone(), oid: ty, is_array: false });
        out.push(TypeRow { object, oid: array, is_array: true });
    }
    out
}
