//! The engine for the templates of suites and targets, with limits on its time and its output.

use std::borrow::Cow;
use std::io;

use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Error, ErrorKind, Template, UndefinedBehavior, Value};

/// The instructions that one template may execute, in about a tenth of a second.
const FUEL: u64 = 2_000_000;
const OUTPUT_BYTES_MAX: usize = 16 << 20;

pub(crate) fn environment() -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    let syntax = SyntaxConfig::builder().keep_trailing_newline(true).build();
    environment.set_syntax(syntax.expect("the default delimiters are valid"));
    environment.set_fuel(Some(FUEL));
    environment.add_filter("quote", quote);
    environment
}

pub(crate) fn render(
    template: &Template<'_, '_>,
    values: impl Into<Value>,
) -> Result<String, Error> {
    let mut output = Output(Vec::new());
    template.render_captured_to(values, &mut output).map_err(|error| match error.kind() {
        ErrorKind::WriteFailure => {
            let limit = OUTPUT_BYTES_MAX >> 20;
            Error::new(
                ErrorKind::WriteFailure,
                format!("the result exceeds the limit of {limit} MiB"),
            )
        }
        _ => error,
    })?;
    Ok(String::from_utf8_lossy(&output.0).into_owned())
}

/// Whether `error` comes from a limit, and so would occur with any other values too.
pub(crate) fn is_beyond_limits(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::OutOfFuel | ErrorKind::WriteFailure)
}

/// Returns `text` as one word for a shell.
#[expect(clippy::needless_pass_by_value, reason = "the engine converts numbers only for this type")]
fn quote(text: Cow<'_, str>) -> Result<String, Error> {
    let refused = |why: shlex::QuoteError| Error::new(ErrorKind::InvalidOperation, why.to_string());
    shlex::try_quote(&text).map(String::from).map_err(refused)
}

struct Output(Vec<u8>);

impl io::Write for Output {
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
