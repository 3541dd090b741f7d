//! `pravo state log` and `diff`.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::state::{Origin, Record, StateView, TransactionId, TransactionRecord};
use pravo_model::{Address, Prefixes, Value};
use pravo_workspace::activity;
use pravo_workspace::records::Schemas;
use pravo_workspace::state::history::existing;
use serde::Serialize;
use serde_json::{Value as Json, json};

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::render::diff::{Body, write_body};
use crate::render::document::{attributes, head};
use crate::render::marks::Marks;
use crate::render::plan::View;
use crate::render::text::some_of;
use crate::render::time::utc;

/// A transaction as the log shows it.
#[derive(Serialize)]
struct LoggedTransaction {
    #[serde(flatten)]
    record: TransactionRecord,
    origin: Option<Origin>,
    /// The addresses of the records that it wrote, removed or moved.
    addresses: BTreeSet<Address>,
    /// Whether a provider has written or was refused, although no record has changed.
    #[serde(skip)]
    has_notable_activity: bool,
}

impl LoggedTransaction {
    /// Collects what the log shows about a transaction.
    fn read(view: &dyn StateView, mut record: TransactionRecord) -> Result<Self, Failure> {
        if record.ended.is_none() {
            count_written_records(view, &mut record)?;
        }
        let before = TransactionId(record.id.saturating_sub(1));
        let id = TransactionId(record.id);
        let written = view
            .history(before, id)?
            .into_iter()
            .map(|entry| entry.address);
        let addresses: BTreeSet<_> = written
            .chain(view.moves(before, id)?.into_iter().map(|(_, now)| now))
            .collect();
        Ok(Self {
            record,
            origin: view.origin(id)?,
            has_notable_activity: addresses.is_empty()
                && activity::stored(view, id)?
                    .is_some_and(|report| report.has_writes_or_refusals()),
            addresses,
        })
    }

    /// Whether the transaction has ended without any effect. The log hides those without `--all`.
    fn is_idle(&self) -> bool {
        let TransactionRecord {
            command,
            ended,
            added,
            changed,
            destroyed,
            imported,
            failed,
            ..
        } = &self.record;
        let has_counts = [added, changed, destroyed, imported, failed]
            .iter()
            .any(|count| **count > 0);
        self.addresses.is_empty()
            && !has_counts
            && !self.has_notable_activity
            && ended.is_some()
            && !command.starts_with("state ")
    }

    /// Formats the transaction as one line of the log.
    fn line(&self) -> String {
        let TransactionRecord {
            id,
            command,
            begun,
            ended,
            added,
            changed,
            destroyed,
            imported,
            failed,
        } = &self.record;

        let imported = if *imported > 0 {
            format!("{imported} imported, ")
        } else {
            String::new()
        };
        let failed = if *failed > 0 {
            format!(", {failed} failed")
        } else {
            String::new()
        };
        let open = if ended.is_none() {
            " (interrupted, or still running)"
        } else {
            ""
        };
        let counts = format!(
            "{imported}{added} added, {changed} changed, {destroyed} destroyed{failed}{open}"
        );

        let Origin {
            user, host, job, ..
        } = self.origin.clone().unwrap_or_default();
        let who = if self.origin.is_some() {
            format!("{user}@{host}")
        } else {
            String::new()
        };

        let columns = [
            id.to_string(),
            utc(*begun),
            command.clone(),
            counts,
            who,
            some_of(&self.addresses, 5),
            job.unwrap_or_default(),
        ];
        columns
            .into_iter()
            .filter(|column| !column.is_empty())
            .collect::<Vec<_>>()
            .join("  ")
            .replace(char::is_control, " ")
    }
}

/// Prints the transactions, newest first. If any addresses are `wanted`, prints only the
/// transactions that changed those or anything under them.
pub(super) fn log(
    context: &CommandContext,
    view: &dyn StateView,
    wanted: &[Address],
    all: bool,
    json: bool,
) -> Outcome {
    let mut log: Vec<LoggedTransaction> = view
        .transactions()?
        .into_iter()
        .rev()
        .map(|record| LoggedTransaction::read(view, record))
        .collect::<Result<_, _>>()?;

    let prefixes = Prefixes::from_iter(wanted);
    log.retain(|logged| {
        wanted.is_empty()
            || logged
                .addresses
                .iter()
                .any(|address| prefixes.cover(address))
    });

    if json {
        let mut document = head("log");
        document.insert("transactions".into(), json!(log));
        context.terminal.json(&Json::Object(document));
    } else {
        log.iter()
            .filter(|logged| all || !logged.is_idle())
            .for_each(|logged| context.terminal.line(&logged.line()));
    }
    Ok(Done::Success)
}

/// Derives the counts of an unfinished transaction from the records that it wrote.
fn count_written_records(
    view: &dyn StateView,
    transaction: &mut TransactionRecord,
) -> Result<(), Failure> {
    let before = TransactionId(transaction.id.saturating_sub(1));
    let id = TransactionId(transaction.id);
    let written: BTreeSet<Address> = view
        .history(before, id)?
        .into_iter()
        .map(|entry| entry.address)
        .collect();
    for address in written {
        let object = |at| {
            Ok::<_, Failure>(
                view.record_at(&address, at)?
                    .and_then(|record| record.object),
            )
        };
        // A version that the store has lost is not counted.
        match (object(before), object(id)?) {
            (Ok(None), Some(_)) => transaction.added += 1,
            (Ok(Some(_)), None) => transaction.destroyed += 1,
            (Ok(Some(old)), Some(new)) if old != new => transaction.changed += 1,
            _ => {}
        }
    }
    Ok(())
}

/// Prints how the records differ between two transactions, sorted by address.
pub(super) fn diff(
    context: &CommandContext,
    view: &dyn StateView,
    from: u64,
    to: u64,
    show_sensitive: bool,
) -> Outcome {
    if from > to {
        return Err(Failure::message(
            "state.transaction",
            format!("transaction {from} is later than {to}: name the earlier one first"),
        ));
    }

    let from = existing(view, from)?;
    let to = existing(view, to)?;
    let moved: BTreeMap<Address, Address> = view
        .moves(from, to)?
        .into_iter()
        .map(|(before, now)| (now, before))
        .collect();
    let mut touched: BTreeSet<Address> = moved.keys().cloned().collect();
    touched.extend(
        view.history(from, to)?
            .into_iter()
            .map(|entry| entry.address),
    );

    let shown = View {
        paint: context.terminal.out,
        show_sensitive,
    };
    let schemas = Schemas::new(&context.base);
    for address in touched {
        let before = view
            .record_at(&address, from)?
            .map(|record| schemas.mark(record));
        let after = view
            .record_at(&address, to)?
            .map(|record| schemas.mark(record));
        if let (Some(previous), Some(_), Some(_)) = (moved.get(&address), &before, &after) {
            context
                .terminal
                .print(&format!("  # {previous} has moved to {address}\n\n"));
        }
        context
            .terminal
            .print(&diff_text(&address, before.as_ref(), after.as_ref(), shown));
    }
    Ok(Done::Success)
}

/// Formats how the record at an address differs between two transactions. Empty if its attributes
/// are the same.
fn diff_text(
    address: &Address,
    before: Option<&Record>,
    after: Option<&Record>,
    view: View,
) -> String {
    let (what, record) = match (before, after) {
        (None, Some(record)) => ("was added", record),
        (Some(record), None) => ("was removed", record),
        (Some(_), Some(record)) => ("was changed", record),
        (None, None) => return String::new(),
    };

    let object = |record: Option<&Record>| {
        record
            .and_then(|record| record.object.as_ref())
            .map_or(Value::Null, attributes)
    };
    let old = object(before);
    let new = object(after);
    if what == "was changed" && old == new {
        return String::new();
    }

    let objects = [before, after]
        .into_iter()
        .flatten()
        .filter_map(|record| record.object.as_ref());
    let sensitive: Vec<_> = objects
        .flat_map(|object| object.sensitive.clone())
        .collect();
    let mut out = format!("  # {address} ({}) {what}\n", record.type_name);
    let hidden = view.hidden(&sensitive);
    write_body(
        &mut out,
        Body {
            before: &old,
            after: &new,
            hidden: &hidden,
            forces: &Marks::default(),
        },
        4,
        view.paint,
    );
    out.push('\n');
    out
}
