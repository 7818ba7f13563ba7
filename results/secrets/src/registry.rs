//! The variables and secrets that this process knows.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

use crate::detect::{document_parts, is_generated, is_trivial, secret_parts};
use crate::needle::Needle;
use crate::{env_file, given};

static REGISTRY: LazyLock<RwLock<Arc<Registry>>> = LazyLock::new(|| {
    let callers_file = std::path::absolute(".env").ok();
    let mut registry = Registry { callers_file, ..Registry::default() };
    registry.public_names.extend(std::env::current_dir().map(|it| it.display().to_string()));
    for (name, value) in std::env::vars_os().filter(|(name, _)| name != given::VARIABLE) {
        registry.add_variable(&name.to_string_lossy(), &value.to_string_lossy(), None);
    }
    registry.inherit(&std::env::var(given::VARIABLE).unwrap_or_default());
    RwLock::new(Arc::new(registry))
});

#[derive(Clone, Default)]
pub(crate) struct Registry {
    /// The environment, and then each env file.
    pub(crate) variables: Vec<Variable>,
    /// The `.env` of the directory in which the process started. A replay may enter another.
    pub(crate) callers_file: Option<PathBuf>,
    pub(crate) needles: Vec<Needle>,
    /// For each byte, the indices of the needles whose matches can begin with it.
    by_first_byte: Vec<Vec<usize>>,
    public_names: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) value: String,
    /// The absolute path of its env file or suite. `None`: it is in the environment, or was given.
    pub(crate) file: Option<PathBuf>,
    pub(crate) is_secret: bool,
    /// Whether it stands in a suite or a command line, so that no other process has it.
    pub(crate) is_given: bool,
}

/// An occurrence of a secret.
pub(crate) struct Match<'a> {
    pub(crate) range: Range<usize>,
    pub(crate) name: &'a str,
}

impl Registry {
    pub(crate) fn current() -> Arc<Registry> {
        Arc::clone(&REGISTRY.read().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn update<T>(change: impl FnOnce(&mut Registry) -> T) -> T {
        change(Arc::make_mut(&mut REGISTRY.write().unwrap_or_else(PoisonError::into_inner)))
    }

    pub(crate) fn add_variable(&mut self, name: &str, value: &str, file: Option<PathBuf>) {
        let is_secret =
            !secret_parts(name, value).is_empty() || file.is_some() && is_generated(name, value);
        self.variables.push(Variable {
            name: name.into(),
            value: value.into(),
            file,
            is_secret,
            is_given: false,
        });
        if is_secret {
            self.mark_secret(self.variables.len() - 1);
        }
    }

    pub(crate) fn mark_secret(&mut self, index: usize) {
        self.variables[index].is_secret = true;
        let Variable { name, value, is_given, .. } = self.variables[index].clone();
        let parts = if is_given { Vec::new() } else { secret_parts(&name, &value) };
        self.add_needles(&name, &if parts.is_empty() { document_parts(&value) } else { parts });
    }

    fn add_needles(&mut self, name: &str, values: &[&str]) {
        for value in values {
            // Masking half of an escaped backslash would break a JSON string.
            let value = value.trim_matches('\\');
            let is_new = self.needles.iter().all(|it| it.name != name || it.value != value);
            if is_new && value.trim_matches('*').len() >= 3 {
                let is_trivial = self.is_trivial(value);
                let needle = Needle { name: name.into(), value: value.into(), is_trivial };
                self.by_first_byte.resize(256, Vec::new());
                for byte in needle.first_bytes() {
                    self.by_first_byte[usize::from(byte)].push(self.needles.len());
                }
                self.needles.push(needle);
            }
        }
    }

    /// Returns the path under which the file's variables are registered.
    pub(crate) fn add_env_file(&mut self, path: &Path) -> Option<PathBuf> {
        let path = std::path::absolute(path).ok()?;
        if self.variables.iter().all(|it| it.file.as_ref() != Some(&path)) {
            let text = env_file::read(&path)?;
            for (name, value) in env_file::parse(&text, &|it| self.lookup(it)) {
                self.add_variable(&name, &value, Some(path.clone()));
            }
            self.add_literal_values(&text);
        }
        Some(path)
    }

    /// A server may load an env file itself, with a library that converts line ends and leaves `$` alone.
    fn add_literal_values(&mut self, text: &str) {
        let text = text.replace("\r\n", "\n");
        for (name, value) in env_file::parse(&text.replace('$', "$$"), &|_| None) {
            let mut parts = secret_parts(&name, &value);
            parts.retain(|it| text.contains(*it) && !it.starts_with('$'));
            // Such libraries do expand `${NAME}`.
            if !value.contains("${") {
                self.add_needles(&name, &parts);
            }
        }
    }

    fn lookup(&self, name: &str) -> Option<String> {
        self.variables.iter().find(|it| it.name == name && !it.is_given).map(|it| it.value.clone())
    }

    pub(crate) fn is_trivial(&self, value: &str) -> bool {
        is_trivial(value) || self.public_names.iter().any(|it| it.contains(value))
    }

    /// Returns all occurrences, which may overlap.
    pub(crate) fn matches(&self, text: &[u8]) -> Vec<Match<'_>> {
        let mut matches = Vec::new();
        for (start, byte) in text.iter().enumerate() {
            let Some(candidates) = self.by_first_byte.get(usize::from(*byte)) else { break };
            for needle in candidates.iter().map(|index| &self.needles[*index]) {
                if let Some(range) = needle.match_at(text, start) {
                    matches.push(Match { range, name: &needle.name });
                }
            }
        }
        matches
    }

    fn mask(&self, text: &str) -> String {
        let mut bytes = text.as_bytes().to_vec();
        for found in self.matches(text.as_bytes()) {
            overwrite(&mut bytes[found.range]);
        }
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// Keeps the length and the line ends, because a journal has offsets into logs.
pub(crate) fn overwrite(secret: &mut [u8]) {
    secret.iter_mut().filter(|it| **it != b'\n').for_each(|it| *it = b'*');
}

/// Replaces each known secret in `text` with asterisks.
pub fn mask(text: &str) -> String {
    Registry::current().mask(text)
}

/// Returns the name of a known secret that `text` holds.
pub fn find(text: &str) -> Option<String> {
    Registry::current().matches(text.as_bytes()).first().map(|it| it.name.to_owned())
}

/// Registers the secrets of an env file, if it exists.
pub fn add_env_file(path: &Path) {
    Registry::update(|it| it.add_env_file(path));
}

/// Registers a value that was made during a run, such as a token.
pub fn add_secret(name: &str, value: &str) {
    Registry::update(|it| it.add_needles(name, &document_parts(value)));
}

/// Registers the content of a file as a secret, if it exists.
pub fn add_secret_file(path: &Path) {
    if let Some(text) = env_file::read(path) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        Registry::update(|it| it.add_needles(&name, &document_parts(&text)));
    }
}

/// Registers the variables from which a service gets a secret, such as `X` in `DB_PASSWORD: ${X}`.
pub fn add_service_variable(name: &str, value: &str) {
    let mut parts = secret_parts(name, value);
    parts.extend(is_generated(name, value).then_some(value));
    parts.retain(|it| !is_trivial(it));
    Registry::update(|registry| {
        for index in 0..registry.variables.len() {
            if parts.contains(&registry.variables[index].value.as_str()) {
                registry.mark_secret(index);
            }
        }
    });
}

/// Registers a name that results need, such as a suite's. A secret that is part of it counts as trivial.
pub fn add_public_name(name: &str) {
    Registry::update(|registry| {
        if registry.public_names.iter().all(|it| it != name) {
            registry.public_names.push(name.to_owned());
            registry.needles.iter_mut().for_each(|it| it.is_trivial |= name.contains(&it.value));
        }
    });
}

/// Expands the variables in `text` from the environment and the known env files.
pub fn interpolate(text: &str) -> String {
    env_file::interpolate(text, &|name| Registry::current().lookup(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mask(secret: &str, text: &str) -> String {
        let mut registry = Registry::default();
        registry.add_variable("DB_AUTH", secret, None);
        registry.mask(text)
    }

    #[test]
    fn a_secret_is_masked_in_each_escaped_form() {
        for form in [
            r#"<a"b&c_é 1"#,
            r#"<a\"b&c_\u00e9 1"#,
            r#"\u003ca\\\"b\u0026c_é 1"#,
            "&lt;a&#34;b&amp;c_é 1",
            r#"\<a"b\&c\_é 1"#,
            "%3Ca%22b%26c_%C3%A9+1",
        ] {
            let masked = mask(r#"<a"b&c_é 1"#, &format!("x{form}y"));
            assert_eq!(masked, format!("x{}y", "*".repeat(form.len())));
        }
        assert_eq!(mask(r"made\up-1\", r#""made\\up-1\\""#), r#""**********\\""#);
    }

    #[test]
    fn a_trivial_secret_is_masked_only_as_a_password() {
        for expected in [
            "postgres: password authentication failed for user \"postgres\" in /var/lib/postgresql",
            "postgres://postgres:********@postgres/postgres",
            "DB_USER=postgres DB_AUTH=******** password=postgres2",
            r#"{"password": "********"} --requirepass ********"#,
        ] {
            assert_eq!(mask("postgres", &expected.replace("********", "postgres")), expected);
        }
    }

    #[test]
    fn a_secret_of_several_lines_is_masked_line_by_line() {
        let masked = mask("BEGIN\nmade0up1line2\nEND", "1 BEGIN\n2 made0up1line2\n");
        assert_eq!(masked, "1 BEGIN\n2 *************\n");
    }

    #[test]
    fn a_value_of_an_env_file_is_also_masked_as_a_library_reads_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "export\tA_PASS=made-up-1\r\nB_PASS=ma$de_up2\r\nC_PASS=\"made\r\nup-3\"\r\nD_PASS=$NOT_SET";
        std::fs::write(&file, text).unwrap();
        let mut registry = Registry::default();
        registry.add_env_file(file.path());
        let masked = registry.mask("made-up-1 ma$de_up2 made\nup-3 $NOT_SET");
        assert_eq!(masked, "********* ********* ****\n**** $NOT_SET");
    }

    #[test]
    fn a_secret_that_equals_a_word_of_the_results_leaves_them_intact() {
        for word in ["duration_ms", "not_checked", "transactions", "warm-up", "python3"] {
            assert_eq!(mask(word, word), word);
        }
        assert_eq!(
            mask("exit_code", r#"{"exit_code": "exit_code"}"#),
            r#"{"exit_code": "*********"}"#
        );
    }
}
