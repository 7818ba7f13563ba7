//! The reasons of benchmarks and their comparisons.

macro_rules! with_benchmarks {
    ($($earlier:tt)*) => { reasons! { $($earlier)* "Benchmarks" {

    } } };
}
