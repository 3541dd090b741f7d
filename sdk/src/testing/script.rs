//! A scripted HTTP server for tests.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use crate::http::native::with_server;
use crate::http::{Error, ErrorCode, Request, Response, Result};

/// A server that expects certain requests in a certain order.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Script {
    expected: Rc<RefCell<VecDeque<Exchange>>>,
    received: Rc<RefCell<Vec<Request>>>,
}

type Exchange = (String, Result<Response>);

impl Script {
    /// A server that expects nothing yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Expects a request, such as `GET /zones?page=2`, and returns `response` for it.
    pub fn answer(self, request: &str, response: Response) -> Self {
        self.expected
            .borrow_mut()
            .push_back((request.to_owned(), Ok(response)));
        self
    }

    /// Expects a request, and fails it without a response.
    pub fn fail(self, request: &str, code: ErrorCode) -> Self {
        self.expected.borrow_mut().push_back((
            request.to_owned(),
            Err(Error::new(code, format!("{request}: {code:?}"))),
        ));
        self
    }

    /// Runs `operation` against this server.
    ///
    /// # Errors
    /// The operation's error.
    ///
    /// # Panics
    /// Panics if a request differs from the next expected one, or if the operation succeeds while
    /// requests are still expected.
    pub fn run<T>(&self, operation: impl FnOnce() -> crate::Result<T>) -> crate::Result<T> {
        let script = self.clone();
        let result = with_server(move |request| script.serve(request), operation)?;
        let missing: Vec<_> = self
            .expected
            .take()
            .into_iter()
            .map(|(request, _)| request)
            .collect();
        assert!(missing.is_empty(), "the provider did not send {missing:?}");
        Ok(result)
    }

    /// The requests received so far.
    pub fn requests(&self) -> Vec<Request> {
        self.received.borrow().clone()
    }

    fn serve(&self, request: &Request) -> Result<Response> {
        self.received.borrow_mut().push(request.clone());
        let line = format!("{} {}", request.method, request.path());
        let Some((expected, answer)) = self.expected.borrow_mut().pop_front() else {
            panic!("the provider sent {line} after the end of the script")
        };
        assert_eq!(
            line, expected,
            "the provider sent a different request than the script expects"
        );
        answer
    }
}
