//! Integration tests of the crate, in one binary.

#[cfg(test)]
mod agreement;
#[cfg(test)]
mod blind_writes;
#[cfg(test)]
mod causal;
#[cfg(test)]
mod certificates;
#[cfg(test)]
mod collections;
#[cfg(test)]
mod conflicts;
#[cfg(test)]
mod corpus;
#[cfg(test)]
mod custom;
#[cfg(test)]
mod doubts;
#[cfg(test)]
mod fifo;
#[cfg(test)]
mod foreign;
#[cfg(test)]
mod formats;
#[cfg(test)]
mod initial_values;
#[cfg(test)]
mod judging;
#[cfg(test)]
mod keeping;
#[cfg(test)]
mod labelled;
#[cfg(test)]
mod models;
#[cfg(test)]
mod objects;
#[cfg(test)]
mod oracle;
#[cfg(test)]
mod orders;
#[cfg(test)]
mod predicates;
#[cfg(test)]
mod reading;
#[cfg(test)]
mod recorded;
#[cfg(test)]
mod repeated_values;
#[cfg(test)]
mod scale;
#[cfg(test)]
mod search;
#[cfg(test)]
mod sequential;
#[cfg(test)]
mod service;
#[cfg(test)]
mod sessions;
#[cfg(test)]
mod siblings;
#[cfg(test)]
#[path = "../../benches/simulator.rs"]
mod simulator;
#[cfg(test)]
mod staleness;
#[cfg(test)]
mod stores;
#[cfg(test)]
mod support;
#[cfg(test)]
mod transactions;
#[cfg(test)]
mod unit;
#[cfg(test)]
mod value_types;
#[cfg(test)]
mod witnesses;
#[cfg(test)]
mod zones;
