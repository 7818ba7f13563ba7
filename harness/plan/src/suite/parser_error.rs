//! Extracts the message and position from an error of the YAML parser. Errors in fault options pass through a trait
//! object as text, so each nesting level wraps them again: `a: a.b: MESSAGE at line 3 column 5 at line 2 column 1`.

/// Returns the innermost `PATH: MESSAGE`, and its line and column if they are known.
pub(crate) fn message_and_position(error: &serde_yaml::Error) -> (String, Option<(usize, usize)>) {
    let text = error.to_string();
    let Some((mut message, mut position)) = split_position(&text) else {
        return (text.clone(), error.location().map(|at| (at.line(), at.column())));
    };
    // Every inner path begins with the outermost one (`a` in the example), so `: a` marks where an inner error starts.
    let inner_start = format!(": {}", message.split(": ").next().unwrap_or_default());
    while let Some((head, inner)) = split_position(message) {
        (message, position) = (head.find(&inner_start).map_or(head, |at| &head[at + 2..]), inner);
    }
    (message.to_owned(), Some(position))
}

/// Splits `TEXT at line L column C` into `TEXT` and `(L, C)`.
fn split_position(message: &str) -> Option<(&str, (usize, usize))> {
    let (head, position) = message.rsplit_once(" at line ")?;
    let (line, column) = position.split_once(" column ")?;
    Some((head, (line.parse().ok()?, column.parse().ok()?)))
}
