//! The control files of extensions: lines of `name = value`, in the syntax of `postgresql.conf`.

use types::{SqlError, SqlResult, sqlstate};

/// The parameters of an extension, or of one of its versions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Control {
    /// Where the scripts are, if not beside the control file.
    pub directory: Option<String>,
    pub default_version: Option<String>,
    pub comment: Option<String>,
    pub module_pathname: Option<String>,
    pub requires: Vec<String>,
    /// Those of them whose schemas its objects name.
    pub no_relocate: Vec<String>,
    pub needs_superuser: bool,
    pub is_trusted: bool,
    pub is_relocatable: bool,
    pub schema: Option<String>,
}

impl Control {
    /// Reads the primary control file.
    pub fn parse(file: &str, text: &str) -> SqlResult<Control> {
        Control { needs_superuser: true, ..Control::default() }.read(file, text, true)
    }

    /// With what the secondary control file of a version changes.
    pub fn overridden(&self, file: &str, text: &str) -> SqlResult<Control> {
        self.clone().read(file, text, false)
    }

    fn read(mut self, file: &str, text: &str, is_primary: bool) -> SqlResult<Control> {
        for (line, number) in text.lines().map(str::trim).zip(1..) {
            if is_blank(line) {
                continue;
            }
            let Some((name, value)) = assignment(line) else {
                return Err(syntax(format!("syntax error in file \"{file}\" line {number}")));
            };

            if !is_primary && matches!(name, "directory" | "default_version") {
                return Err(syntax(format!(
                    "parameter \"{name}\" cannot be set in a secondary extension control file"
                )));
            }
            self.set(file, name, value)?;
        }

        if self.is_relocatable && self.schema.is_some() {
            return Err(syntax(
                "parameter \"schema\" cannot be specified when \"relocatable\" is true",
            ));
        }
        Ok(self)
    }

    fn set(&mut self, file: &str, name: &str, value: String) -> SqlResult<()> {
        let invalid = |rule: &str| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("parameter \"{name}\" {rule}"))
        };
        let flag = || boolean(&value).ok_or_else(|| invalid("requires a Boolean value"));
        let list = || names(&value).ok_or_else(|| invalid("must be a list of extension names"));

        match name {
            "directory" => self.directory = Some(value),
            "default_version" => self.default_version = Some(value),
            "comment" => self.comment = Some(value),
            "module_pathname" => self.module_pathname = Some(value),
            "schema" => self.schema = Some(types::string::truncate_name(&value).to_owned()),
            "requires" => self.requires = list()?,
            "no_relocate" => self.no_relocate = list()?,
            "superuser" => self.needs_superuser = flag()?,
            "trusted" => self.is_trusted = flag()?,
            "relocatable" => self.is_relocatable = flag()?,
            "encoding" => check_encoding(&value)?,
            _ => {
                return Err(syntax(format!(
                    "unrecognized parameter \"{name}\" in file \"{file}\""
                )));
            }
        }
        Ok(())
    }
}

fn syntax(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

fn is_blank(rest: &str) -> bool {
    rest.is_empty() || rest.starts_with('#')
}

/// The name and the value of a line. The sign between them is optional.
fn assignment(line: &str) -> Option<(&str, String)> {
    let is_name = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | '.');
    let (name, rest) = line.split_at(line.find(|letter| !is_name(letter))?);
    let rest = rest.trim_start();
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_start();

    let (value, rest) = match rest.strip_prefix('\'') {
        Some(quoted) => string(quoted)?,
        None => {
            let is_word = |letter: char| is_name(letter) || matches!(letter, '-' | '+' | ':' | '/');
            let (word, rest) =
                rest.split_at(rest.find(|letter| !is_word(letter)).unwrap_or(rest.len()));
            (Some(word.to_owned()).filter(|word| !word.is_empty())?, rest)
        }
    };
    (!name.is_empty() && is_blank(rest.trim_start())).then_some((name, value))
}

/// The string that begins behind a quote, and the text behind it.
fn string(quoted: &str) -> Option<(String, &str)> {
    let (mut bytes, mut rest) = (Vec::new(), quoted.as_bytes());
    loop {
        let (byte, taken) = match rest {
            [b'\'', b'\'', ..] => (b'\'', 2),
            [b'\'', after @ ..] => {
                let value = String::from_utf8(bytes).ok().filter(|value| !value.contains('\0'))?;
                return Some((value, &quoted[quoted.len() - after.len()..]));
            }
            [b'\\', after @ ..] => escape(after).map(|(byte, taken)| (byte, taken + 1))?,
            [byte, ..] => (*byte, 1),
            [] => return None,
        };

        bytes.push(byte);
        rest = &rest[taken..];
    }
}

/// What the bytes behind a backslash stand for, and how many they are.
fn escape(after: &[u8]) -> Option<(u8, usize)> {
    let digits = after.iter().take(3).take_while(|byte| (b'0'..=b'7').contains(byte));
    let octal =
        digits.fold((0u8, 0), |(value, count), digit| ((value << 3) | (digit - b'0'), count + 1));
    Some(match *after.first()? {
        b'0'..=b'7' => octal,
        b'b' => (8, 1),
        b'f' => (12, 1),
        b'n' => (b'\n', 1),
        b'r' => (b'\r', 1),
        b't' => (b'\t', 1),
        other => (other, 1),
    })
}

fn boolean(value: &str) -> Option<bool> {
    let value = value.to_ascii_lowercase();
    let begins = |words: [&str; 4]| words.iter().any(|word| word.starts_with(&value));
    match (begins(["true", "yes", "on", "1"]), begins(["false", "no", "off", "0"])) {
        (is_true, is_false) if is_true != is_false => Some(is_true),
        _ => None,
    }
}

/// `a, "B"`: identifiers between commas.
fn names(list: &str) -> Option<Vec<String>> {
    let (mut names, mut rest) = (Vec::new(), list.trim());
    while !rest.is_empty() {
        let (name, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').map(|(name, after)| (name.to_owned(), after))?,
            None => {
                let end = rest.find(|letter: char| letter == ',' || letter.is_whitespace());
                let (name, after) = rest.split_at(end.unwrap_or(rest.len()));
                (name.to_ascii_lowercase(), after)
            }
        };

        names.push(Some(name).filter(|name| !name.is_empty())?);
        rest = match after.trim_start() {
            "" => "",
            more => Some(more.strip_prefix(',')?.trim_start()).filter(|more| !more.is_empty())?,
        };
    }
    Some(names)
}

fn check_encoding(value: &str) -> SqlResult<()> {
    let plain = value.to_ascii_lowercase().replace(['-', '_'], "");
    if matches!(plain.as_str(), "utf8" | "unicode" | "sqlascii") {
        return Ok(());
    }
    Err(SqlError::not_supported(format!("scripts in encoding \"{value}\" are not supported"))
        .with_hint("Convert the files to UTF-8."))
}
