//! The messages of `pgoutput` in the character set of a client. A subscriber asks for that of its database, and stores
//! what it gets.

use ::functions::Charset;
use bytes::Bytes;
use replication::pgoutput::{Message, Value};
use std::collections::BTreeMap;
use types::{Oid, SqlResult};

pub(super) struct Transcoder {
    charset: Charset,
    /// The types of each relation's columns, which say where a binary value has text.
    types: BTreeMap<Oid, Vec<Oid>>,
}

impl Transcoder {
    pub(super) fn new(charset: Charset) -> Transcoder {
        Transcoder { charset, types: BTreeMap::new() }
    }

    /// Fails for a character that the client's set lacks.
    pub(super) fn convert(&mut self, bytes: Bytes) -> SqlResult<Bytes> {
        let Some(mut message) = Message::decode(bytes.clone())? else { return Ok(bytes) };

        match &mut message {
            Message::Relation(relation) => {
                let types = relation.columns.iter().map(|column| column.ty.oid).collect();
                self.types.insert(relation.oid, types);
                return self.convert_names(&bytes);
            }
            Message::Type { .. } => return self.convert_names(&bytes),
            Message::Insert { relation, new } => self.convert_row(*relation, new)?,
            Message::Delete { relation, old } => self.convert_row(*relation, &mut old.values)?,
            Message::Update { relation, old, new } => {
                if let Some(old) = old {
                    self.convert_row(*relation, &mut old.values)?;
                }
                self.convert_row(*relation, new)?;
            }
            _ => return Ok(bytes),
        }
        Ok(message.encode())
    }

    fn convert_row(&self, relation: Oid, values: &mut [Value]) -> SqlResult<()> {
        let types = self.types.get(&relation).expect("a relation is sent before its rows");
        for (value, ty) in values.iter_mut().zip(types) {
            match value {
                Value::Text(bytes) => *bytes = Bytes::from(self.encode(bytes)?),
                Value::Binary(bytes) => {
                    let converted = self.charset.encode_binary(*ty, bytes)?.into_owned();
                    *bytes = Bytes::from(converted);
                }
                Value::Null | Value::Unchanged => {}
            }
        }
        Ok(())
    }

    /// For the message of a relation or a type. A [`Message`] can hold names only in UTF-8.
    fn convert_names(&self, mut rest: &[u8]) -> SqlResult<Bytes> {
        // The bytes before the schema, the name, the first column's name, and that of each further column.
        let gaps = [5_usize, 0, 4].into_iter().chain(std::iter::repeat(9));
        let mut out = Vec::with_capacity(rest.len());
        for gap in gaps {
            if rest.len() <= gap {
                break;
            }
            let (fixed, behind) = rest.split_at(gap);
            let length = behind.iter().position(|byte| *byte == 0).expect("a name has an end");
            out.extend_from_slice(fixed);
            out.extend(self.encode(&behind[..length])?);
            out.push(0);
            rest = &behind[length + 1..];
        }
        out.extend_from_slice(rest);
        Ok(Bytes::from(out))
    }

    fn encode(&self, text: &[u8]) -> SqlResult<Vec<u8>> {
        self.charset.encode(&String::from_utf8_lossy(text))
    }
}
