//! What a reader has asked of the list of runs: filters, order, page, and the runs to compare.

use super::column::Column;
use super::run::ListedRun;

/// The query of a URL. Empty texts filter nothing.
#[derive(Clone, Debug)]
pub struct Query {
    pub(super) suite: String,
    pub(super) verdict: String,
    pub(super) anomaly: String,
    /// Words that must all occur in the path, suite, seed, anomalies, faults or notes of a run.
    pub(super) text: String,
    pub(super) sort: Column,
    pub(super) is_descending: bool,
    /// Counted from one.
    pub(super) page: usize,
    /// The paths of the runs that are chosen for a comparison.
    pub(super) runs: Vec<String>,
    /// Whether they are compared in their order here. Else the older one is the baseline.
    is_ordered: bool,
}

impl Query {
    /// Parses the query of a URL. Of several values of one name the last counts, so that the button of a form can
    /// override its hidden field. Without `sort`, the newest runs come first.
    ///
    /// # Errors
    ///
    /// A message, if there is no such column, or the page is no number.
    pub fn parse(query: &str) -> Result<Query, String> {
        let pairs: Vec<_> = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        let all = |name: &'static str| pairs.iter().filter(move |it| it.0 == name).map(|it| &it.1);
        let last = |name| all(name).next_back().cloned().unwrap_or_default();
        let sort = all("sort").next_back().map_or("-started", String::as_str);
        let page = all("page").next_back().map_or("1", String::as_str);
        Ok(Query {
            suite: last("suite"),
            verdict: last("verdict"),
            anomaly: last("anomaly"),
            text: last("text"),
            sort: column(sort.trim_start_matches('-'))?,
            is_descending: sort.starts_with('-'),
            page: page.parse().map_err(|_| format!("`page` must be a number, not `{page}`"))?,
            runs: ["before", "after", "run"].into_iter().flat_map(all).cloned().collect(),
            is_ordered: all("before").next().is_some(),
        })
    }

    /// Returns the two of `runs` that are chosen for a comparison, the baseline first.
    ///
    /// # Errors
    ///
    /// A message, unless exactly two are chosen and both are there.
    pub fn pair<'r>(&self, runs: &'r [ListedRun]) -> Result<[&'r ListedRun; 2], String> {
        let [one, other] = &self.runs[..] else {
            return Err(format!("Choose two runs in the list, not {}.", self.runs.len()));
        };
        let find = |path: &String| {
            runs.iter().find(|run| run.path == *path).ok_or(format!("There is no run {path}."))
        };
        let mut pair = [find(one)?, find(other)?];
        if !self.is_ordered {
            pair.sort_by_key(|run| run.started);
        }
        Ok(pair)
    }

    /// Returns the runs that pass all filters, in the order asked for, and else the newest first.
    pub(super) fn select<'r>(&self, runs: &'r [ListedRun]) -> Vec<&'r ListedRun> {
        let mut runs: Vec<&ListedRun> = runs.iter().filter(|run| self.admits(run)).collect();
        runs.sort_by(|one, other| {
            let order = self.sort.order(one, other, self.is_descending);
            order.then(other.started.cmp(&one.started)).then_with(|| one.path.cmp(&other.path))
        });
        runs
    }

    fn admits(&self, run: &ListedRun) -> bool {
        let has_words = || {
            let text = run.text();
            self.text.to_lowercase().split_whitespace().all(|word| text.contains(word))
        };
        (self.suite.is_empty() || self.suite == run.suite)
            && (self.verdict.is_empty() || self.verdict == run.state.name())
            && (self.anomaly.is_empty() || run.anomalies.contains(&self.anomaly))
            && (self.text.is_empty() || has_words())
    }

    /// Returns the value of `sort` that asks for the present order.
    pub(super) fn order(&self) -> String {
        order(self.sort, self.is_descending)
    }

    /// Returns the value of `sort` after a click on `column`. Names ascend at first, all else descends.
    pub(super) fn order_after(&self, column: Column) -> String {
        let at_first = !matches!(column, Column::Suite | Column::Anomalies);
        order(column, if column == self.sort { !self.is_descending } else { at_first })
    }
}

fn order(column: Column, is_descending: bool) -> String {
    format!("{}{}", if is_descending { "-" } else { "" }, column.name())
}

fn column(name: &str) -> Result<Column, String> {
    Column::all().find(|column| column.name() == name).ok_or_else(|| {
        let known: Vec<String> = Column::all().map(Column::name).collect();
        format!("there is no column `{name}`; there are {}", known.join(", "))
    })
}
