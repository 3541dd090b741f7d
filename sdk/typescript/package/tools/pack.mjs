// Adds the files that the package shares with the rest of pravo's repository, and removes them again: node pack.mjs add|remove.
// `npm pack` runs this, because it does not follow symbolic links.

import { cpSync, existsSync, rmSync } from "node:fs";
import { basename, join } from "node:path";

const repository = "../../..";
const shared = { LICENSE: "LICENSE", "wit/deps": "wit/provider" };

// Outside of the repository, as in a project's copy of the SDK, the package is already complete.
if (existsSync(join(repository, shared["wit/deps"])) && !existsSync("SHA256SUMS")) {
  for (const [path, source] of Object.entries(shared)) {
    rmSync(path, { recursive: true, force: true });
    if (process.argv[2] === "add") {
      cpSync(join(repository, source), path, { recursive: true, filter: (file) => basename(file) !== "deps" });
    }
  }
}
