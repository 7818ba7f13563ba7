//! Rewrites a plan with the paths of its bundle.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use super::inputs::{Inputs, note};
use crate::RenderError;
use crate::directory::refused;

/// As for a plan that is replayed.
const BYTES_MAX: usize = 64 << 20;

pub(super) fn read_portable(path: &Path, inputs: &mut Inputs) -> Result<String, RenderError> {
    let mut text = String::new();
    File::open(path)
        .and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_string(&mut text))
        .map_err(|error| refused("read", path, error))?;
    portable(path, &text, inputs)
}

/// Adds the plan's files to `inputs`. The result keeps the comment at the top of `text`.
pub(super) fn portable(
    path: &Path,
    text: &str,
    inputs: &mut Inputs,
) -> Result<String, RenderError> {
    let text = text.trim_start_matches('\u{feff}');
    let invalid = |error| refused("read", path, io::Error::other(error));
    let mut plan = yaml::parse_within(text.as_bytes(), BYTES_MAX).map_err(invalid)?;
    // A plan may hold the values of secrets.
    secrets::insert_references(&mut plan);
    inputs.adopt("", &mut plan);
    let portable = serde_yaml::to_string(&plan).map_err(invalid)?;
    for reference in secrets::references(&portable) {
        note(&mut inputs.requirements, format!("the variable {}", reference.name));
    }
    if portable.lines().any(|it| secrets::mentions_secret(it) && secrets::references(it).is_empty())
    {
        inputs.warnings.push(format!("{} may hold a password", path.display()));
    }
    let comment: String =
        text.split_inclusive('\n').take_while(|line| line.starts_with('#')).collect();
    Ok(comment + &portable)
}
