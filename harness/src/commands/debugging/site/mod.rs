//! The web site of `schism serve`, which shows the runs below a directory.
//!
//! ```text
//! http    accepts connections on 127.0.0.1, and refuses requests for other hosts
//! pages   answers a path and a query: the list, a difference, a timeline, a file
//! index   finds the runs; `listed_run` reads one
//! root    keeps every path within the directory
//! ```
//!
//! The server only reads. Its pages are rendered by [`results::browse`].

mod difference;
mod http;
mod index;
mod listed_run;
mod pages;
mod reply;
mod root;

pub(crate) use self::http::serve;
pub(crate) use self::pages::Site;
pub(crate) use self::root::DocumentRoot;
