//! The options of dictionaries, and the mappings of configurations.

use super::Ddl;
use super::definition::{option_name, option_text};
use catalog::{Descriptor, Header, Mapping, Oid, SearchConfiguration, SearchDictionary};
use functions::{Dictionary, TOKEN_KINDS};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::definition::{DefinedKind, DefinitionAction, MappingChange, Options};
use sha2::{Digest, Sha256};
use sql::common::missing::no_object;
use sql::common::names::{fold, simple};
use std::sync::Arc;
use types::textsearch::config::{
    ISPELL_TEMPLATE, SIMPLE_TEMPLATE, SNOWBALL_TEMPLATE, SYNONYM_TEMPLATE, THESAURUS_TEMPLATE,
    UNACCENT_TEMPLATE,
};
use types::{SqlError, SqlResult, sqlstate};

/// The catalog keeps the files of a dictionary, which has up to three.
const FILE_BYTES_MAX: u64 = 8 << 20;

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

impl Ddl<'_> {
    pub(super) fn new_dictionary(
        &mut self,
        header: Header,
        options: &Options,
    ) -> SqlResult<SearchDictionary> {
        let (templates, options): (Options, Options) =
            options.iter().cloned().partition(|(name, _)| fold(name) == "template");
        let (_, template) =
            templates.last().ok_or_else(|| invalid("text search template is required"))?;
        let template = match simple(&option_name("template", template)?).as_str() {
            "simple" => SIMPLE_TEMPLATE,
            "snowball" => SNOWBALL_TEMPLATE,
            "unaccent" if self.installed_extension("unaccent").is_some() => UNACCENT_TEMPLATE,
            "ispell" => ISPELL_TEMPLATE,
            "synonym" => SYNONYM_TEMPLATE,
            "thesaurus" => THESAURUS_TEMPLATE,
            name => return Err(no_object("text search template", name)),
        };

        let mut dictionary = SearchDictionary { header, template, ..SearchDictionary::default() };
        self.set_dictionary_options(&mut dictionary, &options)?;
        Ok(dictionary)
    }

    pub(super) fn new_configuration(
        &mut self,
        header: Header,
        options: &Options,
    ) -> SqlResult<SearchConfiguration> {
        let (mut has_parser, mut source) = (false, None);
        for (name, value) in options {
            match fold(name).as_str() {
                "parser" => match simple(&option_name("parser", value)?).as_str() {
                    "default" => has_parser = true,
                    other => return Err(no_object("text search parser", other)),
                },
                "copy" => {
                    source =
                        Some(self.find_defined(
                            DefinedKind::Configuration,
                            &option_name("copy", value)?,
                        )?)
                }
                other => {
                    return Err(SqlError::new(
                        sqlstate::SYNTAX_ERROR,
                        format!("text search configuration parameter \"{other}\" not recognized"),
                    ));
                }
            }
        }

        let mappings = match (has_parser, source) {
            (true, Some(_)) => {
                return Err(SqlError::new(
                    sqlstate::SYNTAX_ERROR,
                    "cannot specify both PARSER and COPY options",
                ));
            }
            (false, None) => return Err(invalid("text search parser is required")),
            (true, None) => Vec::new(),
            (false, Some(source)) => self
                .view()
                .catalog
                .get::<SearchConfiguration>(source)
                .map_or_else(|| built_in_mappings(source), |own| own.mappings.clone()),
        };
        Ok(SearchConfiguration { header, mappings, ..SearchConfiguration::default() })
    }

    pub(super) fn change_text_search(
        &mut self,
        object: &mut Descriptor,
        change: &DefinitionAction,
    ) -> SqlResult<()> {
        match (object, change) {
            (Descriptor::SearchDictionary(own), DefinitionAction::SetOptions(options)) => {
                self.set_dictionary_options(Arc::make_mut(own), options)
            }
            (Descriptor::SearchConfiguration(own), DefinitionAction::Mapping(tokens, change)) => {
                self.change_mappings(&mut Arc::make_mut(own).mappings, tokens, change)
            }
            _ => Err(SqlError::internal("no change of text search")),
        }
    }

    fn dictionary_named(&mut self, name: &ObjectName) -> SqlResult<Oid> {
        self.find_defined(DefinedKind::Dictionary, name)
    }

    fn change_mappings(
        &mut self,
        mappings: &mut Vec<Mapping>,
        names: &[Ident],
        change: &MappingChange,
    ) -> SqlResult<()> {
        let mut tokens: Vec<(u8, String)> = Vec::new();
        for name in names.iter().map(fold) {
            let token = (1..)
                .zip(TOKEN_KINDS)
                .find(|(_, (known, _))| *known == name)
                .map(|(token, _)| token);
            let token = token.ok_or_else(|| {
                SqlError::new(
                    sqlstate::INVALID_PARAMETER_VALUE,
                    format!("token type \"{name}\" does not exist"),
                )
            })?;
            if tokens.iter().all(|(known, _)| *known != token) {
                tokens.push((token, name));
            }
        }

        if let MappingChange::Replace(old, new) = change {
            let (old, new) = (self.dictionary_named(old)?, self.dictionary_named(new)?);
            let is_meant = |own: &Mapping| {
                own.dictionary == old
                    && (tokens.is_empty() || tokens.iter().any(|(token, _)| *token == own.token))
            };
            mappings.iter_mut().filter(|own| is_meant(own)).for_each(|own| own.dictionary = new);
            return Ok(());
        }

        for (token, name) in tokens {
            let is_mapped = mappings.iter().any(|own| own.token == token);
            mappings.retain(|own| own.token != token);
            match change {
                MappingChange::Drop { if_exists } if !is_mapped => {
                    self.skip_if_exists(no_object("mapping for token type", &name), *if_exists)?
                }
                MappingChange::Add(_) if is_mapped => {
                    let message =
                        "duplicate key value violates unique constraint \"pg_ts_config_map_index\"";
                    return Err(SqlError::new(sqlstate::UNIQUE_VIOLATION, message));
                }
                MappingChange::Add(dictionaries) | MappingChange::Set(dictionaries) => {
                    for dictionary in dictionaries {
                        mappings.push(Mapping {
                            token,
                            dictionary: self.dictionary_named(dictionary)?,
                        });
                    }
                }
                _ => {}
            }
        }
        mappings.sort_by_key(|own| own.token);
        Ok(())
    }
}

impl Ddl<'_> {
    /// Reads all files anew, as in PostgreSQL.
    fn set_dictionary_options(
        &mut self,
        dictionary: &mut SearchDictionary,
        options: &Options,
    ) -> SqlResult<()> {
        for (name, value) in options {
            let name = fold(name);
            dictionary
                .options
                .retain(|option| option.split_once('=').is_none_or(|(own, _)| own != name));
            dictionary
                .options
                .extend(option_text(&name, value).map(|value| format!("{name}={value}")));
            if name == "dictionary" && dictionary.template == THESAURUS_TEMPLATE {
                let base = option_text(&name, value).unwrap_or_default();
                let base = sql::common::quote::split_qualified(&base)
                    .ok_or_else(|| invalid("invalid name syntax"))?;
                let base: Vec<Ident> =
                    base.into_iter().map(|part| Ident::with_quote('"', part)).collect();
                dictionary.base = self.dictionary_named(&base.into())?;
            }
        }

        let mut digest = Sha256::new_with_prefix(dictionary.template.to_le_bytes());
        dictionary.files.clear();
        for option in &dictionary.options {
            let file = self.search_file(dictionary.template, option)?;
            digest.update(format!("{option}\0{file}\0"));
            dictionary.files.push(file);
        }
        dictionary.digest = digest.finalize().to_vec().into();

        let settings =
            types::Settings { names: Some(types::Names(self.view())), ..self.shared.settings() };
        Dictionary::new(dictionary.definition(), &settings).map(|_| ())
    }

    /// The text of the file that an option names, if it names one.
    fn search_file(&self, template: Oid, option: &str) -> SqlResult<String> {
        let (option, value) = option.split_once('=').unwrap_or_default();
        let (kind, ending) = match (template, option) {
            (_, "stopwords") if !Dictionary::has_stop_words(value) => ("stop-word", "stop"),
            (ISPELL_TEMPLATE, "dictfile") => ("dictionary", "dict"),
            (ISPELL_TEMPLATE, "afffile") => ("affix", "affix"),
            (SYNONYM_TEMPLATE, "synonyms") => ("synonym", "syn"),
            (THESAURUS_TEMPLATE, "dictfile") => ("thesaurus", "ths"),
            _ => return Ok(String::new()),
        };

        // No name may lead out of the folder.
        if !value.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')) {
            let message = format!("invalid text search configuration file name \"{value}\"");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let name = format!("{value}.{ending}");
        let failed = |why: &dyn std::fmt::Display| {
            SqlError::new(
                sqlstate::CONFIG_FILE_ERROR,
                format!("could not open {kind} file \"{name}\": {why}"),
            )
        };

        let read = self
            .shared
            .engine
            .search_files
            .get()
            .ok_or_else(|| failed(&"the node has no files"))?;
        let bytes = read(&name, FILE_BYTES_MAX + 1).map_err(|error| failed(&error))?;
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err(failed(&format!("it has more than {FILE_BYTES_MAX} bytes")));
        }
        String::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains('\0'))
            .ok_or_else(|| failed(&"it is no text in UTF-8"))
    }
}

fn built_in_mappings(configuration: Oid) -> Vec<Mapping> {
    let Some(rows) = functions::postgres::recorded("pg_ts_config_map") else { return Vec::new() };
    let places = ["mapcfg", "maptokentype", "mapdict"].map(|name| rows.column(name).unwrap_or(0));
    let numbers = rows.map(|row| {
        places.map(|at| row[at].as_deref().and_then(|text| text.parse::<Oid>().ok()).unwrap_or(0))
    });
    numbers
        .filter(|[own, ..]| *own == configuration)
        .map(|[_, token, dictionary]| Mapping { token: token as u8, dictionary })
        .collect()
}
