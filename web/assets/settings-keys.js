// @ts-check
// The webmail's shortcuts that need no list of messages, for the pages of a user's settings.
export {};

const destinations = new Map([
  ["c", "/mail/compose"],
  ["?", "/mail/settings/keys"],
  ["gi", "/mail"],
  ["gs", "/mail/starred"],
  ["gt", "/mail?folder=sent"],
  ["gd", "/mail?folder=drafts"],
  ["ga", "/mail/all"],
]);
const typing = "input, textarea, select, [contenteditable], dialog, .menu[open]";
/** The first key of a shortcut of two. */
let prefix = "";

/** Clicks a link, so that a page with unsaved changes can ask first. @param {string} href */
function follow(href) {
  const link = Object.assign(document.createElement("a"), { href });
  document.body.append(link);
  link.click();
  link.remove();
}

document.addEventListener("keydown", (e) => {
  const modified = (e.ctrlKey || e.metaKey || e.altKey) && !e.getModifierState("AltGraph");
  if (modified || e.defaultPrevented) return;
  if (e.target instanceof Element && e.target.closest(typing)) return;
  const keys = prefix + e.key;
  prefix = keys === "g" ? keys : "";
  const destination = destinations.get(keys);
  if (destination) follow(destination);
  else if (keys === "/") document.getElementById("open-palette")?.click();
  else return;
  e.preventDefault();
});
