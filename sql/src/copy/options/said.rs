//! The options of COPY as the statement says them, one after the other.

use super::{CopyForm, Said, invalid};
use crate::session::guc::encoding;
use crate::session::names::fold;
use ::functions::Charset;
use sqlparser::ast::{CopyOption, Ident};
use types::SqlResult;

impl Said {
    pub(super) fn take(&mut self, option: &CopyOption) -> SqlResult<()> {
        match option {
            // `HEADER MATCH` is not in the parser's list of options.
            option if grammar::is_header_match(option) => {
                (self.has_header, self.match_header) = (true, true);
            }
            CopyOption::Format(ident) => self.form = Some(form(&fold(ident))?),
            // Loaded rows are never frozen; the option only promises that they may be.
            CopyOption::Freeze(_) => {}
            CopyOption::Delimiter(c) => self.delimiter = Some(*c),
            CopyOption::Null(text) => self.null = Some(text.clone()),
            CopyOption::Header(on) => self.has_header = *on,
            CopyOption::Quote(c) => self.quote = Some(*c),
            CopyOption::Escape(c) => self.escape = Some(*c),
            CopyOption::ForceQuote(columns) => self.force_quote = names(columns),
            CopyOption::ForceNotNull(columns) => self.force_not_null = names(columns),
            CopyOption::ForceNull(columns) => self.force_null = names(columns),
            CopyOption::Encoding(name) => self.encoding = Some(charset(name)?),
        }
        Ok(())
    }
}

fn form(name: &str) -> SqlResult<CopyForm> {
    match name {
        "text" => Ok(CopyForm::Text),
        "csv" => Ok(CopyForm::Csv),
        "binary" => Ok(CopyForm::Binary),
        _ => Err(invalid(format!("COPY format \"{name}\" not recognized"))),
    }
}

fn names(idents: &[Ident]) -> Vec<String> {
    idents.iter().map(fold).collect()
}

fn charset(name: &str) -> SqlResult<Charset> {
    let unknown = || invalid("argument to option \"encoding\" must be a valid encoding name");
    let name = encoding::check(name).ok_or_else(unknown)??;
    Charset::named(&name).ok_or_else(unknown)
}
