//! Parses YAML from users and from other nodes, within limits on size, nesting and aliases, and without
//! duplicate keys.
//!
//! Without the limits, the parser's time grows with the square of the nesting, and a few aliases can expand
//! to gigabytes.

mod events;
mod keys;
mod replace;

use std::collections::BTreeMap;
use std::ffi::CString;

use serde::de::{DeserializeOwned, Error as _};
use serde_yaml::Error;

use self::events::{Event, Kind};
use self::keys::Keys;
pub use self::replace::{replace_node, replace_values};

/// The size of the largest text that [`parse`] accepts.
pub const BYTES_MAX: usize = 1 << 20;

const DEPTH_MAX: usize = 64;

/// How much text all aliases together may stand for.
const ALIASED_BYTES_MAX: usize = 1 << 20;

/// Parses a text of at most [`BYTES_MAX`].
pub fn parse<T: DeserializeOwned>(text: impl AsRef<[u8]>) -> Result<T, Error> {
    parse_within(text.as_ref(), BYTES_MAX)
}

/// Parses a text of at most `bytes_max`, a multiple of 1 MiB, with at most an eighth as many keys and values.
/// The error for a limit has its position only in its message.
pub fn parse_within<T: DeserializeOwned>(text: &[u8], bytes_max: usize) -> Result<T, Error> {
    check_limits(text, bytes_max).map_err(Error::custom)?;
    serde_yaml::from_slice(text)
}

fn check_limits(text: &[u8], bytes_max: usize) -> Result<(), String> {
    if text.len() > bytes_max {
        return Err(format!("the YAML text is larger than the limit of {} MiB", bytes_max >> 20));
    }
    // The parser copies the prefix of a directive into every tag that uses it.
    let lines = String::from_utf8_lossy(text);
    let is_directive = |(at, _)| {
        at == 0 || lines[..at].ends_with(['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}', '\u{feff}'])
    };
    if lines.match_indices("%TAG").any(is_directive) {
        return Err("%TAG directives are not supported".to_owned());
    }
    let mut extent = Extent { nodes_max: bytes_max / 8, ..Extent::default() };
    let mut keys = Keys::default();
    events::try_for_each(text, |event| {
        let (line, column) = event.position;
        let result = keys.add(&event).and_then(|()| extent.add(event));
        result.map_err(|why| format!("{why} at line {line} column {column}"))
    })
}

/// The size of a document so far.
#[derive(Default)]
struct Extent {
    nodes: usize,
    nodes_max: usize,
    /// The size with all aliases expanded, and their share of it.
    bytes: usize,
    aliased_bytes: usize,
    /// The anchor of each unfinished node, and `bytes` at its start.
    open: Vec<(Option<CString>, usize)>,
    /// The expanded size of each node with an anchor; `None` while it is unfinished.
    anchors: BTreeMap<CString, Option<usize>>,
    has_repeated_anchor: bool,
}

impl Extent {
    fn add(&mut self, event: Event) -> Result<(), String> {
        self.nodes += usize::from(event.kind != Kind::Close);
        match event.kind {
            Kind::List | Kind::Map => self.start(event)?,
            Kind::Scalar => self.start(event).map(|()| self.finish())?,
            Kind::Close => self.finish(),
            Kind::Alias => {
                let known = event.anchor.and_then(|name| self.anchors.get(&name).copied());
                let bytes = known.unwrap_or(Some(0)).ok_or("an alias is inside its own anchor")?;
                self.bytes += bytes;
                self.aliased_bytes += bytes;
            }
            Kind::Other => {}
        }
        if self.open.len() > DEPTH_MAX {
            Err(format!("lists and maps are nested deeper than the limit of {DEPTH_MAX}"))
        } else if self.aliased_bytes > ALIASED_BYTES_MAX {
            Err(format!("aliases expand beyond the limit of {} MiB", ALIASED_BYTES_MAX >> 20))
        } else if self.nodes > self.nodes_max {
            Err(format!("there are more keys and values than the limit of {}", self.nodes_max))
        } else {
            Ok(())
        }
    }

    fn start(&mut self, event: Event) -> Result<(), &'static str> {
        if let Some(name) = &event.anchor {
            // `serde_yaml` would give this anchor the number of the repeated one, and confuse their aliases.
            if self.has_repeated_anchor {
                return Err("two earlier anchors have the same name: rename one");
            }
            self.has_repeated_anchor = self.anchors.insert(name.clone(), None).is_some();
        }
        self.open.push((event.anchor, self.bytes));
        self.bytes += event.bytes + 1;
        Ok(())
    }

    fn finish(&mut self) {
        if let Some((Some(name), start)) = self.open.pop() {
            self.anchors.insert(name, Some(self.bytes - start));
        }
    }
}
