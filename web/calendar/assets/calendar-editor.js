// The form of an event: the end follows the start, guests are completed, and their days are shown.
const $ = (selector) => document.querySelector(selector);
const timeOf = (fields, edge) =>
  Date.parse(`${fields[edge + "-date"].value}T${fields[edge + "-time"].value}Z`);
const offer = (field, values) =>
  field.list?.replaceChildren(...values.map((v) => new Option("", v)));

let length; // of the event before its start was changed
document.addEventListener("focusin", ({ target: field }) => {
  if (field.name?.startsWith("start-")) {
    length = timeOf(field.form.elements, "end") - timeOf(field.form.elements, "start");
  }
  if (field.name === "zone") offer(field, Intl.supportedValuesOf("timeZone"));
});

function keepLength(fields) {
  const end = new Date(timeOf(fields, "start") + length).toJSON();
  if (end) [fields["end-date"].value, fields["end-time"].value] = end.slice(0, 16).split("T");
}

async function ask(url, options) {
  const answer = await fetch(url, { ...options, redirect: "error" });
  return answer.ok ? answer.text() : "";
}

async function complete(field, signal) {
  const [, before, typed] = field.value.match(/^(.*,\s*|)(.*)$/);
  if (!typed) return;
  const found = await Promise.all(["/mail/contacts/match", "/calendar/guests"]
    .map((path) => ask(`${path}?q=${encodeURIComponent(typed)}`, { signal })));
  offer(field, [...new Set(found.join("").split("\n"))].filter(Boolean).map((who) => before + who));
}

async function showSchedules(form, signal) {
  const body = new URLSearchParams(new FormData(form, form.querySelector('[value="check"]')));
  const page = await ask(form.action, { method: "POST", body, signal });
  const fresh = new DOMParser().parseFromString(page, "text/html").querySelector("#schedules");
  if (fresh) form.querySelector("#schedules").replaceWith(fresh);
}

let asking;
document.addEventListener("input", ({ target: field }) => {
  const { form, name } = field;
  if (!form?.matches("#editor")) return;
  form.dataset.typed = "";
  if (field.closest(".times")) $('#view [href="#subject"]')?.remove(); // the draft is elsewhere now
  if (name.startsWith("start-")) keepLength(form.elements);
  if (field.closest(".repeat") && form.scope?.value === "one") form.scope.value = "following";
  if (name !== "guests" && !(form.guests?.value && /^(start|end|all)-|zone/.test(name))) return;
  asking?.abort();
  const { signal } = (asking = new AbortController());
  setTimeout(() => Promise.allSettled(
    [showSchedules(form, signal), name === "guests" && complete(field, signal)]), 250);
});
