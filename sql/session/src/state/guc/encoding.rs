//! Names of character sets, as `client_encoding` takes them.

use ::functions::Charset;
use types::{SqlError, SqlResult, sqlstate};

/// PostgreSQL's character sets with their spellings, reduced to lower-case letters and digits. The
/// name itself, reduced, is a spelling too.
const ENCODINGS: &[(&str, &[&str])] = &[
    ("UTF8", &["unicode"]),
    ("SQL_ASCII", &[]),
    ("BIG5", &["windows950"]),
    ("EUC_CN", &[]),
    ("EUC_JIS_2004", &[]),
    ("EUC_JP", &[]),
    ("EUC_KR", &[]),
    ("EUC_TW", &[]),
    ("GB18030", &[]),
    ("GBK", &["windows936"]),
    ("ISO_8859_5", &[]),
    ("ISO_8859_6", &[]),
    ("ISO_8859_7", &[]),
    ("ISO_8859_8", &[]),
    ("JOHAB", &[]),
    ("KOI8R", &["koi8"]),
    ("KOI8U", &[]),
    ("LATIN1", &["iso88591"]),
    ("LATIN2", &["iso88592"]),
    ("LATIN3", &["iso88593"]),
    ("LATIN4", &["iso88594"]),
    ("LATIN5", &["iso88599"]),
    ("LATIN6", &["iso885910"]),
    ("LATIN7", &["iso885913"]),
    ("LATIN8", &["iso885914"]),
    ("LATIN9", &["iso885915"]),
    ("LATIN10", &["iso885916"]),
    ("MULE_INTERNAL", &[]),
    ("SHIFT_JIS_2004", &[]),
    ("SJIS", &["mskanji", "shiftjis", "windows932"]),
    ("UHC", &["windows949"]),
    ("WIN866", &["alt"]),
    ("WIN874", &["windows874"]),
    ("WIN1250", &["windows1250"]),
    ("WIN1251", &["windows1251", "win"]),
    ("WIN1252", &["windows1252"]),
    ("WIN1253", &["windows1253"]),
    ("WIN1254", &["windows1254"]),
    ("WIN1255", &["windows1255"]),
    ("WIN1256", &["windows1256"]),
    ("WIN1257", &["windows1257"]),
    ("WIN1258", &["windows1258", "abc", "tcvn", "tcvn5712", "vscii"]),
];

/// The character set's own name for any of its spellings: `utf-8`, `'UTF8'` and `Unicode` are all
/// `UTF8`. `None` when there is no such character set.
fn canonical(text: &str) -> Option<&'static str> {
    let wanted = reduced(text);
    let matches =
        |(name, others): &&(&str, &[&str])| reduced(name) == wanted || others.contains(&&*wanted);
    ENCODINGS.iter().find(matches).map(|(name, _)| *name)
}

/// A spelling with its letters and digits alone, in lower case.
fn reduced(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// A value of `client_encoding`. A few rare character sets cannot be converted, and are refused.
pub(crate) fn check(text: &str) -> Option<SqlResult<String>> {
    let name = canonical(text)?;
    Some(match Charset::named(name).is_some_and(Charset::is_known) {
        true => Ok(name.to_owned()),
        false => Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            format!("conversion between {name} and UTF8 is not supported"),
        )),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_names_its_character_set() {
        for text in ["utf8", "utf-8", "'utf-8'", "\"UTF8\"", "Unicode", "UTF 8"] {
            assert_eq!(canonical(text), Some("UTF8"), "{text}");
        }
        assert_eq!(canonical("iso-8859-1"), Some("LATIN1"));
        assert_eq!(canonical("windows-1252"), Some("WIN1252"));
        assert_eq!(canonical("ascii"), None);
        assert_eq!(canonical("''"), None);
    }
}
