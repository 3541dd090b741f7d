//! What the included modules import from the rest of their crate. Connections are bytes in memory.

use std::sync::{Mutex, MutexGuard};

use crate::names::{Destination, Names};
use crate::proxy::ProxyLogin;

pub const MAX_CONNECTIONS: usize = 1;

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap()
}

pub struct Gateway {
    pub names: Names,
    pub proxy: ProxyLogin,
    /// Whether the input has the proxy's password anywhere.
    pub has_password: bool,
}

impl Gateway {
    pub fn admit(&self, _: &str) -> Option<()> {
        Some(())
    }

    pub fn refuse(&self, _: &str, _: &str) {
        assert!(self.has_password);
    }

    pub async fn serve_http<C>(&self, _: C, _: http::Origin) {
        assert!(self.has_password);
    }

    pub async fn serve_destination(&self, _: connection::Client, destination: &Destination) {
        assert!(self.has_password);
        destination
            .http_hosts()
            .for_each(|host| crate::check_host(&host));
    }
}

pub mod connection {
    use std::io::Cursor;
    use std::time::Duration;

    use tokio::io::{Join, Sink};

    pub const IDLE_TIME: Duration = Duration::from_secs(300);

    pub type Client = Join<Cursor<Vec<u8>>, Sink>;

    pub mod client {
        pub const MAX_HEADER_BYTES: u32 = 1024;
    }

    pub mod address {
        use pravo_model::capability::Host;

        pub fn host_of(url: &url::Url) -> Option<Host> {
            let name = url.host_str()?.trim_end_matches('.');
            let host = format!("{name}:{}", url.port_or_known_default()?);
            host.parse().ok().filter(|host: &Host| !host.is_wildcard())
        }
    }
}

pub mod credential {
    pub mod resolved {
        pub fn basic_token(_: &str, _: &str) -> &'static str {
            crate::PASSWORD
        }
    }
}

pub mod error {
    pub type Error = String;

    pub enum ErrorCode {
        Denied,
        Invalid,
        Other,
        TooLarge,
    }

    impl ErrorCode {
        pub fn because(self, message: impl Into<String>) -> Error {
            message.into()
        }
    }
}

pub mod filter {
    use bytes::Bytes;

    pub trait Filter {
        fn push(&mut self, chunk: Bytes) -> Result<Bytes, String>;
        fn pause(&mut self) -> Bytes;
        fn finish(&mut self) -> Result<Bytes, String>;
    }
}

pub mod http {
    pub enum Origin {
        Proxy,
    }
}

pub mod constant_time {
    pub fn verify_slices_are_equal(a: &[u8], b: &[u8]) -> Result<(), ()> {
        (a == b).then_some(()).ok_or(())
    }
}

pub mod rand {
    pub fn fill(_: &mut [u8]) -> Result<(), ()> {
        Ok(())
    }
}
