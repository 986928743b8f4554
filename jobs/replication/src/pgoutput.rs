//! The messages of the plugin `pgoutput`:
//! <https://www.postgresql.org/docs/15/protocol-logicalrep-message-formats.html>.

use crate::Lsn;
use crate::plugin::Emitted;
use crate::stream::{too_short, unexpected};
use bytes::{Buf, BufMut, Bytes, TryGetError};
use types::{Oid, SqlResult, SqlType};

/// A message. Times are microseconds since 2000.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    Begin { commit: Lsn, time: i64, xid: u32 },
    Commit { commit: Lsn, end: Lsn, time: i64 },
    Relation(Relation),
    Type { oid: Oid, schema: String, name: String },
    Insert { relation: Oid, new: Vec<Value> },
    Update { relation: Oid, old: Option<OldRow>, new: Vec<Value> },
    Delete { relation: Oid, old: OldRow },
    Truncate { relations: Vec<Oid>, cascades: bool, restarts_identity: bool },
}

/// A table as the changes behind it mean it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relation {
    pub oid: Oid,
    pub schema: String,
    pub name: String,
    /// The letter of `relreplident`.
    pub identity: u8,
    pub columns: Vec<Column>,
}

/// A column that is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub name: String,
    /// It belongs to the replica identity.
    pub is_key: bool,
    pub ty: SqlType,
}

/// A row before its change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OldRow {
    /// If not, all but its key is NULL.
    pub is_whole: bool,
    pub values: Vec<Value>,
}

/// The value of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    Null,
    /// A large value that an update has left as it was.
    Unchanged,
    Text(Bytes),
    Binary(Bytes),
}

impl Message {
    /// Its bytes.
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(128);
        match self {
            Message::Begin { commit, time, xid } => {
                out.put_u8(b'B');
                [commit.0, *time as u64].into_iter().for_each(|number| out.put_u64(number));
                out.put_u32(*xid);
            }
            Message::Commit { commit, end, time } => {
                out.put_slice(b"C\0");
                [commit.0, end.0, *time as u64].into_iter().for_each(|number| out.put_u64(number));
            }
            Message::Relation(relation) => put_relation(relation, &mut out),
            Message::Type { oid, schema, name } => {
                put_head(b'Y', *oid, &mut out);
                [schema, name].into_iter().for_each(|text| put_text(text, &mut out));
            }

            Message::Insert { relation, new } => {
                put_change(b'I', *relation, None, Some(new), &mut out)
            }
            Message::Update { relation, old, new } => {
                put_change(b'U', *relation, old.as_ref(), Some(new), &mut out)
            }
            Message::Delete { relation, old } => {
                put_change(b'D', *relation, Some(old), None, &mut out)
            }
            Message::Truncate { relations, cascades, restarts_identity } => {
                put_head(b'T', relations.len() as u32, &mut out);
                out.put_u8(u8::from(*cascades) | u8::from(*restarts_identity) << 1);
                relations.iter().for_each(|relation| out.put_u32(*relation));
            }
        }
        out.into()
    }

    /// `None` for the origin of a transaction, and for messages of applications.
    pub fn decode(mut bytes: Bytes) -> SqlResult<Option<Message>> {
        match bytes.try_get_u8().map_err(too_short)? {
            b'O' | b'M' => Ok(None),
            tag => Reader(bytes)
                .message(tag)
                .map_err(too_short)?
                .map(Some)
                .ok_or_else(|| unexpected(tag)),
        }
    }
}

/// The bytes for a message of `pg_logical_emit_message`. Subscribers have no use for one, so it is no [`Message`].
pub(crate) fn encode_emitted(message: &Emitted<'_>, position: Lsn) -> Bytes {
    let mut out = vec![b'M', message.is_transactional.into()];
    out.put_u64(position.0);
    put_text(message.prefix, &mut out);
    out.put_u32(message.content.len() as u32);
    out.put_slice(message.content);
    out.into()
}

fn put_head(tag: u8, number: u32, out: &mut Vec<u8>) {
    out.put_u8(tag);
    out.put_u32(number);
}

fn put_text(text: &str, out: &mut Vec<u8>) {
    out.put_slice(text.as_bytes());
    out.put_u8(0);
}

fn put_relation(relation: &Relation, out: &mut Vec<u8>) {
    put_head(b'R', relation.oid, out);
    put_text(&relation.schema, out);
    put_text(&relation.name, out);
    out.put_u8(relation.identity);

    out.put_u16(relation.columns.len() as u16);
    for column in &relation.columns {
        out.put_u8(column.is_key.into());
        put_text(&column.name, out);
        out.put_u32(column.ty.oid);
        out.put_i32(column.ty.typmod);
    }
}

fn put_change(
    tag: u8,
    relation: Oid,
    old: Option<&OldRow>,
    new: Option<&Vec<Value>>,
    out: &mut Vec<u8>,
) {
    put_head(tag, relation, out);
    let old = old.map(|old| (if old.is_whole { b'O' } else { b'K' }, &old.values));

    for (kind, values) in old.into_iter().chain(new.map(|new| (b'N', new))) {
        out.put_u8(kind);
        out.put_u16(values.len() as u16);
        for value in values {
            match value {
                Value::Null => out.put_u8(b'n'),
                Value::Unchanged => out.put_u8(b'u'),
                Value::Text(bytes) | Value::Binary(bytes) => {
                    put_head(
                        if matches!(value, Value::Text(_)) { b't' } else { b'b' },
                        bytes.len() as u32,
                        out,
                    );
                    out.put_slice(bytes);
                }
            }
        }
    }
}

struct Reader(Bytes);

type Read<T> = Result<T, TryGetError>;

impl Reader {
    /// `None` for an unknown tag.
    fn message(&mut self, tag: u8) -> Read<Option<Message>> {
        Ok(Some(match tag {
            b'B' => Message::Begin {
                commit: self.lsn()?,
                time: self.0.try_get_i64()?,
                xid: self.number()?,
            },
            b'C' => {
                let _flags = self.0.try_get_u8()?;
                Message::Commit {
                    commit: self.lsn()?,
                    end: self.lsn()?,
                    time: self.0.try_get_i64()?,
                }
            }
            b'R' => Message::Relation(self.relation()?),
            b'Y' => Message::Type { oid: self.number()?, schema: self.text()?, name: self.text()? },

            b'I' => Message::Insert { relation: self.number()?, new: self.row()?.values },
            b'U' => {
                let relation = self.number()?;
                let old = if self.0.first() == Some(&b'N') { None } else { Some(self.row()?) };
                Message::Update { relation, old, new: self.row()?.values }
            }
            b'D' => Message::Delete { relation: self.number()?, old: self.row()? },
            b'T' => {
                let (count, flags) = (self.number()?, self.0.try_get_u8()?);
                let relations = (0..count).map(|_| self.number()).collect::<Read<_>>()?;
                Message::Truncate {
                    relations,
                    cascades: flags & 1 != 0,
                    restarts_identity: flags & 2 != 0,
                }
            }
            _ => return Ok(None),
        }))
    }

    fn relation(&mut self) -> Read<Relation> {
        let (oid, schema, name, identity) =
            (self.number()?, self.text()?, self.text()?, self.0.try_get_u8()?);
        let mut columns = Vec::new();
        for _ in 0..self.0.try_get_u16()? {
            let (is_key, name) = (self.0.try_get_u8()? & 1 != 0, self.text()?);
            columns.push(Column {
                name,
                is_key,
                ty: SqlType::with_typmod(self.number()?, self.0.try_get_i32()?),
            });
        }
        Ok(Relation { oid, schema, name, identity, columns })
    }

    fn row(&mut self) -> Read<OldRow> {
        let (is_whole, mut values) = (self.0.try_get_u8()? != b'K', Vec::new());
        for _ in 0..self.0.try_get_u16()? {
            values.push(match self.0.try_get_u8()? {
                b'n' => Value::Null,
                b'u' => Value::Unchanged,
                b'b' => Value::Binary(self.sized()?),
                _ => Value::Text(self.sized()?),
            });
        }
        Ok(OldRow { is_whole, values })
    }

    fn number(&mut self) -> Read<u32> {
        self.0.try_get_u32()
    }

    fn lsn(&mut self) -> Read<Lsn> {
        self.0.try_get_u64().map(Lsn)
    }

    fn sized(&mut self) -> Read<Bytes> {
        let length = self.number()? as usize;
        self.take(length)
    }

    fn text(&mut self) -> Read<String> {
        let length = self.0.iter().position(|byte| *byte == 0).unwrap_or(self.0.len());
        Ok(String::from_utf8_lossy(&self.take(length + 1)?[..length]).into_owned())
    }

    fn take(&mut self, requested: usize) -> Read<Bytes> {
        let available = self.0.len();
        if requested > available {
            Err(TryGetError { requested, available })
        } else {
            Ok(self.0.split_to(requested))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_back_and_cut_ones_are_refused() {
        let new =
            vec![Value::Null, Value::Unchanged, Value::Text("é".into()), Value::Binary("b".into())];
        let old = |is_whole| OldRow { is_whole, values: new.clone() };
        let columns =
            vec![Column { name: "a".into(), is_key: true, ty: SqlType::with_typmod(1043, 9) }];
        for message in [
            Message::Begin { commit: Lsn(1), time: -2, xid: 3 },
            Message::Commit { commit: Lsn(1), end: Lsn(2), time: 3 },
            Message::Relation(Relation {
                oid: 1,
                schema: "s".into(),
                name: "t".into(),
                identity: b'd',
                columns,
            }),
            Message::Type { oid: 1, schema: String::new(), name: "t".into() },
            Message::Insert { relation: 1, new: new.clone() },
            Message::Update { relation: 1, old: None, new: new.clone() },
            Message::Update { relation: 1, old: Some(old(false)), new: new.clone() },
            Message::Delete { relation: 1, old: old(true) },
            Message::Truncate { relations: vec![1, 2], cascades: false, restarts_identity: true },
        ] {
            let bytes = message.encode();
            assert!(
                (0..bytes.len()).all(|end| Message::decode(bytes.slice(..end)).is_err()),
                "{message:?}"
            );
            assert_eq!(Message::decode(bytes).unwrap(), Some(message));
        }
    }
}
