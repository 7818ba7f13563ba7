//! Coverage marks: which named points in the servers were reached, how often, and which never.

use std::collections::BTreeMap;

use askama::Template;
use checker::{History, notes};
use serde::{Deserialize, Serialize};

use crate::text::quantity::{count, counted};
use crate::text::table::Table;

/// All marks of one run by name, reached or not.
pub type Marks = BTreeMap<String, Hits>;

/// A mark in one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Hits {
    /// What happens at the mark.
    pub about: String,
    /// How often nodes reached it, at least: a node that is killed does not report its last hits.
    pub hits: u64,
}

/// Returns the marks that the nemesis recorded.
pub(crate) fn recorded(history: &History) -> Marks {
    let entries = history.notes_of::<notes::Marks>().flat_map(|it| it.0);
    entries.map(|(name, it)| (name, Hits { about: it.about, hits: it.hits })).collect()
}

/// The marks of any number of runs. Its [`Template`] is a section of a page.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Template)]
#[template(path = "marks.html")]
pub struct Coverage {
    /// The number of runs whose servers have marks.
    pub runs: u64,
    /// The marks, the rarest first.
    pub marks: Vec<Mark>,
}

/// A mark in any number of runs. Marks are ordered by rarity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mark {
    /// The number of runs that reached it.
    pub runs: u64,
    /// The hits of all runs.
    pub hits: u64,
    /// Its name.
    pub name: String,
    /// What happens at the mark. It tells marks of different servers apart that have one name.
    pub about: String,
}

impl Coverage {
    /// Returns the coverage of one run.
    pub fn of(marks: &Marks) -> Coverage {
        let mark =
            |(name, Hits { about, hits })| Mark { runs: u64::from(hits > 0), hits, name, about };
        let mut marks: Vec<Mark> = marks.clone().into_iter().map(mark).collect();
        marks.sort();
        Coverage { runs: u64::from(!marks.is_empty()), marks }
    }

    /// Adds the runs of `other`.
    pub fn merge(&mut self, other: Coverage) {
        self.runs += other.runs;
        for mark in other.marks {
            match self.marks.iter_mut().find(|it| it.name == mark.name && it.about == mark.about) {
                Some(own) => (own.runs, own.hits) = (own.runs + mark.runs, own.hits + mark.hits),
                None => self.marks.push(mark),
            }
        }
        self.marks.sort();
    }

    /// Formats all marks for a terminal.
    pub fn text(&self) -> String {
        let row = |mark: &Mark| {
            let runs = if mark.runs == 0 { "never".to_owned() } else { count(mark.runs) };
            vec![mark.name.clone(), mark.about.clone(), runs, count(mark.hits)]
        };
        let table = Table::new(
            &["mark", "meaning"],
            &["runs", "hits"],
            self.marks.iter().map(row).collect(),
        );
        format!("{}\n{} in {}", table.text(), self.headline(), counted(self.runs, "run"))
    }

    pub(crate) fn headline(&self) -> String {
        let all = self.marks.len();
        if all == 0 {
            return "no declared marks".to_owned();
        }
        format!("{} of {} reached", all - self.never().count(), counted(all as u64, "mark"))
    }

    pub(crate) fn never(&self) -> impl Iterator<Item = &Mark> {
        self.marks.iter().filter(|mark| mark.runs == 0)
    }
}
