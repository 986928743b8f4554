//! What names mean at a place in the code: variables and labels, the nearest first.

use super::tree::is_row;
use std::sync::Arc;
use types::SqlType;

/// The names that are known at one place. Later declarations come in front; what was taken down
/// before does not see them.
#[derive(Clone, Debug, Default)]
pub struct Names(Option<Arc<Entry>>);

#[derive(Debug)]
struct Entry {
    kind: Kind,
    before: Names,
}

#[derive(Debug)]
enum Kind {
    Variable {
        name: String,
        number: usize,
        may_have_fields: bool,
    },
    /// A block, loop or function begins; its variables stand in front of this.
    Label {
        name: Option<String>,
        is_loop: bool,
    },
}

impl Names {
    pub(super) fn with_variable(&self, name: &str, number: usize, ty: SqlType) -> Names {
        // A polymorphic type may stand for a row.
        let is_pseudo = types::type_by_oid(ty.oid).is_some_and(|info| info.category == 'P');
        let may_have_fields = is_row(ty) || is_pseudo;
        self.with(Kind::Variable { name: name.to_owned(), number, may_have_fields })
    }

    pub(super) fn with_label(&self, name: Option<&str>, is_loop: bool) -> Names {
        self.with(Kind::Label { name: name.map(str::to_owned), is_loop })
    }

    fn with(&self, kind: Kind) -> Names {
        Names(Some(Arc::new(Entry { kind, before: self.clone() })))
    }

    fn entries(&self) -> impl Iterator<Item = &Kind> {
        let mut next = self;
        std::iter::from_fn(move || {
            let entry = next.0.as_ref()?;
            next = &entry.before;
            Some(&entry.kind)
        })
    }

    /// The variable that names begin with, and how many of them it takes: `x` one, `label.x` two. A scalar is passed over
    /// where a further name follows.
    pub fn find(&self, names: &[String]) -> Option<(usize, usize)> {
        let first = names.first()?;
        // Entries go from the inside out, so the variables of a block are met before its label.
        let mut labelled = None;
        for entry in self.entries() {
            match entry {
                Kind::Variable { name, number, may_have_fields } => {
                    let is_at = |at: usize| {
                        names.get(at) == Some(name) && (*may_have_fields || at + 1 == names.len())
                    };
                    if is_at(0) {
                        return Some((*number, 1));
                    }
                    labelled = labelled.or(is_at(1).then_some((*number, 2)));
                }
                Kind::Label { name, .. } => {
                    if labelled.is_some() && name.as_ref() == Some(first) {
                        return labelled;
                    }

                    // Variables of an inner block do not belong to the label of an outer one.
                    labelled = None;
                }
            }
        }

        None
    }

    /// The variable of this name in the innermost block.
    pub(super) fn in_block(&self, wanted: &str) -> Option<usize> {
        let block = self.entries().map_while(|entry| match entry {
            Kind::Variable { name, number, .. } => Some((name, *number)),
            Kind::Label { .. } => None,
        });
        block.into_iter().find(|(name, _)| *name == wanted).map(|(_, number)| number)
    }

    /// Whether there is a block or loop with this label around, and whether it is a loop.
    pub(super) fn label(&self, wanted: &str) -> Option<bool> {
        self.entries().find_map(|entry| match entry {
            Kind::Label { name: Some(name), is_loop } if name == wanted => Some(*is_loop),
            _ => None,
        })
    }

    pub(super) fn is_in_loop(&self) -> bool {
        self.entries().any(|entry| matches!(entry, Kind::Label { is_loop: true, .. }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(names: &Names, path: &str) -> Option<(usize, usize)> {
        names.find(&path.split('.').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn the_nearest_variable_counts_and_labels_reach_the_others() {
        let outer =
            Names::default().with_label(Some("f"), false).with_variable("x", 0, SqlType::RECORD);
        let inner = outer.with_label(None, true).with_variable("x", 1, SqlType::INT4);
        assert_eq!(find(&inner, "x"), Some((1, 1)));
        assert_eq!(find(&inner, "f.x"), Some((0, 2)));
        assert_eq!(find(&inner, "x.a"), Some((0, 1)));
        assert_eq!(find(&outer, "x.a"), Some((0, 1)));
        assert_eq!((find(&inner, "y"), find(&inner, "f.y")), (None, None));
        assert!(inner.is_in_loop() && !outer.is_in_loop());
    }
}
