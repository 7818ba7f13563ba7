//! The answer to a request, before it is HTTP.

use std::fmt::Display;
use std::fs::File;

use hyper::StatusCode;
use results::RenderError;

/// What a request is answered with.
#[derive(Debug)]
pub(super) enum HttpReply {
    Page(String),
    /// A file with its media type. It is sent in chunks, because a history may be larger than the memory.
    File(File, &'static str),
    /// The URL at which the answer is.
    Redirect(String),
}

/// Why a request is not answered.
#[derive(Debug)]
pub(super) struct HttpError {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl HttpError {
    /// Refuses a malformed request.
    pub(super) fn bad_request(message: String) -> HttpError {
        HttpError { status: StatusCode::BAD_REQUEST, message }
    }

    /// Refuses a request for something that is not there.
    pub(super) fn not_found(message: String) -> HttpError {
        HttpError { status: StatusCode::NOT_FOUND, message }
    }

    /// Reports a failure of the server. `action` continues "failed to …".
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
