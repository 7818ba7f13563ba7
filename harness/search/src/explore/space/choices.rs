//! The named choices from which a run of an exploration is built.
//!
//! Code that draws a run asks for each choice by name, and offers only options that fit the choices before it. So a
//! run can be varied without knowing what its choices mean: forget a few of them, and draw again with the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// The option taken for each choice. A choice that a run makes several times is called `NAME#WHICH`.
pub type Recipe = BTreeMap<String, String>;

/// The share of its parent's choices that a variation draws anew.
const MUTATION_RATIO: f64 = 0.25;

/// Makes the choices of one run.
pub struct Choices {
    rng: ChaCha8Rng,
    inherited: Recipe,
    /// The choices made so far.
    pub taken: Recipe,
    /// Every option that could have been taken, with the name of its choice.
    pub(crate) offered: BTreeSet<(String, String)>,
}

impl Choices {
    /// Begins a run that is like `parent` in most choices, or one that is drawn anew.
    pub fn new(mut rng: ChaCha8Rng, parent: Option<&Recipe>) -> Choices {
        let mut inherited = parent.cloned().unwrap_or_default();
        inherited.retain(|_, _| !rng.random_bool(MUTATION_RATIO));
        Choices { rng, inherited, taken: Recipe::new(), offered: BTreeSet::new() }
    }

    /// Begins a run with all choices of `recipe` that are offered. `NAME` there stands for each `NAME#WHICH`.
    pub(crate) fn following(rng: ChaCha8Rng, recipe: Recipe) -> Choices {
        Choices { inherited: recipe, ..Choices::new(rng, None) }
    }

    /// Forgets all choices, inherited or taken.
    pub(super) fn start_over(&mut self) {
        self.inherited.clear();
        self.taken.clear();
    }

    /// Takes one of the labelled options. One that is listed twice is twice as likely.
    ///
    /// *Requires* at least one option.
    pub fn labelled<L: Display, T>(
        &mut self,
        name: &str,
        options: impl IntoIterator<Item = (L, T)>,
    ) -> T {
        let (labels, mut values): (Vec<_>, Vec<_>) =
            options.into_iter().map(|(label, value)| (label.to_string(), value)).unzip();
        values.swap_remove(self.take_label(name, &labels))
    }

    fn take_label(&mut self, name: &str, labels: &[String]) -> usize {
        assert!(!labels.is_empty(), "the choice `{name}` has no options");
        self.offered.extend(labels.iter().map(|label| (name.to_owned(), label.clone())));
        let inherited =
            self.inherited.get(name).or_else(|| self.inherited.get(name.split_once('#')?.0));
        let kept = labels.iter().position(|label| inherited == Some(label));
        let index = kept.unwrap_or_else(|| self.rng.random_range(0..labels.len()));
        self.taken.insert(name.to_owned(), labels[index].clone());
        index
    }

    /// Takes one of the options, which are their own labels.
    pub fn one_of<T: Display>(&mut self, name: &str, options: impl IntoIterator<Item = T>) -> T {
        self.labelled(name, options.into_iter().map(|it| (it.to_string(), it)))
    }

    /// Returns true in one of `runs` runs.
    pub fn one_in(&mut self, name: &str, runs: usize) -> bool {
        self.labelled(name, std::iter::repeat_n(("no", false), runs - 1).chain([("yes", true)]))
    }

    /// Draws the seed of the plan, which is never inherited.
    pub(super) fn seed(&mut self) -> u64 {
        self.rng.random::<u32>().into()
    }
}
