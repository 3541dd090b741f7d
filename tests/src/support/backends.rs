//! Servers on loopback for Terraform's backends `gcs`, `azurerm` and `http`. The real Terraform and
//! pravo both reach them with the same settings and variables.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::process::Command;

use super::parts::{Server, program, reserve_port};
use super::sandbox::Sandbox;

/// The host of the emulated storage account.
const AZURE_HOST: &str = "shop.blob.core.windows.net";

/// The key of that account, which is `a key for this test` in base64.
const AZURE_KEY: &str = "YSBrZXkgZm9yIHRoaXMgdGVzdA==";

/// A running server, and how a project uses it.
#[derive(Debug)]
pub struct BackendServer {
    /// The process.
    pub server: Server,
    /// The type of the `backend` block.
    pub kind: &'static str,
    /// The body of that block.
    pub settings: String,
    /// The assignments that a shell command needs in front of it.
    pub variables: String,
    _files: Sandbox,
}

impl BackendServer {
    /// Starts `fake-gcs-server`, with the bucket `states`.
    ///
    /// # Panics
    /// If it does not start.
    pub fn gcs() -> Option<Self> {
        let port = reserve_port();
        let mut command = Command::new(program("fake-gcs-server")?);
        command.args(["-scheme", "http", "-backend", "memory"]);
        command.args(["-host", "127.0.0.1", "-port", &port.to_string()]);
        command.args(["-public-host", &format!("127.0.0.1:{port}")]);
        let server = Server::start(&mut command, port);

        let json = "Content-Type: application/json";
        let created = server.request("POST", "/storage/v1/b", json, r#"{"name": "states"}"#);
        assert_eq!(created.0, 200, "{}", created.1);

        let url = server.url();
        Some(Self {
            server,
            kind: "gcs",
            settings: format!(
                "bucket = \"states\"\nprefix = \"shop\"\naccess_token = \"test\"\n\
                 storage_custom_endpoint = \"{url}/storage/v1/\""
            ),
            variables: String::new(),
            _files: Sandbox::new(),
        })
    }

    /// Starts Azurite, with the container `states`.
    ///
    /// Terraform has no setting for an emulator. So the variables name a proxy that leads only to
    /// Azurite, and a certificate with which Azurite stands for the account's real host.
    ///
    /// # Panics
    /// If it does not start.
    pub fn azure() -> Option<Self> {
        let azurite = program("azurite-blob")?;
        let files = Sandbox::new();
        let identity = rcgen::generate_simple_self_signed([AZURE_HOST.into(), "127.0.0.1".into()]);
        let identity = identity.expect("a certificate can be generated");
        files.write("certificate.pem", identity.cert.pem());
        files.write("key.pem", identity.signing_key.serialize_pem());
        let certificate = files.path().join("certificate.pem");

        let port = reserve_port();
        let mut command = Command::new(azurite);
        command.current_dir(files.path());
        command.args(["--blobHost", "127.0.0.1", "--blobPort", &port.to_string()]);
        command.args(["--cert", "certificate.pem", "--key", "key.pem"]);
        command.args(["--inMemoryPersistence", "--skipApiVersionCheck"]);
        command.arg("--disableTelemetry");
        command.env("AZURITE_ACCOUNTS", format!("shop:{AZURE_KEY}"));
        let server = Server::start(&mut command, port);

        let created = Command::new(program("python3")?)
            .args(["-c", include_str!("azure_container.py")])
            .args([&port.to_string(), AZURE_KEY])
            .env("SSL_CERT_FILE", &certificate)
            .status();
        assert!(created.expect("Python starts").success());

        Some(Self {
            server,
            kind: "azurerm",
            settings: "storage_account_name = \"shop\"\ncontainer_name = \"states\"\n\
                       key = \"state\"\nsnapshot = true"
                .to_owned(),
            variables: format!(
                "ARM_ACCESS_KEY={AZURE_KEY} NO_PROXY= no_proxy= HTTPS_PROXY=http://127.0.0.1:{} \
                 SSL_CERT_FILE={}",
                proxy_to(port),
                certificate.display()
            ),
            _files: files,
        })
    }

    /// Starts a server that follows GitLab's documentation. The state is at `/shop`.
    pub fn gitlab() -> Option<Self> {
        let port = reserve_port();
        let mut command = Command::new(program("python3")?);
        command.args(["-c", include_str!("gitlab_states.py"), &port.to_string()]);
        let server = Server::start(&mut command, port);

        let address = format!("{}/shop", server.url());
        Some(Self {
            server,
            kind: "http",
            settings: format!(
                "address = \"{address}\"\nlock_address = \"{address}/lock\"\n\
                 unlock_address = \"{address}/lock\"\nlock_method = \"POST\"\n\
                 unlock_method = \"DELETE\""
            ),
            variables: "TF_HTTP_USERNAME=job TF_HTTP_PASSWORD=token".to_owned(),
            _files: Sandbox::new(),
        })
    }
}

/// Starts a proxy that connects every client to one port on loopback, and returns its own port.
fn proxy_to(port: u16) -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
    let address = listener.local_addr().expect("it is bound");
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            std::thread::spawn(move || tunnel(client, port));
        }
    });
    address.port()
}

fn tunnel(mut client: TcpStream, port: u16) -> io::Result<()> {
    // The client sends nothing after the head of its CONNECT until it has the response.
    let head = BufReader::new(&client).lines().map_while(Result::ok);
    head.take_while(|line| !line.is_empty()).for_each(drop);
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;

    let mut from_client = client.try_clone()?;
    let mut to_server = server.try_clone()?;
    std::thread::spawn(move || {
        io::copy(&mut from_client, &mut to_server)?;
        to_server.shutdown(Shutdown::Write)
    });
    io::copy(&mut server, &mut client)?;
    client.shutdown(Shutdown::Write)
}
