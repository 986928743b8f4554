//! What placement is told of the tables: their keys, their foreign keys, and the option `colocation`.

use crate::{CatalogSnapshot, IndexColumn, Table, TableKind};
use base::codec::{Direction, Since};
use base::colocation::{KeyForm, LeadingColumn, TableKeys, TableOption};
use base::layout::{FIRST_USER_OID, PRIMARY_INDEX};
use types::{SqlType, oid};

/// The lasting tables of all databases.
pub fn table_keys(catalog: &CatalogSnapshot) -> Vec<TableKeys> {
    let tables = catalog
        .tables()
        .filter(|table| table.kind == TableKind::Ordinary && table.storage_id >= FIRST_USER_OID);
    tables.map(|table| keys_of(catalog, table)).collect()
}

/// A partition without the option has that of its parent.
pub fn option_of(catalog: &CatalogSnapshot, table: &Table) -> TableOption {
    match table.options.iter().find_map(|option| option.strip_prefix("colocation=")) {
        Some("auto") => TableOption::Auto,
        Some("off") => TableOption::Off,
        Some(name) => TableOption::Group(name.to_owned()),
        None => {
            let parent = table
                .parents
                .first()
                .filter(|_| table.is_partition())
                .and_then(|oid| catalog.table(*oid));
            parent.map_or(TableOption::Auto, |parent| option_of(catalog, parent))
        }
    }
}

fn keys_of(catalog: &CatalogSnapshot, table: &Table) -> TableKeys {
    // Hidden row ids may run in step with other numbers, but are no key that rows share.
    let rows = (PRIMARY_INDEX, table.key.first().filter(|_| table.row_id().is_none()));
    let others = table
        .secondary_indexes()
        .map(|index| (index.id, index.columns.first().filter(|_| !index.has_search_keys)));
    let all = std::iter::once(rows).chain(others).filter(|_| !table.is_partitioned());
    let leading = |first: &IndexColumn| leading_column(first, table.column(first.column)?.ty);
    let indexes: Vec<_> = all.map(|(id, first)| (id, first.and_then(leading))).collect();

    let references = table.foreign_keys.iter().flat_map(|key| {
        let parents = key.referenced_columns.iter().map(move |column| (key.references, *column));
        key.columns.iter().copied().zip(parents)
    });
    let database = catalog.schema(table.schema).map_or(0, |schema| schema.database);
    let zone = catalog.db_role_setting(database, 0).and_then(|own| own.leader_zone());

    TableKeys {
        oid: table.oid,
        storage: table.storage_id,
        database,
        spread: indexes.iter().map(|(id, _)| *id).filter(|id| table.buckets(*id) > 0).collect(),
        indexes,
        references: references.collect(),
        option: option_of(catalog, table),
        leader_zone: zone.map(str::to_owned),
        tablespace: Since(catalog.placed_in(table)),
    }
}

/// `None` for arrays, ranges and the like, whose key forms only their types can read.
pub fn leading_column(first: &IndexColumn, ty: SqlType) -> Option<LeadingColumn> {
    let own = types::base_oid(ty.oid);
    let (family, form) = match own {
        oid::INT2 => (oid::INT8, KeyForm::Int2),
        oid::INT4 => (oid::INT8, KeyForm::Int4),
        oid::INT8 => (oid::INT8, KeyForm::Int8),
        oid::NUMERIC => (own, KeyForm::Numeric),

        oid::BOOL | oid::CHAR => (own, KeyForm::Fixed(1)),
        oid::DATE | oid::OID => (own, KeyForm::Fixed(4)),
        oid::FLOAT4 | oid::FLOAT8 => (oid::FLOAT8, KeyForm::Fixed(8)),
        oid::TIME | oid::TIMESTAMP | oid::TIMESTAMPTZ | oid::MONEY => (own, KeyForm::Fixed(8)),
        oid::UUID | oid::INTERVAL => (own, KeyForm::Fixed(16)),

        oid::TEXT | oid::VARCHAR | oid::BPCHAR | oid::NAME | oid::CITEXT | oid::UNICODE_CITEXT => {
            match first.rules() {
                Some(rules) => {
                    (first.order, KeyForm::Strings(1 + u8::from(rules.is_deterministic())))
                }
                None if oid::is_citext(own) => (own, KeyForm::Strings(1)),
                None => (oid::TEXT, KeyForm::Strings(1)),
            }
        }
        oid::BYTEA | oid::INET | oid::CIDR | oid::MACADDR | oid::MACADDR8 | oid::LTREE => {
            (own, KeyForm::Strings(1))
        }
        _ => types::labels_of(own).map(|_| (own, KeyForm::Strings(1)))?,
    };
    Some(LeadingColumn {
        column: first.column,
        family,
        form,
        is_descending: first.direction == Direction::Desc,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Key;
    use base::colocation::{Group, Member};
    use base::layout::index_prefix;

    /// Indexes on these types in both directions, with a key for each of the ascending texts that the type can hold, and for NULL.
    fn check(type_oids: &[u32], texts: &[&str]) {
        let (mut members, mut keys) = (Vec::new(), Vec::new());
        let columns = type_oids
            .iter()
            .flat_map(|oid| [Direction::Asc, Direction::Desc].map(|way| (SqlType::new(*oid), way)));
        for (index, (ty, direction)) in (1..).zip(columns) {
            let key = leading_column(&IndexColumn::new(1, direction), ty);
            let member = Member { storage: FIRST_USER_OID, index, key, gap_end: Key::MIN };
            let values = texts
                .iter()
                .map(|text| types::text::parse(ty, text, &types::Settings::default()).ok());

            for (rank, datum) in values.chain([Some(types::Datum::Null)]).enumerate() {
                let (Some(datum), mut key) = (datum, index_prefix(FIRST_USER_OID, index)) else {
                    continue;
                };
                types::key::put(&datum, ty, direction, &mut key);
                key.extend([1, 0, 0xff, 7]);
                keys.push((rank, member.value(&key).expect("a value"), key));
            }
            members.push(member);
        }

        let group = Group { members };
        for (rank, value, _) in &keys {
            let (upper, own) = (group.between(value, &Key::max()), group.with_value(value));
            for (other, _, key) in &keys {
                assert_eq!(
                    (upper.contains(key), own.contains(key)),
                    (other >= rank, other == rank),
                    "{value} {key:?}"
                );
            }
            for member in &group.members {
                let part = member.between(value, &Key::max());
                assert_eq!(member.between(&member.lowest_value(&part), &Key::max()), part);
            }
        }
    }

    #[test]
    fn members_are_cut_at_the_same_value_whatever_their_types() {
        let integers = [
            "-5000000000",
            "-70000",
            "-32768",
            "-1",
            "0",
            "255",
            "256",
            "32767",
            "2147483647",
            "9223372036854775807",
        ];
        check(&[oid::INT2, oid::INT4, oid::INT8], &integers);
        check(&[oid::TEXT, oid::VARCHAR], &["", "a", "ab", "b"]);
        check(&[oid::BYTEA], &["\\x", "\\x00", "\\x0001", "\\x00ff", "\\xff"]);
        check(
            &[oid::NUMERIC],
            &["-Infinity", "-10.5", "-10", "0", "0.01", "10", "10.001", "1e40", "NaN"],
        );
        check(&[oid::UUID], &[&"0".repeat(32), &"7".repeat(32), &"f".repeat(32)]);
        check(&[oid::DATE], &["1999-12-31", "2000-01-01", "infinity"]);
    }
}
