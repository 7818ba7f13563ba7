//! Tests of the metrics of a running node, compared with `INFO`.

mod exposition;
mod info;
mod names;
mod site;
mod work;
