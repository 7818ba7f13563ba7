//! Parses one event of Jepsen in JSON: the same fields as in EDN, without the colons of keywords.

use serde::Deserialize;

use super::form::{parse_exact, with_exact_numbers};
use crate::format::syntax;
use crate::format::syntax::{ConsumerFields, Fields, Form, ParsedEvent};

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
    #[serde(borrow, default, rename = "seek-to-beginning?")]
    seek_to_beginning: Form<'t>,
    #[serde(borrow, default, rename = "rebalance-log")]
    rebalance_log: Form<'t>,
}

/// Parses the object that begins on `line`. An error has its offset in the object, and a message.
pub(in crate::format) fn parse_event(
    text: &[u8],
    line: usize,
) -> Result<ParsedEvent<'_>, (usize, String)> {
    match with_exact_numbers(text) {
        Some(exact) => convert(parse_exact(text, Some(&exact))?, line).map(ParsedEvent::into_owned),
        None => convert(parse_exact(text, None)?, line),
    }
}

fn convert(raw: Raw<'_>, line: usize) -> Result<ParsedEvent<'_>, (usize, String)> {
    let fields = || -> Result<ParsedEvent<'_>, syntax::Fault> {
        let Raw { time, process, client, kind, f, key, value, node, version, error, .. } = raw;
        let is_said = |form: &Form<'_>| *form != Form::Nil;
        let process = if is_said(&process) { process } else { client };
        let fields = Fields {
            time: syntax::time(&time, 0)?,
            process: is_said(&process).then(|| syntax::process(&process, 0)).transpose()?,
            kind: is_said(&kind).then(|| syntax::kind(&kind, 0)).transpose()?,
            f,
            key,
            value,
            node,
            version,
            error,
            is_final: syntax::is_final(&raw.is_final, 0)?,
            consumer: ConsumerFields {
                seek_to_beginning: raw.seek_to_beginning,
                rebalance_log: raw.rebalance_log,
            },
        };
        fields.whole(0)
    };
    // In EDN, names begin with a colon.
    let told =
        |fault: syntax::Fault| fault.message.unwrap_or_default().replace("without :", "without ");
    let event = fields().map_err(|fault| (0, told(fault)))?;
    Ok(ParsedEvent { line, ..event })
}
