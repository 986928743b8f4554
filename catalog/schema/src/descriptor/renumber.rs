//! Every place in a descriptor that holds an OID: a restored database gets other ones.
//!
//! **A new field with an OID or a stored expression is added here.** What is derived from OIDs follows in
//! `CatalogSnapshot::renumbered`.

use super::{
    AclItem, Condition, Descriptor, Function, Header, Oid, Role, Rule, Table, Trigger, Type,
    TypeBody, View, ViewSource,
};
use std::sync::Arc;

impl Descriptor {
    /// Replaces each OID, also those of storage and of built-in objects, by what `number` gives for it.
    pub fn renumber(&mut self, number: &mut dyn FnMut(Oid) -> Oid) {
        let mut places = Places { number };
        places.header(self.header_mut());

        /// The fields of a kind that are plain OIDs.
        macro_rules! fields {
            ($object:ident: $($field:ident),*) => {{
                let own = Arc::make_mut($object);
                places.all([$(&mut own.$field),*]);
                own
            }};
        }
        match self {
            Descriptor::Table(table) => places.table(Arc::make_mut(table)),
            Descriptor::View(view) => places.view(Arc::make_mut(view)),
            Descriptor::Type(ty) => places.data_type(Arc::make_mut(ty)),
            Descriptor::Function(function) => places.function(Arc::make_mut(function)),
            Descriptor::Role(role) => places.role(Arc::make_mut(role)),
            Descriptor::Database(database) => {
                fields!(database: tablespace)
                    .built_in
                    .iter_mut()
                    .for_each(|own| places.acl(&mut own.acl));
            }
            Descriptor::Sequence(sequence) => {
                let own = fields!(sequence: storage_id);
                places.all(own.owned_by.iter_mut().map(|owner| &mut owner.table));
            }
            Descriptor::PublishedTable(table) => {
                let own = fields!(table: publication, table);
                places.texts(&mut own.filter);
            }

            Descriptor::Schema(schema) => _ = fields!(schema: database),
            Descriptor::DbRoleSetting(setting) => _ = fields!(setting: database, role),
            Descriptor::Extension(extension) => {
                let own = fields!(extension: database);
                places
                    .all(own.requires.iter_mut().chain(own.dumped.iter_mut().map(|(oid, _)| oid)));
                for initial in &mut own.initial_acls {
                    places.all([&mut initial.object]);
                    places.acl(&mut initial.acl);
                }
            }
            Descriptor::StoredExtension(_) => {}
            Descriptor::Operator(operator) => {
                _ = fields!(operator: left, right, returns, function, commutator, negator, restrict, join);
            }
            Descriptor::Cast(cast) => _ = fields!(cast: database, source, target, function),
            Descriptor::OperatorClass(class) => _ = fields!(class: input, hash, compare),
            Descriptor::EventTrigger(trigger) => _ = fields!(trigger: database, function),
            Descriptor::Publication(publication) => _ = fields!(publication: database),
            Descriptor::PublishedSchema(schema) => _ = fields!(schema: publication, namespace),
            Descriptor::Subscription(subscription) => _ = fields!(subscription: database),
            Descriptor::ForeignWrapper(own) => _ = fields!(own: database, handler, validator),
            Descriptor::ForeignServer(server) => _ = fields!(server: database, wrapper),
            Descriptor::UserMapping(mapping) => _ = fields!(mapping: database, server),
            Descriptor::SearchConfiguration(configuration) => {
                places.all(
                    Arc::make_mut(configuration)
                        .mappings
                        .iter_mut()
                        .map(|mapping| &mut mapping.dictionary),
                );
            }
            Descriptor::SearchDictionary(dictionary) => _ = fields!(dictionary: base),
            Descriptor::Collation(_) | Descriptor::Tablespace(_) | Descriptor::Unknown(_) => {}
        }
    }
}

struct Places<'a> {
    number: &'a mut dyn FnMut(Oid) -> Oid,
}

impl Places<'_> {
    fn all<'p>(&mut self, places: impl IntoIterator<Item = &'p mut Oid>) {
        places.into_iter().for_each(|place| *place = (self.number)(*place));
    }

    fn texts<'p>(&mut self, texts: impl IntoIterator<Item = &'p mut String>) {
        for text in texts {
            *text = grammar::with_oids(text, &mut *self.number);
        }
    }

    fn acl<'p>(&mut self, items: impl IntoIterator<Item = &'p mut AclItem>) {
        self.all(items.into_iter().flat_map(|item| [&mut item.grantee, &mut item.grantor]));
    }

    fn query(&mut self, text: &mut String, sources: &mut [ViewSource]) {
        self.texts([text]);
        self.all(sources.iter_mut().map(|source| &mut source.oid));
    }

    fn conditions<'p>(&mut self, conditions: impl IntoIterator<Item = &'p mut Condition>) {
        conditions.into_iter().for_each(|own| self.query(&mut own.query, &mut own.sources));
    }

    fn header(&mut self, header: &mut Header) {
        self.all([&mut header.oid, &mut header.schema, &mut header.owner]);
        self.acl(header.acl.iter_mut().chain(&mut header.row_type_acl).flatten());
        self.all(
            header
                .dependencies
                .iter_mut()
                .flat_map(|needed| [&mut needed.part, &mut needed.object]),
        );
    }

    fn table(&mut self, table: &mut Table) {
        self.all([
            &mut table.storage_id,
            &mut table.row_type,
            &mut table.array_type,
            &mut table.of_type,
            &mut table.tablespace,
        ]);
        self.all(table.parents.iter_mut().chain(&mut table.children));
        self.all(table.foreign.iter_mut().map(|source| &mut source.server));
        self.all(table.constraint_comments.iter_mut().map(|own| &mut own.part));
        self.triggers_and_rules(&mut table.triggers, &mut table.rules);

        for column in &mut table.columns {
            self.all(
                [&mut column.ty.oid, &mut column.default_oid, &mut column.collation]
                    .into_iter()
                    .chain(&mut column.sequence),
            );
            self.texts(column.default.iter_mut().chain(&mut column.generated));
            self.acl(column.acl.iter_mut().flatten());
        }
        for index in &mut table.indexes {
            self.all(
                [
                    &mut index.oid,
                    &mut index.constraint_oid,
                    &mut index.parent,
                    &mut index.renewed_oid,
                ]
                .into_iter()
                .chain(&mut index.classes)
                .chain(&mut index.exclusion_operators),
            );
            self.texts(&mut index.predicate);
            self.all(index.columns.iter_mut().map(|key| &mut key.collation));
        }
        self.all(table.key.iter_mut().map(|key| &mut key.collation));
        for check in &mut table.checks {
            self.all([&mut check.oid]);
            self.texts([&mut check.expr]);
        }
        self.all(table.foreign_keys.iter_mut().flat_map(|key| {
            [
                &mut key.oid,
                &mut key.references,
                &mut key.parent,
                &mut key.index,
                &mut key.trigger_oid,
                &mut key.renewed_oid,
            ]
        }));

        for part in table.partition_key.iter_mut().flat_map(|key| &mut key.parts) {
            self.all([&mut part.ty.oid, &mut part.hash, &mut part.collation]);
            self.texts(&mut part.expression);
        }
        for policy in &mut table.policies {
            self.all(policy.roles.iter_mut().chain([&mut policy.oid]));
            self.conditions(policy.using.iter_mut().chain(&mut policy.check));
        }
        for object in &mut table.statistics {
            self.all([&mut object.oid, &mut object.schema, &mut object.owner]);
            self.all(object.expressions.iter_mut().map(|expression| &mut expression.ty.oid));
            self.texts(object.expressions.iter_mut().map(|expression| &mut expression.text));
        }
        if let Some(materialized) = &mut table.materialized {
            self.all([&mut materialized.rule_oid]);
            self.query(&mut materialized.query, &mut materialized.sources);
        }
    }

    fn view(&mut self, view: &mut View) {
        self.all([&mut view.row_type, &mut view.array_type, &mut view.rule_oid]);
        self.all(view.operators.iter_mut().chain(&mut view.keys));
        self.query(&mut view.query, &mut view.sources);
        self.triggers_and_rules(&mut view.triggers, &mut view.rules);

        for column in &mut view.columns {
            self.all([&mut column.ty.oid, &mut column.default_oid]);
            self.texts(&mut column.default);
            self.acl(column.acl.iter_mut().flatten());
        }
    }

    fn triggers_and_rules(&mut self, triggers: &mut [Trigger], rules: &mut [Rule]) {
        for trigger in triggers {
            self.all([
                &mut trigger.oid,
                &mut trigger.function,
                &mut trigger.constraint,
                &mut trigger.references,
            ]);
            self.all(trigger.partition_firings.iter_mut().map(|(table, _)| table));
            self.texts(&mut trigger.condition);
        }
        for rule in rules {
            self.all([&mut rule.oid]);
            self.conditions(rule.condition.iter_mut().chain(&mut rule.actions));
        }
    }

    fn data_type(&mut self, ty: &mut Type) {
        self.all([&mut ty.array_type]);
        match &mut ty.body {
            TypeBody::Enum(body) => self.all(body.labels.iter_mut().map(|label| &mut label.oid)),
            TypeBody::Domain(body) => {
                self.all(
                    body.checks
                        .iter_mut()
                        .map(|check| &mut check.oid)
                        .chain([&mut body.base.oid, &mut body.collation]),
                );
                self.texts(
                    body.checks
                        .iter_mut()
                        .map(|check| &mut check.condition)
                        .chain(&mut body.default),
                );
            }
            TypeBody::Composite(body) => {
                self.all(
                    body.attributes
                        .iter_mut()
                        .map(|field| &mut field.ty.oid)
                        .chain([&mut body.relation]),
                );
            }
            TypeBody::Range(body) => self.all([
                &mut body.subtype,
                &mut body.multirange,
                &mut body.difference,
                &mut body.collation,
            ]),
            TypeBody::Multirange(body) => self.all([&mut body.range]),
            TypeBody::Base(body) => {
                self.all(body.functions.iter_mut().chain([&mut body.collation]))
            }
            // Its code is the same in every cluster.
            TypeBody::Coded(_) => {}
        }
    }

    fn function(&mut self, function: &mut Function) {
        self.all(
            function
                .parameters
                .iter_mut()
                .map(|own| &mut own.ty.oid)
                .chain([&mut function.returns]),
        );
        self.texts(function.parameters.iter_mut().flat_map(|own| &mut own.default));

        // Other bodies are kept as they were written.
        if function.is_sql_body || function.aggregate.is_some() {
            self.query(&mut function.body, &mut function.sources);
        }
        if let Some(parts) = &mut function.aggregate {
            self.all([
                &mut parts.state,
                &mut parts.step,
                &mut parts.last,
                &mut parts.sort_operator,
            ]);
            self.all([&mut parts.combine, &mut parts.serialize, &mut parts.deserialize]);
            if let Some(moving) = &mut parts.moving {
                self.all([
                    &mut moving.state,
                    &mut moving.step,
                    &mut moving.inverse,
                    &mut moving.last,
                ]);
                self.query(&mut moving.body, &mut Vec::new());
            }
        }
    }

    fn role(&mut self, role: &mut Role) {
        self.all(
            role.memberships
                .iter_mut()
                .flat_map(|own| [&mut own.role, &mut own.grantor, &mut own.oid]),
        );
        self.all(role.settings.iter_mut().map(|setting| &mut setting.database));
        for default in &mut role.default_acls {
            self.all([&mut default.oid, &mut default.database, &mut default.schema]);
            self.acl(&mut default.acl);
        }
    }
}
