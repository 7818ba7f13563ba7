//! What the page handlers of the web server `schism serve` return. The module `http` turns it into HTTP responses.

use std::fmt::Display;
use std::fs::File;

use hyper::StatusCode;
use results::RenderError;

#[derive(Debug)]
pub(super) enum HttpReply {
    Page(String),
    /// A file with its media type. It is sent in chunks, because a history may be larger than the memory.
    File(File, &'static str),
    Redirect(String),
}

#[derive(Debug)]
pub(super) struct HttpError {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl HttpError {
    pub(super) fn bad_request(message: String) -> HttpError {
        HttpError { status: StatusCode::BAD_REQUEST, message }
    }

    pub(super) fn not_found(message: String) -> HttpError {
        HttpError { status: StatusCode::NOT_FOUND, message }
    }

    pub(super) fn failure(action: impl Display) -> HttpError {
        let message = format!("Failed to {action}");
        HttpError { status: StatusCode::INTERNAL_SERVER_ERROR, message }
    }
}

impl From<RenderError> for HttpError {
    fn from(error: RenderError) -> HttpError {
        HttpError::failure(error)
    }
}
