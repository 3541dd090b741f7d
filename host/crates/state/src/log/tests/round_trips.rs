//! The requests that overlap or are left out, and what is still noticed.

use super::history::fresh;
use super::*;

/// A store on which something happens just before a chosen write arrives.
struct Eventful {
    store: Memory,
    /// The name of the object, and the event. The first attempt to write that object is lost.
    event: Mutex<Option<(String, Event)>>,
}

type Event = Box<dyn FnOnce(&Memory) + Send>;

#[async_trait]
impl ObjectStorage for Eventful {
    async fn get(&self, name: &str) -> Result<Option<StoredObject>, StoreFault> {
        self.store.get(name).await
    }

    async fn put(
        &self,
        name: &str,
        bytes: &[u8],
        expected: Option<&Version>,
    ) -> Result<Option<Version>, StoreFault> {
        let due = locked(&self.event).take_if(|(chosen, _)| chosen == name);
        let Some((_, event)) = due else {
            return self.store.put(name, bytes, expected).await;
        };
        // The read that overlaps with this write still finds the store as it was.
        tokio::task::yield_now().await;
        event(&self.store);
        Err(StoreFault::Unavailable("restarting".into()))
    }

    async fn list(&self, folder: &str, after: &str) -> Result<Vec<String>, StoreFault> {
        self.store.list(folder, after).await
    }

    async fn delete(&self, name: &str) -> Result<(), StoreFault> {
        self.store.delete(name).await
    }
}

fn hint_file(machine: &Machine) -> PathBuf {
    local_directory(machine.0.path()).join(format!("{}.length", file_name(b"test")))
}

#[test]
fn a_store_that_goes_back_during_a_write_is_noticed_before_the_call() {
    let store = Memory::holding(&["a"]);
    let copy = store.contents().objects.clone();
    let entries = copy.keys().filter(|name| name.starts_with("log/")).count() as u64;
    let restore: Event = Box::new(move |store| store.contents().objects = copy);

    // The claim is the next entry, and the intent the one after it.
    let eventful = Eventful {
        store: store.clone(),
        event: Mutex::new(Some((entry_name(entries + 2), restore))),
    };
    let client = StoreClient::new(Arc::new(eventful), "test", Duration::from_secs(60));
    let state = State::remote(client, TERM, Machine::new().context(&[])).unwrap();
    let error = intend(&*state.write("apply").unwrap(), "b").unwrap_err();
    assert!(error.message.contains("no longer has"), "{error}");
    assert_eq!(names(&fresh(&store)).unwrap(), "a");
}

#[test]
fn no_hint_about_the_length_changes_what_is_read() {
    for (finished, unfinished) in [(0, 2), (1, 0), (1, 3), (7, 1)] {
        let store = Memory::default();
        for _ in 0..finished {
            transact(&fresh(&store), [result("a")]);
        }
        // The manifest does not count the entries of a killed run.
        let writer = fresh(&store).write("apply").unwrap();
        for name in ["x", "y", "z"].into_iter().take(unfinished) {
            wait(writer.commit(result(name), Vec::new())).unwrap();
        }
        drop(writer);

        let expected = names(&fresh(&store)).unwrap();
        let numbers = (0..30).chain([u64::MAX]).map(|number| number.to_string());
        for hint in numbers.chain(["-1", "", "x"].map(str::to_owned)) {
            let machine = Machine::new();
            cache::write_copy(&hint_file(&machine), hint.as_bytes());
            assert_eq!(names(&machine.open(&store)).unwrap(), expected, "{hint}");
        }
    }
}

#[test]
fn a_run_leaves_a_hint_for_the_next() {
    let machine = Machine::new();
    transact(&machine.open(&Memory::default()), [result("a")]);
    assert_eq!(std::fs::read_to_string(hint_file(&machine)).unwrap(), "3");
}

#[test]
fn the_lock_reads_what_a_reused_read_has_missed() {
    let store = Memory::holding(&["a"]);
    let state = fresh(&store);
    let _reused = state.reuse_last_read();
    assert_eq!(names(&state).unwrap(), "a");
    state.expect_lock();

    transact(&fresh(&store), [result("b")]);
    let requests = store.contents().requests;
    assert_eq!(names(&state).unwrap(), "a");
    assert_eq!(store.contents().requests, requests);

    let _lock = state.lock("apply").unwrap();
    assert_eq!(names(&state).unwrap(), "ab");
}

#[test]
fn a_lease_that_was_read_ahead_does_not_decide_who_holds_the_lock() {
    let store = Memory::holding(&["a"]);
    let first = fresh(&store);
    let second = fresh(&store);
    second.expect_lock();
    let lock = first.lock("first").unwrap();
    let refusal = second.lock("second").err().unwrap();
    assert!(refusal.message.contains("locked by \"first\""), "{refusal}");

    second.expect_lock();
    names(&second).unwrap();
    drop(lock);
    assert!(second.lock("second").is_ok());
}

#[test]
fn a_new_state_is_read_once_under_its_lock() {
    let store = Memory::default();
    let state = fresh(&store);
    let _lock = state.lock("apply").unwrap();
    let requests = store.contents().requests;
    assert_eq!(names(&state).unwrap(), "");
    assert_eq!(store.contents().requests, requests);
}
