//! A scripted TCP server for tests.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::rc::Rc;

use crate::tcp::native::{Peer, with_tcp_server};

#[derive(Debug)]
enum DialogueStep {
    Expect(Vec<u8>),
    Reply(Vec<u8>),
    StartTls,
}

/// A TCP server that expects certain bytes and sends its replies, in order. After the last step, it
/// closes the connection.
///
/// ```
/// use pravo_sdk::tcp::Connection;
/// use pravo_sdk::testing::Dialogue;
///
/// let server = Dialogue::new().expect_tls().expect("PING\r\n").reply("+PONG\r\n");
/// let reply = server.run(|| {
///     let mut connection = Connection::open("cache.example", 6379)?;
///     connection.start_tls()?;
///     connection.send(b"PING\r\n")?;
///     Ok(connection.receive(7)?)
/// });
/// assert_eq!(reply.unwrap(), b"+PONG\r\n");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Dialogue(Rc<RefCell<VecDeque<DialogueStep>>>);

impl Dialogue {
    /// A server that expects nothing yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Expects the provider to send these bytes, in any number of writes.
    pub fn expect(self, bytes: impl Into<Vec<u8>>) -> Self {
        self.then(DialogueStep::Expect(bytes.into()))
    }

    /// Sends these bytes to the provider.
    pub fn reply(self, bytes: impl Into<Vec<u8>>) -> Self {
        self.then(DialogueStep::Reply(bytes.into()))
    }

    /// Expects the provider to start TLS.
    pub fn expect_tls(self) -> Self {
        self.then(DialogueStep::StartTls)
    }

    /// Runs `operation` against this server. All of its connections share the steps.
    ///
    /// # Errors
    /// The operation's error.
    ///
    /// # Panics
    /// Panics if the provider does something other than the next step, or if the operation succeeds
    /// while steps are left.
    pub fn run<T>(&self, operation: impl FnOnce() -> crate::Result<T>) -> crate::Result<T> {
        let dialogue = self.clone();
        let result = with_tcp_server(move |_, _| Ok(dialogue.clone()), operation)?;
        assert!(
            self.0.borrow().is_empty(),
            "the provider finished before the step {}",
            self.next_step()
        );
        Ok(result)
    }

    fn then(self, step: DialogueStep) -> Self {
        if !matches!(&step, DialogueStep::Expect(bytes) | DialogueStep::Reply(bytes) if bytes.is_empty())
        {
            self.0.borrow_mut().push_back(step);
        }
        self
    }

    fn next_step(&self) -> String {
        match self.0.borrow().front() {
            Some(DialogueStep::Expect(bytes)) => format!("expect(\"{}\")", bytes.escape_ascii()),
            Some(DialogueStep::Reply(bytes)) => format!("reply(\"{}\")", bytes.escape_ascii()),
            Some(DialogueStep::StartTls) => "expect_tls()".to_owned(),
            None => "after the last one".to_owned(),
        }
    }

    /// Removes bytes from the start of the next step, and the step itself once it is empty.
    fn advance(&self, length: usize) -> usize {
        let mut steps = self.0.borrow_mut();
        match steps.front_mut() {
            Some(DialogueStep::Expect(bytes) | DialogueStep::Reply(bytes))
                if length < bytes.len() =>
            {
                drop(bytes.drain(..length))
            }
            _ => drop(steps.pop_front()),
        }
        length
    }
}

impl Read for Dialogue {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = match self.0.borrow().front() {
            Some(DialogueStep::Reply(bytes)) => bytes.as_slice().read(buffer)?,
            Some(_) => panic!(
                "the provider waits for a reply at the step {}",
                self.next_step()
            ),
            None => 0,
        };
        Ok(self.advance(length))
    }
}

impl Write for Dialogue {
    fn write(&mut self, sent: &[u8]) -> io::Result<usize> {
        let length = match self.0.borrow().front() {
            Some(DialogueStep::Expect(bytes))
                if bytes.starts_with(sent) || sent.starts_with(bytes) =>
            {
                bytes.len().min(sent.len())
            }
            _ => panic!(
                "the provider sent \"{}\" at the step {}",
                sent.escape_ascii(),
                self.next_step()
            ),
        };
        Ok(self.advance(length))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Peer for Dialogue {
    fn start_tls(&mut self) -> io::Result<()> {
        assert!(
            matches!(self.0.borrow().front(), Some(DialogueStep::StartTls)),
            "the provider started TLS at the step {}",
            self.next_step()
        );
        self.advance(0);
        Ok(())
    }
}
