//! The nodes of XPath, and its axes. An axis is an iterator, so `preceding-sibling::a[1]` reads no more than it needs.

use std::iter::{empty, once};

pub(in crate::xml) type TreeNode<'d> = roxmltree::Node<'d, 'd>;

/// Nodes compare in the order of the document.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::xml) struct Node<'d> {
    /// For an attribute or a namespace, its element.
    owner: TreeNode<'d>,
    part: Part,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Itself,
    Namespace(usize),
    Attribute(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Axis {
    Ancestor,
    AncestorOrSelf,
    Attribute,
    Child,
    Descendant,
    DescendantOrSelf,
    Following,
    FollowingSibling,
    Itself,
    Namespace,
    Parent,
    Preceding,
    PrecedingSibling,
}

impl Axis {
    pub(super) fn named(name: &str) -> Option<Axis> {
        Some(match name {
            "ancestor" => Axis::Ancestor,
            "ancestor-or-self" => Axis::AncestorOrSelf,
            "attribute" => Axis::Attribute,
            "child" => Axis::Child,
            "descendant" => Axis::Descendant,
            "descendant-or-self" => Axis::DescendantOrSelf,
            "following" => Axis::Following,
            "following-sibling" => Axis::FollowingSibling,
            "namespace" => Axis::Namespace,
            "parent" => Axis::Parent,
            "preceding" => Axis::Preceding,
            "preceding-sibling" => Axis::PrecedingSibling,
            "self" => Axis::Itself,
            _ => return None,
        })
    }
}

impl<'d> Node<'d> {
    pub(in crate::xml) fn of(owner: TreeNode<'d>) -> Node<'d> {
        Node { owner, part: Part::Itself }
    }

    /// `None` for attributes and namespaces.
    pub(in crate::xml) fn in_tree(self) -> Option<TreeNode<'d>> {
        (self.part == Part::Itself).then_some(self.owner)
    }

    pub(super) fn root(self) -> Node<'d> {
        Node::of(self.owner.document().root())
    }

    /// Its namespace and its local name; empty where it has none.
    pub(super) fn name(self) -> (&'d str, &'d str) {
        let (owner, tag) = (self.owner, self.owner.tag_name());
        let (uri, local) = match self.part {
            Part::Itself => (tag.namespace(), owner.pi().map_or(tag.name(), |own| own.target)),
            Part::Namespace(at) => {
                (None, owner.namespaces().nth(at).and_then(|own| own.name()).unwrap_or(""))
            }
            Part::Attribute(at) => {
                owner.attributes().nth(at).map_or((None, ""), |own| (own.namespace(), own.name()))
            }
        };
        (uri.unwrap_or(""), local)
    }

    pub(super) fn qualified_name(self) -> String {
        let (uri, local) = self.name();
        self.owner
            .lookup_prefix(uri)
            .map_or_else(|| local.to_owned(), |prefix| format!("{prefix}:{local}"))
    }

    pub(in crate::xml) fn string(self) -> String {
        let owner = self.owner;
        let own = match self.part {
            Part::Namespace(at) => owner.namespaces().nth(at).map(|own| own.uri()),
            Part::Attribute(at) => owner.attributes().nth(at).map(|own| own.value()),
            Part::Itself if owner.is_pi() => owner.pi().and_then(|own| own.value),
            Part::Itself if owner.is_comment() => owner.text(),
            Part::Itself => {
                return owner
                    .descendants()
                    .filter(|own| own.is_text())
                    .filter_map(|own| own.text())
                    .collect();
            }
        };
        own.unwrap_or("").to_owned()
    }

    /// The nearest come first.
    pub(super) fn along(self, axis: Axis) -> Box<dyn Iterator<Item = Node<'d>> + 'd> {
        let (owner, is_in_tree) = (self.owner, self.part == Part::Itself);
        let ancestors = owner.ancestors().skip(usize::from(is_in_tree)).map(Node::of);
        match axis {
            Axis::Itself => Box::new(once(self)),
            Axis::Parent => Box::new(ancestors.take(1)),
            Axis::Ancestor => Box::new(ancestors),
            Axis::AncestorOrSelf => Box::new(once(self).chain(ancestors)),
            Axis::DescendantOrSelf => Box::new(once(self).chain(self.along(Axis::Descendant))),
            Axis::Following => {
                let trees = owner.ancestors().flat_map(|own| own.next_siblings().skip(1));
                Box::new(trees.flat_map(|own| own.descendants()).map(Node::of))
            }
            Axis::Preceding => {
                let trees = owner.ancestors().flat_map(|own| own.prev_siblings().skip(1));
                Box::new(trees.flat_map(|own| own.descendants().rev()).map(Node::of))
            }

            _ if !is_in_tree => Box::new(empty()),
            Axis::Child => Box::new(owner.children().map(Node::of)),
            Axis::Descendant => Box::new(owner.descendants().skip(1).map(Node::of)),
            Axis::FollowingSibling => Box::new(owner.next_siblings().skip(1).map(Node::of)),
            Axis::PrecedingSibling => Box::new(owner.prev_siblings().skip(1).map(Node::of)),
            Axis::Attribute => Box::new(
                (0..owner.attributes().len())
                    .map(move |at| Node { owner, part: Part::Attribute(at) }),
            ),
            Axis::Namespace => Box::new(
                (0..owner.namespaces().len())
                    .map(move |at| Node { owner, part: Part::Namespace(at) }),
            ),
        }
    }
}
