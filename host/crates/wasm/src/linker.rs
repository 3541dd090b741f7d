//! Links a provider's imports. WASI's randomness and clocks are replaced with versions that check
//! the grants.

use pravo_model::capability::Capability;
use wasmtime::Engine;
use wasmtime::component::{HasSelf, Linker, Resource};
use wasmtime_wasi::clocks::WasiClocksView;
use wasmtime_wasi::p2::DynPollable;
use wasmtime_wasi::p2::bindings::clocks::monotonic_clock;
use wasmtime_wasi::p2::bindings::clocks::wall_clock::{self, Datetime};
use wasmtime_wasi::p2::bindings::random::random;
use wasmtime_wasi::random::WasiRandomView;

use crate::bindings::ProviderWorld;
use crate::clock::{self, Clock};
use crate::guest::{Denied, Guest};

/// Everything that a provider may import.
pub(crate) fn linker(engine: &Engine) -> wasmtime::Result<Linker<Guest>> {
    let mut linker = Linker::new(engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;
    linker.allow_shadowing(true);
    random::add_to_linker::<Guest, HasSelf<Guest>>(&mut linker, |guest| guest)?;
    wall_clock::add_to_linker::<Guest, HasSelf<Guest>>(&mut linker, |guest| guest)?;
    monotonic_clock::add_to_linker::<Guest, HasSelf<Guest>>(&mut linker, |guest| guest)?;
    crate::sockets::note_attempts(&mut linker)?;
    linker.allow_shadowing(false);
    ProviderWorld::add_to_linker::<Guest, HasSelf<Guest>>(&mut linker, |guest| guest)?;
    Ok(linker)
}

/// Returns real randomness or fails, because bytes that only look random would be worse than none.
impl random::Host for Guest {
    fn get_random_bytes(&mut self, length: u64) -> wasmtime::Result<Vec<u8>> {
        self.check_random()?;
        random::Host::get_random_bytes(self.random(), length)
    }

    fn get_random_u64(&mut self) -> wasmtime::Result<u64> {
        self.check_random()?;
        random::Host::get_random_u64(self.random())
    }
}

impl Guest {
    fn check_random(&self) -> wasmtime::Result<()> {
        if self.shared.grants.random {
            return Ok(());
        }
        Err(wasmtime::Error::new(Denied {
            what: "asked for randomness",
            capability: Capability::Random,
        }))
    }

    fn check_reading(&mut self, clock: Clock) -> wasmtime::Result<()> {
        self.call.clock_usage.note_reading(clock);
        if self.call.clock_usage.is_endless() {
            return Err(wasmtime::Error::new(Denied {
                what: "keeps waiting for the clock",
                capability: Capability::Clock,
            }));
        }
        Ok(())
    }
}

impl wall_clock::Host for Guest {
    fn now(&mut self) -> wasmtime::Result<Datetime> {
        if self.shared.grants.clock {
            return wall_clock::Host::now(&mut self.clocks());
        }
        self.check_reading(Clock::Wall).map(|()| Datetime {
            seconds: 0,
            nanoseconds: 0,
        })
    }

    fn resolution(&mut self) -> wasmtime::Result<Datetime> {
        if self.shared.grants.clock {
            wall_clock::Host::resolution(&mut self.clocks())
        } else {
            Ok(Datetime {
                seconds: 1,
                nanoseconds: 0,
            })
        }
    }
}

impl monotonic_clock::Host for Guest {
    fn now(&mut self) -> wasmtime::Result<u64> {
        if self.shared.grants.clock {
            return monotonic_clock::Host::now(&mut self.clocks());
        }
        self.check_reading(Clock::Monotonic)
            .map(|()| clock::MONOTONIC_START.saturating_add(self.slept))
    }

    fn resolution(&mut self) -> wasmtime::Result<u64> {
        if self.shared.grants.clock {
            monotonic_clock::Host::resolution(&mut self.clocks())
        } else {
            Ok(1_000_000_000)
        }
    }

    fn subscribe_instant(&mut self, when: u64) -> wasmtime::Result<Resource<DynPollable>> {
        let now = monotonic_clock::Host::now(self)?;
        self.subscribe_duration(when.saturating_sub(now))
    }

    fn subscribe_duration(&mut self, nanoseconds: u64) -> wasmtime::Result<Resource<DynPollable>> {
        self.note_sleep(nanoseconds);
        self.clocks().subscribe_duration(nanoseconds)
    }
}
