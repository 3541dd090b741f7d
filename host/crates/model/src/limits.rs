//! Limits on the resources that a provider may use, and the error for exceeding one.
//!
//! Every limit is defined in [`Limit`]'s table, with a name, a default and an environment variable
//! that changes it. So no limit is parsed without being enforced, or enforced without a way to
//! raise it.

use std::fmt;
use std::time::Duration;

/// One limit. It applies to each call of a provider, unless stated otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Limit {
    /// Bytes of all linear memories and tables of one instance together.
    Memory,
    /// Bytes of the call stack.
    Stack,
    /// The CPU time that a call actually used.
    CpuTime,
    /// The elapsed time of a call, including time blocked in host calls.
    WallClock,
    /// Bytes in a single transfer between host and provider: a result, the arguments of one host
    /// call, a file that is read, or a response.
    Transfer,
    /// Live handles of one instance.
    Handles,
    /// Bytes of log and progress text of a call.
    Log,
    /// Log and progress lines per second. Any more are dropped.
    LogRate,
    /// Bytes that a call writes to files.
    Written,
    /// Files and directories that a call creates.
    Files,
    /// Bytes of a component.
    Component,
    /// Concurrent instances of one provider. Further calls wait.
    Instances,
    /// The time for one attempt at a request, until the end of its response. It also applies to a
    /// command that prints a credential.
    RequestTime,
    /// Requests in flight to one host; further ones wait.
    Requests,
    /// Requests per second to one host. Further ones wait.
    RequestRate,
}

/// How a limit's value is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Bytes,
    Seconds,
    Count,
}

/// One row in the table of limits. Durations are in milliseconds.
struct LimitDefinition {
    name: &'static str,
    unit: Unit,
    default: u64,
    maximum: u64,
}

impl Limit {
    /// Every limit.
    pub const ALL: [Limit; 15] = [
        Limit::Memory,
        Limit::Stack,
        Limit::CpuTime,
        Limit::WallClock,
        Limit::Transfer,
        Limit::Handles,
        Limit::Log,
        Limit::LogRate,
        Limit::Written,
        Limit::Files,
        Limit::Component,
        Limit::Instances,
        Limit::RequestTime,
        Limit::Requests,
        Limit::RequestRate,
    ];

    /// The limit's name in messages and in the documentation.
    pub fn name(self) -> &'static str {
        self.definition().name
    }

    /// The environment variable that sets the limit.
    pub fn variable(self) -> String {
        format!(
            "PRAVO_LIMIT_{}",
            self.name().to_ascii_uppercase().replace('-', "_")
        )
    }

    /// The limit's name, unit, default and maximum.
    fn definition(self) -> LimitDefinition {
        const MIB: u64 = 1 << 20;
        let (name, unit, default, maximum) = match self {
            Limit::Memory => ("memory", Unit::Bytes, 256 * MIB, 4096 * MIB),
            Limit::Stack => ("stack", Unit::Bytes, MIB, 64 * MIB),
            Limit::CpuTime => ("cpu-time", Unit::Seconds, 30_000, 86_400_000),
            Limit::WallClock => ("wall-clock", Unit::Seconds, 120_000, 86_400_000),
            Limit::Transfer => ("transfer", Unit::Bytes, 16 * MIB, 1024 * MIB),
            Limit::Handles => ("handles", Unit::Count, 1_000, 100_000),
            Limit::Log => ("log", Unit::Bytes, MIB, 1024 * MIB),
            Limit::LogRate => ("log-rate", Unit::Count, 1_000, 1_000_000),
            Limit::Written => ("written", Unit::Bytes, 256 * MIB, 1 << 50),
            Limit::Files => ("files", Unit::Count, 1_000, 100_000_000),
            Limit::Component => ("component", Unit::Bytes, 64 * MIB, 1024 * MIB),
            Limit::Instances => ("instances", Unit::Count, 16, 1_000),
            Limit::RequestTime => ("request-time", Unit::Seconds, 60_000, 86_400_000),
            Limit::Requests => ("requests", Unit::Count, 16, 256),
            Limit::RequestRate => ("request-rate", Unit::Count, 1_000, 1_000_000),
        };
        LimitDefinition {
            name,
            unit,
            default,
            maximum,
        }
    }
}

/// The values of all limits. One that has not been set has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Limits([Option<u64>; Limit::ALL.len()]);

/// An invalid value for a limit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{variable} is {text:?}, which is not a valid value for the limit {name}: {reason}")]
pub struct LimitError {
    /// The environment variable.
    pub variable: String,
    /// The limit.
    pub name: &'static str,
    /// The value of the variable.
    pub text: String,
    /// What is expected.
    pub reason: String,
}

impl Limits {
    /// The value of a limit, in milliseconds if it is a duration.
    pub fn get(&self, limit: Limit) -> u64 {
        self.chosen(limit)
            .unwrap_or_else(|| limit.definition().default)
    }

    fn chosen(&self, limit: Limit) -> Option<u64> {
        // The array has one element for each limit, in declaration order.
        self.0.get(limit as usize).copied().flatten()
    }

    /// A value as `usize`.
    pub fn size(&self, limit: Limit) -> usize {
        usize::try_from(self.get(limit)).unwrap_or(usize::MAX)
    }

    /// A value as a duration.
    pub fn time(&self, limit: Limit) -> Duration {
        Duration::from_millis(self.get(limit))
    }

    /// Changes one limit, given in milliseconds if it is a duration. A value above the maximum is
    /// clamped.
    #[must_use]
    pub fn with(mut self, limit: Limit, value: u64) -> Self {
        if let Some(place) = self.0.get_mut(limit as usize) {
            *place = Some(value.clamp(1, limit.definition().maximum));
        }
        self
    }

    /// Like [`Limits::with`], unless the limit has been set already.
    #[must_use]
    pub fn with_default(self, limit: Limit, value: u64) -> Self {
        let value = self.chosen(limit).unwrap_or(value);
        self.with(limit, value)
    }

    /// The limits for an apply whose type requests a timeout of `seconds`. The CPU time grows by
    /// the same factor over its default.
    #[must_use]
    pub fn for_apply(self, seconds: Option<u64>) -> Self {
        let LimitDefinition {
            default, maximum, ..
        } = Limit::WallClock.definition();
        let asked = seconds.unwrap_or(0).saturating_mul(1_000).min(maximum);
        let wall_clock = self.get(Limit::WallClock).max(asked);
        let cpu_time = self.get(Limit::CpuTime) * asked.max(default) / default;
        self.with(Limit::WallClock, wall_clock)
            .with(Limit::CpuTime, cpu_time)
    }

    /// The maximum size of a data source's result, which often holds the file or response that it
    /// read in several encodings.
    pub fn data_result(&self) -> usize {
        self.size(Limit::Transfer).saturating_mul(4)
    }

    /// The defaults, overridden by the `PRAVO_LIMIT_<NAME>` variables. Sizes take the units of
    /// [`parse_size`], and durations an optional `ms`, `s` (the default) or `m`.
    ///
    /// # Errors
    /// If a variable has an invalid value or is not the name of a limit.
    pub fn from_environment(
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, LimitError> {
        let mut limits = Self::default();
        for (variable, text) in variables {
            if !variable.starts_with("PRAVO_LIMIT_") {
                continue;
            }
            let Some(limit) = Limit::ALL
                .into_iter()
                .find(|limit| limit.variable() == variable)
            else {
                let known: Vec<_> = Limit::ALL.iter().map(|limit| limit.name()).collect();
                return Err(LimitError {
                    variable,
                    name: "?",
                    text,
                    reason: format!(
                        "there is no such limit; the limits are {}",
                        known.join(", ")
                    ),
                });
            };
            let value = parse(limit, &text).map_err(|reason| LimitError {
                variable,
                name: limit.name(),
                text,
                reason,
            })?;
            limits = limits.with(limit, value);
        }
        Ok(limits)
    }

    /// The error for a provider that exceeds a limit.
    pub fn exceeded(&self, limit: Limit) -> Exceeded {
        Exceeded {
            limit,
            value: self.get(limit),
        }
    }
}

/// Parses the value of a limit's variable, with an optional unit. The error says what is expected.
fn parse(limit: Limit, text: &str) -> Result<u64, String> {
    let LimitDefinition { unit, maximum, .. } = limit.definition();
    let value = match unit {
        Unit::Bytes => parse_size(text),
        Unit::Seconds => {
            parse_with_unit(text, &[("ms", 1), ("s", 1_000), ("m", 60_000), ("", 1_000)])
        }
        Unit::Count => parse_with_unit(text, &[("", 1)]),
    };
    match value {
        Some(value) if (1..=maximum).contains(&value) => Ok(value),
        Some(_) => Err(format!("from 1 to {}", show(unit, maximum))),
        None => Err(match unit {
            Unit::Bytes => "a number of bytes, such as 1048576, 512KiB or 64MiB".to_owned(),
            Unit::Seconds => "a duration, such as 30, 500ms, 30s or 5m".to_owned(),
            Unit::Count => "a number".to_owned(),
        }),
    }
}

/// Parses a number of bytes with an optional unit, such as `512MiB`, `2GB` or `1000`.
pub fn parse_size(text: &str) -> Option<u64> {
    let units = [
        ("", 1),
        ("B", 1),
        ("K", 1_000),
        ("KB", 1_000),
        ("KiB", 1 << 10),
        ("M", 1_000_000),
        ("MB", 1_000_000),
        ("MiB", 1 << 20),
        ("G", 1_000_000_000),
        ("GB", 1_000_000_000),
        ("GiB", 1 << 30),
    ];
    parse_with_unit(text, &units)
}

/// Parses a whole number that is followed by one of the `units`, and applies that unit's factor.
fn parse_with_unit(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let text = text.trim();
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let number: u64 = text.strip_suffix(unit)?.parse().ok()?;
    let (_, factor) = units.iter().find(|(name, _)| *name == unit.trim_start())?;
    number.checked_mul(*factor)
}

/// Writes a value so that [`parse`] reads it.
fn show(unit: Unit, value: u64) -> String {
    let units: &[(u64, &str)] = match unit {
        Unit::Bytes => &[
            (1 << 30, "GiB"),
            (1 << 20, "MiB"),
            (1 << 10, "KiB"),
            (1, ""),
        ],
        Unit::Seconds => &[(60_000, "m"), (1_000, "s"), (1, "ms")],
        Unit::Count => &[(1, "")],
    };
    let fitting = units
        .iter()
        .find(|(factor, _)| value >= *factor && value.is_multiple_of(*factor));
    fitting.map_or_else(
        || value.to_string(),
        |(factor, suffix)| format!("{}{suffix}", value / factor),
    )
}

/// A limit that was exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Exceeded {
    /// The limit.
    pub limit: Limit,
    /// Its value, in milliseconds if it is a duration.
    pub value: u64,
}

impl fmt::Display for Exceeded {
    /// `it exceeded its memory limit of 256MiB; raise it with PRAVO_LIMIT_MEMORY=512MiB`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LimitDefinition {
            name,
            unit,
            maximum,
            ..
        } = self.limit.definition();
        let bytes = if unit == Unit::Bytes
            && show(unit, self.value)
                .bytes()
                .all(|byte| byte.is_ascii_digit())
        {
            " bytes"
        } else {
            ""
        };
        write!(
            f,
            "it exceeded its {name} limit of {}{bytes}",
            show(unit, self.value)
        )?;
        if self.value < maximum {
            write!(
                f,
                "; raise it with {}={}",
                self.limit.variable(),
                show(unit, self.value.saturating_mul(2).min(maximum))
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, text: &str) -> Result<Limits, LimitError> {
        Limits::from_environment([
            ("HOME".to_owned(), "/".to_owned()),
            (name.to_owned(), text.to_owned()),
        ])
    }

    #[test]
    fn every_limit_has_its_own_place_name_and_variable() {
        for (place, limit) in Limit::ALL.into_iter().enumerate() {
            assert_eq!(limit as usize, place);
            let changed = read(&limit.variable(), "7").unwrap();
            for other in Limit::ALL {
                assert_eq!(
                    changed.get(other) != Limits::default().get(other),
                    other == limit,
                    "{} {}",
                    limit.name(),
                    other.name()
                );
            }
        }
    }

    #[test]
    fn values_have_units() {
        for (name, text, limit, value) in [
            ("PRAVO_LIMIT_MEMORY", "512MiB", Limit::Memory, 512 << 20),
            ("PRAVO_LIMIT_MEMORY", "64 MB", Limit::Memory, 64_000_000),
            ("PRAVO_LIMIT_MEMORY", "65536", Limit::Memory, 65536),
            ("PRAVO_LIMIT_CPU_TIME", "500ms", Limit::CpuTime, 500),
            ("PRAVO_LIMIT_CPU_TIME", "2", Limit::CpuTime, 2_000),
            ("PRAVO_LIMIT_WALL_CLOCK", "5 m", Limit::WallClock, 300_000),
            ("PRAVO_LIMIT_FILES", "12", Limit::Files, 12),
        ] {
            assert_eq!(read(name, text).unwrap().get(limit), value, "{name}={text}");
        }
        for (name, text) in [
            ("PRAVO_LIMIT_MEMORY", ""),
            ("PRAVO_LIMIT_MEMORY", "0"),
            ("PRAVO_LIMIT_MEMORY", "5s"),
            ("PRAVO_LIMIT_MEMORY", "8GiB"),
            ("PRAVO_LIMIT_FILES", "5MiB"),
            ("PRAVO_LIMIT_CPU_TIME", "-1"),
            ("PRAVO_LIMIT_CPU_TIME", "99999999999999999999"),
            ("PRAVO_LIMIT_MEMROY", "5"),
        ] {
            assert!(read(name, text).is_err(), "{name}={text}");
        }
    }

    #[test]
    fn a_type_stretches_both_times_and_shortens_none() {
        let times = |seconds| {
            [Limit::WallClock, Limit::CpuTime]
                .map(|limit| Limits::default().for_apply(seconds).time(limit).as_secs())
        };
        assert_eq!(
            [None, Some(1), Some(3_600), Some(u64::MAX)].map(times),
            [[120, 30], [120, 30], [3_600, 900], [86_400, 21_600]]
        );
    }

    #[test]
    fn the_documentation_has_every_limit() {
        let page = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../docs/reference/limits.md"
        ))
        .unwrap();
        for limit in Limit::ALL {
            let LimitDefinition {
                name,
                unit,
                default,
                ..
            } = limit.definition();
            let row = format!(
                "| {name} | `{}` | `{}` |",
                limit.variable(),
                show(unit, default)
            );
            assert!(
                page.contains(&row),
                "missing in docs/reference/limits.md: {row}"
            );
        }
    }

    #[test]
    fn an_exceeded_limit_says_how_to_raise_it() {
        let limits = Limits::default();
        assert_eq!(
            limits.exceeded(Limit::Memory).to_string(),
            "it exceeded its memory limit of 256MiB; raise it with PRAVO_LIMIT_MEMORY=512MiB"
        );
        assert_eq!(
            limits.exceeded(Limit::CpuTime).to_string(),
            "it exceeded its cpu-time limit of 30s; raise it with PRAVO_LIMIT_CPU_TIME=1m"
        );
        let most = limits.with(Limit::Memory, u64::MAX);
        assert_eq!(
            most.exceeded(Limit::Memory).to_string(),
            "it exceeded its memory limit of 4GiB"
        );
    }
}
