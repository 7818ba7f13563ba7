//! Reads the text of a file for the parsers: decoded, in bounded pieces, or byte by byte.

pub(super) mod blocks;
pub(super) mod input;
pub(super) mod limits;
pub(super) mod parts;
pub(super) mod scan;
