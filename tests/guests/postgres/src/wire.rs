//! As much of PostgreSQL's protocol as simple queries need. It logs in with a client certificate or
//! a cleartext password.

use pravo_sdk::tcp::Connection;
use pravo_sdk::{Diagnostic, DiagnosticExt, Result};

const SSL_REQUEST: u32 = 80_877_103;
const VERSION_3: u32 = 196_608;
const CLEARTEXT_PASSWORD: [u8; 4] = 3_u32.to_be_bytes();

pub(crate) struct Session(Connection);

fn failure<T>(detail: impl Into<String>) -> Result<T> {
    Err(Diagnostic::error("PostgreSQL failed", detail.into()).into())
}

impl Session {
    pub(crate) fn open(host: &str, port: u16, user: &str, password: &str) -> Result<Self> {
        let mut session = Self(Connection::open(host, port)?);
        session.send(b"", &SSL_REQUEST.to_be_bytes())?;
        if session.0.receive(1)? != b"S" {
            return failure("The server does not offer TLS.");
        }
        session.0.start_tls()?;
        session.send(
            b"",
            &[
                &VERSION_3.to_be_bytes(),
                format!("user\0{user}\0database\0postgres\0\0").as_bytes(),
            ]
            .concat(),
        )?;
        if session.receive()?.1 == CLEARTEXT_PASSWORD {
            session.send(b"p", format!("{password}\0").as_bytes())?;
        }
        session.last_value()?;
        Ok(session)
    }

    /// Returns the last row of a query that has one column.
    pub(crate) fn query(&mut self, statement: &str) -> Result<Option<String>> {
        self.send(b"Q", format!("{statement}\0").as_bytes())?;
        let outcome = self.last_value();
        if outcome.is_err() {
            while self.receive()?.0 != b'Z' {}
        }
        outcome
    }

    /// Reads until the server is ready for the next query.
    fn last_value(&mut self) -> Result<Option<String>> {
        let mut value = None;
        loop {
            match self.receive()? {
                (b'Z', _) => return Ok(value),
                // The value follows the number of columns and its length.
                (b'D', row) => {
                    value = row
                        .get(6..)
                        .map(|text| String::from_utf8_lossy(text).into_owned())
                }
                _ => {}
            }
        }
    }

    fn send(&mut self, kind: &[u8], body: &[u8]) -> Result<()> {
        Ok(self
            .0
            .send(&[kind, &(body.len() as u32 + 4).to_be_bytes(), body].concat())?)
    }

    fn receive(&mut self) -> Result<(u8, Vec<u8>)> {
        let head = self.0.receive(5)?;
        let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
        let body = self.0.receive(length.saturating_sub(4) as usize)?;
        if head[0] != b'E' {
            return Ok((head[0], body));
        }
        failure(
            String::from_utf8_lossy(&body)
                .split('\0')
                .find_map(|field| field.strip_prefix('M'))
                .unwrap_or_default(),
        )
    }
}
