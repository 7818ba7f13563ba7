//! Formats an error with its causes.

/// Joins `error` and its causes with colons, and skips each cause whose text is already part of the message.
pub fn format_error_chain(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |text, cause| match text.as_str() {
        "" => cause,
        so_far if so_far.contains(&cause) => text,
        _ => format!("{text}: {cause}"),
    })
}
