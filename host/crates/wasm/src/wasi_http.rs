//! Lets a component import `wasi:http` without using it. JavaScript runtimes import it for `fetch`,
//! whether or not a program calls that.

use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, Linker, ResourceType};

use crate::failure::Refused;
use crate::guest::Guest;

/// The resources that `wasi:http` takes from `wasi:io`, which defines them.
const FROM_WASI_IO: [&str; 4] = ["input-stream", "output-stream", "io-error", "pollable"];

/// Defines every item of `wasi:http` that the component imports. A call fails, and names the
/// interface to use instead.
pub(crate) fn refuse_calls(
    linker: &mut Linker<Guest>,
    component: &Component,
) -> wasmtime::Result<()> {
    let engine = component.engine();
    for (interface, import) in component
        .component_type()
        .imports(engine)
        .filter(|(name, _)| name.starts_with("wasi:http/"))
    {
        let ComponentItem::ComponentInstance(imported) = import.ty else {
            continue;
        };
        let mut instance = linker.instance(interface)?;
        for (name, export) in imported.exports(engine) {
            match export.ty {
                ComponentItem::ComponentFunc(_) => {
                    instance.func_new(name, |_, _, _, _| Err(refusal()))?
                }
                ComponentItem::Resource(_) if !FROM_WASI_IO.contains(&name) => {
                    instance.resource(name, ResourceType::host::<()>(), |_, _| Ok(()))?
                }
                _ => {}
            }
        }
    }
    Ok(())
}

fn refusal() -> wasmtime::Error {
    wasmtime::Error::new(Refused(
        "it called wasi:http, as fetch() does; a provider sends its requests through \
         pravo:provider/http"
            .to_owned(),
    ))
}
