//! Finds out which action a request to AWS runs, and whether it only reads.
//!
//! The service decides the protocol, never the request: S3 ignores `X-Amz-Target`, so that header
//! must not make a `DELETE` a read. The request does name its service, though, and a mock may serve
//! all services on one host and route by anything. So a request is only understood if no server
//! could find another action in it.

use std::borrow::Cow;

use percent_encoding::percent_decode;

use super::aws::{HostKind, SigningTarget};
use super::aws_actions::{Action, Preview};
use super::aws_apis::{AwsApi, RestRequest};
use super::{Denial, Grants, HttpRequest};

const TARGET: &str = "x-amz-target";
const FORM: &str = "application/x-www-form-urlencoded";

/// A request that is signed for AWS.
pub(super) struct AwsRequest<'a> {
    request: &'a HttpRequest<'a>,
    signed: SigningTarget,
    /// The APIs with its signing name. There are none if the service is newer than the table.
    apis: Vec<&'static AwsApi>,
}

/// What a request does.
struct RequestMeaning {
    /// The actions that it may run, the most likely first. A path that is newer than the table has
    /// none.
    actions: Vec<Action>,
    /// Whether it reads, unless one of the actions is a known exception.
    looks_like_read: bool,
}

impl<'a> AwsRequest<'a> {
    pub(super) fn new(request: &'a HttpRequest<'a>, signed: SigningTarget) -> Self {
        Self {
            request,
            apis: AwsApi::signed_as(&signed.scope.service).collect(),
            signed,
        }
    }

    /// The action that the request most likely runs. `None` if that is not clear.
    pub(super) fn action(&self) -> Option<Action> {
        self.meaning()?.actions.into_iter().next()
    }

    /// All the actions that the request may run. There are none if that is not clear.
    pub(super) fn actions(&self) -> Vec<Action> {
        self.meaning()
            .map(|meaning| meaning.actions)
            .unwrap_or_default()
    }

    /// Checks that the request is a read, or that its action is approved. The error holds the
    /// action that needs approval, if that is known.
    ///
    /// `Err(None)` means that the request is ambiguous, or is not a read and matches no known
    /// action. If the request may run several actions, each of them must be a read or be approved.
    pub(super) fn check_read(&self, grants: &Grants) -> Result<(), Option<Action>> {
        let RequestMeaning {
            actions,
            looks_like_read,
        } = self.meaning().ok_or(None)?;
        if actions.is_empty() && !looks_like_read {
            return Err(None);
        }
        let is_read = |action: &Action| {
            looks_like_read && !action.has_effects() && !self.may_write_elsewhere()
        };
        actions
            .into_iter()
            .find(|action| !is_read(action) && !self.is_approved(action, grants))
            .map_or(Ok(()), |action| Err(Some(action)))
    }

    /// Checks that no server would answer the request with credentials, unless that is approved.
    /// This also judges requests that are ambiguous.
    pub(super) fn check_credentials(&self, grants: &Grants) -> Result<(), Denial> {
        let service = &self.signed.scope.service;
        // STS and Redshift take their actions from a form, which could be compressed or encoded in
        // another way.
        if matches!(service.as_str(), "sts" | "redshift")
            && self.action().is_none()
            && self.request.body != Some(&[])
        {
            return Err(Denial::AwsScope(format!(
                "{service} hands out credentials, and pravo cannot tell which action this request \
                 runs"
            )));
        }
        match self
            .mentioned_actions()
            .into_iter()
            .find(|action| action.issues_credentials() && !self.is_approved(action, grants))
        {
            Some(action) => Err(Denial::AwsCredentials(crate::text::one_line(
                &action.to_string(),
                200,
            ))),
            None => Ok(()),
        }
    }

    /// Checks that an action which can be previewed is not run for real, whatever is approved.
    pub(super) fn check_preview(&self) -> Result<(), Denial> {
        match self.action().and_then(|action| action.preview()) {
            Some(preview) if !self.asks_for(preview) => Err(Denial::NeverRead(preview.otherwise)),
            _ => Ok(()),
        }
    }

    /// Whether the request sets the preview's parameter to `true`. The parameter has to be there
    /// once, and in a spelling that every server reads.
    fn asks_for(&self, preview: &Preview) -> bool {
        let forms = [self.request.query.as_bytes(), self.form()];
        let mut found = forms
            .into_iter()
            .flat_map(parameters)
            .filter(|(name, _)| name.eq_ignore_ascii_case(preview.parameter));
        found
            .next()
            .is_some_and(|(name, value)| name == preview.parameter && value == b"true")
            && found.next().is_none()
            && !forms.iter().any(|form| form.contains(&b';'))
    }

    fn is_approved(&self, action: &Action, grants: &Grants) -> bool {
        grants
            .reads
            .iter()
            .any(|rule| rule.approves(action, self.request))
    }

    /// Which actions the request may run, and whether it looks like a read. `None` if the request
    /// is ambiguous, or does not follow a protocol of its service.
    fn meaning(&self) -> Option<RequestMeaning> {
        let HttpRequest {
            method,
            path,
            query,
            body,
            ..
        } = *self.request;

        // A mock may look for an action in any body.
        let form = match self.signed.host {
            HostKind::Other => self.parsed_body(),
            HostKind::Service | HostKind::Customer => self.form(),
        };
        let in_query = self.actions_in(query.as_bytes());
        let in_body = self.actions_in(form);
        let targets: Vec<_> = self
            .request
            .raw_header(TARGET)
            .map(String::from_utf8_lossy)
            .collect();

        let has_no_input = self.request.has_safe_method() && body == Some(&[]);
        let is_call = method == "POST"
            && query.is_empty()
            && body.is_some()
            && self.request.raw_header("content-encoding").next().is_none();
        let content_type = self.content_type();
        let takes_forms = self.apis.iter().any(|api| api.takes_forms);

        // An action may be named in only one place: the query, a form, `X-Amz-Target` or a CBOR
        // path. A request that names none is routed by its REST path.
        match (
            in_query.as_slice(),
            in_body.as_slice(),
            targets.as_slice(),
            cbor_operation(path),
        ) {
            ([name], [], [], None) if has_no_input && (takes_forms || self.apis.is_empty()) => {
                self.meaning_of_name(name, true)
            }
            ([], [name], [], None) if is_call && path == "/" && content_type == FORM => {
                self.meaning_if_supported(takes_forms, name)
            }
            ([], [], [target], None)
                if is_call
                    && path == "/"
                    && content_type.starts_with("application/x-amz-json-1.") =>
            {
                let (api, name) = target
                    .rsplit_once('.')
                    .filter(|(api, _)| api.split(['.', '_']).all(is_word))?;
                self.meaning_if_supported(self.has_target(api), name)
            }
            ([], [], [], Some((api, name))) if is_call && content_type == "application/cbor" => {
                self.meaning_if_supported(self.has_target(api), name)
            }
            ([], [], [], None) => Some(self.meaning_of_path(
                has_no_input,
                is_json_xml_or_empty(&content_type) && method == "POST" && body.is_some(),
            )),
            _ => None,
        }
    }

    /// The meaning of a request that names its action, if the service `has_protocol` that the
    /// request uses. The action of a service that is newer than the table can be approved too, but
    /// its name is not trusted.
    fn meaning_if_supported(&self, has_protocol: bool, name: &str) -> Option<RequestMeaning> {
        if has_protocol || self.apis.is_empty() {
            self.meaning_of_name(name, has_protocol)
        } else {
            None
        }
    }

    /// The meaning of a request that names its action. Unless `is_trusted`, it never looks like a
    /// read. `None` if the name is malformed.
    fn meaning_of_name(&self, name: &str, is_trusted: bool) -> Option<RequestMeaning> {
        let action =
            Some(Action::new(&self.signed.scope.service, name)).filter(Action::is_well_formed)?;
        let reads = action.has_reading_verb()
            || action.only_computes()
            || action
                .preview()
                .is_some_and(|preview| self.asks_for(preview));
        Some(RequestMeaning {
            looks_like_read: is_trusted && reads,
            actions: vec![action],
        })
    }

    /// The meaning of a request to a REST API. It looks like a read if it `has_no_input`, or if it
    /// is a plain `POST` to a server that is not a customer's, and all the operations that match
    /// have a reading verb.
    fn meaning_of_path(&self, has_no_input: bool, is_plain_post: bool) -> RequestMeaning {
        let resource = self.resource(self.request.path, self.signed.has_bucket_in_host);
        let actions = routed_actions(self.apis.iter().copied(), &resource);
        let may_climb = resource
            .segments
            .iter()
            .any(|segment| segment.split(['/', '\\']).any(|part| part == ".."));
        let is_posted_read = is_plain_post
            && !may_climb
            && self.signed.host != HostKind::Customer
            && !actions.is_empty();
        RequestMeaning {
            looks_like_read: has_no_input
                || (is_posted_read && actions.iter().all(Action::has_reading_verb)),
            actions,
        }
    }

    /// Whether a server that hosts several services could take this `POST` for another service's
    /// write.
    fn may_write_elsewhere(&self) -> bool {
        let is_write = |action: &Action| !action.has_reading_verb() || action.has_effects();
        let anywhere = || routed_actions(AwsApi::all(), &self.resource(self.request.path, false));
        let is_rest_post = self.request.method == "POST"
            && self.request.path != "/"
            && cbor_operation(self.request.path).is_none();
        let in_bucket = || {
            routed_actions(
                AwsApi::signed_as("s3"),
                &self.resource(self.request.path, true),
            )
        };
        is_rest_post
            && self.signed.host == HostKind::Other
            && anywhere().iter().chain(&in_bucket()).any(is_write)
    }

    /// Every action that some server could find in the request.
    ///
    /// Unlike `meaning`, this never gives up on an ambiguous request. It is used to refuse actions
    /// that hand out credentials, so a surplus action is safe and a missing one is not.
    fn mentioned_actions(&self) -> Vec<Action> {
        let HttpRequest { path, query, .. } = *self.request;
        let service = &self.signed.scope.service;
        let decoded = decode(path.as_bytes());
        let named = [query.as_bytes(), self.form()]
            .into_iter()
            .flat_map(|form| self.actions_in(form));
        let mut actions: Vec<_> = named
            .map(|name| Action::new(service, name.trim()))
            .collect();

        let targets: Vec<_> = self
            .request
            .raw_header(TARGET)
            .map(String::from_utf8_lossy)
            .collect();
        let addressed = targets
            .iter()
            .flat_map(|target| target.split(','))
            .map(|target| target.rsplit_once('.').unwrap_or(("", target)));
        for (target, name) in addressed.chain(cbor_operation(&decoded)) {
            let owner = self
                .apis
                .iter()
                .copied()
                .chain(AwsApi::all())
                .find(|api| api.has_target(target.trim()));
            actions.push(Action::new(
                owner.map_or(service.as_str(), |api| api.name()),
                name.trim(),
            ));
        }

        // A host outside AWS may serve any API, and servers differ in whether they decode the path
        // and where they expect the bucket.
        let apis: Vec<_> = if self.signed.host == HostKind::Other {
            AwsApi::issuing().collect()
        } else {
            self.apis.clone()
        };
        for (path, has_bucket) in [(path, false), (&decoded, false), (path, true)] {
            actions.extend(routed_actions(
                apis.iter()
                    .copied()
                    .filter(|api| !has_bucket || api.name() == "s3"),
                &self.resource(path, has_bucket),
            ));
        }
        actions
    }

    /// The request as a REST API sees it, with `path` as its path. If the bucket is in the host
    /// name, a stand-in for it becomes the first segment.
    fn resource<'r>(&'r self, path: &'r str, has_bucket_in_host: bool) -> RestRequest<'r> {
        let segments = path
            .split('/')
            .filter(|segment| !segment.is_empty())
            .map(|segment| decode(segment.as_bytes()));
        RestRequest {
            method: self.request.method,
            segments: has_bucket_in_host
                .then_some(Cow::Borrowed("bucket"))
                .into_iter()
                .chain(segments)
                .collect(),
            parameters: parameters(self.request.query.as_bytes())
                .map(|(name, value)| (name, decode(value)))
                .collect(),
            headers: self.request.headers,
        }
    }

    /// The body that a server may parse. It is empty for an upload to S3, which no server looks
    /// into.
    fn parsed_body(&self) -> &[u8] {
        let is_upload = self.request.method == "PUT" && self.signed.scope.is_s3();
        if is_upload {
            &[]
        } else {
            self.request.body.unwrap_or_default()
        }
    }

    /// The body, if the service could read it as a form. In any other body, `&Action=` is part of
    /// the customer's data.
    fn form(&self) -> &[u8] {
        let content_type = self.content_type();
        let is_form = content_type.contains(FORM)
            || self.apis.is_empty()
            || self.apis.iter().any(|api| api.takes_forms) && !self.has_other_protocol();
        if is_form { self.parsed_body() } else { &[] }
    }

    /// Whether the request addresses its service in JSON, in CBOR or by a REST path, rather than
    /// with a form.
    fn has_other_protocol(&self) -> bool {
        let path = self.request.path;
        let is_own = |target: &[u8]| {
            String::from_utf8_lossy(target)
                .rsplit_once('.')
                .is_some_and(|(api, _)| self.has_target(api))
        };
        self.request.raw_header(TARGET).any(is_own)
            || cbor_operation(path).is_some_and(|(api, _)| self.has_target(api))
            || !routed_actions(self.apis.iter().copied(), &self.resource(path, false)).is_empty()
    }

    /// The values of the parameters that name an action. REST APIs use other spellings of these
    /// names for their own purposes.
    fn actions_in<'f>(&self, form: &'f [u8]) -> Vec<Cow<'f, str>> {
        let may_take_forms = self.apis.is_empty() || self.apis.iter().any(|api| api.takes_forms);
        let is_action = |name: &str| {
            name == "Action"
                || (may_take_forms
                    && ["action", "operation"]
                        .iter()
                        .any(|own| own.eq_ignore_ascii_case(name)))
        };
        parameters(form)
            .filter(|(name, _)| is_action(name))
            .map(|(_, value)| decode(value))
            .collect()
    }

    fn has_target(&self, target: &str) -> bool {
        self.apis.iter().any(|api| api.has_target(target))
    }

    /// All `Content-Type` headers in lower case, without spaces or a final UTF-8 charset.
    fn content_type(&self) -> String {
        self.request
            .header("content-type")
            .collect::<Vec<_>>()
            .join(",")
            .replace(' ', "")
            .trim_end_matches(";charset=utf-8")
            .to_owned()
    }
}

/// The operations that these REST APIs would run, the most specific first.
fn routed_actions(
    apis: impl Iterator<Item = &'static AwsApi>,
    resource: &RestRequest<'_>,
) -> Vec<Action> {
    let mut routes: Vec<_> = apis
        .flat_map(|api| {
            api.routes(resource)
                .into_iter()
                .map(move |route| (api, route))
        })
        .collect();
    routes.sort_by_cached_key(|(_, route)| std::cmp::Reverse(route.precedence()));
    routes
        .into_iter()
        .map(|(api, route)| Action::new(api.name(), route.operation))
        .collect()
}

/// The API and the operation in `/service/API/operation/NAME`.
fn cbor_operation(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix("/service/")?
        .split_once("/operation/")
        .filter(|(api, _)| api.split(['.', '_']).all(is_word))
}

/// The decoded names and the encoded values of a form. Some servers split it at semicolons too.
fn parameters(form: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, &[u8])> {
    form.split(|byte| b"&;".contains(byte)).filter_map(|pair| {
        let mut parts = pair.splitn(2, |byte| *byte == b'=');
        Some((decode(parts.next()?), parts.next().unwrap_or_default()))
    })
}

fn decode(encoded: &[u8]) -> Cow<'_, str> {
    percent_decode(encoded).decode_utf8_lossy()
}

fn is_word(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Whether a content type is JSON, XML or missing, and so not that of a form. A form that is posted
/// to S3 uploads an object.
fn is_json_xml_or_empty(content_type: &str) -> bool {
    matches!(
        content_type,
        "" | "application/json" | "application/x-amz-json-1.1" | "application/xml"
    )
}

#[cfg(test)]
mod tests;
