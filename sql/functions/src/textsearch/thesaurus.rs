//! A thesaurus puts phrases in the place of others. Its file has lines such as `supernovae stars : sn`.

use super::dictionary::{Answer, Dictionary, Form, bad_file};
use super::letters::Letters;
use std::collections::HashMap;
use types::SqlResult;

/// Stands for any stop word.
const STOP_WORD: &str = "?";

/// A phrase that a dictionary reads in more ways is followed in only so many.
const WAYS_MAX: usize = 64;

#[derive(Debug)]
pub struct Thesaurus {
    base: Dictionary,
    letters: Letters,
    /// The beginnings of all phrases as a tree, whose root is the first.
    nodes: Vec<Node>,
}

#[derive(Debug, Default)]
struct Node {
    next: HashMap<String, usize>,
    /// For the phrase that ends here.
    substitute: Option<Vec<Form>>,
}

impl Thesaurus {
    pub(super) fn new(file: &str, base: Dictionary, letters: Letters) -> SqlResult<Thesaurus> {
        let mut own = Thesaurus { base, letters, nodes: vec![Node::default()] };
        for line in
            file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            let sides = line
                .split_once(':')
                .filter(|(sample, substitute)| !sample.is_empty() && !substitute.is_empty());
            let (sample, substitute) = sides.ok_or_else(|| bad_file("unexpected end of line"))?;
            own.add(sample, substitute)?;
        }
        Ok(own)
    }

    fn add(&mut self, sample: &str, substitute: &str) -> SqlResult<()> {
        let mut forms = Vec::new();
        for (offset, word) in (0..=u16::MAX).zip(substitute.split_whitespace()) {
            let own = match word.strip_prefix('*') {
                Some(word) => vec![Form { word: word.to_owned(), ..Form::default() }],
                None => self.known("substitute", word.strip_prefix('\\').unwrap_or(word))?,
            };
            forms.extend(own.into_iter().map(|form| Form { offset, ..form }));
        }

        let mut places = vec![0];
        for word in sample.split_whitespace() {
            let lexemes = match word {
                STOP_WORD => vec![STOP_WORD.to_owned()],
                _ => self.known("sample", word)?.into_iter().map(|form| form.word).collect(),
            };
            let ways =
                places.iter().flat_map(|place| lexemes.iter().map(move |lexeme| (*place, lexeme)));
            places = ways.take(WAYS_MAX).map(|(place, lexeme)| self.child(place, lexeme)).collect();
        }
        places.into_iter().for_each(|place| self.nodes[place].substitute = Some(forms.clone()));
        Ok(())
    }

    fn child(&mut self, place: usize, lexeme: &str) -> usize {
        let new = self.nodes.len();
        let child = *self.nodes[place].next.entry(lexeme.to_owned()).or_insert(new);
        if child == new {
            self.nodes.push(Node::default());
        }
        child
    }

    fn read(&self, word: &str) -> Option<Vec<Form>> {
        match self.base.answer(word, self.letters) {
            Answer::Unknown => None,
            Answer::Forms(forms) => Some(forms),
            Answer::Filtered(word) => Some(vec![Form { word, ..Form::default() }]),
        }
    }

    fn known(&self, side: &str, word: &str) -> SqlResult<Vec<Form>> {
        match self.read(word) {
            None => Err(bad_file(format!(
                "thesaurus {side} word \"{word}\" isn't recognized by subdictionary"
            ))),
            Some(forms) if forms.is_empty() => {
                Err(bad_file(format!("thesaurus {side} word \"{word}\" is a stop word")))
            }
            Some(forms) => Ok(forms),
        }
    }

    /// The substitute for the longest phrase that these words begin with, and its number of words.
    pub(super) fn longest<'a>(
        &self,
        first: &str,
        mut later: impl Iterator<Item = &'a str>,
    ) -> Option<(Vec<Form>, usize)> {
        let (mut places, mut found, mut word, mut count) =
            (vec![&self.nodes[0]], None, Some(first), 0);
        while let Some(forms) = word.and_then(|word| self.read(word)) {
            let lexemes = forms
                .iter()
                .map(|form| form.word.as_str())
                .chain(forms.is_empty().then_some(STOP_WORD));
            let next = lexemes
                .flat_map(|lexeme| places.iter().filter_map(move |node| node.next.get(lexeme)));
            places = next.take(WAYS_MAX).map(|place| &self.nodes[*place]).collect();
            count += 1;

            found =
                places.iter().find_map(|node| Some((node.substitute.clone()?, count))).or(found);
            word = if places.iter().all(|node| node.next.is_empty()) { None } else { later.next() };
        }
        found
    }
}
