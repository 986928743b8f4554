//! Splits edges where they meet, so that any two pieces are equal or share at most their ends.

use super::edges::{Contact, Edges};
use crate::model::{Body, Coord, Place};
use rustc_hash::FxHashSet;
use types::SqlResult;

/// A part of an edge.
pub(crate) struct Piece {
    pub(crate) a: Coord,
    pub(crate) b: Coord,
    /// The number of the edge's path.
    pub(crate) path: u32,
    pub(crate) is_of_ring: bool,
}

impl Piece {
    /// The same for equal pieces of either direction.
    pub(crate) fn key(&self) -> (Place, Place) {
        let (a, b) = (self.a.place(), self.b.place());
        (a.min(b), a.max(b))
    }

    pub(crate) fn is_forward(&self) -> bool {
        self.a.place() < self.b.place()
    }

    pub(crate) fn middle(&self) -> Coord {
        Coord::new((self.a.x + self.b.x) / 2.0, (self.a.y + self.b.y) / 2.0)
    }
}

pub(crate) struct Noded {
    /// In the order of the edges.
    pub(crate) pieces: Vec<Piece>,
    /// Where edges meet, other than where one follows another.
    nodes: FxHashSet<Place>,
}

impl Noded {
    pub(crate) fn new(edges: &Edges) -> SqlResult<Noded> {
        let mut cuts: Vec<(usize, Coord)> = Vec::new();
        edges.any_contact(&mut |first, second, contact| {
            let is_next = second == first + 1 && edges.list[first].path == edges.list[second].path;
            match contact {
                Contact::Touch(_) if is_next => {}
                Contact::Touch(at) | Contact::Crossing(at) => {
                    cuts.extend([(first, at), (second, at)])
                }
                Contact::Overlap(a, b) => {
                    cuts.extend([(first, a), (first, b), (second, a), (second, b)])
                }
            }
            false
        })?;
        let along = |(edge, at): &(usize, Coord)| edges.list[*edge].a.distance(*at);
        cuts.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| along(a).total_cmp(&along(b))));

        let nodes = cuts.iter().map(|(_, at)| at.place()).collect();
        let (mut pieces, mut cuts) = (Vec::new(), cuts.into_iter().peekable());
        for (number, edge) in edges.list.iter().enumerate() {
            let own = std::iter::from_fn(|| cuts.next_if(|cut| cut.0 == number)).map(|cut| cut.1);
            let mut a = edge.a;
            for b in own.filter(|at| !at.meets(edge.b)).chain([edge.b]) {
                if !a.meets(b) {
                    pieces.push(Piece { a, b, path: edge.path, is_of_ring: edge.area.is_some() });
                    a = b;
                }
            }
        }
        Ok(Noded { pieces, nodes })
    }

    /// The chosen pieces, each once, joined to lines that run from node to node.
    pub(crate) fn lines(&self, is_chosen: &mut dyn FnMut(&Piece) -> bool) -> Vec<Body> {
        let (mut lines, mut seen) = (Vec::<(u32, Vec<Coord>)>::new(), FxHashSet::default());
        for piece in self.pieces.iter().filter(|piece| is_chosen(piece) && seen.insert(piece.key()))
        {
            let goes_on = |(path, line): &&mut (u32, Vec<Coord>)| {
                *path == piece.path
                    && line[line.len() - 1].meets(piece.a)
                    && !self.nodes.contains(&piece.a.place())
            };
            match lines.last_mut().filter(goes_on) {
                Some((_, line)) => line.push(piece.b),
                None => lines.push((piece.path, vec![piece.a, piece.b])),
            }
        }
        lines.into_iter().map(|(_, line)| Body::Line(line)).collect()
    }
}
