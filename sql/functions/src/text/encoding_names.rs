//! The encodings that PostgreSQL knows, with their numbers and names.

use crate::errors::invalid_parameter;
use encoding_rs::{self as known, Encoding};
use types::SqlResult;

/// How the bytes of an encoding become characters.
#[derive(Clone, Copy)]
pub(super) enum Code {
    Utf8,
    /// Only ASCII means something; all else is taken as it is.
    Ascii,
    Latin1,
    /// Latin-1 with six Turkish letters.
    Latin5,
    Table(&'static Encoding),
    /// No conversion is here yet.
    Missing,
}

/// The encodings in the order of PostgreSQL's numbers: name, bytes of a character at most, code.
pub(super) static ENCODINGS: [(&str, i32, Code); 42] = [
    ("SQL_ASCII", 1, Code::Ascii),
    ("EUC_JP", 3, Code::Table(known::EUC_JP)),
    ("EUC_CN", 3, Code::Table(known::GBK)),
    ("EUC_KR", 3, Code::Table(known::EUC_KR)),
    ("EUC_TW", 4, Code::Missing),
    ("EUC_JIS_2004", 3, Code::Missing),
    ("UTF8", 4, Code::Utf8),
    ("MULE_INTERNAL", 4, Code::Missing),
    ("LATIN1", 1, Code::Latin1),
    ("LATIN2", 1, Code::Table(known::ISO_8859_2)),
    ("LATIN3", 1, Code::Table(known::ISO_8859_3)),
    ("LATIN4", 1, Code::Table(known::ISO_8859_4)),
    ("LATIN5", 1, Code::Latin5),
    ("LATIN6", 1, Code::Table(known::ISO_8859_10)),
    ("LATIN7", 1, Code::Table(known::ISO_8859_13)),
    ("LATIN8", 1, Code::Table(known::ISO_8859_14)),
    ("LATIN9", 1, Code::Table(known::ISO_8859_15)),
    ("LATIN10", 1, Code::Table(known::ISO_8859_16)),
    ("WIN1256", 1, Code::Table(known::WINDOWS_1256)),
    ("WIN1258", 1, Code::Table(known::WINDOWS_1258)),
    ("WIN866", 1, Code::Table(known::IBM866)),
    ("WIN874", 1, Code::Table(known::WINDOWS_874)),
    ("KOI8R", 1, Code::Table(known::KOI8_R)),
    ("WIN1251", 1, Code::Table(known::WINDOWS_1251)),
    ("WIN1252", 1, Code::Table(known::WINDOWS_1252)),
    ("ISO_8859_5", 1, Code::Table(known::ISO_8859_5)),
    ("ISO_8859_6", 1, Code::Table(known::ISO_8859_6)),
    ("ISO_8859_7", 1, Code::Table(known::ISO_8859_7)),
    ("ISO_8859_8", 1, Code::Table(known::ISO_8859_8)),
    ("WIN1250", 1, Code::Table(known::WINDOWS_1250)),
    ("WIN1253", 1, Code::Table(known::WINDOWS_1253)),
    ("WIN1254", 1, Code::Table(known::WINDOWS_1254)),
    ("WIN1255", 1, Code::Table(known::WINDOWS_1255)),
    ("WIN1257", 1, Code::Table(known::WINDOWS_1257)),
    ("KOI8U", 1, Code::Table(known::KOI8_U)),
    ("SJIS", 2, Code::Table(known::SHIFT_JIS)),
    ("BIG5", 2, Code::Table(known::BIG5)),
    ("GBK", 2, Code::Table(known::GBK)),
    ("UHC", 2, Code::Table(known::EUC_KR)),
    ("GB18030", 4, Code::Table(known::GB18030)),
    ("JOHAB", 3, Code::Missing),
    ("SHIFT_JIS_2004", 2, Code::Missing),
];

/// Names that mean the same, without their punctuation.
const ALIASES: &[(&str, &str)] = &[
    ("unicode", "utf8"),
    ("iso88591", "latin1"),
    ("iso88592", "latin2"),
    ("iso88593", "latin3"),
    ("iso88594", "latin4"),
    ("iso88599", "latin5"),
    ("iso885910", "latin6"),
    ("iso885913", "latin7"),
    ("iso885914", "latin8"),
    ("iso885915", "latin9"),
    ("iso885916", "latin10"),
    ("windows1250", "win1250"),
    ("windows1251", "win1251"),
    ("windows1252", "win1252"),
    ("windows1253", "win1253"),
    ("windows1254", "win1254"),
    ("windows1255", "win1255"),
    ("windows1256", "win1256"),
    ("windows1257", "win1257"),
    ("windows1258", "win1258"),
    ("windows866", "win866"),
    ("windows874", "win874"),
    ("windows932", "sjis"),
    ("shiftjis", "sjis"),
    ("mskanji", "sjis"),
    ("win932", "sjis"),
    ("windows936", "gbk"),
    ("win936", "gbk"),
    ("windows949", "uhc"),
    ("win949", "uhc"),
    ("windows950", "big5"),
    ("win950", "big5"),
    ("win", "win1251"),
    ("alt", "win866"),
    ("abc", "win1258"),
    ("tcvn", "win1258"),
    ("tcvn5712", "win1258"),
    ("vscii", "win1258"),
    ("koi8", "koi8r"),
];

/// The number of an encoding.
pub(super) fn find(name: &str) -> Option<usize> {
    // PostgreSQL takes `UTF8`, `utf-8` and `Utf_8` for the same name.
    let wanted: String = plain_name(name).collect();
    let alias = ALIASES.iter().find(|(alias, _)| *alias == wanted);
    let wanted = alias.map_or(wanted.as_str(), |(_, name)| *name);
    ENCODINGS.iter().position(|(name, ..)| plain_name(name).eq(wanted.chars()))
}

/// A name in lower case and without its punctuation.
fn plain_name(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase())
}

pub(super) fn named(name: &str, part: &str) -> SqlResult<usize> {
    find(name).ok_or_else(|| invalid_parameter(format!("invalid {part} encoding name \"{name}\"")))
}
