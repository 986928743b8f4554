use super::*;

fn error(sql: &str) -> (String, Option<u32>) {
    let error = parse(sql).unwrap_err();
    (error.message.clone(), error.position)
}

#[test]
fn statements_are_cut_apart() {
    let sql = "select 1; ; select 'a;b' ;";
    let parsed = parse(sql).unwrap();
    let text = |parsed: &Parsed| match parsed {
        Parsed::Statement(statement) => sql[statement.text.clone()].to_owned(),
        Parsed::Utility(_, text) => sql[text.clone()].to_owned(),
    };
    let texts: Vec<_> = parsed.iter().map(text).collect();
    assert_eq!(texts, ["select 1", "select 'a;b'"]);
}

#[test]
fn numbers_end_before_letters() {
    for (sql, near) in [
        ("select 123abc", "123abc"),
        ("select 0x0o", "0x0o"),
        ("select 1_2", "1_2"),
        ("select 0.0e", "0.0e"),
    ] {
        let message = format!("trailing junk after numeric literal at or near \"{near}\"");
        assert_eq!(error(sql), (message, Some(8)));
    }
    let parameter = "trailing junk after parameter at or near \"$1a\"";
    assert_eq!(error("select $1a"), (parameter.into(), Some(8)));
    assert!(parse("select 1.5e-3, .5, 1\"a\", $1::int, 2.").is_ok());
}

#[test]
fn errors_name_token_and_position() {
    assert_eq!(error("selec 1"), ("syntax error at or near \"selec\"".into(), Some(1)));
    assert_eq!(
        error("select 1 from\n where"),
        ("syntax error at or near \"where\"".into(), Some(16))
    );
    assert_eq!(error("select 1 +"), ("syntax error at end of input".into(), Some(11)));
}

#[test]
fn long_chains_and_deep_nests_are_refused() {
    let chain = format!("select 1{}", " + 1".repeat(10_000));
    assert_eq!(parse(&chain).unwrap_err().code.0, "54001");
    // So many levels that no step may look at the rest of the text for each of them.
    let nest = format!("select {}1{}", "(".repeat(1_000_000), ")".repeat(1_000_000));
    assert_eq!(parse(&nest).unwrap_err().code.0, "54001");
    // Each of them waits for its condition.
    let joins = format!("select 1 from a{}", " join a".repeat(1_400));
    assert_eq!(parse(&joins).unwrap_err().code.0, "54001");
    assert!(parse_data_type(&format!("int{}", "[]".repeat(90_000))).is_err());
}

#[test]
fn lock_strengths_of_postgresql_parse() {
    assert!(parse("select * from t for no key update").is_ok());
    assert!(parse("select * from t for key share nowait").is_ok());
}

#[test]
fn places_are_found_in_texts_of_any_length() {
    use sqlparser::tokenizer::Location;
    // Characters of one to four bytes, in short and in long lines.
    let lines: Vec<String> = (0..40).map(|n| "aé€😀 ".repeat(n * 7)).collect();
    let sql = lines.join("\n");
    let locator = Locator::new(&sql);
    let (mut line, mut column) = (1, 1);
    for (chars, (byte, c)) in sql.char_indices().enumerate() {
        let at = Location { line, column };
        assert_eq!(locator.byte(at), byte, "{at:?}");
        assert_eq!(locator.position(at), Some(chars as u32 + 1), "{at:?}");
        assert_eq!(locator.position_of_byte(byte), chars as u32 + 1, "{at:?}");
        (line, column) = if c == '\n' { (line + 1, 1) } else { (line, column + 1) };
    }
    assert_eq!(locator.byte(Location { line, column }), sql.len());
    assert_eq!(Locator::new("").position_of_byte(0), 1);
}

/// Statements as `sqlparser` writes them again.
fn shown(sql: &str) -> String {
    parse_statement(sql).unwrap_or_else(|error| panic!("{sql}: {error}")).to_string()
}

#[test]
fn every_form_of_fetch_is_read() {
    assert_eq!(shown("fetch c"), "FETCH NEXT FROM c");
    assert_eq!(shown("fetch from c"), "FETCH NEXT FROM c");
    assert_eq!(shown("fetch next"), "FETCH NEXT FROM next");
    assert_eq!(shown("fetch -2 in c"), "FETCH -2 FROM c");
    assert_eq!(shown("fetch relative -1 c"), "FETCH RELATIVE -1 FROM c");
    assert_eq!(shown("move forward 5 from c"), "FETCH FORWARD 5 IN c");
    assert!(parse("fetch absolute c").is_err());
}

#[test]
fn queries_stand_in_expressions() {
    for sql in [
        "select 1 < all ((select 2) union (select 3))",
        "select ((select 1) union (select 1)), 2",
        "select (((select 1) union (select 1)) intersect (select 1))",
        "select array((select 1) union all (select 2))",
        "select ((select 1) + 1), (((select 1)))",
    ] {
        shown(sql);
    }
}

#[test]
fn operators_bind_as_in_postgresql() {
    let Statement::Query(query) = parse_statement("select -2 ^ 2").unwrap() else { panic!() };
    let sqlparser::ast::SetExpr::Select(select) = *query.body else { panic!() };
    let sqlparser::ast::SelectItem::UnnamedExpr(Expr::BinaryOp { .. }) = &select.projection[0]
    else {
        panic!("the sign binds more strongly")
    };
    assert_eq!(error("select 1 < 2 < 3"), (r#"syntax error at or near "<""#.into(), Some(14)));
}

#[test]
fn parts_of_columns_are_targets() {
    let Statement::Update(update) = parse_statement("update t set a[1].b[2:] = 1").unwrap() else {
        panic!("not UPDATE")
    };
    let sqlparser::ast::AssignmentTarget::ColumnName(name) = &update.assignments[0].target else {
        panic!("not a column")
    };
    let (column, steps) = node::target(name).unwrap();
    assert_eq!(column.value, "a");
    assert!(matches!(
        steps[..],
        [node::Step::Index(_), node::Step::Field(_), node::Step::Slice(Some(_), None)]
    ));
}

#[test]
fn vacuum_takes_options_and_tables() {
    let utility = |sql: &str| match parse(sql).unwrap().remove(0) {
        Parsed::Utility(utility, _) => utility,
        other => panic!("{other:?}"),
    };
    let all =
        Utility::Vacuum { vacuum: true, analyze: true, skips_locked: false, tables: Vec::new() };
    assert_eq!(utility("VACUUM ANALYZE;"), all);
    assert_eq!(utility("vacuum (verbose, analyze)"), all);
    let Utility::Vacuum { tables, .. } = utility("analyze a, s.\"B\" (x)") else { panic!() };
    assert_eq!(tables.len(), 2);
    let Utility::AlterSequence { restart, options, .. } =
        utility("alter sequence s restart with 5 increment by 2")
    else {
        panic!("not ALTER SEQUENCE");
    };
    assert_eq!((restart, options.len()), (Some(Some(5)), 1));
}

/// Trees are walked by recursion, and programs write conditions of many thousand parts.
#[test]
fn long_conditions_make_trees_of_little_depth() {
    fn depth(expr: &sqlparser::ast::Expr) -> usize {
        match expr {
            sqlparser::ast::Expr::BinaryOp { left, right, .. } => 1 + depth(left).max(depth(right)),
            _ => 0,
        }
    }
    for word in ["or", "and"] {
        let tests: Vec<String> = (0..20_000).map(|n| format!("a = {n}")).collect();
        let text = tests.join(&format!(" {word} "));
        let condition = parse_expression(&text).unwrap();
        assert!(depth(&condition) < 100);
        // Parentheses are not shown, so the order can be compared.
        assert_eq!(condition.to_string().to_ascii_lowercase(), text);
    }
}
