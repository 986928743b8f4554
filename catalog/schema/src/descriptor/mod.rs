//! Descriptors: what the catalog knows about each object. A descriptor is the value of an ordinary
//! MVCC row: its kind, the version of the layout, and a record of tagged fields.

mod cast;
mod collation;
mod column;
mod constraint;
mod data_type;
mod database;
mod db_role_setting;
mod event_trigger;
mod extension;
mod foreign;
mod function;
mod header;
mod index;
mod materialized;
mod not_null;
mod object;
mod operator;
mod operator_class;
mod partition;
mod policy;
mod publication;
mod renumber;
mod role;
mod rule;
mod schema;
mod sequence;
mod statistics;
mod stored_extension;
mod subscription;
mod table;
mod tablespace;
mod text_search;
mod trigger;
mod unknown;
mod upgrade;
pub(crate) mod value;
mod view;

pub use cast::{Cast, CastApplies};
pub use collation::{Collation, Locale};
pub use column::{Column, ColumnId, Identity};
pub use constraint::{Check, ForeignKey, ForeignKeyAction, Timing};
pub use data_type::{
    Attribute, BaseBody, CodedBody, CompositeBody, DomainBody, DomainCheck, EnumBody, Label,
    MultirangeBody, RangeBody, Type, TypeBody,
};
pub use database::{BuiltInAcl, Database};
pub use db_role_setting::{DbRoleSetting, SYSTEM};
pub use event_trigger::{DdlEvent, EventTrigger};
pub use extension::{Extension, InitialAcl};
pub use foreign::{ForeignOptions, ForeignServer, ForeignSource, ForeignWrapper, UserMapping};
pub use function::{
    Aggregate, Function, FunctionKind, FunctionVolatility, MovingAggregate, Parallel, Parameter,
    ParameterMode, Setting,
};
pub use header::{AclItem, Dependency, DependencyKind, Header};
pub use index::{ClassOptions, Index, IndexColumn, IndexMethod, IndexState};
pub use materialized::Materialized;
pub use not_null::{NotNull, NotNullConstraint, NotNullSyntax};
pub use object::Object;
pub use operator::Operator;
pub use operator_class::OperatorClass;
pub use partition::{
    BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy,
};
pub use policy::{Condition, Policy, PolicyCommand};
pub use publication::{Actions, Publication, PublishedSchema, PublishedTable};
pub use role::{DefaultAcl, Membership, Role, RoleSetting};
pub use rule::{Rule, RuleEvent};
pub use schema::Schema;
pub use sequence::{OwnedBy, Sequence};
pub use statistics::{StatisticsExpression, StatisticsObject};
pub use stored_extension::StoredExtension;
pub use subscription::Subscription;
pub use table::{OnCommit, PartComment, Table, TableKind};
pub use tablespace::{PG_DEFAULT, PG_GLOBAL, Tablespace};
pub use text_search::{Mapping, SearchConfiguration, SearchDictionary};
pub use trigger::{Trigger, TriggerFiring, TriggerTiming};
pub use unknown::Unknown;
pub use view::{CheckOption, SourceColumn, View, ViewColumn, ViewSource};

use crate::names::Name;
use crate::wire::{Input, Malformed, Wire};
use object::kinds;

/// PostgreSQL's object id.
pub type Oid = u32;

/// The layout: tagged fields. Version 1 had fields by position.
const VERSION: u8 = 2;

impl Descriptor {
    /// The object's id.
    pub fn oid(&self) -> Oid {
        self.header().oid
    }

    /// The object's name.
    pub fn name(&self) -> &str {
        &self.header().name
    }

    /// True for a foreign-data wrapper, a server or a user mapping.
    pub fn is_foreign_object(&self) -> bool {
        matches!(self, Self::ForeignWrapper(_) | Self::ForeignServer(_) | Self::UserMapping(_))
    }

    /// Objects that it refers to, each once: its schema, and what it or a part of it needs. A table
    /// may refer to itself.
    pub fn references(&self) -> Vec<Oid> {
        let mut out = self.own_references();
        out.push(self.header().schema);
        out.extend(self.header().dependencies.iter().map(|needed| needed.object));
        out.sort_unstable();
        out.dedup();

        // Databases and roles are in no schema, which is 0 for them.
        out.retain(|oid| *oid != 0);
        out
    }

    /// The byte form.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(512);
        out.extend_from_slice(&[self.tag(), VERSION]);
        self.put_record(&mut out);
        out
    }

    /// Reads what [`Descriptor::encode`] wrote, in this release or an earlier one.
    pub fn decode(bytes: &[u8]) -> Result<Descriptor, Malformed> {
        let [kind, version, rest @ ..] = bytes else {
            return Err(Malformed("it ends early"));
        };
        if *version != VERSION {
            return Err(Malformed("unknown version"));
        }
        let mut input = Input(rest);
        let mut descriptor = Descriptor::get_record(*kind, &mut input)?;
        upgrade::upgrade(&mut descriptor);
        if input.0.is_empty() { Ok(descriptor) } else { Err(Malformed("trailing bytes")) }
    }
}

// The kinds with their numbers on disk.
kinds! {
    Database = 1,
    Schema = 2,
    Table = 3,
    View = 4,
    Sequence = 5,
    Role = 6,
    Type = 7,
    Function = 8,
    DbRoleSetting = 9,
    Extension = 10,
    Operator = 11,
    Cast = 12,
    OperatorClass = 13,
    EventTrigger = 14,
    Publication = 15,
    PublishedTable = 16,
    PublishedSchema = 17,
    Subscription = 18,
    Collation = 19,
    SearchConfiguration = 20,
    SearchDictionary = 21,
    Tablespace = 22,
    ForeignWrapper = 23,
    ForeignServer = 24,
    UserMapping = 25,
    StoredExtension = 26,
}

#[cfg(test)]
mod tests;
