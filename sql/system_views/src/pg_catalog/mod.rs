//! `pg_catalog`: a file for each relation that has rows.

pub(crate) mod comments;
mod pg_aggregate;
mod pg_am;
mod pg_amproc;
pub(crate) mod pg_attrdef;
mod pg_attribute;
mod pg_auth_members;
mod pg_authid;
mod pg_available_extension_versions;
mod pg_available_extensions;
mod pg_cast;
pub(crate) mod pg_class;
mod pg_collation;
mod pg_config;
mod pg_constraint;
mod pg_cursors;
pub(crate) mod pg_database;
mod pg_db_role_setting;
mod pg_default_acl;
mod pg_depend;
mod pg_description;
mod pg_enum;
mod pg_event_trigger;
mod pg_extension;
mod pg_foreign_data_wrapper;
mod pg_foreign_server;
mod pg_foreign_table;
mod pg_group;
mod pg_hba_file_rules;
mod pg_ident_file_mappings;
mod pg_index;
mod pg_indexes;
mod pg_inherits;
mod pg_init_privs;
mod pg_locks;
mod pg_matviews;
mod pg_namespace;
mod pg_opclass;
mod pg_operator;
mod pg_opfamily;
mod pg_partitioned_table;
mod pg_policies;
mod pg_policy;
mod pg_prepared_statements;
mod pg_prepared_xacts;
mod pg_proc;
mod pg_publication;
mod pg_publication_namespace;
mod pg_publication_rel;
mod pg_publication_tables;
mod pg_range;
mod pg_replication_slots;
mod pg_rewrite;
mod pg_roles;
mod pg_sequence;
mod pg_sequences;
mod pg_settings;
mod pg_shadow;
mod pg_shdepend;
mod pg_shdescription;
pub(super) mod pg_stat_activity;
mod pg_stat_all_indexes;
mod pg_stat_all_tables;
mod pg_stat_archiver;
mod pg_stat_bgwriter;
mod pg_stat_checkpointer;
mod pg_stat_database;
mod pg_stat_database_conflicts;
mod pg_stat_gssapi;
mod pg_stat_io;
mod pg_stat_progress_copy;
mod pg_stat_progress_create_index;
mod pg_stat_replication;
mod pg_stat_replication_slots;
mod pg_stat_slru;
mod pg_stat_ssl;
mod pg_stat_subscription;
mod pg_stat_subscription_stats;
mod pg_stat_user_indexes;
mod pg_stat_user_tables;
mod pg_stat_wal;
mod pg_statio_all_tables;
mod pg_statio_indexes;
mod pg_statio_sequences;
mod pg_statio_user_tables;
mod pg_statistic_ext;
mod pg_statistic_ext_data;
mod pg_stats;
mod pg_stats_ext;
mod pg_stats_ext_exprs;
mod pg_subscription;
mod pg_subscription_rel;
mod pg_tables;
mod pg_tablespace;
mod pg_timezone_abbrevs;
mod pg_timezone_names;
mod pg_trigger;
mod pg_ts_config;
mod pg_ts_config_map;
mod pg_ts_dict;
mod pg_ts_template;
mod pg_type;
mod pg_user;
mod pg_user_mapping;
mod pg_views;
mod pg_wait_events;
pub(crate) mod recorded;

pub(crate) use pg_namespace::schemas;
pub(crate) use pg_stats::may_read;

use super::source::Source;

/// The relations that have rows.
pub(super) const SOURCES: &[&dyn Source] = &[
    &pg_attrdef::SOURCE,
    &pg_attribute::SOURCE,
    &pg_auth_members::SOURCE,
    &pg_authid::SOURCE,
    &pg_available_extension_versions::SOURCE,
    &pg_available_extensions::SOURCE,
    &pg_class::SOURCE,
    &pg_config::SOURCE,
    &pg_constraint::SOURCE,
    &pg_cursors::SOURCE,
    &pg_database::SOURCE,
    &pg_event_trigger::SOURCE,
    &pg_foreign_data_wrapper::SOURCE,
    &pg_foreign_server::SOURCE,
    &pg_foreign_table::SOURCE,
    &pg_user_mapping::SOURCE,
    &pg_db_role_setting::SOURCE,
    &pg_default_acl::SOURCE,
    &pg_depend::SOURCE,
    &pg_enum::SOURCE,
    &pg_extension::SOURCE,
    &pg_group::SOURCE,
    &pg_hba_file_rules::SOURCE,
    &pg_ident_file_mappings::SOURCE,
    &pg_index::SOURCE,
    &pg_indexes::SOURCE,
    &pg_inherits::SOURCE,
    &pg_init_privs::SOURCE,
    &pg_locks::SOURCE,
    &pg_matviews::SOURCE,
    &pg_namespace::SOURCE,
    &pg_partitioned_table::SOURCE,
    &pg_policies::SOURCE,
    &pg_policy::SOURCE,
    &pg_prepared_statements::SOURCE,
    &pg_prepared_xacts::SOURCE,
    &pg_publication::SOURCE,
    &pg_publication_namespace::SOURCE,
    &pg_publication_rel::SOURCE,
    &pg_publication_tables::SOURCE,
    &pg_replication_slots::SOURCE,
    &pg_stat_progress_copy::SOURCE,
    &pg_stat_progress_create_index::SOURCE,
    &pg_stat_replication::SOURCE,
    &pg_stat_replication_slots::SOURCE,
    &pg_stat_subscription::SOURCE,
    &pg_stat_subscription_stats::SOURCE,
    &pg_subscription::SOURCE,
    &pg_subscription_rel::SOURCE,
    &pg_rewrite::SOURCE,
    &pg_roles::SOURCE,
    &pg_sequence::SOURCE,
    &pg_sequences::SOURCE,
    &pg_settings::SOURCE,
    &pg_shadow::SOURCE,
    &pg_shdepend::SOURCE,
    &pg_shdescription::SOURCE,
    &pg_stat_activity::SOURCE,
    &pg_stat_all_indexes::SOURCE,
    &pg_stat_all_tables::SOURCE,
    &pg_stat_archiver::SOURCE,
    &pg_stat_bgwriter::SOURCE,
    &pg_stat_checkpointer::SOURCE,
    &pg_stat_database::SOURCE,
    &pg_stat_database_conflicts::SOURCE,
    &pg_stat_gssapi::SOURCE,
    &pg_stat_io::SOURCE,
    &pg_stat_ssl::SOURCE,
    &pg_stat_user_indexes::SOURCE,
    &pg_stat_user_tables::SOURCE,
    &pg_statio_all_tables::SOURCE,
    &pg_statio_indexes::ALL,
    &pg_statio_indexes::OF_USERS,
    &pg_statio_sequences::ALL,
    &pg_statio_sequences::OF_USERS,
    &pg_statio_user_tables::SOURCE,
    &pg_statistic_ext::SOURCE,
    &pg_statistic_ext_data::SOURCE,
    &pg_stats::SOURCE,
    &pg_stats_ext::SOURCE,
    &pg_stats_ext_exprs::SOURCE,
    &pg_tables::SOURCE,
    &pg_tablespace::SOURCE,
    &pg_timezone_abbrevs::SOURCE,
    &pg_timezone_names::SOURCE,
    &pg_stat_slru::SOURCE,
    &pg_stat_wal::SOURCE,
    &pg_trigger::SOURCE,
    &pg_user::SOURCE,
    &pg_views::SOURCE,
    &pg_wait_events::SOURCE,
];
