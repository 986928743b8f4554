//! Inputs, and their form as lines of `testdata/fuzz`.
//!
//! A line is a variant and some pieces, with tabs between them. `\xHH` is a byte. With several pieces, a count follows
//! the variant, and every second piece is repeated so often: `json 3 [ [ 1 ] ]` is `[[[[1]]]]`.

use std::fmt;
use std::path::{Path, PathBuf};

#[derive(Clone)]
pub(crate) struct Input {
    /// Which of a target's parsers it is for, such as the name of a type.
    pub(crate) variant: String,
    pub(crate) pieces: Vec<Vec<u8>>,
    pub(crate) count: usize,
}

impl Input {
    pub(crate) fn new(variant: &str, bytes: impl AsRef<[u8]>) -> Input {
        Input { variant: variant.to_owned(), pieces: vec![bytes.as_ref().to_vec()], count: 1 }
    }

    pub(crate) fn bytes(&self) -> Vec<u8> {
        let counts = [1, self.count].into_iter().cycle();
        self.pieces
            .iter()
            .zip(counts)
            .map(|(piece, count)| piece.repeat(count))
            .collect::<Vec<_>>()
            .concat()
    }

    fn of_line(line: &str) -> Input {
        match line.split('\t').collect::<Vec<_>>()[..] {
            [variant, piece] => Input::new(variant, unescape(piece)),
            [variant, count, ref pieces @ ..] => Input {
                variant: variant.to_owned(),
                pieces: pieces.iter().map(|piece| unescape(piece)).collect(),
                count: count.parse().expect(line),
            },
            _ => panic!("no tab in {line}"),
        }
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.variant)?;
        if self.pieces.len() > 1 {
            write!(f, "\t{}", self.count)?;
        }
        self.pieces.iter().try_for_each(|piece| {
            f.write_str("\t")?;
            piece.iter().try_for_each(|byte| match byte {
                b' '..=b'~' if *byte != b'\\' => write!(f, "{}", char::from(*byte)),
                _ => write!(f, "\\x{byte:02x}"),
            })
        })
    }
}

fn unescape(piece: &str) -> Vec<u8> {
    let mut parts = piece.split("\\x");
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        bytes.push(u8::from_str_radix(&part[..2], 16).expect(piece));
        bytes.extend(part[2..].bytes());
    }
    bytes
}

/// The inputs in the file of a target.
pub(crate) fn kept(target: &str) -> Vec<Input> {
    let text = testdata(&format!("fuzz/{target}"));
    text.lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(Input::of_line)
        .collect()
}

/// The text of a file of `testdata`, or of all files below a folder.
pub(crate) fn testdata(name: &str) -> String {
    read_all(&testkit::repository_file("testdata").join(name))
}

fn read_all(path: &Path) -> String {
    let Ok(entries) = std::fs::read_dir(path) else {
        let bytes =
            std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        return String::from_utf8_lossy(&bytes).into_owned();
    };
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths.iter().map(|path| read_all(path) + "\n").collect()
}
