//! Replaces single values in a YAML text, and keeps everything else on its line for later error messages.

use serde::de::Error as _;
use serde_yaml::Error;

use crate::events::{self, Kind};
use crate::{BYTES_MAX, check_limits};

/// The role of the next node in an unfinished list or map.
#[derive(Clone, Copy, PartialEq)]
enum Next {
    Item,
    Key,
    Value,
}

/// Calls `replace` with the top-level key and the content of each scalar that is not a key. It returns the YAML of
/// a one-line scalar to put there, or `None` to keep the scalar. Anchors are kept.
pub fn replace_values(
    text: &str,
    replace: &mut dyn FnMut(&str, &str) -> Option<String>,
) -> Result<String, Error> {
    check_limits(text.as_bytes(), BYTES_MAX).map_err(Error::custom)?;
    let mut result = String::new();
    let mut copied = 0;
    let mut open = Vec::new();
    let mut section = String::new();
    events::try_for_each(text.as_bytes(), |event| {
        match event.kind {
            Kind::Other => return Ok(()),
            Kind::Map | Kind::List => {
                open.push(if event.kind == Kind::Map { Next::Key } else { Next::Item });
                return Ok(());
            }
            Kind::Close => open.truncate(open.len() - 1),
            Kind::Scalar if open == [Next::Key] => section = event.content,
            Kind::Scalar if !open.contains(&Next::Key) => {
                if let Some(scalar) = replace(&section, &event.content) {
                    result.push_str(&text[copied..event.offset]);
                    copied = event.offset + event.bytes;
                    result.extend(event.anchor.map(|it| format!("&{} ", it.to_string_lossy())));
                    result.push_str(&scalar);
                    result.extend(text[event.offset..copied].matches(['\r', '\n']));
                }
            }
            Kind::Scalar | Kind::Alias => {}
        }
        match open.last_mut() {
            Some(next @ Next::Key) => *next = Next::Value,
            Some(next @ Next::Value) => *next = Next::Key,
            _ => {}
        }
        if result.len() > BYTES_MAX {
            let limit = BYTES_MAX >> 20;
            return Err(Error::custom(format!("values expand beyond the limit of {limit} MiB")));
        }
        Ok(())
    })?;
    Ok(result + &text[copied..])
}
