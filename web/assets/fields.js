// @ts-check
// Copies what the server says about a form's fields into the form, which keeps its passwords and files.

/**
 * Returns the controls of a form that have a name.
 * @param {Element} form
 * @param {string} name
 * @returns {HTMLInputElement[]}
 */
function controls(form, name) {
  return Array.from(form.querySelectorAll(`[name="${CSS.escape(name)}"]`));
}

/**
 * Shows a note beside its field, and returns that field's first control.
 * @param {HTMLFormElement} form
 * @param {HTMLElement} note
 * @param {boolean} conflict whether the server has also chosen the field's value
 */
function place(form, note, conflict) {
  const name = note.dataset.field ?? "";
  const ours = controls(form, name);
  const theirs = controls(note.closest("form") ?? note, name);
  if (ours.length !== theirs.length) return;
  for (const [i, control] of conflict ? ours.entries() : []) {
    control.value = theirs[i].value;
    control.checked = theirs[i].checked;
  }
  const marked = theirs.findIndex((c) => c.matches(`[aria-describedby~="${note.id}"]`));
  const first = ours[marked];
  first.ariaInvalid = "true";
  first.setAttribute("aria-describedby", theirs[marked].getAttribute("aria-describedby") ?? "");
  (first.closest("label")?.lastChild ?? first).after(note.cloneNode(true));
  first.closest("details")?.setAttribute("open", "");
  return first;
}

/**
 * Updates a form from the page that has answered it: its errors, and the stamp of what it showed.
 * @param {HTMLFormElement} form
 * @param {Document} answer
 */
export function update(form, answer) {
  for (const note of document.querySelectorAll(".error[data-field]")) {
    document.querySelector(`[aria-describedby~="${note.id}"]`)?.removeAttribute("aria-invalid");
    note.remove();
  }
  const [stamp] = controls(form, "_seen");
  const fresh = answer.querySelector(`[data-form="${stamp?.dataset.form}"]`)?.getAttribute("value");
  const conflict = !!fresh && fresh !== stamp.value;
  if (fresh) stamp.value = fresh;

  /** @type {HTMLElement[]} */
  const notes = Array.from(answer.querySelectorAll(".error[data-field]"));
  const marked = notes.map((note) => place(form, note, conflict));
  marked[0]?.focus();
}
