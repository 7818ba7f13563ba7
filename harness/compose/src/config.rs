//! Has Compose resolve a file: variables, anchors, includes, profiles and short forms. That needs no Docker daemon.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

use crate::Options;

/// Returns the output of `docker compose config --format json`, which stays the same for the life of this process.
pub(crate) fn load(options: &Options) -> Result<Value> {
    static LOADED: Mutex<BTreeMap<String, Value>> = Mutex::new(BTreeMap::new());
    let mut arguments = vec!["--file", &options.file];
    for (flag, values) in [("--file", &options.overrides), ("--profile", &options.profiles)] {
        for value in values {
            arguments.extend([flag, value]);
        }
    }
    let (key, mut loaded) =
        (arguments.join("\0"), LOADED.lock().unwrap_or_else(PoisonError::into_inner));
    if !loaded.contains_key(&key) {
        let saved = read_saved(options.file.as_ref())?.filter(|_| arguments.len() == 2);
        let mut config = saved.map_or_else(|| run(&arguments), Ok)?;
        unescape(&mut config);
        crate::secret_sources::register_env_files(options);
        loaded.insert(key.clone(), config);
    }
    Ok(loaded[&key].clone())
}

/// Returns `None` unless the file is Compose's own output. A handwritten file may be JSON too.
fn read_saved(path: &Path) -> Result<Option<Value>> {
    let bytes = decoding::read(path).context("failed to read it")?;
    let config: Value = serde_json::from_slice(&bytes).unwrap_or_default();
    let is_resolved =
        |service: &Value| service["networks"].is_object() || service["network_mode"].is_string();
    let is_output = config["name"].is_string()
        && config["services"].as_object().is_some_and(|it| it.values().all(is_resolved));
    Ok(is_output.then_some(config))
}

fn run(arguments: &[&str]) -> Result<Value> {
    for program in [&["docker", "compose"][..], &["docker-compose"]] {
        let run = |arguments: &[&str]| {
            Command::new(program[0])
                .args(&program[1..])
                .args(arguments)
                .stdin(Stdio::null())
                .output()
        };
        if !run(&["version", "--short"])
            .is_ok_and(|it| it.status.success() && !it.stdout.starts_with(b"1."))
        {
            continue;
        }
        let output = run(&[arguments, &["config", "--format", "json"]].concat())?;
        let messages = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "`{} config` failed: {}",
            program.join(" "),
            messages.trim()
        );
        let mut warned = Vec::new();
        for line in messages.lines().filter(|it| !it.contains("is obsolete")) {
            let message =
                line.split_once("msg=\"").map_or(line, |(_, text)| text.trim_end_matches('"'));
            if !warned.contains(&message) {
                warned.push(message);
                let _ =
                    writeln!(io::stderr(), "warning: Compose: {}", message.replace("\\\"", "\""));
            }
        }
        return serde_json::from_slice(&output.stdout)
            .context("failed to parse the output of Compose");
    }
    bail!(
        "reading it needs `docker compose` or `docker-compose`, version 2 or later. Install one, or name the saved \
         output of `docker compose config --format json` instead"
    )
}

/// The output is a Compose file again, in which `$$` stands for `$`.
fn unescape(value: &mut Value) {
    match value {
        Value::String(text) => *text = text.replace("$$", "$"),
        Value::Array(items) => items.iter_mut().for_each(unescape),
        Value::Object(fields) => fields.values_mut().for_each(unescape),
        _ => {}
    }
}
