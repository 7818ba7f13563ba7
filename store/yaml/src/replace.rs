//! Replaces parts of a YAML text, and keeps everything else on its line for later error messages.

use std::ops::Range;

use serde::de::Error as _;
use serde_yaml::Error;

use crate::events::{self, Event, Kind};
use crate::{BYTES_MAX, check_limits};

/// The role of the next node in an unfinished list or map.
#[derive(Clone, Copy, PartialEq)]
enum Next {
    Item,
    Key,
    Value,
}

/// Calls `replace` with the path and the content of each scalar that is not a key. It returns the YAML of
/// a one-line scalar to put there, or `None` to keep the scalar. Anchors are kept.
///
/// A path has the key of each enclosing map, and an empty string for each enclosing list.
pub fn replace_values(
    text: &str,
    replace: &mut dyn FnMut(&[String], &str) -> Option<String>,
) -> Result<String, Error> {
    let mut result = String::new();
    let mut copied = 0;
    walk(text, &mut |event, path, is_key| {
        if event.kind == Kind::Scalar
            && !is_key
            && let Some(scalar) = replace(path, &event.content)
        {
            result.push_str(&text[copied..event.offset]);
            copied = event.offset + event.bytes;
            result.extend(event.anchor.as_ref().map(|it| format!("&{} ", it.to_string_lossy())));
            result.push_str(&scalar);
            result.extend(line_breaks(&text[event.offset..copied]));
        }
        if result.len() > BYTES_MAX {
            let limit = BYTES_MAX >> 20;
            return Err(Error::custom(format!("values expand beyond the limit of {limit} MiB")));
        }
        Ok(())
    })?;
    Ok(result + &text[copied..])
}

/// Replaces the whole node at `keys` with `line`, which is YAML in flow style. Fails if the node is not written there,
/// but is part of an alias.
pub fn replace_node(text: &str, keys: &[&str], line: &str) -> Result<String, Error> {
    let mut span: Option<Range<usize>> = None;
    walk(text, &mut |event, path, _| {
        // The start and the end of an indented map or list take no space, and the end lies at the next node.
        let takes_space = event.bytes > 0 || event.kind == Kind::Scalar;
        if takes_space && path.get(..keys.len()).is_some_and(|prefix| prefix == keys) {
            span.get_or_insert(event.offset..0).end = event.offset + event.bytes;
        }
        Ok(())
    })?;
    let missing = || Error::custom(format!("{} cannot be part of an alias", keys.join(".")));
    let span = span.ok_or_else(missing)?;
    let breaks: String = line_breaks(&text[span.clone()]).collect();
    Ok([&text[..span.start], line, &breaks, &text[span.end..]].concat())
}

fn line_breaks(text: &str) -> impl Iterator<Item = &str> {
    text.matches(['\r', '\n'])
}

/// Receives an event, the path of its node, and whether it is part of a key. A key has the path of its map.
type Visitor<'v> = dyn FnMut(&Event, &[String], bool) -> Result<(), Error> + 'v;

fn walk(text: &str, visit: &mut Visitor<'_>) -> Result<(), Error> {
    check_limits(text.as_bytes(), BYTES_MAX).map_err(Error::custom)?;
    let (mut open, mut path) = (Vec::new(), Vec::new());
    events::try_for_each(text.as_bytes(), |event| {
        match event.kind {
            Kind::Other => return Ok(()),
            Kind::Close => {
                open.pop();
                path.pop();
            }
            _ => {}
        }
        let key_depth = open.iter().position(|next| *next == Next::Key);
        visit(&event, &path[..key_depth.unwrap_or(path.len())], key_depth.is_some())?;
        match (event.kind, open.last_mut()) {
            (Kind::Map | Kind::List, _) => {
                open.push(if event.kind == Kind::Map { Next::Key } else { Next::Item });
                path.push(String::new());
            }
            (_, Some(next @ Next::Key)) => {
                *next = Next::Value;
                *path.last_mut().expect("each open map has a key") = event.content;
            }
            (_, Some(next @ Next::Value)) => *next = Next::Key,
            _ => {}
        }
        Ok(())
    })
}
