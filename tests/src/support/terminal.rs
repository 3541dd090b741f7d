//! Runs a command as if somebody were watching it, on a pseudo-terminal.

use std::ffi::CStr;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::sync::Mutex;

use super::sandbox::Ran;

/// Runs a command on a [`Terminal`] without typing anything.
pub fn on_terminal(command: &Command) -> Ran {
    Terminal::start(command).finish()
}

/// A terminal on which pravo is running. Its methods panic if the system refuses an operation.
#[derive(Debug)]
pub struct Terminal {
    child: Child,
    controller: File,
    screen: Vec<u8>,
}

impl Terminal {
    /// Starts a command of a sandbox. Its arguments are passed to a shell, so they may redirect a
    /// stream.
    pub fn start(command: &Command) -> Self {
        Self::start_program("pravo --no-color", command)
    }

    /// Like [`Terminal::start`], with another program in pravo's place.
    pub fn start_program(program: &str, command: &Command) -> Self {
        Self::spawn(Self::shell(program, command))
    }

    /// Like [`Terminal::start`], as on a machine with this lack.
    #[cfg(target_os = "linux")]
    pub fn start_with_lack(command: &Command, lack: super::gateway::MachineLack) -> Self {
        let mut shell = Self::shell("pravo --no-color", command);
        lack.impose_on(&mut shell);
        Self::spawn(shell)
    }

    /// A shell that runs `program` with the arguments, variables and directory of `command`.
    fn shell(program: &str, command: &Command) -> Command {
        let arguments = Vec::from_iter(command.get_args().map(|word| word.to_string_lossy()));
        let line = format!("exec {program} {}", arguments.join(" "));
        let variables = command
            .get_envs()
            .filter_map(|(name, value)| Some((name, value?)));
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &line])
            .current_dir(command.get_current_dir().expect("it runs in a sandbox"))
            .envs(variables)
            .env("TERM", "xterm");
        shell
    }

    fn spawn(shell: Command) -> Self {
        let (controller, device) = open_pair().expect("a terminal can be opened");
        Self {
            child: spawn_on(device, shell).expect("a shell can be started"),
            controller,
            screen: Vec::new(),
        }
    }

    /// Reads on until this text appears, and fails the test if the command ends first.
    #[track_caller]
    pub fn wait_for(&mut self, text: &str) {
        let start = self.screen.len();
        while !self.screen[start..].ends_with(text.as_bytes()) {
            assert!(self.read_byte(), "no {text:?} in:\n{}", self.text());
        }
    }

    /// Types these keys.
    pub fn press(&mut self, keys: &str) {
        self.controller
            .write_all(keys.as_bytes())
            .expect("the terminal takes input");
    }

    /// Waits for the command to end. The screen becomes `stdout`.
    pub fn finish(mut self) -> Ran {
        while self.read_byte() {}
        let status = self.child.wait().expect("the command was started");
        Ran {
            code: status.code().unwrap_or(-1),
            stdout: self.text(),
            stderr: String::new(),
        }
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.screen).replace("\r\n", "\n")
    }

    /// Adds a byte to the screen, or returns `false` if the command has closed the terminal.
    fn read_byte(&mut self) -> bool {
        let mut byte = [0];
        match self.controller.read_exact(&mut byte) {
            Ok(()) => self.screen.extend(byte),
            // Linux reports the end as an error, and macOS as the end of a file.
            Err(error) if error.raw_os_error() == Some(libc::EIO) => return false,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return false,
            Err(error) => panic!("the terminal cannot be read: {error}"),
        }
        true
    }
}

/// Opens the test's and the command's end of a terminal. With `openpty`, the commands of other
/// threads could inherit them and keep the terminal open.
#[expect(unsafe_code, reason = "the standard library has no pseudo-terminals")]
pub(super) fn open_pair() -> io::Result<(File, File)> {
    static NAME_BUFFER: Mutex<()> = Mutex::new(());
    let mut options = File::options();
    options.read(true).write(true).custom_flags(libc::O_NOCTTY);
    let controller = options.open("/dev/ptmx")?;
    let descriptor = controller.as_raw_fd();
    let _turn = NAME_BUFFER.lock();
    // SAFETY: the descriptor is open. `ptsname` returns null or a C string in a static buffer,
    // which is copied while the lock is held.
    let path = unsafe {
        if libc::grantpt(descriptor) != 0 || libc::unlockpt(descriptor) != 0 {
            return Err(io::Error::last_os_error());
        }
        let name = libc::ptsname(descriptor);
        if name.is_null() {
            return Err(io::Error::last_os_error());
        }
        CStr::from_ptr(name).to_string_lossy().into_owned()
    };
    Ok((controller, options.open(path)?))
}

/// Starts a command with the device as its three streams and as its `/dev/tty`.
#[expect(unsafe_code, reason = "the standard library cannot start a session")]
fn spawn_on(device: File, mut command: Command) -> io::Result<Child> {
    command
        .stdin(device.try_clone()?)
        .stdout(device.try_clone()?)
        .stderr(device);
    // SAFETY: the closure makes two system calls without pointers, and neither allocates nor locks.
    unsafe {
        command.pre_exec(|| {
            if libc::setsid() < 0 || libc::ioctl(libc::STDIN_FILENO, libc::TIOCSCTTY as _, 0) < 0 {
                return Err(io::Error::last_os_error());
            }
            Ok(())
        });
    }
    command.spawn()
}
