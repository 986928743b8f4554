//! The domains of `information_schema`, in which its columns are declared.

use catalog::{
    DomainBody, DomainCheck, Header, INFORMATION_SCHEMA, Oid, Type, TypeBody, UnknownFields,
};
use types::{SqlType, oid};

/// All of them, with the OIDs that PostgreSQL gives them.
pub(super) fn domains() -> [Type; 5] {
    let moment = SqlType { oid: oid::TIMESTAMPTZ, typmod: 2 };

    // The number is the length and 4 more, as PostgreSQL keeps it: this is `varchar(3)`.
    let answer = SqlType { oid: oid::VARCHAR, typmod: 7 };
    let answers = "(VALUE)::text = ANY ((ARRAY['YES'::character varying, \
                   'NO'::character varying])::text[])";

    let mut time_stamp = domain(13_232, "time_stamp", moment);
    time_stamp.1.default = Some("CURRENT_TIMESTAMP(2)".to_owned());
    let mut number = domain(13_221, "cardinal_number", SqlType::INT4);
    number.1.checks.push(check(13_222, "cardinal_number_domain_check", "VALUE >= 0"));
    let mut yes_or_no = domain(13_234, "yes_or_no", answer);
    yes_or_no.1.checks.push(check(13_235, "yes_or_no_check", answers));

    let text = domain(13_224, "character_data", SqlType::new(oid::VARCHAR));
    let name = domain(13_226, "sql_identifier", SqlType::new(oid::NAME));
    [number, text, name, time_stamp, yes_or_no].map(|(header, body)| Type {
        // The type of arrays has the OID below.
        array_type: header.oid - 1,
        array_name: format!("_{}", header.name),
        header,
        body: TypeBody::Domain(body),
        unknown: UnknownFields::default(),
    })
}

fn domain(oid: Oid, name: &str, base: SqlType) -> (Header, DomainBody) {
    let (is_not_null, default, checks) = (false, None, Vec::new());
    let unknown = UnknownFields::default();
    let body = DomainBody {
        base,
        is_not_null,
        not_null: Default::default(),
        default,
        checks,
        collation: 0,
        unknown,
    };
    (Header::new(oid, INFORMATION_SCHEMA, name), body)
}

fn check(oid: Oid, name: &str, condition: &str) -> DomainCheck {
    let (name, condition) = (name.to_owned(), condition.to_owned());
    DomainCheck { oid, name, condition, ..DomainCheck::default() }
}
