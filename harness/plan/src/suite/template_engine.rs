//! Configures `minijinja` for the templates in suites and targets, with limits on run time and output size. The engine
//! prints Booleans as Python does (`True`), so this module converts them to YAML's `true` and `false`.

use std::borrow::Cow;
use std::io;

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::ValueKind;
use minijinja::{
    Environment, Error, ErrorKind, Template, UndefinedBehavior, Value, escape_formatter,
};

/// How many instructions one template may execute. Using them all takes about a tenth of a second.
const FUEL: u64 = 2_000_000;
const OUTPUT_BYTES_MAX: usize = 16 << 20;
/// The most names, operators and brackets in one tag, and the most `elif` tags in one template. The engine recurses
/// once for each of them, so far more would overflow the stack.
const TAG_TOKENS_MAX: usize = 500;
const ELIFS_MAX: usize = 200;

/// Returns an engine that refuses undefined names, and has the filter `quote`.
pub fn environment() -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    let syntax = SyntaxConfig::builder().keep_trailing_newline(true).build();
    environment.set_syntax(syntax.expect("the default delimiters are valid"));
    environment.set_fuel(Some(FUEL));
    environment.add_filter("quote", quote);
    environment
        .set_formatter(|out, state, value| escape_formatter(out, state, &lowercase_boolean(value)));
    environment
}

/// Parses the template `text`. *Errors*: it has a syntax error, or a tag or a chain of `elif` tags is too long.
pub(crate) fn compile<'a>(
    environment: &'a Environment<'a>,
    text: &'a str,
) -> Result<Template<'a, 'a>, Error> {
    let (mut tag_tokens, mut elifs) = (0, 0);
    for (token, _) in tokenize(text, false, SyntaxConfig::default()).map_while(Result::ok) {
        elifs += usize::from(matches!(token, Token::Ident("elif")));
        match token {
            Token::VariableStart | Token::BlockStart | Token::TemplateData(_) => tag_tokens = 0,
            Token::VariableEnd
            | Token::BlockEnd
            | Token::Comma
            | Token::Str(_)
            | Token::String(_)
            | Token::Int(_) => {}
            _ => tag_tokens += 1,
        }
        if tag_tokens > TAG_TOKENS_MAX || elifs > ELIFS_MAX {
            let limits = format!(
                "a tag may have {TAG_TOKENS_MAX} names, operators and brackets, and a template {ELIFS_MAX} `elif` tags"
            );
            return Err(Error::new(ErrorKind::SyntaxError, limits).with_source(TooLong));
        }
    }
    environment.template_from_str(text)
}

pub(crate) fn render(
    template: &Template<'_, '_>,
    values: impl Into<Value>,
) -> Result<String, Error> {
    let (mut output, values) = (LimitedBuffer(Vec::new()), values.into());
    template.render_captured_to(values.clone(), &mut output).map_err(|error| {
        if error.kind() != ErrorKind::WriteFailure {
            return error;
        }
        let limit = OUTPUT_BYTES_MAX >> 20;
        Error::new(ErrorKind::WriteFailure, format!("the result exceeds the limit of {limit} MiB"))
    })?;
    let mut text = String::from_utf8_lossy(&output.0).into_owned();
    // The formatter lowercases Booleans, but the operator `~` and filters such as `join` bypass it. A `True` or `False`
    // in the output must be such a Boolean, unless the template or its values contain or could capitalize the word.
    let source = template.source();
    let changes_case = ["title", "capitalize"].iter().any(|filter| source.contains(filter));
    for word in ["True", "False"] {
        let may_be_literal = || changes_case || source.contains(word) || has_word(&values, word);
        if text.contains(word) && !may_be_literal() {
            text = text.replace(word, &word.to_lowercase());
        }
    }
    Ok(text)
}

fn lowercase_boolean(value: &Value) -> Value {
    if value.kind() == ValueKind::Bool { value.is_true().to_string().into() } else { value.clone() }
}

/// Whether a string in `values` contains `word`. Boolean values never match, because JSON spells them in lower case.
fn has_word(values: &Value, word: &str) -> bool {
    serde_json::to_string(values).ok().is_none_or(|json| json.contains(word))
}

/// Whether `error` means that a limit on the size, the instructions or the output was exceeded.
pub(crate) fn is_limit_exceeded(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::OutOfFuel | ErrorKind::WriteFailure)
        || std::error::Error::source(error).is_some_and(<dyn std::error::Error>::is::<TooLong>)
}

/// Quotes `text` as a single shell argument.
#[expect(clippy::needless_pass_by_value, reason = "the engine converts numbers only for this type")]
fn quote(text: Cow<'_, str>) -> Result<String, Error> {
    let quoted = shlex::try_quote(&text).map(String::from);
    quoted.map_err(|why| Error::new(ErrorKind::InvalidOperation, why.to_string()))
}

/// Marks the syntax error of a template that exceeds a limit of [`compile`].
#[derive(Debug, thiserror::Error)]
#[error("the template is too long")]
struct TooLong;

struct LimitedBuffer(Vec<u8>);

impl io::Write for LimitedBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > OUTPUT_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_is_rendered_up_to_its_limit_and_refused_beyond_it() {
        let chains = [
            ("{{ 1", " + 1", " }}", TAG_TOKENS_MAX),
            ("{{ '}}'", " ~ ''", " }}", TAG_TOKENS_MAX),
            ("{{ 1", "|abs", " }}", TAG_TOKENS_MAX / 2),
            ("{{ ", "not ", "1 }}", TAG_TOKENS_MAX),
            ("{% if 0 %}", "{% elif 0 %}", "{% endif %}", ELIFS_MAX),
        ];
        for (start, link, end, limit) in chains {
            let rendered = |links: usize| {
                let (engine, text) = (environment(), [start, &link.repeat(links), end].concat());
                render(&compile(&engine, &text)?, ())
            };
            rendered(limit).unwrap();
            for links in [limit + 1, 100_000] {
                assert!(is_limit_exceeded(&rendered(links).unwrap_err()), "{links} times {link}");
            }
        }
    }

    #[test]
    fn a_boolean_prints_in_lower_case_and_other_text_stays() {
        for (source, name, expected) in [
            ("{{ 1 == 1 }} {{ safe and false }}", "", "true false"),
            (
                "{{ 'a=' ~ safe }} {{ [safe, 1 > 2]|join(',') }} {{ safe|quote }}",
                "",
                "a=true true,false true",
            ),
            ("{{ safe|string }} {{ [not safe] }}", "", "true [false]"),
            ("DEBUG = True {{ safe }}", "", "DEBUG = True true"),
            ("{{ name }} {{ safe }}", "TrueNAS", "TrueNAS true"),
            ("{{ safe|capitalize }} {{ safe }}", "", "True true"),
        ] {
            let environment = environment();
            let template = environment.template_from_str(source).unwrap();
            let text = render(&template, minijinja::context! { safe => true, name });
            assert_eq!(text.unwrap(), expected);
        }
    }
}
