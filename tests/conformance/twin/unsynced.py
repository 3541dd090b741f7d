"""Histories in which pravo has migrated without syncing, and colleagues go on with Terraform."""

from configuration import DATA
from history import LENGTH, MIGRATE, History, Step, Stop

# Nothing depends on this resource, so one tool can replace it without the other noticing.
SPARE = f"{DATA}.spare"


class UnsyncedHistory(History):
    provider_weight = 3
    share_of_pravo = 0

    def record(self) -> list[Step]:
        self.setup.has_variable = False
        self.setup.files = {"spare.tf": f'resource "{DATA}" "spare" {{}}\n'}
        episodes = self.edits() | {self.fail: 12, self.swap_aliases: 20, self.replace_provider: 0}
        self.apply()
        self.catch_up()
        if self.chance(0.5):
            self.apply(is_for_pravo=True)
        while len(self.steps) < LENGTH - 2:
            self.play(episodes)
            if not self.steps[-1].is_for_pravo and self.chance(0.8):
                self.catch_up()
        self.apply()
        has_converged = self.steps[-1].code == 0
        self.catch_up()
        if has_converged and self.chance(0.5):
            self.apply_with_both()
        self.edit()
        self.apply(is_for_pravo=True)
        return self.steps

    def catch_up(self) -> None:
        self.run(*MIGRATE, is_for_pravo=True)

    def swap_aliases(self) -> None:
        if self.project.kind != DATA:
            self.project.swap_aliases()
            self.apply()

    def apply_with_both(self) -> None:
        self.apply(f"-replace={SPARE}", is_for_pravo=True)
        if self.chance(0.5):
            self.change()
        else:
            self.apply(f"-replace={SPARE}")
            self.stop = Stop.CONFLICT
        self.catch_up()
        self.stop = None
