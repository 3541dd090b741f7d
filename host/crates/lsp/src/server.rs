//! The main loop, and the life cycle of a session.

mod notifications;

use std::collections::VecDeque;
use std::io::{self, BufReader, Read, Write};
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use gen_lsp_types::Uri;
use lsp_server::{ErrorCode, Message, Notification, Request, RequestId, Response};
use pravo_files::Environment;
use pravo_workspace::Parameters;
use pravo_workspace::preview::Checked;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::checks::{self, Job};
use crate::diagnostics::Published;
use crate::documents::path_of;
use crate::packages::{PackageId, Workspace};
use crate::requests::{self, Answer, error};
use crate::text::Encoding;
use crate::transport;

/// How long typing has to pause before a check begins.
const PAUSE: Duration = Duration::from_millis(50);
/// How many messages are read ahead, in search of cancellations.
const READ_AHEAD: usize = 64;
/// Syntax trees are traversed recursively. Only the pages that are touched take memory.
const STACK_BYTES: usize = 64 << 20;

/// What the command line passes to the server.
#[doc(hidden)]
pub struct Options {
    pub environment: Environment,
    pub parameters: Parameters,
}

/// How a session ended. The protocol wants the exit code to tell.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    AfterShutdown,
    WithoutShutdown,
}

enum Event {
    /// `None` is the end of the input.
    Input(io::Result<Option<Message>>),
    Checked(PackageId, Checked),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Starting,
    Running,
    ShutDown,
}

struct Server<W> {
    output: W,
    phase: Phase,
    workspace: Workspace,
    published: Published,
    can_watch_files: bool,
    events: Receiver<Event>,
    queue: VecDeque<Event>,
    jobs: Sender<(PackageId, Job)>,
    is_checking: bool,
    /// When the pause after the latest change ends.
    next_check: Option<Instant>,
}

/// Serves one editor until it says `exit` or closes the input.
pub fn serve(
    options: Options,
    input: impl Read + Send + 'static,
    output: impl Write + Send + 'static,
) -> io::Result<Ending> {
    let (sender, events) = sync_channel(READ_AHEAD);
    let results = sender.clone();
    spawn("input", move || {
        let mut input = BufReader::new(input);
        loop {
            let read = transport::read(&mut input);
            let is_last = !matches!(read, Ok(Some(_)));
            if sender.send(Event::Input(read)).is_err() || is_last {
                return;
            }
        }
    })?;
    let jobs = checks::start(move |id, checked| _ = results.send(Event::Checked(id, checked)))?;
    let run = move || Server::new(options, output, events, jobs).run();
    spawn("requests", run)?
        .join()
        .unwrap_or_else(|panic| resume_unwind(panic))
}

pub(crate) fn spawn<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    thread::Builder::new()
        .name(name.to_owned())
        .stack_size(STACK_BYTES)
        .spawn(work)
}

/// Turns a panic into an error. The panic hook has already written its message to stderr, which
/// editors keep as a log.
fn guarded<T>(work: impl FnOnce() -> Answer<T>) -> Answer<T> {
    let bug = |_| {
        Err(error(
            ErrorCode::InternalError,
            "pravo failed unexpectedly; please report this bug with the language server's log",
        ))
    };
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(bug)
}

impl<W: Write> Server<W> {
    fn new(
        options: Options,
        output: W,
        events: Receiver<Event>,
        jobs: Sender<(PackageId, Job)>,
    ) -> Self {
        Self {
            output,
            phase: Phase::Starting,
            workspace: Workspace::new(options),
            published: Published::default(),
            can_watch_files: false,
            events,
            queue: VecDeque::new(),
            jobs,
            is_checking: false,
            next_check: None,
        }
    }

    fn run(mut self) -> io::Result<Ending> {
        while self.step()?.is_continue() {}
        Ok(if self.phase == Phase::ShutDown {
            Ending::AfterShutdown
        } else {
            Ending::WithoutShutdown
        })
    }

    fn step(&mut self) -> io::Result<ControlFlow<()>> {
        self.start_check();
        let Some(event) = self.next_event() else {
            return Ok(ControlFlow::Continue(()));
        };
        match event {
            Event::Checked(id, checked) => {
                self.is_checking = false;
                let files = guarded(|| Ok(self.workspace.finish(&id, checked))).unwrap_or_default();
                self.publish(&files)?;
            }
            Event::Input(read) => match read? {
                None => return Ok(ControlFlow::Break(())),
                Some(Message::Notification(notification)) if notification.method == "exit" => {
                    return Ok(ControlFlow::Break(()));
                }
                Some(Message::Notification(notification)) if self.phase == Phase::Running => {
                    self.notice(notification)?
                }
                Some(Message::Request(request)) => {
                    let id = request.id.clone();
                    let response_result = guarded(|| self.answer(request));
                    self.send(Response {
                        id,
                        response_result,
                    })?;
                }
                Some(Message::Notification(_) | Message::Response(_)) => {}
            },
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns `None` if a pause ends first.
    fn next_event(&mut self) -> Option<Event> {
        if self.queue.is_empty() {
            let wait = self
                .next_check
                .filter(|_| !self.is_checking)
                .map_or(Duration::MAX, |due| {
                    due.saturating_duration_since(Instant::now())
                });
            self.queue.push_back(match self.events.recv_timeout(wait) {
                Ok(event) => event,
                Err(RecvTimeoutError::Timeout) => return None,
                Err(RecvTimeoutError::Disconnected) => Event::Input(Ok(None)),
            });
        }
        self.queue.extend(
            self.events
                .try_iter()
                .take(READ_AHEAD.saturating_sub(self.queue.len())),
        );
        self.queue.pop_front()
    }

    fn start_check(&mut self) {
        if self.is_checking || self.next_check.is_none_or(|due| due > Instant::now()) {
            return;
        }
        match guarded(|| Ok(self.workspace.next_job())).ok().flatten() {
            Some(job) => self.is_checking = self.jobs.send(job).is_ok(),
            None => self.next_check = None,
        }
    }

    fn check_after_pause(&mut self) {
        self.next_check = Some(Instant::now() + PAUSE);
    }

    fn answer(&mut self, request: Request) -> Answer<Value> {
        match (self.phase, request.method.as_str()) {
            (Phase::Starting, "initialize") => self.initialize(&request.params),
            (Phase::Starting, _) => Err(error(
                ErrorCode::ServerNotInitialized,
                "the first request must be initialize",
            )),
            (Phase::ShutDown, _) => Err(error(
                ErrorCode::InvalidRequest,
                "the server has been shut down",
            )),
            (Phase::Running, "initialize") => Err(error(
                ErrorCode::InvalidRequest,
                "the server is already initialized",
            )),
            (Phase::Running, "shutdown") => {
                (self.phase, self.next_check) = (Phase::ShutDown, None);
                Ok(Value::Null)
            }
            _ if self.is_cancelled(&request.id) => Err(error(
                ErrorCode::RequestCanceled,
                "the request was cancelled",
            )),
            _ => requests::answer(&mut self.workspace, request),
        }
    }

    fn is_cancelled(&self, id: &RequestId) -> bool {
        self.queue.iter().any(|event| {
            let Event::Input(Ok(Some(Message::Notification(Notification { method, params })))) =
                event
            else {
                return false;
            };
            method == "$/cancelRequest"
                && params.get("id").is_some_and(|other| {
                    RequestId::deserialize(other).is_ok_and(|other| other == *id)
                })
        })
    }

    /// Reads only the fields that it needs, so that an editor's mistake in another one does no
    /// harm.
    fn initialize(&mut self, params: &Value) -> Answer<Value> {
        let list = |pointer| {
            params
                .pointer(pointer)
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
        };
        if list("/capabilities/general/positionEncodings").any(|encoding| encoding == "utf-8") {
            self.workspace.documents.encoding = Encoding::Utf8;
        }
        let folders = list("/workspaceFolders")
            .filter_map(|folder| folder.get("uri"))
            .chain(params.get("rootUri"))
            .filter_map(Value::as_str);
        self.workspace.folders = folders
            .map(|uri| path_of(&Uri::from(uri)))
            .filter(|folder| folder.is_absolute())
            .collect();
        self.can_watch_files = params
            .pointer("/capabilities/workspace/didChangeWatchedFiles/dynamicRegistration")
            == Some(&Value::Bool(true));
        self.configure(params.get("initializationOptions").unwrap_or(&Value::Null))?;
        self.phase = Phase::Running;
        let info = json!({"name": "pravo", "version": env!("CARGO_PKG_VERSION")});
        Ok(
            json!({"capabilities": requests::capabilities(self.workspace.documents.encoding), "serverInfo": info}),
        )
    }

    fn publish(&mut self, checked: &[PathBuf]) -> io::Result<()> {
        let updates = if self.phase == Phase::Running {
            self.published.update(&self.workspace, checked)
        } else {
            Vec::new()
        };
        updates.into_iter().try_for_each(|params| {
            self.send(Notification::new(
                "textDocument/publishDiagnostics".to_owned(),
                params,
            ))
        })
    }

    fn send(&mut self, message: impl Into<Message>) -> io::Result<()> {
        message.into().write(&mut self.output)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use pravo_diag::Diagnostic;
    use pravo_workspace::Error;

    use super::*;

    fn input(message: Value) -> Event {
        Event::Input(Ok(Some(Message::deserialize(message).unwrap())))
    }

    /// Runs a session whose events have all arrived already, and returns what the server sends
    /// after initializing.
    fn session(events: impl IntoIterator<Item = Event>) -> Vec<Value> {
        let ((sender, receiver), mut output) = (channel(), Vec::new());
        [input(json!({"id": 0, "method": "initialize"}))]
            .into_iter()
            .chain(events)
            .for_each(|event| sender.send(event).unwrap());
        drop(sender);
        let options = Options {
            environment: Environment::default(),
            parameters: Parameters::default(),
        };
        Server::new(options, &mut output, receiver, channel().0)
            .run()
            .unwrap();
        let mut output = output.as_slice();
        std::iter::from_fn(|| transport::read(&mut output).unwrap())
            .skip(1)
            .map(|message| json!(message))
            .collect()
    }

    #[test]
    fn a_request_that_is_cancelled_while_it_waits_is_not_handled() {
        let search =
            |id| input(json!({"id": id, "method": "workspace/symbol", "params": {"query": ""}}));
        let sent = session([
            search(1),
            search(2),
            input(json!({"method": "$/cancelRequest", "params": {"id": 1}})),
        ]);
        assert_eq!(
            (&sent[0]["error"]["code"], &sent[1]["result"]),
            (&json!(ErrorCode::RequestCanceled as i32), &json!([]))
        );
    }

    #[test]
    fn diagnostics_from_before_a_change_are_dropped() {
        let document = json!({"uri": "untitled:a", "languageId": "cue", "version": 1, "text": ""});
        let open =
            input(json!({"method": "textDocument/didOpen", "params": {"textDocument": document}}));
        let earlier = Event::Checked(
            PackageId::File("untitled:a".into()),
            Error::of(Diagnostic::error("cue.syntax", "old")).into(),
        );
        let sent = session([open, earlier]);
        assert!(sent.is_empty(), "{sent:?}");
    }

    #[test]
    fn a_panic_becomes_an_error() {
        let answer: Answer<()> = guarded(|| panic!("a bug"));
        assert_eq!(answer.unwrap_err().code, ErrorCode::InternalError as i32);
    }
}
