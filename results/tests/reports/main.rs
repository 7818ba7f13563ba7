//! Tests the text and files of reports, for recorded and for generated runs.

#[cfg(test)]
mod agreement;
#[cfg(test)]
mod batches;
#[cfg(test)]
mod contexts;
#[cfg(test)]
mod events;
#[cfg(test)]
mod exercised;
#[cfg(test)]
mod known;
#[cfg(test)]
#[path = "../../../checker/tests/all/labelled.rs"]
mod labelled;
#[cfg(test)]
mod opening;
#[cfg(test)]
mod sample;
#[cfg(test)]
mod script;
#[cfg(test)]
mod signatures;
#[cfg(test)]
mod snapshot;
#[cfg(test)]
mod stalls;
mod store_events;
#[cfg(test)]
mod stories;
#[cfg(test)]
mod sweeps;
#[cfg(test)]
mod texts;
#[cfg(test)]
mod timelines;
#[cfg(test)]
mod transaction_sample;
#[cfg(test)]
mod transactions;
#[cfg(test)]
mod whole_runs;
