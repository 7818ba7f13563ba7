//! Replaces secrets in a document with references, and references with secrets.
//!
//! ```text
//! ${secret.DB_PASSWORD}            a variable of the environment
//! ${secret.DB_PASSWORD@db.env}     a variable of an env file or a secret of a suite, or else of the environment
//! ```
//!
//! Neither a shell nor Compose accepts this syntax, so no earlier plan has it by chance.

use std::cmp::Reverse;
use std::fmt;
use std::path::{Path, PathBuf};

use serde_yaml::Value;

use crate::detect::is_secret_name;
use crate::env_file::is_name;
use crate::needle::is_labelled;
use crate::registry::{Registry, Variable};

const OPENING: &str = "${secret.";

/// Says where a secret comes from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The name of its variable.
    pub name: String,
    /// Its env file, suite or Compose file.
    pub file: Option<PathBuf>,
}

impl Reference {
    /// Parses the reference with which `text` begins, and returns the rest too.
    fn parse(text: &str) -> Option<(Reference, &str)> {
        let (inner, rest) = text.strip_prefix(OPENING)?.split_once('}')?;
        let (name, file) = inner.split_once('@').map_or((inner, None), |it| (it.0, Some(it.1)));
        let reference = Reference { name: name.to_owned(), file: file.map(PathBuf::from) };
        is_name(name).then_some((reference, rest))
    }

    /// Returns the value, and registers it as a secret. A relative file is in `directory`.
    ///
    /// An empty value counts as missing, because that is what a CI job gets for a secret that it may not read.
    pub fn resolve(&self, directory: &Path) -> Option<String> {
        Registry::update(|registry| {
            let file = self.file.as_ref().map(|it| directory.join(it));
            let file = file
                .and_then(|it| registry.add_yaml_file(&it).or_else(|| registry.add_env_file(&it)));
            let default_file = std::path::absolute(directory.join(".env")).ok();
            let sources = [file, None, default_file, registry.callers_file.clone()];
            let index = sources.iter().find_map(|file| {
                let index = registry.definition(&self.name, file.as_deref())?;
                (!registry.variables[index].value.is_empty()).then_some(index)
            })?;
            registry.mark_secret(index);
            Some(registry.variables[index].value.clone())
        })
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name)?;
        self.file.iter().try_for_each(|it| write!(f, " (from {})", it.display()))
    }
}

/// Returns the different references in `text`.
pub fn references(text: &str) -> Vec<Reference> {
    let parsed = text.match_indices(OPENING).filter_map(|(at, _)| Reference::parse(&text[at..]));
    let mut references: Vec<_> = parsed.map(|(reference, _)| reference).collect();
    references.sort();
    references.dedup();
    references
}

/// Replaces references with their values. Those of missing secrets stay.
pub fn resolve_references(document: &mut Value) {
    visit_strings("", document, &|_, text| {
        replace(text, |at| {
            let (reference, rest) = Reference::parse(&text[at..])?;
            Some((reference.resolve(Path::new("."))?, text.len() - rest.len()))
        })
    });
}

/// Replaces the values of secret variables with references.
pub fn insert_references(document: &mut Value) {
    let registry = Registry::current();
    let mut secrets = Vec::new();
    for (index, it) in registry.variables.iter().enumerate().filter(|(_, it)| it.is_secret) {
        if is_name(&it.name) && registry.definition(&it.name, it.file.as_deref()) == Some(index) {
            secrets.push(it);
        }
    }
    visit_strings("", document, &|label, text| {
        replace(text, |at| {
            if let Some((_, rest)) = Reference::parse(&text[at..]) {
                let end = text.len() - rest.len();
                return Some((text[at..end].to_owned(), end));
            }
            let candidates = secrets.iter().filter(|it| registry.occurs_at(it, label, text, at));
            let best = candidates
                .min_by_key(|it| (Reverse(it.value.len()), it.name != label, it.file.is_none()))?;
            Some((best.reference(), at + best.value.len()))
        })
    });
}

/// Returns `text` with references in place of secrets. `label` is its key or its variable.
pub fn with_references(label: &str, text: &str) -> String {
    let mut document = Value::Mapping([(label.into(), text.into())].into_iter().collect());
    insert_references(&mut document);
    document[label].as_str().unwrap_or(text).to_owned()
}

impl Registry {
    /// Returns the index of the last definition of a variable, which is the one that counts.
    fn definition(&self, name: &str, file: Option<&Path>) -> Option<usize> {
        self.variables.iter().rposition(|it| it.name == name && it.file.as_deref() == file)
    }

    fn occurs_at(&self, secret: &Variable, label: &str, text: &str, at: usize) -> bool {
        let Variable { name, value, .. } = secret;
        text[at..].starts_with(value)
            && (!self.is_trivial(value)
                || text == value && is_secret_name(label) && label != "key"
                || is_labelled(text.as_bytes(), &(at..at + value.len()), name))
    }
}

impl Variable {
    /// A file below the working directory gets a relative path, so that the plan replays in another checkout.
    fn reference(&self) -> String {
        let here = std::env::current_dir().unwrap_or_default();
        let file = self.file.as_deref().map(|it| it.strip_prefix(&here).unwrap_or(it));
        let file = file.map_or_default(|it| format!("@{}", it.display()));
        format!("{OPENING}{}{file}}}", self.name)
    }
}

/// Rewrites each string. Its label is its key, or in a list the option before it.
fn visit_strings(label: &str, value: &mut Value, rewrite: &dyn Fn(&str, &str) -> String) {
    match value {
        Value::String(text) => *text = rewrite(label, text),
        Value::Sequence(items) => {
            let mut option = String::new();
            for item in items {
                visit_strings(&option, item, rewrite);
                option = item.as_str().filter(|it| it.starts_with('-')).unwrap_or_default().into();
            }
        }
        Value::Mapping(entries) => {
            for (key, value) in entries {
                visit_strings(key.as_str().unwrap_or_default(), value, rewrite);
            }
        }
        Value::Tagged(tagged) => visit_strings(label, &mut tagged.value, rewrite),
        _ => {}
    }
}

/// Copies `text`. For an offset, `replacement` can return other text and the offset at which to go on.
fn replace(text: &str, replacement: impl Fn(usize) -> Option<(String, usize)>) -> String {
    let mut result = String::new();
    let mut at = 0;
    while let Some(letter) = text[at..].chars().next() {
        if let Some((other, end)) = replacement(at) {
            result += &other;
            at = end;
        } else {
            result.push(letter);
            at += letter.len_utf8();
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_hide_secrets_and_resolve_to_the_same_document() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}A_PASS=mariadb\nSHOP='made:up\"4f9c27'\nLEVEL=debug")
            .unwrap();
        crate::add_env_file(file.path());
        let expected = "{ image: mariadb, LEVEL: debug, ROOT_PASSWORD: '${secret.A_PASS@F}', \
            command: [mariadb, --password, '${secret.A_PASS@F}', '-k${secret.SHOP@F}'], \
            url: 'mariadb://mariadb:${secret.A_PASS@F}@db', other: '${secret.NOT_SET} ${secret:0}' }";
        let original = expected
            .replace("${secret.A_PASS@F}", "mariadb")
            .replace("${secret.SHOP@F}", "made:up\"4f9c27");
        let parse = |text: &str| serde_yaml::from_str::<Value>(text).unwrap();
        let mut document = parse(&original);
        insert_references(&mut document);
        assert_eq!(
            document,
            parse(&expected.replace("@F", &format!("@{}", file.path().display())))
        );
        resolve_references(&mut document);
        assert_eq!(document, parse(&original));
    }
}
