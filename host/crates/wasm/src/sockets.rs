//! Explains why WASI's sockets fail. They are always denied, and the guest learns only "permission
//! denied", which is all that it could tell the user.
//!
//! The attempt does not end the call, because a library may probe for sockets and do without them.

use wasmtime::component::Linker;
use wasmtime_wasi::p2::bindings::sockets::{ip_name_lookup, tcp_create_socket, udp_create_socket};
use wasmtime_wasi::sockets::{WasiSockets, WasiSocketsCtxView, WasiSocketsView};

use crate::bindings::provider::ConfigureOutcome;
use crate::bindings::types;
use crate::guest::Guest;
use crate::manifest::Inspection;

/// What a provider's author uses in place of sockets.
pub const SOCKET_ADVICE: &str = "send requests with the SDK's http module, and use its tcp module \
                                 for other protocols; \"Common crates\" in the Rust SDK's reference \
                                 shows how to connect an API client";

/// The interfaces with which a component creates a socket or looks up a name. Rust's standard
/// library imports them only if the program does so.
const OPENING_INTERFACES: [&str; 3] = [
    "wasi:sockets/ip-name-lookup@",
    "wasi:sockets/tcp-create-socket@",
    "wasi:sockets/udp-create-socket@",
];

/// Whether a component has code that opens sockets of its own.
pub fn opens_sockets(component: &Inspection) -> bool {
    component.imports.iter().any(|import| {
        OPENING_INTERFACES
            .iter()
            .any(|interface| import.starts_with(interface))
    })
}

/// The paragraph that is added to the error of a call in which the guest has tried a socket.
pub(crate) fn explanation() -> String {
    format!(
        "The provider tried to open a socket of its own. The sandbox denies that, whatever the \
         provider's permissions are. Its author has to {SOCKET_ADVICE}."
    )
}

/// Links WASI's interfaces for creating sockets and looking up names a second time, with a wrapper
/// that notes each call. Every use of the network begins there. The results stay the same.
pub(crate) fn note_attempts(linker: &mut Linker<Guest>) -> wasmtime::Result<()> {
    fn noting_attempt(guest: &mut Guest) -> WasiSocketsCtxView<'_> {
        guest.call.has_tried_socket = true;
        guest.sockets()
    }
    ip_name_lookup::add_to_linker::<Guest, WasiSockets>(linker, noting_attempt)?;
    tcp_create_socket::add_to_linker::<Guest, WasiSockets>(linker, noting_attempt)?;
    udp_create_socket::add_to_linker::<Guest, WasiSockets>(linker, noting_attempt)
}

/// Adds the explanation to the errors in a guest's answer, if the guest has tried a socket.
pub(crate) fn explained<T: GuestAnswer>(mut answer: T, guest: &Guest) -> T {
    if guest.call.has_tried_socket {
        answer.for_each_diagnostic(&mut |diagnostic| {
            if diagnostic.severity == types::Severity::Error {
                let detail = format!("{}\n{}", diagnostic.detail, explanation());
                diagnostic.detail = detail.trim_start().to_owned();
            }
        });
    }
    answer
}

/// What a function of the guest returns.
pub(crate) trait GuestAnswer {
    fn for_each_diagnostic(&mut self, change: &mut dyn FnMut(&mut types::Diagnostic));
}

impl GuestAnswer for types::Diagnostic {
    fn for_each_diagnostic(&mut self, change: &mut dyn FnMut(&mut types::Diagnostic)) {
        change(self);
    }
}

impl<T: GuestAnswer> GuestAnswer for Vec<T> {
    fn for_each_diagnostic(&mut self, change: &mut dyn FnMut(&mut types::Diagnostic)) {
        for answer in self {
            answer.for_each_diagnostic(change);
        }
    }
}

macro_rules! answers_with_diagnostics {
    ($($type:ty),*) => {$(
        impl GuestAnswer for $type {
            fn for_each_diagnostic(&mut self, change: &mut dyn FnMut(&mut types::Diagnostic)) {
                self.diagnostics.for_each_diagnostic(change);
            }
        }
    )*};
}

answers_with_diagnostics!(
    ConfigureOutcome,
    types::ObjectOutcome,
    types::OpenOutcome,
    types::Outcome,
    types::PlanOutcome
);
