use super::*;

fn shown(stored: &[u8]) -> String {
    let mut out = String::new();
    format(stored, &mut out);
    out
}

#[test]
fn text_and_binary_forms() {
    let stored = parse(r#" bb=>1 , "a"=> "x\"y", c=>null, a=>2, d=>"null" "#).unwrap();
    assert_eq!(shown(&stored), r#""a"=>"x\"y", "c"=>NULL, "d"=>"null", "bb"=>"1""#);
    let mut binary = Vec::new();
    encode(&stored, &mut binary);
    assert_eq!(decode(&binary).unwrap(), stored);
    assert_eq!(shown(&parse("").unwrap()), "");
}

#[test]
fn errors_name_the_place() {
    let message = |input| parse(input).unwrap_err().message.clone();
    assert_eq!(message("a"), "Unexpected end of string");
    assert_eq!(message("a=b"), "Syntax error near 'b' at position 2");
    assert_eq!(message("=>1"), "Syntax error near '=' at position 0");
    assert_eq!(message("a=>1 b"), "Syntax error near 'b' at position 5");
}
