//! Refuses keys of events that differ only in type, such as `1` and `"1"`.
//!
//! They are one key to Redis and two to a Clojure map. The history does not say which, and either guess
//! can give a wrong verdict.

use crate::histories::prose::abbreviate;
use crate::ledger::{Text, Words};

/// How each key was first written, indexed by the number of its name.
#[derive(Clone, Default)]
pub(crate) struct KeyTypes(Vec<Option<KeyType>>);

#[derive(Clone, Copy, PartialEq)]
enum KeyType {
    String,
    Literal(Text),
}

impl KeyTypes {
    /// Records a use of the key `name`. `literal` is its exact spelling, if it is no string.
    ///
    /// *Errors* if an earlier key has the same name and another type.
    #[inline]
    pub(crate) fn check(
        &mut self,
        words: &Words,
        name: Text,
        literal: Option<Text>,
    ) -> Result<(), String> {
        if name.index() >= self.0.len() {
            self.0.resize(name.index() + 1, None);
        }
        let found = literal.map_or(KeyType::String, KeyType::Literal);
        let first = *self.0[name.index()].get_or_insert(found);
        if first == found { Ok(()) } else { Err(conflict(words, name, [first, found])) }
    }
}

#[cold]
fn conflict(words: &Words, name: Text, types: [KeyType; 2]) -> String {
    let [first, second] = types.map(|key_type| match key_type {
        KeyType::String => abbreviate(&format!("{:?}", words.str(name))),
        KeyType::Literal(literal) => abbreviate(words.str(literal)),
    });
    format!(
        "the keys {first} and {second} differ only in type: record one key with one type, or give two keys different names"
    )
}
