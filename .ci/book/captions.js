// Labels the blocks of an example. mdBook turns the words after a code fence, such as `cue file=main.cue`, into classes.
for (const code of document.querySelectorAll("pre > code")) {
    const file = [...code.classList].find((name) => name.startsWith("file="));
    const label = file ? file.slice("file=".length) : code.classList.contains("out") ? "Output" : null;
    if (label) {
        const caption = document.createElement("div");
        caption.className = "caption";
        caption.textContent = label;
        code.parentElement.before(caption);
    }
}
