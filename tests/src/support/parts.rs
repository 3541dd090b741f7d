//! The real programs that some tests run against. `.ci/parts` installs them.
//!
//! A function that returns `None` has already reported the test as skipped (see [`skip`]), so the
//! test only has to return.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tokio::net::TcpSocket;

use super::sandbox::repository;
use super::server_log::ServerLog;
use super::skip::{check_tier, skip};

/// How long a server may take to listen, on a busy machine.
pub const START_TIMEOUT: Duration = Duration::from_secs(180);

/// A program on the PATH.
pub fn program(name: &str) -> Option<PathBuf> {
    check_tier(name);
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path)
        .map(|directory| directory.join(name))
        .find(|file| file.is_file());
    found.or_else(|| skip(&format!("{name} is not on the PATH")))
}

/// Terraform 1.11, for the tests of older states.
pub fn older_terraform() -> Option<PathBuf> {
    directory("PRAVO_TEST_OLDER_TERRAFORM_DIR").map(|directory| directory.join("terraform"))
}

/// A mirror in Terraform's layout that has the AWS provider.
pub fn provider_directory() -> Option<PathBuf> {
    directory("PRAVO_TEST_PROVIDER_DIR")
}

/// Like [`provider_directory`], with version 5.
pub fn older_provider_directory() -> Option<PathBuf> {
    directory("PRAVO_TEST_OLDER_PROVIDER_DIR")
}

/// A mirror in Terraform's layout that has `archive`, `external`, `helm`, `kubernetes`, `vault` and
/// `cyrilgdn/postgresql`.
pub fn service_provider_directory() -> Option<PathBuf> {
    directory("PRAVO_TEST_SERVICE_PROVIDER_DIR")
}

/// A mirror in Terraform's layout that has the originals of the bundled `local`, `null`, `random`,
/// `time` and `tls`.
pub fn original_provider_directory() -> Option<PathBuf> {
    directory("PRAVO_TEST_ORIGINAL_PROVIDER_DIR")
}

/// A virtual environment with the requirements of `tests/guests/python`.
pub fn python_environment() -> Option<PathBuf> {
    directory("PRAVO_TEST_PYTHON_ENVIRONMENT")
}

/// Linux's `/proc`, for tests that inspect other processes.
pub fn proc_directory() -> Option<&'static Path> {
    Some(Path::new("/proc"))
        .filter(|directory| directory.join("self/status").exists())
        .or_else(|| skip("this system has no /proc"))
}

fn directory(variable: &str) -> Option<PathBuf> {
    check_tier(variable);
    std::env::var_os(variable)
        .map(PathBuf::from)
        .or_else(|| skip(&format!("{variable} is not set")))
}

/// A loopback port that stays reserved until this process ends.
///
/// A socket is bound to it but does not listen. So Linux never picks the port for anyone else, yet
/// a server that names it and sets `SO_REUSEADDR`, as servers do, can listen there. Until then,
/// connections are refused.
///
/// # Panics
/// If there is none.
pub fn reserve_port() -> u16 {
    let socket = Box::leak(Box::new(
        TcpSocket::new_v4().expect("a socket can be created"),
    ));
    socket
        .bind((Ipv4Addr::LOCALHOST, 0).into())
        .and_then(|()| socket.set_reuseaddr(true))
        .and_then(|()| socket.local_addr())
        .expect("a port is free")
        .port()
}

/// A process that listens on loopback, killed when this is dropped.
#[derive(Debug)]
pub struct Server {
    child: Child,
    _log: ServerLog,
    /// Where it listens.
    pub port: u16,
}

impl Server {
    /// Starts a command and waits until the port accepts connections.
    ///
    /// # Panics
    /// If it exits before that, or never listens.
    pub fn start(command: &mut Command, port: u16) -> Self {
        let log = ServerLog::new(format!("{command:?}"));
        let child = command
            .stdin(Stdio::null())
            .stdout(log.stream())
            .stderr(log.stream())
            .spawn()
            .expect("the server starts");
        let mut server = Self {
            child,
            _log: log,
            port,
        };
        let started = Instant::now();
        while TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err() {
            assert!(
                matches!(server.child.try_wait(), Ok(None)),
                "{command:?} exited before it was ready"
            );
            assert!(
                started.elapsed() < START_TIMEOUT,
                "{command:?} did not start listening in time"
            );
            std::thread::sleep(Duration::from_millis(50));
        }
        server
    }

    /// Starts moto, a mock of the AWS API.
    pub fn moto() -> Option<Self> {
        Some(Self::start_moto(&mut Command::new(program("moto_server")?)))
    }

    /// Like [`Self::moto`], with the changes that `mock_aws.py` describes.
    ///
    /// # Panics
    /// If it does not start.
    pub fn adjusted_moto() -> Option<Self> {
        let script = program("moto_server")?.canonicalize().expect("it exists");
        let mut python = Command::new(script.with_file_name("python3"));
        Some(Self::start_moto(
            python.args(["-c", include_str!("mock_aws.py")]),
        ))
    }

    fn start_moto(command: &mut Command) -> Self {
        let port = reserve_port();
        Self::start(
            command.args(["-H", "127.0.0.1", "-p", &port.to_string()]),
            port,
        )
    }

    /// Its address for HTTP.
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Sends an HTTP request with one extra header, and returns the status and body of the
    /// response.
    ///
    /// # Panics
    /// If there is no response.
    pub fn request(&self, method: &str, path: &str, header: &str, body: &str) -> (u16, String) {
        request(self.port, method, path, header, body)
    }
}

/// Like [`Server::request`], for any port on loopback.
///
/// # Panics
/// If there is no response.
pub fn request(port: u16, method: &str, path: &str, header: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("the server listens");
    let head = format!(
        "{method} {path} HTTP/1.0\r\nHost: 127.0.0.1:{port}\r\n{header}\r\nContent-Length: {}",
        body.len()
    );
    stream
        .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
        .expect("the server reads");
    let mut answer = String::new();
    stream
        .read_to_string(&mut answer)
        .expect("the server answers");
    let (head, body) = answer.split_once("\r\n\r\n").expect("an answer has a head");
    (
        head.split(' ')
            .nth(1)
            .and_then(|status| status.parse().ok())
            .expect("an answer has a status"),
        body.to_owned(),
    )
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A script that runs servers until its standard input is closed, which happens when this is
/// dropped or the test is killed.
#[derive(Debug)]
pub struct Script(Child);

impl Script {
    /// Starts a script, and returns it with the line that it prints when its servers are ready.
    ///
    /// # Panics
    /// If it exits before that.
    pub fn start(command: &mut Command) -> (Self, String) {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut script = Self(child.expect("the script starts"));
        let line = wait_until_ready(&mut script.0, command);
        (script, line)
    }

    /// Starts a store of `tests/bench/stores.py`, and returns it with its port. The store needs the
    /// program `needs`.
    ///
    /// # Panics
    /// If it does not start.
    pub fn store(kind: &str, needs: &str) -> Option<(Self, u16)> {
        program(needs)?;
        let (script, port) = Self::start(
            Command::new(program("python3")?)
                .arg("-B")
                .arg(repository().join("tests/bench/stores.py"))
                .arg(kind),
        );
        Some((script, port.parse().expect("the script prints a port")))
    }
}

/// The first line that a script prints to its piped output.
pub(super) fn wait_until_ready(script: &mut Child, command: &Command) -> String {
    BufReader::new(script.stdout.as_mut().expect("it is piped"))
        .lines()
        .map_while(Result::ok)
        .next()
        .unwrap_or_else(|| panic!("{command:?} exited before it was ready"))
}

impl Drop for Script {
    fn drop(&mut self) {
        // Waiting closes the script's input first.
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::{SocketAddr, TcpListener};

    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's SO_REUSEADDR")]
    fn a_port_stays_reserved_before_and_after_its_server() {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, reserve_port()));
        for _ in 0..2 {
            let stranger = TcpSocket::new_v4().unwrap().bind(address);
            assert_eq!(stranger.unwrap_err().kind(), ErrorKind::AddrInUse);
            drop(TcpListener::bind(address).unwrap());
        }
    }
}
