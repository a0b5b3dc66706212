// The calendar's keys, and its scroll position.
const $ = (selector) => document.querySelector(selector);
const main = $("main");

let view, opened; // the kind of view that is shown; the entry whose panel is
function shown(quiet) {
  const now = $("#view");
  if (!now.checkVisibility()) view = null; // a phone shows the panel alone
  else if (now.dataset.key !== view) {
    view = now.dataset.key;
    now.scrollTop = ($(".hours")?.offsetHeight ?? 0) * 6.75 / 24;
  }
  if (quiet) return;
  $(".entry[aria-current]")?.scrollIntoView({ block: "nearest" });
  if (opened && !$(".panel")) {
    $(`[data-focus="${opened}"]`)?.focus();
    opened = null;
  }
}
shown();
document.addEventListener("tv:shown", (e) => shown(e.detail.quiet));

main.addEventListener("click", (e) => {
  if (!e.defaultPrevented) opened = e.target.closest("[data-focus]")?.dataset.focus ?? opened;
  if (!e.target.closest('[href="#keys"]')) return;
  e.preventDefault();
  $("#keys").showModal();
});

// Who dictates must be able to turn single letters off (WCAG 2.1.4).
const letters = $("#letters");
letters.checked = localStorage.getItem("calendar-letters") !== "false";
letters.onchange = () => localStorage.setItem("calendar-letters", letters.checked);

function neighbour(by) {
  const all = [...document.querySelectorAll("#view [data-focus]")];
  return all[Math.max(0, all.indexOf(document.activeElement) + by)];
}

document.addEventListener("keydown", (e) => {
  if (e.defaultPrevented || e.ctrlKey || e.metaKey || e.altKey || e.isComposing) return;
  if ($("dialog[open], .menu[open], :popover-open")) return;
  const typing = e.target.matches("input, select, textarea");
  if (e.key !== "Escape" && (!letters.checked || typing)) return;
  const field = { q: $("#quick"), "/": $("#search"), n: neighbour(1), p: neighbour(-1) }[e.key];
  const link = $(`[aria-keyshortcuts="${CSS.escape(e.key)}"]`);
  if (field || link) e.preventDefault();
  field?.focus();
  link?.click();
});
