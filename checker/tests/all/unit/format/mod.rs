//! Tests the parts of the history parsers.

mod blocks;
mod edn;
mod form;
mod input;
mod json_objects;
mod jsonl;
mod lexer;
mod recent;
mod scan;
mod tuples;
