use super::*;

/// A catalog with the built-in types.
struct BuiltIn;

impl Host for BuiltIn {
    fn named(&self, text: &str) -> SqlResult<SqlType> {
        let found = match text.strip_suffix("[]") {
            Some(element) => {
                types::type_by_name(element).and_then(|info| types::array_of(info.oid))
            }
            None => types::type_by_name(text).map(|info| info.oid),
        };
        let found = found.map(SqlType::new);
        found.ok_or_else(|| SqlError::internal(format!("no type {text}")))
    }

    fn copied(&self, _: &[String], _: bool) -> SqlResult<Option<(SqlType, Oid)>> {
        Ok(None)
    }

    fn collation(&self, _: &[String]) -> SqlResult<Option<Oid>> {
        Ok(None)
    }

    fn interrupted(&self) -> Option<SqlError> {
        None
    }
}

fn read_as(code: &str, result: Returning) -> Result<Code, Misread> {
    let given = |name: &str, ty| Given { names: vec![name.to_owned()], ty, is_constant: false };
    let variables = vec![given("found", SqlType::BOOL), given("x", SqlType::INT4)];
    read(code, &Header { name: Some("f".to_owned()), variables, result }, &BuiltIn)
}

fn steps(code: &str) -> Vec<Step> {
    let read = read_as(code, Returning::Nothing);
    read.unwrap_or_else(|misread| panic!("{code}: {}", misread.error)).body.body
}

fn problem(code: &str, result: Returning) -> (String, Option<u32>) {
    let misread = read_as(code, result).expect_err("the code is wrong");
    (misread.error.message.clone(), misread.error.position)
}

#[test]
fn sql_is_told_from_statements_of_the_language() {
    let body = steps(
        "DECLARE r record; BEGIN x := 1; r.a = 2; UPDATE t SET a = 1;
         SELECT a, b INTO STRICT x, r.a FROM t; INSERT INTO t VALUES (1) RETURNING a INTO x; END",
    );
    let Action::Assign { place, value, .. } = &body[1].action else { panic!("{body:?}") };
    assert_eq!((place, value.text.as_str()), (&Place::Field(2, "a".to_owned()), "r.a = 2"));
    let Action::Run { sql, into: Some(into) } = &body[3].action else { panic!("{body:?}") };
    assert_eq!(sql.text.split_whitespace().collect::<Vec<_>>().join(" "), "SELECT a, b FROM t");
    assert_eq!((into.is_strict, body[3].line), (true, 2));
    let Action::Run { sql, into: Some(_) } = &body[4].action else { panic!("{body:?}") };
    assert_eq!(sql.text, "INSERT INTO t VALUES (1) RETURNING a");
}

#[test]
fn loops_have_variables_of_their_own() {
    let body = steps(
        "<<a>> BEGIN FOR x IN REVERSE 10..1 BY 2 LOOP EXIT a WHEN x < CASE WHEN true THEN 1 END;
         END LOOP; WHILE x > 1 LOOP x := x - 1; END LOOP; END a;",
    );
    let Action::Loop { rounds: Rounds::Numbers { variable, is_reverse, last, step, .. }, .. } =
        &body[0].action
    else {
        panic!("{body:?}")
    };
    let step = step.as_ref().map(|step| step.text.as_str());
    assert_eq!((*variable, *is_reverse, last.text.as_str(), step), (2, true, "1", Some("2")));
    assert_eq!(body.len(), 2);
}

#[test]
fn parts_of_variables_can_be_assigned_to() {
    let body = steps("DECLARE a int[]; BEGIN a[x + 1] := 2; a[1:2] = a; END");
    let Action::Assign { place, steps, .. } = &body[0].action else { panic!("{body:?}") };
    assert_eq!((place, steps.len()), (&Place::Variable(2), 1));
}

#[test]
fn errors_are_handled_by_name_and_code() {
    let body = steps(
        "BEGIN BEGIN RAISE NOTICE 'x %', x USING hint = sqlerrm; EXCEPTION
         WHEN duplicate_object OR SQLSTATE 'U2350' THEN RAISE; WHEN others THEN NULL; END; END",
    );
    let Action::Block(block) = &body[0].action else { panic!("{body:?}") };
    let handlers = block.handlers.as_ref().expect("there are some");
    let Condition::Codes(codes) = &handlers.list[0].conditions[1] else { panic!("{handlers:?}") };
    assert_eq!(codes[0].0, "U2350");
    assert_eq!(handlers.list[1].conditions, [Condition::Others]);
}

#[test]
fn errors_have_the_places_that_postgresql_gives_them() {
    let nothing = |code| problem(code, Returning::Nothing);
    let text = |text: &str| text.to_owned();
    assert_eq!(
        nothing("BEGIN IF THEN END IF; END"),
        (text("missing expression at or near \"THEN\""), Some(10))
    );
    assert_eq!(nothing("BEGIN y := 1; END"), (text("\"y\" is not a known variable"), Some(7)));
    assert_eq!(nothing("BEGIN x := 1 +; END"), (text("syntax error at end of input"), Some(15)));
    assert_eq!(
        nothing("BEGIN EXIT; END").0,
        "EXIT cannot be used outside a loop, unless it has a label"
    );
    assert_eq!(
        nothing("BEGIN RETURN 1; END").0,
        "RETURN cannot have a parameter in function returning void"
    );
    assert_eq!(
        problem("BEGIN RETURN NEXT 1; END", Returning::Value).0,
        "cannot use RETURN NEXT in a non-SETOF function"
    );
}
