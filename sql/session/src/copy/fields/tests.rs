//! Rows that are cut in both forms.

use super::super::options::CopyOptions;
use super::*;
use grammar::ast::CopyOption;

fn split(row: &[u8], csv: bool) -> SqlResult<Fields> {
    let format = [CopyOption::Format(String::from(if csv { "csv" } else { "text" }))];
    let options = CopyOptions::of(&format, None, types::PostgresVersion::V15)?;
    // What is left of another row does no harm.
    let mut fields = Fields { text: "old".into(), ..Fields::default() };
    match csv {
        true => fields.split_csv(row, &options)?,
        false => fields.split_text(row, &options)?,
    }
    Ok(fields)
}

fn all(fields: &Fields) -> Vec<Option<&str>> {
    (0..fields.len()).map(|at| fields.get(at)).collect()
}

#[test]
fn text_with_and_without_escapes() {
    let fields = split(b"a\\tb\t\\N\t\t\\x41\\101\\\\", false).unwrap();
    assert_eq!(all(&fields), [Some("a\tb"), None, Some(""), Some("AA\\")]);
    let fields = split("a\t\té".as_bytes(), false).unwrap();
    assert_eq!(all(&fields), [Some("a"), Some(""), Some("é")]);
    assert_eq!(all(&split(b"", false).unwrap()), [Some("")]);
}

#[test]
fn a_character_does_not_reach_into_the_next_field() {
    for row in [&b"\\xc3\t\\xa9"[..], b"\xc3\t\xa9", b"a\0b", b"\\000"] {
        let error = split(row, false).err().expect("no text");
        assert_eq!(error.code.0, "22021", "{row:?}");
    }
}

#[test]
fn csv_quotes() {
    let mut fields = split(b"\"a,\"\"b\",,\"\",x", true).unwrap();
    assert_eq!(all(&fields), [Some("a,\"b"), Some(""), Some(""), Some("x")]);
    fields.set_nulls(|_, text, is_quoted| text.is_empty() && !is_quoted);
    assert_eq!(all(&fields), [Some("a,\"b"), None, Some(""), Some("x")]);
    assert!(split(b"\"a", true).is_err());
}
