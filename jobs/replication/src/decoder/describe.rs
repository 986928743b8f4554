//! Describes a table for the plugins that write text.

use super::DecoderHost;
use super::route::Route;
use crate::plugin::{ColumnInfo, TableInfo, TypeNames};
use catalog::Table;
use types::{SqlResult, SqlType};

/// The types of the table's catalog have to be in force.
pub(super) fn table_info(
    host: &dyn DecoderHost,
    table: &Table,
    route: &Route,
) -> SqlResult<TableInfo> {
    let primary = table.primary_key().map_or(&[][..], |index| &index.columns);
    let mut columns = Vec::new();
    for (place, sent) in route.places.iter().zip(&route.relation.columns) {
        let column = &table.columns[*place];
        let domain = types::domain_of(column.ty.oid);
        columns.push(ColumnInfo {
            name: column.name.clone(),
            quoted_name: host.quoted(&column.name),
            number: column.attnum,
            ty: type_names(host, column.ty)?,
            base: domain.map(|domain| type_names(host, domain.base)).transpose()?,
            default: column.default.as_ref().map(|stored| host.expression(table, stored)),
            is_not_null: column.is_not_null,
            is_primary: primary.iter().any(|part| part.column == column.id),
            is_identity: sent.is_key,
        });
    }

    let (schema, name) = (route.relation.schema.clone(), table.name.clone());
    let qualified_name = format!("{}.{}", host.quoted(&schema), host.quoted(&name));
    let has_default_identity = route.relation.identity == b'd';
    Ok(TableInfo { schema, name, qualified_name, columns, has_default_identity })
}

fn type_names(host: &dyn DecoderHost, ty: SqlType) -> SqlResult<TypeNames> {
    Ok(TypeNames {
        oid: ty.oid,
        internal: types::type_by_oid(ty.oid).map(|info| info.name.to_string()).unwrap_or_default(),
        plain: host.type_name(ty.oid, None)?,
        full: host.type_name(ty.oid, Some(ty.typmod))?,
    })
}
