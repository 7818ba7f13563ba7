//! The message and position of an error of the YAML parser.
//!
//! The options of a fault are parsed through a trait object, which passes errors on as text. The parser then adds the
//! path and position of each enclosing value, and only the innermost ones are of use.

/// Returns the message with its path but without a position, and the line and column if it has them.
pub(crate) fn split(error: &serde_yaml::Error) -> (String, Option<(usize, usize)>) {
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
