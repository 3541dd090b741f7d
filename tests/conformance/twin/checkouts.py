"""Histories in which roots are cloned and copied, and states are moved and deleted."""

from history import LENGTH, MIGRATE, Episodes, History, Step, Stop
from machine import Event


class CheckoutHistory(History):
    """The tools share each checkout's `.terraform`."""

    def record(self) -> list[Step]:
        self.setup.shares_data_directory = True
        self.project.has_partial_backend = self.chance(0.5)
        self.project.has_library = self.chance(0.5)
        episodes: Episodes = {
            self.run_job: 2,
            self.release_for_jobs: 6,
            self.release_and_upgrade: 3,
            self.forget_variable: 2,
            self.copy_root: 3,
            self.split_root: 3,
            self.move_state: 3,
            self.delete_state: 2,
            self.lose_state: 2,
            self.switch_workspace: 2,
        }
        self.apply()
        while len(self.steps) < LENGTH:
            self.play(episodes if self.chance(0.7) else self.edits())
        return self.steps

    def new_root(self, *events: Event) -> None:
        self.setup.root = f"root-{len(self.steps)}"
        self.setup.events += events
        self.setup.has_variable = True

    def new_key(self) -> None:
        self.project.key = f"states-{len(self.steps)}"

    def let_pravo_apply(self) -> None:
        """Gives pravo the pins and records that are about to go out of date."""
        if not (self.steps[-1].is_for_pravo and self.steps[-1].arguments[0] == "apply"):
            self.apply(is_for_pravo=True)

    def look_and_apply(self) -> None:
        plan = ["plan", "-detailed-exitcode", *self.variables()]
        if command := self.random.choice([["output", "-json"], plan, []]):
            self.run(*command, is_for_pravo=True)
        self.apply(is_for_pravo=True)

    def run_job(self) -> None:
        if self.project.key:
            self.new_root(Event.CLONE)
            self.change()

    def release_for_jobs(self) -> None:
        if self.project.has_library and self.project.key:
            self.let_pravo_apply()
            self.new_root(Event.RELEASE, Event.CLONE)
            self.apply()
            self.new_root(Event.CLONE)
            self.apply(is_for_pravo=not self.steps[-1].is_for_pravo)

    def release_and_upgrade(self) -> None:
        """The copy that Terraform has installed counts until Terraform replaces it."""
        if self.project.has_library:
            self.run("init", is_for_pravo=False)
            self.setup.events.append(Event.RELEASE)
            self.run("init", is_for_pravo=True)
            self.apply(is_for_pravo=True)
            if self.chance(0.6):
                self.project.upgrades += 1
                self.run("init", "-upgrade", is_for_pravo=False)
                self.apply(is_for_pravo=True)

    def forget_variable(self) -> None:
        """A job applies a new stage, and has only the committed files to go by."""
        self.let_pravo_apply()
        self.new_root(Event.CLONE)
        self.setup.has_variable = False
        if self.project.key:
            self.new_key()
        self.apply(is_for_pravo=True)

    def copy_root(self) -> None:
        self.let_pravo_apply()
        self.new_root(Event.COPY, Event.CLEAN)
        if self.project.key:
            self.new_key()
        else:
            self.stop = Stop.DELETED
        self.look_and_apply()

    def split_root(self) -> None:
        root, key = self.setup.root, self.project.key
        if key and self.can_back_up():
            self.new_root(Event.COPY)
            self.new_key()
            self.run(*MIGRATE)
            self.forget()
            self.setup.root, self.project.key = root, key
            self.setup.events.append(Event.RETURN)
            self.apply(is_for_pravo=True)

    def move_state(self) -> None:
        self.new_key()
        self.run(*MIGRATE)
        self.change()

    def delete_state(self) -> None:
        self.let_pravo_apply()
        self.setup.events.append(Event.DELETE)
        if self.chance(0.7):
            self.stop = Stop.DELETED
        else:
            self.apply(is_for_pravo=False)
            self.stop = Stop.UNRELATED
        self.look_and_apply()

    def lose_state(self) -> None:
        if self.steps[-1].workspace == "default":
            self.let_pravo_apply()
            self.setup.events.append(Event.LOSS)
            self.stop = Stop.LOST
            self.look_and_apply()
