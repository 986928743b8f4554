//! The dependencies of one object and of its parts.

use super::Kind::{self, Auto, Internal, Normal};
use super::{
    Address, CONSTRAINT, DEFAULT, EXTENSION, Edge, FUNCTION, OPERATOR, POLICY, PUBLICATION,
    RELATION, RULE, SCHEMA, STATISTICS, TRIGGER, TYPE, UNKNOWN,
};
use crate::resolve::operator_class::{extension_of, index_classes};
use catalog::{
    CatalogSnapshot, Check, Column, ColumnId, Dependency, DependencyKind, Descriptor, ForeignKey,
    Function, Index, Oid, Operator, PartitionKeyPart, Policy, PublishedTable, Rule, Sequence,
    StatisticsObject, Table, Trigger, Type, TypeBody, Unknown, View, ViewSource,
};
use grammar::{Binding, Bindings, References};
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
        if let Some(extension) = object.header().extension() {
            self.add(own, Kind::Extension, Address::new(EXTENSION, extension));
        }

        match object {
            Descriptor::Table(table) => {
                self.table(table);
                if let Some(source) = &table.foreign {
                    self.uses(own, super::FOREIGN_SERVER, source.server);
                }
            }
            Descriptor::ForeignWrapper(wrapper) => {
                self.calls(own, wrapper.handler);
                self.calls(own, wrapper.validator);
            }
            Descriptor::ForeignServer(it) => self.uses(own, super::FOREIGN_WRAPPER, it.wrapper),
            Descriptor::UserMapping(it) => self.uses(own, super::FOREIGN_SERVER, it.server),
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
                self.calls(own, class.compare);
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
                extension.requires.iter().for_each(|other| self.uses(own, EXTENSION, *other));
            }
            Descriptor::PublishedTable(entry) => self.published_table(own, entry),
            Descriptor::PublishedSchema(entry) => {
                self.add(own, Auto, Address::new(PUBLICATION, entry.publication));
                self.add(own, Auto, Address::new(SCHEMA, entry.namespace));
            }
            Descriptor::SearchDictionary(dictionary) => {
                self.in_schema(own, dictionary.schema);
                self.uses(own, super::DICTIONARY, dictionary.base);
            }
            Descriptor::Collation(_) => self.in_schema(own, object.header().schema),
            Descriptor::SearchConfiguration(configuration) => {
                self.in_schema(own, configuration.schema);
                let dictionaries: std::collections::BTreeSet<Oid> =
                    configuration.mappings.iter().map(|own| own.dictionary).collect();
                dictionaries
                    .into_iter()
                    .for_each(|dictionary| self.uses(own, super::DICTIONARY, dictionary));
            }
            Descriptor::Unknown(object) => self.unknown(object),
            Descriptor::Database(_)
            | Descriptor::Schema(_)
            | Descriptor::Role(_)
            | Descriptor::Publication(_)
            | Descriptor::Subscription(_)
            | Descriptor::Tablespace(_)
            | Descriptor::StoredExtension(_)
            | Descriptor::DbRoleSetting(_) => {}
        }
    }

    pub(super) fn add(&mut self, dependent: Address, kind: Kind, on: Address) {
        // Stored texts name schemas, operators, collations and objects of text search as they name types.
        let class = self.catalog.object(on.oid).map(Descriptor::class).filter(|class| {
            [SCHEMA, OPERATOR, super::COLLATION, super::CONFIGURATION, super::DICTIONARY]
                .contains(class)
        });
        self.out.push(Edge {
            dependent,
            on: Address { class: class.unwrap_or(on.class), ..on },
            kind,
        });
    }

    /// Built-in objects cannot go.
    fn uses(&mut self, dependent: Address, class: Oid, object: Oid) {
        if object > BUILT_IN_MAX {
            self.add(dependent, Normal, Address::new(class, object));
        }
    }

    /// An entry goes with its publication and with its table, and needs the columns that it names.
    fn published_table(&mut self, own: Address, entry: &PublishedTable) {
        self.add(own, Auto, Address::new(PUBLICATION, entry.publication));
        self.add(own, Auto, Address::relation(entry.table));

        let mut numbers =
            entry.filter.as_deref().map(grammar::referenced_columns).unwrap_or_default();
        numbers.extend(entry.columns.iter().map(|column| self.number_of(entry.table, *column)));
        numbers
            .into_iter()
            .for_each(|number| self.add(own, Normal, Address::column(entry.table, number)));
    }

    /// An object needs the schema that it is in.
    fn in_schema(&mut self, dependent: Address, schema: Oid) {
        self.add(dependent, Normal, Address::new(SCHEMA, schema));
    }

    /// An object needs a function that it calls.
    fn calls(&mut self, dependent: Address, function: Oid) {
        // Functions of PostgreSQL itself cannot be dropped, so they need no edge.
        if function > BUILT_IN_MAX {
            self.add(dependent, Normal, Address::new(FUNCTION, function));
        }
    }

    /// A column needs its type, unless that is built in.
    fn column_type(&mut self, column: Address, ty: SqlType) {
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
    fn function(&mut self, function: &Function) {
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
        let (_, bindings) = Bindings::split(&function.body);
        for cast in bindings.iter().flat_map(Bindings::cast_functions) {
            self.calls(own, cast);
        }
        for parameter in &function.parameters {
            self.column_type(own, parameter.ty);
        }
        self.column_type(own, SqlType::new(function.returns));
        self.function_parts(function);
    }

    /// What a function needs besides the names in its body.
    pub(super) fn function_parts(&mut self, function: &Function) {
        let own = Address::new(FUNCTION, function.oid);
        for default in function.parameters.iter().filter_map(|own| own.default.as_deref()) {
            let mut found = References::of(default);
            found.functions.retain(|oid| *oid != function.oid);
            self.named_in(own, &found);
        }

        if let Some(parts) = &function.aggregate {
            for part in [parts.combine, parts.serialize, parts.deserialize] {
                self.calls(own, part);
            }
            if parts.sort_operator > types::BUILT_IN_MAX {
                self.add(own, Normal, Address::new(OPERATOR, parts.sort_operator));
            }
        }
        if function.is_sql_body {
            self.keys_in(own, &function.body);
        }
    }

    fn operator(&mut self, operator: &Operator) {
        let own = Address::new(OPERATOR, operator.oid);
        self.in_schema(own, operator.schema);
        for ty in [operator.left, operator.right, operator.returns] {
            self.column_type(own, SqlType::new(ty));
        }
        for function in [operator.function, operator.restrict, operator.join] {
            self.calls(own, function);
        }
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
                self.uses(own, super::COLLATION, body.collation);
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
            TypeBody::Range(body) => {
                self.column_type(own, SqlType::new(body.subtype));
                self.calls(own, body.difference);
                self.uses(own, super::COLLATION, body.collation);
            }
            // A multirange is a part of its range.
            TypeBody::Multirange(body) => self.add(own, Internal, Address::new(TYPE, body.range)),
        }
    }

    /// The type of a relation's rows is a part of the relation.
    fn rows(&mut self, relation: Oid, row_type: Oid, array_type: Oid) {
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
    fn number_of(&self, relation: Oid, column: ColumnId) -> i16 {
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
    fn named_in(&mut self, dependent: Address, found: &References) {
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

// What a table needs, with its columns and conditions.

impl Edges<'_> {
    pub(super) fn table(&mut self, table: &Table) {
        self.in_schema(Address::relation(table.oid), table.schema);
        self.rows(table.oid, table.row_type, table.array_type);

        // This is a table that was made with CREATE TABLE … OF.
        if table.of_type != 0 {
            self.add(Address::relation(table.oid), Normal, Address::new(TYPE, table.of_type));
        }
        for parent in &table.parents {
            // A partition goes with its table. A table that inherits from another one needs
            // CASCADE.
            let kind = if table.is_partition() { Auto } else { Normal };
            self.add(Address::relation(table.oid), kind, Address::relation(*parent));
        }

        // Hidden columns hold the values of indexes, which have edges of their own.
        for column in table.columns.iter().filter(|column| column.is_visible()) {
            self.column_type(Address::column(table.oid, column.attnum), column.ty);
            self.uses(
                Address::column(table.oid, column.attnum),
                super::COLLATION,
                column.collation,
            );
            self.default(table, column);
        }
        for index in table.all_indexes() {
            self.index(table, index);
        }

        for check in &table.checks {
            self.check(table, check);
        }

        for part in table.partition_key.iter().flat_map(|key| &key.parts) {
            self.key_part(table, part);
            self.uses(Address::relation(table.oid), super::COLLATION, part.collation);
        }

        for key in &table.foreign_keys {
            self.foreign_key(table, key);
        }
        self.triggers(table.oid, &table.triggers, Some(table));
        self.rules(table.oid, &table.rules);

        for policy in &table.policies {
            self.policy(table.oid, policy);
        }

        for object in &table.statistics {
            self.statistics(table, object);
        }

        // REFRESH runs the query again, so it needs its tables for good.
        if let Some(materialized) = &table.materialized {
            let own = Address::new(RULE, materialized.rule_oid);
            self.add(own, Internal, Address::relation(table.oid));
            self.query(own, &materialized.sources, &materialized.query);
        }
    }

    fn statistics(&mut self, table: &Table, object: &StatisticsObject) {
        let (own, before) = (Address::new(STATISTICS, object.oid), self.out.len());
        for expression in &object.expressions {
            self.named_in(own, &References::of(&expression.text));
        }
        if object.schema != table.schema {
            self.in_schema(own, object.schema);
        }

        // Without other needs it goes with the table or its schema anyway.
        if self.out.len() > before {
            self.add(own, Auto, Address::relation(table.oid));
        }
    }

    fn check(&mut self, table: &Table, check: &Check) {
        let dependent = Address::new(CONSTRAINT, check.oid);
        let found = References::of(&check.expr);
        // It goes with its columns, and its expression needs them.
        for attnum in &found.columns {
            self.add(dependent, Auto, Address::column(table.oid, *attnum));
            self.add(dependent, Normal, Address::column(table.oid, *attnum));
        }
        if found.columns.is_empty() {
            self.add(dependent, Auto, Address::relation(table.oid));
        }
        self.named_in(dependent, &found);
    }

    fn key_part(&mut self, table: &Table, part: &PartitionKeyPart) {
        if part.hash != 0 {
            let own = Address::relation(table.oid);
            self.add(own, Normal, Address::new(FUNCTION, part.hash));
        }
        if let Some(expression) = &part.expression {
            self.named_in(Address::relation(table.oid), &References::of(expression));
        }

        // The columns of a partition key cannot go without the table.
        let numbers = match &part.expression {
            Some(expression) => References::of(expression).columns,
            None => table.column(part.column).map(|column| column.attnum).into_iter().collect(),
        };
        for attnum in numbers {
            let own = Address::column(table.oid, attnum);
            self.add(own, Internal, Address::relation(table.oid));
        }
    }

    fn policy(&mut self, table: Oid, policy: &Policy) {
        let own = Address::new(POLICY, policy.oid);
        self.add(own, Auto, Address::relation(table));
        for condition in policy.using.iter().chain(&policy.check) {
            self.query(own, &condition.sources, &condition.query);
        }
    }

    /// A default is a part of its column. What a generated column is computed from keeps it.
    pub(super) fn default(&mut self, table: &Table, column: &Column) {
        let dependent = Address::new(DEFAULT, column.default_oid);
        let own = Address::column(table.oid, column.attnum);
        if let Some(default) = &column.default {
            self.add(dependent, Auto, own);

            // `nextval('s')` needs the sequence.
            self.named_in(dependent, &References::of(default));
        }
        if let Some(generated) = &column.generated {
            self.add(dependent, Internal, own);
            self.expression(dependent, Normal, table, generated);
        }
    }

    /// What a stored expression over the columns of a table needs. `kind` is for these columns.
    fn expression(&mut self, dependent: Address, kind: Kind, table: &Table, text: &str) {
        let found = References::of(text);
        for attnum in &found.columns {
            self.add(dependent, kind, Address::column(table.oid, *attnum));
        }
        self.named_in(dependent, &found);
    }
}

// What indexes and foreign keys need.

impl Edges<'_> {
    fn index(&mut self, table: &Table, index: &Index) {
        let own = Address::relation(index.oid);

        // The index of a constraint is a part of it: the constraint is what goes with the columns.
        let dependent = match index.is_constraint {
            true => {
                let constraint = Address::new(CONSTRAINT, index.constraint_oid);
                self.add(own, Internal, constraint);
                constraint
            }
            false => own,
        };

        // That of a partition goes with that of the table above.
        if let Some((_, above)) = self.catalog.index(index.parent) {
            self.of_partition(own, Address::relation(above.oid), table.oid);
            if index.is_constraint && above.is_constraint {
                let above = Address::new(CONSTRAINT, above.constraint_oid);
                self.of_partition(dependent, above, table.oid);
            }
        }

        let key = index.columns.iter().map(|column| column.column);
        let columns: Vec<ColumnId> = key.chain(index.include.iter().copied()).collect();
        let is_plain = |id: &ColumnId| table.column(*id).is_some_and(|column| !column.is_hidden);
        for id in &columns {
            // Expressions belong to the index, so dropping one of their columns needs CASCADE for the constraint.
            let is_computed =
                table.column(*id).is_some_and(|own| own.is_hidden && own.generated.is_some());
            self.own_columns(if is_computed { own } else { dependent }, table, &[*id]);
        }
        index.columns.iter().for_each(|key| self.uses(own, super::COLLATION, key.collation));
        for operator in index.exclusion_operators.iter().filter_map(|oid| self.catalog.object(*oid))
        {
            if operator.header().extension().is_none() {
                self.uses(own, OPERATOR, operator.oid());
            }
        }

        // The operator classes of an extension are no objects of the catalog, so the extension stands for them.
        // Those of btree and hash come with a type, which the column needs already.
        if !index.method.is_stored()
            && let Some(schema) = self.catalog.schema(table.schema)
        {
            for name in index_classes(table, index).filter_map(extension_of) {
                if let Some(extension) = self.catalog.extension(schema.database, name) {
                    self.add(own, Normal, Address::new(EXTENSION, extension.oid));
                }
            }
        }

        // One that holds expressions alone goes with the table, as in PostgreSQL.
        if !columns.iter().any(is_plain) {
            self.add(dependent, Auto, Address::relation(table.oid));
        }

        if let Some(predicate) = &index.predicate {
            self.expression(own, Auto, table, predicate);
        }
    }

    fn of_partition(&mut self, dependent: Address, above: Address, partition: Oid) {
        self.add(dependent, Kind::Partition, above);
        self.add(dependent, Kind::OfPartition, Address::relation(partition));
    }

    /// A foreign key needs the columns that it points to, and the index that makes them unique.
    fn foreign_key(&mut self, table: &Table, key: &ForeignKey) {
        let dependent = Address::new(CONSTRAINT, key.oid);
        self.own_columns(dependent, table, &key.columns);

        // The copy for a partition goes with the key that it was made from.
        let above = Address::new(CONSTRAINT, key.parent);
        if table.is_copy_for_partition(key) {
            self.add(dependent, Internal, above);
        } else if key.parent != 0 {
            self.of_partition(dependent, above, table.oid);
        }

        // The catalog may not have the table itself yet.
        let parent = match key.references == table.oid {
            true => Some(table),
            false => self.catalog.table(key.references).map(|parent| &**parent),
        };
        let Some(parent) = parent else { return };

        // Without CASCADE, the columns that a key points to cannot be dropped.
        for id in &key.referenced_columns {
            if let Some(column) = parent.column(*id) {
                self.add(dependent, Normal, Address::column(parent.oid, column.attnum));
            }
        }

        // The key points to rows by this index, which cannot be dropped without it.
        if let Some(index) = parent.index_for(key) {
            self.add(dependent, Normal, Address::relation(index.oid));
        }
    }

    /// A part of a table goes with the columns that it is about.
    fn own_columns(&mut self, dependent: Address, table: &Table, columns: &[ColumnId]) {
        for column in columns.iter().filter_map(|id| table.column(*id)) {
            // An index on an expression is about the columns in it.
            match column.generated.as_ref().filter(|_| column.is_hidden) {
                Some(expression) => {
                    self.expression(dependent, Auto, table, expression);
                    self.result_type(dependent, table, expression, column.ty);
                }
                None => self.add(dependent, Auto, Address::column(table.oid, column.attnum)),
            }
        }
    }

    /// An expression needs its type, unless it does so by way of what it names. That of a field, `(a).b`, does not.
    fn result_type(&mut self, dependent: Address, table: &Table, text: &str, ty: SqlType) {
        if ty.oid <= BUILT_IN_MAX {
            return;
        }
        let found = References::of(text);
        let read = table.visible_columns().filter(|own| found.columns.contains(&own.attnum));
        let functions = found.functions.iter().filter_map(|oid| self.catalog.function(*oid));
        let operators = found.operators.iter().filter_map(|oid| self.catalog.get::<Operator>(*oid));

        let results = functions.map(|own| own.returns).chain(operators.map(|own| own.returns));
        let mut named: Vec<Oid> = read.map(|own| own.ty.oid).chain(results).collect();
        named.extend(&found.types);
        if !named.contains(&ty.oid) {
            self.column_type(dependent, ty);
        }
    }
}

// What triggers, rules and views need: above all the relations that their queries name.

impl Edges<'_> {
    /// A trigger goes with its table, and needs its function and the columns that it names.
    pub(super) fn triggers(&mut self, relation: Oid, triggers: &[Trigger], table: Option<&Table>) {
        for trigger in triggers {
            let own = Address::new(TRIGGER, trigger.oid);
            self.add(own, Auto, Address::relation(relation));
            if ![0, relation].contains(&trigger.references) {
                self.add(own, Auto, Address::relation(trigger.references));
            }

            self.calls(own, trigger.function);
            let columns = table.into_iter().flat_map(|table| table.visible_columns());
            for column in columns.filter(|column| names_column(trigger, column)) {
                self.add(own, Normal, Address::column(relation, column.attnum));
            }
            let condition = trigger.condition.as_deref().unwrap_or_default();
            self.named_in(own, &References::of(condition));
        }
    }

    /// A rule goes with its relation, and needs all that its texts name.
    pub(super) fn rules(&mut self, relation: Oid, rules: &[Rule]) {
        for rule in rules {
            let own = Address::new(RULE, rule.oid);
            self.add(own, Auto, Address::relation(relation));
            for text in rule.condition.iter().chain(&rule.actions) {
                // The rule goes with its own relation anyway, and needs only single columns of it.
                let is_needed = |source: &&ViewSource| {
                    source.oid != relation || source.columns.iter().any(|column| column.is_used)
                };
                let sources: Vec<_> = text.sources.iter().filter(is_needed).cloned().collect();
                self.query(own, &sources, &text.query);
            }
        }
    }

    fn view(&mut self, view: &View) {
        let (own, rule) = (Address::relation(view.oid), Address::new(RULE, view.rule_oid));
        self.in_schema(own, view.schema);
        self.triggers(view.oid, &view.triggers, None);
        self.rules(view.oid, &view.rules);

        // ALTER VIEW … SET DEFAULT.
        for (number, column) in (1i16..).zip(&view.columns).filter(|(_, c)| c.default_oid != 0) {
            let Some(default) = &column.default else { continue };
            let own = Address::new(DEFAULT, column.default_oid);
            self.add(own, Auto, Address::column(view.oid, number));
            self.named_in(own, &References::of(default));
        }

        // All that the query names is needed by its rule, as in PostgreSQL.
        self.add(rule, Internal, own);
        self.rows(view.oid, view.row_type, view.array_type);

        // A type that comes from a column is needed by way of that.
        for column in &view.columns {
            if !view.sources.iter().any(|source| self.brings(source, column.ty)) {
                self.column_type(rule, column.ty);
            }
        }
        self.sources(rule, &view.sources);

        // The view lists its operators, since a query without bindings does not name them.
        let operators = view.operators.clone();
        self.named_in(rule, &References { operators, ..References::of(&view.query) });
        for key in &view.keys {
            self.add(rule, Normal, Address::new(CONSTRAINT, *key));
        }
    }

    /// What a stored query needs: the relations that it reads, and all else that its text names.
    fn query(&mut self, dependent: Address, sources: &[ViewSource], text: &str) {
        self.sources(dependent, sources);
        self.named_in(dependent, &References::of(text));
        self.keys_in(dependent, text);
    }

    /// The constraints that ON CONFLICT names, and the primary keys that make a GROUP BY enough.
    fn keys_in(&mut self, dependent: Address, text: &str) {
        let (_, bindings) = Bindings::split(text);
        for binding in bindings.iter().flat_map(Bindings::iter) {
            if let Binding::Object { reg_type: 0, oid, .. } = binding
                && let Some((_, index)) = self.catalog.index(*oid)
                && index.is_constraint
            {
                self.add(dependent, Normal, Address::new(CONSTRAINT, index.constraint_oid));
            }
        }
    }

    /// The relations that a query reads, with those of their columns that it uses.
    fn sources(&mut self, dependent: Address, sources: &[ViewSource]) {
        for source in sources {
            let used: Vec<_> = source.columns.iter().filter(|column| column.is_used).collect();
            for column in &used {
                let attnum = self.number_of(source.oid, column.id);
                self.add(dependent, Normal, Address::column(source.oid, attnum));
            }

            // `SELECT count(*) FROM t` uses no column, but it needs the table.
            if used.is_empty() {
                self.add(dependent, Normal, Address::relation(source.oid));
            }
        }
    }

    /// True when a view uses a column of this type.
    fn brings(&self, source: &ViewSource, ty: SqlType) -> bool {
        let used = source.columns.iter().filter(|column| column.is_used);
        let mut types = used.filter_map(|column| self.type_of(source.oid, column.id));
        types.any(|used| used.oid == ty.oid)
    }

    /// The type of a column of a table or view.
    fn type_of(&self, relation: Oid, column: ColumnId) -> Option<SqlType> {
        if let Some(table) = self.catalog.table(relation) {
            return Some(table.column(column)?.ty);
        }

        // The columns of a view are numbered by their places, from 1.
        let at = usize::try_from(column).ok()?.checked_sub(1)?;
        Some(self.catalog.view(relation)?.columns.get(at)?.ty)
    }
}

/// Whether UPDATE OF or WHEN of a trigger names a column of its table.
pub(crate) fn names_column(trigger: &Trigger, column: &Column) -> bool {
    let condition = trigger.condition.as_deref().unwrap_or_default();
    trigger.columns.contains(&column.id)
        || grammar::referenced_columns(condition).contains(&column.attnum)
}
