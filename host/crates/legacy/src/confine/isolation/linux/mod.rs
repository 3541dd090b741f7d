//! Starts a process in one of the modes, and connects it to its gateway.
//!
//! Between `fork` and `exec`, the `child` passes the descriptors of its mode to pravo and waits.
//! pravo prepares them on a thread that is not confined, and only then lets it run the provider.

mod child;
mod filter;
mod link;
mod monitor;
mod namespace;
mod notify;
mod opener;
mod sys;

use std::collections::BTreeSet;
use std::io::{self, IoSliceMut, Write as _};
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, Shutdown, TcpListener};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use pravo_net::gateway::Gateway;
use rustix::io::Errno;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, ReturnFlags, recvmsg};
use tokio::process::{Child, Command};

use self::child::{Entry, Steps};
pub(crate) use self::link::Link;
use self::link::{Delivery, served_ports};
use self::namespace::Namespace;
use self::notify::Listener;
pub(in crate::confine) use self::opener::Opener;
use super::Mode;
use crate::confine::{Policy, landlock};
use crate::gateway::Setup;

/// How long a child waits for pravo, which may have been killed.
const CHILD_TIMEOUT: Duration = Duration::from_secs(60);

/// pravo's end of the network of a process.
enum Network {
    Namespace(Namespace),
    Seccomp(Listener),
    Landlock,
}

/// Whether a mode works here. It is tried on a process that has no program to run.
pub(super) fn probe(mode: Mode) -> Result<(), String> {
    static RESULTS: [OnceLock<Result<(), String>>; 3] = [const { OnceLock::new() }; 3];
    let [namespace, seccomp, landlock] = &RESULTS;
    let result = match mode {
        Mode::Namespace => namespace,
        Mode::Seccomp => seccomp,
        Mode::Landlock => landlock,
    };
    let attempt = || {
        let mut command = std::process::Command::new("/dev/null/none");
        let handshake = Handshake::new(&mut command, mode, served_ports(BTreeSet::new()), true)?;
        handshake.run(move || Ok(command.spawn())).map(drop)
    };
    result
        .get_or_init(|| attempt().map_err(|error| explain(mode, &error)))
        .clone()
}

/// The kernel's own words for these errors would mislead.
fn explain(mode: Mode, error: &io::Error) -> String {
    match (mode, Errno::from_io_error(error)) {
        (Mode::Namespace, Some(Errno::NOSPC)) => {
            "user.max_user_namespaces or user.max_net_namespaces allows no more".to_owned()
        }
        (Mode::Seccomp, Some(Errno::BUSY)) => {
            "a program that pravo runs under already uses it".to_owned()
        }
        _ => pravo_diag::reason(error),
    }
}

/// Starts a process that may write to `private`. The inner error is that of its program.
pub(in crate::confine) fn spawn(
    policy: &Policy,
    setup: &Setup,
    mode: Mode,
    private: &Path,
    command: Command,
) -> Result<io::Result<(Child, Link)>, String> {
    start(policy, setup, mode, private, command).map_err(|error| {
        format!(
            "it cannot be put behind the gateway: {}",
            explain(mode, &error)
        )
    })
}

fn start(
    policy: &Policy,
    setup: &Setup,
    mode: Mode,
    private: &Path,
    mut command: Command,
) -> io::Result<io::Result<(Child, Link)>> {
    let (mut link, delivery) = Link::new(&setup.gateway);
    let open_ports = match mode {
        Mode::Namespace => None,
        Mode::Seccomp => Some(BTreeSet::new()),
        Mode::Landlock => Some(BTreeSet::from([serve_as_proxy(&delivery, &mut command)?])),
    };
    let handshake = Handshake::new(
        command.as_std_mut(),
        mode,
        delivery.ports.clone(),
        setup.is_reviewed,
    )?;
    let runtime = tokio::runtime::Handle::current();
    let (spawned, network) = handshake.run(move || {
        landlock::restrict_thread(policy, open_ports.as_ref(), private)
            .map_err(io::Error::other)?;
        let _context = runtime.enter();
        Ok(command.spawn())
    })?;
    network.serve(&delivery, &mut link)?;
    Ok(spawned.map(|child| (child, link)))
}

/// Offers the gateway to a process as its HTTP proxy, and returns the port.
fn serve_as_proxy(delivery: &Delivery, command: &mut Command) -> io::Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    let address = listener.local_addr()?;
    command.envs(
        ["HTTPS_PROXY", "HTTP_PROXY", "https_proxy", "http_proxy"]
            .map(|name| (name, delivery.gateway.proxy_url(address))),
    );
    delivery.accept(listener, Gateway::serve_proxy)?;
    Ok(address.port())
}

impl Network {
    fn serve(self, delivery: &Delivery, link: &mut Link) -> io::Result<()> {
        match self {
            Self::Namespace(namespace) => link.monitor = Some(namespace.serve(delivery)?),
            Self::Seccomp(listener) => listener.serve(delivery)?,
            Self::Landlock => {}
        }
        Ok(())
    }
}

/// The exchange between pravo and a child that has not run its program yet.
struct Handshake {
    mode: Mode,
    ports: BTreeSet<u16>,
    ours: UnixStream,
    theirs: UnixStream,
}

impl Handshake {
    fn new(
        command: &mut std::process::Command,
        mode: Mode,
        ports: BTreeSet<u16>,
        is_reviewed: bool,
    ) -> io::Result<Self> {
        let (ours, theirs) = UnixStream::pair()?;
        theirs.set_read_timeout(Some(CHILD_TIMEOUT))?;
        let entry = match mode {
            Mode::Namespace => Entry::Namespace {
                listeners: ports.len(),
            },
            Mode::Seccomp => Entry::Notify(filter::notifying().map_err(io::Error::other)?),
            Mode::Landlock => Entry::Nothing,
        };
        Steps::new(
            theirs.try_clone()?,
            entry,
            filter::denying(mode, is_reviewed).map_err(io::Error::other)?,
        )?
        .add_to(command);
        Ok(Self {
            mode,
            ports,
            ours,
            theirs,
        })
    }

    /// Calls `spawn` on a thread of its own, which it may confine. It returns once the child has
    /// run its program or failed to.
    fn run<T: Send>(
        self,
        spawn: impl FnOnce() -> io::Result<io::Result<T>> + Send,
    ) -> io::Result<(io::Result<T>, Network)> {
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, || {
                let spawned = spawn();
                // Other children may have inherited copies, so closing a socket would not wake the
                // other side.
                let _ = self.theirs.shutdown(Shutdown::Both);
                spawned
            })?;
            let network = self.prepare();
            let _ = self.ours.shutdown(Shutdown::Write);
            let spawned = thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            match network? {
                Some(network) => Ok((spawned, network)),
                None => Err(spawned
                    .err()
                    .unwrap_or_else(|| io::Error::other("its process was killed"))),
            }
        })
    }

    /// Returns `None` if the child has failed.
    fn prepare(&self) -> io::Result<Option<Network>> {
        let mut descriptors = Vec::new();
        let process = loop {
            match self.receive()? {
                Some((_, Some(descriptor))) => descriptors.push(descriptor),
                Some((process, None)) => break process,
                None => return Ok(None),
            }
        };
        let network = match self.mode {
            Mode::Namespace => {
                Network::Namespace(Namespace::prepare(process, descriptors, &self.ports)?)
            }
            Mode::Seccomp => Network::Seccomp(Listener::prepare(process, descriptors)?),
            Mode::Landlock => Network::Landlock,
        };
        (&self.ours).write_all(&[0])?;
        Ok(Some(network))
    }

    /// Receives the child's process ID, with a descriptor unless this is its last message.
    fn receive(&self) -> io::Result<Option<(u32, Option<OwnedFd>)>> {
        let mut process = [0; 4];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut ancillary = RecvAncillaryBuffer::new(&mut space);
        let receive = || {
            recvmsg(
                &self.ours,
                &mut [IoSliceMut::new(&mut process)],
                &mut ancillary,
                RecvFlags::CMSG_CLOEXEC,
            )
        };
        let received = rustix::io::retry_on_intr(receive)?;
        if received.flags.contains(ReturnFlags::CTRUNC) {
            return Err(Errno::MFILE.into());
        }
        let descriptor = ancillary.drain().find_map(|message| {
            if let RecvAncillaryMessage::ScmRights(mut all) = message {
                all.next()
            } else {
                None
            }
        });
        Ok((received.bytes == process.len()).then(|| (u32::from_ne_bytes(process), descriptor)))
    }
}
