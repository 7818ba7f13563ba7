//! Signs requests with AWS Signature Version 4.

use std::fmt::Write as _;

use http::Request;
use http::header::{AUTHORIZATION, InvalidHeaderValue};
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(super) struct Credentials<'a> {
    pub(super) access_key: &'a str,
    pub(super) secret_key: &'a str,
    pub(super) region: &'a str,
}

impl Credentials<'_> {
    /// Signs the body and all headers. *Requires* a canonical URI: its parts went through [`encode`],
    /// and its query is sorted by name.
    pub(super) fn sign(
        &self,
        request: &mut Request<String>,
        now: Timestamp,
    ) -> Result<(), InvalidHeaderValue> {
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let body_hash = sha256(request.body());
        request.headers_mut().insert("x-amz-date", time.parse()?);
        request.headers_mut().insert("x-amz-content-sha256", body_hash.parse()?);

        let mut names: Vec<&str> = request.headers().keys().map(http::HeaderName::as_str).collect();
        names.sort_unstable();
        let query = request.uri().query().unwrap_or_default();
        let mut canonical = format!("{}\n{}\n{query}\n", request.method(), request.uri().path());
        for &name in &names {
            let value = String::from_utf8_lossy(request.headers()[name].as_bytes());
            let _ = writeln!(canonical, "{name}:{value}");
        }
        let names = names.join(";");
        let request_hash = sha256(&format!("{canonical}\n{names}\n{body_hash}"));

        let scope = format!("{}/{}/s3/aws4_request", now.strftime("%Y%m%d"), self.region);
        let secret = format!("AWS4{}", self.secret_key).into_bytes();
        let key = scope.split('/').fold(secret, |key, part| mac(&key, part));
        let signature = hex(&mac(&key, &format!("{ALGORITHM}\n{time}\n{scope}\n{request_hash}")));
        let authorization = format!(
            "{ALGORITHM} Credential={}/{scope}, SignedHeaders={names}, Signature={signature}",
            self.access_key
        );
        request.headers_mut().insert(AUTHORIZATION, authorization.parse()?);
        Ok(())
    }
}

pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

fn mac(key: &[u8], text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes()).as_ref().to_vec()
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::new();
    for byte in bytes {
        let _ = write!(text, "{byte:02x}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listing_example_of_the_s3_manual_has_its_published_signature() {
        let credentials = Credentials {
            access_key: "example",
            secret_key: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
            region: "us-east-1",
        };
        let mut request = Request::get("/?max-keys=2&prefix=J")
            .header("host", "examplebucket.s3.amazonaws.com")
            .body(String::new())
            .unwrap();
        credentials.sign(&mut request, "2013-05-24T00:00:00Z".parse().unwrap()).unwrap();
        assert_eq!(
            request.headers()[AUTHORIZATION],
            "AWS4-HMAC-SHA256 Credential=example/20130524/us-east-1/s3/aws4_request, \
             SignedHeaders=host;x-amz-content-sha256;x-amz-date, \
             Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
        );
    }
}
