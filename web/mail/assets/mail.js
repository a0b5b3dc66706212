// The webmail's live updates and custom elements. Everything works as links and forms too.
import { busy, say, visit } from "asset:app.js";

export const $ = (s, root = document) => root.querySelector(s);
export const $$ = (s, root = document) => [...root.querySelectorAll(s)];
const main = $("main");
export const text = (name) => main.dataset["text" + name];

addEventListener("click", (e) => e.target.closest?.("[data-print]") && print());

// What writing needs is loaded when somebody writes.
customElements.define("mail-editor", class extends HTMLElement {
  async connectedCallback() {
    if (this.editor) return;
    this.editor = true;
    // Keys wait until the form is ready for them.
    const form = this.closest("form"), first = $("[autofocus]", form);
    first?.removeAttribute("autofocus");
    const { editor, drafts, recipients } = this.dataset;
    busy(null, Promise.all([import(editor), import(drafts), import(recipients)]).then(([{ edit }, { keepDraft }]) => {
      if (!form.isConnected) return;
      if (!document.activeElement.matches("input, textarea, select")) first?.focus({ preventScroll: true });
      edit(this);
      keepDraft(form);
    }));
  }
});

// A load shows read messages folded, so a refresh names those that are being read.
document.addEventListener("tv:refresh", ({ detail: { searchParams } }) => {
  const open = $$(".letter").map((letter) => letter.dataset.id), named = searchParams.getAll("show");
  for (const name of open.length > 1 ? open : []) if (!named.includes(name)) searchParams.append("show", name);
});
addEventListener("tv:mail", ({ detail }) => {
  if (document.visibilityState === "visible" && document.hasFocus()) return say(text("Mail").replace("%s", detail.from) + " " + detail.subject);
  if (globalThis.Notification?.permission !== "granted" || localStorage.getItem("trivet-notify") !== "on") return;
  const n = new Notification(detail.from, { body: detail.subject, tag: detail.path });
  n.onclick = () => (focus(), visit(detail.path), n.close());
});

// A script of ours in a message's frame tells its height. The frame still has no origin, and
// nothing but a number is taken from it.
const heights = new Map(), tallest = 1e6;
customElements.define("mail-frame", class extends HTMLElement {
  connectedCallback() {
    const frame = $("iframe", this).cloneNode(), url = new URL(frame.src);
    url.searchParams.set("fit", 1);
    frame.sandbox.add("allow-scripts");
    frame.src = url;
    frame.height = heights.get(frame.src) ?? frame.height;
    this.replaceChildren(frame);
  }
});
addEventListener("message", ({ source, data }) => {
  const frame = $$("iframe.html").find((f) => f.contentWindow === source);
  if (!frame || !Number.isInteger(data) || data < 0) return;
  frame.dataset.ready = "";
  if (frame.clientWidth) frame.style.setProperty("--measured", frame.clientWidth + "px");
  heights.set(frame.src, (frame.height = Math.min(data, tallest)));
});

// The edge between list and message is dragged, or moved by arrow keys. The list's width is a
// share of the window, so that it grows with that.
customElements.define("mail-grip", class extends HTMLElement {
  connectedCallback() {
    const list = () => $(".list").getBoundingClientRect(), way = this.matches(":dir(rtl)") ? -1 : 1;
    const set = (percent) => {
      this.ariaValueNow = localStorage["trivet-list"] = Math.max(15, Math.min(65, percent));
      main.style.setProperty("--list", this.ariaValueNow + "vw");
    };
    const move = (by) => set((100 * (list().width + by * way)) / innerWidth);
    if (localStorage["trivet-list"]) set(localStorage["trivet-list"]);
    this.onpointerdown = (e) => (e.preventDefault(), this.setPointerCapture(e.pointerId));
    this.onpointermove = (e) => {
      if (this.hasPointerCapture(e.pointerId)) move(e.clientX - list()[way > 0 ? "right" : "left"]);
    };
    this.onkeydown = ({ key }) => {
      if (key === "ArrowLeft" || key === "ArrowRight") move(key === "ArrowLeft" ? -32 : 32);
    };
  }
});

function shown() {
  const link = $(".thread")?.dataset.permalink;
  if (link && !location.search) history.replaceState(null, "", link);
  if (location.search.includes("did=")) history.replaceState(null, "", bare(location.href));
}
// bare is an address without what was done last.
function bare(address) {
  const u = new URL(address);
  for (const p of ["did", "n", "undo", "out", "until", "into"]) u.searchParams.delete(p);
  return u;
}
document.addEventListener("tv:shown", shown);
shown();
