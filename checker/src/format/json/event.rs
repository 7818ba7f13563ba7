//! Parses one event of Jepsen in JSON: the same fields as in EDN, without the colons of keywords.

use serde::Deserialize;

use super::form::with_exact_numbers;
use crate::format::edn::{Fields, Form, Said};
use crate::format::{NOT_UTF8, edn};

/// The fields of an event; unknown ones are ignored.
#[derive(Deserialize)]
struct Raw<'t> {
    #[serde(borrow, default)]
    time: Form<'t>,
    #[serde(borrow, default)]
    process: Form<'t>,
    /// Another name for `process`.
    #[serde(borrow, default)]
    client: Form<'t>,
    #[serde(borrow, default, rename = "type")]
    kind: Form<'t>,
    #[serde(borrow, default)]
    f: Form<'t>,
    #[serde(borrow, default)]
    key: Form<'t>,
    #[serde(borrow, default)]
    value: Form<'t>,
    #[serde(borrow, default)]
    node: Form<'t>,
    #[serde(borrow, default)]
    version: Form<'t>,
    #[serde(borrow, default)]
    error: Form<'t>,
    #[serde(borrow, default, rename = "final?")]
    is_final: Form<'t>,
}

/// Parses the object that begins on `line`. An error has its offset in the object, and a message.
pub(in crate::format) fn said(text: &[u8], line: usize) -> Result<Said<'_>, (usize, String)> {
    let mut raw: Raw<'_> = serde_json::from_slice(text).map_err(|error| mistake(text, &error))?;
    if raw.process.name() != Some("nemesis")
        && let Some(exact) = with_exact_numbers(text)
        && let Ok(exact) = serde_json::from_slice::<Raw<'_>>(&exact)
    {
        (raw.key, raw.value) = (exact.key.into_owned(), exact.value.into_owned());
    }
    let fields = || -> Result<Said<'_>, edn::Fault> {
        let Raw { time, process, client, kind, f, key, value, node, version, error, is_final } =
            raw;
        let is_said = |form: &Form<'_>| *form != Form::Nil;
        let process = if is_said(&process) { process } else { client };
        let fields = Fields {
            time: edn::time(&time, 0)?,
            process: is_said(&process).then(|| edn::process(&process, 0)).transpose()?,
            kind: is_said(&kind).then(|| edn::kind(&kind, 0)).transpose()?,
            f,
            key,
            value,
            node,
            version,
            error,
            is_final: is_final == Form::Bool(true),
        };
        fields.whole(0)
    };
    // In EDN, names begin with a colon.
    let told =
        |fault: edn::Fault| fault.message.unwrap_or_default().replace("without :", "without ");
    let said = fields().map_err(|fault| (0, told(fault)))?;
    Ok(Said { line, ..said })
}

/// Returns the offset in `text` at which the parser stopped, and its message.
pub(super) fn mistake(text: &[u8], error: &serde_json::Error) -> (usize, String) {
    if let Err(wrong) = std::str::from_utf8(text) {
        return (wrong.valid_up_to(), NOT_UTF8.to_owned());
    }
    let lines = text.split_inclusive(|byte| *byte == b'\n').take(error.line().saturating_sub(1));
    let at = lines.map(<[u8]>::len).sum::<usize>() + error.column().saturating_sub(1);
    let said = error.to_string();
    (at, said.split(" at line ").next().unwrap_or_default().to_owned())
}
