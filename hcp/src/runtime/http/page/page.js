// Refreshes the page, and filters while you type. The server renders everything.
"use strict";

const INTERVAL_MS = 10_000;
const TYPING_MS = 200;
let timer;
let latest = 0;

function schedule(delay) {
  clearTimeout(timer);
  timer = setTimeout(refresh, delay);
}

async function load() {
  const answer = await fetch(location.href, { signal: AbortSignal.timeout(INTERVAL_MS) });
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  // A proxy may answer with its login page.
  return answer.ok && page.querySelector("#content[data-live]") ? page : null;
}

function identity(fold) {
  return [...(fold.closest("article")?.querySelectorAll(".name, h3") ?? [])].map((part) => part.textContent).join();
}

function show(page) {
  document.title = page.title;
  const focused = document.activeElement.getAttribute("href");
  for (const part of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(part.id);
        // What a person has unfolded stays so.
    const unfolded = [...part.querySelectorAll("details[open]")].map(identity);
    for (const fold of fresh.querySelectorAll("details")) fold.open = unfolded.includes(identity(fold));
if (!part.isEqualNode(fresh)) part.replaceWith(fresh);
  }
  if (focused && document.activeElement === document.body) {
    document.querySelector(`main a[href="${CSS.escape(focused)}"]`)?.focus({ preventScroll: true });
  }
}

async function refresh() {
  const number = ++latest;
  const page = await load().catch(() => null);
  if (number !== latest) return;
  document.getElementById("offline").hidden = Boolean(page);
  document.body.classList.toggle("offline", !page);
  if (page) show(page);
  else document.title = "Stale data";
  schedule(INTERVAL_MS);
}

document.getElementById("refresh").addEventListener("click", (event) => {
  event.preventDefault();
  schedule(0);
});
document.getElementById("filter")?.addEventListener("input", ({ target }) => {
  history.replaceState(null, "", `?${new URLSearchParams(new FormData(target.form))}`);
  schedule(TYPING_MS);
});
// Browsers slow down the timers of a hidden tab.
document.addEventListener("visibilitychange", () => document.hidden || schedule(0));
schedule(INTERVAL_MS);
