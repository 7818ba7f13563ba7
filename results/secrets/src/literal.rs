//! Finds the secrets that stand in a suite, a Compose file or a command line, and gives each a name.
//!
//! Such a text has far more settings than an environment, so trivial values, paths and templates do not count.

use std::path::Path;

use regex_lite::Regex;
use serde_yaml::Value;

use crate::detect::{is_secret_name, is_trivial, looks_random, secret_parts};

/// A longer text is searched line by line, and a longer line not at all.
const TEXT_BYTES_MAX: usize = 16 << 10;
/// Keys and options whose values are prose, or name a key of the database.
const PLAIN_KEYS: [&str; 4] = ["about", "reason", "message", "key"];
const FILE_EXTENSIONS: [&str; 9] =
    ["pem", "key", "crt", "json", "txt", "p12", "jks", "env", "conf"];

/// A secret, and a name for it that a shell can export.
#[derive(Debug, PartialEq)]
pub(crate) struct Literal {
    pub(crate) name: String,
    pub(crate) value: String,
}

/// Returns the secrets of `document`, in its order.
pub(crate) fn in_document(document: &Value) -> Vec<Literal> {
    let mut found = Vec::new();
    visit("", document, &mut found);
    found
}

/// Returns the secrets of a text that is not valid YAML. Its scalars are read as one list, so that an option or a key
/// still labels the value after it.
pub(crate) fn in_malformed_yaml(text: &str) -> Vec<Literal> {
    let scalar =
        Regex::new(r#""[^"\n]*"|'[^'\n]*'|[^"',\[\]{}\n]+"#).expect("it is a valid pattern");
    let (mut found, mut label) = (Vec::new(), "");
    visit("", &text.into(), &mut found);
    for scalar in scalar.find_iter(text) {
        let word = scalar.as_str().trim_start();
        let word = word.strip_prefix("- ").unwrap_or(word).trim().trim_matches(['"', '\'']);
        if !word.is_empty() && word != ":" {
            visit(label, &word.split(" #").next().unwrap_or(word).into(), &mut found);
            label = word.rsplit(' ').next().unwrap_or(word).trim_end_matches(':');
        }
    }
    found
}

/// Returns the secrets of a command line. The value of `--set NAME=VALUE` counts like that of a variable.
pub(crate) fn in_arguments(words: &[String]) -> Vec<Literal> {
    let mut found = Vec::new();
    for (option, word) in [String::new()].iter().chain(words).zip(words) {
        let assignment = word.strip_prefix("--set=").or((option == "--set").then_some(word));
        if let Some((name, value)) = assignment.and_then(|it| it.split_once('=')) {
            let parts = outermost(secret_parts(name, value)).into_iter();
            // The user has named it, so even a trivial one counts.
            let parts = parts.filter(|it| !it.contains("${") && !is_path(it));
            let parts = parts.filter(|it| !is_trivial(it) || crate::mentions_secret(name));
            found.extend(parts.map(|it| Literal::new(name, value, it)));
        }
    }
    visit("", &words.iter().map(|it| Value::from(&**it)).collect(), &mut found);
    found
}

impl Literal {
    /// A `part` of the value of `label` needs another name, or a variable with the whole value would replace it.
    fn new(label: &str, whole: &str, part: &str) -> Literal {
        let label =
            label.trim_start_matches('-').replace(|it: char| !it.is_ascii_alphanumeric(), "_");
        let name = if !label.starts_with(|it: char| it.is_ascii_alphabetic()) {
            "SECRET".to_owned()
        } else if whole.trim() == part {
            label
        } else {
            label.to_ascii_uppercase() + "_SECRET"
        };
        Literal { name, value: part.to_owned() }
    }
}

/// The label of a value is its key, or in a list the option before it.
fn visit(label: &str, value: &Value, found: &mut Vec<Literal>) {
    match value {
        _ if PLAIN_KEYS.contains(&label.trim_start_matches('-')) => {}
        Value::String(text) if text.len() <= TEXT_BYTES_MAX => search(label, text, found),
        Value::String(text) => {
            let lines = text.lines().filter(|it| it.len() <= TEXT_BYTES_MAX / 16);
            lines.for_each(|it| search("", it, found));
        }
        Value::Number(number) => search(label, &number.to_string(), found),
        Value::Sequence(items) => {
            let mut option = "";
            for item in items {
                visit(option, item, found);
                option =
                    item.as_str().filter(|it| is_option(it) || is_keyword(it)).unwrap_or_default();
            }
        }
        Value::Mapping(entries) => {
            for (key, value) in entries {
                visit(key.as_str().unwrap_or_default(), value, found);
            }
        }
        Value::Tagged(tagged) => visit(label, &tagged.value, found),
        Value::Null | Value::Bool(_) => {}
    }
}

fn search(label: &str, text: &str, found: &mut Vec<Literal>) {
    let mut add = |label: &str, text: &str, parts: Vec<&str>| {
        let parts =
            parts.into_iter().filter(|it| is_literal(it) && !names_cluster(label, text, it));
        found
            .extend(outermost(parts.collect()).into_iter().map(|it| Literal::new(label, text, it)));
    };
    for (name, value) in text.lines().flat_map(settings) {
        add(name, value, secret_parts(name, value));
    }
    add(label, text, secret_parts(label, text));
}

fn is_option(word: &str) -> bool {
    word.starts_with('-') && word.len() > 2 && word.bytes().all(|it| !b"= ".contains(&it))
}

/// Whether `word` precedes a secret wherever it stands, as in `CREATE USER app PASSWORD 'X'` or `<password>X`.
fn is_keyword(word: &str) -> bool {
    ["password", "requirepass", "masterauth", "bearer"]
        .iter()
        .any(|it| word.eq_ignore_ascii_case(it))
}

/// Returns the settings of one line of a script or a configuration file: `--password X`, `password = "X"`,
/// `requirepass X` and `PASSWORD=X`.
fn settings(line: &str) -> Vec<(&str, &str)> {
    let line = line.split_once(" #").map_or(line, |(code, _)| code);
    let is_separator = |it: char| it.is_whitespace() || line.contains("</") && "<>".contains(it);
    let words: Vec<_> = line.split(is_separator).filter(|it| !it.is_empty()).collect();
    // A keyword in a sentence is followed by a plain word.
    let options = words.array_windows().filter(|[option, value]| {
        is_option(option) || is_keyword(option) && !value.chars().all(char::is_alphabetic)
    });
    let mut settings: Vec<_> = options.map(|[option, value]| (*option, *value)).collect();
    match words[..] {
        [name, "=", value] | [name, value] => settings.push((name.trim_matches(['"', ':']), value)),
        [word] => settings.extend(word.split_once('=')),
        _ => {}
    }
    settings.retain(|(name, _)| {
        let is_word = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-.".contains(&it));
        is_word && is_secret_name(name) && !["key", "auth"].contains(&name.trim_start_matches('-'))
    });
    for (_, value) in &mut settings {
        let bare = value.trim_end_matches([',', ';']);
        let quoted = ['"', '\''].into_iter().find_map(|it| bare.strip_prefix(it)?.strip_suffix(it));
        *value = quoted.unwrap_or(value);
    }
    settings
}

/// Whether `value` is neither trivial nor stands for something else.
fn is_literal(value: &str) -> bool {
    // A hash such as `$2b$…` is no variable.
    let is_variable = value.strip_prefix('$').is_some_and(|it| !it.starts_with(char::is_numeric));
    let is_computed = is_variable
        || value.starts_with(['`', '"', '\''])
        || ["{{", "{%", "${", "$("].iter().any(|it| value.contains(it));
    !is_computed && !value.starts_with("--") && !is_trivial(value) && !is_path(value)
}

fn is_path(value: &str) -> bool {
    let extension = Path::new(value).extension().unwrap_or_default();
    FILE_EXTENSIONS.iter().any(|it| extension == *it)
        || value.starts_with("./")
        || value.starts_with('/') && !looks_random(value)
}

/// Whether `part` is the `initial-cluster-token` of etcd, which only names a cluster.
fn names_cluster(label: &str, text: &str, part: &str) -> bool {
    let before =
        text.split(part).next().unwrap_or_default().trim_end_matches(['=', ':', ' ', '"', '\'']);
    [label, before]
        .iter()
        .any(|it| it.to_ascii_lowercase().replace('_', "-").ends_with("cluster-token"))
}

/// Removes the parts that lie within others.
fn outermost(parts: Vec<&str>) -> Vec<&str> {
    let mut kept: Vec<&str> = Vec::new();
    for part in parts {
        if !kept.iter().any(|it| it.contains(part)) {
            kept.push(part);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first(document: &str) -> Option<(String, String)> {
        let found = in_document(&serde_yaml::from_str(document).unwrap());
        assert!(found.iter().all(|it| it.value == found[0].value), "{found:?}");
        found.into_iter().next().map(|it| (it.name, it.value))
    }

    #[test]
    fn a_secret_is_found_wherever_a_suite_can_name_it() {
        for (document, name) in [
            ("environment: { DB_PASSWORD: made-up-1 }", "DB_PASSWORD"),
            ("environment: [DB_PASSWORD=made-up-1]", "DB_PASSWORD"),
            ("login: { user: shop-owner, password: made-up-1 }", "password"),
            ("DATABASE_URL: 'postgres://app:made-up-1@{{ip}}/shop'", "DATABASE_URL_SECRET"),
            ("start: [server, --api-token, made-up-1]", "api_token"),
            ("start: [server, --password=made-up-1]", "password"),
            ("start: [server, -password, made-up-1]", "password"),
            ("setup: [redis-cli, config, set, requirepass, made-up-1]", "requirepass"),
            (r#"setup: "CREATE USER app PASSWORD 'made-up-1'""#, "PASSWORD"),
            ("a.xml: <user><password>made-up-1</password></user>", "password"),
            ("a.conf: 'secret made-up-1 # rotated yearly'", "secret"),
            ("header: 'Authorization: Bearer made-up-1'", "Bearer"),
            (
                "start: [sh, -c, 'exec server --requirepass made-up-1 --port {{port}}']",
                "requirepass",
            ),
            (r#"a.conf: "port {{port}}\nrequirepass made-up-1""#, "requirepass"),
            (r#"a.toml: "port = 1\nrpc_secret = \"made-up-1\"""#, "rpc_secret"),
        ] {
            assert_eq!(first(document), Some((name.into(), "made-up-1".into())), "{document}");
        }
    }

    #[test]
    fn a_secret_is_found_in_a_file_with_a_syntax_error() {
        for (text, secret) in [
            ("start: [server, --api-token, made-up-1}", "made-up-1"),
            ("start: [server --api-token, made-up-1 # rotated", "made-up-1"),
            (r#"start: ["server" "--api-token" "made-up-1"]"#, "made-up-1"),
            ("start: [server, --password, 'made, up 1']]", "made, up 1"),
            ("start: ['server, --api-token, made-up-1]", "made-up-1"),
            ("start:\n  - --api-token\n\t- made-up-1", "made-up-1"),
            (r#"{ "password": "made up 1" ]"#, "made up 1"),
        ] {
            assert!(serde_yaml::from_str::<Value>(text).is_err(), "{text}");
            assert!(in_malformed_yaml(text).iter().any(|it| it.value == secret), "{text}");
        }
        assert_eq!(in_malformed_yaml("register: { ops-per-key: 50, keyspace: long-lived-1 ]"), []);
    }

    #[test]
    fn settings_paths_and_templates_are_no_secrets() {
        for document in [
            "POSTGRES_PASSWORD: postgres",
            "fail-on-log: [password authentication failed]",
            "DB_PASSWORD: '{{password}}'",
            "DB_PASSWORD: ${secret.DB_PASSWORD}",
            "start: [server, --tls-key, certs/server.pem, --ssl-key=/etc/tls/server]",
            "start: [psql, --no-password, --dbname]",
            "start: [sh, -c, 'token=$(cat file); server --password \"$DB_PASSWORD\"']",
            "start: [etcd, --initial-cluster-token=etcd-cluster-1]",
            "ETCD_INITIAL_CLUSTER_TOKEN: etcd-cluster-1",
            "known-failures: [{ key: 'register:17', reason: 'bad token: lease-1234' }]",
        ] {
            assert_eq!(first(document), None, "{document}");
        }
    }

    #[test]
    fn a_variable_of_the_command_line_is_secret_as_a_whole() {
        let values = |line: &str| {
            let words: Vec<_> = line.split('|').map(str::to_owned).collect();
            in_arguments(&words).into_iter().next().map(|it| format!("{}={}", it.name, it.value))
        };
        assert_eq!(values("run|--set|password=a b,c;d").unwrap(), "password=a b,c;d");
        assert_eq!(values("run|--set=password=abc").unwrap(), "password=abc");
        assert_eq!(values("up|--|test|--token|made-up-1").unwrap(), "token=made-up-1");
        assert_eq!(
            values("run|--set|password=${secret.A}|--set|hot_key=abc|--set|fsync=made-up-1"),
            None
        );
    }

    #[test]
    fn a_key_of_the_database_is_no_secret() {
        let count =
            |option: &str| in_arguments(&[option.to_owned(), "cart:made-up".to_owned()]).len();
        assert_eq!((count("--key"), count("--api-key")), (0, 1));
    }
}
