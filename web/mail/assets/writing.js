// @ts-check
// Keeps what is written. Each change is copied to the browser's storage at once and saved as a draft
// soon after. The copy is deleted only when the server has confirmed everything in it.
import { busy, post, probe, problemOf, refresh, say, submit, visit } from "asset:app.js";
import { $, $$, text } from "asset:mail.js";
import { localCopy } from "asset:outbox.js";

/** Milliseconds until a draft is saved. */
const delays = { small: 2500, large: 30000, retry: 10000 };
const page = document.documentElement.dataset;

/** The draft in a form. It outlives the form's page until its text is safe. */
class Draft {
  /** Counts the changes; `saved` and `copied` are the counts that server and browser have stored. */
  version = 0;
  saved = 0;
  copied = 0;
  /** Chosen files that the server does not have yet. @type {File[]} */
  files = [];
  /** Requests take turns, because each names the version that the previous one stored. */
  requests = Promise.resolve(true);
  copying = Promise.resolve();
  timer = 0;
  /** Whether the form was sent without a clear answer so far. */
  sending = false;
  /** The stored draft that the form named when it was sent. */
  stored = "";
  closed = new AbortController();

  /** @param {HTMLFormElement} form */
  constructor(form) {
    this.form = form;
    this.copy = localCopy(form);
    this.status = $("output", form);
    this.login = $("#logged-out", form);
  }

  get dirty() {
    return this.saved < this.version;
  }

  /** The approximate size of the next request, in bytes. */
  get size() {
    return this.files.reduce((n, file) => n + file.size, $(".paper", this.form).innerHTML.length);
  }

  changed() {
    this.version++;
    this.sending = false;
    if (this.status.textContent === text("Saved")) this.status.textContent = "";
    this.updateCopy();
    this.saveIn($(".files", this.form) || this.size > 2e6 ? delays.large : delays.small);
  }

  /** Schedules a save. Further typing does not postpone it. @param {number} delay */
  saveIn(delay) {
    this.timer ||= setTimeout(() => this.save(), delay);
  }

  /** Brings the browser's copy up to date. If storage fails, `copied` stays behind. */
  updateCopy() {
    const update = async () => {
      const { version } = this;
      if (!this.dirty) return this.copy.remove();
      if (this.copied === version) return;
      await this.copy.write(this.sending);
      this.copied = version;
      if (this.size > 1e6) await new Promise((resolve) => setTimeout(resolve, 1000));
    };
    this.copying = this.copying.then(update).catch(() => {});
    return this.copying;
  }

  /** Updates the copy after a change that the user did not make. */
  renewCopy() {
    if (this.dirty) this.version++;
    return this.updateCopy();
  }

  /** @param {() => Promise<boolean>} request */
  inTurn(request) {
    clearTimeout(this.timer);
    this.timer = 0;
    this.requests = this.requests.then(request, request);
    return this.requests;
  }

  /** Saves any changes, and reports whether it did. */
  save() {
    return this.inTurn(async () => {
      if (!this.dirty || this.sending || this.closed.signal.aborted) return false;
      const [{ form, version }, uploads] = [this, this.files.length];
      const data = new FormData(form);
      data.set("do", "autosave");
      if (uploads) this.status.textContent = text("Files");
      const answer = await post(form.action, data, uploads && $("progress", form));
      const next = new DOMParser().parseFromString(await answer.text(), "text/html");
      const stored = answer.ok && !!$("#write", next);
      // Files that are refused must not keep the text from being saved.
      const refused = [413, 422].includes(answer.status);
      if (refused && uploads) showDropped(form, this.files.slice(0, uploads));
      if (stored || refused) this.setFiles(this.files.slice(uploads));
      if (stored) this.adopt(next, version);
      else await this.failed(problemOf(next)?.textContent ?? page.offline);
      return stored;
    });
  }

  /** Continues with the draft that the server has stored. @param {Document} next @param {number} version */
  adopt(next, version) {
    const [{ form }, fresh] = [this, $("#write", next)];
    for (const name of ["draft", "letter", "source", "original"]) {
      form[name].value = fresh[name].value;
    }
    form.dataset.path = fresh.dataset.path;
    form.dataset.key = fresh.dataset.key;
    if (form.isConnected && location.pathname === "/mail/compose") {
      showAs(fresh.dataset.path, location.href);
    }
    if (!$(".files", form)?.isEqualNode($(".files", fresh))) {
      $(".files", form)?.remove();
      $("footer", form).prepend(...$$(".files", fresh));
    }
    if (!$(".quotation", fresh)) $(".quotation", form)?.remove();
    if ($("tv-toast", next)) say($("tv-toast", next).textContent);
    this.saved = version;
    this.login.hidden = true;
    this.status.textContent = this.dirty ? "" : text("Saved");
    this.renewCopy();
  }

  /** @param {string} reason */
  async failed(reason) {
    this.saveIn(delays.retry);
    if ((await this.offerLogin()) || this.status.textContent === reason) return;
    this.status.textContent = reason;
    say(reason);
  }

  /** Offers a login if the author's session has ended, and reports whether it has. */
  async offerLogin() {
    const account = await probe();
    if (account === undefined || account === page.account) return false;
    this.sending = false;
    await this.renewCopy();
    const link = $("a", this.login);
    // Without a copy, the text is safe only while this page stays open.
    const stay = this.copied === 0;
    const next = stay ? "/mail" : location.pathname + location.search;
    link.search = new URLSearchParams({ again: "", next });
    link.target = stay ? "_blank" : "";
    this.status.textContent = "";
    this.login.hidden = false;
    return true;
  }

  /** @param {File[]} files */
  setFiles(files) {
    this.files = files;
    $(".pending", this.form).textContent = files.map((file) => file.name).join(", ");
  }

  /** @param {FileList} chosen */
  attach(chosen) {
    const files = [...this.files, ...chosen];
    const { limit, large } = this.form.dataset;
    this.form.file.value = "";
    if (files.reduce((n, file) => n + file.size, 0) > Number(limit)) return say(large, null, 20);
    this.setFiles(files);
    this.changed();
    this.save();
  }

  /** Submits the form, which takes no input meanwhile. @param {HTMLButtonElement} button */
  async submit(button) {
    const { form } = this;
    const focused = /** @type {HTMLElement} */ (document.activeElement);
    focused.blur();
    form.inert = true;
    const done = await this.inTurn(async () => {
      await Promise.all($$("mail-people", form).map((/** @type {any} */ field) => field.settled));
      this.version++;
      this.stored = form.draft.value;
      this.sending = /^(send|later)/.test(button.value);
      this.updateCopy();
      if ((await submit(form, button)) !== true) return false;
      this.saved = this.version;
      await this.close();
      return true;
    });
    form.inert = false;
    if (done) return true;
    if (document.activeElement === document.body) focused.focus();
    if (this.dirty && (await this.offerLogin())) {
      $(".toast:not(:has(button))")?.remove();
      $("a", this.login).focus();
    }
    if (this.dirty) this.saveIn(delays.retry);
    return false;
  }

  /** Goes on after a refusal, with which the server may have saved the draft. */
  refused() {
    const { form } = this;
    const saved = form.draft.value !== this.stored;
    if (saved) this.saved = this.version;
    if (saved) showAs(form.dataset.path, location.href);
    this.sending = form.inert = false;
    this.setFiles(saved ? [] : this.files);
    this.renewCopy();
    markObjection(form);
  }

  /** Saves the draft of a form that has left the page. What cannot be saved stays in the copy. */
  async leave() {
    await this.save();
    if (this.closed.signal.aborted) return;
    const { path, kept, open } = this.form.dataset;
    const link = Object.assign(document.createElement("a"), { href: path, text: open });
    if (this.saved && !this.dirty && !$(".toast")) say(kept, link);
    await this.updateCopy();
    if (!this.dirty || this.copied === this.version) await this.close();
  }

  async close() {
    this.closed.abort();
    await this.updateCopy();
    this.copy.release();
  }
}

/** @param {HTMLFormElement} form */
function clearObjection(form) {
  $("#objection", form)?.remove();
  $("[aria-invalid]", form)?.removeAttribute("aria-invalid");
}

/** Leads to the field that the objection is about. @param {HTMLFormElement} form */
function markObjection(form) {
  const field = /** @type {HTMLElement} */ (form[$("#objection", form)?.dataset.field ?? ""]);
  $("[aria-invalid]", form)?.removeAttribute("aria-invalid");
  if (!field) return;
  field.ariaInvalid = "true";
  field.setAttribute("aria-describedby", "objection");
  field.focus();
}

/** Names files that are no longer attached. @param {HTMLFormElement} form @param {File[]} files */
function showDropped(form, files) {
  const textContent = `${form.dataset.dropped} ${files.map((file) => file.name).join(", ")}`;
  const notice = { id: "objection", className: "notice fail", role: "alert", textContent };
  clearObjection(form);
  $("header", form).after(Object.assign(document.createElement("p"), notice));
  $("#objection", form).scrollIntoView({ block: "center" });
}

/** Attaches files that are chosen, dropped or pasted. @param {Draft} draft */
function watchFiles(draft) {
  const { form } = draft;
  form.file.onchange = () => draft.attach(form.file.files);
  for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
    form.addEventListener(type, (e) => {
      if (!e.dataTransfer?.types.includes("Files")) return;
      e.preventDefault();
      form.classList.toggle("over", type === "dragover");
      if (type === "drop") draft.attach(e.dataTransfer.files);
    });
  }
  form.addEventListener("paste", (e) => {
    const data = e.clipboardData;
    if (e.defaultPrevented || !data?.files.length || data.types.includes("text/html")) return;
    e.preventDefault();
    draft.attach(data.files);
  });
  form.addEventListener("formdata", ({ formData }) => {
    formData.delete("file");
    for (const file of draft.files) formData.append("file", file);
  });
  if (form.file.files.length) draft.attach(form.file.files);
}

/**
 * Saves a draft before a link to a reply is followed, because the reply continues the stored draft.
 * @param {Draft} draft
 * @param {MouseEvent} e
 */
function saveBeforeReply(draft, e) {
  const link = /** @type {Element} */ (e.target).closest?.("a");
  if (!link?.matches('[href^="/mail/compose?reply="]') || e.ctrlKey || e.metaKey) return;
  if (e.shiftKey || e.altKey || !draft.form.isConnected || draft.sending) return;
  e.preventDefault();
  const follow = async () => {
    /** @type {HTMLElement} */ (document.activeElement).blur();
    draft.form.inert = true;
    await draft.save();
    const shown = !draft.dirty && link.isConnected && (await visit(link.href));
    draft.form.inert = false;
    return shown;
  };
  busy(link, follow());
}

/** Saves a draft when its page is left, or the user returns to it. @param {Draft} draft */
function watchPage(draft) {
  /** @param {string} type @param {(event: any) => void} listener */
  const on = (type, listener) =>
    addEventListener(type, listener, { capture: true, signal: draft.closed.signal });
  on("tv:shown", ({ detail }) => {
    if (!draft.form.isConnected) draft.leave();
    else if (detail.refused && detail.form === draft.form) draft.refused();
  });
  on("click", (e) => saveBeforeReply(draft, e));
  on("click", (e) => followAbove(draft.form, e));
  on("tv:online", () => draft.save());
  on("visibilitychange", () => document.hidden || draft.save());
  on("beforeunload", (e) => {
    const awaitsLogin = !draft.login.hidden && draft.copied === draft.version;
    if (draft.dirty && !awaitsLogin) e.preventDefault();
  });
}

/** Keeps a form in view while the messages above it find their height. @param {HTMLFormElement} form */
function reveal(form) {
  const observer = new ResizeObserver(() => form.scrollIntoView({ block: "nearest" }));
  for (const message of $$(".letter")) observer.observe(message);
  for (const type of ["wheel", "pointerdown"]) {
    $(".reading").addEventListener(type, () => observer.disconnect(), { passive: true });
  }
}

/**
 * Changes the page's URL, and adds what another URL unfolds or loads in the conversation.
 * @param {string | undefined} path
 * @param {string} view
 */
function showAs(path, view) {
  const url = new URL(path ?? "", location.href);
  for (const [name, value] of new URL(view).searchParams) {
    if (name === "images" || name === "light") url.searchParams.set(name, value);
    if (name === "show" && !url.searchParams.has(name, value)) url.searchParams.append(name, value);
  }
  history.replaceState(null, "", url);
}

/**
 * Follows a link within the conversation above a form by a refresh, which keeps the form.
 * @param {HTMLFormElement} form
 * @param {MouseEvent} e
 */
function followAbove(form, e) {
  const link = /** @type {Element} */ (e.target).closest?.("a");
  const above = `${$(".thread")?.dataset.permalink}&`;
  if (!form.isConnected || !link?.getAttribute("href")?.startsWith(above)) return;
  if (form.contains(link) || e.ctrlKey || e.metaKey || e.shiftKey) return;

  e.preventDefault();
  showAs(location.href, link.href);
  $(".paper", form).focus({ preventScroll: true });
  refresh();
}

/** Takes care of a compose form, once it has its editor. @param {HTMLFormElement} form */
export function keepDraft(form) {
  const draft = new Draft(form);
  form.once.value = crypto.randomUUID(); // offline, one stored page serves for every new message
  form.addEventListener("input", (e) => {
    const field = /** @type {HTMLInputElement} */ (e.target);
    if (field.ariaInvalid) clearObjection(form);
    if (field.type !== "file") draft.changed();
  });
  form.addEventListener("submit", (e) => {
    const button = /** @type {HTMLButtonElement} */ (e.submitter);
    e.preventDefault();
    if (form.inert) return;
    if (button.value === "save") draft.changed();
    busy(button, button.value === "save" ? draft.save() : draft.submit(button));
  });
  watchFiles(draft);
  watchPage(draft);
  reveal(form);
  const typedEarly = (/** @type {HTMLInputElement} */ field) => field.value !== field.defaultValue;
  if ($$(".fields input, textarea", form).some(typedEarly)) draft.changed();
}
