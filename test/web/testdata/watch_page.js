// Runs in each page of TestPagesAtRandom before the page's own scripts. It records the server's
// answers, and describes what a page shows. It uses nothing of the scripts that it checks.
const plainFetch = fetch;
const parse = (html) => new DOMParser().parseFromString(html, "text/html");
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const visible = (element) => element.checkVisibility();

let requests = 0;
/** The last page that the server has sent to a script, unless it was an autosave or a question. */
let answer;
let earlier;
/** The page that stayed after a No. A refresh that has no place for the typed text leaves it too. */
let declined;

// After a No, the page stays as it was.
const plainConfirm = confirm;
globalThis.confirm = (question) => {
  const agreed = plainConfirm(question);
  if (!agreed) answer = earlier;
  declined = agreed ? undefined : earlier;
  return agreed;
};
addEventListener("pointerdown", () => {
  earlier = answer;
});

function record(url, body, status, html, isRefresh) {
  const page = parse(html);
  const aside = ["autosave", "check"].includes(body?.get?.("do"));
  if (aside || !page.querySelector("main[data-app]") || page.querySelector("[data-question]"))
    return;
  if (!isRefresh) declined = undefined;
  answer = { page, url, refused: status >= 400 && !!body };
}

globalThis.fetch = async (url, options) => {
  requests++;
  try {
    const response = await plainFetch(url, options);
    const html = await response.clone().text();
    record(response.url, options?.body, response.status, html, !!options?.headers?.Purpose);
    return response;
  } finally {
    setTimeout(() => requests--, 20);
  }
};

const send = XMLHttpRequest.prototype.send;
XMLHttpRequest.prototype.send = function (body) {
  requests++;
  this.addEventListener("loadend", () => {
    record(this.responseURL, body, this.status, this.responseText);
    setTimeout(() => requests--, 20);
  });
  send.call(this, body);
};

// What only scripts or only browsers without them show, and what is said once.
const ignored = `noscript, tv-toast, tv-pick, tv-copy > button, datalist, output, template, svg,
  .drafts, .history, .value, sql-editor, .savebar, .pages [title], .reader .near,
  [data-key=";"], .earlier > summary, #schedules`;

/** Fields whose values differ between two loads, or that a selection keeps. */
const changing = '[name="horizon"], [name="_seen"]';

const targetOf = (control) => control.getAttribute("href") ?? `${control.name}=${control.value}`;

/** Lists the texts and controls of an element. */
function describe(node, skipped) {
  if (node.nodeType === Node.TEXT_NODE) return node.data.match(/\S+/g) ?? [];
  if (node.nodeType !== Node.ELEMENT_NODE || node.matches(ignored) || skipped(node)) return [];
  if (node.matches("#write")) return ["[compose]"]; // it has checks of its own
  if (node.matches(".letter, .folded:not(.draft)")) {
    return [`[message ${node.querySelector("time").dateTime}]`]; // one that was read is folded
  }
  if (node.matches("input, select, textarea")) {
    return node.matches(changing) ? [] : [`[${node.name}=${node.defaultValue ?? ""}]`];
  }
  const action = node.matches("button, a") ? [`[${targetOf(node)}]`] : [];
  return [...action, ...[...node.childNodes].flatMap((child) => describe(child, skipped))];
}

/** Returns where two pages differ, or "". */
function difference(page, skipped) {
  const [got, want] = [document, page].map((p) => describe(p.querySelector("main"), skipped));
  const at = got.findIndex((word, i) => word !== want[i]);
  if (at < 0 && got.length === want.length) return "";
  const from = Math.max(0, (at < 0 ? got.length : at) - 6);
  const [ours, theirs] = [got, want].map((words) => words.slice(from, from + 24).join(" "));
  return `it shows "${ours}" in place of "${theirs}"`;
}

const spaced = (element) => element.innerHTML.replace(/<[^>]*>|&nbsp;/g, " ");
const textOf = (field) => (field.isContentEditable ? spaced(field) : field.value);
const fields = (root) => all('input:not([type="hidden"]), textarea, .paper', root);
const words = (text) => text.match(/\b[a-z]+\d+x\b/g) ?? [];
const addresses = (text) => [...new Set(text.match(/[a-z]+@[a-z.]+[a-z]/g))].sort();
const recipients = (name) =>
  all(`#write mail-people:has([name="${name}"])`)
    .flatMap((field) => all(".recipient", field).map((chip) => chip.title))
    .concat(all(`#write [name="${name}"]`).map((field) => field.value))
    .join(" ");

let chosen;

globalThis.watch = {
  idle: () =>
    document.readyState === "complete" &&
    !requests &&
    !document.querySelector(".busy, .loading, [inert], [data-arrived], #write:not(:has(.paper))"),

  /** Counts the elements that a person could reach. */
  count: (selector) => all(selector).filter((e) => visible(e.closest("details") ?? e)).length,

  /** Unfolds one of them and scrolls to it. It returns its middle, unless something covers that. */
  aim(selector, index) {
    chosen = all(selector).filter((e) => visible(e.closest("details") ?? e))[index];
    if (!chosen) return [];
    if (!chosen.matches("summary")) chosen.closest("details")?.setAttribute("open", "");
    chosen.scrollIntoView({ block: "center" });
    const box = chosen.getBoundingClientRect();
    const point = [box.x + box.width / 2, box.y + Math.min(box.height / 2, 12)];
    return chosen.contains(document.elementFromPoint(...point)) ? point : [];
  },

  /** Puts the caret where a person would go on writing. */
  caret() {
    chosen.focus();
    if (!chosen.isContentEditable) return chosen.select();
    getSelection().setPosition(chosen, 0);
  },

  /** The test's words in the chosen field, and in its form. */
  inField: () => words(textOf(chosen)),
  inForm() {
    const form = chosen.form ?? chosen.closest("form");
    const controls = [...(form?.elements ?? []), ...all(".paper", form ?? chosen)];
    return words(controls.map(textOf).join(" "));
  },
  typed: () => words(fields(document).map(textOf).join(" ")),

  focus() {
    const { activeElement: field } = document;
    return field.matches("input, textarea, .paper") ? `${field.name} ${textOf(field)}` : "";
  },

  /** The message directly above the buttons under a conversation. */
  above() {
    const letter = all(".letter").at(-1);
    return {
      From: addresses(letter.querySelector(".sender").textContent)[0],
      Recipients: addresses(spaced(letter.querySelector(".recipients dl"))),
      Words:
        spaced(letter)
          .match(/(?<=Says )body\d+x/)
          ?.slice(0, 1) ?? [],
    };
  },

  compose() {
    const form = document.querySelector("#write");
    if (!form) return null;
    return {
      Draft: form.draft.value,
      Subject: form.subject.value,
      To: addresses(recipients("to")),
      Cc: addresses(recipients("cc")),
      Words: words(spaced(form.querySelector(".paper"))),
      Files: words(
        all(".files, .pending", form)
          .map((e) => spaced(e))
          .join(" "),
      ),
    };
  },

  /** Returns how the page differs from what it would be without script, or "". */
  async difference(typed) {
    // A form stays as it was while something is typed in it.
    const holds = (form) =>
      fields(form).some((f) => words(textOf(f)).some((w) => typed.includes(w)));
    const name = (form) => `${form.getAttribute("id")} ${form.elements.do?.value}`;
    const kept = all("main form")
      .filter((f) => holds(f) || f.matches("[data-typed]"))
      .map(name);
    const isKept = (node) => node.matches("form:not(#write)") && kept.includes(name(node));
    if (declined && !document.querySelector("tv-events") && !difference(declined.page, isKept))
      return "";
    if (!document.querySelector("tv-events")) return answer ? difference(answer.page, isKept) : "";

    const options = { headers: { Purpose: "refresh" } };
    const response = await plainFetch(location.href, options);
    const fresh = parse(await response.text());
    const state = (page) => page.querySelector("main").dataset.state;
    if (response.status === 404) return ""; // its message or event is gone, and the page stays
    if (answer?.refused && state(answer.page) === state(fresh))
      return difference(answer.page, isKept);
    return difference(fresh, (node) => isKept(node) || node.matches("[data-once]"));
  },
};
