//! A layer of a Mapbox Vector Tile (version 2.1), which is a message of Protocol Buffers.

use crate::model::{Body, Coord};
use rustc_hash::FxHashMap;
use types::tuple::{put_sized, put_varint, zigzag};

const MOVE_TO: u64 = 1;
const LINE_TO: u64 = 2;
const CLOSE_PATH: u64 = 7;

fn number_field(out: &mut Vec<u8>, field: u8, value: u64) {
    out.push(field << 3);
    put_varint(out, value);
}

fn bytes_field(out: &mut Vec<u8>, field: u8, bytes: &[u8]) {
    out.push(field << 3 | 2);
    put_sized(out, bytes);
}

/// The value of an attribute.
pub(crate) enum Attribute<'a> {
    Text(&'a str),
    Float(f32),
    Double(f64),
    Integer(i64),
    Bool(bool),
}

impl Attribute<'_> {
    fn message(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match *self {
            Attribute::Text(text) => bytes_field(&mut out, 1, text.as_bytes()),
            Attribute::Float(value) => {
                out.extend([2 << 3 | 5].into_iter().chain(value.to_le_bytes()))
            }
            Attribute::Double(value) => {
                out.extend([3 << 3 | 1].into_iter().chain(value.to_le_bytes()))
            }
            Attribute::Integer(value @ 0..) => number_field(&mut out, 5, value as u64),
            Attribute::Integer(value) => number_field(&mut out, 6, zigzag(value)),
            Attribute::Bool(value) => number_field(&mut out, 7, value.into()),
        }
        out
    }
}

/// Keys or values, each once.
#[derive(Default)]
struct Dictionary {
    numbers: FxHashMap<Vec<u8>, u64>,
    fields: Vec<u8>,
}

impl Dictionary {
    fn number(&mut self, field: u8, entry: &[u8]) -> u64 {
        if let Some(number) = self.numbers.get(entry) {
            return *number;
        }
        let number = self.numbers.len() as u64;
        self.numbers.insert(entry.to_vec(), number);
        bytes_field(&mut self.fields, field, entry);
        number
    }
}

#[derive(Default)]
pub(crate) struct Layer {
    features: Vec<u8>,
    keys: Dictionary,
    values: Dictionary,
    /// Those of the next feature.
    tags: Vec<u8>,
}

impl Layer {
    pub(crate) fn key(&mut self, name: &str) -> u64 {
        self.keys.number(3, name.as_bytes())
    }

    /// Gives the next feature an attribute.
    pub(crate) fn tag(&mut self, name: &str, value: &Attribute<'_>) {
        let (key, value) = (self.key(name), self.values.number(4, &value.message()));
        put_varint(&mut self.tags, key);
        put_varint(&mut self.tags, value);
    }

    /// Of a collection only the parts of the highest dimension count.
    pub(crate) fn feature(&mut self, id: Option<u64>, body: &Body) {
        let mut feature = Vec::new();
        if let Some(id) = id {
            number_field(&mut feature, 1, id);
        }
        if !self.tags.is_empty() {
            bytes_field(&mut feature, 2, &std::mem::take(&mut self.tags));
        }

        number_field(&mut feature, 3, body.dimension() as u64 + 1);
        bytes_field(&mut feature, 4, &commands(body));
        bytes_field(&mut self.features, 2, &feature);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.features.len() + 2 * self.values.fields.len() + 64 * self.values.numbers.len()
    }

    /// A tile of this layer alone. Tiles can be concatenated.
    pub(crate) fn tile(&self, name: &str, extent: u32) -> Vec<u8> {
        if self.features.is_empty() {
            return Vec::new();
        }
        let mut layer = Vec::new();
        bytes_field(&mut layer, 1, name.as_bytes());
        layer
            .extend([&self.features, &self.keys.fields, &self.values.fields].into_iter().flatten());
        number_field(&mut layer, 5, extent.into());
        number_field(&mut layer, 15, 2);

        let mut tile = Vec::new();
        bytes_field(&mut tile, 3, &layer);
        tile
    }
}

fn commands(body: &Body) -> Vec<u8> {
    let (mut out, mut cursor) = (Vec::new(), [0_i32; 2]);
    let mut command = |id: u64, count: usize, path: &[Coord]| {
        put_varint(&mut out, (count as u64) << 3 | id);
        for at in path {
            let next = [at.x as i32, at.y as i32];
            (0..2).for_each(|axis| {
                put_varint(&mut out, zigzag(next[axis].wrapping_sub(cursor[axis]).into()))
            });
            cursor = next;
        }
    };

    let is_area = body.dimension() == 2;
    let paths = match body.dimension() {
        0 => {
            let points = body.points();
            command(MOVE_TO, points.len(), &points);
            Vec::new()
        }
        1 => body.lines(),
        _ => body
            .polygons()
            .into_iter()
            .flatten()
            .map(|ring| &ring[..ring.len().saturating_sub(1)])
            .collect(),
    };

    for (first, rest) in paths.into_iter().filter_map(<[Coord]>::split_first) {
        command(MOVE_TO, 1, &[*first]);
        command(LINE_TO, rest.len(), rest);
        if is_area {
            command(CLOSE_PATH, 1, &[]);
        }
    }
    out
}
