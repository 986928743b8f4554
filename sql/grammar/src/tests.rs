use super::*;
use crate::ast::{
    AccessExpr, AssignmentTarget, Dml, FetchDirection, Location, SessionCommand, Spanned, Subscript,
};

fn error(sql: &str) -> (String, Option<u32>) {
    let error = parse(sql).unwrap_err();
    (error.message.clone(), error.position)
}

#[test]
fn statements_are_cut_apart() {
    let sql = "select 1; ; select 'a;b' ;";
    let parsed = parse(sql).unwrap();
    let texts: Vec<_> = parsed.iter().map(|parsed| &sql[parsed.text.clone()]).collect();
    assert_eq!(texts, ["select 1", "select 'a;b'"]);
}

#[test]
fn numbers_end_before_letters() {
    for (sql, near) in [
        ("select 123abc", "123abc"),
        ("select 0x0o", "0x0o"),
        ("select 1__2", "1__2"),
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

/// Statements as they are printed.
fn shown(sql: &str) -> String {
    parse_statement(sql).unwrap_or_else(|error| panic!("{sql}: {error}")).to_string()
}

#[test]
fn every_form_of_fetch_is_read() {
    for (sql, name, direction) in [
        ("fetch c", "c", FetchDirection::Forward(1)),
        ("fetch from c", "c", FetchDirection::Forward(1)),
        ("fetch next", "next", FetchDirection::Forward(1)),
        ("fetch -2 in c", "c", FetchDirection::Forward(-2)),
        ("fetch relative -1 c", "c", FetchDirection::Relative(-1)),
        ("move forward 5 from c", "c", FetchDirection::Forward(5)),
    ] {
        let (name, is_move) = (ast::Ident::new(name), sql.starts_with("move"));
        let expected = Statement::Session(SessionCommand::Fetch { name, direction, is_move });
        assert_eq!(parse_statement(sql).unwrap(), expected, "{sql}");
    }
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
    let ast::SetExpr::Select(select) = *query.body else { panic!() };
    let ast::SelectItem::UnnamedExpr(Expr::BinaryOp { .. }) = &select.projection[0] else {
        panic!("the sign binds more strongly")
    };
    assert_eq!(error("select 1 < 2 < 3"), (r#"syntax error at or near "<""#.into(), Some(14)));
}

#[test]
fn parts_of_columns_are_targets() {
    let Statement::Dml(dml) = parse_statement("update t set a[1].b[2:] = 1").unwrap() else {
        panic!()
    };
    let Dml::Update(update) = *dml else { panic!("not UPDATE") };
    let AssignmentTarget::ColumnName(target) = &update.assignments[0].target else {
        panic!("not a column")
    };

    assert_eq!(target.column.value, "a");
    assert!(matches!(
        target.indirection[..],
        [
            AccessExpr::Subscript(Subscript::Index { .. }),
            AccessExpr::Field(_),
            AccessExpr::Subscript(Subscript::Slice { lower_bound: Some(_), upper_bound: None })
        ]
    ));
}

#[test]
fn vacuum_takes_options_and_tables() {
    let utility = |sql: &str| parse_statement(sql).unwrap().utility().unwrap().clone();
    let all = Utility::Vacuum(crate::utility::Vacuum {
        is_vacuum: true,
        analyze: true,
        ..Default::default()
    });
    assert_eq!(utility("VACUUM ANALYZE;"), all);
    assert_eq!(utility("vacuum (verbose, analyze)"), all);
    let Utility::Vacuum(crate::utility::Vacuum { tables, .. }) = utility("analyze a, s.\"B\" (x)")
    else {
        panic!()
    };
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
    fn depth(expr: &Expr) -> usize {
        match expr {
            Expr::BinaryOp { left, right, .. } => 1 + depth(left).max(depth(right)),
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

#[test]
fn positions_do_not_depend_on_the_text_of_a_message() {
    let name = "\"x at Line: 1, Column: 1\"";
    let sql = format!("select xmlelement(name a, xmlattributes(1 as {name}, 2 as {name}))");
    let message = format!("XML attribute name {name} appears more than once");
    assert_eq!(error(&sql), (message, Some(73)));

    for (sql, near, position) in [
        ("rollback and chain to 'x'", "to", 20),
        ("select extract(year, a)", ",", 20),
        ("select 1::varchar(1.5)", "1.5", 19),
        ("select 1 group a", "a", 16),
        ("select 1 +; select 2", ";", 11),
    ] {
        assert_eq!(error(sql), (format!("syntax error at or near \"{near}\""), Some(position)));
    }
}

#[test]
fn keywords_name_functions() {
    let words = keywords::KEYWORDS.iter().filter(|word| word.1 == keywords::Category::T);
    for (word, ..) in words {
        let call = format!("SELECT {word}(1) FROM {word}(2)");
        assert_eq!(shown(&call), call);
        shown(&format!("create function {word}(int) returns int return 1"));
        shown(&format!("drop function {word}(int)"));
    }
}

#[test]
fn stored_expressions_are_the_same_in_any_spelling() {
    assert!(same_expression("f(n := [c:1])::NVARCHAR", "F(n => [c:1])::VARCHAR"));
    assert!(same_query("SELECT a FROM t x", "SELECT a FROM t AS x"));
    assert!(!same_query("SELECT a FROM t", "SELECT a FROM ONLY t"));
    assert!(!same_expression("[c:1] > 0", "[c:2] > 0"));
    assert!(!same_expression("'a'", "'A'"));
    assert!(!same_expression("1 === 2\n[o:7]", "1 === 2\n[o:8]"));
}

/// Copying, comparing and dropping take the stack as it is; parsing, printing and walking grow it.
#[test]
fn the_deepest_trees_are_parsed_printed_and_walked_on_a_small_stack() {
    for sql in [
        format!("SELECT 1{}", " + 1".repeat(7_900)),
        format!("SELECT {}1{} AS a", "(".repeat(7_900), " + 1)".repeat(7_900)),
        format!("SELECT 1{}", " UNION SELECT 1".repeat(7_900)),
        format!("SELECT {}1{} AS a", "(SELECT ".repeat(150), ")".repeat(150)),
    ] {
        let tree = stacker::grow(192 << 10, || {
            let tree = parse_statement(&sql).unwrap();
            assert_eq!(tree.to_string(), sql);
            assert_eq!(tree.span().end.column, sql.len() as u64 + 1);
            tree
        });
        stacker::grow(16 << 20, || drop(tree));
    }
}
