//! Decides which variables and files are secrets, from their names and the form of their values.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// A word of a name marks a secret if it ends with one of these.
const SECRET_ENDINGS: &str =
    "SECRET PASSWORD PASSWD PASSPHRASE CREDENTIAL TOKEN APIKEY ACCESSKEY PRIVATEKEY COOKIE";
/// It also does if it equals one of these.
const SECRET_WORDS: &str = "PASS PW SSHPASS REQUIREPASS MASTERAUTH AUTH AUTHORIZATION SECRETS \
    CREDENTIALS PASSWORDS PAT SALT WEBHOOK BEARER";
/// A name that ends with one of these words configures a secret, or identifies something.
const SETTING_WORDS: &str = "FILE PATH DIR SOCK METHOD PLUGIN ENCRYPTION ENABLED TYPE MODE TTL \
    TIMEOUT LENGTH USER USERNAME NAME HOST HOSTNAME PORT ID IMAGE TAG VERSION SHA COMMIT REVISION \
    DIGEST CHARSET COLLATION DOMAIN BUCKET SIZE";
/// A key or token of one of these kinds places or identifies data.
const DATA_WORDS: &str = "ROUTING PARTITION SORT SHARD SHARDING RANGE ROW HOT LEADER ELECTION LOCK CACHE FOREIGN INITIAL";
const SWITCHES: &str = "TRUE FALSE YES NO ON OFF NONE NULL 0 1";
/// How the tokens of GitHub, GitLab, Slack, Stripe and AWS, and JSON web tokens begin.
const TOKEN_PREFIXES: &str = "ghp_ ghs_ gho_ github_pat_ glpat- xoxb- xoxp- sk_live_ AKIA eyJ";
/// Default passwords and words of reports that are too long to count as trivial otherwise.
const COMMON_WORDS: &str = "ADMINISTRATOR DEVELOPMENT ELASTICSEARCH REPLICATION INTERRUPTED \
    LINEARIZABILITY CUT-SHORT TIME-LIMIT FAIL-FAST NOT-STARTED WRONG-USAGE NOT_CHECKED DURATION_MS \
    BEGIN_MS LATENCY_US SERVICE_US FINGERPRINT WORKING_DIRECTORY CONFIGURATION ENVIRONMENT WARM-UP \
    TRANSACTIONS SERIALIZABLE CONVERGENCE ACKNOWLEDGED READ-REPLICA STALE-READS LOST-WRITES PYTHON3";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric())
}

fn is_setting_name(name: &str) -> bool {
    words(name).next_back().is_some_and(|it| is_in(SETTING_WORDS, it))
}

pub(crate) fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let name = name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '_');
    let is_secret_word = |word: &str| {
        is_in(SECRET_WORDS, word) || SECRET_ENDINGS.split(' ').any(|it| word.ends_with(it))
    };
    let is_of_data = matches!(words(name).collect::<Vec<_>>()[..], [.., kind, "KEY" | "TOKEN"] if is_in(DATA_WORDS, kind));
    !is_setting_name(name)
        && !is_of_data
        && (words(name).any(is_secret_word) || name.ends_with("KEY") || name.ends_with("_PWD"))
}

/// Whether a variable is a credential, or has one in its value.
pub fn is_secret_variable(name: &str, value: &str) -> bool {
    !secret_parts(name, value).is_empty()
}

/// Returns the parts of a value that are secret: all of it, or the password of a connection string.
pub(crate) fn secret_parts<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let is_path = value.starts_with('/') && Path::new(value).exists();
    let is_token = value.len() >= 20 && TOKEN_PREFIXES.split(' ').any(|it| value.starts_with(it));
    let is_address = value.split_once("://").is_some_and(|(_, rest)| !rest.contains(['/', '?']));
    let is_named = is_secret_name(name) && !is_path && !is_address && !is_in(SWITCHES, value);
    let mut parts = Vec::new();
    if is_named || is_token || value.contains("PRIVATE KEY") {
        parts.extend(document_parts(value));
    }
    parts.extend(value.split([' ', ',']).filter_map(login_password));
    parts.extend(secret_fields(value));
    parts.retain(|it| !it.is_empty());
    parts
}

/// Splits a secret such as a private key or a file of credentials, of which a log may have only a part.
pub(crate) fn document_parts(text: &str) -> Vec<&str> {
    let text = text.trim();
    let mut parts = vec![text];
    if text.contains(char::is_whitespace) {
        let tokens = text.split(|it: char| it.is_whitespace() || "\"',".contains(it));
        parts.extend(tokens.filter(|it| looks_random(it)));
    }
    parts.extend(secret_fields(text));
    parts
}

/// Returns the password of `user:password@host`, or the token of `scheme://token@host`.
fn login_password(address: &str) -> Option<&str> {
    let (login, host) = address.rsplit_once('@')?;
    let after_scheme = login.split_once("://").map(|(_, it)| it);
    match after_scheme.unwrap_or(login).split_once(':') {
        Some((user, _)) if user.contains('/') || host.starts_with("sha256:") => None,
        Some((_, password)) => Some(password),
        None => after_scheme.filter(|it| !it.contains('/') && !is_trivial(it)),
    }
}

/// Returns the values of fields such as `password=…` and `"token": "…"`.
fn secret_fields(text: &str) -> impl Iterator<Item = &str> {
    let separators = text.match_indices('=').chain(text.match_indices("\":"));
    separators.chain(text.match_indices(": ")).filter_map(|(at, separator)| {
        let name =
            text[..at].rsplit(|it: char| !it.is_alphanumeric() && !"_-".contains(it)).next()?;
        let name = name.trim_start_matches('-');
        let rest = text[at + separator.len()..].trim_start_matches(' ');
        let value = match rest.chars().next()? {
            quote @ ('"' | '\'') => rest[1..].split(quote).next()?,
            _ => rest.split(|it: char| it.is_whitespace() || "&;,\"'".contains(it)).next()?,
        };
        let is_secret = is_secret_name(name) && !is_in("KEY AUTH", name) || is_in("PWD", name);
        (is_secret && !is_in(SWITCHES, value)).then_some(value)
    })
}

/// Whether a variable looks like a generated key, whatever its name. The environment of a CI job has too many
/// checksums for this rule, so it applies only to what the user has configured.
pub(crate) fn is_generated(name: &str, value: &str) -> bool {
    !is_setting_name(name)
        && !value.starts_with(['/', '.', '-'])
        && !value.contains(' ')
        && !value.contains('@')
        && looks_random(value)
}

/// Whether a word of `text` alternates between letters and digits, or between cases, more than names do.
pub(crate) fn looks_random(text: &str) -> bool {
    let changes = |word: &str, class: fn(&u8) -> bool| {
        word.as_bytes().windows(2).filter(|it| class(&it[0]) != class(&it[1])).count()
    };
    let is_random = |word: &str| {
        word.len() >= 6 && changes(word, u8::is_ascii_digit) >= 2
            || changes(word, u8::is_ascii_uppercase) >= 10
    };
    text.len() >= 12 && words(text).any(is_random)
}

/// Whether a value is likely to occur by chance: it is short, a plain word or a small number.
pub(crate) fn is_trivial(value: &str) -> bool {
    let is_word = value.bytes().all(|it| it.is_ascii_uppercase())
        || value.starts_with(char::is_alphabetic)
            && value.bytes().skip(1).all(|it| it.is_ascii_lowercase());
    value.len() < 7
        || value.len() <= 10 && is_word
        || value.len() < 12 && !value.contains(char::is_alphabetic)
        || value.as_bytes()[1..].windows(2).all(|it| it[0] == it[1])
        || is_in(COMMON_WORDS, value)
}

/// Whether a text or a file name has a word such as "password".
pub fn mentions_secret(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    ["secret", "passw", "credential"].iter().any(|part| text.contains(part))
}

/// Whether a file is named like a secret, or holds a private key.
pub fn is_secret_file(path: &Path) -> bool {
    has_private_key(path)
        || mentions_secret(&path.file_name().unwrap_or_default().to_string_lossy())
}

/// Whether a private key in PEM format begins near the start of a file.
pub fn has_private_key(path: &Path) -> bool {
    let mut head = Vec::new();
    // Whatever copies the file reports that it cannot be read.
    let _ =
        File::open(path).and_then(|it| decoding::decode(it).take(16 << 10).read_to_end(&mut head));
    String::from_utf8_lossy(&head).contains("PRIVATE KEY-----")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_recognized_by_its_name() {
        let names = "DB_PASS MYSQL_PWD REDISCLI_AUTH TLS_PASSPHRASE api_token PGPASSWORD API_KEY_2";
        for name in names.split(' ') {
            assert_eq!(secret_parts(name, "made-up"), ["made-up"], "{name}");
        }
    }

    #[test]
    fn only_the_password_of_a_connection_string_is_secret() {
        for value in [
            "postgres://app:made-up@db:5432/shop",
            "redis://:made-up@cache",
            "app:made-up@tcp(db:3306)/shop",
            "https://made-up@example.com/1",
            "host=db password='made-up' user=app",
            "Server=db;Pwd=made-up;",
            r#"{"user":"app","token":"made-up"}"#,
            r#"{"api-key": "made-up"}"#,
        ] {
            assert_eq!(secret_parts("DATABASE", value), ["made-up"], "{value}");
        }
    }

    #[test]
    fn a_setting_is_no_secret() {
        for (name, value) in [
            ("PWD", "/home/me"),
            ("ROUTING_KEY", "orders.created"),
            ("--partition-key", "customer_id"),
            ("COOKIE_DOMAIN", "shop.example.com"),
            ("BYPASS_KEYSPACE", "register"),
            ("ALLOW_EMPTY_PASSWORD", "yes"),
            ("POSTGRES_HOST_AUTH_METHOD", "scram-sha-256"),
            ("DB_PASSWORD_FILE", "/run/secrets/db"),
            ("AUTH_URL", "http://login:8080"),
            ("BASE", "redis:7@sha256:4f9c27e1"),
            ("APP_TAG", "main-4f9c27e1"),
            ("REMOTE", "ssh://git@example.com"),
            ("PEERS", "etcd1=http://etcd1:2380"),
        ] {
            assert!(!is_secret_variable(name, value) && !is_generated(name, value), "{name}");
        }
    }
}
