//! The dependencies of one object and of its parts.

use super::Kind::{Auto, Internal, Normal};
use super::{
    Address, CONSTRAINT, EXTENSION, Edge, FUNCTION, Kind, OPERATOR, RELATION, SCHEMA, TYPE, UNKNOWN,
};
use catalog::{
    CatalogSnapshot, ColumnId, Dependency, DependencyKind, Descriptor, Function, Oid, Operator,
    Sequence, Type, TypeBody, Unknown,
};
use grammar::References;
use types::{BUILT_IN_MAX, SqlType};

/// Collects the edges of one object.
pub(super) struct Edges<'a> {
    pub(super) catalog: &'a CatalogSnapshot,
    pub(super) out: Vec<Edge>,
}

impl Edges<'_> {
    pub(super) fn of(&mut self, object: &Descriptor) {
        let own = Address::new(object.class(), object.oid());

        // Only the header tells that an object belongs to an extension.
        for needed in &object.header().dependencies {
            if needed.kind == DependencyKind::Extension {
                self.add(own, Kind::Extension, Address::new(EXTENSION, needed.object));
            }
        }

        match object {
            Descriptor::Table(table) => self.table(table),
            Descriptor::View(view) => self.view(view),
            Descriptor::Sequence(sequence) => self.sequence(sequence),
            Descriptor::Type(ty) => self.data_type(ty),
            Descriptor::Function(function) => self.function(function),
            Descriptor::Operator(operator) => self.operator(operator),
            Descriptor::OperatorClass(class) => {
                self.in_schema(own, class.schema);
                self.column_type(own, SqlType::new(class.input));
                if class.hash != 0 {
                    self.add(own, Normal, Address::new(FUNCTION, class.hash));
                }
            }
            // A cast goes with either of its types.
            Descriptor::Cast(cast) => {
                self.column_type(own, SqlType::new(cast.source));
                self.column_type(own, SqlType::new(cast.target));
                self.calls(own, cast.function);
            }
            Descriptor::EventTrigger(trigger) => {
                self.add(own, Normal, Address::new(FUNCTION, trigger.function));
            }
            Descriptor::Extension(extension) => {
                self.in_schema(own, extension.schema);
            }
            Descriptor::Unknown(object) => self.unknown(object),
            Descriptor::Database(_)
            | Descriptor::Schema(_)
            | Descriptor::Role(_)
            | Descriptor::DbRoleSetting(_) => {}
        }
    }

    pub(super) fn add(&mut self, dependent: Address, kind: Kind, on: Address) {
        self.out.push(Edge { dependent, on, kind });
    }

    /// An object needs the schema that it is in.
    pub(super) fn in_schema(&mut self, dependent: Address, schema: Oid) {
        self.add(dependent, Normal, Address::new(SCHEMA, schema));
    }

    /// An object needs a function that it calls.
    pub(super) fn calls(&mut self, dependent: Address, function: Oid) {
        // Functions of PostgreSQL itself cannot be dropped, so they need no edge.
        if function > BUILT_IN_MAX {
            self.add(dependent, Normal, Address::new(FUNCTION, function));
        }
    }

    /// A column needs its type, unless that is built in.
    pub(super) fn column_type(&mut self, column: Address, ty: SqlType) {
        if ty.oid > BUILT_IN_MAX {
            self.add(column, Normal, Address::new(TYPE, ty.oid));
        }
    }

    /// What was noted of an object of a kind that this program does not know. The whole object needs what
    /// its parts do.
    fn unknown(&mut self, object: &Unknown) {
        let own = Address::new(UNKNOWN, object.oid);
        if object.schema != 0 {
            self.in_schema(own, object.schema);
        }
        for needed in normal(&object.dependencies) {
            let part = i16::try_from(needed.column).unwrap_or(0);
            self.add(own, Normal, Address { class: needed.class, oid: needed.object, part });
        }
    }

    /// A function needs the types of its parameters and of its result. What its body names is noted when
    /// it is made.
    pub(super) fn function(&mut self, function: &Function) {
        let own = Address::new(FUNCTION, function.oid);
        self.in_schema(own, function.schema);

        for needed in normal(&function.header.dependencies) {
            // Of a relation, a function may need single columns. Other objects are needed as a whole.
            let part = match needed.class {
                RELATION => self.number_of(needed.object, needed.column),
                _ => 0,
            };

            self.add(own, Normal, Address { class: needed.class, oid: needed.object, part });
        }
        for parameter in &function.parameters {
            self.column_type(own, parameter.ty);
        }
        self.column_type(own, SqlType::new(function.returns));
    }

    fn operator(&mut self, operator: &Operator) {
        let own = Address::new(OPERATOR, operator.oid);
        self.in_schema(own, operator.schema);
        for ty in [operator.left, operator.right, operator.returns] {
            self.column_type(own, SqlType::new(ty));
        }
        self.calls(own, operator.function);
    }

    fn data_type(&mut self, ty: &Type) {
        let own = Address::new(TYPE, ty.oid);
        self.in_schema(own, ty.schema);
        self.arrays(ty.oid, ty.array_type);

        match &ty.body {
            // These need nothing else.
            TypeBody::Enum(_) | TypeBody::Coded(_) => {}
            TypeBody::Base(body) => {
                for function in &body.functions {
                    self.calls(own, *function);
                }
            }
            TypeBody::Domain(body) => {
                self.column_type(own, body.base);
                let default = body.default.as_deref().map(References::of).unwrap_or_default();
                self.named_in(own, &default);
                for check in &body.checks {
                    let constraint = Address::new(CONSTRAINT, check.oid);
                    self.add(constraint, Auto, own);
                    self.named_in(constraint, &References::of(&check.condition));
                }
            }
            TypeBody::Composite(body) => {
                for field in &body.attributes {
                    self.column_type(Address { part: field.attnum(), ..own }, field.ty);
                }
            }
            TypeBody::Range(body) => self.column_type(own, SqlType::new(body.subtype)),
            // A multirange is a part of its range.
            TypeBody::Multirange(body) => self.add(own, Internal, Address::new(TYPE, body.range)),
        }
    }

    /// The type of a relation's rows is a part of the relation.
    pub(super) fn rows(&mut self, relation: Oid, row_type: Oid, array_type: Oid) {
        if row_type != 0 {
            self.add(Address::new(TYPE, row_type), Internal, Address::relation(relation));
            self.arrays(row_type, array_type);
        }
    }

    /// The type of arrays is a part of that of their elements.
    fn arrays(&mut self, element: Oid, array: Oid) {
        if array != 0 {
            self.add(Address::new(TYPE, array), Internal, Address::new(TYPE, element));
        }
    }

    /// The number of a column; those of views are known by it.
    pub(super) fn number_of(&self, relation: Oid, column: ColumnId) -> i16 {
        match self.catalog.table(relation) {
            Some(table) => table.column(column).map_or(0, |column| column.attnum),
            None => i16::try_from(column).unwrap_or(0),
        }
    }

    fn sequence(&mut self, sequence: &Sequence) {
        let own = Address::relation(sequence.oid);
        self.in_schema(own, sequence.schema);
        if let Some(owner) = sequence.owned_by {
            let attnum = self.number_of(owner.table, owner.column);
            let kind = if owner.is_identity { Internal } else { Auto };
            self.add(own, kind, Address::column(owner.table, attnum));
        }
    }

    /// What an expression names besides columns: relations as values (the sequence of `nextval`), functions,
    /// types and operators of users.
    pub(super) fn named_in(&mut self, dependent: Address, found: &References) {
        let relations = found.relations.iter().map(|oid| Address::relation(*oid));
        let functions = found.functions.iter().map(|oid| Address::new(FUNCTION, *oid));
        let types = found.types.iter().map(|oid| Address::new(TYPE, *oid));
        let operators = found.operators.iter().map(|oid| Address::new(OPERATOR, *oid));
        for on in relations.chain(functions).chain(types).chain(operators) {
            self.add(dependent, Normal, on);
        }
    }
}

/// The needs that keep the other object from being dropped without CASCADE.
fn normal(needs: &[Dependency]) -> impl Iterator<Item = &Dependency> {
    needs.iter().filter(|needed| needed.kind == DependencyKind::Normal)
}
