//! Extracts the message and position from an error of the YAML parser. Fault options are parsed through a trait object
//! that passes errors on as text, so the parser adds a path and position at each level. Only the innermost are kept.

/// Returns the message with its path but without a position, and the line and column if it has them.
pub(crate) fn message_and_position(error: &serde_yaml::Error) -> (String, Option<(usize, usize)>) {
    let text = error.to_string();
    let Some((mut message, mut position)) = split_position(&text) else {
        return (text.clone(), error.location().map(|at| (at.line(), at.column())));
    };
    // The path of every inner value begins with that of the outermost one.
    let separator = format!(": {}", message.split(": ").next().unwrap_or_default());
    while let Some((head, inner)) = split_position(message) {
        (message, position) = (head.find(&separator).map_or(head, |at| &head[at + 2..]), inner);
    }
    (message.to_owned(), Some(position))
}

/// Splits off the line and the column with which `message` ends.
fn split_position(message: &str) -> Option<(&str, (usize, usize))> {
    let (head, position) = message.rsplit_once(" at line ")?;
    let (line, column) = position.split_once(" column ")?;
    Some((head, (line.parse().ok()?, column.parse().ok()?)))
}
