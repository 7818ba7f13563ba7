//! Looks up a value that a service is configured with, so that a suite can refer to a password without repeating it.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Container, Project};

/// A larger file is no configuration.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Where a service of the Compose file has a value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ServiceSetting")]
pub struct Setting {
    /// The name of the service.
    pub(crate) service: String,
    /// One of its variables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) variable: Option<String>,
    /// The path of a secret, config or bind-mounted file in its container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) file: Option<PathBuf>,
    /// An option such as `--requirepass`, in that variable or file, or else in its command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) argument: Option<String>,
}

impl Setting {
    /// Returns the value. An error says what the service lacks.
    pub fn resolve(&self, project: &Project) -> Result<String> {
        let service = &self.service;
        let container = project.containers.iter().find(|it| it.service == *service);
        let container = container.with_context(|| format!("there is no service `{service}`"))?;
        let read_variable = |name: &str| {
            let value = container.environment.get(name).cloned();
            value.with_context(|| format!("`{service}` has no variable {name}"))
        };
        let read_file = |path: &Path| {
            let text = project.mounted_text(container, path);
            text.with_context(|| {
                format!("`{service}` mounts no readable file at {}", path.display())
            })
        };
        let text = match (&self.variable, &self.file) {
            (Some(_), Some(_)) => bail!("takes `variable` or `file`, not both"),
            (Some(name), None) => Some(read_variable(name)?),
            (None, Some(path)) => Some(read_file(path)?),
            (None, None) => None,
        };
        let Some(option) = &self.argument else {
            return text.context("needs `variable`, `file` or `argument`");
        };
        let missing = || format!("`{service}` has no argument {option}");
        if let Some(text) = text {
            return value_in_lines(&text, option).with_context(missing);
        }
        let words = container.arguments();
        if let Some(value) = value_of(&words, option) {
            return Ok(value);
        }
        // The command may be a script for `sh -c`, which expands its words.
        let value = words.iter().find_map(|it| value_in_lines(it, option)).with_context(missing)?;
        if let Some(path) = value.strip_prefix("$(cat ").and_then(|it| it.strip_suffix(')')) {
            let path = variable_name(path).map_or_else(|| Ok(path.to_owned()), read_variable)?;
            return read_file(Path::new(&path));
        }
        Ok(variable_name(&value).and_then(|it| read_variable(it).ok()).unwrap_or(value))
    }
}

/// Returns the name in `$NAME`, `${NAME}` or `${NAME:?message}`.
pub(crate) fn variable_name(word: &str) -> Option<&str> {
    word.strip_prefix('$')?.trim_start_matches('{').split([':', '?', '}']).next()
}

/// Returns the last value of `option`, which follows it after `=` or as the next word.
fn value_of(words: &[String], option: &str) -> Option<String> {
    words.iter().enumerate().rev().find_map(|(index, word)| match word.strip_prefix(option)? {
        "" => words[index + 1..].iter().find(|it| *it != "=").cloned(),
        rest => rest.strip_prefix('=').map(str::to_owned),
    })
}

fn value_in_lines(text: &str, option: &str) -> Option<String> {
    text.replace("\\\n", " ").lines().rev().find_map(|line| {
        let mut words = shlex::split(line)?;
        // An unquoted command substitution is one word too.
        while let Some(index) = words.windows(2).position(|it| it[0] == "$(cat") {
            let path = words.remove(index + 1);
            words[index] = format!("$(cat {path}");
        }
        value_of(&words, option)
    })
}

impl Container {
    /// Returns the entrypoint and command that the file gives it.
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.entrypoint.iter().flatten().chain(&self.command).cloned().collect()
    }
}

impl Project {
    /// Returns the initial text of a file that `container` has from a mount, without its last line ends.
    pub(crate) fn mounted_text(&self, container: &Container, path: &Path) -> Option<String> {
        let mounts = container.mounts.iter().filter(|it| path.starts_with(&it.target));
        let mount = mounts.max_by_key(|it| it.target.components().count())?;
        let volume = self.volumes.iter().find(|it| it.name == mount.volume)?;
        let text = if let Some(source) = &volume.copy_of {
            let below = path.strip_prefix(&mount.target).ok()?;
            let file: PathBuf = source.iter().chain(&mount.subpath).chain(below).collect();
            file.metadata().ok().filter(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)?;
            std::fs::read_to_string(file).ok()?
        } else if let Some(name) = &volume.variable {
            secrets::interpolate(&format!("${{{name}}}"))
        } else {
            volume.text.clone()?
        };
        Some(text.trim_end_matches('\n').to_owned())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{Options, import};

    #[test]
    fn an_argument_has_the_value_that_the_server_gets() {
        for (command, expected) in [
            (json!(["--pass", "$KEY"]), "$KEY"),
            (json!(["--pass=a b", "--passive"]), "a b"),
            (json!(["sh", "-c", "serve \\\n --pass 'a b'\n# --pass old"]), "a b"),
            (json!(["sh", "-c", "serve --pass \"${KEY:?}\""]), "from a variable"),
            (json!(["sh", "-c", "serve --pass $(cat /key) --fast"]), "from a file"),
        ] {
            let db = json!({ "command": command, "environment": { "KEY": "from a variable" }, "configs": [{ "source": "key" }] });
            let config = json!({ "services": { "db": db }, "configs": { "key": { "content": "from a file\n" } } });
            let project = import::project(&config, &Options::default()).unwrap();
            let setting = Setting {
                service: "db".into(),
                argument: Some("--pass".into()),
                ..Setting::default()
            };
            assert_eq!(setting.resolve(&project).unwrap(), expected);
        }
    }
}
