//! Parses JSON values as EDN forms, so that both formats give the same result: an array is a
//! vector, `null` is nil.

use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::objects::string_length;
use crate::format::syntax::Form;
use crate::format::text::limits::NOT_UTF8;
use crate::histories::number::may_round;

impl<'de: 't, 't> Deserialize<'de> for Form<'t> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Form<'t>, D::Error> {
        deserializer.deserialize_any(Any)
    }
}

/// The only field of an object that carries a number past `serde_json`, which would round it.
const EXACT_NUMBER: &str = "$schism::number";

/// Parses `json` without rounding the numbers in its forms. `exact` is its [`with_exact_numbers`]. An
/// error has its offset in `json`, and a message.
pub(super) fn parse_exact<'t, T: Deserialize<'t>>(
    json: &'t [u8],
    exact: Option<&'t [u8]>,
) -> Result<T, (usize, String)> {
    serde_json::from_slice(exact.unwrap_or(json)).map_err(|error| {
        match serde_json::from_slice::<T>(json) {
            Err(original) => mistake(json, &original),
            Ok(_) => (0, mistake(json, &error).1),
        }
    })
}

/// Returns `json` with each number that an `f64` may round wrapped in an [`EXACT_NUMBER`] object. `None`
/// if it has no such number.
pub(super) fn with_exact_numbers(json: &[u8]) -> Option<Vec<u8>> {
    let (mut exact, mut copied, mut at) = (Vec::new(), 0, 0);
    while let Some(byte) = json.get(at) {
        let begin = at;
        at += 1;
        if *byte == b'"' {
            at += string_length(&json[at..])?;
        } else if matches!(byte, b'-' | b'0'..=b'9') {
            at += json[at..].iter().take_while(|it| b"0123456789.eE+-".contains(it)).count();
            let number = std::str::from_utf8(&json[begin..at]).ok()?;
            if may_round(number) && number.parse::<i64>().is_err() {
                serde_json::from_str::<IgnoredAny>(number).ok()?;
                exact.extend(&json[copied..begin]);
                exact.extend(format!(r#"{{"{EXACT_NUMBER}":"{number}"}}"#).bytes());
                copied = at;
            }
        }
    }
    (copied > 0).then(|| [&exact, &json[copied..]].concat())
}

/// Returns the offset in `text` at which the parser stopped, and its message.
pub(super) fn mistake(text: &[u8], error: &serde_json::Error) -> (usize, String) {
    if let Err(wrong) = std::str::from_utf8(text) {
        return (wrong.valid_up_to(), NOT_UTF8.to_owned());
    }
    let lines = text.split_inclusive(|byte| *byte == b'\n').take(error.line().saturating_sub(1));
    let at = lines.map(<[u8]>::len).sum::<usize>() + error.column().saturating_sub(1);
    let message = error.to_string();
    (at, message.split(" at line ").next().unwrap_or_default().to_owned())
}

struct Any;

impl<'de> Visitor<'de> for Any {
    type Value = Form<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<Form<'de>, E> {
        Ok(Form::Nil)
    }

    fn visit_bool<E: Error>(self, truth: bool) -> Result<Form<'de>, E> {
        Ok(Form::Bool(truth))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Form<'de>, E> {
        Ok(Form::Int(number))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Form<'de>, E> {
        Ok(i64::try_from(number)
            .map_or_else(|_| Form::Number(number.to_string().into()), Form::Int))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Form<'de>, E> {
        Form::number(&format!("{number:e}")).ok_or_else(|| E::custom("number out of range"))
    }

    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<Form<'de>, E> {
        Ok(Form::Text(text.into()))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Form<'de>, E> {
        Ok(Form::Text(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut members: A) -> Result<Form<'de>, A::Error> {
        let mut list = Vec::new();
        while let Some(member) = members.next_element()? {
            list.push(member);
        }
        Ok(Form::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Form<'de>, A::Error> {
        let mut entries = Vec::new();
        while let Some((key, value)) = members.next_entry::<Form<'_>, Form<'_>>()? {
            if key.name() == Some(EXACT_NUMBER)
                && let Some(number) = value.name().and_then(Form::number)
            {
                return Ok(number);
            }
            // JSON allows only texts as keys, so `{"7":1}` stands for EDN's `{7 1}`.
            let number = key
                .name()
                .and_then(|name| name.parse().ok().filter(|it: &i64| it.to_string() == name));
            entries.push((number.map_or(key, Form::Int), value));
        }
        entries.sort_unstable();
        Ok(Form::Map(entries))
    }
}
