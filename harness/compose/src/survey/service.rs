//! The facts about one service from which a first suite is guessed.

use std::path::PathBuf;

use sandbox::image::Image;
use serde_json::Value;

use crate::project::{Mount, stem};
use crate::setting::variable_name;
use crate::{Container, Project, Setting};

/// A mounted directory with more entries is no configuration.
const CONFIG_FILES_MAX: usize = 20;
/// Words in the paths at which servers keep data.
const DATA_WORDS: &str = "data pgdata datalog db state storage store uploads";
const PROXY_WORDS: &str =
    "nginx haproxy traefik caddy envoy proxy gateway lb pgbouncer pgpool proxysql maxscale";

pub(super) struct Service<'a> {
    pub(super) project: &'a Project,
    /// Its first replica.
    pub(super) container: &'a Container,
    /// The TCP ports that it publishes, and then those that it exposes.
    pub(super) ports: Vec<u16>,
    pub(super) is_published: bool,
    /// Whether any service builds its image, whose name then says nothing.
    pub(super) is_built: bool,
    /// The small files that it mounts, by their paths in the container.
    pub(super) files: Vec<PathBuf>,
    /// Its command, variables and those files, in lower case and without comments.
    configuration: String,
}

impl<'a> Service<'a> {
    pub(super) fn all(project: &'a Project, config: &Value) -> Vec<Service<'a>> {
        let replicas = project.containers.chunk_by(|one, other| one.service == other.service);
        replicas
            .map(|it| Service::new(project, &it[0], &config["services"][&it[0].service]))
            .collect()
    }

    fn new(project: &'a Project, container: &'a Container, keys: &Value) -> Service<'a> {
        let items = |key: &str| keys[key].as_array().into_iter().flatten();
        let published = items("ports").filter(|it| it["protocol"] != "udp");
        let mut ports: Vec<u16> =
            published.filter_map(|it| it["target"].as_u64()?.try_into().ok()).collect();
        let is_published = !ports.is_empty();
        ports.extend(
            items("expose")
                .filter_map(|it| it.as_str()?.trim_end_matches("/tcp").parse::<u16>().ok()),
        );
        let mut files = Vec::new();
        for mount in &container.mounts {
            files.push(mount.target.clone());
            let names = directory_entries(project, mount).filter(|it| it.len() <= CONFIG_FILES_MAX);
            files.extend(names.iter().flatten().map(|name| mount.target.join(name)));
        }
        // A mounted project holds the Compose file, which mentions every service.
        files
            .retain(|it| !it.file_name().unwrap_or_default().to_string_lossy().contains("compose"));
        let mut texts = vec![container.arguments().join(" ")];
        texts.extend(container.environment.iter().map(|(name, value)| format!("{name}={value}")));
        texts.extend(files.iter().filter_map(|it| project.mounted_text(container, it)));
        let lines =
            texts.iter().flat_map(|it| it.lines()).filter(|it| !it.trim_start().starts_with('#'));
        let configuration = lines.collect::<Vec<_>>().join("\n").to_lowercase();
        let is_built = project.containers.iter().any(|it| it.built && it.image == container.image);
        Service { project, container, ports, is_published, is_built, files, configuration }
    }

    #[expect(clippy::misnamed_getters, reason = "the container is one replica of the service")]
    pub(super) fn name(&self) -> &'a String {
        &self.container.service
    }

    /// Returns the names of its containers.
    pub(super) fn nodes(&self) -> Vec<String> {
        let replicas = self.project.containers.iter().filter(|it| it.service == *self.name());
        replicas.map(|it| it.name.clone()).collect()
    }

    /// Returns `redis-cluster` for `docker.io/bitnami/redis-cluster:7`, and nothing for a built image.
    pub(super) fn image_name(&self) -> &str {
        let name = self.container.image.rsplit('/').next().filter(|_| !self.is_built);
        name.and_then(|it| it.split([':', '@', '.']).next()).unwrap_or_default()
    }

    /// Whether its name or that of its image has one of `words`.
    pub(super) fn is_called(&self, words: &str) -> bool {
        has_word(self.name(), words) || has_word(self.image_name(), words)
    }

    pub(super) fn is_proxy(&self) -> bool {
        self.is_called(PROXY_WORDS)
    }

    /// Whether their names differ only in a number.
    pub(super) fn is_numbered_like(&self, other: &Service<'_>) -> bool {
        stem(self.name()) == stem(other.name())
    }

    /// Whether its command names one of `programs`.
    pub(super) fn runs(&self, programs: &str) -> bool {
        names_program(&self.container.arguments().join(" "), programs)
    }

    /// Whether its configuration has one of `phrases`, whatever punctuation separates their words.
    pub(super) fn is_configured(&self, phrases: &[&str]) -> bool {
        let words = self.configuration.split(|it: char| !it.is_ascii_alphanumeric());
        let text = format!(" {} ", words.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" "));
        phrases.iter().any(|it| text.contains(&format!(" {it} ")))
    }

    /// Whether its configuration has a host name or the address of `other`.
    pub(super) fn mentions(&self, other: &Service<'_>) -> bool {
        let address = other.container.address.to_string();
        let names = other.container.names.values().flat_map(|it| it.split(' '));
        let names: Vec<&str> = names.chain([address.as_str()]).collect();
        let mut words =
            self.configuration.split(|it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it));
        words.any(|word| names.iter().any(|it| !it.is_empty() && it.eq_ignore_ascii_case(word)))
    }

    pub(super) fn depends_on(&self, other: &Service<'_>) -> bool {
        self.container.depends_on.iter().any(|(name, _)| *name == other.container.name)
    }

    /// Returns the first of `sources` that has a value. Each is a variable, which may have a variant with `_FILE`, or an
    /// option with `--`, which may also be in a variable of flags or in a configuration file.
    pub(super) fn find_setting(&self, sources: &str) -> Option<Setting> {
        let environment = &self.container.environment;
        let blank = Setting { service: self.name().clone(), ..Setting::default() };
        let mut candidates = Vec::new();
        for source in sources.split_whitespace() {
            let Some(directive) = source.strip_prefix("--") else {
                candidates.push(Setting { variable: Some(source.to_owned()), ..blank.clone() });
                let file = environment.get(&format!("{source}_FILE")).map(PathBuf::from);
                candidates.push(Setting { file, ..blank.clone() });
                continue;
            };
            let option = Setting { argument: Some(source.to_owned()), ..blank.clone() };
            candidates.push(option.clone());
            for name in environment.keys() {
                candidates.push(Setting { variable: Some(name.clone()), ..option.clone() });
            }
            for file in self.files.iter().filter(|it| it.extension().is_some_and(|it| it == "conf"))
            {
                if !file.to_string_lossy().contains("sentinel") {
                    candidates.push(Setting {
                        file: Some(file.clone()),
                        argument: Some(directive.to_owned()),
                        ..blank.clone()
                    });
                }
            }
        }
        candidates
            .into_iter()
            .find(|it| it.resolve(self.project).is_ok_and(|value| !value.is_empty()))
    }

    pub(super) fn find_value(&self, sources: &str) -> Option<String> {
        self.find_setting(sources)?.resolve(self.project).ok()
    }

    /// Returns the last value that the server's own command line gives one of the options `names`, with any number of
    /// dashes. In a script, only commands that name one of `programs` count: for others, `-p` means something else.
    pub(super) fn server_option(&self, programs: &str, names: &str) -> Option<String> {
        let arguments = self.container.arguments();
        let is_script = arguments.iter().take(2).any(|it| names_program(it, "sh bash ash dash"));
        let script = arguments.join(" ").replace("\\\n", " ");
        let value = if is_script {
            let commands =
                || script.rsplit([';', '&', '|', '\n']).filter(|it| !it.trim().is_empty());
            let has_program = commands().any(|it| names_program(it, programs));
            let mut own = commands()
                .filter(|it| !has_program || names_program(it, programs))
                .take(if has_program { usize::MAX } else { 1 });
            own.find_map(|it| option_value(it.split([' ', '\t', '"', '\'']), names))
        } else {
            // An argument with spaces is the value of another option.
            option_value(arguments.iter().map(|it| it.split(' ').next().unwrap_or_default()), names)
        }?;
        let expanded = variable_name(value).and_then(|it| self.container.environment.get(it));
        Some(expanded.map_or(value, String::as_str).to_owned())
    }

    pub(super) fn has_restart_policy(&self) -> bool {
        self.container.restart.attempts > 0
    }

    /// Whether the file gives it a volume for data. Mounted source code, configuration and logs do not count.
    pub(super) fn has_volume(&self) -> bool {
        self.container.mounts.iter().filter(|it| !it.read_only).any(|mount| {
            let path = mount.target.to_string_lossy();
            directory_entries(self.project, mount).is_some_and(|it| {
                is_data_path(&path)
                    || it.is_empty() && !has_word(&path, "log logs modules antithesis")
            })
        })
    }

    pub(super) fn has_data_on_tmpfs(&self) -> bool {
        self.container.tmpfs.iter().any(|it| is_data_path(it))
    }

    /// Whether its image is present, and has a `VOLUME`.
    pub(super) fn has_image_volume(&self) -> bool {
        Image::open(&self.container.image).is_ok_and(|it| it.has_volumes())
    }
}

fn option_value<'w>(words: impl Iterator<Item = &'w str>, names: &str) -> Option<&'w str> {
    let words: Vec<&str> = words.flat_map(|it| it.split('=')).filter(|it| !it.is_empty()).collect();
    words.iter().enumerate().rev().find_map(|(index, word)| {
        // As in PostgreSQL's `-cport=5433`.
        let option = word.strip_prefix("-c").filter(|it| names.split(' ').any(|name| name == *it));
        let option = option.unwrap_or(word.trim_start_matches('-'));
        names.split_whitespace().find_map(|name| match option.strip_prefix(name)? {
            "" => words.get(index + 1).copied(),
            // As in `-p5433`.
            rest => (option != *word && rest.parse::<u16>().is_ok()).then_some(rest),
        })
    })
}

fn names_program(command: &str, programs: &str) -> bool {
    let previous = std::iter::once("").chain(command.split_whitespace());
    // After an option other than a shell's, as in `-U postgres`, the name is a value.
    let words = command
        .split_whitespace()
        .zip(previous)
        .filter(|(_, it)| !it.starts_with('-') || matches!(*it, "-c" | "-ec" | "--"));
    let mut names = words.filter_map(|(word, _)| word.rsplit('/').next());
    names.any(|name| programs.split(' ').any(|it| it == name))
}

fn is_data_path(path: &str) -> bool {
    has_word(path, DATA_WORDS) || path.starts_with("/var/lib/") || path.starts_with("/bitnami")
}

/// Returns the visible names with which a mounted directory starts. `None`: it is a file.
fn directory_entries(project: &Project, mount: &Mount) -> Option<Vec<String>> {
    let volume = project.volumes.iter().find(|it| it.name == mount.volume && it.text.is_none())?;
    let source =
        volume.copy_of.as_ref().map(|it| it.iter().chain(&mount.subpath).collect::<PathBuf>());
    let Some(source) = source.filter(|it| it.exists()) else { return Some(Vec::new()) };
    let entries = source.read_dir().ok()?.flatten().map(|it| it.file_name().display().to_string());
    let mut names: Vec<String> = entries.filter(|it| !it.starts_with('.')).collect();
    names.sort();
    Some(names)
}

/// Whether one of the space-separated `words` is a whole run of letters in `text`.
pub(super) fn has_word(text: &str, words: &str) -> bool {
    let mut parts = text.split(|it: char| !it.is_ascii_alphabetic());
    parts.any(|part| words.split_whitespace().any(|it| it.eq_ignore_ascii_case(part)))
}

/// Returns `start`, and then all of `services` to which a chain of edges leads from it.
pub(super) fn reachable<'s, 'a>(
    start: &'s Service<'a>,
    services: &[&'s Service<'a>],
    has_edge: &dyn Fn(&Service<'_>, &Service<'_>) -> bool,
) -> Vec<&'s Service<'a>> {
    let mut found = vec![start];
    let mut visited = 0;
    while let Some(&from) = found.get(visited) {
        for &to in services {
            if found.iter().all(|it| it.name() != to.name()) && has_edge(from, to) {
                found.push(to);
            }
        }
        visited += 1;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_is_found_in_each_of_its_spellings() {
        for line in [
            "-p 5433",
            "-p5433",
            "--port=5433",
            "-c port=5433",
            "-cport=5433",
            "-p 1 -p 5433 -c fsync=off",
        ] {
            assert_eq!(option_value(line.split(' '), "p port"), Some("5433"), "{line}");
        }
    }
}
