//! A connection that keeps all that a client sees of an answer: columns with their types, rows, the
//! command tag, SQLSTATE.

use crate::common::PATIENCE;
use std::io::{BufReader, Error, ErrorKind, Read, Result, Write};
use std::net::TcpStream;

/// The first OID of objects that users make.
const FIRST_MADE: u32 = 16384;

/// What COPY FROM STDIN gets.
const COPIED_ROW: &[u8] = b"7\n";

/// One session.
pub(super) struct Connection {
    stream: BufReader<TcpStream>,
}

/// The server's answer to one statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Answer {
    /// Names and type OIDs.
    pub(super) columns: Vec<(String, u32)>,
    pub(super) rows: Vec<Vec<Option<String>>>,
    pub(super) tag: String,
    /// `I` outside of a transaction block, `T` within, `E` in a failed one.
    pub(super) status: char,
    /// SQLSTATE and message.
    pub(super) error: Option<(String, String)>,
}

impl Connection {
    /// Connects as postgres.
    pub(super) fn open(port: u16) -> Result<Connection> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_nodelay(true)?;
        let mut connection = Connection { stream: BufReader::new(stream) };
        let mut startup = 196_608_u32.to_be_bytes().to_vec();
        startup.extend(b"user\0postgres\0database\0postgres\0\0");
        connection.send(None, &startup)?;
        match connection.answer()?.error {
            None => Ok(connection),
            Some((_, message)) => Err(Error::other(message)),
        }
    }

    /// Runs one statement.
    pub(super) fn run(&mut self, sql: &str) -> Result<Answer> {
        self.send(Some(b'Q'), &[sql.as_bytes(), b"\0"].concat())?;
        self.answer()
    }

    /// Sends messages at once, and answers the rows, tags, SQLSTATEs and states in their order. ` | ` separates them:
    /// `Q text`, `B portal text` (Parse and Bind), `E portal rows`, `X text` (all three, unnamed) and `S` (Sync).
    pub(super) fn exchange(&mut self, line: &str) -> Result<Vec<String>> {
        let messages: Vec<_> = line.split(" | ").flat_map(messages_of).collect();
        let mut bytes = Vec::new();
        for (kind, payload) in &messages {
            bytes.push(*kind);
            bytes.extend((payload.len() as u32 + 4).to_be_bytes());
            bytes.extend(payload);
        }
        self.stream.get_mut().write_all(&bytes)?;

        let mut ends = messages.iter().filter(|(kind, _)| matches!(kind, b'Q' | b'S')).count();
        let mut said = Vec::new();
        while ends > 0 {
            let (kind, payload) = self.receive()?;
            let mut fields = Fields(&payload);
            ends -= usize::from(kind == b'Z');
            said.push(match kind {
                b'D' => format!("{:?}", fields.row()?),
                b'C' => fields.text()?,
                b'E' => format!("E {}", fields.error()?.0),
                b's' => "suspended".to_owned(),
                b'Z' => format!("Z {}", char::from(payload[0])),
                _ => continue,
            });
        }
        Ok(said)
    }

    fn receive(&mut self) -> Result<(u8, Vec<u8>)> {
        let mut head = [0; 5];
        self.stream.read_exact(&mut head)?;
        let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
        let mut payload = vec![0; length as usize - 4];
        self.stream.read_exact(&mut payload)?;
        Ok((head[0], payload))
    }

    fn send(&mut self, kind: Option<u8>, payload: &[u8]) -> Result<()> {
        let mut message: Vec<u8> = kind.into_iter().collect();
        message.extend((payload.len() as u32 + 4).to_be_bytes());
        message.extend(payload);
        self.stream.get_mut().write_all(&message)
    }

    /// Everything up to the next ReadyForQuery.
    fn answer(&mut self) -> Result<Answer> {
        let mut answer = Answer::default();
        loop {
            let (kind, payload) = self.receive()?;
            let mut fields = Fields(&payload);
            match kind {
                b'T' => answer.columns = fields.columns()?,
                b'D' => answer.rows.push(fields.row()?),
                b'C' => answer.tag = fields.text()?,
                b'E' => answer.error = Some(fields.error()?),
                b'G' => {
                    self.send(Some(b'd'), COPIED_ROW)?;
                    self.send(Some(b'c'), &[])?;
                }
                b'Z' => {
                    answer.status = char::from(payload[0]);
                    return Ok(answer);
                }
                _ => {}
            }
        }
    }
}

/// The types and payloads that a part of [`Connection::exchange`]'s line stands for.
fn messages_of(part: &str) -> Vec<(u8, Vec<u8>)> {
    let (kind, rest) = part.split_once(' ').unwrap_or((part, ""));
    let (portal, last) = rest.split_once(' ').unwrap_or((rest, ""));
    let parse = |sql: &str| (b'P', format!("\0{sql}\0\0\0").into_bytes());
    let bind = |portal: &str| (b'B', [portal.as_bytes(), &[0; 8]].concat());
    let execute =
        |portal: &str, rows: u32| (b'E', [portal.as_bytes(), &[0], &rows.to_be_bytes()].concat());

    match kind {
        "Q" => vec![(b'Q', format!("{rest}\0").into_bytes())],
        "B" => vec![parse(last), bind(portal)],
        "E" => vec![execute(portal, last.parse().expect("a number of rows"))],
        "X" => vec![parse(rest), bind(""), execute("", 0)],
        "S" => vec![(b'S', Vec::new())],
        _ => panic!("unknown message: {part}"),
    }
}

/// What is left of a message.
struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn take(&mut self, count: usize) -> Result<&[u8]> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or(ErrorKind::UnexpectedEof)?;
        self.0 = rest;
        Ok(taken)
    }

    fn number(&mut self, bytes: usize) -> Result<u32> {
        Ok(self.take(bytes)?.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)))
    }

    /// Up to the next zero byte.
    fn text(&mut self) -> Result<String> {
        let length = self.0.iter().position(|byte| *byte == 0).ok_or(ErrorKind::UnexpectedEof)?;
        let text = String::from_utf8_lossy(self.take(length)?).into_owned();
        self.take(1)?;
        Ok(text)
    }

    fn columns(&mut self) -> Result<Vec<(String, u32)>> {
        let count = self.number(2)?;
        let column = |_| {
            let name = self.text()?;
            // Table and place in it come before the type, its size and the format behind it.
            self.take(6)?;
            // Types that were made here have other numbers on each server.
            let oid = Some(self.number(4)?).filter(|oid| *oid < FIRST_MADE).unwrap_or(0);
            self.take(8)?;
            Ok((name, oid))
        };
        (0..count).map(column).collect()
    }

    fn row(&mut self) -> Result<Vec<Option<String>>> {
        let count = self.number(2)?;
        let value = |_| match self.number(4)? {
            u32::MAX => Ok(None),
            length => Ok(Some(String::from_utf8_lossy(self.take(length as usize)?).into_owned())),
        };
        (0..count).map(value).collect()
    }

    fn error(&mut self) -> Result<(String, String)> {
        let (mut code, mut message) = (String::new(), String::new());
        loop {
            match self.number(1)? as u8 {
                0 => return Ok((code, message)),
                b'C' => code = self.text()?,
                b'M' => message = self.text()?,
                _ => drop(self.text()?),
            }
        }
    }
}
