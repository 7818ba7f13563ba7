//! Makes and records the random choices from which `schism explore` generates a test run.
//!
//! Each choice has a name, such as `fault`, and labelled options. To mutate an earlier run (the *parent*), we repeat
//! most of its choices and draw the rest again. Only options that fit the earlier choices are ever offered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// Maps each choice of a run to the label of the option taken. A repeated choice has a suffix: `fault#0`, `fault#1`.
pub type Recipe = BTreeMap<String, String>;

/// The share of the parent run's choices that a mutation draws again.
const MUTATION_RATIO: f64 = 0.25;

/// Makes the choices of one run.
pub struct Choices {
    rng: ChaCha8Rng,
    /// The options to take again, if they are offered.
    inherited: Recipe,
    /// The choices made so far.
    pub taken: Recipe,
    /// Every option that could have been taken, as (name of the choice, label of the option).
    pub(crate) offered: BTreeSet<(String, String)>,
}

impl Choices {
    /// Begins a run that inherits most choices of `parent`, or a fully random run if there is no parent.
    pub fn new(mut rng: ChaCha8Rng, parent: Option<&Recipe>) -> Choices {
        let mut inherited = parent.cloned().unwrap_or_default();
        inherited.retain(|_, _| !rng.random_bool(MUTATION_RATIO));
        Choices { rng, inherited, taken: Recipe::new(), offered: BTreeSet::new() }
    }

    /// Begins a run that takes the options in `recipe` wherever possible. An entry `fault` also applies to `fault#N`.
    pub(crate) fn from_recipe(rng: ChaCha8Rng, recipe: Recipe) -> Choices {
        Choices { inherited: recipe, ..Choices::new(rng, None) }
    }

    pub(super) fn start_over(&mut self) {
        self.inherited.clear();
        self.taken.clear();
    }

    /// Picks the inherited option of the choice `name`, or a random one. Listing an option twice doubles its odds.
    ///
    /// *Requires* at least one option.
    pub fn choose<L: Display, T>(
        &mut self,
        name: &str,
        options: impl IntoIterator<Item = (L, T)>,
    ) -> T {
        let (labels, mut values): (Vec<_>, Vec<_>) =
            options.into_iter().map(|(label, value)| (label.to_string(), value)).unzip();
        values.swap_remove(self.choose_index(name, &labels))
    }

    fn choose_index(&mut self, name: &str, labels: &[String]) -> usize {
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
        self.choose(name, options.into_iter().map(|option| (option.to_string(), option)))
    }

    /// Returns the inherited answer if there is one, and otherwise true with a probability of 1/`n`.
    pub fn one_in(&mut self, name: &str, n: usize) -> bool {
        self.choose(name, std::iter::repeat_n(("no", false), n - 1).chain([("yes", true)]))
    }

    /// Draws the random seed of the generated run. It is never inherited.
    pub(super) fn seed(&mut self) -> u64 {
        self.rng.random::<u32>().into()
    }
}
