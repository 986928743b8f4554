//! Tests of the parameters of a session.

use super::*;

#[test]
fn the_table_is_sorted() {
    let names: Vec<_> = parameters().iter().map(|p| p.name.to_ascii_lowercase()).collect();
    assert!(names.is_sorted());
}

#[test]
fn changes_belong_to_the_transaction() {
    let mut guc = Guc::new(10, "postgres", true);
    guc.set("search_path", Some("a"), false).unwrap();
    guc.commit();
    guc.set("search_path", Some("b"), true).unwrap();
    assert_eq!(guc.get("search_path"), Some("b"));
    guc.commit();
    assert_eq!(guc.get("search_path"), Some("a"));
    guc.set("search_path", Some("c"), false).unwrap();
    let mark = guc.mark();
    guc.set("search_path", Some("d"), false).unwrap();
    guc.rollback_to(&mark);
    assert_eq!(guc.get("search_path"), Some("c"));
    guc.rollback();
    assert_eq!(guc.get("search_path"), Some("a"));
}

#[test]
fn a_function_takes_back_its_own_parameters_alone() {
    let mut guc = Guc::new(10, "postgres", true);
    guc.set("search_path", Some("a"), false).unwrap();
    let mark = guc.mark();
    let own = ["search_path".to_owned()];

    guc.set("search_path", Some("b"), true).unwrap();
    guc.set("app.tenant", Some("7"), false).unwrap();
    guc.leave_function(&mark, &own);
    assert_eq!(guc.get("search_path"), Some("a"));
    assert_eq!(guc.get("app.tenant"), Some("7"));

    // SET in the function's code stays.
    guc.set("search_path", Some("b"), true).unwrap();
    guc.set("search_path", Some("c"), false).unwrap();
    guc.leave_function(&mark, &own);
    guc.commit();
    assert_eq!(guc.get("search_path"), Some("c"));
}

#[test]
fn reported_parameters_are_told_once() {
    let mut guc = Guc::new(10, "postgres", true);
    guc.set("application_name", Some("x"), false).unwrap();
    guc.set("work_mem", Some("5MB"), false).unwrap();
    assert_eq!(guc.take_reports(), [("application_name", "x".to_owned())]);
    assert!(guc.take_reports().is_empty());
    assert_eq!(guc.show("work_mem").unwrap(), "5MB");
}

#[test]
fn errors_are_those_of_postgresql() {
    let mut guc = Guc::new(10, "postgres", true);
    let mut error = |name: &str, value: &str| {
        let e = guc.set(name, Some(value), false).unwrap_err();
        (e.code.0, e.message.clone())
    };
    assert_eq!(
        error("nope", "1"),
        ("42704", "unrecognized configuration parameter \"nope\"".into())
    );
    assert_eq!(
        error("server_version", "1"),
        ("55P02", "parameter \"server_version\" cannot be changed".into())
    );
    assert_eq!(
        error("timezone", "nowhere"),
        ("22023", "invalid value for parameter \"TimeZone\": \"nowhere\"".into())
    );
}

#[test]
fn a_reload_leaves_what_the_session_has_chosen() {
    let reload = |guc: &mut Guc, zone: Option<&str>| {
        let values = zone.map(|zone| ("timezone".to_owned(), zone.to_owned()));
        guc.take_system_values(values.into_iter().collect());
    };
    let mut guc = Guc::new(10, "postgres", true);
    reload(&mut guc, Some("Asia/Tokyo"));
    assert_eq!(guc.take_reports(), [("TimeZone", "Asia/Tokyo".to_owned())]);

    // A choice that was rolled back is none.
    guc.set("timezone", Some("Asia/Tokyo"), false).unwrap();
    guc.rollback();
    reload(&mut guc, Some("Europe/Oslo"));
    assert_eq!(guc.get("timezone"), Some("Europe/Oslo"));

    guc.set("timezone", Some("Europe/Oslo"), false).unwrap();
    guc.commit();
    reload(&mut guc, None);
    assert_eq!(guc.get("timezone"), Some("Europe/Oslo"));
    guc.set("timezone", None, false).unwrap();
    guc.commit();
    assert_eq!(guc.get("timezone"), Some("UTC"));

    guc.set_initial("timezone", "Europe/Rome").unwrap();
    reload(&mut guc, Some("Asia/Tokyo"));
    assert_eq!(guc.get("timezone"), Some("Europe/Rome"));
}
