//! Splits the text of a file into lines, and a line into fields. A field is a list of words with commas between them.

use std::iter::Peekable;
use std::str::Chars;

#[derive(Debug)]
pub(super) struct Word {
    pub(super) text: String,
    /// It begins with a quote, and so is no keyword.
    pub(super) is_quoted: bool,
}

/// The lines with their numbers. One that ends with a backslash goes on in the next, even within a comment.
pub(super) fn lines(text: &str) -> Vec<(usize, String)> {
    let mut lines: Vec<(usize, String)> = Vec::new();
    let mut goes_on = false;
    for (number, line) in (1..).zip(text.lines()) {
        let start = line.strip_suffix('\\');
        match lines.last_mut() {
            Some((_, earlier)) if goes_on => earlier.push_str(start.unwrap_or(line)),
            _ => lines.push((number, start.unwrap_or(line).to_owned())),
        }
        goes_on = start.is_some();
    }
    lines
}

/// The fields of a line, none of them empty.
pub(super) fn fields(line: &str) -> Result<Vec<Vec<Word>>, String> {
    let mut fields: Vec<Vec<Word>> = Vec::new();
    let mut chars = line.chars().peekable();
    let mut goes_on = false;
    loop {
        while chars.next_if(|c| is_separator(*c)).is_some() {}
        if matches!(chars.peek(), None | Some('#')) {
            return Ok(fields);
        }

        let word = word(&mut chars)?;
        match fields.last_mut() {
            Some(list) if goes_on => list.push(word),
            _ => fields.push(vec![word]),
        }
        // As in PostgreSQL, only a comma right behind a word continues the list.
        goes_on = chars.peek() == Some(&',');
    }
}

fn word(chars: &mut Peekable<Chars<'_>>) -> Result<Word, String> {
    let mut word = Word { text: String::new(), is_quoted: chars.peek() == Some(&'"') };
    let mut in_quotes = false;
    while let Some(c) = chars.next_if(|c| in_quotes || !(is_separator(*c) || *c == '#')) {
        // Within quotes, two of them stand for one.
        if c != '"' || (in_quotes && chars.next_if_eq(&'"').is_some()) {
            word.text.push(c);
        } else {
            in_quotes = !in_quotes;
        }
    }
    if in_quotes { Err("unterminated quotes".into()) } else { Ok(word) }
}

fn is_separator(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r' | ',')
}
