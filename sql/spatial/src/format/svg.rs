//! Attributes and path data of SVG, whose Y axis points down.

use super::{joined, number};
use crate::model::{Body, Coord, Kind};

struct Writer {
    is_relative: bool,
    decimals: i32,
}

impl Writer {
    fn pair(&self, out: &mut String, at: Coord) {
        number::write_all(out, [at.x, -at.y], " ", self.decimals);
    }

    fn path(&self, out: &mut String, path: &[Coord]) {
        // Steps are those between rounded vertices, so that their errors do not add up.
        let factor = 10_f64.powi(if self.decimals < number::DECIMALS { self.decimals } else { 0 });
        let round = |value: f64| (value * factor).round() / factor;
        let is_rounded = self.is_relative && self.decimals < number::DECIMALS;
        let mut last = Coord::default();

        for (place, at) in path.iter().enumerate() {
            out.push_str(match (place, self.is_relative) {
                (0, _) => "M ",
                (1, true) => " l ",
                (1, false) => " L ",
                _ => " ",
            });
            let at = if is_rounded { Coord::new(round(at.x), round(at.y)) } else { *at };
            self.pair(out, Coord::new(at.x - last.x, at.y - last.y));
            if self.is_relative {
                last = at;
            }
        }
    }

    fn body(&self, out: &mut String, body: &Body) {
        match body {
            Body::Point(None) => {}
            Body::Point(Some(at)) => {
                let names = if self.is_relative { ["x", "y"] } else { ["cx", "cy"] };
                joined(out, names.into_iter().zip([at.x, -at.y]), " ", |out, (name, value)| {
                    out.extend([name, "=\""]);
                    number::write(out, value, self.decimals);
                    out.push('"');
                });
            }
            Body::Line(line) => self.path(out, line),
            Body::Polygon(rings) => joined(out, rings, " ", |out, ring| {
                self.path(out, &ring[..ring.len().saturating_sub(1)]);
                out.push_str(if self.is_relative { " z" } else { " Z" });
            }),

            Body::Many(kind, members) => {
                let separator = match kind {
                    Kind::MultiPoint => ",",
                    Kind::Collection => ";",
                    _ => " ",
                };
                let members = members.iter().filter(|member| !member.is_empty());
                joined(out, members, separator, |out, member| self.body(out, member));
            }
        }
    }
}

pub(crate) fn write(body: &Body, is_relative: bool, decimals: i32) -> String {
    let mut out = String::new();
    Writer { is_relative, decimals: decimals.clamp(0, number::DECIMALS) }.body(&mut out, body);
    out
}
