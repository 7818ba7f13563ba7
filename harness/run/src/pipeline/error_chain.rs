//! Formats an error with its causes.

/// Returns an error with its causes, without causes whose text the errors above already contain.
pub fn without_repeated_causes(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |text, cause| match text.as_str() {
        "" => cause,
        so_far if so_far.contains(&cause) => text,
        _ => format!("{text}: {cause}"),
    })
}
