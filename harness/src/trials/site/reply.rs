//! The answer to a request, before it is HTTP.

use std::fmt::Display;
use std::fs::File;

use hyper::StatusCode;
use results::RenderError;

/// What a request is answered with.
#[derive(Debug)]
pub(super) enum Reply {
    Page(String),
    /// A file with its media type. It is sent in pieces, because a history may be larger than the memory.
    File(File, &'static str),
    /// The URL at which the answer is.
    Redirect(String),
}

/// Why a request is not answered.
#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl Refusal {
    /// Refuses a request that makes no sense.
    pub(super) fn mistake(message: String) -> Refusal {
        Refusal { status: StatusCode::BAD_REQUEST, message }
    }

    /// Refuses a request for something that is not there.
    pub(super) fn missing(message: String) -> Refusal {
        Refusal { status: StatusCode::NOT_FOUND, message }
    }

    /// Reports a failure of the server. `action` continues "failed to …".
    pub(super) fn failure(action: impl Display) -> Refusal {
        Refusal {
            status: StatusCode::INTERNAL_SERVER_ERROR,
            message: format!("Failed to {action}"),
        }
    }
}

impl From<RenderError> for Refusal {
    fn from(error: RenderError) -> Refusal {
        Refusal::failure(error)
    }
}
