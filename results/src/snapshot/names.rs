//! Names the processes, nodes, keys and opaque values of one counterexample by their first appearance.

use std::collections::BTreeMap;

use checker::{Operation, Value};
use itertools::Itertools as _;

use super::layout::Layout;

/// Results that look like values, but report an error.
const STATUSES: [&str; 2] = ["compacted", "future"];
/// So many consecutive names are written as a range.
const RANGE_MIN: usize = 4;

pub(super) struct Names {
    /// By the prefix of a name, and the original.
    numbers: BTreeMap<&'static str, BTreeMap<String, usize>>,
    /// The operations that have each number. They order the elements that first appear in the same set.
    uses: BTreeMap<i64, Vec<usize>>,
}

impl Names {
    pub(super) fn new(operations: &[&Operation]) -> Names {
        let mut uses = BTreeMap::<i64, Vec<usize>>::new();
        for (index, operation) in operations.iter().enumerate() {
            for value in operation.reply().into_iter().chain([&operation.argument]) {
                for number in value.number().iter().chain(value.elements().unwrap_or_default()) {
                    uses.entry(*number).or_default().push(index);
                }
            }
        }
        Names { numbers: BTreeMap::new(), uses }
    }

    fn number(&mut self, prefix: &'static str, original: &str) -> usize {
        let numbers = self.numbers.entry(prefix).or_default();
        let next = numbers.len() + 1;
        *numbers.entry(original.to_owned()).or_insert(next)
    }

    pub(super) fn name(&mut self, prefix: &'static str, original: &str) -> String {
        format!("{prefix}{}", self.number(prefix, original))
    }

    pub(super) fn key(&mut self, key: &str) -> String {
        self.name("k", key.trim_start_matches(':'))
    }

    pub(super) fn value(&mut self, value: &Value, layout: Layout) -> String {
        match (value, layout) {
            (Value::Set(elements), Layout::Unordered) => {
                let elements = elements.iter().sorted_by_key(|it| self.uses.get(*it));
                let numbers = elements.map(|it| self.number("v", &it.to_string())).sorted();
                format!("{{{}}}", ranges(numbers.as_slice()))
            }
            (Value::Set(items), Layout::Opaque) => {
                let numbers =
                    items.iter().map(|it| self.number("v", &it.to_string())).collect_vec();
                format!("[{}]", ranges(&numbers))
            }
            (Value::Set(items), _) => {
                self.list(&items.iter().copied().map(Value::Int).collect_vec(), layout)
            }
            (Value::List(items), _) => self.list(items, layout),
            (Value::Nil | Value::Bool(_), _) | (_, Layout::Literal) => value.to_string(),
            (_, Layout::Key) => self.key(&word(value)),
            _ if STATUSES.contains(&&*word(value)) => word(value),
            _ => self.name("v", &value.to_string()),
        }
    }

    fn list(&mut self, items: &[Value], layout: Layout) -> String {
        let nth = |layouts: &[Layout], index: usize| {
            layouts.get(index).copied().unwrap_or(Layout::Literal)
        };
        let mut words = items.iter().enumerate().map(|(index, item)| match layout {
            Layout::Tagged if index == 0 => word(item),
            Layout::Tagged => self.value(item, nth(Layout::after_tag(&word(&items[0])), index - 1)),
            Layout::Tuple(layouts) => self.value(item, nth(layouts, index)),
            Layout::List(layout) => self.value(item, *layout),
            Layout::Unordered => self.value(item, Layout::Opaque),
            Layout::Literal | Layout::Key | Layout::Opaque => self.value(item, layout),
        });
        format!("[{}]", words.join(" "))
    }
}

/// Returns a string without its quotes, or a keyword without its colon.
fn word(value: &Value) -> String {
    match value {
        Value::Text(text) | Value::Literal(text) => text.trim_start_matches(':').to_owned(),
        other => other.to_string(),
    }
}

/// Lists the names of values, as in `v1 v3..v90`.
fn ranges(numbers: &[usize]) -> String {
    let range = |run: &[usize]| match run {
        [first, .., last] if run.len() >= RANGE_MIN => format!("v{first}..v{last}"),
        _ => run.iter().map(|it| format!("v{it}")).join(" "),
    };
    numbers.chunk_by(|one, next| one + 1 == *next).map(range).join(" ")
}
