use super::*;
use crate::record::UnknownFields;
use base::codec::Direction;
use types::SqlType;

fn sample_table() -> Table {
    let mut id = Column::new(1, 1, "id", SqlType::INT4);
    id.is_not_null = true;
    id.identity = Some(Identity::ByDefault);
    id.sequence = Some(7);
    let mut name = Column::new(2, 2, "name", SqlType::varchar(10));
    name.default = Some("'x'".into());
    name.missing = Some("x".into());
    let key = vec![IndexColumn::new(1, Direction::Asc)];
    let header = Header::new(16384, 2200, "t").with_comment("hello");
    Table {
        columns: vec![id, name],
        key: key.clone(),
        indexes: vec![Index {
            id: 1,
            oid: 16385,
            name: "t_pkey".into(),
            columns: key,
            include: vec![2],
            is_unique: true,
            is_primary: true,
            is_constraint: true,
            constraint_oid: 16386,
            ..Index::default()
        }],
        checks: vec![Check {
            oid: 16387,
            name: "c".into(),
            expr: "id > 0".into(),
            ..Check::default()
        }],
        foreign_keys: vec![ForeignKey {
            oid: 16388,
            name: "f".into(),
            columns: vec![2],
            references: 16400,
            referenced_columns: vec![1],
            on_delete: ForeignKeyAction::Cascade,
            is_deferrable: true,
            ..ForeignKey::default()
        }],
        next_column: 3,
        options: vec!["fillfactor=90".into()],
        ..Table::new(header, TableKind::Ordinary)
    }
}

fn sample_view() -> View {
    let mut header = Header::new(1, 2200, "v");
    header.acl = Some(vec![AclItem { grantee: 0, grantor: 10, privileges: 2, grant_options: 0 }]);
    header.dependencies = vec![Dependency::on(<Table as Object>::CLASS, 16384)];
    View {
        header,
        query: "SELECT 1".into(),
        search_path: vec!["public".into()],
        columns: vec![ViewColumn::new("a", SqlType::INT4)],
        check_option: Some(CheckOption::Cascaded),
        ..View::default()
    }
}

fn samples() -> Vec<Descriptor> {
    let sequence = Sequence {
        header: Header::new(7, 2200, "s"),
        ty: SqlType::INT8,
        start: 1,
        increment: -1,
        min: i64::MIN,
        max: i64::MAX,
        cache: 1,
        cycle: true,
        storage_id: 7,
        owned_by: Some(OwnedBy { table: 16384, column: 1, is_identity: true }),
        generation: 0,
        first: None,
        unknown: UnknownFields::default(),
    };
    let role = Role {
        header: Header::new(10, 0, "postgres"),
        is_superuser: true,
        password: Some("secret".into()),
        memberships: vec![Membership { role: 11, is_admin: true, ..Membership::default() }],
        ..Role::default()
    };
    vec![
        Database { header: Header::new(5, 0, "postgres"), ..Database::default() }.into(),
        sample_schema().into(),
        sample_table().into(),
        sample_view().into(),
        sequence.into(),
        role.into(),
    ]
}

fn sample_schema() -> Schema {
    let header = Header::new(2200, 0, "public").with_comment("standard");
    Schema { header, database: 5, ..Schema::default() }
}

#[test]
fn descriptors_come_back_as_they_were() {
    for descriptor in samples() {
        let bytes = descriptor.encode();
        assert_eq!(Descriptor::decode(&bytes), Ok(descriptor));
    }
}

#[test]
fn damaged_descriptors_are_refused() {
    for descriptor in samples() {
        let bytes = descriptor.encode();
        for length in 0..bytes.len() {
            assert!(Descriptor::decode(&bytes[..length]).is_err(), "{length} bytes");
        }
        let mut longer = bytes.clone();
        longer.push(0);
        assert!(Descriptor::decode(&longer).is_err());
        let mut newer = bytes;
        newer[1] += 1;
        assert!(Descriptor::decode(&newer).is_err());
    }
}

/// The layout on disk, which later programs have to read: kind 2, version 2, then the header and
/// the database as fields.
#[test]
fn the_layout_of_a_schema_is_kept() {
    let header =
        b"\x01\x02\x98\x11\x03\x07\x06public\x04\x01\x0a\x05\x01\x01\x06\x0a\x01\x08standard\0";
    let mut expected = vec![2, 2, 1, header.len() as u8];
    expected.extend_from_slice(header);
    expected.extend_from_slice(b"\x02\x01\x05\0");
    assert_eq!(Descriptor::Schema(sample_schema().into()).encode(), expected);
}

#[test]
fn the_layouts_of_extensions_are_kept() {
    use crate::record::assert_kept_bytes;
    let header = Header { name: "e".into(), ..Header::default() };
    let extension = Extension {
        header: header.clone(),
        is_stored: true,
        is_relocatable: true,
        requires: vec![7],
        dumped: vec![(8, "w".into())],
        initial_acls: vec![InitialAcl { object: 9, ..InitialAcl::default() }],
        ..Extension::default()
    };
    let fields = b"\x04\x01\x01\x05\x01\x01\x06\x02\x01\x07\x07\x04\x01\x08\x01w\x08\x05\x01\x01\x01\x09\0\0";
    assert_kept_bytes(&extension, &[b"\x01\x05\x03\x02\x01e\0", &fields[..]].concat());

    // A frame of zstd with one raw block.
    let archive = b"\x28\xb5\x2f\xfd\x20\x03\x19\0\0\x01\x01;";
    let (controls, scripts) = (vec![("c".into(), "t".into())], vec!["s".into()]);
    let stored = StoredExtension {
        header,
        controls,
        scripts,
        archive: archive[..].into(),
        ..StoredExtension::default()
    };
    let fields = b"\x01\x05\x03\x02\x01e\0\x02\x05\x01\x01c\x01t\x03\x03\x01\x01s\x04\x0d\x0c";
    assert_kept_bytes(&stored, &[&fields[..], archive, b"\0"].concat());
    assert_eq!(stored.unpack().unwrap(), [";"]);
}

/// What a newer program has added survives a change by this one, in the object itself and in its
/// parts.
#[test]
fn unknown_fields_are_written_back() {
    let mut table = sample_table();
    table.unknown.keep(200, b"of a table");
    table.header.unknown.keep(201, b"of all objects");
    table.columns[0].unknown.keep(202, &[7; 300]);
    table.indexes[0].unknown.keep(203, b"");
    let mut read = Descriptor::decode(&Descriptor::from(table.clone()).encode()).unwrap();
    assert_eq!(read, Descriptor::from(table));
    read.header_mut().name = "renamed".into();
    let again = Descriptor::decode(&read.encode()).unwrap();
    assert_eq!(again, read);
}

/// An object of a kind that only a newer program knows.
#[test]
fn objects_of_unknown_kinds_are_kept() {
    let mut schema = sample_schema();
    schema.header.dependencies = vec![Dependency::on(<Table as Object>::CLASS, 16384)];
    let mut bytes = Descriptor::from(schema.clone()).encode();
    bytes[0] = 200;
    let read = Descriptor::decode(&bytes).unwrap();
    assert_eq!((read.header(), read.names().len()), (&schema.header, 0));
    assert_eq!(read.references(), [16384]);
    assert_eq!(read.encode(), bytes);
}

/// Fields that older descriptors lack have their defaults.
#[test]
fn missing_fields_have_their_defaults() {
    let bytes = [2, VERSION, 1, 4, 1, 1, 9, 0, 0];
    let header = Header { oid: 9, ..Header::default() };
    let expected = Schema { header, ..Schema::default() };
    assert_eq!(Descriptor::decode(&bytes), Ok(expected.into()));
    assert!(Descriptor::decode(&[2, VERSION, 0]).is_err(), "no object is without a header");
}

#[test]
fn parts_without_a_number_ask_for_one() {
    let mut table = sample_table();
    table.row_type = 5;
    let places = table.unnumbered();
    assert_eq!(places.len(), 2, "the array type and one default");
    places.into_iter().for_each(|oid| *oid = 9);
    assert_eq!((table.array_type, table.columns[1].default_oid), (9, 9));
    assert!(table.unnumbered().is_empty());
}
