//! Parses env files as Compose does: quotes, escapes, comments and interpolation.

use std::fs::File;
use std::io::Read;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;
/// Linux refuses a longer variable.
const VALUE_BYTES_MAX: usize = 128 << 10;

/// Returns the value of a variable.
type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the text of a regular file. Password managers offer `.env` as a pipe, which would block.
pub(crate) fn read(path: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    let file = path.is_file().then(|| File::open(path))?.ok()?;
    decoding::decode(file).take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the names and values in `text`. Other lines are skipped.
pub(crate) fn parse(mut text: &str, outer: Lookup<'_>) -> Vec<(String, String)> {
    let mut variables: Vec<(String, String)> = Vec::new();
    while let Some(line) = text.split_inclusive('\n').next() {
        let head = line.split_once(['=', ':']).map_or("", |(head, _)| head);
        let name = head.trim().trim_start_matches("export ").trim_start_matches("export\t").trim();
        if !is_name(name) {
            text = &text[line.len()..];
            continue;
        }
        let earlier = |name: &str| variables.iter().rfind(|it| it.0 == name).map(|it| it.1.clone());
        text = text[head.len() + 1..].trim_start_matches([' ', '\t']);
        let value = take_value(&mut text, &|name| outer(name).or_else(|| earlier(name)));
        variables.push((name.to_owned(), value));
    }
    variables
}

pub(crate) fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|it| it.is_alphanumeric() || "_.-".contains(it))
}

fn take_value(text: &mut &str, lookup: Lookup<'_>) -> String {
    let mut letters = text.chars();
    let Some(quote @ ('"' | '\'')) = letters.next() else {
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        *text = rest;
        return interpolate(line.split(" #").next().unwrap_or(line).trim_end(), lookup);
    };
    let mut value = String::new();
    while let Some(letter) = letters.next().filter(|it| *it != quote) {
        if letter != '\\' {
            value.push(letter);
            continue;
        }
        match (quote, letters.next().unwrap_or(quote)) {
            (_, escaped) if escaped == quote => value.push(quote),
            ('"', 'n') => value.push('\n'),
            ('"', 'r') => value.push('\r'),
            ('"', 't') => value.push('\t'),
            ('"', '\\') => value.push('\\'),
            ('"', '$') => value.push_str("$$"),
            (_, other) => value.extend(['\\', other]),
        }
    }
    *text = letters.as_str();
    if quote == '"' { interpolate(&value, lookup) } else { value }
}

/// Expands `$NAME`, `${NAME}`, `${NAME:-default}` and `$$`.
pub(crate) fn interpolate(mut text: &str, lookup: Lookup<'_>) -> String {
    let mut expanded = String::new();
    while let Some((before, rest)) = text.split_once('$')
        && expanded.len() < VALUE_BYTES_MAX
    {
        expanded += before;
        let braced = rest.strip_prefix('{').and_then(|it| it.split_once('}'));
        let (expression, after) = braced.unwrap_or_else(|| split_name(rest));
        if expression.is_empty() || expression.starts_with(char::is_numeric) {
            expanded.push('$');
            text = rest.strip_prefix('$').unwrap_or(rest);
            continue;
        }
        let (name, operator) = split_name(expression);
        let value = lookup(name).filter(|it| !it.is_empty() || !operator.starts_with(':'));
        let default = operator.trim_start_matches(':').strip_prefix('-');
        expanded += value.as_deref().or(default).unwrap_or_default();
        text = after;
    }
    expanded + text
}

fn split_name(text: &str) -> (&str, &str) {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    text.split_at(end.unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_env_file_has_quotes_comments_and_interpolation() {
        let text = "# X=1\r\nexport A = a#1 # note\r\nB='$A \\n'\nC=\"${A}\\\"\n\\$\" # Y=2\n\
                    INHERITED\nD: ${NONE:-d}$$$OUTER$1\nE=";
        let parsed = super::parse(text, &|name| (name == "OUTER").then(|| "o".to_owned()));
        let parsed: Vec<_> = parsed.iter().map(|(name, it)| format!("{name}={it}")).collect();
        assert_eq!(parsed, ["A=a#1", "B=$A \\n", "C=a#1\"\n$", "D=d$o$1", "E="]);
    }
}
