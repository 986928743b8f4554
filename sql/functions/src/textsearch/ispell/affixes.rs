//! Files of affixes, in the forms of Ispell and of Hunspell.

use super::super::dictionary::bad_file;
use super::{ANYWHERE, BEGIN, FORBID, LAST, MIDDLE, ONLY, PERMIT};
use crate::textsearch::letters::Letters;
use regex::Regex;
use std::collections::HashMap;
use types::{SqlError, SqlResult, sqlstate};

pub(super) type Flag = u32;

/// Words with its flag may lose `strip` and get the affix.
#[derive(Debug)]
pub(super) struct Affix {
    pub(super) flag: Flag,
    pub(super) strip: String,
    /// Asked of the word without the affix.
    pub(super) condition: Option<Regex>,
    /// A prefix and a suffix that both say so go together.
    pub(super) crosses: bool,
    pub(super) compounding: u8,
}

/// How flags are written.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Notation {
    #[default]
    Character,
    Pair,
    Number,
}

#[derive(Debug, Default)]
pub(super) struct Affixes {
    letters: Letters,
    /// Both by their texts.
    pub(super) prefixes: HashMap<String, Vec<Affix>>,
    pub(super) suffixes: HashMap<String, Vec<Affix>>,
    notation: Notation,
    /// Sets of flags that have numbers.
    aliases: Option<Vec<String>>,
    /// What flags say about compound words.
    compounding: HashMap<Flag, u8>,
    /// Many affixes have the same.
    conditions: HashMap<String, Regex>,
}

const COMPOUNDING: &[(&str, u8)] = &[
    ("COMPOUNDFLAG", ANYWHERE),
    ("COMPOUNDBEGIN", BEGIN),
    ("COMPOUNDMIDDLE", MIDDLE),
    ("COMPOUNDLAST", LAST),
    ("COMPOUNDEND", LAST),
    ("ONLYINCOMPOUND", ONLY),
    ("COMPOUNDPERMITFLAG", PERMIT),
    ("COMPOUNDFORBIDFLAG", FORBID),
];

impl Affixes {
    pub(super) fn new(file: &str, letters: Letters) -> SqlResult<Affixes> {
        let mut own = Affixes { letters, ..Affixes::default() };
        let is_hunspell = |line: &str| {
            ["PFX", "SFX", "COMPOUNDFLAG", "COMPOUNDMIN"].iter().any(|word| line.starts_with(word))
        };
        match file.lines().any(is_hunspell) {
            true => own.read_hunspell(file)?,
            false => own.read_ispell(file)?,
        }
        Ok(own)
    }

    fn flags(&self, text: &str) -> SqlResult<Vec<Flag>> {
        let characters: Vec<Flag> = text.chars().map(Flag::from).collect();
        let invalid = || bad_file(format!("invalid affix flag \"{text}\""));
        match self.notation {
            Notation::Character => Ok(characters),
            Notation::Pair if characters.len() % 2 == 1 => Err(invalid()),
            Notation::Pair => {
                Ok(characters.chunks(2).map(|pair| pair[0].rotate_left(16) ^ pair[1]).collect())
            }
            Notation::Number => text
                .split_terminator(',')
                .map(|number| number.parse().map_err(|_| invalid()))
                .collect(),
        }
    }

    fn flag(&self, text: &str) -> SqlResult<Flag> {
        self.flags(text)?.first().copied().ok_or_else(|| bad_file("invalid affix flag"))
    }

    /// What stands behind the slash of a word or an affix: its flags, and what they say about compound words.
    pub(super) fn marks(&self, text: &str) -> SqlResult<(Vec<Flag>, u8)> {
        let flags = match &self.aliases {
            Some(aliases) if !text.is_empty() => {
                let alias = text
                    .parse::<usize>()
                    .ok()
                    .and_then(|number| aliases.get(number.checked_sub(1)?));
                self.flags(
                    alias.ok_or_else(|| bad_file(format!("invalid affix alias \"{text}\"")))?,
                )?
            }
            _ => self.flags(text)?,
        };
        let compounding = flags
            .iter()
            .filter_map(|flag| self.compounding.get(flag))
            .fold(0, |all, own| all | own);
        Ok((flags, compounding))
    }

    fn add(
        &mut self,
        is_suffix: bool,
        (text, condition): (&str, &str),
        mut affix: Affix,
    ) -> SqlResult<()> {
        if !matches!(condition, "" | ".") {
            let pattern = self.letters.lower(&if is_suffix {
                format!("{condition}$")
            } else {
                format!("^{condition}")
            });
            if !self.conditions.contains_key(&pattern) {
                let invalid = |_| {
                    SqlError::new(
                        sqlstate::INVALID_REGULAR_EXPRESSION,
                        format!("invalid regular expression: {condition}"),
                    )
                };
                self.conditions.insert(pattern.clone(), Regex::new(&pattern).map_err(invalid)?);
            }
            affix.condition = self.conditions.get(&pattern).cloned();
        }

        if affix.compounding & (ONLY | PERMIT) != 0 && affix.compounding & ANYWHERE == 0 {
            affix.compounding |= ANYWHERE;
        }
        let all = if is_suffix { &mut self.suffixes } else { &mut self.prefixes };
        all.entry(self.letters.lower(text)).or_default().push(affix);
        Ok(())
    }

    fn read_hunspell(&mut self, file: &str) -> SqlResult<()> {
        let lines: Vec<Vec<&str>> =
            file.lines().map(|line| line.split_whitespace().collect()).collect();
        self.notation = match lines
            .iter()
            .find(|words| words.first() == Some(&"FLAG"))
            .and_then(|words| words.get(1))
        {
            None | Some(&"default") => Notation::Character,
            Some(&"long") => Notation::Pair,
            Some(&"num") => Notation::Number,
            Some(_) => {
                return Err(bad_file(
                    "Ispell dictionary supports only \"default\", \"long\", and \"num\" flag values",
                ));
            }
        };
        for words in &lines {
            match words[..] {
                // The first one tells their number.
                ["AF", flags, ..] => match &mut self.aliases {
                    Some(aliases) => aliases.push(flags.to_owned()),
                    none => *none = Some(Vec::new()),
                },
                [word, flag, ..]
                    if let Some((_, meaning)) = COMPOUNDING.iter().find(|own| own.0 == word) =>
                {
                    *self.compounding.entry(self.flag(flag)?).or_default() |= meaning;
                }
                _ => {}
            }
        }

        let (mut crosses, plain) = (false, |text| if text == "0" { "" } else { text });
        for words in &lines {
            match words[..] {
                ["PFX" | "SFX", _, cross, _] => crosses = cross.eq_ignore_ascii_case("y"),
                [kind @ ("PFX" | "SFX"), flag, strip, text, condition, ..] => {
                    let (text, marks) = text.split_once('/').unwrap_or((text, ""));
                    let (flag, compounding) = (self.flag(flag)?, self.marks(marks)?.1);
                    let affix = Affix {
                        flag,
                        strip: self.letters.lower(plain(strip)),
                        condition: None,
                        crosses,
                        compounding,
                    };
                    self.add(kind == "SFX", (plain(text), condition), affix)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// `flag *A:` is followed by lines such as `[^AEIOU]Y > -Y,IES`.
    fn read_ispell(&mut self, file: &str) -> SqlResult<()> {
        let (mut is_suffix, mut head) = (None, None);
        for line in file.lines().map(|line| line.split('#').next().unwrap_or("")) {
            let words: Vec<&str> = line.split_whitespace().collect();
            match (words.first().map(|word| word.to_ascii_lowercase()).as_deref(), &words[..]) {
                (Some("compoundwords"), [_, _, flag, ..]) => {
                    _ = self.compounding.insert(self.flag(flag)?, ANYWHERE)
                }
                (Some(part @ ("prefixes" | "suffixes")), _) => is_suffix = Some(part == "suffixes"),
                (Some("flag"), [_, flag, ..]) => {
                    let name = flag.strip_prefix(['*', '~']).unwrap_or(flag);
                    let name = name.strip_prefix('\\').unwrap_or(name);
                    head = Some((
                        self.flag(name)?,
                        flag.starts_with('*'),
                        if flag.starts_with('~') { ONLY } else { 0 },
                    ));
                }

                _ => {
                    let rule = words.concat();
                    let (Some(is_suffix), Some((flag, crosses, compounding))) = (is_suffix, head)
                    else {
                        continue;
                    };
                    let Some((condition, change)) = rule.split_once('>') else { continue };
                    let (strip, text) = change
                        .strip_prefix('-')
                        .and_then(|both| both.split_once(','))
                        .unwrap_or(("", change));
                    let affix = Affix {
                        flag,
                        strip: self.letters.lower(strip),
                        condition: None,
                        crosses,
                        compounding,
                    };
                    self.add(is_suffix, (if text == "-" { "" } else { text }, condition), affix)?;
                }
            }
        }
        Ok(())
    }
}
