//! The message and position of an error of the YAML parser.
//!
//! The options of a fault are parsed through a trait object, which passes errors on as text. The parser then adds the
//! path and position of each enclosing value, and only the innermost ones are of use.

/// Returns the message with its path but without a position, and the line and column if it has them.
pub(crate) fn split(error: &serde_yaml::Error) -> (String, Option<(usize, usize)>) {
    let text = error.to_string();
    let (mut message, mut position) = (text.as_str(), None);
    while let Some((head, inner)) = split_position(message) {
        (message, position) = (head, Some(inner));
    }
    while let Some((path, rest)) = message.split_once(": ")
        && rest.strip_prefix(path).is_some_and(|it| it.starts_with([':', '.', '[']))
    {
        message = rest;
    }
    let is_nested =
        text.len() > message.len() && split_position(&text).is_some_and(|it| it.0 != message);
    let outermost = error.location().map(|at| (at.line(), at.column()));
    if is_nested {
        return (message.to_owned(), position);
    }
    let message = text.rsplit_once(" at line ").map_or(text.as_str(), |(head, _)| head);
    (message.to_owned(), outermost.or(position))
}

/// Splits off the line and the column with which `message` ends.
fn split_position(message: &str) -> Option<(&str, (usize, usize))> {
    let (head, position) = message.rsplit_once(" at line ")?;
    let (line, column) = position.split_once(" column ")?;
    Some((head, (line.parse().ok()?, column.parse().ok()?)))
}
