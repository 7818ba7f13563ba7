//! Rewrites a plan with the paths of its bundle.

use std::io;
use std::path::Path;

use super::inputs::{Inputs, note};
use crate::RenderError;
use crate::directory::refused;

pub(super) fn read_portable(path: &Path, inputs: &mut Inputs) -> Result<String, RenderError> {
    let text = decoding::read_text(path).map_err(|error| refused("read", path, error))?;
    portable(path, &text, inputs)
}

/// Adds the plan's files to `inputs`. The result keeps the comment at the top of `text`.
pub(super) fn portable(
    path: &Path,
    text: &str,
    inputs: &mut Inputs,
) -> Result<String, RenderError> {
    let invalid = |error| refused("read", path, io::Error::other(error));
    let mut plan =
        yaml::parse_within(text.as_bytes(), decoding::TEXT_BYTES_MAX).map_err(invalid)?;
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
